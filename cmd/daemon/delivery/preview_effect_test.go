package delivery_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/daemon/preview"
	"scomconnector/poller/scom/scomtest"
)

func TestWhatAChangeDoesAtOnce(t *testing.T) {
	entry := func(keys string) string {
		return `"Destinations": [{"Name": "hook", "Type": "webhook", "Body": "object", "Url": "http://hook:80/", ` + keys + `}],`
	}
	for _, c := range []struct {
		before, after string
		want          *v1.SimulatedEffect
	}{
		{`"Filter": "true"`, `"Filter": "true"`, nil},
		{`"Filter": "false"`, `"Groups": ["Contoso.SQL"]`, &v1.SimulatedEffect{Opened: 1}},
		{`"Filter": "false"`, `"Groups": ["Contoso.SQL", "Mistyped"]`, &v1.SimulatedEffect{Opened: 1}},
		{`"Groups": ["Contoso.SQL"]`, `"HoldSeconds": 900`, &v1.SimulatedEffect{Opened: 2}},
		{`"HoldSeconds": 900`, `"HoldSeconds": 0`, &v1.SimulatedEffect{Opened: 3}},
		{`"HoldSeconds": 900`, `"HoldSeconds": 900, "Filter": "resolutionState == 0"`, &v1.SimulatedEffect{Waiting: 2}},
		{`"HoldSeconds": 900, "Groups": ["Contoso.SQL"]`, `"HoldSeconds": 900`, &v1.SimulatedEffect{Opened: 2, Waiting: 1}},
		{`"Changes": "open-close"`, `"Changes": "state"`, &v1.SimulatedEffect{Outdated: 1}},
		{`"Filter": "true"`, `"Filter": "false", "Mapping": {"text": "name"}`, &v1.SimulatedEffect{Outdated: 3}},
	} {
		t.Run(fmt.Sprint(c.before, " to ", c.after), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := delivery.NewSite(t, entry(c.before))
				defer s.BeginTerm()()
				for _, a := range []scomtest.Alert{{}, {ObjectID: "11111111-0000-0000-0000-000000000001"}, {ResolutionState: 249}, {ResolutionState: 255}} {
					s.Raise(a)
				}
				s.Pass(time.Minute)
				got, err := preview.Simulate(t.Context(), s, delivery.SiteSettings(entry(c.after)), v1.SimulateQuery{})
				if err != nil {
					t.Fatal(err)
				}
				if w := fmt.Sprint(got.Destinations[1].Warnings); strings.Contains(w, "Mistyped") != strings.Contains(c.after, "Mistyped") {
					t.Errorf("got the warnings %s", w)
				}
				if lam, hook := got.Destinations[0].Effect, got.Destinations[1].Effect; lam != nil || !reflect.DeepEqual(hook, c.want) {
					t.Errorf("got %+v and %+v, want nil and %+v", lam, hook, c.want)
				}
			})
		})
	}
}
