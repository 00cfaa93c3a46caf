package page

// Destinations is the page with the details of the destinations.
func (p *Pages) Destinations(f Frame) (string, error) {
	return p.render(f, layout{Page: "destinations", Title: "Destinations", Live: true}, newView(f.Status))
}
