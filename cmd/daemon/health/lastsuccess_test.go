package health

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

// Only what this very server has answered counts, and not by a clock that is ahead.
func TestWhoseGoodAnswersAreRemembered(t *testing.T) {
	const url = "http://scom:80/OperationsManager"
	now := time.Now().UTC()
	for name, c := range map[string]struct {
		url  string
		at   time.Time
		kept bool
	}{
		"the same server": {url, now.Add(-time.Minute), true},
		"a clock ahead":   {url, now.Add(time.Minute), false},
		"another address": {"http://elsewhere/OperationsManager", now.Add(-time.Minute), false},
	} {
		m := New(now)
		m.lastSuccess = lastSuccessTimes{{"console", "scom", c.url}: c.at, {"console", "gone", url}: c.at}
		s := v1.Status{Time: now, SCOM: []v1.Console{{Name: "scom", URL: url}}}
		m.mergeLastSuccess(&s)
		if got := s.SCOM[0].LastOK; got.IsZero() == c.kept {
			t.Errorf("%s: the last good answer was at %v", name, got)
		}
		if _, remembered := m.lastSuccess[successKey{"console", "gone", url}]; remembered {
			t.Errorf("%s: a server that is not in the status any more is remembered", name)
		}
	}
}
