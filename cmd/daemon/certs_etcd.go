package daemon

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/url"

	"scomconnector/cluster/etcdnode"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/netfault"
)

// etcdCertificates tracks when the certificates of etcd's members expire. It makes handshakes of its
// own, because etcd's client keeps a connection for months. It is safe for concurrent use.
type etcdCertificates struct {
	loadTLS func() (*tls.Config, error)
	byHost  map[string]*netfault.ServerCertificate // the endpoints that use HTTPS; never modified
}

func newEtcdCertificates(node *settings.Node) etcdCertificates {
	e := etcdCertificates{
		loadTLS: etcdnode.FileTLS(node.Etcd.CaFile, node.Etcd.CertFile, node.Etcd.KeyFile),
		byHost:  map[string]*netfault.ServerCertificate{},
	}
	for _, endpoint := range node.Etcd.Endpoints {
		if u, err := url.Parse(endpoint); err == nil && u.Scheme == "https" && node.Coordination == "etcd" {
			e.byHost[u.Host] = &netfault.ServerCertificate{}
		}
	}
	return e
}

// refresh makes the handshakes that are due.
func (e etcdCertificates) refresh(ctx context.Context) {
	for host, cert := range e.byHost {
		config, err := e.loadTLS()
		if err != nil {
			return // etcd's client reports the same error
		}
		config.VerifyConnection = func(s tls.ConnectionState) error {
			cert.Observe(s.VerifiedChains)
			return nil
		}
		cert.Refresh(ctx, &url.URL{Scheme: "https", Host: host}, func() http.RoundTripper {
			return &http.Transport{TLSClientConfig: config, Proxy: http.ProxyFromEnvironment} // as etcd's client connects
		})
	}
}

// expiries returns the result of the last handshake with each host.
func (e etcdCertificates) expiries() map[string]netfault.Expiry {
	all := map[string]netfault.Expiry{}
	for host, cert := range e.byHost {
		all[host] = cert.Expiry(true)
	}
	return all
}
