package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller"
)

// verdictMemory remembers the first line, and since when each thing has been so that was found with it.
type verdictMemory struct {
	cause string
	text  string               // as found, without the time
	since map[string]time.Time // by cause
	at    time.Time            // of the last look, by the wall clock
}

// unseen is the longest pause between two looks after which a finding still counts as the same one: a process that was suspended
// knows nothing about that time.
const unseen = 10 * time.Second

// finding is one thing that is wrong; the worst becomes the verdict.
type finding struct {
	level v1.Level
	cause string // stays the same while the matter does: Since counts from its first sight
	since time.Time
	text  string
	but   bool // alerts are delivered all the same, and text begins in lower case: "Delivering, but " comes before it
	do    string
	// impasse is the kind of a state without a leader that delivers.
	impasse cluster.Impasse
	// The rest is the log's: see verdictLog.
	line   string // in place of text and do, where these name what differs each time and facts has it, too
	matter string // what is told once, where that is not each cause for itself
	area   area
	over   string // how its end is told, "LAM lam1 takes events again"; empty: that it is over
	tries  int    // that failed so far
	server string // of the area, that it is about
	facts  []any  // keys and values for the log, such as what a server answered
	heard  bool   // from the node that leads, which tells it in its own log
}

// area is what a finding belongs to. During an outage of an area its smaller findings are not logged.
type area string

const (
	areaSCOM  area = "scom"
	areaLAM   area = "lam"
	areaNode  area = "node" // of this node, not of the leader
	areaOther area = ""
)

// noLeaderCause is that of the finding that nobody leads.
const noLeaderCause = "no leader"

// delivered is the cause of the verdict where there is nothing to say.
const delivered = "delivering"

// starting is that of the verdict before anything has shown how it is.
const starting = "starting"

// changing is that of a node which is the leader and does not deliver yet, or no longer.
const changing = "leadership is changing"

// catchingUp is that of the verdict while a backlog is being worked off.
const catchingUp = "catching up"

// littleSpace is what a node needs for its snapshots, its log and a storm; below it the page says so.
const littleSpace = 512 << 20

// settling is how long a node may take after its start, or a term after its beginning, before the
// absence of a leader or of a first poll is called a fault.
const settling = 10 * time.Second

// judged is a Snapshot with what a verdict needs besides.
type judged struct {
	Snapshot
	pipes  []poller.Status // of Pipelines, those that decide
	events []poller.Status // the others
	leader Report          // the leader's, while another node leads
	filter filterUse
}

// verdict is one sentence on how the node is doing: the worst of all findings.
func (m *Monitor) verdict(s *v1.Status, in judged) v1.Verdict {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sawLeader = m.sawLeader || in.View.Leader != ""
	findings := m.findings(s, in)
	well := allIsWell(in)
	worst := well
	for _, f := range findings {
		if rank[f.level] > rank[worst.level] {
			worst = f
		}
	}
	m.found = Found{
		Cause: worst.cause, Text: worst.says(false), leading: in.View.Leading, leader: in.View.Leader, calm: calm(well, in),
		findings: append(findings, linkFindings(s, in.View)...), over: overAgain(s, in.pipes, in.events), before: m.before,
	}
	since := m.remember(findings, worst)
	return v1.Verdict{Level: worst.level, Text: sentence(worst, since) + otherSide(findings, worst), Do: worst.do, Since: since, Impasse: string(worst.impasse)}
}

// otherSide names the LAM where SCOM stops delivery, and SCOM where the LAM does: to bring back only one of them is not enough.
func otherSide(findings []finding, worst finding) string {
	other := map[area]area{areaSCOM: areaLAM, areaLAM: areaSCOM}[worst.area]
	if worst.level != v1.Stopped || other == areaOther {
		return ""
	}
	i := slices.IndexFunc(findings, func(f finding) bool { return f.level == v1.Stopped && f.area == other })
	if i < 0 {
		return ""
	}
	return " Also: " + findings[i].text
}

// ended is a stranger's text as a sentence.
func ended(text string) string { return strings.TrimRight(text, ". ") + "." }

// rank orders the levels.
var rank = map[v1.Level]int{v1.Degraded: 1, v1.Stopped: 2}

// says is the finding in words, where alerts are delivered, or where something else stops them.
func (f finding) says(delivering bool) string {
	switch {
	case !f.but:
		return f.text
	case delivering:
		return "Delivering, but " + f.text
	}
	return strings.ToUpper(f.text[:1]) + f.text[1:]
}

// sentence says since when delivery is stopped, in the local zone and in UTC. The zone is named: a reader may be in another one.
func sentence(f finding, since time.Time) string {
	if f.level != v1.Stopped {
		return f.says(true)
	}
	form := "15:04"
	if time.Since(since) > 12*time.Hour {
		form = "2006-01-02 15:04"
	}
	at := since.UTC().Format(form) + " UTC"
	if local := since.Local(); local.Format(form) != since.UTC().Format(form) {
		at = local.Format(form) + " " + zone(local) + " (" + at + ")"
	}
	return fmt.Sprintf("NOT DELIVERING since %s: %s", at, f.text)
}

// zone is the name of t's zone; those that have none are numbers.
func zone(t time.Time) string {
	name, _ := t.Zone()
	if strings.HasPrefix(name, "+") || strings.HasPrefix(name, "-") {
		return "UTC" + name
	}
	return name
}

// remember takes what is found now, and returns since when the first line has been so. m.mu is held.
func (m *Monitor) remember(all []finding, first finding) time.Time {
	now := time.Now().UTC().Round(0) // the monotonic clock may have been suspended
	before := m.last.since
	if gap := now.Sub(m.last.at); gap < 0 || gap > unseen {
		before = nil
	}
	last := verdictMemory{cause: first.cause, text: first.says(true), since: map[string]time.Time{}, at: now}
	for _, f := range append(all, first) {
		last.since[f.cause] = now
		if at, known := before[f.cause]; known {
			last.since[f.cause] = at
		}
	}
	m.last = last
	if !first.since.IsZero() {
		return first.since.UTC()
	}
	return last.since[first.cause]
}

// allIsWell is the verdict where nothing is found.
func allIsWell(in judged) finding {
	notice := ""
	if in.View.Notice != "" && !strings.Contains(in.leader.Text, in.View.Notice) {
		notice = " " + in.View.Notice
	}
	if !in.View.Leading {
		delivers := "; whether it delivers is on its page."
		if in.leader.from != "" {
			delivers = " and says: " + in.leader.Text
		}
		return finding{level: v1.OK, cause: "standing by " + in.View.Leader + " " + in.leader.Cause, since: in.leader.Since, text: standingBy(in.View, delivers) + notice}
	}
	cause, text := delivering(in)
	text += eventsFollow(in.events)
	if !in.Return.At.IsZero() {
		text += fmt.Sprintf(" %s takes over again at %s, if nothing comes between.", in.Return.To, in.Return.At.UTC().Format("15:04:05 UTC"))
	}
	for _, m := range in.View.Members {
		if in.View.State.InMaintenance(m.NodeID) {
			text += fmt.Sprintf(" %s is in maintenance: it does not take over.", m.NodeID)
		}
	}
	return finding{level: v1.OK, cause: cause, text: text + notice}
}

// calm rewords what allIsWell has found for this node's own log: what another node does is in the log of that node.
func calm(f finding, in judged) finding {
	if !in.View.Leading {
		f.cause = "standing by " + in.View.Leader
		if in.View.Leader == in.View.NodeID {
			f.cause = changing
		}
		f.text = standingBy(in.View, ".")
	}
	return f
}

// standingBy says whom this node follows; delivers ends the sentence.
func standingBy(v cluster.View, delivers string) string {
	self, _ := v.Member(v.NodeID)
	switch {
	case v.Leader == "":
		return "Starting."
	case v.Leader == v.NodeID:
		return "Leadership is changing."
	case self.Role == cluster.Witness:
		return fmt.Sprintf("Witness: %s leads%s", v.Leader, delivers)
	case v.State.InMaintenance(v.NodeID):
		return fmt.Sprintf("In maintenance: this node does not take over. %s leads%s", v.Leader, delivers)
	}
	return fmt.Sprintf("Standing by: %s leads%s", v.Leader, delivers)
}

// onTheWay is how long an alert may take for all to have arrived in the words of the first line: a LAM that hangs is not noticed for longer.
const onTheWay = 10 * time.Second

func delivering(in judged) (cause, text string) {
	for _, p := range in.pipes {
		if p.LastPoll.IsZero() && p.LastSent.IsZero() { // SCOM has not answered yet, in any phase
			return starting, "Starting: waiting for SCOM's answer."
		}
	}
	for _, p := range in.pipes {
		if p.Phase == poller.PhaseCatchingUp || p.Phase == poller.PhaseFirst {
			return catchingUp, fmt.Sprintf("Delivering: %s %s.", p.Phase, p.Progress)
		}
	}
	if len(in.pipes) == 0 {
		return starting, "Starting."
	}
	for _, p := range in.pipes {
		if p.RateLimitedBy != "" {
			return catchingUp, "Delivering: " + rateLimited(p)
		}
		if p.Undelivered > 0 && p.Lag >= onTheWay {
			return catchingUp, fmt.Sprintf("Delivering: %d %s on their way to %s, the oldest for %s.", p.Undelivered, plural(p.Undelivered, "alert is", "alerts are"), receivers(in.Settings), v1.Span(p.Lag))
		}
	}
	for _, p := range in.pipes {
		if p.Starting || passed(p.BehindAt) {
			return catchingUp, fmt.Sprintf("Delivering: %s may be behind SCOM: %s.", p.Name, delayOf(p))
		}
	}
	if in.filter.text != "" {
		return delivered, "Delivering: all that SCOM shows and the Filter lets through has reached " + receivers(in.Settings) + "."
	}
	return delivered, "Delivering: all that SCOM shows has reached " + receivers(in.Settings) + "."
}

// findings is all that is wrong. m.mu is held.
func (m *Monitor) findings(s *v1.Status, in judged) []finding {
	var out []finding
	add := func(f finding) { out = append(out, f) }
	if in.Cluster.StoreFault != "" {
		f := finding{level: v1.Stopped, cause: "store", area: areaNode, text: "this node's store has failed: " + in.Cluster.StoreFault, do: "check the disk that holds DataDir"}
		if in.View.Leader != "" && !in.View.Leading { // the cluster goes on without this node
			f.level, f.text = v1.Degraded, fmt.Sprintf("%s leads, but this node cannot follow: its store has failed: %s", in.View.Leader, in.Cluster.StoreFault)
		}
		add(f)
	}
	if free := s.Store.FreeBytes; free >= 0 && free < littleSpace && in.Cluster.StoreFault == "" {
		add(finding{level: v1.Degraded, cause: "disk", area: areaNode, over: "There is room on the disk again", text: fmt.Sprintf("The disk that holds this node's DataDir has only %d MB left; the node stops when it is full.", free>>20),
			do: "make room there, such as by removing old logs"})
	}
	out = append(out, flapFindings(in)...)
	if slow := in.Cluster.Slow; slow.Text != "" { // before the members, whose loss it explains
		add(finding{level: v1.Degraded, cause: "slow machine", text: "This machine " + slow.Text + ".", do: slow.Do, heard: true}) // the cluster's own line tells it
	}
	out = append(out, m.cutOff.findings(in)...)
	if stall := in.View.Stall; stall.Text != "" {
		add(finding{level: v1.Stopped, cause: "stall", area: areaNode, since: stall.Since, text: ended(stall.Text), do: stall.Do,
			impasse: stall.Impasse, over: "Etcd takes writes again"})
	} else if !Working(in.View) && !in.View.Leading && (in.View.Leader == "" && m.sawLeader || time.Since(m.started) > settling) {
		add(withoutLeader(s, in))
	} else if in.View.Alarm != "" {
		add(finding{level: v1.Degraded, cause: "alarm", area: areaNode, text: ended(in.View.Alarm), do: cmp.Or(in.View.Do, "fix the problem named above")})
	} else if m.sawLeader && !in.View.Leading {
		if f, is := unsettled(in.View); is {
			add(f)
		}
	}
	if in.Unreadable != nil {
		add(unable(in.Unreadable))
	}
	if in.View.Leading && in.Trouble.Text != "" {
		level := v1.Stopped
		if in.Trouble.Mild {
			level = v1.Degraded
		}
		f := finding{level: level, cause: "trouble", text: in.Trouble.Text, do: in.Trouble.Do, area: in.Trouble.area, facts: in.Trouble.facts}
		if f.area == areaSCOM {
			f.matter, f.over = "scom", scomOver
		}
		add(f)
	}
	out = append(out, sideline(in.Settings, m.lasting(in.View, in.leader, in.pipes))...)
	out = append(out, eventFindings(in.events, in.pipes)...)
	out = append(out, logonFindings(in.Accounts)...)
	if in.View.Leading {
		out = append(out, filterFinding(s, in.filter)...)
		out = append(out, m.blind(in.Settings, in.Consoles)...)
	}
	out = append(out, standbyFindings(s, in.View.Leading)...)
	out = append(out, in.leader.finding()...)
	out = append(out, clusterFindings(s, in)...)
	out = append(out, m.backlogFindings(in)...)
	if loss := in.View.Loss; loss.Text != "" { // last, so that it hides nothing that is wrong now: the warnings have it too
		add(finding{level: v1.Degraded, cause: "loss", text: ended(loss.Text), do: loss.Do, heard: true}) // the cluster's own line tells it
	}
	for i := range out {
		out[i].locate(s)
		out[i].text, out[i].do = v1.OneLine(out[i].text), v1.OneLine(out[i].do) // servers' and alerts' own words may be in them
	}
	return out
}

// unsettled is the time in which this node still names the last leader and cannot know whether that node leads. It ends with
// another leader, or with none. The cluster has its own lines about it in the log.
func unsettled(v cluster.View) (f finding, is bool) {
	f = finding{level: v1.Degraded, cause: "unsettled", area: areaNode, heard: true, do: cmp.Or(v.Do, "nothing yet: that takes some seconds")}
	switch {
	case v.Waiting != "":
		f.text, f.impasse = "This node does not know who leads: "+ended(v.Waiting), v.Impasse
	case v.Leader == v.NodeID:
		f.text = "Nothing is delivered right now: the term of this node is over, or has not begun yet."
	default:
		return finding{}, false
	}
	return f, true
}

// locate adds where the server is to what the log says.
func (f *finding) locate(s *v1.Status) {
	url := ""
	for _, c := range s.SCOM {
		if f.area == areaSCOM && c.Name == f.server {
			url = c.URL
		}
	}
	for _, l := range s.LAMs {
		if f.area == areaLAM && l.Name == f.server {
			url = l.URL
		}
	}
	if url != "" {
		f.facts = append([]any{"url", url}, f.facts...)
	}
}

func pipelineFindings(p poller.Status) []finding {
	var out []finding
	if p.Blocked != "" {
		out = append(out, finding{level: v1.Stopped, cause: blockedCause + p.Name, text: p.Name + ": " + p.Blocked})
	}
	if !p.LAMAwaySince.IsZero() {
		out = append(out, finding{level: v1.Stopped, cause: lamCause + p.Name, since: p.LAMAwaySince, text: p.LAMBrief, area: areaLAM, server: p.LAMName,
			do: aboutReceiver(p), over: receiverOf(p) + " takes events again", tries: p.LAMTries, facts: said(p.LAMSaid, p.LAMBrief)})
	}
	f := finding{cause: scomCause + p.Name, matter: "scom", area: areaSCOM, server: p.SCOMConsole, text: cmp.Or(p.SCOMBrief, p.SCOMError), do: AboutConsole(p.SCOMCause),
		over: scomOver, tries: p.SCOMTries, facts: said(p.SCOMSaid, p.SCOMBrief)}
	if !p.ConsolesDownSince.IsZero() {
		f.level, f.since = v1.Stopped, p.ConsolesDownSince
		out = append(out, f)
	} else if !p.UnansweredSince.IsZero() {
		f.level, f.since, f.text = v1.Degraded, p.UnansweredSince, "SCOM was not read when last asked: "+f.text
		out = append(out, f)
	}
	if p.Vanished > 0 {
		out = append(out, finding{level: v1.Degraded, cause: "vanished " + p.Name,
			text: fmt.Sprintf("SCOM no longer shows %d of the alerts that were open: too many to close them unasked.", p.Vanished),
			do:   "check that the account still sees all of SCOM; if they are really gone, `scomconnector reconcile confirm` closes them"})
	}
	return out
}

// closeFindings are about alerts that Moogsoft has closed and SCOM has not. Alerts are delivered all the same.
func closeFindings(s *v1.Status, in judged) []finding {
	var out []finding
	if in.Closes.Blocked != "" {
		out = append(out, finding{level: v1.Degraded, cause: "closes blocked", text: "Close requests are held up: " + in.Closes.Blocked,
			do: "look at the refused close requests below; retry or remove them"})
	}
	if in.Closes.Error != "" && s.Outbox.Pending > 0 {
		out = append(out, finding{level: v1.Degraded, cause: "closes wait", area: areaSCOM, over: "SCOM takes close requests again", since: in.Closes.Since,
			text: fmt.Sprintf("%d close %s for SCOM: %s", s.Outbox.Pending, plural(s.Outbox.Pending, "request waits", "requests wait"), in.Closes.Error),
			do:   "check the web console, and the rights of the account that closes there"})
	}
	if refused := s.Refused.Count; refused > 0 {
		out = append(out, finding{level: v1.Degraded, cause: "closes refused",
			but: true, text: fmt.Sprintf("SCOM has refused %d close %s: parked.", refused, plural(refused, "request", "requests")),
			do: "`scomconnector parked list` has the reason, `scomconnector parked retry ID` sends one again"})
	}
	return out
}

func later(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

// said are what a server answered, as keys and values, where the words for it do not say it all.
func said(answer, words string) []any {
	if answer == "" || strings.Contains(words, strings.TrimPrefix(answer, "HTTP ")) {
		return nil
	}
	return []any{"said", answer}
}

// answerOf is what a LAM said, without our own words before it.
func answerOf(l v1.LAM) string {
	return strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(l.LastError, l.Brief), ": "+l.Do), ": ")
}

// at is when something was, in a sentence.
func at(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	form := "15:04 UTC"
	if time.Since(t) > 12*time.Hour {
		form = "2006-01-02 15:04 UTC"
	}
	return " at " + t.UTC().Format(form)
}
