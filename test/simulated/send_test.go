package simulated

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// lowly is an alert that the Filter `priority != 'Low'` holds back.
func (w *world) lowly(host string) string {
	w.t.Helper()
	a := disk(host)
	a.Priority = 0
	id := strings.ToLower(w.group.Raise(a))
	w.await("it is held back", 5*time.Minute, func() bool {
		found := w.trace(w.members[0], id)
		return len(found.Alerts) > 0 && found.Alerts[0].Word == "Filtered out"
	})
	return id
}

const noLow = `"Filter": "priority != 'Low'",` + quick

// What the Filter holds back is sent by order through any node, and from then on Moogsoft is told of it.
func TestAnAlertThatWasFilteredOutIsSentByOrder_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: noLow}, func(w *world) {
		w.formed()
		id, other := w.lowly("sql07.contoso.com"), w.lowly("sql08.contoso.com")
		w.pass(5 * time.Minute)
		ctx := context.Background()
		sent, err := w.operator("witness").Send(ctx, v1.SendOrder{Alert: "{" + strings.ToUpper(id) + "}"})
		if err != nil || sent.Status != v1.SentDelivered || sent.Destination != "default" || sent.Alert != id {
			t.Fatalf("got %+v, %v; want it delivered", sent, err)
		}
		if _, came := w.lams[0].Latest(id); !came {
			t.Error("the LAM does not have it")
		}
		if _, came := w.lams[0].Latest(other); came {
			t.Error("the LAM has another one that the Filter holds back")
		}
		if got, want := w.traced(id, id, "Delivered late"), "Moogsoft accepted it at TT, 5 min after it was raised. "+
			"At TT it was filtered out by the Filter (settings version 1). It was sent at the request of somebody on witness at TT."; got != want {
			t.Errorf("\n got %s\nwant %s", got, want)
		}
		if !strings.Contains(w.log.String(), "alert "+id+" sent to default, bypassing the Filter: delivered") {
			t.Error("it is not in the audit")
		}
		w.group.SetState(id, scomtest.Closed, `CONTOSO\ann`)
		w.await("its close follows", time.Minute, func() bool { e, _ := w.lams[0].Latest(id); return e.ResolutionState == scomtest.Closed })

		before := w.duplicates()
		if sent, err = w.operator("secondary").Send(ctx, v1.SendOrder{Alert: id, Destination: "default"}); err != nil || sent.Status != v1.SentDelivered || w.duplicates() != before+1 {
			t.Errorf("again: got %+v, %v and %d duplicates; want it sent once more", sent, err, w.duplicates()-before)
		}
		if !strings.Contains(sent.Text, "its close") {
			t.Errorf("got %q, want to read that it was a close", sent.Text)
		}
		_, err = w.operator("secondary").Send(ctx, v1.SendOrder{Alert: "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"})
		w.refusedWith(err, 404, "SCOM shows no alert with this id")
		_, err = w.operator("secondary").Send(ctx, v1.SendOrder{Alert: id, Destination: "pager"})
		w.refusedWith(err, 422, `there is no destination "pager"; the settings have default`)
	})
}

// An order is kept while the LAM is away, and outlives the leader that got it.
func TestAnOrderOutlivesItsLeader(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: noLow}, func(w *world) {
		w.formed()
		w.awaitVoters()
		id := w.lowly("sql07.contoso.com")
		w.lams[0].SetFaults(publishertest.Faults{Status: 502})
		w.raise(1)
		w.pass(10 * time.Second)
		lost := w.leader()
		sent, err := w.operator(lost).Send(context.Background(), v1.SendOrder{Alert: id})
		if err != nil || sent.Status != v1.SentWaiting {
			t.Fatalf("got %+v, %v; want it waiting", sent, err)
		}
		w.crash(lost)
		w.lams[0].SetFaults(publishertest.Faults{})
		w.await("the next leader has sent it", 2*time.Minute, func() bool { _, came := w.lams[0].Latest(id); return came })
		w.pass(time.Minute)
		if w.duplicates() > 0 {
			t.Errorf("%d events came twice", w.duplicates())
		}
	})
}

// anyTaker is a destination that takes everything, and keeps it as text.
type anyTaker struct {
	mu  sync.Mutex // guards got
	got strings.Builder
}

func (a *anyTaker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b, _ := io.ReadAll(r.Body)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.got.Write(b)
}

func (a *anyTaker) has(text string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return strings.Contains(a.got.String(), text)
}

// An order is for one destination, of whatever kind: another one may wake somebody.
func TestAnAlertIsSentByOrderToEachKindOfDestination(t *testing.T) {
	kinds := map[string]string{
		"hook":      `"Type": "webhook", "Url": "http://hook:80/x"`,
		"mapped":    `"Type": "webhook", "Url": "http://mapped:80/x", "Mapping": {"summary": "name", "computer": "host"}`,
		"incidents": `"Type": "apex-aiops", "Url": "http://incidents:80/x", "ApiKey": "plain:k3y"`,
	}
	var entries []string
	for name, entry := range kinds {
		entries = append(entries, `{"Name": "`+name+`", `+entry+`}`)
	}
	inWorld(t, site{settings: `"Destinations": [` + strings.Join(entries, ",") + `],` + noLow}, func(w *world) {
		takers := map[string]*anyTaker{}
		for name := range kinds {
			ln, err := w.net.Listen(name + ":80")
			if err != nil {
				t.Fatal(err)
			}
			takers[name] = &anyTaker{}
			server := &http.Server{Handler: takers[name]}
			go func() {
				if err := server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
					t.Error(err)
				}
			}()
			defer server.Close()
		}
		w.await("it leads", 10*time.Second, func() bool { return w.leader() == "primary" })
		ctx := context.Background()
		id := w.lowly("sql07.contoso.com")
		_, err := w.operator("primary").Send(ctx, v1.SendOrder{Alert: id})
		w.refusedWith(err, 422, "name one of the destinations default, ")
		for name, taker := range takers {
			if taker.has("sql07") {
				t.Errorf("%s has it before", name)
			}
			sent, err := w.operator("primary").Send(ctx, v1.SendOrder{Alert: id, Destination: name})
			if err != nil || sent.Status != v1.SentDelivered || !taker.has("sql07") {
				t.Errorf("%s: got %+v, %v; want it there", name, sent, err)
			}
		}
		if _, came := w.lams[0].Latest(id); came {
			t.Error("the LAM has it, too")
		}
	})
}

// With many teams, the record would otherwise grow by all open alerts with each change of any setting.
func TestAFilteredAlertIsRecordedAgainOnlyForAnotherFilter_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 1, settings: noLow + `"ReconcileMinutes": 1, "CloseUnknownIds": "accept",`}, func(w *world) {
		id := w.lowly("sql07.contoso.com")
		recordedVersion := func() uint64 {
			w.pass(3 * time.Minute)
			return w.trace("primary", id).Alerts[0].Settings
		}
		w.change("primary", `"accept"`, `"refuse"`)
		if got := recordedVersion(); got != 1 {
			t.Errorf("after an unrelated change, it is recorded for version %d, want 1", got)
		}
		w.change("primary", "priority != 'Low'", "priority == 'High'")
		if got := recordedVersion(); got != 3 {
			t.Errorf("after a change of the Filter, it is recorded for version %d, want 3", got)
		}
		w.change("primary", `"Filter"`, `"GlobalFilter": "priority != 'Low'", "Filter"`)
		if got := recordedVersion(); got != 3 {
			t.Errorf("with a GlobalFilter beside that Filter, it is recorded for version %d, want 3", got)
		}
		w.change("primary", "priority == 'High'", "")
		w.pass(3 * time.Minute)
		w.change("primary", "priority != 'Low'", "priority == 'Normal'")
		if got := recordedVersion(); got != 6 {
			t.Errorf("after a change of the GlobalFilter that excludes it, it is recorded for version %d, want 6", got)
		}
	})
}
