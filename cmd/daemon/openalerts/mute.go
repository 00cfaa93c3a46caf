package openalerts

import (
	"net/netip"
	"strings"
	"unicode/utf8"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/hostname"
	"scomconnector/publisher/normalise"
)

// narrowestMute returns the selection of the alert's name, host and object, as far as a mute can select
// them. It returns nil if that would cover other hosts' alerts.
func narrowestMute(a *alert.Alert) *v1.MuteSelection {
	selection := &v1.MuteSelection{}
	host := normalise.HostOf(a)
	object := normalise.ObjectOf(a)
	switch {
	case alert.HostIsObjectName(host, object): // SCOM names no computer for the object
	case isSingleHost(host):
		selection.Host = host
	case object == "": // the title's host is the object, such as a distributed application
		object = host
	default:
		return nil
	}
	if isSelectable(a.Name, settings.MaxMuteAlert) {
		selection.Alert = strings.TrimSpace(a.Name)
	}
	if isSelectable(object, settings.MaxMuteObject) {
		selection.Object = object
	}

	if selection.Alert == "" || selection.Host+selection.Object == "" {
		return nil
	}
	return selection
}

// stormMute returns the selection of a storm's name on the hosts of its alerts. It returns nil if a mute
// cannot list them all.
func stormMute(members []*item) *v1.MuteSelection {
	var hosts []string
	var a alert.Alert
	for _, it := range members {
		selection := narrowestMute(it.row.Unpack(&a).Alert)
		if selection == nil || selection.Host == "" {
			return nil
		}
		hosts = append(hosts, selection.Host)
	}
	hosts = hostname.Distinct(hosts)
	if len(hosts) == 0 || hostname.NewList(hosts...).CheckSize() != nil {
		return nil
	}
	selection := &v1.MuteSelection{Alert: strings.TrimSpace(a.Name)}
	selection.SetHosts(hosts)
	return selection
}

// isSingleHost reports whether a mute can have the host, and would not take it for a pattern.
func isSingleHost(host string) bool {
	_, addrErr := netip.ParseAddr(host)
	isDriveOrLabel := strings.Contains(host, ":") && addrErr != nil
	return hostname.Check(host) == nil && !strings.Contains(host, "*") && !isDriveOrLabel
}

// isSelectable reports whether a mute can have an alert's name or object.
func isSelectable(text string, maxBytes int) bool {
	isPrintable := text == v1.OneLine(text) && !strings.ContainsRune(text, utf8.RuneError)
	return strings.TrimSpace(text) != "" && len(text) <= maxBytes && isPrintable
}
