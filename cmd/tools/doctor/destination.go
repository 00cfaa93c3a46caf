package doctor

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// destination looks at one that is no LAM, and leaves no trace there unless --probe-lam asks for one.
func (p *part) destination(ctx context.Context, d settings.Destination, cfg publisher.Config) {
	l := cfg.LAMs[0]
	p.doing("connection")
	target, err := url.Parse(l.URL)
	if err != nil {
		p.add("name", finding{Fail, "the address is not a URL", "correct Url"})
		return
	}
	conf, err := publisher.TLS(cfg)
	if err != nil {
		p.add("tls", finding{Fail, err.Error(), "correct CaFile or ClientCertFile"})
		return
	}
	r := route{target: target, tls: conf, proxy: proxyOf(l), plain: "alerts and credentials are sent unencrypted"}
	if !p.wire(ctx, r) {
		p.skip("the connection failed", "log-on", "event")
		return
	}
	if p.exam.opt.NoLogOn {
		p.skip("the secret may be outdated", "log-on", "event")
		return
	}
	p.doing("log-on")
	start := time.Now()
	found, err := publisher.Examine(ctx, cfg)
	if err != nil {
		p.timed("log-on", judgeAway(err), start)
		p.skip("not logged on", "event")
		return
	}
	if form := cfg.Kind.Form(); form.Bare || form.Trial.Body != "" {
		p.timed("log-on", ok("%s", found), start)
	} else {
		p.add("log-on", notTried("%s", found)) // a GET can only show that it fails
	}
	p.eventTable(ctx, d)
	if d.SyncsBack() {
		p.syncBack(ctx, d)
	}
	switch {
	case !d.TakesOwn():
		p.add("event", notTried("the test does not show whether rows arrive in the table: see docs/destinations.md"))
	case !p.exam.opt.ProbeLAM:
		p.add("event", notTried("no event was posted: --probe-lam posts one that is marked as a test"))
	default:
		p.doing("test event")
		p.postTest(ctx, d, cfg)
	}
}

// judgeAway is for a destination that would take nothing.
func judgeAway(err error) finding {
	f := finding{Fail, err.Error(), "check this destination in the settings"}
	if away, is := errors.AsType[*alert.Away](err); is && away.RateLimited {
		return judgeRateLimit(away)
	} else if is && away.What != "" {
		f.seen, f.do = away.What, cmp.Or(away.Cause.Do(), f.do)
		if away.Said != "" {
			f.seen += ": " + away.Said
		}
	}
	return f
}

func judgeRateLimit(away *alert.Away) finding {
	return finding{Warning, "it " + away.What, "run doctor again later; alerts are sent as fast as the limit allows"}
}

// postTest posts an event that clears nothing, in the shape of the destination.
func (p *part) postTest(ctx context.Context, d settings.Destination, cfg publisher.Config) {
	shape := normalise.Config{Cluster: p.exam.node.NodeID, Node: p.exam.node.NodeID, Shape: d.Shape()}
	if shape.Shape == normalise.Listed {
		shape.Mapping = d.Mapping
	}
	encoder, err := normalise.Compile(shape)
	if err == nil {
		var body []byte
		if body, err = encoder.AppendOwn(nil, alert.Own{Kind: "doctor-test", Class: "connector", At: time.Now(), Description: aboutTest(p.exam.node.NodeID)}); err == nil {
			p.postBody(ctx, cfg, body)
		}
	}
	if err != nil {
		p.add("event", finding{Fail, err.Error(), "correct Mapping"})
	}
}

func (p *part) postBody(ctx context.Context, cfg publisher.Config, body []byte) {
	to, err := publisher.New(cfg, hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry(), cfg.Name))
	if err != nil {
		p.add("event", finding{Fail, err.Error(), "correct this destination in the settings"})
		return
	}
	defer to.Close()
	start := time.Now()
	got := to.Publish(ctx, []alert.Event{{Kind: "doctor-test", Body: body}}, alert.PublishOptions{})
	f := judgeDelivery(got)
	if f.result == Fail && (got.Err == nil || got.Err.Cause == "") {
		f.do = "check this destination in the settings, and the receiver's log"
	}
	p.timed("event", f, start)
}
