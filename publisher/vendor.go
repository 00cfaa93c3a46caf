package publisher

import (
	"net/http"
	"net/url"
	"strings"

	"scomconnector/poller/alert"
)

// vendor is the Session of a service whose answers are known.
type vendor struct {
	*headers
	judge func(Answer) Judgement
}

func (v vendor) Judge(a Answer) Judgement { return v.judge(a) }

// completePath gives an address without a path the vendor's own.
func completePath(u *url.URL, path string) {
	if strings.Trim(u.Path, "/") == "" {
		u.Path = path
	}
}

// wrongAddress judges an answer that is no receipt, and that the vendor's own rules have not explained. A web firewall's page may
// concern a single alert, so it is left to the search.
func wrongAddress(a Answer, service string, why alert.Cause) Judgement {
	switch {
	case a.Status == http.StatusNotFound, a.Status == http.StatusGone:
		return Judgement{Everything: true, What: "accepts nothing at this address", Why: why}
	case a.Status/100 == 3:
		return Judgement{Everything: true, What: "redirects, which is not followed", Why: why}
	case a.Status/100 != 2:
		return Judgement{}
	case a.Page && isBlockPage(a.Body):
		return Judgement{What: "returns a web page, probably a web firewall's, instead of a confirmation", Why: alert.CauseLAMFirewall}
	case a.Page:
		return Judgement{Everything: true, What: "returns a web page instead of a confirmation", Why: why}
	}
	return Judgement{Everything: a.Denial == "", What: "does not confirm as " + service + " does", Why: why}
}

// deniesAccess reports whether the service itself refuses the credentials. A page with 403 is usually a web firewall's.
func (a Answer) deniesAccess() bool {
	return a.Status == http.StatusUnauthorized || a.Status == http.StatusForbidden && !a.Page
}
