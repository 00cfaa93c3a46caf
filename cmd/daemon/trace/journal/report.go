package journal

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/syncback"
)

const (
	// followUpTime is how long after the period a report looks for later changes of the period's alerts.
	followUpTime = 7 * 24 * time.Hour
	topLength    = 10
)

// Report sums the query's period. kinds has the destinations that get a row even without entries.
func (j *Journal) Report(ctx context.Context, q Query, kinds map[string]v1.JournalKind) (v1.Report, error) {
	timeline, err := j.Timeline(ctx)
	if err != nil {
		return v1.Report{}, err
	}
	sum := newReportSum(q)
	for name, kind := range kinds {
		if q.concerns(&Entry{Destination: name}) {
			sum.team(name, kind)
		}
	}

	corrupt, err := record.InOrder(ctx, []*record.Record{j.messages, j.alerts}, q.From, q.To.Add(followUpTime),
		func(stored *record.Entry, node string) bool {
			e := decode(stored, node)
			timeline.rename(&e)
			if e.Destination == "" {
				sum.observeResolve(&e, timeline)
			} else if e.Kind != v1.KindSend && q.concerns(&e) {
				sum.add(&e)
			}
			return true
		})

	report := sum.result(timeline)
	report.Missing = j.gapsIn(&q, timeline, corrupt)
	return report, err
}

// reportSum adds up entries, which must arrive in order.
type reportSum struct {
	Query
	midnights []time.Time // the beginning of each day of the period
	day       int         // of the last page
	teams     map[string]*teamSum
}

type teamSum struct {
	v1.TeamReport
	summaryPages           int
	byAlert, byServer      map[string]int
	open                   map[alert.ID]pagedAlert
	held                   map[alert.ID]heldAlert
	resolved               map[alert.ID]bool // open in SCOM, although the team has resolved the incident
	toAcknowledge, toClose []int32           // in seconds
}

// pagedAlert is an alert that has paged in the period, and has not ended.
type pagedAlert struct {
	firstPageAt    alert.Millis
	isAcknowledged bool
}

// heldAlert is an alert that was held back in the period, and has not paged since.
type heldAlert struct {
	isMuted bool         // otherwise a summary has it
	dueAt   alert.Millis // when it will page after all; zero if it will not
}

func newReportSum(q Query) *reportSum {
	sum := &reportSum{Query: q, teams: map[string]*teamSum{}}
	year, month, day := q.From.Time().In(q.Zone).Date()
	for ; ; day++ {
		midnight := time.Date(year, month, day, 0, 0, 0, 0, q.Zone)
		if !midnight.Before(q.To.Time()) && len(sum.midnights) > 0 {
			return sum
		}
		sum.midnights = append(sum.midnights, midnight)
	}
}

func (sum *reportSum) newTeam(name string, kind v1.JournalKind) *teamSum {
	return &teamSum{
		TeamReport: v1.TeamReport{Destination: name, Kind: kind, PagesByDay: make([]int, len(sum.midnights))},
		byAlert:    map[string]int{},
		byServer:   map[string]int{},
		open:       map[alert.ID]pagedAlert{},
		held:       map[alert.ID]heldAlert{},
		resolved:   map[alert.ID]bool{},
	}
}

// team returns a destination's sums, which it creates if necessary.
func (sum *reportSum) team(name string, kind v1.JournalKind) *teamSum {
	team := sum.teams[name]
	if team == nil {
		team = sum.newTeam(name, kind)
		sum.teams[name] = team
	}
	return team
}

func (sum *reportSum) add(e *Entry) {
	isInPeriod := e.At < sum.To
	if !isInPeriod && sum.teams[e.Destination] == nil {
		return
	}
	kind := v1.KindPage // only a pager has entries that are not messages
	if e.isMessage() {
		kind = e.Kind
	}
	team := sum.team(e.Destination, kind)

	purpose := alert.Purpose(e.Why)
	isReminder := purpose == alert.PurposeReminder || purpose == alert.PurposeResent
	switch {
	case e.Result == v1.ResultParked && isInPeriod:
		team.Parked++
	case e.Result == v1.ResultUnneeded:
		delete(team.held, e.Alert)
	case e.Result != "":
	case e.Kind == v1.KindHeld:
		if isInPeriod {
			team.held[e.Alert] = heldAlert{isMuted: e.Why == v1.WhyMute, dueAt: e.Until}
		}
	case purpose.IsNews(), isReminder && team.resolved[e.Alert]:
		delete(team.held, e.Alert)
		delete(team.resolved, e.Alert)
		if isInPeriod {
			sum.countPage(team, e)
		}
	case !isReminder:
		team.observeState(e)
	case isInPeriod:
		team.Reminders++
		if isNight, isWeekend := sum.hoursOf(e); isNight || isWeekend {
			team.RemindersOutOfHours++
		}
	}
}

// observeResolve notes a close request that a team's resolve has caused, and SCOM has not carried out.
func (sum *reportSum) observeResolve(e *Entry, timeline *Timeline) {
	if e.State < alert.StateResolved || e.Result == "" {
		return
	}
	for name, team := range sum.teams {
		comesFrom := func(rename Entry) bool { return rename.Destination == name && syncback.ComesFrom(e.By, rename.Lines) }
		if syncback.ComesFrom(e.By, name) || slices.ContainsFunc(timeline.renames, comesFrom) {
			team.resolved[e.Alert] = true
		}
	}
}

func (sum *reportSum) hoursOf(e *Entry) (isNight, isWeekend bool) {
	at := e.At.Time().In(sum.Zone)
	hour, day := at.Hour(), at.Weekday()
	return hour >= v1.NightBegins || hour < v1.NightEnds, day == time.Saturday || day == time.Sunday
}

func (sum *reportSum) countPage(team *teamSum, e *Entry) {
	for sum.day+1 < len(sum.midnights) && !e.At.Time().Before(sum.midnights[sum.day+1]) {
		sum.day++
	}
	team.Pages++
	team.PagesByDay[sum.day]++
	team.byAlert[e.Name]++

	isNight, isWeekend := sum.hoursOf(e)
	if isNight {
		team.AtNight++
	}
	if isWeekend {
		team.AtWeekends++
	}
	if isNight || isWeekend {
		team.OutOfHours++
	}

	if e.Alert.IsSummary() {
		team.summaryPages++
	}
	if e.Alert.IsSummary() || e.Alert.IsZero() { // neither a summary nor an alarm is in SCOM
		return
	}
	if e.Host != "" {
		team.byServer[strings.ToLower(e.Host)]++
	}
	if _, isOpen := team.open[e.Alert]; !isOpen && team.Kind == v1.KindPage {
		team.open[e.Alert] = pagedAlert{firstPageAt: e.At, isAcknowledged: isInHand(e.State)}
	}
}

// observeState measures how long an alert that has paged took to reach the entry's state.
func (t *teamSum) observeState(e *Entry) {
	if !isInHand(e.State) {
		return
	}
	paged, isOpen := t.open[e.Alert]
	took := int32(max(e.From.Sub(paged.firstPageAt), 0).Round(time.Second).Seconds())
	switch {
	case !isOpen:
	case e.State >= alert.StateResolved:
		delete(t.open, e.Alert)
		if e.From != 0 { // SCOM does not show when an alert has vanished
			t.toClose = append(t.toClose, took)
		}
	case !paged.isAcknowledged:
		paged.isAcknowledged = true
		t.open[e.Alert] = paged
		t.toAcknowledge = append(t.toAcknowledge, took)
	}
}

func (sum *reportSum) result(timeline *Timeline) v1.Report {
	report := v1.Report{From: sum.From.Time(), To: sum.To.Time(), ByTeam: []v1.TeamReport{}}
	report.Days = lists.Map(sum.midnights, func(t time.Time) string { return t.Add(12 * time.Hour).Format(time.DateOnly) })

	teams := slices.SortedFunc(maps.Values(sum.teams), func(a, b *teamSum) int {
		order := []v1.JournalKind{v1.KindPage, v1.KindMessage, v1.KindTicket}
		return cmp.Or(slices.Index(order, a.Kind)-slices.Index(order, b.Kind), cmp.Compare(a.Destination, b.Destination))
	})
	total := sum.newTeam("", v1.KindPage)
	if len(teams) > 0 {
		total.Kind = teams[0].Kind
	}
	var inTotal []string
	for _, team := range teams {
		team.countSaved()
		report.ByTeam = append(report.ByTeam, team.finish(timeline.undelivered(&sum.Query, team.Destination)))
		if team.Kind == total.Kind {
			total.include(team)
			inTotal = append(inTotal, team.Destination)
		}
	}
	report.Total = total.finish(timeline.undelivered(&sum.Query, inTotal...))
	return report
}

func (t *teamSum) countSaved() {
	now := alert.MillisOf(time.Now())
	for _, held := range t.held {
		if !held.isMuted {
			t.SavedBySummaries++
		} else if held.dueAt < now {
			t.SavedByMutes++
		}
	}
	t.SavedBySummaries = max(t.SavedBySummaries-t.summaryPages, 0)
}

func (t *teamSum) include(other *teamSum) {
	t.Pages += other.Pages
	t.AtNight += other.AtNight
	t.AtWeekends += other.AtWeekends
	t.OutOfHours += other.OutOfHours
	t.Reminders += other.Reminders
	t.RemindersOutOfHours += other.RemindersOutOfHours
	t.Parked += other.Parked
	t.SavedBySummaries += other.SavedBySummaries
	t.SavedByMutes += other.SavedByMutes
	t.toAcknowledge = append(t.toAcknowledge, other.toAcknowledge...)
	t.toClose = append(t.toClose, other.toClose...)
	for day, n := range other.PagesByDay {
		t.PagesByDay[day] += n
	}
	for name, n := range other.byAlert {
		t.byAlert[name] += n
	}
	for name, n := range other.byServer {
		t.byServer[name] += n
	}
}

func (t *teamSum) finish(undelivered time.Duration) v1.TeamReport {
	report := t.TeamReport
	report.Acknowledged = medianOf(t.toAcknowledge)
	report.Closed = medianOf(t.toClose)
	report.UndeliveredSeconds = int(undelivered.Round(time.Second).Seconds())
	report.TopAlerts = topOf(t.byAlert)
	report.TopServers = topOf(t.byServer)
	return report
}

func medianOf(seconds []int32) v1.ResponseTime {
	n := len(seconds)
	if n == 0 {
		return v1.ResponseTime{}
	}
	slices.Sort(seconds)
	return v1.ResponseTime{Alerts: n, MedianSeconds: int(seconds[(n-1)/2]+seconds[n/2]) / 2}
}

func topOf(pages map[string]int) []v1.PageCount {
	top := []v1.PageCount{}
	for name, n := range pages {
		count := v1.PageCount{Name: name, Pages: n}
		place, _ := slices.BinarySearchFunc(top, count, func(a, b v1.PageCount) int {
			return cmp.Or(b.Pages-a.Pages, strings.Compare(a.Name, b.Name))
		})
		top = slices.Insert(top, place, count)
		top = top[:min(len(top), topLength)]
	}
	return top
}
