package doctor

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/graze"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// ourRules is the mapping of the LAM that we ship, with pairs of texts replaced.
func ourRules(t *testing.T, pairs ...string) publishertest.Mapping {
	t.Helper()
	conf, err := os.ReadFile("../../../deploy/moogsoft/scom_rest_lam.conf")
	if err != nil {
		t.Fatal(err)
	}
	return publishertest.MappingFromRules(strings.NewReplacer(pairs...).Replace(string(conf)))
}

// withGraze has the ward read test events back from this handler.
func (w *ward) withGraze(h http.Handler) {
	w.t.Helper()
	server := httptest.NewServer(h)
	w.t.Cleanup(server.Close)
	address, err := graze.ParseURL(server.URL)
	if err != nil {
		w.t.Fatal(err)
	}
	w.opt.ProbeEvent = true
	w.opt.Moogsoft = &ReadBackOptions{
		Graze:   graze.Config{URL: address, User: publishertest.GrazeUser, Password: publishertest.GrazePassword},
		Timeout: time.Second,
	}
}

// severities are those of the events that a LAM has taken.
func severities(lam *publishertest.Receiver) string {
	var all []int
	for _, e := range lam.Received() {
		all = append(all, e.Severity)
	}
	return fmt.Sprint(all)
}

func TestTheTestEventIsReadBackThroughEachMapping(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, c := range []struct {
		name    string
		mapping publishertest.Mapping
		step    string
		want    Result
		says    string
	}{
		{"ours", ourRules(t), "fields", ResultOK, "as they were sent"},
		{"drops", publishertest.DropAll, "arrival", ResultFail, "accepted the event and dropped it"},
		{"stock signature", ourRules(t, `"$signature"`, `"$source::$class::$type"`), "fields", ResultWarning, "similar alerts are merged"},
		{"signature with a prefix", ourRules(t, `"$signature"`, `"SCOM::$external_id"`), "fields", ResultWarning, "the LAM changes this field"},
		{"signature of other keys", ourRules(t, `"$signature"`, `"$NetbiosName::$Id"`), "fields", ResultFail, "all alerts may be merged into one"},
		{"id of another key", ourRules(t, `"$external_id"`, `"$Id"`), "fields", ResultFail, "external_id was sent as"},
		{"agent is always SCOM", ourRules(t, `"$agent"`, `"SCOM"`), "fields", ResultWarning, "own alarms"},
		{"agent is the LAM", ourRules(t, `"$agent"`, `"REST_LAM"`), "fields", ResultFail, "the moobot needs it"},
		{"no custom_info", ourRules(t, `"$custom_info"`, `""`), "fields", ResultFail, "ConnectorAddress"},
		{"severity is a default", ourRules(t, `"$severity"`, `"1"`), "clear", ResultFail, "would stay open in Moogsoft"},
		{"severity is converted", ourRules(t, `"$severity"`, `"4"`), "fields", ResultFail, "Moogsoft's numbers"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newWard(t, scomtest.Options{}, publishertest.Options{})
			moogsoft := publishertest.NewMoogsoft(w.lam, c.mapping)
			moogsoft.Store(publishertest.Fields{"signature": "primary::connector::connector", "source": "primary", "agent": "SCOM", "severity": 5})
			w.withGraze(moogsoft)
			r := w.examine()
			w.must(r, "lam lam1 "+c.step, c.want, c.says)
			if r.OK != (c.want != ResultFail) {
				t.Errorf("the report says %q", r.Text)
			}
			if got := severities(w.lam); got != "[1 0]" {
				t.Errorf("the LAM got the severities %s, want one event and its clear", got)
			}
			if real := moogsoft.Alerts()[0]; real["count"] != 1 || real["severity"] != 5 {
				t.Errorf("a real alert was changed: %v", real)
			}
			if id, err := alert.ParseID(w.lam.Received()[0].ExternalID); err == nil {
				t.Errorf("a moobot could ask to close %s", id)
			}
		})
	}
}

func TestAnEventThatShowsLateHasArrived(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	moogsoft := publishertest.NewMoogsoft(w.lam, nil)
	moogsoft.SetMapping(nil, 500*time.Millisecond)
	w.withGraze(moogsoft)
	w.opt.Moogsoft.Timeout = MaxReadBackTimeout
	r := w.examine()
	w.must(r, "lam lam1 arrival", ResultOK, "as alert 1")
	w.must(r, "lam lam1 clear", ResultOK, "alert 1 is cleared")
}

// A node would never fail over from it, since it answers 200.
func TestALAMThatDropsFailsAlthoughAnotherWorks(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.withGraze(publishertest.NewMoogsoft(w.serveLAM("lam2", publishertest.Options{}, publishertest.LeafOptions{}), nil))
	r := w.examine()
	w.must(r, "lam lam1 arrival", ResultFail, "dropped")
	w.must(r, "lam lam2 arrival", ResultOK, "Moogsoft has the event")
	if r.OK {
		t.Errorf("the report says %q", r.Text)
	}
}

func TestOnlyTheLAMsOfThatMoogsoftAreReadBack(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.withGraze(publishertest.NewMoogsoft(w.serveLAM("lam2", publishertest.Options{}, publishertest.LeafOptions{}), nil))
	w.moog[1] = swap(w.moog[1], "{", `{"Destination": "uat", `)
	where := "graze " + w.opt.Moogsoft.Graze.URL.Host + " log-on"
	w.must(w.examine(), where, ResultFail, "default or uat")
	w.opt.Moogsoft.Destination = "uat"
	r := w.examine()
	w.must(r, "lam lam1 arrival", ResultNotTried, "may accept an event and then drop it")
	w.must(r, "lam lam2 arrival", ResultOK, "Moogsoft has the event")
}

func TestAFaultOfGrazeIsNotTakenForADroppedEvent(t *testing.T) {
	for answers, posted := range map[int32]string{0: "[]", 1: "[1 0]"} {
		t.Run(fmt.Sprint("answers=", answers), func(t *testing.T) {
			t.Parallel()
			w := newWard(t, scomtest.Options{}, publishertest.Options{})
			moogsoft := publishertest.NewMoogsoft(w.lam, nil)
			var requests atomic.Int32
			w.withGraze(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
				if requests.Add(1) > answers {
					panic(http.ErrAbortHandler)
				}
				moogsoft.ServeHTTP(rw, r)
			}))
			r := w.examine()
			text := fmt.Sprint(r.Checks)
			if r.OK || !strings.Contains(r.Text, "could not be verified") || !strings.Contains(text, "unreachable") || strings.Contains(text, "dropped") {
				t.Errorf("got %+v", r)
			}
			if got := severities(w.lam); got != posted {
				t.Errorf("the LAM got the severities %s, want %s", got, posted)
			}
		})
	}
}

func TestTheTestEventIsClearedAfterAnInterrupt(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	moogsoft := publishertest.NewMoogsoft(w.lam, nil)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	w.withGraze(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if w.lam.IDCount() > 0 {
			interrupt()
		}
		moogsoft.ServeHTTP(rw, r)
	}))
	r := Run(ctx, w.written())
	if alerts := moogsoft.Alerts(); r.OK || len(alerts) != 1 || alerts[0]["severity"] != 0 {
		t.Errorf("the report says %q, and Moogsoft has %v", r.Text, alerts)
	}
}

func TestAWitnessProvesNoArrival(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.withGraze(publishertest.NewMoogsoft(w.lam, nil))
	parts, _ := (&checkRun{opt: w.opt, noClusterReason: "a witness"}).destinationParts(t.Context())
	if fine, text := conclude(parts[0].checks, make([]bool, len(parts[0].checks))); fine || !strings.Contains(text, "could not be verified") {
		t.Errorf("the report says %q", text)
	}
}
