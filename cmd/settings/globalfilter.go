package settings

import (
	"strings"

	"scomconnector/publisher/normalise"
)

// CombinedFilter returns the expression that an alert must pass: "(Filter) and (GlobalFilter)".
// Without a GlobalFilter it is the unchanged Filter, because pipelines store its checksum. The result
// may exceed the limits of one expression, so pass the two fields to normalise.Compile instead.
func (d Destination) CombinedFilter() string {
	switch {
	case strings.TrimSpace(d.GlobalFilter) == "":
		return d.Filter
	case strings.TrimSpace(d.Filter) == "":
		return d.GlobalFilter
	}
	return bracketed(d.Filter) + " and " + bracketed(d.GlobalFilter)
}

func bracketed(expression string) string {
	if strings.Contains(expression, "//") { // a trailing comment would swallow the bracket
		expression += "\n"
	}
	return "(" + expression + ")"
}

// checkGlobalFilter warns of each destination whose Filter selects only alerts that the
// GlobalFilter excludes.
func (c *Cluster) checkGlobalFilter(r *reader) {
	if c.GlobalFilter == "" {
		return
	}
	for _, d := range c.AlertPipelines() {
		if normalise.FiltersContradict(d.Filter, d.GlobalFilter) {
			r.warn(normalise.GlobalFilterKey,
				"excludes every open alert that the Filter of destination %s selects, so it would be sent none", d.Name)
		}
	}
}
