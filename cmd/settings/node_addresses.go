package settings

import "slices"

// Addresses returns the sorted URLs under which this connector's nodes are known to others. c may
// be nil.
func (n *Node) Addresses(c *Cluster) []string {
	all := []string{n.AdvertiseUrl}
	for _, m := range n.Members {
		all = append(all, m.Url)
	}
	if c != nil {
		all = append(all, c.ConnectorUrl)
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(url string) bool { return url == "" })
}
