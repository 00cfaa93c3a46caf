package health

import (
	"cmp"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/syncback"
	"scomconnector/publisher/normalise"
)

const (
	listedEnded = 20 // the status is sent to each standby every two seconds
	sampleSize  = 20 // PagerDuty needs a request for each
	// sampleAge is how long a destination may take to show an alert that it has accepted.
	sampleAge = time.Minute
)

// sample is the newest open alerts of a destination. The state lacks the time of sending, so each list waits for sampleAge before it is shown.
type sample struct {
	shown, next []alert.Version
	at          time.Time // when next was taken
}

// syncBacks is the state of each SyncBack that runs here.
func (m *Monitor) syncBacks(in *Snapshot) (all []v1.SyncBack) {
	if in.Settings == nil {
		return nil
	}
	m.mu.Lock()
	before := m.samples
	m.mu.Unlock()
	samples := map[string]sample{}
	for _, d := range in.Settings.SyncedBack() {
		if i := slices.IndexFunc(in.SyncBacks, func(s syncback.Status) bool { return s.Destination == d.Name }); i >= 0 {
			b := syncBack(in.SyncBacks[i])
			samples[d.Name], b.SampleKeys = before[d.Name].renewed(in.View.State, d)
			all = append(all, b)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.samples = samples
	return all
}

func syncBack(s syncback.Status) v1.SyncBack {
	undecided := slices.DeleteFunc(slices.Clone(s.Ended), func(d syncback.Difference) bool { return !d.Cause.NeedsDecision() })
	others := slices.DeleteFunc(slices.Clone(s.Ended), func(d syncback.Difference) bool { return d.Cause.NeedsDecision() })
	b := v1.SyncBack{
		Destination: s.Destination, Fault: s.Fault, Compared: s.Compared, Uncompared: s.Uncompared, Unmatched: s.Unmatched,
		Ended: len(s.Ended), Undecided: len(undecided),
	}
	for _, d := range append(undecided, others...)[:min(b.Ended, listedEnded)] {
		e := v1.EndedAlert{Alert: d.Alert.String(), Cause: string(d.Cause), Why: d.Why, Undecided: d.Cause.NeedsDecision(), At: d.At.UTC()}
		b.EndedAlerts = append(b.EndedAlerts, e)
	}
	return b
}

// renewed also returns the signatures of the shown alerts that are still open.
func (s sample) renewed(st *state.State, d settings.Destination) (_ sample, keys []string) {
	lifeCycle := d.LifeCycle()
	isOpen := func(v alert.Version, found bool) bool { return lifeCycle.IsOpen(decide.Known{Last: v, Found: found}) }
	if time.Since(s.at) >= sampleAge {
		open := slices.DeleteFunc(st.Open(d.Pipeline()), func(v alert.Version) bool { return !isOpen(v, true) || v.State == alert.StateDue })
		slices.SortFunc(open, func(a, b alert.Version) int { return cmp.Compare(b.LastModified, a.LastModified) })
		s = sample{shown: s.next, next: slices.Clone(open[:min(len(open), sampleSize)]), at: time.Now()}
	}
	for _, v := range s.shown {
		if isOpen(st.Sent(d.Pipeline(), v.ID)) {
			keys = append(keys, normalise.SignaturePrefix(st.ManagementGroup())+v.ID.String())
		}
	}
	return s, keys
}
