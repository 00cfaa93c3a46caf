package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/redact"
	"scomconnector/publisher"
)

// destinationParts returns a part for each LAM (Moogsoft's HTTP receiver) and for each other
// destination, and the jobs that check them.
func (run *checkRun) destinationParts(ctx context.Context) (parts []*reportPart, jobs []func()) {
	if run.cluster == nil {
		p := run.newPart("lam", "")
		p.add("", notTried("%s", run.noClusterReason))
		if run.opt.Moogsoft != nil { // fail, since exit code 0 would suggest that arrival was verified
			p.add(partGraze, failed("no event can be posted from here",
				"run this on the Primary or the Secondary, with usable settings"))
		}
		return []*reportPart{p}, nil
	}

	var checker *arrivalChecker
	if run.opt.Moogsoft != nil {
		p := run.newPart(partGraze, run.opt.Moogsoft.Graze.URL.Host)
		checker = p.openGraze(ctx)
		parts = append(parts, p)
	}

	for _, dest := range run.cluster.AllDestinations() {
		if run.onlyDestination != "" && dest.Name != run.onlyDestination {
			continue
		}
		cfg, err := run.cluster.PublisherConfig(dest)
		if err != nil {
			p := run.newPart("destination", dest.Name)
			if dest.Type == settings.TypeLAM {
				p.kind = "lam"
			}
			p.add("", notTried("%v", err))
			parts = append(parts, p)
			continue
		}

		cfg.Lockout = run.lockout
		if dest.Type != settings.TypeLAM {
			p := run.newPart("destination", dest.Name)
			parts = append(parts, p)
			jobs = append(jobs, func() { p.checkDestination(ctx, dest, cfg) })
			continue
		}
		for _, endpoint := range cfg.Endpoints {
			p := run.newPart("lam", endpoint.Name)
			p.redundancyGroup = "lam " + dest.Name
			singleLAM := cfg
			singleLAM.Endpoints = []publisher.EndpointConfig{endpoint}
			parts = append(parts, p)
			jobs = append(jobs, func() { p.checkLAM(ctx, singleLAM, checker) })
		}
	}
	return parts, jobs
}

// checkLAM checks the only LAM in cfg. checker is nil without --moogsoft.
func (p *reportPart) checkLAM(ctx context.Context, cfg publisher.Config, checker *arrivalChecker) {
	endpoint := cfg.Endpoints[0]
	p.reportProgress("connection")
	laterSteps := []string{"path", "clock", "event", "size"}
	target, err := url.Parse(endpoint.URL)
	if err != nil {
		p.add("name", failed("the address is not a URL", "correct MoogUrl"))
		p.skip("the connection failed", laterSteps...)
		return
	}
	tlsConfig, err := publisher.TLSConfig(cfg)
	if err != nil {
		p.add("tls", failed(err.Error(), "correct MoogPublicKey, ClientCertFile or ClientKeyFile"))
		p.skip("the connection failed", laterSteps...)
		return
	}

	target.User = nil
	r := route{
		target:        target,
		tls:           tlsConfig,
		proxy:         proxyOf(endpoint),
		plainHTTPRisk: "events and token are sent unencrypted",
	}
	if !p.checkConnection(ctx, r) {
		p.skip("the connection failed", laterSteps...)
		return
	}

	p.reportProgress("GET")
	p.checkGet(ctx, r, cfg.Secrets(), endpoint.Username != "" || strings.Contains(endpoint.URL, "@"))
	if !p.run.opt.ProbeEvent {
		p.checkLAMLogOn(ctx, cfg)
		p.add("event", notTried("no event was posted: --probe-lam posts an event marked as a test"))
		p.add("size",
			notTried("requests of %s (MaxPayloadSizeInMB) are untested: --probe-lam posts a test event of that size",
				human.Size(cfg.MaxPayloadBytes)))
		return
	}

	p.reportProgress("test events")
	if checker != nil && checker.graze == nil {
		p.skip("nothing was posted, since it could not be read back", "event", "arrival")
		return
	}
	lam, err := publisher.New(cfg, hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry(), cfg.Name))
	if err != nil {
		p.add("event", failed(err.Error(), "correct the LAM in the settings"))
		return
	}
	defer lam.Close()

	if checker != nil && checker.destination == cfg.Name {
		p.checkArrival(ctx, lam, checker)
	} else {
		p.postTestEvents(ctx, lam, cfg.MaxPayloadBytes)
	}
}

// checkLAMLogOn posts an empty list of events, because a GET tests neither the password nor the
// token.
func (p *reportPart) checkLAMLogOn(ctx context.Context, cfg publisher.Config) {
	if p.run.opt.NoLogOn {
		p.skip("the secret may be outdated", "log-on")
		return
	}
	p.reportProgress("log-on")
	start := time.Now()
	logOn, _ := testCredentials(ctx, cfg)
	p.addTimed("log-on", logOn, start)
}

// proxyOf returns the URL of the endpoint's proxy, or nil if the endpoint is reached directly.
func proxyOf(endpoint publisher.EndpointConfig) *url.URL {
	switch {
	case endpoint.ProxyURL == "":
		return nil
	case endpoint.ProxyUsername == "":
		return &url.URL{Scheme: "http", Host: endpoint.ProxyURL}
	}
	return &url.URL{
		Scheme: "http",
		Host:   endpoint.ProxyURL,
		User:   url.UserPassword(endpoint.ProxyUsername, endpoint.ProxyPassword),
	}
}

// maxPageBytes limits how much of the response to a GET is read.
const maxPageBytes = 64 << 10

// checkGet sends a GET without credentials, to check the LAM's path and clock. A LAM is made for
// POST, so this proves little.
func (p *reportPart) checkGet(ctx context.Context, r route, secrets redact.Set, hasUser bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()

	transport := &http.Transport{DialContext: p.run.opt.Dial, TLSClientConfig: r.tls.Clone(), DisableKeepAlives: true}
	netfault.UseProxy(transport, r.proxy)
	defer transport.CloseIdleConnections()
	var lacksClientCert atomic.Bool // the server requested a client certificate, and none was available
	transport.TLSClientConfig.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		cert, err := r.tls.GetClientCertificate(request)
		lacksClientCert.Store(err == nil && len(cert.Certificate) == 0)
		return cert, err
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.target.String(), nil)
	if err != nil {
		p.add("path", failed(err.Error(), "correct MoogUrl"))
		return
	}
	req.Header.Set("User-Agent", "scomconnector doctor")
	start := time.Now()
	res, err := netfault.RoundTrip(p.guardedTransport(r, transport), req)
	if err != nil {
		summary, remedy := publisher.ExplainError(err)
		f := failed("GET got no response: it "+summary, cmp.Or(remedy, alert.CauseEndpointServerError.Remedy()))
		if netfault.IsProxyLoginRejected(err) {
			f = p.evaluateProxyError(r, err)
		}
		p.add("path", f)
		p.skip("there was no response", "clock")
		return
	}
	defer res.Body.Close()

	body, _ := io.ReadAll(io.LimitReader(res.Body, maxPageBytes)) // a partial body is enough
	elapsed := time.Since(start)
	isHTML := strings.Contains(strings.ToLower(res.Header.Get("Content-Type")), "html") ||
		strings.HasPrefix(strings.TrimSpace(string(body)), "<")
	redirect := "elsewhere"
	if u, err := res.Location(); err == nil {
		redirect = secrets.Hide(u.Host + u.Path) // omit the query, which may hold a key
	}
	f := evaluateGet(res.StatusCode, isHTML, redirect, hasUser)
	if lacksClientCert.Load() && isHTML && netfault.MayDemandClientCert(res.StatusCode) {
		f = warned(fmt.Sprintf("it asks for a TLS client certificate, and then rejects a GET (HTTP %d)", res.StatusCode),
			alert.CauseEndpointMayNeedClientCert.Remedy())
	}
	p.addTimed("path", f, start)

	date, err := http.ParseTime(res.Header.Get("Date"))
	if err != nil {
		p.add("clock", notTried("the responses have no Date header"))
		return
	}
	p.add("clock", evaluateClock(date.Add(time.Second/2).Sub(start), time.Second+elapsed, true))
}

// postTestEvents posts two test events to a LAM: a small one, and one that fills a request to the
// configured limit.
func (p *reportPart) postTestEvents(ctx context.Context, lam *publisher.Destination, maxPayloadBytes int) {
	start := time.Now()
	small := lam.Publish(ctx, []alert.Event{p.run.testEvent(0)}, alert.PublishOptions{})
	f := evaluateDelivery(small)
	p.addTimed("event", f, start)
	if small.Results[0] != alert.EventAccepted {
		p.skip("the small test event was not accepted", "size")
		return
	}
	p.add("arrival",
		notTried("a LAM may accept an event and then drop it: doctor --probe-lam --moogsoft URL reads one back"))

	start = time.Now()
	maxEventBytes := lam.Capacity() - 1
	large := lam.Publish(ctx, []alert.Event{p.run.testEvent(maxEventBytes)}, alert.PublishOptions{})
	p.addTimed("size", evaluateSize(large, uint64(maxPayloadBytes)), start)
}

func evaluateDelivery(delivery alert.Delivery) finding {
	switch delivery.Results[0] {
	case alert.EventAccepted:
		return passed("it accepted a test event")
	case alert.EventRejected:
		rejection := delivery.Rejections[0]
		if rejection.Status == 0 {
			return failed(human.Join(": ", rejection.Summary, rejection.ResponseText), rejection.Remedy)
		}
		return failed(fmt.Sprintf("it rejected a test event (HTTP %d): %s", rejection.Status, rejection.ResponseText),
			"check the token (AuthTokenCode), MoogUrl, and the LAM's log")
	}

	if delivery.Err != nil && delivery.Err.RateLimited {
		return evaluateRateLimit(delivery.Err)
	}
	remedy := "check the LAM in the settings, and its log"
	if delivery.Err != nil && delivery.Err.Cause != "" {
		remedy = delivery.Err.Cause.Remedy() // the same as on the status page
	}
	return failed(outageText(delivery), remedy)
}

func outageText(d alert.Delivery) string {
	if d.Err == nil || d.Err.Err == nil {
		return "it accepted nothing"
	}
	return d.Err.Err.Error()
}

func evaluateSize(delivery alert.Delivery, requestBytes uint64) finding {
	if delivery.Results[0] == alert.EventAccepted {
		return passed("it accepts requests of %s (MaxPayloadSizeInMB)", human.Size(requestBytes))
	}

	status := 0
	switch {
	case delivery.Err != nil && delivery.Err.RateLimited:
		return evaluateRateLimit(delivery.Err)
	case len(delivery.Rejections) > 0:
		status = delivery.Rejections[0].Status
	case delivery.Err != nil:
		status = delivery.Err.Status
	}

	observed := fmt.Sprintf("it rejects a request of %s", human.Size(requestBytes))
	if status != 0 {
		observed += fmt.Sprintf(" (HTTP %d)", status)
	} else if delivery.Err != nil {
		observed += ": " + outageText(delivery)
	}
	return warned(observed, alert.CauseEndpointSizeLimit.Remedy()+"; until then batches are halved")
}

func testDescription(node string) string {
	return "Test by scomconnector doctor on " + node + ": no action is needed."
}

// testEvent returns a clear that matches no alert, and describes itself as a test. If size is
// larger than the event, it is padded to that many bytes.
func (run *checkRun) testEvent(size int) alert.Event {
	signature := "scomconnector::" + run.node.NodeID + "::doctor-test"
	event := map[string]any{
		"signature":      signature,
		"external_id":    signature,
		"source":         run.node.NodeID,
		"source_id":      run.node.NodeID,
		"manager":        "SCOM",
		"agent":          "scomconnector",
		"agent_location": "doctor",
		"class":          "connector",
		"type":           "connector",
		"severity":       0,
		"agent_time":     time.Now().Unix(),
		"description":    testDescription(run.node.NodeID),
		"custom_info":    map[string]any{"test": true, "padding": ""},
	}
	body := mustJSON(event)
	if fill := size - len(body); fill > 0 {
		event["custom_info"] = map[string]any{"test": true, "padding": strings.Repeat("x", fill)}
		body = mustJSON(event)
	}
	return alert.Event{Kind: alert.KindProbe, Body: body}
}

func mustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // callers pass only plain data
	}
	return b
}
