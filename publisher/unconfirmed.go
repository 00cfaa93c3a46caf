package publisher

// unconfirmed reports whether the receiver may have taken the events without a receipt. Only a 4xx status, or a request that never
// left, shows that it has not: a proxy answers 5xx also after it has passed the request on.
func (o outcome) unconfirmed() bool {
	if o.class == accepted {
		return false
	}
	return o.repeated || o.partial || o.class == lost || o.label == labelCancelled || o.status != 0 && o.status/100 != 4
}
