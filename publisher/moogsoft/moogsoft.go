// Package moogsoft posts events to Moogsoft's LAMs, its HTTP receivers.
package moogsoft

import (
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// Name is the value of Type in the settings.
const Name = "lam"

// AuthToken is the secret that the LAMs share. It is a key of the settings, and not of an entry.
var AuthToken = publisher.Key{Name: "AuthTokenCode", Form: publisher.FormPassword}

// Type has no keys, because the addresses and credentials of the LAMs are in MoogServers. An entry
// only selects what is sent.
var Type = publisher.Type{
	Name:               Name,
	Product:            "Moogsoft",
	Traits:             publisher.Traits{Paging: publisher.PagesByRules, Shape: normalise.MoogsoftShape},
	Open:               func(e publisher.Entry) publisher.Kind { return Kind{AuthToken: e.Text(AuthToken)} },
	PathSelectsAccount: true,
	IsMoogsoft:         true,
}

// Kind is the publisher.Kind for the LAMs of one Moogsoft instance.
type Kind struct {
	AuthToken string // sent in the body, unless it is empty
}

// RequestFormat implements publisher.Kind.
func (k Kind) RequestFormat() publisher.RequestFormat {
	format := publisher.RequestFormat{Head: `{"events":[`, Tail: "]}", IsLAM: true}
	if k.AuthToken != "" {
		format.Head = `{"auth_token":` + string(publisher.CompactJSON(k.AuthToken)) + `,"events":[`
	}
	return format
}

// Open implements publisher.Kind.
func (k Kind) Open(publisher.SessionConfig) (publisher.Session, error) {
	return publisher.NewSession(classify, nil, k.AuthToken), nil
}

func classify(res publisher.Response) publisher.Classification {
	return publisher.Classification{Accepted: res.LooksAccepted}
}
