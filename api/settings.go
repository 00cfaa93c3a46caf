package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Settings lets an operator read and change the cluster's settings. It must be safe for concurrent
// use, and return the errors of this package. Reading a version must not block.
type Settings interface {
	// Version returns a stored version with its secrets hidden. Version 0 stands for the version in
	// use.
	Version(n uint64) (v1.Settings, error)
	// Redact removes the parts of a version that only operators may see.
	Redact(whole v1.Settings) v1.Settings
	// HideInAddresses hides the destinations' paths, and user names in URLs, in a version's text.
	HideInAddresses(text string) string
	// Preview returns the warnings and notes about a change.
	Preview(ctx context.Context, c SettingsChange) (v1.SettingsPreview, error)
	// Versions lists the stored versions, newest first, without their texts.
	Versions() []v1.SettingsVersion
	// Values lists the values that the text of a version sets.
	Values(text string) []page.Setting
	// PublicKeys collects the public keys of the members that need secrets. It blocks until they
	// have responded or ctx is done.
	PublicKeys(ctx context.Context) []v1.MemberKey
	// ProxyPasswords computes new values for the ProxyUrls that contain a SCOM server's account. It
	// changes nothing, and blocks as PublicKeys does.
	ProxyPasswords(ctx context.Context, o v1.ProxyPasswordOrder) ([]v1.ProxyPassword, error)
	// Apply puts c.Text into use if c.ExpectedVersion is still the current version, and returns
	// once this node has the new version. If the text is already in use, Apply succeeds without a
	// new version, whatever c.ExpectedVersion is: a client that retries after a lost response must
	// not get a conflict. Its error may wrap ErrNeedsForce.
	Apply(ctx context.Context, c SettingsChange) (ApplyResult, error)
}

// SettingsChange is a proposed new text of the settings.
type SettingsChange struct {
	Text            []byte
	ExpectedVersion uint64 // the version to replace; 0 if there is none yet
	SecretsVersion  uint64 // the version whose secrets replace "(hidden)" in Text; 0 for the version in use
	Author          string
	Force           bool // the change may send a stored secret to a new host, or leave alerts without a pager
}

// ApplyResult is the result of Settings.Apply.
type ApplyResult struct {
	v1.SettingsApplied
	ChangedKeys []string // empty if the text was already in use
}

// ErrWitnessSettings is returned when a witness receives a change or a test of the settings.
var ErrWitnessSettings = newStatusError(http.StatusForbidden, "a witness cannot change the settings",
	"use the Primary or the Secondary; nothing was changed")

// ErrNeedsForce means that a change would send a stored secret to a new host, or leave Critical
// alerts without a pager. Nothing was changed or sent.
var ErrNeedsForce = newStatusError(http.StatusConflict, "nothing was changed",
	"if that is meant, add --force, or force=true in the API; in place of a reload, run scomconnector config apply --force FILE")

func (s *server) config(w http.ResponseWriter, r *http.Request) {
	settings, err := s.requestedVersion(r)
	if err != nil {
		writeError(w, err)
		return
	}
	w.Header().Set("ETag", etag(settings.Version))
	writeJSON(w, http.StatusOK, settings)
}

// requestedVersion returns the version of the settings that the query names, or else the version in
// use. It is redacted unless the client is an operator.
func (s *server) requestedVersion(r *http.Request) (v1.Settings, error) {
	n, err := versionParam(r, "version")
	if err != nil {
		return v1.Settings{}, err
	}
	settings, err := s.deps.Settings.Version(n)
	if err != nil || s.isOperator(r) {
		return settings, err
	}
	return s.deps.Settings.Redact(settings), nil
}

func (s *server) configVersions(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, v1.SettingsVersions{Versions: s.deps.Settings.Versions()})
}

func (s *server) publicKeys(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, http.StatusOK, v1.PublicKeys{Members: s.deps.Settings.PublicKeys(r.Context())})
}

func (s *server) applyConfig(r *http.Request, by string) (writeResult, error) {
	expectedVersion, err := parseIfMatch(r)
	if err != nil {
		return writeResult{}, err
	}
	change, err := readSettingsChange(r)
	if err != nil {
		return writeResult{}, err
	}
	change.ExpectedVersion = expectedVersion
	change.Author = by + ", from " + r.RemoteAddr
	applied, err := s.deps.Settings.Apply(r.Context(), change)
	if err != nil {
		return writeResult{}, err
	}

	auditText := fmt.Sprintf("settings: version %d is in use already", applied.Version)
	if len(applied.ChangedKeys) > 0 {
		auditText = fmt.Sprintf("settings: version %d in place of %d, changed: %s",
			applied.Version, expectedVersion, strings.Join(applied.ChangedKeys, ", "))
	}
	if len(applied.Unchecked) > 0 {
		auditText += "; not checked by " + strings.Join(applied.Unchecked, ", ")
	}

	return writeResult{
		body: applied.SettingsApplied, auditText: auditText, warnings: applied.Warnings, etag: etag(applied.Version),
	}, nil
}

func readSettingsChange(r *http.Request) (c SettingsChange, err error) {
	c.Force = isForced(r)
	c.SecretsVersion, err = versionParam(r, "from")
	if err == nil {
		c.Text, err = readBody(r)
	}
	return c, err
}

func isForced(r *http.Request) bool { return r.URL.Query().Get("force") == "true" }

// previewConfig needs write access, because its result reveals whether a value equals a secret in
// use.
func (s *server) previewConfig(r *http.Request, _ string) (writeResult, error) {
	change, err := readSettingsChange(r)
	if err != nil {
		return writeResult{}, err
	}
	preview, err := s.deps.Settings.Preview(r.Context(), change)
	return writeResult{body: preview, auditText: "preview of settings; nothing was changed"}, err
}

// proxyPasswords needs write access, because its result reveals which secrets contain an account.
func (s *server) proxyPasswords(r *http.Request, _ string, o v1.ProxyPasswordOrder) (writeResult, error) {
	proxies, err := s.deps.Settings.ProxyPasswords(r.Context(), o)
	return writeResult{
		body:      v1.ProxyPasswords{Proxies: proxies},
		auditText: "preview of the proxies' passwords; nothing was changed",
	}, err
}

// ErrTestNotRun means that new addresses and secrets could not be tested. The wrapping error gives
// the reason.
var ErrTestNotRun = newStatusError(http.StatusServiceUnavailable, "the leader could not run the test",
	"nothing was changed; the status page shows which node leads")

// testConfig needs write access, because it sends secrets to the addresses in the body.
func (s *server) testConfig(r *http.Request, _ string) (writeResult, error) {
	text, err := readBody(r)
	if err != nil {
		return writeResult{}, err
	}
	preview, err := s.deps.Settings.Preview(r.Context(), SettingsChange{Text: text})
	if err != nil {
		return writeResult{}, err
	}

	servers, err := s.deps.Actions.TestSettings(r.Context(), text, isForced(r))
	if errors.Is(err, ErrInvalid) || errors.Is(err, ErrWitnessSettings) || errors.Is(err, ErrNeedsForce) { // nothing was sent
		preview.Warnings = nil
	}

	auditText := "test of settings"
	for _, t := range servers {
		auditText += fmt.Sprintf("; %s: %s", t.Server, t.Result)
	}
	return writeResult{
		body:      v1.SettingsTested{Servers: servers, Warnings: preview.Warnings},
		auditText: auditText,
		warnings:  preview.Warnings,
	}, err
}

func etag(version uint64) string { return `"` + strconv.FormatUint(version, 10) + `"` }

// parseIfMatch returns the version on which the client based its change. The quotation marks are
// optional, since shells easily remove them.
func parseIfMatch(r *http.Request) (uint64, error) {
	given := strings.TrimSpace(strings.Join(r.Header.Values("If-Match"), ","))
	if given == "" {
		return 0, errNoIfMatch
	}
	n, err := strconv.ParseUint(strings.Trim(given, `"`), 10, 64)
	if err != nil {
		return 0, fmt.Errorf(`%w: If-Match must be one version, such as "3", not %q`, errBadRequest, human.Clip(given, 40))
	}
	return n, nil
}

// versionParam returns the version in the named query parameter, or 0 if the parameter is absent.
func versionParam(r *http.Request, name string) (uint64, error) {
	given := r.URL.Query().Get(name)
	if given == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(given, 10, 64)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%w: %s must be a number from 1, not %q", errBadRequest, name, human.Clip(given, 40))
	}
	return n, nil
}
