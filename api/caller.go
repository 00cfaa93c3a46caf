package api

import (
	"context"
	"net/http"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
)

// rights is a set of things that a caller may do.
type rights uint8

const (
	rightRead        rights = 1 << iota
	rightMuteServers        // mute named servers, extend such mutes, and end any mute
	rightMute               // set any mute
	rightClose              // acknowledge and close single alerts and summaries
	rightOperate            // everything else

	// The mute token is for a patch team or a service desk.
	muteTokenRights = rightRead | rightMuteServers
	personRights    = muteTokenRights | rightMute | rightClose
	operatorRights  = personRights | rightOperate
)

// caller is an authenticated client. The zero value has no rights. A node passes it to the leader as
// JSON, along with a request.
type caller struct {
	Name     string `json:"name"` // as the audit log and the authors of changes have it
	Rights   rights `json:"rights"`
	IsPerson bool   `json:"isPerson"`

	// askLeader sets these fields.
	Address   string `json:"address"`
	RequestID string `json:"requestId"`
	IsRepeat  bool   `json:"isRepeat"`

	// via is the node that has forwarded the request. It comes from the connection, so no node can
	// claim to be another.
	via string
}

func (c caller) may(needed rights) bool { return c.Rights&needed == needed }

type callerKey struct{}

func withCaller(ctx context.Context, c caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

func callerOf(ctx context.Context) caller {
	c, _ := ctx.Value(callerKey{}).(caller)
	return c
}

// ForwardedBy returns the node that has passed the request of ctx to this node, or "".
func ForwardedBy(ctx context.Context) string { return callerOf(ctx).via }

// RequestID returns the random hex digits that identify a request for the leader. They stay the same
// when the request is repeated, also to the next leader.
func RequestID(ctx context.Context) string { return callerOf(ctx).RequestID }

// IsRepeat reports whether a leader has received the request of ctx before.
func IsRepeat(ctx context.Context) bool { return callerOf(ctx).IsRepeat }

var (
	errMuteTokenOnly = newStatusError(http.StatusForbidden, "the mute token can only read, mute servers and end mutes",
		"this needs the operator token")
	errMuteTokenScope = newStatusError(http.StatusForbidden, "the mute token can only mute servers by name",
		"name each server; a mute without a host, with * or of alarms needs the operator token")
	errPersonOnly = newStatusError(http.StatusForbidden, "a person's token can only read, mute, acknowledge and close",
		"this needs the operator token")
	errTooManyGuesses = newStatusError(http.StatusTooManyRequests, "too many different tokens were tried from this address",
		"wait half a minute, and paste the token instead of typing it")
)

// sharedToken is one of the tokens in a node's files.
type sharedToken struct {
	token
	kind   string
	rights rights
}

// sharedTokens returns the tokens that may read, the strongest first.
func (a *access) sharedTokens() []sharedToken {
	return []sharedToken{
		{token: a.operatorToken, kind: "operator", rights: operatorRights},
		{token: a.muteToken, kind: "mute", rights: muteTokenRights},
		{token: a.readToken, kind: "read", rights: rightRead},
	}
}

func (t sharedToken) holder(r *http.Request) caller {
	return caller{Name: operatorLabel(r.Header.Get(operatorHeader), t.kind+" token"), Rights: t.rights}
}

// holderOf returns the caller that a token stands for, or the zero value. The error is
// errTooManyGuesses or nil.
func (s *server) holderOf(r *http.Request, given string) (caller, error) {
	if given == "" {
		return caller{}, nil
	}
	if !s.guesses.allow(r.RemoteAddr, given) {
		return caller{}, errTooManyGuesses
	}
	for _, t := range s.sharedTokens() {
		if s.checkToken(r, t.kind, t.token, given) {
			return t.holder(r), nil
		}
	}
	return s.personWith(TokenHash(given)), nil
}

func (s *server) personWith(hash string) caller {
	name, found := s.deps.People.NameOf(hash)
	if !found {
		return caller{}
	}
	return caller{Name: name, Rights: personRights, IsPerson: true}
}

// checkMuteScope returns an error if the caller may not mute the selection. The mute token may use no
// wildcard at all, because even *.contoso.com can silence a whole site.
func checkMuteScope(ctx context.Context, order v1.MuteOrder) error {
	if callerOf(ctx).may(rightMute) {
		return nil
	}
	hosts := order.HostNames()
	hasWildcard := slices.ContainsFunc(hosts, func(host string) bool { return strings.Contains(host, "*") })
	namesServers := len(hosts) > 0 || order.Group != ""
	if !namesServers || hasWildcard || order.All || order.Alarms {
		return errMuteTokenScope
	}
	return nil
}
