package cli

import (
	"context"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
)

// awayStatus is what the leader shows whose LAM is away, while another one refuses two alerts; strangers have written into both.
func awayStatus(url, gone string) v1.Status {
	s := pairStatus(url, gone)
	s.Verdict = v1.Verdict{
		Level:    v1.Stopped,
		Text:     "NOT DELIVERING since 02:52 UTC: LAM lam1 cannot serve now (HTTP 502 Bad Gateway).",
		Headline: "LAM lam1 is down",
		Do:       "look at the LAM",
		Since:    sceneTime.Add(-12 * time.Minute),
	}
	s.Pipelines = []v1.Pipeline{{Name: "alerts/default", Cursor: sceneTime, Phase: "waiting for the LAM", LagKnown: true, LagSeconds: 720, LastError: "LAM lam1: 502\n\x1b[2Jgone",
		Filter: v1.Filtered{Since: sceneTime.Add(-11 * time.Hour), Passed: 871, Held: 291}}}
	s.HeldBack = []v1.HeldAlert{{Alert: "7c1d6f0e-3b1d-4c57-9f0e-2a6d5b0c4e12", Name: "Total CPU is too high", Host: "web11.contoso.com", Severity: "Warning"}}
	s.NextTries = []v1.NextTry{{What: v1.TryLAM, Name: "lam1", Pipeline: "alerts/default", At: sceneTime.Add(153 * time.Second), Try: 9, Watched: true}}
	s.SCOM = []v1.Console{{Name: "scom1", InUse: true, State: "ok", LastOK: sceneTime, LastError: "connection lost", LastFailed: sceneTime.Add(-26 * time.Hour)}}
	s.Destinations = []v1.Destination{{Name: "default", Product: "Moogsoft", State: "Down", Condition: v1.ConditionFailing, Detail: "nothing waiting"}}
	s.LAMs = []v1.LAM{{Name: "lam1", Destination: "default", Type: "lam",
		InUse: true, State: "failing", LastOK: sceneTime.Add(-12 * time.Minute),
		LastError: "HTTP 502 Bad Gateway", LastFailed: sceneTime}}
	s.SetAside = v1.SetAside{Count: 1, Oldest: []v1.RefusedAlert{{Pipeline: "alerts/default", Alert: "0b9aa6d5-7a5e-4b39-8a4f-0d7f2a1c9e11", Name: "Logical disk\n\x1b[31mis low", Host: "sql08.contoso.com",
		Since: sceneTime.Add(-3 * time.Minute), Reason: "a web firewall or proxy in front of LAM lam2 refuses it (HTTP 403 Forbidden)", LAM: "lam2", Status: 403, Answer: "blocked by\trule 942100"}}}
	s.Parked = v1.Parked{Count: 1, Newest: []v1.ParkedEntry{{Key: "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01", Pipeline: "alerts/default", Alert: "d3144ac9-4316-45ce-94b9-f50936219e24",
		Name: "Transaction log is full\u202e", Host: "sql07.contoso.com", At: sceneTime, Reason: "the LAM refuses it, but takes others", LAM: "lam2", Status: 400, Answer: `"custom_info" is no object`}}}
	return s
}

// Try ends in vain for a LAM, and well for SCOM.
func (s *scene) Try(_ context.Context, o v1.TryOrder) (v1.Tried, error) {
	switch {
	case len(s.now().NextTries) == 0:
		return v1.Tried{}, api.ErrRetryTooSoon
	case o.What == v1.TryLAM:
		return v1.Tried{Text: "lam1 still cannot serve (HTTP 502 Bad Gateway). It is tried again at 03:10:10 UTC."}, nil
	}
	return v1.Tried{Works: true, Text: "scom1 answers again, and is read."}, nil
}
