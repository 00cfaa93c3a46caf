package settings

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// publisherConfig completes cfg for a destination that is not a LAM, with all secrets resolved.
func (d Destination) publisherConfig(cfg publisher.Config, all []DestinationEntry) (publisher.Config, error) {
	e := d.entry
	entry, err := e.resolved(d.Stream, false)
	if err != nil {
		return cfg, err
	}
	endpoint := publisher.EndpointConfig{
		Name:          e.Name,
		URL:           e.Url,
		URLSecret:     entry.Text(publisher.URLSecret),
		PublicKeyFile: e.CaFile,
		Username:      entry.Text(publisher.Username),
		Password:      entry.Text(publisher.Password),
	}
	endpoint.ProxyURL, endpoint.ProxyUsername, endpoint.ProxyPassword, err = e.resolveProxy()
	if err != nil {
		return cfg, fmt.Errorf("its proxy: %w", err)
	}
	if endpoint.URLSecret != "" {
		if _, err := endpoint.Target(); err != nil {
			return cfg, err
		}
	}

	t := typeNamed(e.Type)
	if t.LoadLogonCert == nil {
		endpoint.ClientCertFile = entry.Text(publisher.ClientCertFile)
		endpoint.ClientKeyFile = endpoint.ClientCertFile
	}
	for _, other := range all {
		if other.Type == e.Type && other.Name != e.Name {
			entry.Siblings = append(entry.Siblings, other.Name)
		}
	}
	entry.Receiver = d.ReceiverChecksums()
	cfg.Kind = t.Open(entry)
	cfg.Endpoints = []publisher.EndpointConfig{endpoint}
	cfg.SecretKeys = secretTexts(t, entry)
	return cfg, nil
}

// secretTexts returns the keys in the entry's addresses, and its tokens. The endpoint adds the
// parts of UrlSecret, and the Kind its other secrets.
func secretTexts(t *publisher.Type, entry publisher.Entry) []string {
	texts := publisher.PathSecrets(entry.URL)
	for _, k := range t.Keys {
		switch text := entry.Text(k); {
		case k.Form == publisher.FormParsed: // such as CloseUrl
			texts = append(texts, publisher.PathSecrets(text)...)
		case k.Form == publisher.FormSecretName:
			texts = append(texts, text)
		case k.Form == publisher.FormToken && k.Name != publisher.URLSecret.Name && text != "":
			texts = append(texts, k.WithoutScheme(text))
		}
	}
	return texts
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
