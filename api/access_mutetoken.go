package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
)

// The mute token is for a patch team or a service desk. It may read, mute named servers, extend such
// mutes, and end any mute. Unlike the other tokens, it grants nothing while it is not configured.

var (
	errMuteTokenOnly = newStatusError(http.StatusForbidden, "the mute token can only read, mute servers and end mutes",
		"this needs the operator token")
	errMuteTokenScope = newStatusError(http.StatusForbidden, "the mute token can only mute servers by name",
		"name each server; a mute without a host, with * or of alarms needs the operator token")
)

type muteTokenPolicy bool

const (
	operatorOnly    muteTokenPolicy = false
	allowsMuteToken muteTokenPolicy = true
)

// byMuteTokenKey marks the context of a write that only the mute token has authorised.
type byMuteTokenKey struct{}

// authorizeWriter is authorizeOperator for a write that may accept the mute token too. It also
// returns the context for the write, which checkMuteScope needs.
func (s *server) authorizeWriter(
	r *http.Request, given string, hasToken bool, policy muteTokenPolicy,
) (ctx context.Context, by string, err error) {
	ctx = r.Context()
	by, err = s.authorizeOperator(r, given, hasToken)
	switch {
	case err == nil, !hasToken, isCrossOrigin(r):
		return ctx, by, err
	case policy == allowsMuteToken && s.muteToken.isUnusable():
		return ctx, "", fmt.Errorf("Auth.MuteTokenFile: %w", errTokenFile)
	case !s.checkToken(r, "mute", s.muteToken, given):
		return ctx, "", err
	case policy == operatorOnly:
		return ctx, "", errMuteTokenOnly
	}
	return context.WithValue(ctx, byMuteTokenKey{}, true), operatorLabel(r.Header.Get(operatorHeader), "mute token"), nil
}

// checkMuteScope returns an error if the write's token may not mute the selection. The mute token
// may use no wildcard at all, because even *.contoso.com can silence a whole site.
func checkMuteScope(ctx context.Context, selection v1.MuteSelection) error {
	if ctx.Value(byMuteTokenKey{}) == nil {
		return nil
	}
	hosts := selection.HostNames()
	hasWildcard := slices.ContainsFunc(hosts, func(host string) bool { return strings.Contains(host, "*") })
	if len(hosts) == 0 || hasWildcard || selection.All || selection.Alarms {
		return errMuteTokenScope
	}
	return nil
}

func (s *server) hasMuteToken(r *http.Request) bool {
	return s.checkToken(r, "mute", s.muteToken, bearerOrBasicToken(r))
}
