package decide

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// sentAt returns the entry of a warning that was sent in the state New.
func sentAt(modified alert.Millis) ledger.Entry {
	version := alert.Version{LastModified: modified}
	return ledger.Entry{Last: ledger.Last{Version: version, Delivery: ledger.Sent, Severity: alert.Warning}}
}

// These cases need groups, a loss of data or a slow answer, which the histories do not have.

func TestAnAlertThatIsRaisedDuringALongAnswerIsHeld(t *testing.T) {
	p := &Policy{Filter: filters["none"], Hold: hold}
	at := raised.Add(90 * time.Second).Time()
	a := &alert.Alert{TimeAdded: at, LastModified: at}
	for elapsed, want := range map[time.Duration]Action{0: Send, 90 * time.Second: Hold} {
		if got, _ := p.Decide(a, Known{}, &Times{QueryStart: raised, QueryElapsed: elapsed}); got.Action != want {
			t.Errorf("%v after the query: got action %d, want %d", elapsed, got.Action, want)
		}
	}
}

func TestAnEditOfAClosedAlertIsSentOnlyIfItsCloseMayHaveBeenMissed(t *testing.T) {
	closed, edited := raised.Add(tick), raised.Add(3*tick)
	a := &alert.Alert{ResolutionState: alert.StateClosed, TimeAdded: raised.Time(), TimeResolved: closed.Time(), LastModified: edited.Time()}
	for _, c := range []struct {
		name      string
		grouped   bool
		recovered alert.Millis
		want      Action
	}{
		{"polls show every alert", false, raised + 1, RecordOnly},
		{"the delivered map is complete", true, raised - 1, RecordOnly},
		{"it may have closed outside the groups after a loss", true, raised + 1, Send},
	} {
		p := &Policy{Filter: filters["none"], Changes: ChangesOpenClose, HasGroups: c.grouped}
		times := &Times{QueryStart: edited, EarliestRead: edited.Add(-tick), PipelineStart: c.recovered, LastDataLoss: c.recovered}
		if got, _ := p.Decide(a, Known{}, times); got.Action != c.want {
			t.Errorf("%s: got action %d, want %d", c.name, got.Action, c.want)
		}
	}
}

// SyncBack's acknowledgement can be the last write of a version that has also become more severe.
func TestTheConnectorsOwnWriteHidesNoRise(t *testing.T) {
	p := Policy{LifeCycle: LifeCycle{Audience: Pager}}
	sent := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	k := Known{Entry: sentAt(alert.MillisOf(sent)), IsEcho: true}
	for severity, want := range map[alert.Severity]Action{alert.Warning: RecordOnly, alert.Error: Send} {
		a := alert.Alert{LastModified: sent.Add(time.Minute), ResolutionState: alert.StateAcknowledged, Severity: severity}
		if got, _ := p.Decide(&a, k, &Times{}); got.Action != want {
			t.Errorf("%v: got the action %d, want %d", severity, got.Action, want)
		}
	}
}

// At Moogsoft, the connector's own write would reopen the alert.
func TestASeverityFromEarlierSettingsShowsNoRise(t *testing.T) {
	p := Policy{Changes: ChangesAll}
	a := &alert.Alert{LastModified: raised.Add(tick).Time(), ResolutionState: alert.StateAcknowledged, Severity: alert.Error}
	if got, _ := p.Decide(a, Known{Entry: sentAt(raised), IsEcho: true}, &Times{}); got.Outcome != alert.OutcomeEcho {
		t.Errorf("got %+v, want an echo that is not sent", got)
	}
}

func TestAfterALossOfDataOnlyAMonitorsCriticalAlertIsSentAlthoughItIsOlder(t *testing.T) {
	for name, c := range map[string]struct {
		alert  alert.Alert
		isLost bool
		want   Action
	}{
		"a Critical monitor":  {alert.Alert{IsMonitorAlert: true, Severity: alert.Error}, true, Send},
		"an ordinary start":   {alert.Alert{IsMonitorAlert: true, Severity: alert.Error}, false, Skipped},
		"a monitor's warning": {alert.Alert{IsMonitorAlert: true, Severity: alert.Warning}, true, Skipped},
		"a rule":              {alert.Alert{Severity: alert.Error}, true, Skipped},
		"Acknowledged":        {alert.Alert{IsMonitorAlert: true, Severity: alert.Error, ResolutionState: alert.StateAcknowledged}, true, Skipped},
	} {
		c.alert.TimeAdded = raised.Time()
		c.alert.LastModified = raised.Time()
		times := &Times{QueryStart: raised.Add(time.Hour), Floor: raised.Add(time.Hour)}
		for _, audience := range []Audience{Programs, Pager, Chat, Tickets} {
			p := &Policy{LifeCycle: LifeCycle{Audience: audience}, Filter: filters["none"], FollowsDataLoss: c.isLost}
			if got, _ := p.Decide(&c.alert, Known{}, times); got.Action != c.want {
				t.Errorf("%s, audience %d: got action %d, want %d", name, audience, got.Action, c.want)
			}
		}
	}
}
