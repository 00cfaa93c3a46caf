package failover

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"scomconnector/api"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
)

// MayTakeOver is an error if this node must not take over by itself: it must be able to do some of the work with the stored
// settings, and no other node may answer in any other way. See raftnode.Config.
func (c *Controller) MayTakeOver(ctx context.Context, stored state.ConfigVersion) error {
	ctx, cancel := context.WithTimeout(ctx, ProbeTime)
	defer cancel()
	var alive error
	var others sync.WaitGroup
	others.Go(func() { alive = c.othersAnswer(ctx) })
	able := c.abilityWith(ctx, AbilityQuestion{}, stored.Version, func(uint64) (*settings.Cluster, error) {
		cfg, faults := settings.ParseCluster(settings.InUse, stored.Text, settings.Options{Dir: c.cfg.Node.Dir})
		return cfg, faults.Err()
	})
	others.Wait()
	switch {
	case alive != nil:
		return alive
	case !able.Any():
		return errors.New(able.Lacks())
	}
	return nil
}

// others are the members whose API can be asked.
func (c *Controller) others() []cluster.Member {
	return slices.DeleteFunc(slices.Clone(c.cfg.Node.Members), func(m cluster.Member) bool { return m.NodeID == c.cfg.Node.NodeID || m.Url == "" })
}

// othersAnswer is an error that names a member whose machine answers on either port: its node may lead. On the cluster port, only a refusal
// of TLS is left to be found, as after a certificate has expired.
func (c *Controller) othersAnswer(ctx context.Context) error {
	for _, m := range c.others() {
		refuses := make(chan bool, 1)
		go func() {
			refuses <- c.visit(ctx, "https://"+m.ClusterAddress, nil, nil).Answers // a certificate would prevent the refusal
		}()
		page := c.Visit(ctx, m.Url+"/healthz", nil)
		switch refused := <-refuses; {
		case page.Answers && page.Header.Get(api.RetiredHeader) == "":
			return fmt.Errorf("%s responds at %s: fix the network between the ClusterAddress of the nodes, or stop that node", m.NodeID, m.Url)
		case refused:
			return fmt.Errorf("%s responds at %s, but refuses this node: check ClusterTls on both, or stop that node", m.NodeID, m.ClusterAddress)
		}
	}
	return nil
}

// LeadingElsewhere returns a member whose page says that it leads, although the nodes are out of contact; empty: there is none.
func (c *Controller) LeadingElsewhere(ctx context.Context) string {
	for _, m := range c.others() {
		if c.Visit(ctx, m.Url+"/leader", nil).Status == http.StatusOK {
			return m.NodeID
		}
	}
	return ""
}

// visitTime bounds a request to another node's API.
const visitTime = 3 * time.Second

// Reply is the result of a Visit.
type Reply struct {
	Answers bool // also a server that refuses our certificate, or whose certificate we do not know
	Status  int
	Header  http.Header
}

// Visit asks another node's API. Nothing secret is sent, so nothing has to be verified.
func (c *Controller) Visit(ctx context.Context, url string, header http.Header) Reply {
	return c.visit(ctx, url, header, c.cfg.Node.MemberCertificates())
}

func (c *Controller) visit(ctx context.Context, url string, header http.Header, own []tls.Certificate) Reply {
	ctx, cancel := context.WithTimeout(ctx, visitTime)
	defer cancel()
	dial := c.cfg.Dial
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	transport := &http.Transport{
		// The transport's own context outlives the request, which would leave a connection attempt to a lost machine behind each time.
		DialContext:       func(_ context.Context, network, addr string) (net.Conn, error) { return dial(ctx, network, addr) },
		DisableKeepAlives: true, ResponseHeaderTimeout: visitTime, TLSHandshakeTimeout: visitTime,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12, Certificates: own},
	}
	client := http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return Reply{}
	}
	maps.Copy(req.Header, header)
	res, err := client.Do(req)
	if err != nil {
		_, alert := errors.AsType[tls.AlertError](err)
		_, record := errors.AsType[tls.RecordHeaderError](err)
		var remote *net.OpError
		return Reply{Answers: alert || record || errors.Is(err, http.ErrSchemeMismatch) || errors.As(err, &remote) && remote.Op == "remote error"}
	}
	defer res.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(res.Body, 4<<10)) // only the head counts
	return Reply{true, res.StatusCode, res.Header}
}
