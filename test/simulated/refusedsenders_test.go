package simulated

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

const rightToken = "the-current-callback-token"

func withCallbackToken(t *testing.T, nodes int) site {
	dir := t.TempDir()
	rig.WriteSecret(t, dir, "token", rightToken)
	return site{nodes: nodes, node: fmt.Sprintf(`%s "Auth": {"CallbackTokenFile": %q},`, rig.DefaultTiming, filepath.Join(dir, "token"))}
}

func (w *world) postWith(token, node, body string, want int) {
	w.t.Helper()
	if got := w.post(node, "/event_post/", body, "Authorization", "Bearer "+token); got.code != want {
		w.t.Fatalf("got %+v, want %d", got, want)
	}
}

func TestAWrongTokenShowsOnEveryNodeUntilARequestIsAccepted(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, withCallbackToken(t, 3), func(w *world) {
		w.formed()
		body := fmt.Sprintf(`{"detail": "Closed", "id": %q, "description": %q}`, w.raise(1)[0], strings.Repeat("long ", 2000))
		w.awaitDelivered(time.Minute)
		w.pass(time.Second)
		w.postWith("old", "witness", body, http.StatusUnauthorized)
		w.awaitLevel(v1.Degraded)
		for _, id := range w.members {
			w.stop(id)
			w.start(id)
			w.pass(15 * time.Second)
		}
		w.wantFinding("after a restart of each node", alert.CauseSenderBlocked)
		if page := w.get("primary", "/scom"); !strings.Contains(page, "wrong token") || !strings.Contains(page, "by witness") {
			t.Errorf("the SCOM page lacks the sender:\n%s", page)
		}
		w.postWith(rightToken, "secondary", body, http.StatusOK)
		w.awaitLevel(v1.OK)
	})
}

func TestOnlyARefusalForAnOpenAlertDegradesTheStatus_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, withCallbackToken(t, 1), func(w *world) {
		w.formed()
		ids := w.raise(2)
		w.awaitDelivered(time.Minute)
		w.pass(time.Second)
		closed, open := `{"detail": "Closed", "id": "`+ids[0]+`"}`, `{"detail": "Closed", "id": "`+ids[1]+`"}`
		unknown := `{"detail": "Closed", "id": "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01", "onlyIfSent": true}`

		w.postWith("", "primary", closed, http.StatusUnauthorized)
		if v := w.status("primary").Verdict; v.Level != v1.OK {
			t.Errorf("between the two attempts of Basic: got %+v", v)
		}
		w.postWith(rightToken, "primary", closed, http.StatusOK)
		w.pass(time.Minute)

		w.postWith("old", "primary", closed, http.StatusUnauthorized)
		w.postWith("old", "primary", unknown, http.StatusUnauthorized)
		w.postWith("old", "primary", strings.Repeat(" ", 4<<10)+open, http.StatusUnauthorized)
		w.postWith(rightToken, "primary", "no JSON", http.StatusBadRequest)
		w.postWith(rightToken, "primary", unknown, http.StatusMisdirectedRequest)
		w.wantFinding("without an open alert in the first 4 KiB", "")
		metrics := w.get("primary", "/metrics")
		want := map[v1.CloseRefusal]int{v1.RefusedMissingToken: 1, v1.RefusedWrongToken: 3, v1.RefusedMalformed: 1}
		for _, cause := range v1.CloseRefusals() {
			if line := fmt.Sprintf("scomconnector_close_refused_total{cause=%q} %d\n", cause, want[cause]); !strings.Contains(metrics, line) {
				t.Errorf("the metrics lack %s", line)
			}
		}

		w.postWith("", "primary", open, http.StatusUnauthorized)
		if !strings.Contains(w.log.String(), "alert "+strings.ToLower(ids[1])+": a token") {
			t.Error("the audit log does not name the alert")
		}
		w.pass(57 * time.Minute)
		w.wantFinding("after 59 minutes", alert.CauseSenderBlocked)
		w.wantFinding("after 61 minutes", alert.CauseClosesLost)
	})
}

func TestARefusedCloseShowsUntilItsOwnAlertIsDealtWith_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, withCallbackToken(t, 3), func(w *world) {
		w.formed()
		ids := w.raise(3)
		w.awaitDelivered(time.Minute)
		w.pass(time.Second)
		w.postWith("old", "primary", `{"detail": "Closed", "id": "`+ids[0]+`"}`, http.StatusUnauthorized)
		w.postWith(rightToken, "witness", `{"id": "`+ids[1]+`", "detail": "Close"}`, http.StatusBadRequest)
		w.postWith(rightToken, "primary", `{"detail": "Closed", "id": "`+ids[2]+`"}`, http.StatusOK)
		w.pass(15 * time.Second)
		w.stop("witness")
		w.start("witness")
		w.wantFinding("after the close of another alert", alert.CauseClosesLost)
		for _, id := range ids[:2] {
			if got := w.status("witness").Verdict.Text; !strings.Contains(got, strings.ToLower(id)) {
				t.Errorf("got %q, want it to name %s", got, id)
			}
		}
		w.group.SetState(ids[0], scomtest.Closed, "somebody")
		w.postWith(rightToken, "secondary", `{"id": "`+ids[1]+`", "detail": "Update", "owner": "somebody"}`, http.StatusOK)
		w.wantFinding("after both were dealt with", "")
		w.group.SetState(ids[0], 0, "somebody")
		w.wantFinding("after a reopening", "")
	})
}

func TestARefusedCloseOutlastsTheRestartOfAllNodes_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, withCallbackToken(t, nodes))
			defer w.close()
			startAll := func() {
				for _, id := range w.members {
					w.startOnDisk(id)
				}
			}
			restartAll := func(running []string) {
				w.pass(5 * time.Second) // for the nodes to copy from each other
				for _, id := range running {
					w.stop(id)
				}
				startAll()
			}
			startAll()
			w.formed()
			id := w.raise(1)[0]
			w.awaitDelivered(time.Minute)
			w.pass(time.Second)
			w.postWith("old", w.members[nodes-1], `{"detail": "Closed", "id": "`+id+`"}`, http.StatusUnauthorized)
			for range 2 {
				restartAll(w.members)
				w.wantFinding("after a restart", alert.CauseClosesLost)
			}
			if file, err := os.ReadFile(filepath.Join(w.dataDir, "refused-closes.json")); !strings.Contains(string(file), strings.ToLower(id)) {
				t.Errorf("got %s, %v; want a file that names %s", file, err, id)
			}
			if nodes == 3 {
				w.stop("witness") // its file keeps the refusal
			}
			w.postWith(rightToken, "primary", `{"id": "`+id+`", "detail": "Update", "owner": "somebody"}`, http.StatusOK)
			restartAll(w.members[:min(nodes, 2)])
			w.wantFinding("after an accepted request and a restart", "")
		})
	}
}
