package health

import (
	"cmp"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/publisher"
)

// servers lists the consoles and the destinations' endpoints. Their state is "unknown" unless this
// node uses them.
func (in *Snapshot) servers() (consoles []v1.Console, lams []v1.LAM) {
	if in.Settings == nil {
		return consoles, lams
	}
	if in.Consoles == nil {
		for _, c := range in.Settings.ScomServers {
			consoles = append(consoles, v1.Console{Name: c.Name, URL: c.Url, Priority: c.Priority, State: "unknown"})
		}
		for _, d := range in.Settings.AllDestinations() {
			for _, l := range d.Endpoints {
				if d.Type != settings.TypeLAM {
					l.Address = publisher.Origin(l.Address)
				}
				lams = append(lams, v1.LAM{Name: l.Name, URL: l.Address, Destination: d.Name, Type: d.Type, State: "unknown"})
			}
		}
		return consoles, lams
	}

	for _, c := range in.Consoles {
		remedy := ""
		if c.LastError != "" {
			remedy = cmp.Or(c.Cause.RemedyAt(c.Name), ConsoleRemedy(c.Cause))
		}
		consoles = append(consoles, v1.Console{
			Name:       c.Name,
			URL:        c.URL,
			Priority:   c.Priority,
			InUse:      c.InUse,
			State:      provenState(string(c.State), c.LastOK),
			LastOK:     c.LastOK,
			LatencyMS:  milliseconds(c.Latency),
			LastError:  c.LastError,
			Brief:      c.BriefError,
			Do:         remedy,
			Cause:      string(c.Cause),
			LastFailed: c.LastFailed.UTC(),
			Warning:    c.Warning,
			LastTry:    c.LastTry.UTC(),
			NextTry:    c.NextTry.UTC(),
			Features:   consoleFeatures(c),
		})
	}
	for _, l := range in.Endpoints {
		lams = append(lams, v1.LAM{
			Name:        l.Name,
			URL:         l.URL,
			Destination: l.Destination,
			Type:        l.Type,
			InUse:       l.InUse,
			State:       provenState(l.State, l.LastOK),
			LastOK:      l.LastOK,
			LatencyMS:   milliseconds(l.Latency),
			LastError:   l.LastError,
			Brief:       l.ShortError,
			Do:          l.Cause.RemedyAt(l.Name),
			LastFailed:  l.LastFailed.UTC(),
			Warning:     l.Warning,
		})
	}
	return consoles, lams
}

// provenState returns a server's state, but "unknown" instead of "ok" until the server has handled
// a request of this leader.
func provenState(state string, lastOK time.Time) string {
	if state == "ok" && lastOK.IsZero() {
		return "unknown"
	}
	return state
}

func consoleFeatures(c scom.ConsoleStatus) *v1.ConsoleFeatures {
	f := c.Features
	if f.LoggedOnAt.IsZero() {
		return nil
	}
	return &v1.ConsoleFeatures{
		LogOn:           f.LoggedOnAt.UTC(),
		Version:         f.Version(),
		Role:            f.Role,
		Group:           c.ManagementGroup,
		CSRF:            string(f.CSRF),
		AlertColumns:    string(f.AlertColumns),
		ManagementGroup: string(f.ManagementGroup),
		AlertDetails:    string(f.AlertDetails),
		ResetMonitor:    string(f.ResetMonitor),
		UTCColumns:      string(f.UTCColumns),
		DateForm:        f.DateForm,
		Times:           f.TimeCheck,
	}
}

// nextTries lists the next automatic retry of each server that stops delivery.
func nextTries(pipes []Pipeline, rejected []scom.RejectedAccount) []v1.NextTry {
	out := []v1.NextTry{}
	for _, p := range pipes {
		if fault := p.Faults.Post; p.RetriesPosts() {
			isReply := fault.HTTPStatus != 0 || strings.HasPrefix(fault.ResponseText, alert.MailReply)
			watched := !isReply && p.PortWatched // an endpoint that replies already has an open port
			next := v1.NextTry{What: v1.TryLAM, Name: fault.Server, Pipeline: p.Name, At: p.DestinationNextTry,
				Try: p.DestinationTries + 1, Watched: watched, LogOn: p.DestinationLogOn,
				Since: fault.Since, Why: fault.Summary}
			if isReply { // otherwise the text is a network error
				next.Response = fault.ResponseText
			}
			out = append(out, next)
		}

		if !p.Faults.Poll.IsActive() || p.SCOMTries == 0 {
			continue
		}
		next := v1.NextTry{
			What:       v1.TrySCOM,
			Name:       p.Faults.Poll.Server,
			Pipeline:   p.Name,
			At:         p.SCOMNextTry,
			Try:        p.SCOMTries + 1,
			OnlyGroups: p.Faults.Poll.Cause.IsAboutGroups(),
		}
		if p.SCOMFault == alert.FaultAuth {
			next = withRejectedAccount(next, rejected)
		}
		// Pipelines share the consoles, so list each console once, with its earliest retry.
		if i := slices.IndexFunc(out, func(o v1.NextTry) bool {
			return o.What == v1.TrySCOM && o.Name == next.Name
		}); i >= 0 {
			out[i].At = earlier(out[i].At, next.At)
			out[i].OnlyGroups = out[i].OnlyGroups && next.OnlyGroups
			continue
		}
		out = append(out, next)
	}
	return out
}

// earlier returns the earlier of two times. The zero time, which for a retry means now, is the earliest.
func earlier(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }

// withRejectedAccount adds to next the account whose logons are paused after a rejection.
func withRejectedAccount(next v1.NextTry, rejected []scom.RejectedAccount) v1.NextTry {
	if len(rejected) == 0 {
		return next
	}
	// The next console to be queried need not be the one that rejected the account.
	r := rejected[max(0, slices.IndexFunc(rejected, func(r scom.RejectedAccount) bool { return r.Server == next.Name }))]
	next.Account = r.Account
	next.At = later(next.At, r.Until.UTC())
	next.LogOn = r.Count + 1
	return next
}

// lastSuccessTimes records the last success of each pipeline, console and endpoint, under any
// leader. Their own times may reset with a new term or a change of the settings, and would then be
// displayed as "never".
type lastSuccessTimes map[successKey]time.Time

type successKey struct {
	kind, name, url string
}

// normalizeURL removes the query and trailing slashes, because a follower shows an endpoint's query
// and the leader does not.
func normalizeURL(url string) string {
	url, _, _ = strings.Cut(url, "?")
	return strings.TrimRight(url, "/")
}

// mergeLastSuccess stores the status's times of last success, and fills in stored times that are
// later. It drops servers that are not in the status, unless the status lists none.
func (m *Monitor) mergeLastSuccess(s *v1.Status) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(s.SCOM)+len(s.LAMs) == 0 {
		return
	}

	known := lastSuccessTimes{}
	merge := func(key successKey, at *time.Time) {
		// A future time comes from a clock that is ahead.
		if before := m.lastSuccess[key]; before.After(*at) && !before.After(s.Time) {
			*at = before
		}
		*at = at.UTC()
		if !at.IsZero() {
			known[key] = *at
		}
	}

	for i := range s.Pipelines {
		p := &s.Pipelines[i]
		merge(successKey{kind: "poll", name: p.Name}, &p.LastPoll)
		merge(successKey{kind: "send", name: p.Name}, &p.LastSent)
		merge(successKey{kind: "alert", name: p.Name}, &p.LastAlert)
	}
	for i := range s.SCOM {
		merge(successKey{kind: "console", name: s.SCOM[i].Name, url: normalizeURL(s.SCOM[i].URL)}, &s.SCOM[i].LastOK)
	}
	for i := range s.LAMs {
		merge(successKey{
			kind: "lam " + s.LAMs[i].Destination,
			name: s.LAMs[i].Name,
			url:  normalizeURL(s.LAMs[i].URL),
		}, &s.LAMs[i].LastOK)
	}
	m.lastSuccess = known
}
