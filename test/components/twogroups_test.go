package components

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// freePorts is the first of n free ports in a row. They are below those that the system hands out, so that nobody takes them meanwhile.
func freePorts(t *testing.T, n int) int {
	for range 100 {
		first, free := 20000+rand.IntN(10000), 0
		for port := first; port < first+n; port++ {
			if ln, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port)); err == nil {
				ln.Close()
				free++
			}
		}
		if free == n {
			return first
		}
	}
	t.Fatal("no free ports")
	return 0
}

// namedConnector is three running nodes that init has made for a SCOM 2019 of their own. It returns their entries of CONNECTORS.
func namedConnector(t *testing.T, name string, port int, lam *publishertest.Receiver, lamURL string) (p *rig.Testbed, entries []string) {
	p = &rig.Testbed{T: t, Dir: t.TempDir(), Group: scomtest.New(scomtest.Options{Version: "2019UR1", Seed: uint64(port)}), Receiver: lam}
	scom := rig.Listen(t)
	p.Console = p.Group.Console(scomtest.ConsoleOptions{})
	p.Console.Serve(scom)
	t.Cleanup(p.Console.Close)
	t.Cleanup(p.Close)
	p.RunCommand("init", "--no-https", "--name", name, "--port", strconv.Itoa(port),
		"--primary", "127.0.0.1", "--secondary", "127.0.0.1", "--witness", "127.0.0.1",
		"--scom", scom.Addr().String(), "--scom-user", `CONTOSO\svc-moogsoft`, "--lam", lamURL, "--out", p.Path("nodes"))
	for i, id := range []string{"primary", "secondary", "witness"} {
		pr := &rig.Process{Testbed: p, ID: id, Dir: p.Path("nodes", id), URL: fmt.Sprintf("http://127.0.0.1:%d", port+2*i)}
		p.Procs = append(p.Procs, pr)
		if id != "witness" {
			url := `"Url": "http://` + scom.Addr().String() + `/OperationsManager", "Priority"`
			p.EditFile(filepath.Join(pr.Dir, "SCOMConnectorConfig.json"), `"Priority"`, url)
			p.WriteFile(filepath.Join(pr.Dir, "scom-password"), "simulated\n")
		}
		pr.Start()
		entries = append(entries, fmt.Sprintf(`{address: %q, token: %q}`, pr.URL, pr.Token("callback-token")))
	}
	return p, entries
}

// SCOM 2019 names no management group, so both are named after the same host: nothing in an alert but its address tells them apart.
func TestTwoConnectorsBehindOneMoobot_Slow(t *testing.T) {
	rig.ParallelLong(t)
	lam, ln, port := publishertest.New(publishertest.Options{}), rig.Listen(t), freePorts(t, 12)
	lam.Serve(ln)
	t.Cleanup(lam.Close)
	emea, emeaEntries := namedConnector(t, "emea", port, lam, "http://"+ln.Addr().String()+"/events/scom")
	amer, amerEntries := namedConnector(t, "amer", port+6, lam, "http://"+ln.Addr().String()+"/events/scom")
	m := load(t, moobot(t, "CONNECTORS", "["+strings.Join(append(amerEntries, emeaEntries...), ", ")+"]"))

	raised := map[*rig.Testbed][]string{}
	for _, p := range []*rig.Testbed{emea, amer} {
		p.AwaitAssembled()
		for i := range 3 {
			raised[p] = append(raised[p], p.Group.Raise(rig.NewAlert(fmt.Sprint("alert ", i))))
		}
		rig.Await(t, "the alerts are delivered", time.Minute, func() bool {
			return !slices.ContainsFunc(raised[p], func(id string) bool { _, came := lam.Latest(id); return !came })
		})
	}
	closeInMoogsoft := func(id string) *moogAlert {
		e, _ := lam.Latest(id)
		var event struct {
			Info json.RawMessage `json:"custom_info"`
		}
		m.must(json.Unmarshal(e.Body, &event))
		return m.close(m.raise(id, string(event.Info)))
	}
	awaitClosed := func(p *rig.Testbed, id string) {
		t.Helper()
		rig.Await(t, "the close reaches its SCOM", 2*time.Minute, func() bool {
			m.runJob()
			a, _ := p.Group.Get(id)
			return a.ResolutionState == scomtest.Closed
		})
	}

	m.must(emea.Procs[0].Stop())
	for _, p := range []*rig.Testbed{emea, amer} {
		closeInMoogsoft(raised[p][0])
		awaitClosed(p, raised[p][0])
	}

	emea.Procs[1].Kill()
	emea.Procs[2].Kill()
	delayed := closeInMoogsoft(raised[emea][1])
	m.expect(delayed, "waiting")
	closeInMoogsoft(raised[amer][1])
	awaitClosed(amer, raised[amer][1])
	emea.Procs[1].Start()
	emea.Procs[2].Start()
	awaitClosed(emea, raised[emea][1])
	rig.Await(t, "the moobot knows it", time.Minute, func() bool {
		m.runJob()
		return delayed.info["closedAtSource"] == "successful"
	})

	for p, other := range map[*rig.Testbed]*rig.Testbed{emea: amer, amer: emea} {
		_, outbox, err := p.Procs[1].Get("/api/v1/outbox")
		m.must(err)
		for _, id := range raised[other] {
			if strings.Contains(outbox, id) {
				t.Errorf("a connector has accepted the close of the other's alert %s: %s", id, outbox)
			}
		}
		if a, _ := p.Group.Get(raised[p][2]); a.ResolutionState == scomtest.Closed || !strings.Contains(outbox, raised[p][0]) {
			t.Errorf("an alert that nobody has closed is in state %d; the outbox is %s", a.ResolutionState, outbox)
		}
	}
}
