package publisher

import (
	"context"
	"net"
	"net/url"
	"time"

	"scomconnector/poller/kit/netfault"
)

// probe tests one LAM's address until ctx ends, unless deliveries show more than a test could. It
// only connects: no request and no log-on, since a test must neither show in Moogsoft nor lock an
// account.
func (d *Destination) probe(ctx context.Context, l *lam) {
	tick := time.NewTicker(d.cfg.ProbeEvery)
	defer tick.Stop()
	for {
		if l.wantsProbe(time.Now(), d.cfg.ProbeEvery) {
			err := l.connect(ctx, false)
			if ctx.Err() != nil {
				return
			}
			d.tested(l, err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// tested records a connection test, and logs what deliveries have not shown already.
func (d *Destination) tested(l *lam, err error) {
	text, out := "", outcome{}
	if err != nil {
		out = l.explain(err)
		text = out.words()
	}
	l.mu.Lock()
	isNew := l.health.probeErr != text && l.health.err == ""
	returned := l.health.probeErr != "" && err == nil
	l.health.tested(time.Now(), text, out)
	l.mu.Unlock()
	if returned {
		d.cameBack()
	}
	switch {
	case isNew && err != nil:
		d.log.Debug("server is unreachable", "lam", l.name, "error", text, "cause", err)
	case isNew:
		d.log.Debug("server is reachable", "lam", l.name)
	}
}

// comeback is closed when the next LAM that could not be reached can be reached again.
func (d *Destination) comeback() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.back
}

func (d *Destination) cameBack() {
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.back)
	d.back = make(chan struct{})
}

func (l *lam) wantsProbe(now time.Time, every time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.health.open || now.Sub(l.health.lastOK) >= every
}

// connect opens a connection as far as that needs no credentials. through says to go on through a
// proxy, up to TLS, unless the proxy wants credentials, which it gets only with a request.
func (l *lam) connect(ctx context.Context, through bool) error {
	through = l.proxy == nil || through && l.proxy.User == nil && l.target.Scheme == "https"
	host := address(l.target)
	if l.proxy != nil {
		host = l.proxy.Host
	}
	if through {
		if _, err := l.trust.refresh(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeoutCause(ctx, l.connectTimeout, errNoConnection)
	defer cancel()
	c, err := l.wires.dial(ctx, "tcp", host)
	if err != nil {
		return err
	}
	defer c.Close()
	switch {
	case !through || l.target.Scheme == "http":
		return nil
	case l.proxy != nil:
		defer context.AfterFunc(ctx, func() { c.SetDeadline(time.Unix(1, 0)) })() //nolint:errcheck // it is about to be closed
		err = l.tunnel(ctx, c)
	default:
		err = netfault.Handshake(ctx, c, l.trust.config(l.target.Hostname()))
	}
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return cause
	}
	return err
}

func address(u *url.URL) string {
	port := u.Port()
	if port == "" {
		port = "80"
		if u.Scheme == "https" {
			port = "443"
		}
	}
	return net.JoinHostPort(u.Hostname(), port)
}
