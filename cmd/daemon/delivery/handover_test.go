package delivery

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
)

// historyOfPagers returns a version of the settings for each text, a day apart, of which the last
// begins now. A text has the keys of each pager, separated by "|". A prefix up to ";" has other keys.
func historyOfPagers(firstNumber uint64, texts ...string) settings.History {
	var stored []state.ConfigVersion
	for i, text := range texts {
		global, pagers, found := strings.Cut(text, ";")
		if !found {
			global, pagers = "", text
		}
		var entries []string
		for n, keys := range strings.Split(pagers, "|") {
			entries = append(entries, fmt.Sprintf(`{"Name": "p%d", "Type": "pagerduty", "Url": "http://p%[1]d", %s}`, n, keys))
		}
		stored = append([]state.ConfigVersion{{
			Version: firstNumber + uint64(i),
			At:      time.Now().AddDate(0, 0, i+1-len(texts)),
			Text:    fmt.Appendf(nil, `{%s "Destinations": [%s]}`, global, strings.Join(entries, ",")),
		}}, stored...)
	}
	return settings.HistoryOf(stored, "")
}

func TestOnlyAnAlertThatHasMovedToAnotherPagerAwaitsAHandover(t *testing.T) {
	const (
		all      = `"Filter": ""`
		sql      = `"Computers": ["sql*"]`
		web      = `"Computers": ["web*"]`
		errors   = `"Filter": "severity == 'Error'"`
		unowned  = `"Filter": "owner == ''"`
		catchAll = `|"Unless": ["p0"]`
	)
	for what, c := range map[string]struct {
		firstNumber uint64
		versions    []string
		want        bool
	}{
		"a split":                        {1, []string{all, sql + "|" + web}, true},
		"a split by severity":            {1, []string{all, errors + `|"Filter": "severity == 'Warning'"`}, true},
		"a pager that is added later":    {1, []string{all, sql, sql + "|" + web}, true},
		"a catch-all":                    {1, []string{web + catchAll, sql + catchAll}, true},
		"it has left a group":            {1, []string{`"Groups": ["Web"]` + catchAll}, true},
		"a version that is not kept":     {30, []string{sql + "|" + web}, true},
		"the only pager is narrowed":     {1, []string{all, sql}, false},
		"no other pager selects it":      {1, []string{all, sql + "|" + errors}, false},
		"another pager's group lacks it": {1, []string{all, sql + `|"Groups": ["Print"]`}, false},
		"the GlobalFilter":               {1, []string{all + catchAll, `"GlobalFilter": "severity == 'Error'",;` + sql + catchAll}, false},
		"a fall in severity":             {1, []string{errors + catchAll}, false},
		"a fall after older settings":    {1, []string{all, errors, errors, errors + catchAll}, false},
		"somebody has taken it":          {1, []string{unowned + catchAll}, false},
	} {
		history := historyOfPagers(c.firstNumber, c.versions...)
		handovers := NewHandovers(state.New(), history, history[0].Settings().AlertPipelines()[0], "MG")
		a := alert.Alert{PrincipalName: "web01", Severity: alert.Warning, Owner: "dana", TimeAdded: time.Now().Add(-30 * time.Hour)}
		if got := handovers.AwaitsHandover(&a); got != c.want {
			t.Errorf("%s: got %t, want %t", what, got, c.want)
		}
	}
}
