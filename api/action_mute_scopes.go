package api

import (
	"fmt"
	"net/netip"
	"strings"
	"unicode/utf8"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// unknownHost is the host in the title of an alert that names none.
const unknownHost = "unknown"

// minClippedLength is the shortest length, in characters, of a name, host or object that was
// clipped. The pages take these texts from the node's record of alerts, which clips long ones.
const minClippedLength = 200

// muteScope is one of the selections that the mute form offers for an alert, such as "This alert on
// this host" or "Everything on this host".
type muteScope struct {
	name      string // identifies the scope in the form and in the URL
	label     string
	coverage  string // which other alerts the scope covers, in a sentence or two
	selection v1.MuteSelection
}

// muteTarget holds the parts of an alert's title that a mute can select. A part that cannot be
// selected is empty.
type muteTarget struct {
	name   string
	host   string
	object string
	// objectHost is the host that is selected together with the object. Unlike host, it may be
	// unknownHost, so that muting a "C:" without a host does not mute the C: of every known server.
	objectHost string
	notes      []string // why a part cannot be selected
}

// newMuteTarget reads an alert's title from the form or the URL.
func newMuteTarget(f formValues) muteTarget {
	name := strings.TrimSpace(f["alert"])
	host := strings.TrimSpace(f["host"])
	object := strings.TrimSpace(f["object"])

	var target muteTarget
	switch {
	case alert.HostIsObjectName(host, object):
		target.notes = append(target.notes, "SCOM names no computer for this object, so there is no host to mute.")
	case host == unknownHost:
		target.objectHost = host
		target.notes = append(target.notes, "This alert has no host name, so there is no host to mute.")
	case isSingleHost(host):
		target.host = host
		target.objectHost = host
	case object == "": // the title's host is the object, such as a distributed application
		object = host
	default:
		target.notes = append(target.notes, "A mute cannot select this alert's host, so each choice covers every host.")
	}

	if isSelectable(name) && len(name) <= maxMuteAlert {
		target.name = name
	} else {
		target.notes = append(target.notes,
			"This alert's name is missing, is too long or has control characters, so a mute cannot select it.")
	}

	if isSelectable(object) && utf8.RuneCountInString(object) <= alert.MaxTitleLength {
		target.object = object
	} else if object != "" {
		target.notes = append(target.notes,
			"This alert's object is too long or has control characters, so a mute cannot select it.")
	}
	return target
}

// isSingleHost reports whether a mute can have the host, and would not take it for a pattern.
func isSingleHost(host string) bool {
	_, addrErr := netip.ParseAddr(host)
	isDriveOrLabel := strings.Contains(host, ":") && addrErr != nil
	return hostname.Check(host) == nil && !strings.Contains(host, "*") && !isDriveOrLabel
}

// isSelectable reports whether an alert's name or object is still SCOM's original text, so that a
// mute would match it. The record of alerts may have clipped the text, or replaced its control
// characters.
func isSelectable(text string) bool {
	clipped := strings.HasSuffix(text, "…") && utf8.RuneCountInString(text) >= minClippedLength
	printable := text == v1.OneLine(text) && !strings.ContainsRune(text, utf8.RuneError)
	return text != "" && printable && !clipped
}

// scopes returns the possible selections, the narrowest first.
func (t muteTarget) scopes() []muteScope {
	hasName := t.name != ""
	hasHost := t.host != ""
	hasObject := t.object != ""

	var scopes []muteScope
	if hasName && hasObject {
		scopes = append(scopes, muteScope{
			name:      "object",
			label:     "This alert for this object",
			coverage:  "Objects with another name still send this alert.",
			selection: v1.MuteSelection{Host: t.objectHost, Alert: t.name, Object: t.object},
		})
	}
	lacksUsualScopes := !hasName || !hasHost
	if hasObject && lacksUsualScopes {
		scopes = append(scopes, muteScope{
			name:      "whole-object",
			label:     "Everything for this object",
			coverage:  "Also mutes every other alert of this object.",
			selection: v1.MuteSelection{Host: t.objectHost, Object: t.object},
		})
	}
	if hasName && hasHost {
		scopes = append(scopes, muteScope{
			name:      "both",
			label:     "This alert on this host",
			coverage:  "Mutes this alert for every database, disk or service on the host.",
			selection: v1.MuteSelection{Host: t.host, Alert: t.name},
		})
	}
	if hasHost {
		scopes = append(scopes, muteScope{
			name:      "host",
			label:     "Everything on this host",
			coverage:  "Also mutes every other alert of the host, even if the host goes down.",
			selection: v1.MuteSelection{Host: t.host},
		})
	}
	if hasName {
		scopes = append(scopes, muteScope{
			name:      "name",
			label:     "This alert on every host",
			coverage:  "Mutes this alert for every object on every server and device.",
			selection: v1.MuteSelection{Alert: t.name},
		})
	}
	return scopes
}

// chosenScope returns the scope that the form or the URL names, or else the narrowest scope.
func chosenScope(f formValues) (muteScope, error) {
	scopes := newMuteTarget(f).scopes()
	if len(scopes) == 0 {
		err := fmt.Errorf("%w: the alert has no host, name or object that a mute can select", ErrInvalidMute)
		return muteScope{}, &HintedError{Err: err, Hint: "exclude such alerts with a Filter, or use SCOM's maintenance mode"}
	}
	scope, found := lists.Find(scopes, func(s muteScope) bool { return f["scope"] == "" || s.name == f["scope"] })
	if !found {
		return muteScope{}, fmt.Errorf("%w: %q is not a choice for this alert", errBadRequest, human.Clip(f["scope"], 40))
	}
	return scope, nil
}
