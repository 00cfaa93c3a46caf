package normalise_test

import (
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher/apex"
	"scomconnector/publisher/azure"
	"scomconnector/publisher/normalise"
	"scomconnector/publisher/pagerduty"
)

func TestAVanishedAlertIsClosedWithoutAMemoryOnlyIfItsIDIsTheKey(t *testing.T) {
	type fields = map[string]string
	for _, c := range []struct {
		shape   *normalise.Shape
		mapping fields
		byID    bool
		key     string
	}{
		{normalise.MoogsoftShape, fields{"source": "name"}, true, "signature"},
		{normalise.MoogsoftShape, fields{"signature": "managementGroup + id"}, true, "signature"},
		{apex.Shape, nil, true, "deduplication_key"},
		{apex.Shape, fields{"signature": "host + '::' + name"}, false, "deduplication_key"},
		{azure.Shape, fields{"signature": "name"}, true, "AlertId"},
		{normalise.ListedShape, fields{"dedup_key": "event.signature", "payload.source": "host"}, true, "dedup_key"},
		{normalise.ListedShape, fields{"ticket": "event.signature", "routing_key": "'fixed'"}, true, "ticket"},
		{normalise.ListedShape, fields{"alias": "id", "text": "name"}, true, "alias"},
		{normalise.ListedShape, fields{"dedup_key": "host + '/' + name", "scom": "event.signature"}, false, "dedup_key"},
		{normalise.ListedShape, fields{"ticket": "host + '/' + name"}, false, "ticket"},
		{normalise.ListedShape, fields{"ticket": "host + '/' + name", "scom_id": "id"}, false, "ticket"},
		{normalise.ListedShape, fields{"incidentId": "event.source", "scom": "event.signature"}, false, "incidentId"},
	} {
		n := normalise.MustCompile(t, normalise.Config{ManagementGroup: "MG", Shape: c.shape, Mapping: c.mapping})
		_, made := n.AppendVanished(nil, &alert.Alert{ID: alert.ID{1}, ResolutionState: alert.StateClosed}, "")
		if made != c.byID || !n.MayBeKey(c.key) {
			t.Errorf("%v: closed by id: got %t, want %t; %s may be the key: %t", c.mapping, made, c.byID, c.key, n.MayBeKey(c.key))
		}
	}
}

func TestAlertsWithOneMappedSignatureHaveOneKey(t *testing.T) {
	n := normalise.MustCompile(t, normalise.Config{ManagementGroup: "MG", Shape: pagerduty.Shape, Mapping: map[string]string{"signature": "name"}})
	for _, id := range []alert.ID{{1}, {2}} {
		if got := n.Key(n.Identity(&alert.Alert{ID: id, Name: "disk: full"})); got != "disk: full" {
			t.Errorf("got the key %q", got)
		}
	}
}
