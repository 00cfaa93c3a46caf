package convergence

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

// muting is a mute or a window, as the test knows it.
type muting struct {
	server, name string    // empty: any
	to           *receiver // nil: any
	ofInstance   bool      // it selects only the object of the named instances
	dropsRules   bool      // its AtEnd is "monitors"
	// possible is when some node may obey it: a request may have failed after its commit, and an old copy of the data may bring it back.
	possible span
	// certain is when the operator was told that it holds; the zero value: never.
	certain span
	// removed is when the operator was told that it has ended early; zero: never.
	removed time.Time
}

func (m *muting) selects(a *alert, to *receiver) bool {
	onServer := m.server == "" || m.server == a.server
	named := m.name == "" || m.name == a.name
	there := m.to == nil || m.to == to
	ofObject := !m.ofInstance || a.form == ofInstance
	return onServer && named && there && ofObject
}

// weeklyWindow mutes one server for whole minutes of the history. The zero value is none.
type weeklyWindow struct {
	server     string
	dropsRules bool // its AtEnd is "monitors"
	span
}

func (w weeklyWindow) muting() *muting {
	return &muting{server: w.server, dropsRules: w.dropsRules, possible: w.span, certain: w.span}
}

func (w weeklyWindow) addTo(file object) {
	if w.server == "" {
		return
	}
	from, to := w.from.UTC(), w.to.UTC()
	entry := object{"Days": from.Format("Mon"), "Hours": from.Format("15:04-") + to.Format("15:04"), "TimeZone": "UTC", "Host": w.server}
	if w.dropsRules {
		entry["AtEnd"] = "monitors"
	}
	file["MuteWindows"] = []object{entry}
}

// hasMutes is true for two of five seeds. Mutes draw from streams of their own.
func (s *site) hasMutes() bool { return s.seed%5 < 2 }

// drawWindow gives half of the sites with mutes a window, which all versions of the settings have.
func (s *site) drawWindow() weeklyWindow {
	defer func(shared *rand.Rand) { s.rand = shared }(s.rand)
	s.rand = rand.New(rand.NewPCG(s.seed, 4))
	if !s.hasMutes() || s.oneIn(2) {
		return weeklyWindow{}
	}
	from := s.began.Add(s.between(0, historyTime)).Truncate(time.Minute)
	w := weeklyWindow{server: pick(s, db1, app2, web3), span: span{from, from.Add(pick(s, time.Minute, 2*time.Minute, 3*time.Minute))}}
	w.dropsRules = s.oneIn(2)
	s.mutings = append(s.mutings, w.muting())
	s.note("", "a window mutes %s from %s to %s (drops rules: %t)", w.server, clock(w.from), clock(w.to), w.dropsRules)
	return w
}

func (s *site) planMutes() {
	defer func(shared *rand.Rand) { s.rand = shared }(s.rand)
	s.rand = rand.New(rand.NewPCG(s.seed, 5))
	if !s.hasMutes() {
		return
	}
	for range 1 + s.rand.IntN(4) {
		s.after(s.between(0, historyTime), s.drawMute)
	}
}

func (s *site) drawMute() {
	n := pick(s, s.nodes[:min(len(s.nodes), 2)]...)
	c, inUse := s.settingsAt(n, 0)
	if inUse == 0 {
		return
	}
	d, lasts := pick(s, c.active()...), s.between(20*time.Second, 3*time.Minute)
	selection := pick(s,
		v1.MuteSelection{Host: pick(s, db1, app2, web3)},
		v1.MuteSelection{Host: db1, Destination: d.name},
		v1.MuteSelection{Alert: pick(s, s.alerts...).name},
		v1.MuteSelection{All: true, Destination: d.name},
		v1.MuteSelection{All: true, Alarms: true},
		v1.MuteSelection{Object: instanceObject},
	)
	order := v1.MuteOrder{MuteSelection: selection, AtEnd: pick(s, v1.AtEndAll, v1.AtEndMonitors)}
	id := s.muteThrough(n, order, lasts)
	if id != "" && s.oneIn(3) {
		m := s.mutings[len(s.mutings)-1]
		s.after(s.between(time.Second, lasts), func() { s.endMute(n, id, m) })
	}
}

// muteThrough returns the mute's id; empty if the request has failed.
func (s *site) muteThrough(n *node, order v1.MuteOrder, lasts time.Duration) (id string) {
	selection := order.MuteSelection
	asked := time.Now()
	until := asked.Add(lasts).Truncate(time.Second)
	order.Until = until
	m := &muting{
		server:     selection.Host,
		name:       selection.Alert,
		ofInstance: selection.Object != "",
		dropsRules: order.AtEnd == v1.AtEndMonitors,
		possible:   span{asked, until},
	}
	if d, named := s.destinationOf("alerts/" + selection.Destination); named {
		m.to = d.receiver
	}
	added, err := n.api.Mute(s.t.Context(), order)
	s.note("", "operator: mute %s until %s (drops rules: %t, error: %.150v)", selection, clock(until), m.dropsRules, err)
	if err == nil {
		m.certain = span{time.Now(), until}
	}
	if onlyAlarms := (v1.MuteSelection{Alarms: true}); selection != onlyAlarms {
		s.mutings = append(s.mutings, m)
	}
	return added.ID
}

func (s *site) endMute(n *node, id string, m *muting) {
	if now := time.Now(); now.Before(m.certain.to) {
		m.certain.to = now
	}
	_, err := n.api.EndMute(s.t.Context(), id)
	s.note("", "operator: mute remove %s (error: %.150v)", id, err)
	if err == nil {
		m.removed = time.Now()
	}
}

// keptState reports whether the leader has had all that the cluster agreed on during that time.
func (s *site) keptState(during span) bool {
	return !s.dataLost.After(during.from) && !s.olderCopy.overlap(during) && !s.split.overlap(during)
}

// mutedUntil is when the last mute may end that may have held the alert back; zero if there is none.
func (s *site) mutedUntil(a *alert, to *receiver) (end time.Time) {
	for _, m := range s.mutings {
		switch {
		case !m.selects(a, to), time.Now().Before(m.possible.from):
		case !m.removed.IsZero() && s.keptState(m.possible):
			end = latest(end, m.removed)
		default:
			end = latest(end, m.possible.to)
		}
	}
	return end
}

// mayHaveBeenMuted reports whether a mute may have delayed the alert in that time.
func (s *site) mayHaveBeenMuted(a *alert, to *receiver, during span) bool {
	return slices.ContainsFunc(s.mutings, func(m *muting) bool { return m.selects(a, to) && (spans{m.possible}).overlap(during) })
}

// muted reports whether a mute explains why the destination lacks an open alert, or its latest version.
func (d difference) muted() bool {
	if d.ended() || time.Now().After(d.mutedUntil(d.alert, d.destination.receiver)) {
		return false
	}
	return !d.confirmed()
}

// scheduledInMute reports whether a pager may skip the alert, because it was Scheduled during a mute.
func (d difference) scheduledInMute() bool {
	if !d.destination.isPager() || d.alert.now().ResolutionState != scheduled {
		return false
	}
	first := slices.IndexFunc(d.alert.versions, func(v version) bool { return v.ResolutionState == scheduled })
	return d.mayHaveBeenMuted(d.alert, d.destination.receiver, span{d.alert.versions[first].at, time.Now()})
}

// awaitMutes lets the last mute end.
func (s *site) awaitMutes() {
	for _, m := range s.mutings {
		s.pass(time.Until(m.possible.to))
	}
}

// checkMutes looks for alerts that were raised during a mute, and that a destination was told of nevertheless.
func (s *site) checkMutes() {
	for _, m := range s.mutings {
		if m.certain.from.IsZero() || !s.keptState(span{m.possible.from, time.Now()}) {
			continue
		}
		for _, d := range s.versions[0].destinations {
			for _, a := range s.alerts {
				if why := s.breachOfMute(m, a, d); why != "" {
					s.fail(a.name, "%s was raised during a mute, but %s %s", a.name, d.host, why)
				}
			}
		}
	}
}

func (s *site) breachOfMute(m *muting, a *alert, d destination) (why string) {
	from := m.certain.from.Add(time.Second)
	if s.excused.overlap(span{from, a.raised()}) { // a slow query keeps the mutes that it began with
		from = from.Add(overdue)
	}
	hostIsGuessed := (m.server != "" || m.ofInstance) && a.form == ofInstance // while the list of computers fails
	if !m.selects(a, d.receiver) || a.ordered[d.receiver] || a.raised().Before(from) || hostIsGuessed {
		return ""
	}
	_, received := d.state(d.key(a))
	if slices.ContainsFunc(received, func(e event) bool { return !e.closes && e.at.Before(m.certain.to) }) {
		return "was sent it before the end"
	}
	if s.pagesDespiteDrop(m, a, d) {
		return "was paged although the rule has not failed again"
	}
	if d.peopleReadEnds() && len(received) > 0 && s.cameAndWent(a, m.certain.to) {
		return fmt.Sprintf("heard of it at %s, although it had closed before the end", clock(received[0].at))
	}
	return ""
}

// cameAndWent reports whether SCOM has shown the alert as closed since before that time, with a date that says so.
func (s *site) cameAndWent(a *alert, end time.Time) bool {
	if !a.closed() || len(s.steps) > 0 || s.lags.overlap(span{a.raised(), end.Add(mostLag)}) {
		return false
	}
	closed := a.since(func(v version) bool { return v.ResolutionState == scomtest.Closed })
	slowAnswers := s.slowSCOM.overlap(span{a.raised(), time.Now()}) // they make the connector's estimate of SCOM's clock wrong
	return closed.at.Before(end) && !slowAnswers && !strings.Contains(a.now().Description, poison)
}
