package v1

// Label returns the destination's display name. The destination "default", which holds the LAMs
// that name no destination, is displayed under its product's name.
func (d Destination) Label() string {
	if d.Name == "default" && d.Product != "" {
		return d.Product
	}
	return d.Name
}
