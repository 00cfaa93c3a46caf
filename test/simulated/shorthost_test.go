package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestTheStatusDoesNotWarnOfShortHostNames(t *testing.T) {
	inWorld(t, site{settings: `"Filter": "host != 'sql07'",` + quick}, func(w *world) {
		w.pass(time.Minute)
		s, err := w.operator("primary").Status(w.t.Context())
		if err != nil || s.Verdict.Level != v1.OK || strings.Contains(fmt.Sprint(s.Warnings), "sql07") {
			t.Errorf("got %+v, %q, %v; want OK without a warning", s.Verdict, s.Warnings, err)
		}
	})
}
