package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	v1 "scomconnector/api/v1"
)

// Settings returns a version of the cluster's settings, with plain-text secrets hidden. Version 0
// stands for the version in use.
func (c *Client) Settings(ctx context.Context, version uint64) (v1.Settings, error) {
	path := "/api/v1/config"
	if version > 0 {
		path += fmt.Sprintf("?version=%d", version)
	}
	return get[v1.Settings](ctx, c, path)
}

// SettingsVersions lists the stored versions, newest first.
func (c *Client) SettingsVersions(ctx context.Context) ([]v1.SettingsVersion, error) {
	list, err := get[v1.SettingsVersions](ctx, c, "/api/v1/config/versions")
	return list.Versions, err
}

// PublicKeys returns the members' keys, for which a secret in the settings must be encrypted.
func (c *Client) PublicKeys(ctx context.Context) ([]v1.MemberKey, error) {
	keys, err := get[v1.PublicKeys](ctx, c, "/api/v1/config/public-keys")
	return keys.Members, err
}

// ProxyPasswords computes new values for the ProxyUrls that contain a SCOM server's account. It
// changes nothing.
func (c *Client) ProxyPasswords(ctx context.Context, o v1.ProxyPasswordOrder) ([]v1.ProxyPassword, error) {
	p, err := post[v1.ProxyPasswords](ctx, c, "/api/v1/config/proxy-passwords", o, remoteTimeout)
	return p.Proxies, err
}

// ApplySettings puts text into use, provided that baseVersion is still the current version. It
// returns the version then in use, and the members that could not check the text. If the text comes
// from an older version, from names that version, so that its hidden secrets are kept. Otherwise
// from is 0.
func (c *Client) ApplySettings(ctx context.Context, text []byte, baseVersion, from uint64) (v1.SettingsApplied, error) {
	return fetch[v1.SettingsApplied](ctx, c, request{
		method:  http.MethodPut,
		path:    c.settingsPath("/api/v1/config", from),
		ifMatch: fmt.Sprintf("%q", fmt.Sprint(baseVersion)),
		body:    text,
		timeout: remoteTimeout,
	})
}

// PreviewSettings returns the warnings that ApplySettings would give. It changes nothing, and sends
// no secret to any server.
func (c *Client) PreviewSettings(ctx context.Context, text []byte, from uint64) (v1.SettingsPreview, error) {
	return fetch[v1.SettingsPreview](ctx, c, request{
		method: http.MethodPost,
		path:   c.settingsPath("/api/v1/config/preview", from),
		body:   text,
	})
}

func (c *Client) settingsPath(path string, from uint64) string {
	query := url.Values{}
	if from > 0 {
		query.Set("from", fmt.Sprint(from))
	}
	if c.ForcesSettings {
		query.Set("force", "true")
	}
	return (&url.URL{Path: path, RawQuery: query.Encode()}).String()
}

// TestSettings makes the leader test those addresses and secrets in text that differ from the
// settings in use. That may cost each account a failed logon.
func (c *Client) TestSettings(ctx context.Context, text []byte) ([]v1.ServerTest, error) {
	t, err := fetch[v1.SettingsTested](ctx, c, request{
		method:  http.MethodPost,
		path:    c.settingsPath("/api/v1/config/test", 0),
		body:    text,
		timeout: remoteTimeout,
	})
	return t.Servers, err
}
