package settings

import (
	"maps"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

const (
	// closeURLNone is the value of CloseUrl for a receiver that can create alerts but not close
	// them.
	closeURLNone     = "none"
	maxCloseURLBytes = 2048
)

func (e *DestinationEntry) closeURLKey() key {
	const accepted = "none, or an address in which {FIELD} stands for a field of Mapping"
	return parsedKey("CloseUrl", accepted,
		&e.CloseUrl, parseCloseURLValue).matching(`|[Nn][Oo][Nn][Ee]|[hH][tT][tT][pP][sS]?://[^?#@/{}][^#]*`)
}

// parseCloseURLValue returns the value to store, or the problem with the text.
func parseCloseURLValue(text string) (value, problem string) {
	switch {
	case text == "":
		return "", ""
	case strings.EqualFold(text, closeURLNone):
		return closeURLNone, ""
	case len(text) > maxCloseURLBytes:
		return "", "is longer than " + human.Number(maxCloseURLBytes) + " bytes"
	}
	if _, err := publisher.ParseCloseURL(text); err != nil {
		return "", err.Error()
	}
	return text, ""
}

// closeURL returns the address for closes, or nil if the entry has no such address.
func (e *DestinationEntry) closeURL() *publisher.CloseURL {
	if e.CloseUrl == "" || e.CloseUrl == closeURLNone {
		return nil
	}
	parsed, _ := publisher.ParseCloseURL(e.CloseUrl) // parseCloseURLValue stores no invalid text
	return parsed
}

// checkCloseURL applies the rules between an address in CloseUrl and the entry's other keys.
func (e *DestinationEntry) checkCloseURL(r *reader, path string) {
	closeURL := e.closeURL()
	if closeURL == nil {
		return
	}
	key := path + ".CloseUrl"
	if !e.UrlSecret.IsZero() {
		r.addFault(key, "",
			"cannot be used with UrlSecret, since it would lack the secret part of the address: give the key in Headers or BodySecrets")
	}
	if e.Url != "" && !closeURL.HasSameServer(e.Url) {
		r.addFault(key, "", "must have the scheme, host and port of Url, since it gets the same credentials")
	}
	if e.Body != publisher.BodyObject && !r.hasFault(path+".Body") {
		r.addFault(key, "", `needs one event in each request: set "Body": "object"`)
	}
	if !slices.Contains(e.Streams, StreamAlerts) && !r.hasFault(path+".Streams") {
		r.addFault(key, "", "needs alerts in Streams, since SCOM's events have no closes")
	}

	if r.hasFault(path + ".Mapping") {
		return
	}
	if len(e.Mapping) == 0 {
		r.addFault(key, "", "needs a Mapping in this entry, which lists the fields of the body")
		return
	}
	for _, field := range closeURL.Fields() {
		if _, isMapped := e.Mapping[field]; !isMapped {
			mapped := strings.Join(slices.Sorted(maps.Keys(e.Mapping)), ", ")
			r.addFault(key, ClipRedacted(mapped), "has the field {%s}, which is not in this entry's Mapping",
				ClipRedacted(field))
			return
		}
	}
}

// closeConfig returns how the entry's alerts are closed.
func (e *DestinationEntry) closeConfig() normalise.CloseConfig {
	if closeURL := e.closeURL(); closeURL != nil {
		return normalise.CloseConfig{KeyFields: closeURL.Fields()}
	}
	return normalise.CloseConfig{NoCloses: e.CloseUrl == closeURLNone}
}

// Closing returns how the destination's alerts are closed. SCOM's events have no closes.
func (d Destination) Closing() normalise.CloseConfig {
	if d.entry == nil || d.Stream == StreamEvents {
		return normalise.CloseConfig{}
	}
	return d.entry.closeConfig()
}

// HasCloseURL reports whether closes and test events go to an address of their own.
func (d Destination) HasCloseURL() bool { return d.entry != nil && d.entry.closeURL() != nil }

// IsCreateOnly reports whether CloseUrl is none, so that no close, clear or test event is posted.
func (d Destination) IsCreateOnly() bool { return d.entry != nil && d.entry.CloseUrl == closeURLNone }
