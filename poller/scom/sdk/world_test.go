package sdk_test

import (
	"net/http/httptest"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/test/logbuf"
)

// world is a management group behind the stand-in's SDK, a gateway with the real scomsdk.exe, and the
// client that also speaks to web consoles.
type world struct {
	t       testing.TB
	group   *scomtest.Group
	service *sdktest.Service
	gateway *sdk.Gateway
	server  *httptest.Server
	client  *scom.Client
	log     *logbuf.Buffer
}

// password has what breaks careless quoting, on its way to SCOM and in logs.
const password = "pä:ss \"\\wörd€ 日本"

type options struct {
	scom   scomtest.Options
	sdk    func(*sdk.Config)
	client func(*scom.Config)
	hurry  time.Duration
}

func newWorld(t testing.TB, o options) *world {
	t.Helper()
	built := sdktest.Build(t)
	if o.scom.Accounts == nil {
		o.scom.Accounts = []scomtest.Account{{User: `CONTOSO\svc`, Password: password}}
	}
	w := &world{t: t, group: scomtest.New(o.scom), log: &logbuf.Buffer{}}
	w.service = sdktest.Serve(t, w.group)
	log := hclog.New(&hclog.LoggerOptions{Output: w.log, Level: hclog.Trace})
	cfg := sdk.Config{Server: w.service.Host, Folder: built.Folder, BridgeCommand: built.BridgeCommand, Log: log}
	if o.sdk != nil {
		o.sdk(&cfg)
	}
	w.gateway = sdk.New(cfg)
	if o.hurry > 0 {
		w.gateway.Hurry(o.hurry)
	}
	t.Cleanup(func() { _ = w.gateway.Close() })
	w.server = httptest.NewServer(w.gateway)
	t.Cleanup(w.server.Close)
	w.client = w.newClient(password, o.client)
	return w
}

func (w *world) newClient(password string, change func(*scom.Config)) *scom.Client {
	w.t.Helper()
	cfg := scom.Config{Consoles: []scom.Console{{Name: "gateway", URL: w.server.URL + "/OperationsManager", Domain: "CONTOSO", User: "svc", Password: password}}}
	if change != nil {
		change(&cfg)
	}
	client, err := scom.New(cfg, hclog.New(&hclog.LoggerOptions{Output: w.log, Level: hclog.Trace}))
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(client.Close)
	return client
}

// poll reads everything that q asks for.
func (w *world) poll(q alert.Query) (map[string]alert.Alert, error) {
	rows := map[string]alert.Alert{}
	_, err := w.client.Poll(w.t.Context(), q, func(r alert.Row) error {
		if r.Err != nil {
			return r.Err
		}
		rows[r.ID.String()] = *r.Alert
		return nil
	})
	return rows, err
}

func (w *world) wantOpenAlerts(want int) {
	w.t.Helper()
	if got, err := w.poll(alert.Query{Open: true}); err != nil || len(got) != want {
		w.t.Fatalf("got %d open alerts and %v, want %d\n%s", len(got), err, want, w.log)
	}
}

func (w *world) wantBadLogOns(want int) {
	w.t.Helper()
	if got := w.group.BadLogons(`CONTOSO\svc`); got != want {
		w.t.Errorf("got %d bad log-ons, want %d\n%s", got, want, w.log)
	}
}
