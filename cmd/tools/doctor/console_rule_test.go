package doctor

import (
	"testing"

	"scomconnector/poller/scom/capture"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

func TestTheRuleOfAnAlertFailsOnlyIfItIsNeeded(t *testing.T) {
	t.Parallel()
	const byPack, byKnowledge = `"Filter": "managementPack == 'SQL'",`, `"Filter": "knowledge != ''",`
	rule := scomtest.Rule{Name: "Log.Full", DisplayName: "Log full", Pack: "SQL", Target: "Database", Articles: []scomtest.Article{{HTML: "<p>Back it up."}}}
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	second := w.serve("scom2", w.group, publishertest.LeafOptions{})
	w.group.SetRule(rule)
	w.group.Raise(rule.Alert(scomtest.Alert{}))
	for _, c := range []struct {
		settings, broken string
		want             Result
	}{{"", scomtest.LookUpsPath, ResultNotTried}, {byPack, scomtest.LookUpsPath, ResultFail},
		{byPack, "knowledge", ResultNotTried}, {byKnowledge, "knowledge", ResultFail}} {
		w.more = c.settings
		second.SetFaults(scomtest.Faults{Path: c.broken, Status: 500})
		r := w.examine()
		w.must(r, "scom scom1 rule", ResultOK, `rule "Log full", ruleName "Log.Full", managementPack "SQL", targetClass "Database"; knowledge "Back it up."`)
		w.must(r, "scom scom2 rule", c.want, "HTTP 500")
	}
	w.opt.capture = &capture.Log{}
	w.must(w.examine(), "scom scom1 rule", ResultOK, "knowledge of 11 bytes")
	w.group.DeleteRule(rule.ID())
	w.must(w.examine(), "scom scom1 rule", ResultWarning, "its fields are empty")
}
