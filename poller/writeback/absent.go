package writeback

import (
	"cmp"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

const (
	// maxControlAlerts limits the control alerts in one query. These are alerts that SCOM should
	// return, and they are added to test whether SCOM hides alerts.
	maxControlAlerts = 10
	// absenceTimeout is how long SCOM must not return an alert before the alert counts as unknown.
	absenceTimeout = 10 * time.Minute
	// recheckInterval is the longest pause between two queries for an absent alert, and the pause
	// between two reviews of the parked requests (those that were rejected and set aside for an
	// operator).
	recheckInterval = time.Minute
	// giveUpTimeout is how long a request is retried before it is left to a person.
	giveUpTimeout = 24 * time.Hour
)

// reasonUnknownToSCOM is the reason for a close that needed no write because SCOM does not return
// the alert.
const reasonUnknownToSCOM = "unknown to SCOM: it never had this alert, hides it from our account, or has removed it since it was closed"

// reasonSummary is the reason for ignoring a request. One click must not close hundreds of alerts.
const reasonSummary = "it is a summary, which SCOM does not have; its alerts stay as they are"

// controlAlerts returns alerts that SCOM should return, because they are open at a destination. If
// possible, they are not among ids. The caller adds them to a query for alerts that were missing
// before. If most control alerts are missing too, SCOM is hiding alerts.
func (w *Writer) controlAlerts(ids []alert.ID) []alert.ID {
	if w.parked == nil {
		return nil
	}
	open := slices.DeleteFunc(w.parked.OpenAlerts(maxControlAlerts+len(ids)), alert.ID.IsSummary)
	others := withoutIDs(open, ids)
	if len(others) == 0 && len(open) > 1 { // each alert serves as a control for the rest
		others = open
	}
	return others[:min(len(others), maxControlAlerts)]
}

func withoutIDs(all, ids []alert.ID) []alert.ID {
	return slices.DeleteFunc(slices.Clone(all), func(id alert.ID) bool { return slices.Contains(ids, id) })
}

// handleAbsentAlert decides about a request whose alert SCOM does not return. It returns a result
// only after absenceTimeout, because a SCOM server that is starting, or whose database has failed
// over, returns no alerts for a while. While SCOM seems to hide alerts from the connector's
// account, the request waits longer, up to giveUpTimeout.
func (w *Writer) handleAbsentAlert(q Request, rejection alert.WriteRejection, snap snapshot) []RequestResult {
	p := w.progressOf(q.ID)
	p.absentSince = cmp.Or(p.absentSince, snap.queryStart)
	switch absentFor := snap.queryStart.Sub(p.absentSince); {
	case q.Alert.IsSummary():
		return []RequestResult{{ID: q.ID, Outcome: RequestAlreadyDone, Reason: reasonSummary}}
	case absentFor < absenceTimeout || snap.hidesAlerts() && absentFor < giveUpTimeout:
		p.notBefore = snap.queryStart.Add(min(max(absentFor/2, retryDelay), recheckInterval))
		note := "SCOM does not show this alert; if that is still so at " +
			p.absentSince.Add(absenceTimeout).UTC().Format("15:04:05 UTC") + ", it counts as unknown"
		if snap.hidesAlerts() {
			note = "SCOM does not show this alert, nor most others that were asked for: check what the connector's account may see"
		}
		w.status.setNote(q.ID, note)
		return nil
	case snap.hidesAlerts():
		return []RequestResult{rejectedResult(q,
			"for a day SCOM has shown neither this alert nor most others that were asked for: check what the connector's account may see, then retry this")}
	case q.endsAlert():
		// There is nothing to close. An alert that SCOM has deleted after its close looks the same
		// as an ID that never existed.
		w.log.Info("a close request for an alert that SCOM does not know",
			"request", q.ID, "alert", q.Alert.String(), "says", rejection.Text)
		return []RequestResult{{ID: q.ID, Outcome: RequestAlreadyDone, Reason: reasonUnknownToSCOM}}
	}
	// Any other request is rejected. One example is a ticket number that the moobot (our script in
	// Moogsoft) has offered to the connector of a management group that does not have the alert.
	return []RequestResult{rejectedResult(q, "SCOM no longer shows this alert: "+rejection.Text)}
}
