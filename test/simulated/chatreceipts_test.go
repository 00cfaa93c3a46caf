package simulated

import (
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/testmain"
)

func TestAChatThatAnswers200IsNotFlooded_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		kind, answer string
		confirms     bool
	}{
		"Slack workflow":    {"slack", `{"ok":true}`, true},
		"Teams connector":   {"teams", "1", true},
		"connector's error": {"teams", "delivery failed with HTTP error 400", false},
		"relay":             {"slack", `{"queued":1}`, false},
		"web page":          {"slack", "<html>Welcome</html>", false},
	} {
		t.Run(name, func(t *testing.T) {
			entry := `{"Name": "chat", "Type": "` + c.kind + `", "Url": "http://chat:80", "UrlSecret": "plain:/s3cret"}`
			inWorld(t, site{lams: noLAM, settings: `"Destinations": [` + entry + "],"}, func(w *world) {
				var posts atomic.Int32
				defer w.serve("chat:80", http.HandlerFunc(func(res http.ResponseWriter, r *http.Request) {
					io.Copy(io.Discard, r.Body)
					posts.Add(1)
					io.WriteString(res, c.answer)
				}))()
				w.pass(10 * time.Second)
				w.group.Raise(diskFull)
				for range 8 {
					w.pass(time.Minute)
					if s := w.status("primary"); (s.Verdict.Level == v1.OK) != c.confirms || s.Parked.Count > 0 {
						w.t.Fatalf("got %+v with %d parked", s.Verdict, s.Parked.Count)
					}
				}
				want := int32(2)
				if c.confirms {
					want = 1
				}
				if got := posts.Load(); got != want {
					w.t.Errorf("got %d posts in 8 minutes, want %d", got, want)
				}
			})
		})
	}
}
