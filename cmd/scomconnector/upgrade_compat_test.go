package main

import (
	"context"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings/compat"
)

// sceneStores is a cluster that has used what earlier releases do not know, and whose witness does not answer.
type sceneStores struct{ api.Settings }

const sceneSettings = `{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:(hidden)"}],
	"MoogServers": [{"MoogUrl": "https://m/e"}], "SdkLanguage": "DEU", "Filter": "severity == 'Critical' and host != 'lab'"}`

func (sceneStores) Redact(whole v1.Settings) v1.Settings { return whole }

func (sceneStores) Version(uint64) (v1.Settings, error) {
	return v1.Settings{Version: 1, Text: sceneSettings}, nil
}

func (sceneStores) Compatibility(_ context.Context, release string) v1.Compatibility {
	c := v1.Compatibility{Snapshot: 3, Orders: 1, Members: []v1.MemberStore{
		{Node: "primary", Command: 23}, {Node: "secondary", Command: 23}, {Node: "witness", Fault: "no answer"},
	}}
	if r, known := compat.Find(release); known && release == r.Commit { // as a node of 0.4.0
		c.Refused, c.Members[0].Refused = r.RejectedInSettings([]byte(sceneSettings)), r.RejectedInNodeFile([]byte(`{"RecordDays": 3}`))
	}
	return c
}

func (s sceneStores) Compact(ctx context.Context) (v1.Compatibility, error) {
	return s.Compatibility(ctx, ""), nil
}
