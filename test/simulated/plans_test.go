package simulated

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/testmain"
)

// callAPI sends a request as an operator on the node's machine, and returns the response.
func (w *world) callAPI(node, method, path, body string) (code int, text string) {
	w.t.Helper()
	req, err := http.NewRequestWithContext(w.t.Context(), method, "http://"+host(node)+":8085"+path, strings.NewReader(body))
	if err != nil {
		w.t.Fatal(err)
	}
	resp, err := w.operator(node).HTTP.Do(req)
	if err != nil {
		w.t.Fatal(err)
	}
	defer resp.Body.Close()
	read, err := io.ReadAll(resp.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	return resp.StatusCode, string(read)
}

func TestThePageThePlanAndTheAPIAcceptTheSameOrders(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		id := w.group.Raise(diskFull)
		w.awaitDelivered(time.Minute)

		agree := func(order, route, body string, want int) {
			t.Helper()
			pageCode, page := w.callAPI("secondary", http.MethodGet, "/act/"+order, "")
			_, planText := w.callAPI("secondary", http.MethodGet, "/api/v1/plans/"+order, "")
			code, response := w.callAPI("secondary", http.MethodPost, route, body)
			if hasForm := strings.Contains(page, `method="post"`); pageCode != want || code != want || hasForm != (want == http.StatusOK) {
				t.Errorf("%s: got %d from the page and %d from the API, want %d", order, pageCode, code, want)
			}

			var plan v1.Plan
			if err := json.Unmarshal([]byte(planText), &plan); err != nil {
				t.Fatal(err)
			}
			if want == http.StatusOK {
				if plan.Refusal != nil || len(plan.Effects) == 0 {
					t.Errorf("%s: got the plan %s, want effects", order, planText)
				}
				w.textHas(mainText(page), plan.Effects...)
				return
			}
			var refusal v1.Error
			if err := json.Unmarshal([]byte(response), &refusal); err != nil || plan.Refusal == nil || *plan.Refusal != refusal {
				t.Errorf("%s: got the plan %s, want the refusal %s", order, planText, response)
			}
		}
		rewind := func(pipeline string, ago time.Duration, want int) {
			t.Helper()
			w.pass(time.Minute)
			to := time.Now().Add(-ago).UTC().Format(time.RFC3339)
			agree("rewind?pipeline="+pipeline+"&to="+to, "/api/v1/cursors/rewind", fmt.Sprintf(`{"pipeline": %q, "to": %q}`, pipeline, to), want)
		}

		const week = 7 * 24 * time.Hour
		rewind("alerts/default", 10*time.Second, http.StatusOK) // the cursor is earlier than that
		rewind("alerts/default", week+10*time.Minute, http.StatusOK)
		rewind("", time.Hour, http.StatusOK)
		rewind("alerts/default", week+2*time.Hour, http.StatusUnprocessableEntity)
		rewind("alerts/default", -time.Hour, http.StatusUnprocessableEntity)
		rewind("alerts/old", time.Hour, http.StatusNotFound)
		agree("try?what=lam", "/api/v1/try", `{"what": "lam"}`, http.StatusOK) // nothing is down
		agree("try?what=lam&destination=old", "/api/v1/try", `{"what": "lam", "destination": "old"}`, http.StatusUnprocessableEntity)
		agree("send?id="+id, "/api/v1/alerts/"+id+"/send", "", http.StatusOK)
		agree("send?destination=old&id="+id, "/api/v1/alerts/"+id+"/send?destination=old", "", http.StatusUnprocessableEntity)
		agree("transfer?to=nobody", "/api/v1/transfer", `{"to": "nobody"}`, http.StatusBadRequest)
		agree("transfer?to=secondary", "/api/v1/transfer", `{"to": "secondary"}`, http.StatusOK)
	})
}

func TestThePlanOfMaintenanceRefusesWhatForceCannotOvercome(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		refuses := func(via, node, action string) {
			t.Helper()
			_, plan := w.callAPI(via, http.MethodGet, "/api/v1/plans/maintenance?force=true&node="+node+"&action="+action, "")
			code, _ := w.callAPI(via, http.MethodPost, "/api/v1/maintenance", fmt.Sprintf(`{"node": %q, "action": %q, "force": true}`, node, action))
			if !strings.Contains(plan, `"refusal"`) || code == http.StatusOK {
				t.Errorf("%s %s: got the plan %s and the code %d, want two refusals", action, node, plan, code)
			}
		}

		w.callAPI("primary", http.MethodPost, "/api/v1/maintenance", `{"node": "secondary", "action": "enter"}`)
		w.pass(10 * time.Second)
		refuses("primary", "primary", "enter")

		w.stop("witness")
		w.stop("primary")
		w.pass(30 * time.Second)
		refuses("secondary", "secondary", "leave")
	})
}

// plannedRefusal returns the refusal in an order's plan, which may be nil.
func (w *world) plannedRefusal(node, order string) *v1.Error {
	w.t.Helper()
	_, text := w.callAPI(node, http.MethodGet, "/api/v1/plans/"+order, "")
	var plan v1.Plan
	if err := json.Unmarshal([]byte(text), &plan); err != nil {
		w.t.Fatal(err)
	}
	return plan.Refusal
}

func TestThePlanOfATransferNeedsForceIfTheOrderDoes_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		w.sever("secondary", "scom1")
		w.pass(5 * time.Minute)

		refusal := w.plannedRefusal("primary", "transfer")
		code, response := w.callAPI("primary", http.MethodPost, "/api/v1/transfer", `{}`)
		if refusal == nil || code != http.StatusConflict || !strings.Contains(refusal.Error, "is not ready for a failover") {
			t.Errorf("got the refusal %v and the response %s, want both to say that the standby is not ready", refusal, response)
		}
		if page := w.get("primary", "/act/transfer"); !strings.Contains(page, `name="force"`) {
			t.Errorf("the page does not offer force:\n%s", mainText(page))
		}

		refusal = w.plannedRefusal("primary", "transfer?force=true")
		code, response = w.callAPI("primary", http.MethodPost, "/api/v1/transfer", `{"force": true}`)
		if refusal != nil || code != http.StatusOK {
			t.Errorf("with force: got the refusal %v and the response %s, want a failover", refusal, response)
		}
	})
}

func TestWithoutALeaderThePlanRefusesWhatTheOrderRefuses(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		id := w.group.Raise(diskFull)
		w.awaitDelivered(time.Minute)
		w.stop("witness")
		w.stop("primary")
		w.pass(30 * time.Second)

		to := time.Now().Add(-time.Hour).UTC().Format(time.RFC3339)
		for _, c := range []struct{ order, route, body string }{
			{"transfer", "/api/v1/transfer", `{}`},
			{"rewind?to=" + to, "/api/v1/cursors/rewind", fmt.Sprintf(`{"to": %q}`, to)},
			{"try?what=lam", "/api/v1/try", `{"what": "lam"}`},
			{"send?id=" + id, "/api/v1/alerts/" + id + "/send", ""},
		} {
			refusal := w.plannedRefusal("secondary", c.order)
			pageCode, _ := w.callAPI("secondary", http.MethodGet, "/act/"+c.order, "")
			code, response := w.callAPI("secondary", http.MethodPost, c.route, c.body)
			if refusal == nil || code != http.StatusServiceUnavailable || pageCode != code {
				t.Errorf("%s: got the refusal %v, %d from the page, and %d %s", c.order, refusal, pageCode, code, response)
			}
		}
	})
}
