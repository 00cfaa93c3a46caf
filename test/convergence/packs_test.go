package convergence

import (
	"math/rand/v2"
	"strings"
	"time"

	"scomconnector/poller/scom/scomtest"
)

var (
	sqlRule = scomtest.Rule{Name: "Contoso.SQL.LogFull", DisplayName: "Log full", Pack: "Contoso.SQL", Target: "Database"}
	webRule = scomtest.Rule{Name: "Contoso.Web.PoolDown", DisplayName: "Pool down", Pack: "Contoso.Web", Target: "Pool"}
)

// packs is what a site has whose Filters ask for the management pack.
type packs struct {
	used    bool
	failing spans // when look-ups may have failed
}

// drawPacks adds a pack to some Filters, and plans faults of the look-ups. It draws from a stream of its own.
func (s *site) drawPacks(all []destination) {
	defer func(shared *rand.Rand) { s.rand = shared }(s.rand)
	s.rand = rand.New(rand.NewPCG(s.seed, 1))
	s.packs.used = true
	s.scom.SetRule(sqlRule)
	s.scom.SetRule(webRule)
	for i := range all {
		if i == 0 || s.oneIn(2) {
			all[i].filter = onlySQL(all[i].filter)
		}
	}
	for _, at := range []time.Duration{pick(s, 0, time.Minute), s.between(0, historyTime), s.between(0, historyTime)} {
		s.after(at, func() { s.breakLookUps(all) })
	}
}

func onlySQL(f filter) filter {
	text := "managementPack == 'Contoso.SQL'"
	if f.text != "" {
		text += " and (" + f.text + ")"
	}
	return filter{text, func(a scomtest.Alert) bool { return a.RuleID == sqlRule.ID() && f.passes(a) }}
}

// ruleOf gives every second alert the other pack, but not selectedByAll.
func (s *site) ruleOf(a scomtest.Alert) string {
	if len(s.alerts)%2 == 0 && a.RepeatCount != selectedByAll.RepeatCount {
		return webRule.ID()
	}
	return sqlRule.ID()
}

// breakLookUps excuses only the destinations that need them.
func (s *site) breakLookUps(all []destination) {
	if s.console.Faults() != (scomtest.Faults{}) {
		return
	}
	f, lasts := pick(s, scomtest.Faults{Status: 503}, scomtest.Faults{Hang: true}, scomtest.Faults{Latency: 20 * time.Second}), s.faultTime()
	f.Path = scomtest.LookUpsPath
	s.setConsole(f)
	s.note("", "look-ups fail for %v: status %d, hanging %t, latency %v", lasts, f.Status, f.Hang, f.Latency)
	s.packs.failing.add(lasts + recovery)
	for _, d := range all {
		if !d.filter.passes(selectedByAll) { // which has no rule yet
			d.change(func() { d.excused.add(lasts + recovery) })
		}
	}
	s.after(lasts, func() {
		if s.console.Faults().Path == scomtest.LookUpsPath {
			s.setConsole(scomtest.Faults{})
		}
	})
}

// unlooked are the versions as if they had the selected pack, if the alert may have been sent as a new one whose look-up failed.
func (s *site) unlooked(a *alert, sent []version, at time.Time) (all []version) {
	wait := span{a.raised(), at}
	if !s.packs.used || a.raised().Before(s.began) || at.Sub(a.raised()) < time.Minute || !s.packs.failing.overlap(wait) && !s.excused.overlap(wait) {
		return nil
	}
	for _, v := range sent {
		v.RuleID = sqlRule.ID()
		all = append(all, v)
	}
	return all
}

// mapKnowledge has some of these destinations use the article too, so that their updates also wait for look-ups.
func (d destination) mapKnowledge(mapping map[string]string) {
	if strings.Contains(d.filter.text, "managementPack") && !d.mappedKey && !d.isChatType() {
		mapping["custom_info.help"] = "knowledge"
	}
}
