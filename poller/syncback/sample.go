package syncback

import (
	"cmp"
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// sample is some alerts that the API must show once they have been processed.
type sample struct {
	alerts []alert.Version
	due    time.Time
	failed bool // at its last check
}

const (
	sampleSize  = 5
	sampleAfter = time.Minute
)

// checkSample looks for sent alerts, because a key of another account, or a user without a role, gets empty lists and no error.
func (w *Worker) checkSample(ctx context.Context) error {
	if time.Now().Before(w.sample.due) {
		return nil
	}
	hidden := false
	for _, v := range w.sample.alerts {
		shown, err := w.cfg.Source.Shows(ctx, w.API, w.Ledger.Prefix()+v.ID.String())
		if err != nil {
			w.sample.failed = true
			return err
		}
		if hidden = !shown; shown {
			break
		}
	}
	if w.sample.failed && !hidden { // the lists were incomplete meanwhile
		w.readFrom(time.Now().Add(-lookback))
	}
	open := slices.DeleteFunc(w.Ledger.Open(), func(v alert.Version) bool {
		return v.IsAttempt() || v.State == alert.StateDue || w.Ledger.Ends(v.State)
	})
	slices.SortFunc(open, func(a, b alert.Version) int { return cmp.Compare(b.LastModified, a.LastModified) })
	w.sample = sample{alerts: slices.Clone(open[:min(len(open), sampleSize)]), due: time.Now().Add(sampleAfter), failed: hidden}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report.hidden = hidden
	return nil
}
