package simulated

import (
	"strings"
	"testing"
	"time"
)

func TestAnAlertsDetailsHaveItsDescriptionAndItsLink(t *testing.T) {
	const console = "https://scom.contoso.com/OperationsManager"
	inWorld(t, site{nodes: 3, settings: quick + `"WebConsoleUrl": "` + console + `",`}, func(w *world) {
		row := disk("sql07.contoso.com")
		row.Description = "<b>Full</b>\r\nSee https://svc:s3cret@portal/ " + strings.Repeat("x", 5000)
		id := w.group.Raise(row)
		w.pass(10 * time.Second)
		link := console + "/#/monitoring/drilldown/alert/" + id
		button := `href="` + link + `">Open in SCOM</a>`

		for _, node := range []string{"primary", "secondary", "witness"} {
			line := w.trace(node, id).Alerts[0]
			begins := strings.HasPrefix(line.Description, "<b>Full</b>\nSee https://(hidden)@portal/ xxx")
			if !begins || !strings.HasSuffix(line.Description, "x…") || line.Link != link {
				t.Errorf("%s: got the link %q and the description %q", node, line.Link, line.Description)
			}
		}

		page := w.get("primary", "/alerts?q="+id)
		if !strings.Contains(page, "&lt;b&gt;Full&lt;/b&gt;") || !strings.Contains(page, button) {
			t.Errorf("the search by ID shows:\n%s", page)
		}
	})
}
