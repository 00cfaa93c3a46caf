package daemon

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/openalerts"
	"scomconnector/cmd/daemon/operator"
	"scomconnector/cmd/daemon/tokens"
)

// newAPIServer returns the HTTP server of the API. It reloads its certificate and tokens when their
// files change.
func (n *node) newAPIServer() (*http.Server, error) {
	auth := n.opts.Node.Auth
	cfg := api.Config{OperatorTokenFile: auth.OperatorTokenFile, NoTokenFrom: auth.NoTokenNetworks()}
	for key, to := range map[string]*api.TokenFunc{
		tokens.ReadKey:     &cfg.ReadToken,
		tokens.OperatorKey: &cfg.OperatorToken,
		tokens.CallbackKey: &cfg.CallbackToken,
		tokens.MuteKey:     &cfg.MuteToken,
	} {
		var err error
		*to, err = n.tokens.Open(key)
		if err != nil {
			return nil, err
		}
	}

	handlers := api.New(cfg, api.Deps{
		Status:               n.status,
		LivenessProblems:     n.livenessProblems,
		ReadinessProblems:    n.readinessProblems,
		IsLeader:             n.isLeader,
		HostNames:            n.hostNames,
		Gatherer:             n.registry,
		Log:                  n.opts.Audit,
		LogLevels:            n.opts.LogLevels,
		Records:              n.tracer,
		Actions:              n.actions,
		Closes:               n.closes,
		Leadership:           n.leadership,
		Leader:               operator.Leader{Cluster: n.cluster, Members: n.coord, Version: n.opts.Version},
		People:               n.people,
		Alerts:               openalerts.New(n.delivery),
		Senders:              n.senders,
		ExchangeMemberHeader: n.membership.exchangeIntroductions,
		Settings:             operator.Settings{Cluster: n.cluster, Actions: n.actions, Log: n.log},
		Parked:               operator.Parked{Cluster: n.cluster, Delivery: n.delivery, Titles: n.tracer.Title},
		Cursors:              operator.Cursors{Cluster: n.cluster},
	})
	server, err := n.newHTTPServer(handlers)
	if err != nil {
		return nil, err
	}
	n.serveForwarded(server, handlers.Forwarded)
	return server, nil
}

func (n *node) newHTTPServer(handler http.Handler) (*http.Server, error) {
	server := api.NewServer(handler)
	log := n.log.Named("api")
	server.ConnState = n.handshakes.ConnState
	server.ErrorLog = log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug})
	if t := n.opts.Node.Tls; t.CertFile != "" {
		var err error
		server.TLSConfig, err = serverTLS(t, log)
		if err != nil {
			return nil, err
		}
	}
	return server, nil
}

func listen(ctx context.Context, given net.Listener, address string) (net.Listener, error) {
	if given != nil {
		return given, nil
	}
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("ListenAddress %s cannot be used: %w", address, err)
	}
	return ln, nil
}

func (n *node) listenAndServe(server *http.Server, ln net.Listener) error {
	ln = api.LimitListener(ln, n.log.Named("api"))
	if t := n.opts.Node.Tls; t.CertFile != "" {
		return server.ServeTLS(ln, "", "") // the certificate comes from TLSConfig
	}
	return server.Serve(ln)
}

// isLeader backs /leader. It reports whether this node's term is running and the node is not
// stopping.
func (n *node) isLeader() bool {
	return n.opts.Node.Role != cluster.Witness && !n.stopping.Load() && n.coord.View().Leading
}

// hostNames returns the host names under which clients reach this cluster's nodes.
func (n *node) hostNames() []string {
	cfg, _ := n.settings.Get() // without settings, only node.json is used
	var hosts []string
	for _, address := range n.opts.Node.Addresses(cfg) {
		if u, err := url.Parse(address); err == nil && u.Hostname() != "" {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}
