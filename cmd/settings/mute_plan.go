package settings

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"scomconnector/cmd/settings/weekly"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/human"
)

// MutePlan is a group of mute windows that have the same selection and the same time zone.
type MutePlan struct {
	MuteSelection // as the first window spells it
	TimeZone      string
	Windows       []MuteWindow
}

// MutePlans groups the windows, in the order of the settings. It skips windows with invalid times.
func MutePlans(windows []MuteWindow) []MutePlan {
	var plans []MutePlan
	for _, w := range windows {
		if w.Week == nil {
			continue
		}

		i := slices.IndexFunc(plans, func(p MutePlan) bool { return p.includes(w) })
		if i < 0 {
			i = len(plans)
			plans = append(plans, MutePlan{MuteSelection: w.MuteSelection, TimeZone: w.TimeZone})
		}
		plans[i].Windows = append(plans[i].Windows, w)
	}
	return plans
}

func (p MutePlan) includes(w MuteWindow) bool {
	return p.TimeZone == w.TimeZone && p.canonical() == w.canonical()
}

// canonical returns the same value for the usual ways to write one selection.
func (s MuteSelection) canonical() MuteSelection {
	hosts := s.HostNames()
	for i, host := range hosts {
		hosts[i] = strings.ToLower(strings.TrimSuffix(host, "."))
	}
	slices.Sort(hosts)

	return MuteSelection{
		Hosts:       hostname.NewList(slices.Compact(hosts)...),
		Alert:       strings.ToLower(s.Alert),
		Object:      strings.ToLower(s.Object),
		Destination: s.Destination,
		All:         s.MatchesEveryAlert(),
		Alarms:      s.Alarms,
	}
}

// Periods returns the times of the week in which any of the windows mutes.
func (p MutePlan) Periods() []weekly.Span {
	var spans []weekly.Span
	for _, w := range p.Windows {
		spans = append(spans, w.Week.Spans()...)
	}
	return weekly.Join(spans)
}

// Equal reports whether two plans have the same selection, and windows with the same times and
// AtEnd. Times are compared as written, in the order of the windows.
func (p MutePlan) Equal(other MutePlan) bool {
	sameWindow := func(a, b MuteWindow) bool {
		sameTimes := a.Schedule() == b.Schedule() && slices.Equal(a.Except, b.Except)
		return sameTimes && a.EndsWithMonitors() == b.EndsWithMonitors()
	}
	return p.canonical() == other.canonical() && slices.EqualFunc(p.Windows, other.Windows, sameWindow)
}

// joinWindows closes the gaps of one minute. It ignores the selections, because two different
// selections can cover the same alert, and any other alert waits only a minute longer.
func joinWindows(windows []MuteWindow) {
	for _, w := range windows {
		for _, next := range windows {
			if w.Week != nil && next.Week != nil {
				w.Week.JoinTo(next.Week)
			}
		}
	}
}

// maxShortGap is the longest gap between two periods that is probably a mistake, such as an end at
// 23:55.
const maxShortGap = 15 * time.Minute

// warnOfPeriods warns of the mistakes that show only in the joined periods of a plan.
func (c *Cluster) warnOfPeriods(r *reader, plan MutePlan) {
	periods := plan.Periods()
	if periods[0].IsWholeWeek() {
		const message = "never ends, because each period of its selection reaches the next: to exclude alerts for good, use a Filter or the GlobalFilter"
		r.warn(windowPath(slices.IndexFunc(c.MuteWindows, plan.includes)), message)
		return
	}

	shortGaps := slices.DeleteFunc(weekly.Gaps(periods), func(gap weekly.Span) bool { return gap.Length() > maxShortGap })
	if len(shortGaps) == 0 {
		return
	}

	gap := shortGaps[0]
	others := ""
	if len(shortGaps) > 1 {
		others = ", and " + human.Count(len(shortGaps)-1, "more short gap", "more short gaps")
	}
	endsAtGap := func(w MuteWindow) bool { return w.Week != nil && plan.includes(w) && w.Week.EndsAt(gap.From) }
	r.addWarning(Fault{
		Key: windowPath(slices.IndexFunc(c.MuteWindows, endsAtGap)) + ".Hours",
		Message: fmt.Sprintf("leaves a gap from %s%s. The mute ends there, and what it has held back is sent. ",
			gap, others) +
			"End a period when the next one begins; the end of a day is 24:00",
		mayBeIntended: true,
	})
}

// reversedZone matches the zones whose sign is the opposite of the usual one.
var reversedZone = regexp.MustCompile(`(?i)^Etc/GMT([+-])([1-9]\d?)$`)

func warnOfReversedZone(r *reader, path, zone string) {
	match := reversedZone.FindStringSubmatch(zone)
	if match == nil {
		return
	}

	sign := "+"
	hours := match[2]
	if match[1] == "+" {
		sign = "-"
	}
	r.addWarning(Fault{
		Key: path,
		Message: fmt.Sprintf("%q means UTC%s%s, because these names reverse the sign, and it has no summer time: ",
			zone, sign, hours) +
			"name a city, such as Europe/Berlin",
		mayBeIntended: true,
	})
}
