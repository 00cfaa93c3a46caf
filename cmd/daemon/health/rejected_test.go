package health

import (
	"io"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/rejections"
	"scomconnector/publisher/normalise"
)

func titleInEvent(_ string, _ alert.ID, stored io.Reader, _ bool) (name, host, object string) {
	return normalise.MoogsoftShape.ReadTitle(stored, nil)
}

func TestARefusedAlertIsNamedBeforeItIsParked(t *testing.T) {
	refused := []rejections.Alert{{ID: alert.ID{1}, Summary: "lam1 rejects it", Event: []byte(`{"source":"sql07","type":"Disk is full"}`)}}
	shown := retryingAlerts([]Pipeline{{Status: pipeline.Status{Name: "alerts/default", Retrying: 1, Rejected: refused}}}, titleInEvent)
	if shown.Count != 1 || len(shown.Oldest) != 1 || shown.Oldest[0].Name != "Disk is full" || shown.Oldest[0].Host != "sql07" ||
		shown.Oldest[0].Reason != "lam1 rejects it" {
		t.Errorf("got %+v", shown)
	}
}

// The first line names the alert, who refuses it, and what can be done about it; it does not say that anything else is wrong.
func TestTheFirstLineNamesARefusedAlert(t *testing.T) {
	payload, err := state.Deflate([]byte(`{"source":"sql07.contoso.com","type":"Transaction log is full"}`))
	if err != nil {
		t.Fatal(err)
	}
	parked := func(key byte, reason, lam string) state.Parked {
		v := alert.Version{ID: alert.ID{key}}
		return state.Parked{Key: v.ID, Version: v, At: time.Unix(int64(key), 0), Reason: reason, Endpoint: lam, Status: 400, ResponseText: "no", Payload: payload}
	}
	const log = `"Transaction log is full" on sql07.contoso.com`
	for name, c := range map[string]struct {
		aside  []v1.RefusedAlert
		parked []state.Parked
		cause  alert.Cause
		want   wording.Facts
	}{
		"set aside": {[]v1.RefusedAlert{{Name: "Disk is full", Host: "sql08", Reason: "a firewall refuses it", Do: "allow it"}}, nil,
			alert.CauseRetrying, wording.Facts{Count: 1, Alert: `"Disk is full" on sql08`, Detail: "a firewall refuses it", Advice: "allow it"}},
		"two set aside": {[]v1.RefusedAlert{{Alert: "ID", Reason: "lam1 fails on it"}, {}}, nil,
			alert.CauseRetrying, wording.Facts{Count: 2, Alert: "ID", Detail: "lam1 fails on it"}},
		"parked":     {nil, []state.Parked{parked(1, "lam1 refuses it", "lam1")}, alert.CauseParked, wording.Facts{Count: 1, Alert: log, Detail: "lam1 refuses it"}},
		"two parked": {nil, []state.Parked{parked(1, "x", "lam1"), parked(2, "no id", "")}, alert.CauseParked, wording.Facts{Count: 2, Alert: log, Detail: "no id"}},
	} {
		st := stateOf(t, state.SetPipelines{Names: []string{"alerts/default"}, At: time.Now()})
		if len(c.parked) > 0 {
			st = stateOf(t, state.SetPipelines{Names: []string{"alerts/default"}, At: time.Now()}, state.Commit{Pipeline: "alerts/default", Parked: c.parked})
		}
		s := v1.Status{SetAside: v1.SetAside{Count: len(c.aside), Oldest: c.aside}}
		s.Parked.Newest, s.Parked.Count = ParkedEntries(st, st.Pipelines(), maxListedEntries, titleInEvent)
		found := rejectionFindings(&s, st, true)
		want := degradedFinding(Key{Cause: c.cause}, c.want)
		if len(found) != 1 || found[0].level != v1.Degraded || !found[0].stillDelivering || found[0].Key != want.Key ||
			found[0].text != want.text || found[0].remedy != want.remedy {
			t.Errorf("%s: got %+v\nwant %+v", name, found, want)
		}
	}
}
