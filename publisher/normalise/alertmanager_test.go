package normalise

import (
	"encoding/json"
	"maps"
	"testing"

	"scomconnector/poller/alert"
)

func TestMappingSetsLabelsAndAnnotations(t *testing.T) {
	n, err := Compile(Config{ManagementGroup: "MG", Shape: Alertmanager, Mapping: map[string]string{
		"type": "'Disk'", "labels.severity": "'page'", "labels.management_group": "''", "labels.repeats": "repeatCount",
		"annotations.summary": "name", "custom_info.on-call": "true",
	}})
	if err != nil {
		t.Fatal(err)
	}
	a := alert.Alert{ID: alert.ID{1}, Name: "C: is full", PrincipalName: "db1", RepeatCount: 7, Severity: alert.Error}
	event, err := n.Append(nil, &a)
	var got struct{ Labels, Annotations map[string]string }
	if err != nil || json.Unmarshal(event, &got) != nil {
		t.Fatalf("%v: %s", err, event)
	}
	want := map[string]string{"alertname": "Disk", "instance": "db1", "severity": "page", "repeats": "7", idLabel: a.ID.String()}
	if !maps.Equal(got.Labels, want) || got.Annotations["summary"] != a.Name || got.Annotations["on_call"] != "true" {
		t.Errorf("got %s, want the labels %v, and the mapped annotations", event, want)
	}
}

func TestAMappingThatAlertmanagerWouldRefuseIsAFault(t *testing.T) {
	for field, text := range map[string]string{
		"labels.on-call": "name", "annotations.1st": "name", "labels.": "name", "labels.a.b": "name", "labels." + idLabel: "name", "labels.list": "[name]",
		"endsAt": "lastModified",
	} {
		_, err := Compile(Config{Shape: Alertmanager, Mapping: map[string]string{field: text}})
		if faults := FaultsOf(err); len(faults) != 1 || faults[0].Key != "Mapping."+field {
			t.Errorf("%s: %v, want one fault of that entry", field, err)
		}
	}
}
