package health

import (
	"slices"
	"strings"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/wording"
)

const untoldAlarmKind = "nobody-told"

// Untold describes the open Critical alerts that no pager has. The zero value says nothing.
type Untold struct {
	Suspects      []alert.ID // the untold alerts, also those that are not reported yet
	Count         int
	Titles        []string  // of the newest few
	RejectedBy    []string  // the pipelines that have rejected any of them
	HasUnselected bool      // no pager selects some of them
	GrewAt        time.Time // when an alert last joined them
	IsInherited   bool      // the alarm is open, and no check in this term has had all the facts
	IsOver        bool      // the alarm may be cleared
}

// HasUntoldAlarm reports whether the alarm about untold alerts may be open at the pipeline's destination.
func HasUntoldAlarm(p state.PipelineInfo) bool {
	return slices.Contains(p.OpenAlarms(), untoldAlarmKind)
}

func (u Untold) findings() []finding {
	if u.Count == 0 && !u.IsInherited {
		return nil
	}
	f := degradedFinding(Key{Cause: alert.CauseUntold}, wording.Facts{
		Count:    u.Count,
		Detail:   strings.Join(u.Titles, "; "),
		More:     u.Count > len(u.Titles),
		Filtered: u.HasUnselected,
		Receiver: human.List(lists.Map(slices.Sorted(slices.Values(u.RejectedBy)), destinationOf), "and"),
	})
	f.alsoWarning = true
	return []finding{f}
}

// Alarms returns the alarm for the pipeline's destination. An empty result leaves it unchanged. A
// pager that has rejected one of the alerts gets it even with "Alarms": false, in place of the alert.
func (u Untold) Alarms(pipeline string, open []string) []alarms.Alarm {
	mustClear := u.IsOver && slices.Contains(open, untoldAlarmKind)
	if u.Count == 0 && !mustClear {
		return nil
	}

	row := alert.CauseUntold.Wording()
	alarm := alarms.Alarm{
		Kind:            untoldAlarmKind,
		Raised:          u.Count > 0,
		ChangedAt:       u.GrewAt,
		DestinationOnly: slices.Contains(u.RejectedBy, pipeline),
		Headline:        row.Headline.Fill(wording.Facts{}),
		ClearedText:     row.AlarmCleared.Fill(wording.Facts{}),
	}
	if alarm.Raised {
		f := u.findings()[0]
		alarm.Text = row.Alarm.Fill(wording.Facts{Detail: f.text, Advice: f.remedy})
	}
	return []alarms.Alarm{alarm}
}
