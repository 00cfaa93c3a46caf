package settings

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// publisherConfig completes cfg for a destination that is not a LAM, with all secrets resolved.
func (e *DestinationEntry) publisherConfig(cfg publisher.Config, stream string) (publisher.Config, error) {
	endpoint := publisher.EndpointConfig{
		Name: e.Name, URL: e.Url, PublicKeyFile: e.CaFile, Username: e.Username,
	}
	var err error
	endpoint.Password, err = e.Password.Resolve()
	if err != nil {
		return cfg, fmt.Errorf("its password: %w", err)
	}
	endpoint.ProxyURL, endpoint.ProxyUsername, endpoint.ProxyPassword, err = e.resolveProxy()
	if err != nil {
		return cfg, fmt.Errorf("its proxy: %w", err)
	}
	endpoint.URLSecret, err = e.resolveURLSecret()
	if err != nil {
		return cfg, err
	}

	cfg.SecretKeys = slices.Concat(cfg.SecretKeys, publisher.PathSecrets(e.Url), publisher.PathSecrets(e.CloseUrl))
	for _, key := range []Secret{e.ApiKey, e.RoutingKey} {
		if text, _ := key.Resolve(); text != "" { // the Kind that needs a key reports its error
			cfg.SecretKeys = append(cfg.SecretKeys, trimmed(text))
		}
	}

	typ := typeNamed(e.Type)
	if !typ.certIsForLogon {
		endpoint.ClientCertFile = e.ClientCertFile
		endpoint.ClientKeyFile = e.ClientCertFile
	}
	cfg.Kind, err = typ.kind(e, stream)
	cfg.Endpoints = []publisher.EndpointConfig{endpoint}
	return cfg, err
}

// resolveURLSecret returns the secret part of the address. It fails if that part does not fit Url.
func (e *DestinationEntry) resolveURLSecret() (string, error) {
	secret, err := e.UrlSecret.Resolve()
	if err != nil {
		return "", fmt.Errorf("its UrlSecret: %w", err)
	}
	if secret == "" {
		return "", nil
	}
	_, err = publisher.EndpointConfig{URL: e.Url, URLSecret: secret}.Target()
	return secret, err
}

// resolveProxy resolves ProxyUrl and splits it into HOST:PORT, user and password.
func (e *DestinationEntry) resolveProxy() (host, user, password string, err error) {
	text, err := e.ProxyUrl.Resolve()
	if err != nil || text == "" {
		return "", "", "", err
	}
	u := parseProxy(text)
	if u == nil || u.Scheme != "http" {
		// Do not quote the address, which may hold a password.
		return "", "", "", errors.New("ProxyUrl is not http://HOST:PORT")
	}
	host = u.Host
	if u.Port() == "" {
		host += ":80"
	}
	password, _ = u.User.Password()
	return host, u.User.Username(), password, nil
}

// PostSelfEvent posts one of the connector's own events without a pipeline, over a separate
// connection. The error reports a problem with the settings; the result of the post is in the
// Delivery.
func (d Destination) PostSelfEvent(ctx context.Context, publisherCfg publisher.Config, encoderCfg normalise.Config,
	event alert.SelfEvent, metrics *publisher.Metrics) (alert.Delivery, error) {
	encoderCfg.Shape = d.Shape()
	if encoderCfg.Shape == normalise.ListedShape {
		encoderCfg.Mapping = d.Mapping
		encoderCfg.Closes = d.Closing()
	}
	encoder, err := normalise.Compile(encoderCfg)
	if err != nil {
		return alert.Delivery{}, err
	}
	body, err := encoder.AppendSelfEvent(nil, event)
	if err != nil {
		return alert.Delivery{}, err
	}

	dest, err := publisher.New(publisherCfg, hclog.NewNullLogger(), metrics)
	if err != nil {
		return alert.Delivery{}, err
	}
	defer dest.Close()

	events := []alert.Event{{Kind: event.Kind, Body: body}}
	// At a webhook, a Precaution counts as delivered even if the response is 404. A probe must
	// really be accepted, so it is a Precaution only at a CloseUrl, where 404 can mean that the
	// alert is unknown.
	if event.Kind == alert.KindProbe {
		events[0].Precaution = d.HasCloseURL()
		return dest.Publish(ctx, events, alert.PublishOptions{}), nil
	}
	events[0].Precaution = event.Severity == 0
	return dest.Tracked().Publish(ctx, events, alert.PublishOptions{}), nil
}
