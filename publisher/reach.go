package publisher

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"

	"scomconnector/poller/kit/netfault"
)

// Reach says why no LAM of the destination can be reached from this machine, or returns nil if one
// can. It is for a node that delivers nothing at the moment. It tries all LAMs at once, each over a
// connection of its own, up to TLS. It posts nothing and does not log on, so it neither shows in
// Moogsoft nor locks an account. A LAM that would refuse the log-on still counts as reached.
func Reach(ctx context.Context, cfg Config) error {
	cfg.defaults()
	if len(cfg.LAMs) == 0 {
		return errors.New("destination " + cfg.Name + ": no address is configured")
	}
	w := newWires(cfg.Dial, cfg.ConnectTimeout)
	defer w.close()
	endpoints := make([]*endpoint, len(cfg.LAMs))
	for i, c := range cfg.LAMs {
		var err error
		if endpoints[i], err = newEndpoint(c, cfg, w); err != nil {
			return fmt.Errorf("destination %s: %w", cfg.Name, err)
		}
	}
	ctx, done := context.WithCancel(ctx)
	defer done()
	faults := make([]error, len(endpoints))
	var wg sync.WaitGroup
	for i, ep := range endpoints {
		wg.Go(func() {
			err := ep.connect(ctx, true)
			if err == nil {
				done() // one is enough
				return
			}
			faults[i] = fmt.Errorf("%s: %s", ep.who(), ep.explain(err).words())
		})
	}
	wg.Wait()
	if slices.Contains(faults, nil) {
		return nil
	}
	return errors.Join(faults...)
}

// tunnel asks the proxy for a connection to the LAM and goes through TLS in it.
func (ep *endpoint) tunnel(ctx context.Context, c net.Conn) error {
	host := address(ep.target)
	if _, err := fmt.Fprintf(c, "CONNECT %s HTTP/1.1\r\nHost: %[1]s\r\n\r\n", host); err != nil {
		return err
	}
	res, err := http.ReadResponse(bufio.NewReader(c), &http.Request{Method: http.MethodConnect})
	if err != nil {
		return err
	}
	res.Body.Close()
	switch res.StatusCode {
	case http.StatusOK:
	case http.StatusProxyAuthRequired, http.StatusUnauthorized:
		return nil // it is there, and wants credentials that the settings do not have
	default:
		return &proxyError{status: res.StatusCode}
	}
	return netfault.Handshake(ctx, c, ep.trust.config(ep.target.Hostname()))
}
