package health

import (
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/wording"
)

// closeFindings reports alerts that a destination has closed and SCOM has not.
func closeFindings(s *v1.Status, in verdictInput) []finding {
	var out []finding
	if in.Writeback.Blocked != "" {
		out = append(out, degradedFinding(Key{Cause: alert.CauseClosesBlocked}, wording.Facts{Detail: in.Writeback.Blocked}))
	}
	if in.Writeback.Error != "" && s.Outbox.Pending > 0 {
		f := finding{
			Key:   Key{Area: AreaSCOM, Cause: alert.CauseClosesWait},
			level: v1.Degraded,
			since: in.Writeback.Since,
		}
		f.reason = in.Writeback.Cause
		out = append(out, f.withWording(wording.Facts{Count: s.Outbox.Pending, Detail: in.Writeback.Error}))
	}

	for _, back := range in.SyncBacks {
		if back.Cause == alert.CauseSyncBackFindsNothing {
			f := minorFinding(Key{Cause: back.Cause, Subject: back.Destination})
			f.alsoWarning = true
			out = append(out, f.withWording(wording.Facts{}))
		} else if back.Fault != "" {
			f := minorFinding(Key{Cause: alert.CauseSyncBack, Subject: back.Destination})
			f.since = back.Since
			f.alsoWarning = true
			f.reason = back.Cause
			out = append(out, f.withWording(wording.Facts{Detail: back.Fault}))
		}
		if b := s.SyncBackOf(back.Destination); b != nil && b.Undecided > 0 {
			f := minorFinding(Key{Cause: alert.CauseEndedButOpenInSCOM, Subject: b.Destination})
			f.alsoWarning = true
			e := b.EndedAlerts[0]
			latest := "The latest is " + e.Alert + ": " + strings.TrimSuffix(e.Why, ".") + "."
			out = append(out, f.withWording(wording.Facts{Count: b.Undecided, Detail: latest}))
		}
	}

	if s.Refused.Count > 0 {
		f := minorFinding(Key{Cause: alert.CauseClosesRejected})
		out = append(out, f.withWording(wording.Facts{Count: s.Refused.Count}))
	}
	return out
}

// senderFindings reports the latest sender of close requests that lacks the right token.
func (in *Snapshot) senderFindings(hasLAM bool) []finding {
	s, found := lists.Find(in.RejectedSenders, func(s v1.RefusedSender) bool { return s.Blocked })
	if !found {
		return nil
	}
	f := minorFinding(Key{Cause: alert.CauseSenderBlocked})
	f.alsoWarning = true
	facts := wording.Facts{Server: s.Address, Count: s.Count, Detail: s.Cause.Words(), Node: s.Node}
	f = f.withWording(facts)
	if !hasLAM {
		f.remedy = f.Cause.Wording().NonLAMAction.Fill(facts)
	}
	return []finding{f}
}

// lostCloseFindings reports rejected close requests whose alerts are still open. The finding stays
// after the sender is repaired, because those closes are still missing.
func (in *Snapshot) lostCloseFindings() []finding {
	if len(in.LostCloses) == 0 {
		return nil
	}
	latest := lists.Map(in.LostCloses[:min(3, len(in.LostCloses))], alert.ID.String)
	f := minorFinding(Key{Cause: alert.CauseClosesLost})
	f.alsoWarning = true
	return []finding{f.withWording(wording.Facts{Count: len(in.LostCloses), Detail: strings.Join(latest, ", ")})}
}
