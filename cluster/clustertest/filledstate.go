package clustertest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

// FilledState returns a sample state with most kinds of parts, and several parts of many kinds.
func FilledState(t testing.TB) *state.State {
	t.Helper()
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	s := state.New()
	token := state.Token{Epoch: state.Epoch{Number: 1, Node: "primary"}, Term: 2}
	apply := func(op state.Op) {
		t.Helper()
		b, err := state.Encode(state.Command{Token: token, Op: op})
		if err != nil {
			t.Fatal(err)
		}
		if res, _, err := s.Apply(0, 0, b); err != nil || res.Err != nil {
			t.Fatalf("%T: %v, %v", op, err, res.Err)
		}
	}

	apply(state.TermStart{
		Node:      "primary",
		ClusterID: "0123456789abcdef0123456789abcdef",
		Cause:     "formed",
		Reason:    "the cluster was formed",
		At:        at,
	})
	apply(state.SetManagementGroup{Name: "MG1"})
	for v := range uint64(3) {
		apply(state.SetConfig{
			ExpectedVersion: v,
			Text:            fmt.Appendf(nil, `{"ConnectorName": "c%d"}`, v),
			Author:          "anna",
			At:              at,
		})
	}
	apply(state.SetMaintenance{Node: "secondary", On: true, Sticky: true, Author: "anna", At: at})
	apply(state.NoteLogon{
		Account:    `CONTOSO\svc`,
		SecretHash: 7,
		Event:      state.LogonRejected,
		At:         at,
		Until:      at.Add(time.Hour),
		Reason:     "wrong password",
		Console:    "scom1",
		Node:       "primary",
	})
	for _, host := range []string{"web01", "db*"} {
		apply(state.SetMute{Mute: state.Mute{
			ID:      fmt.Sprintf("%x", host),
			From:    at,
			Until:   at.Add(time.Hour),
			Host:    host,
			By:      "anna",
			Comment: "disk swap",
		}})
	}
	apply(state.AdoptNote{
		Node:  "secondary",
		Epoch: state.Epoch{Number: 1, Node: "secondary"},
		Text:  "it had gone on alone",
		At:    at,
	})

	for pipelineIndex, name := range []string{"default", "second"} {
		for i := range 40 {
			now := alert.MillisOf(at.Add(time.Duration(i) * time.Minute))
			c := state.Commit{
				Pipeline: name,
				Start:    i == 0,
				Cursor:   now,
				Floor:    now - 1000,
				Raised:   []string{fmt.Sprint("kind", i%3)},
			}
			for k := range 30 {
				c.Sent = append(c.Sent, Sent(alert.Version{
					ID:           alertID(pipelineIndex*10_000 + i*100 + k),
					LastModified: now - alert.Millis(k),
					State:        uint8(k),
				})...)
			}
			if i%8 == 0 {
				v := alert.Version{ID: alertID(pipelineIndex*10_000 + i*100 + 99), LastModified: now}
				c.Handled = append(c.Handled, Sent(v)...)
				c.Parked = []state.Parked{{
					Key:          v.ID,
					Version:      v,
					At:           at,
					Reason:       "refused",
					Endpoint:     "lam",
					Status:       400,
					ResponseText: "no",
					Payload:      []byte{1, 2, 3},
				}}
			}
			apply(c)
		}
	}

	for i := range 12 {
		// The IDs are not sorted, to show that the requests keep the order of their acceptance.
		apply(state.Accept{
			Request: state.CloseRequest{
				ID:             requestID(i),
				IdempotencyKey: fmt.Sprint("k", i),
				Alert:          alertID(50_000 + i),
				State:          255,
				Comment:        "closed",
				From:           "moogsoft",
				Node:           "primary",
				At:             at,
			},
			MaxEntries: 100,
			MaxBytes:   1 << 20,
		})
	}
	apply(state.Begin{Requests: []state.BegunRequest{{ID: requestID(4), SeenModified: alert.MillisOf(at)}}})
	apply(state.Settle{At: at, Results: []state.RequestResult{
		{ID: requestID(0), Outcome: state.RequestDone}, {ID: requestID(3), Outcome: state.RequestAlreadyDone}, {
			ID:      requestID(7),
			Outcome: state.RequestRejected,
			Reason:  "no such alert",
		}}})
	return s
}

func requestID(i int) string { return fmt.Sprintf("%016x", (i*7919+13)%9973) }

func alertID(n int) (id alert.ID) {
	binary.BigEndian.PutUint32(id[:], uint32(n)*2654435761)
	binary.BigEndian.PutUint32(id[12:], uint32(n))
	return id
}

// SnapshotBytes returns a snapshot of s for comparisons. It renumbers the pending close requests,
// because only their order is part of the state.
func SnapshotBytes(t testing.TB, s *state.State) []byte {
	t.Helper()
	clone, err := s.Clone()
	if err != nil {
		t.Fatal(err)
	}
	for i, q := range clone.Outbox(state.MaxOutbox) {
		st := clone.ExportPart(state.Part{Kind: state.PartOutbox, Request: q.ID})
		st.Order = uint64(i + 1)
		if err := clone.Install(state.Stored{Part: st.Part}, st); err != nil {
			t.Fatal(err)
		}
	}
	var b bytes.Buffer
	if _, err := clone.Snapshot().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
