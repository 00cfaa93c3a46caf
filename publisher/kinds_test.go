package publisher_test

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/apex"
	"scomconnector/publisher/publishertest"
)

// hook starts a simulated webhook.
func hook(t testing.TB, h publishertest.Webhook) *publishertest.Receiver {
	t.Helper()
	l, err := publishertest.ListenWebhook("127.0.0.1:0", h)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

func toHook(l *publishertest.Receiver, w publisher.Webhook) publisher.Config {
	cfg := to(l)
	cfg.Endpoints[0].Name, cfg.Kind = "hook", w
	return cfg
}

func TestAWebhookGetsItsBodyAndHeaders(t *testing.T) {
	key := map[string]string{"X-Key": "a secret key"}
	for _, c := range []struct {
		body     publisher.BodyFormat
		wrap     string
		expects  string
		requests int
	}{
		{"", "", "list", 1},
		{publisher.BodyList, "", "list", 1},
		{publisher.BodyObject, "", "object", 20},
		{publisher.BodyWrapped, "", "events", 1},
		{publisher.BodyWrapped, `my "alerts"`, `my "alerts"`, 1},
	} {
		l := hook(t, publishertest.Webhook{Body: c.expects, Headers: key, SuccessStatus: http.StatusAccepted})
		d := destination(t, toHook(l, publisher.Webhook{Body: c.body, ListName: c.wrap, Headers: key}))
		check(t, d.Publish(t.Context(), events(20), noOptions), 20, 0, 0)
		if got := l.Counts(); got.Requests != c.requests || got.Events != 20 || l.IDCount() != 20 {
			t.Errorf("%s: got %+v, want 20 events in %d requests", c.expects, got, c.requests)
		}
	}
}

// One bad event stops no other, whether they travel together or alone.
func TestAWebhookRefusesOneEvent(t *testing.T) {
	for _, body := range []publisher.BodyFormat{publisher.BodyList, publisher.BodyObject} {
		l := hook(t, publishertest.Webhook{Body: string(body)})
		l.SetFaults(refuse(7))
		d := destination(t, toHook(l, publisher.Webhook{Body: body}))
		got := d.Publish(t.Context(), events(50), noOptions)
		check(t, got, 49, 1, 0)
		if r := got.Rejections[0]; r.Index != 7 || !strings.HasPrefix(r.Summary, "destination hook rejects it") ||
			!strings.Contains(r.ResponseText, "cannot be mapped") {
			t.Errorf("%s: got %+v", body, r)
		}
	}
}

func TestWhatAWebhookAccepts(t *testing.T) {
	const login = `<html><form method="post"><input name="p" type="password"></form></html>`
	for _, c := range []struct {
		name              string
		status            int
		body, contentType string
		accept            []int
		want              int
	}{
		{"any 2xx", 207, "whatever", "text/plain", nil, 1},
		{"a page that thanks", 200, "<html>Thank you</html>", "text/html", nil, 0},
		{"a page that Accept allows", 200, "<html>Thank you</html>", "text/html", []int{200}, 1},
		{"part of a page", 200, "Sorry<br>back soon", "text/html", nil, 0},
		{"a word labelled as a page", 200, "ok", "text/html", nil, 1},
		{"a number", 200, "1", "text/html", nil, 1},
		{"a receipt in XML", 200, "<result><title>stored</title></result>", "application/xml", nil, 1},
		{"no success", 200, `{"success":false}`, "application/json", nil, 0},
		{"not ok", 200, `{"ok":false,"error":"invalid_auth"}`, "text/html", nil, 0},
		{"not ok, which Accept allows", 200, `{"ok":false}`, "application/json", []int{200}, 1},
		{"an echo of the event", 200, `{"ok":true,"event":{"ok":false}}`, "application/json", nil, 1},
		{"a page to log on", 200, login, "text/html", nil, 0},
		{"a firewall's page", 200, publishertest.FirewallBlocks("", 200).Body, "text/html", nil, 0},
		{"not among those that count", 200, "ok", "text/plain", []int{202}, 0},
		{"a conflict that counts", 409, "known already", "text/plain", []int{200, 409}, 1},
		{"a redirect", 302, "", "text/plain", nil, 0},
	} {
		l := hook(t, publishertest.Webhook{})
		l.SetFaults(publishertest.Faults{Status: c.status, Body: c.body, ContentType: c.contentType})
		got := destination(t, toHook(l, publisher.Webhook{SuccessStatuses: c.accept})).Publish(t.Context(), events(1), noOptions)
		if accepted, _, _ := count(got); accepted != c.want {
			t.Errorf("%s: accepted %d, want %d (%v)", c.name, accepted, c.want, got.Err)
		}
		if got.Err != nil && c.status == 200 && c.accept == nil && got.Err.Cause != alert.CauseNoReceipt {
			t.Errorf("%s: got the cause %q", c.name, got.Err.Cause)
		}
		if got.Err != nil && (strings.Contains(got.Err.Error(), "LAM") || got.Err.Cause != got.Err.Cause.ForNonLAM()) {
			t.Errorf("%s: speaks of a LAM: %v; %s", c.name, got.Err, got.Err.Cause)
		}
	}
}

func TestAWebhookRefusesWithAnErrorMember(t *testing.T) {
	const sent = `{"name":"Disk full","status":"error","error":"no space"}`
	l := hook(t, publishertest.Webhook{Body: "object"})
	for answer, isRefusal := range map[string]bool{
		`{"Error":{"ErrorCode":"TicketCreate.AuthFail"}}`:                      true,
		`{"errcode":93000,"errmsg":"invalid webhook"}`:                         true,
		`{"result":"failure"}`:                                                 true,
		`{"status":"error"}`:                                                   true,
		`{"Status":"FAILED","name":"Disk full"}`:                               true,
		`{"status":false}`:                                                     true,
		`{"errors":[` + strings.Repeat(`"invalid",`, 9000) + `1]}`:             true,
		`{"took":NaN,"success":false}`:                                         true,
		`{"status":"ok","errors":["no such queue"]}`:                           true,
		`{"error":true}`:                                                       true,
		`{"error":null,"errors":["no such queue"]}`:                            true,
		`{"errorMessage":"Task timed out"}`:                                    true,
		`[1,{"id":1},{"error_code":"E17"}]`:                                    true,
		`{"errors":true,"items":[` + strings.Repeat(`{"id":1},`, 9000) + `1]}`: true,

		`{"error":null,"errors":[],"err":"","errno":0,"hasErrors":false}`:     false,
		`{"error":{"code":0,"message":""}}`:                                   false,
		`{"errcode":0,"errmsg":"已发送"}`:                                        false,
		`{"errorCode":"000000"}`:                                              false,
		`{"error":"none","error_code":200}`:                                   false,
		`{"errorMessage":"OK"}`:                                               false,
		`{"status":"ok","result":{"error":"no space","status":"error"}}`:      false,
		`{"id":7,"severity":"Error","state":"error","error_url":"/errors/7"}`: false,
		`{"id":7,"name":"Disk full","status":"error","error":"no space"}`:     false,
		`{"status":"success","errorMessage":"No errors"}`:                     false,
		`{"ok":true,"errmsg":"Ticket created"}`:                               false,
		`{"error":"No errors"}`:                                               false,
		`"error"`:                                                             false,
	} {
		l.SetFaults(publishertest.Faults{Status: 200, Body: answer})
		for _, accept := range [][]int{nil, {200}} {
			d := destination(t, toHook(l, publisher.Webhook{Body: publisher.BodyObject, SuccessStatuses: accept}))
			got := d.Publish(t.Context(), []alert.Event{{Body: []byte(sent)}}, noOptions)
			if refused := got.Results[0] != alert.EventAccepted; refused != (isRefusal && accept == nil) {
				t.Errorf("%.80s with Accept %v: refused is %t (%v)", answer, accept, refused, got.Err)
			}
		}
	}
}

func TestTheFirstResponsesOfABatchAreQuoted(t *testing.T) {
	l := hook(t, publishertest.Webhook{Body: "object"})
	l.SetFaults(publishertest.Faults{Status: 200, Body: `{"ticket":4711,"key":"0123-4567-89ab","text":"` + strings.Repeat("x", 9000) + `"}`})
	d := destination(t, toHook(l, publisher.Webhook{Body: publisher.BodyObject, Headers: map[string]string{"X-Key": "0123-4567-89ab"}}))
	got := d.Publish(t.Context(), events(11), noOptions)
	check(t, got, 11, 0, 0)
	if tenth := got.Receipt(9); !strings.HasPrefix(tenth, `{"ticket":4711,"key":"***"`) || len(tenth) > 130 || got.Receipt(10) != "" {
		t.Errorf("got %q", got.Receipts)
	}
}

// The status is all that a webhook has to say: the same events would be refused nowhere, and repeated for ever.
func TestAWebhooksAnswerMayBreakOff(t *testing.T) {
	l := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Length", "100")
		io.WriteString(w, "fewer")
	}))
	defer l.Close()
	cfg := publisher.Config{Endpoints: []publisher.EndpointConfig{{URL: l.URL}}, Kind: publisher.Webhook{}}
	check(t, destination(t, cfg).Publish(t.Context(), events(2), noOptions), 2, 0, 0)
}

// A receiver repeats the key that it refuses, with or without the word before it.
func TestAWebhooksSecretsAreNotShown(t *testing.T) {
	l := hook(t, publishertest.Webhook{Headers: map[string]string{"Authorization": "other"}})
	d := destination(t, toHook(l, publisher.Webhook{Headers: map[string]string{"Authorization": "GenieKey 0123-4567-89ab"}}))
	got := d.Publish(t.Context(), events(1), noOptions)
	check(t, got, 0, 0, 1)
	if !strings.Contains(got.Err.ResponseText, "wrong Authorization") || strings.Contains(got.Err.Error()+got.Err.ResponseText, "0123") {
		t.Errorf("got %s (%s)", got.Err.ResponseText, got.Err)
	}
}

// faultOfTest is nil if publisher.Test finds nothing wrong.
func faultOfTest(t *testing.T, cfg publisher.Config) error {
	got, err := publisher.Test(t.Context(), cfg)
	if got.Outage != nil {
		return got.Outage
	}
	return err
}

func TestHeadersThatCannotBeSentAreRefused(t *testing.T) {
	for name, value := range map[string]string{"X Key": "a", "X-Key": "a\r\nB: c", "content-length": "5", "Host": "other"} {
		cfg := publisher.Config{
			Kind:      publisher.Webhook{Headers: map[string]string{name: value}},
			Endpoints: []publisher.EndpointConfig{{URL: "http://127.0.0.1:1"}},
		}
		if _, err := publisher.New(cfg, hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry())); err == nil || strings.Contains(err.Error(), value) && len(value) > 1 && value != "other" {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// apexEvent is event in the form of APEX AIOps.
func apexEvent(i int) alert.Event {
	e := event(i, 0)
	e.Body = []byte(`{"source":"sql01","check":"Disk","severity":"major","description":"Disk is low","deduplication_key":"MG::` + e.ID.String() +
		`","tags":{"scomAlertId":"` + e.ID.String() + `","resolutionState":"0"}}`)
	return e
}

func TestApexTakesEventsWithItsKey(t *testing.T) {
	mayWrite := true
	l, err := publishertest.ListenApex("127.0.0.1:0", publishertest.Apex{Key: "a very secret key", MayWrite: func() bool { return mayWrite }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	with := func(key string) publisher.Config {
		cfg := to(l)
		cfg.Kind = apex.Kind{Key: key}
		return cfg
	}
	batch := []alert.Event{apexEvent(1), apexEvent(2), apexEvent(3)}
	d := destination(t, with("a very secret key"))
	check(t, d.Publish(t.Context(), batch, noOptions), 3, 0, 0)
	batch[1].Body = []byte(strings.Replace(string(batch[1].Body), "major", "terrible", 1))
	got := d.Publish(t.Context(), batch, noOptions)
	check(t, got, 2, 1, 0)
	if !strings.Contains(got.Rejections[0].ResponseText, "terrible") {
		t.Errorf("got %+v", got.Rejections)
	}

	wrong := destination(t, with("another key")).Publish(t.Context(), batch[:1], noOptions)
	mayWrite = false
	silent := d.Publish(t.Context(), batch[:1], noOptions)
	for _, c := range []struct {
		d     alert.Delivery
		what  string
		cause alert.Cause
	}{{wrong, "does not accept the API key", apex.CauseKey}, {silent, "the API key may not send events", apex.CausePermission}} {
		check(t, c.d, 0, 0, 1)
		if !strings.Contains(c.d.Err.Summary, c.what) || c.d.Err.Cause != c.cause {
			t.Errorf("got %s; %s", c.d.Err.Summary, c.d.Err.Cause)
		}
	}
	if !slices.Contains([]int{401, 404}, wrong.Err.Status) {
		t.Errorf("got status %d", wrong.Err.Status)
	}
}

// A webhook is reached as a LAM is: with its own CA, our certificate, Basic, and through a proxy.
func TestAWebhookIsReachedByEveryWay(t *testing.T) {
	dir := t.TempDir()
	ca := must(publishertest.NewCA("CA"))
	conf := server(must(ca.Issue(publishertest.LeafOptions{})))
	conf.ClientAuth, conf.ClientCAs = tls.RequireAndVerifyClientCert, publishertest.ClientCAs(ca)
	l := hook(t, publishertest.Webhook{TLS: conf, User: "scott", Password: "tiger"})
	proxy := must(publishertest.ListenProxy("127.0.0.1:0", "", ""))
	defer proxy.Close()
	ours := must(ca.Issue(publishertest.LeafOptions{Client: true}))
	caFile, certFile := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "our.pem")
	write(t, caFile, ca.PEM())
	write(t, certFile, slices.Concat(ours.CertPEM, ours.KeyPEM))

	cfg := toHook(l, publisher.Webhook{})
	cfg.Endpoints[0] = publisher.EndpointConfig{Name: "hook", URL: l.URL(), PublicKeyFile: caFile, ClientCertFile: certFile, ClientKeyFile: certFile,
		Username: "scott", Password: "tiger", ProxyURL: proxy.Addr()}
	check(t, destination(t, cfg).Publish(t.Context(), events(3), noOptions), 3, 0, 0)
	if n := len(proxy.Requests()); n != 1 {
		t.Errorf("%d connections through the proxy, want one", n)
	}

	for _, c := range []struct {
		change func(*publisher.EndpointConfig)
		cause  alert.Cause
	}{
		{func(to *publisher.EndpointConfig) { to.PublicKeyFile = "" }, alert.CauseEndpointUnknownAuthority},
		{func(to *publisher.EndpointConfig) { to.ClientCertFile, to.ClientKeyFile = "", "" }, alert.CauseEndpointNeedsClientCert},
		{func(to *publisher.EndpointConfig) { to.Password = "lion" }, alert.CauseEndpointAccess},
		{func(to *publisher.EndpointConfig) { to.ProxyURL = "127.0.0.1:1" }, alert.CauseEndpointPortClosed},
	} {
		wrong := cfg
		wrong.Endpoints = slices.Clone(cfg.Endpoints)
		c.change(&wrong.Endpoints[0])
		got := destination(t, wrong).Publish(t.Context(), events(1), noOptions)
		check(t, got, 0, 0, 1)
		// The server's close may reset the connection before its TLS alert is read.
		reset := c.cause == alert.CauseEndpointNeedsClientCert && got.Err != nil && got.Err.Cause == alert.CauseEndpointMayNeedClientCert.ForNonLAM()
		if got.Err != nil && got.Err.Cause != c.cause.ForNonLAM() && !reset {
			t.Errorf("got %v; %s, want %s", got.Err, got.Err.Cause, c.cause)
		}
	}
}

func TestAnErrorWithoutMarkupIsNoPage(t *testing.T) {
	l := hook(t, publishertest.Webhook{})
	l.SetFaults(publishertest.Faults{Status: 403, Body: "invalid_token", ContentType: "text/html"})
	got := destination(t, toHook(l, publisher.Webhook{})).Publish(t.Context(), events(1), noOptions)
	if want := alert.CauseEndpointAccess.ForNonLAM(); got.Err == nil || got.Err.Cause != want {
		t.Errorf("got %v, want the advice %q", got.Err, want)
	}
}

// For a LAM and for APEX AIOps, 404 is a wrong path even for a precaution, and 429 is flow control as for a webhook.
func TestWhatMoogsoftMeansBy404And429(t *testing.T) {
	for _, kind := range []publisher.Kind{nil, apex.Kind{Key: "key"}} {
		l := lam(t, publishertest.Options{})
		cfg, batch := to(l), events(1)
		cfg.Kind, batch[0].Precaution = kind, true
		d := destination(t, cfg)
		l.SetFaults(publishertest.Faults{Status: 429})
		got := d.Publish(t.Context(), batch, withTest)
		if got.Err == nil || !got.Err.RateLimited || l.Counts().Requests != 1 || d.Status()[0].State == "failing" {
			t.Errorf("%T: got %+v after %d requests, want a rate limit after one", kind, got.Err, l.Counts().Requests)
		}
		l.SetFaults(publishertest.Faults{Status: 404})
		check(t, d.Publish(t.Context(), batch, withTest), 0, 0, 1)
	}
}

func TestThePasswordInABasicHeaderIsNotShown(t *testing.T) {
	kind := publisher.Webhook{Headers: map[string]string{"Authorization": "Basic c2NvbTpodW50ZXIy"}}
	cfg := publisher.Config{Kind: kind, Endpoints: []publisher.EndpointConfig{{URL: "http://receiver/"}}}
	d := servedBy(t, cfg, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		http.Error(w, "wrong: "+password, http.StatusForbidden)
	}))
	if got := d.Publish(t.Context(), events(1), noOptions).Err; got == nil || got.ResponseText != "wrong: ***" {
		t.Errorf("got %v, want the password hidden", got)
	}
}

// Listing a permanent or repeatable redirect in Accept would lose every alert.
func TestOnlyARedirectThatMayFollowSuccessSuggestsAccept(t *testing.T) {
	for status, want := range map[int]bool{301: false, 302: true, 303: true, 307: false, 308: false} {
		for _, accept := range [][]int{nil, {200}} {
			receiver := hook(t, publishertest.Webhook{})
			receiver.SetFaults(publishertest.Faults{Status: status})
			webhook := destination(t, toHook(receiver, publisher.Webhook{SuccessStatuses: accept}))
			got := webhook.Publish(t.Context(), events(1), noOptions)
			if got.Err == nil {
				t.Fatalf("%d with Accept %v: the event was accepted", status, accept)
			}
			if advice := got.Err.Cause.Remedy(); strings.Contains(advice, "Accept") != want || !strings.Contains(advice, "Url") {
				t.Errorf("%d with Accept %v: got the advice %q", status, accept, advice)
			}
		}
	}
}
