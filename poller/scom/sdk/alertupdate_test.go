package sdk_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
)

func (w *world) raise(a scomtest.Alert) alert.ID {
	w.t.Helper()
	id, err := alert.ParseID(w.group.Raise(a))
	if err != nil {
		w.t.Fatal(err)
	}
	return id
}

func (w *world) get(id alert.ID) scomtest.Alert {
	w.t.Helper()
	a, ok := w.group.Get(id.String())
	if !ok {
		w.t.Fatalf("there is no alert %s", id)
	}
	return a
}

func TestClosesAndTheirRefusals(t *testing.T) {
	w := newWorld(t, options{})
	good, sick := w.raise(scomtest.Alert{Name: "rule"}), w.raise(scomtest.Alert{Name: "monitor", IsMonitorAlert: true, Unhealthy: true})
	gone := alert.ID{1: 7}
	written, err := w.client.SetState(t.Context(), []alert.ID{good, sick, gone}, 255, "closed [sc:abc] 'ü'")
	if err != nil || written.Unattributed != nil || len(written.Rejections) != 2 {
		t.Fatalf("got %+v, %v\n%s", written, err, w.log)
	}
	if o := written.Rejections[sick]; o.Kind != alert.RejectionUnhealthy || !strings.Contains(o.Text, "still unhealthy") {
		t.Errorf("the sick monitor: %+v", o)
	}
	if o := written.Rejections[gone]; o.Kind != alert.RejectionNoAlert {
		t.Errorf("no such alert: %+v", o)
	}
	if got := w.get(good); got.ResolutionState != 255 || got.LastModifiedBy != `CONTOSO\svc` {
		t.Errorf("the good one is in state %d, by %s", got.ResolutionState, got.LastModifiedBy)
	}
	if got := w.get(sick); got.ResolutionState != 0 {
		t.Errorf("the refused one is in state %d", got.ResolutionState)
	}
	for id, want := range map[alert.ID][]string{good: {"abc"}, sick: nil, gone: nil} {
		if marks, err := w.client.FindMarks(t.Context(), id, []string{"abc", "other"}); err != nil || !slices.Equal(marks, want) {
			t.Errorf("marks of %s: %v, %v; want %v", id, marks, err, want)
		}
	}
}

func TestFieldsAreWritten(t *testing.T) {
	w := newWorld(t, options{})
	id := w.raise(scomtest.Alert{Name: "x", Owner: "old", CustomFields: [10]string{1: "keep"}})
	fields := []alert.Field{{Name: "TicketId", Value: "INC \"1\" ü"}, {Name: "CustomField10", Value: "ten"}, {Name: "Owner", Value: ""}}
	for _, unchanged := range []bool{false, true} {
		written, err := w.client.SetFields(t.Context(), id, fields)
		if err != nil || len(written.Rejections) > 0 || written.Unchanged != unchanged {
			t.Fatalf("got %+v, %v", written, err)
		}
	}
	if got := w.get(id); got.TicketID != "INC \"1\" ü" || got.Owner != "" || got.CustomFields != [10]string{1: "keep", 9: "ten"} {
		t.Errorf("got %+v", got)
	}
}

// Between reading an alert and writing it back somebody closes it: it must stay closed.
func TestFieldsLeaveAloneWhatOthersChange(t *testing.T) {
	w := newWorld(t, options{})
	id := w.raise(scomtest.Alert{Name: "x"})
	session := w.newSession()
	_, body := session.do("GET", "data/alertDetails/"+id.String(), "")
	w.group.Update(id.String(), "somebody", func(a *scomtest.Alert) { a.ResolutionState, a.Owner = 255, "somebody" })
	status, answer := session.do("POST", "data/alertDetails", strings.Replace(body, `"ticketId":null`, `"ticketId":"INC-2"`, 1))
	if got := w.get(id); status != 200 || got.ResolutionState != 255 || got.Owner != "somebody" || got.TicketID != "INC-2" {
		t.Errorf("%d %s: state %d, owner %q, ticket %q", status, answer, got.ResolutionState, got.Owner, got.TicketID)
	}
}

// When the connection is lost in the middle of a change, nobody knows whether it was done: it is never
// repeated here, and the client is told so. When it is lost before, it is made again silently.
func TestAChangeWithoutAnAnswerIsUnknown(t *testing.T) {
	w := newWorld(t, options{})
	id := w.raise(scomtest.Alert{Name: "x"})
	if _, err := w.client.SetState(t.Context(), []alert.ID{id}, 247, "first"); err != nil {
		t.Fatal(err)
	}
	w.service.SetFaults(sdktest.Faults{Request: "update", Count: 1, Drop: true, ExecuteFirst: true})
	_, err := w.client.SetState(t.Context(), []alert.ID{id}, 255, "second")
	if f, ok := errors.AsType[*alert.Fault](err); !ok || !f.InDoubt {
		t.Errorf("a change whose connection was lost: %v", err)
	}
	if n := w.service.RequestCount("update"); n != 2 || w.get(id).ResolutionState != 255 {
		t.Errorf("SCOM was asked %d times for two changes, state %d", n, w.get(id).ResolutionState)
	}
	w.service.Disconnect()
	if _, err := w.client.SetState(t.Context(), []alert.ID{id}, 0, "third"); err != nil || w.get(id).ResolutionState != 0 {
		t.Errorf("after a lost connection: %v, state %d", err, w.get(id).ResolutionState)
	}
}

func TestARoleThatMayOnlyRead(t *testing.T) {
	w := newWorld(t, options{scom: scomtest.Options{Accounts: []scomtest.Account{{User: `CONTOSO\svc`, Password: password, Role: "Read-Only Operator"}}}})
	id := w.raise(scomtest.Alert{Name: "x"})
	_, err := w.client.SetState(t.Context(), []alert.ID{id}, 255, "")
	if f, ok := errors.AsType[*alert.Fault](err); !ok || f.InDoubt || !strings.Contains(err.Error(), "does not let") {
		t.Errorf("got %v", err)
	}
	w.wantOpenAlerts(1)
	w.wantBadLogOns(0)
}
