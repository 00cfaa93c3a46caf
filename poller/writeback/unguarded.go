package writeback

import (
	"context"
	"slices"

	"scomconnector/poller/alert"
)

// SCOM before 2019 allows the alert of an unhealthy monitor to be closed. The monitor then raises
// no new alert until it has been healthy again. Later versions reject such a close. Unless SCOM is
// known to do that, the Writer rejects the close itself, and then handles it like SCOM's rejection.
// An alert does not show its monitor's health, but most monitors close their alerts when they
// recover.

const (
	reasonUnguarded = "its monitor is probably " + alert.SkippedUnhealthy +
		", and SCOM before 2019 would raise no new alert after a close"
	adviceUnguarded = `: repair the fault, or set CloseUnhealthyMonitor to "reset"`
)

// rejectUnguardedCloses rejects the closes that could silence a monitor. It returns the requests
// that may be written, and the results of the rejected requests that do not wait for a reset.
func (w *Writer) rejectUnguardedCloses(
	ctx context.Context, todo []Request, snap snapshot,
) (writable []Request, results []RequestResult, err error) {
	if !slices.ContainsFunc(todo, func(q Request) bool { return w.maySilenceMonitor(q, snap) }) {
		return todo, nil, nil
	}
	guarded, err := w.target.GuardsMonitors(ctx)
	if err != nil {
		return nil, nil, err
	}

	rejection := alert.WriteRejection{Kind: alert.RejectionUnhealthy, Text: reasonUnguarded}
	if !w.cfg.ResetMonitors {
		rejection.Text += adviceUnguarded
	}
	for _, q := range todo {
		if guarded || !w.maySilenceMonitor(q, snap) {
			writable = append(writable, q)
			continue
		}
		result, err := w.handleRejection(ctx, q, rejection, snap)
		results = append(results, result...)
		if err != nil {
			return nil, results, err
		}
	}
	return writable, results, nil
}

// maySilenceMonitor reports whether q closes an alert that may be a monitor's, without a reset of
// that monitor.
func (w *Writer) maySilenceMonitor(q Request, snap snapshot) bool {
	a := snap.alerts[q.Alert]
	mayBeMonitors := snap.undecodable[q.Alert] || a != nil && a.IsMonitorAlert
	return mayBeMonitors && !q.KeepState && q.State == alert.StateClosed && !w.progressOf(q.ID).reset.succeeded
}
