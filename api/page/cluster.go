package page

// Cluster is the page with the details of the cluster.
func (p *Pages) Cluster(f Frame) (string, error) {
	return p.render(f, layout{Page: "cluster", Title: "Cluster", Live: true}, newView(f.Status))
}
