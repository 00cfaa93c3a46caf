package v1

// Label is the destination's name for people. LAMs that name no destination belong to "default", which is called by its product.
func (d Destination) Label() string {
	if d.Name == "default" && d.Product != "" {
		return d.Product
	}
	return d.Name
}
