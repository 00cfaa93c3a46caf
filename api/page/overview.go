package page

import v1 "scomconnector/api/v1"

// Overview is the first page: the state of everything on one screen.
func (p *Pages) Overview(f Frame, h v1.History) (string, error) {
	return p.render(f, layout{Page: "overview", Live: true}, struct {
		view
		Chart chart
	}{newView(f.Status), p.newChart(f, h)})
}
