package settings

import (
	"strings"
	"testing"
)

func TestLookedUpFieldsAreRefusedInKeysAndForEvents(t *testing.T) {
	entry := func(kind, more string) string {
		return `"Destinations": [{"Name": "d", "Url": "https://d/", "Type": "` + kind + `", ` + more + `}]`
	}
	for keys, want := range map[string]string{
		`"Mapping": {"type": "rule", "description": "knowledge"}`:                  "",
		`"Mapping": {"signature": "let rule = id; rule"}`:                          "",
		`"Mapping": {"signature": "host + ruleName"}`:                              "Mapping.signature",
		`"Mapping": {"external_id": "rule"}`:                                       "Mapping.external_id",
		`"EventFilter": "managementPack == 'x'"`:                                   "EventFilter",
		`"EventMapping": {"class": "targetClass"}`:                                 "only alerts",
		entry("alertmanager", `"Mapping": {"annotations.help": "knowledge"}`):      "",
		entry("alertmanager", `"Mapping": {"labels.team": "managementPack"}`):      "labels.team",
		entry("alertmanager", ``) + `, "Mapping": {"type": "rule"}`:                "Mapping.type",
		entry("webhook", `"Mapping": {"dedup_key": "rule", "id": "id"}`):           "dedup_key",
		entry("webhook", `"Mapping": {"alertId": "host + rule"}`):                  "alertId",
		entry("webhook", `"Mapping": {"key": "id", "team_id": "managementPack" }`): "",
	} {
		_, faults := ParseCluster("", []byte(`{"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
			"MoogServers": [{"MoogUrl": "https://lam/"}], `+keys+`}`), Options{})
		if err := faults.Err(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}
