package page

import (
	"html/template"

	v1 "scomconnector/api/v1"
)

// chart is what the Overview shows of the history.
type chart struct {
	Drawing template.HTML
}

func (p *Pages) newChart(f Frame, h v1.History) chart {
	return chart{Drawing: p.Past(h, f.Zone, false).Day}
}
