package health

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
)

// However the pauses of the pipeline and of the account end, a log-on that is refused is named as one: trying it may lock the account.
func TestTheNextTryNamesARefusedAccount(t *testing.T) {
	until := time.Date(2026, 1, 2, 3, 9, 0, 0, time.UTC)
	refused := []scom.RejectedAccount{{Account: `CONTOSO\svc-moogsoft`, Until: until, Rejection: lockout.Rejection{Count: 1, Server: "scom1"}}}
	for name, c := range map[string]struct {
		console string
		next    time.Duration // of the pipeline, after until
		fault   alert.FaultClass
		want    v1.NextTry
	}{
		"both at once":          {"scom1", 0, alert.FaultAuth, v1.NextTry{Account: `CONTOSO\svc-moogsoft`, LogOn: 2, At: until}},
		"the pipeline is first": {"scom1", -time.Minute, alert.FaultAuth, v1.NextTry{Account: `CONTOSO\svc-moogsoft`, LogOn: 2, At: until}},
		"the pipeline is last":  {"scom1", time.Second, alert.FaultAuth, v1.NextTry{Account: `CONTOSO\svc-moogsoft`, LogOn: 2, At: until.Add(time.Second)}},
		"another console":       {"scom2", 0, alert.FaultAuth, v1.NextTry{Account: `CONTOSO\svc-moogsoft`, LogOn: 2, At: until}},
		"another fault":         {"scom1", 0, alert.FaultTransport, v1.NextTry{At: until}},
	} {
		c.want.What, c.want.Name, c.want.Try = v1.TrySCOM, c.console, 2
		p := pipeline.Status{SCOMFault: c.fault, SCOMTries: 1, SCOMNextTry: until.Add(c.next)}
		p.Faults.Poll.Lasted = time.Hour
		p.Faults.Poll.Server = c.console
		if got := nextTries([]Pipeline{{Status: p}}, refused); len(got) != 1 || got[0] != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
