package publisher

import "crypto/tls"

// This file serves code that connects to a destination's server by itself, such as the doctor
// command. It gives such code the TLS configuration and the error texts that delivery uses.

// TLSConfig returns the TLS configuration for a destination's first endpoint, with its certificate
// verification and client certificate. The error is worded for an operator.
func TLSConfig(cfg Config) (*tls.Config, error) {
	endpointCfg := cfg.Endpoints[0]
	target, err := parseTarget(endpointCfg.URL)
	if err != nil {
		return nil, err
	}
	certs := newCertStore(endpointCfg, cfg.Kind)
	if _, err := certs.refresh(); err != nil {
		return nil, err
	}
	return certs.tlsConfig(target.Hostname()), nil
}

// ExplainError returns why a request to a destination's server got no response, and the remedy if
// one is known.
func ExplainError(err error) (summary, remedy string) {
	out := explainNetworkError(err, defaultConnectTimeout)
	return out.summary, out.cause.Remedy()
}
