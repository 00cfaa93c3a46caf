package operator

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// maxRepeatDelay is how long a client may take to repeat a request whose response was lost.
const maxRepeatDelay = 2 * time.Minute

const maxMuteDays = int(mute.MaxDuration / (24 * time.Hour))

var errMuteTooLong = invalidMuteError(
	"it would last more than %d days: to exclude alerts for good, use a Filter or the GlobalFilter", maxMuteDays)

func invalidMuteError(format string, args ...any) error {
	return fmt.Errorf("%w: %w", api.ErrInvalidMute, fmt.Errorf(format, args...))
}

// newMute validates an order, and converts it to a mute with absolute times.
func newMute(o v1.MuteOrder, cfg *settings.Cluster, now time.Time) (state.Mute, error) {
	if err := checkMuteTexts(o); err != nil {
		return state.Mute{}, err
	}
	o.SetHosts(hostname.Distinct(o.HostNames()))
	selection := settings.MuteSelection(o.MuteSelection)
	selection.Alert = strings.TrimSpace(selection.Alert)
	selection.Object = strings.TrimSpace(selection.Object)
	if err := checkMuteSelection(selection, cfg); err != nil {
		return state.Mute{}, err
	}
	if err := checkAtEnd(o.AtEnd, selection); err != nil {
		return state.Mute{}, err
	}

	from, until, err := mutePeriod(o, now)
	if err != nil {
		return state.Mute{}, err
	}
	return state.Mute{
		From:          from,
		Until:         until,
		Host:          selection.Host,
		Hosts:         selection.Hosts,
		Alert:         selection.Alert,
		Object:        selection.Object,
		Destination:   selection.Destination,
		All:           selection.All,
		Alarms:        selection.Alarms,
		AtEndMonitors: o.AtEnd == v1.AtEndMonitors,
		Comment:       strings.TrimSpace(o.Comment),
	}, nil
}

func checkMuteTexts(o v1.MuteOrder) error {
	if err := hostname.NewList(o.HostNames()...).CheckSize(); err != nil {
		return invalidMuteError("the list %w", err)
	}
	for _, field := range []struct {
		name, text string
		maxBytes   int
		selects    bool
	}{
		{name: "the host", text: o.Host, maxBytes: hostname.MaxBytes, selects: true},
		{name: "the alert's name", text: o.Alert, maxBytes: settings.MaxMuteAlert, selects: true},
		{name: "the object", text: o.Object, maxBytes: settings.MaxMuteObject, selects: true},
		{name: "the destination", text: o.Destination, maxBytes: hostname.MaxBytes, selects: true},
		{name: "the comment", text: o.Comment, maxBytes: settings.MaxMuteComment},
	} {
		blank := field.text != "" && strings.TrimSpace(field.text) == ""
		switch {
		// An invalid byte, or its replacement by a client's JSON encoder.
		case strings.ContainsRune(field.text, utf8.RuneError):
			return invalidMuteError("%s is not valid UTF-8", field.name)
		case len(field.text) > field.maxBytes:
			return invalidMuteError("%s has %d bytes, and may have %d", field.name, len(field.text), field.maxBytes)
		case v1.OneLine(field.text) != field.text:
			return invalidMuteError("%s has a line break or another control character", field.name)
		case blank && field.selects: // ignoring it would mute more than intended
			return invalidMuteError("%s has only blanks", field.name)
		}
	}
	return nil
}

func checkMuteSelection(s settings.MuteSelection, cfg *settings.Cluster) error {
	hosts := s.HostNames()
	for _, host := range hosts {
		if err := hostname.Check(host); err != nil {
			return invalidMuteError("%q %w", settings.ClipRedacted(host), err)
		}
	}
	if s.Destination != "" {
		if err := cfg.CheckMuteDestination(s.Destination); err != nil {
			return invalidMuteError("%q %w", settings.ClipRedacted(s.Destination), err)
		}
	}

	narrowed := s.HasHosts() || s.Alert != "" || s.Object != ""
	matchesAllImplicitly := s.MatchesEveryAlert() && !s.All
	switch {
	case !s.MutesAlerts() && !s.Alarms:
		return invalidMuteError(
			"it selects nothing: give a host, a group, an alert's name or an object; scomconnector mute also has --destination, --alarms and --all")
	case s.All && narrowed:
		return invalidMuteError("--all means every alert, so it cannot be combined with a host, an alert's name or an object")
	case matchesAllImplicitly && s.Destination == "":
		widest := hosts[slices.IndexFunc(hosts, settings.MatchesEveryHost)]
		return invalidMuteError("the host %q matches every alert: give a narrower host, or use --all with scomconnector mute",
			settings.ClipRedacted(widest))
	case matchesAllImplicitly && len(cfg.AlertPipelines()) == 1:
		return invalidMuteError(
			"%s is the only destination of alerts, so no alert would be sent anywhere: if you mean that, use --all",
			s.Destination)
	}
	return nil
}

func checkAtEnd(atEnd v1.AtEnd, s settings.MuteSelection) error {
	switch {
	case atEnd == "", atEnd == v1.AtEndAll:
		return nil
	case atEnd != v1.AtEndMonitors:
		return invalidMuteError("%q is no choice for its end: give all or monitors", settings.ClipRedacted(string(atEnd)))
	case !s.MutesAlerts():
		return invalidMuteError(
			"it mutes only alarms, so --at-end monitors would have no effect: leave that out, or select alerts too")
	}
	return nil
}

// mutePeriod returns the start and end of the mute. It moves a past start to now, because a mute of
// the past would hide the closes of alerts that were not muted.
func mutePeriod(o v1.MuteOrder, now time.Time) (from, until time.Time, err error) {
	from = now
	if !o.From.IsZero() {
		from = o.From.UTC().Truncate(time.Millisecond)
	}
	switch {
	case o.Seconds != 0 && !o.Until.IsZero():
		return from, until, invalidMuteError("it has both a duration and an end: give one of them")
	case !o.Until.IsZero():
		until = o.Until.UTC().Truncate(time.Millisecond)
	case o.Seconds == 0:
		return from, until, invalidMuteError("it needs a duration or an end")
	case o.Seconds < 0:
		return from, until, invalidMuteError("its duration is negative")
	case o.Seconds > int64(mute.MaxDuration/time.Second):
		return from, until, errMuteTooLong
	default:
		until = from.Add(time.Duration(o.Seconds) * time.Second)
	}

	if from.Before(now) {
		from = now
	}
	switch {
	case !until.After(now):
		err = invalidMuteError("its end, %s, is in the past: the leader's clock shows %s", human.UTC(until), human.UTC(now))
	case !until.After(from):
		err = invalidMuteError("its end, %s, is not after its start, %s", human.UTC(until), human.UTC(from))
	case until.Sub(from) > mute.MaxDuration:
		err = errMuteTooLong
	case from.After(now.AddDate(1, 0, 0)):
		err = invalidMuteError("its start, %s, is more than a year from now", human.UTC(from))
	}
	return from, until, err
}

// checkExtension returns an error unless until can become the mute's end. An ended mute stays
// ended, because it would otherwise hide the closes of the alerts that were sent meanwhile.
func checkExtension(m state.Mute, until, now time.Time) error {
	switch {
	case !now.Before(m.Until):
		return fmt.Errorf("%w: it has ended at %s, so set a new mute", api.ErrNotExtended, human.UTC(m.Until))
	case until.Before(m.Until):
		return fmt.Errorf("%w: %s is before its present end, %s", api.ErrNotExtended, human.UTC(until), human.UTC(m.Until))
	case min(until.Sub(now), until.Sub(m.From)) > mute.MaxDuration:
		return fmt.Errorf("%w: it would last more than %d days, until %s", api.ErrNotExtended, maxMuteDays, human.UTC(until))
	}
	return nil
}

// checkMuteCapacity returns an error if there is no room for the added mute.
func checkMuteCapacity(stored []state.Mute, added state.Mute, now time.Time) error {
	unended := lists.Filter(stored, func(m state.Mute) bool { return now.Before(m.Until) })
	hosts := added.Hosts.Len()
	for _, m := range unended {
		hosts += m.Hosts.Len()
	}

	var err error
	switch {
	case len(unended) >= mute.MaxActive:
		err = invalidMuteError("%d mutes have not ended, and %d is the limit", len(unended), mute.MaxActive)
	case !added.Hosts.IsZero() && hosts > mute.MaxHosts:
		err = invalidMuteError("the mutes that have not ended would list %s hosts, and %s is the limit",
			human.Number(hosts), human.Number(mute.MaxHosts))
	default:
		return nil
	}
	return &api.HintedError{
		Err:  err,
		Hint: "remove some with scomconnector mute remove; one mute with * in its host can cover many servers",
	}
}

// isRepeat reports whether m only repeats the request for an earlier mute. A duration that counts
// from now ends a little later the second time. That difference is ignored only if it is a small
// part of the mute, because an operator may be extending a short mute.
func isRepeat(m, earlier state.Mute, o v1.MuteOrder, now time.Time) bool {
	sameSelection := mute.SelectionOf(m) == mute.SelectionOf(earlier) && m.SettingsVersion == earlier.SettingsVersion
	same := sameSelection && m.AtEndMonitors == earlier.AtEndMonitors && sameAuthor(earlier, m.By, m.Comment)
	if !same || !now.Before(earlier.Until) {
		return false
	}

	var tolerance time.Duration
	if o.From.IsZero() && o.Until.IsZero() {
		tolerance = min(maxRepeatDelay, m.Until.Sub(m.From)/10)
	}
	bothBegun := !m.From.After(now) && !earlier.From.After(now)
	sameStart := bothBegun || m.From.Equal(earlier.From)
	extension := m.Until.Sub(earlier.Until)
	return sameStart && extension >= 0 && extension <= tolerance
}

func sameAuthor(m state.Mute, by, comment string) bool {
	return m.By == by && m.Comment == strings.TrimSpace(comment)
}
