package daemon

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cmd/settings"
)

func TestARetiredMachineFindsTheAlarmsOfARenamedDestination(t *testing.T) {
	n := &node{opts: Options{Node: &settings.Node{DataDir: t.TempDir()}}, log: hclog.NewNullLogger()}
	recipients := alarmRecipients{Cluster: "test", NotifiedAt: map[string]time.Time{"old": {}}}
	unshared := []openAlarm{{Destination: "old", Cluster: "test", Kind: "scom-outage"}}
	if err := errors.Join(newAlarmFile(n.opts, noLeaderFileName).write(recipients, 1),
		newAlarmFile(n.opts, unsharedFileName).write(unshared, 1)); err != nil {
		t.Fatal(err)
	}
	cfg, faults := settings.ParseCluster(settings.InUseName, []byte(`{
		"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
		"Destinations": [{"Name": "new", "PreviousName": "old", "Type": "webhook", "Url": "https://example.com/"}]
	}`), settings.Options{})
	if len(faults) > 0 {
		t.Fatal(faults)
	}

	want := []openAlarm{
		{Destination: "new", Cluster: "test", Kind: "scom-outage"},
		{Destination: "new", Cluster: "test", Kind: noLeaderKind},
	}
	if got := n.storedAlarms(cfg); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
