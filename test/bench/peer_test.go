package bench

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/rest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// peerName is the program that ours is compared with; peer/go.mod has its version.
const peerName = "Benthos 4.80.0"

// peerSettings have Benthos make the same events of the same rows, in requests of the same size. It gets each row on a line of its own, which
// it reads faster than SCOM's answer; it remembers nothing, so what was sent before a crash would be sent again.
const peerSettings = `
http: {enabled: false}
logger: {level: ERROR}
input:
  http_client:
    url: ROWS
    verb: GET
    timeout: 10m
    stream: {enabled: true, reconnect: false, scanner: {lines: {}}}
pipeline:
  processors:
    - mapping: |
        let state = if this.resolutionstate == "Closed" { 255 } else { 0 }
        root = {
          "signature": "CONTOSO-MG::" + this.id, "external_id": this.id, "source": this.principalname, "source_id": this.monitoringobjectid.or(""),
          "manager": "SCOM", "agent": "SCOM", "agent_location": "CONTOSO-MG", "class": this.category, "type": this.name,
          "severity": match {
            $state == 255 => 0
            this.severity == "Error" && this.priority == 2 => 5
            this.severity == "Error" && this.priority == 1 => 4
            this.severity == "Error" => 3
            this.severity == "Warning" => 2
            _ => 1
          },
          "description": this.name + ": " + this.description, "agent_time": this.lastmodifiedutc.ts_unix(),
          "custom_info": {
            "MoogConnector": {"ConnectorAddress": "http://127.0.0.1:8085", "Node": "n1"},
            "scom": {
              "lastModified": this.lastmodifiedutc, "resolutionState": $state, "severity": this.severity, "priority": this.priority,
              "repeatCount": this.repeatcount, "isMonitorAlert": this.ismonitoralert, "path": this.monitoringobjectpath.or(""),
              "hostRule": "principalname", "managementGroup": "CONTOSO-MG", "owner": this.owner.or(null), "ticketId": this.ticketid.or(null),
              "inMaintenance": this.monitoringobjectinmaintenancemode
            }
          }
        }
output: OUTPUT
`

// peerOutput sends to the LAMs. For several it is the peer's fastest way: each request is made once, and the same bytes go to all. A LAM
// that is slow then holds up the others, which ours must not do.
func peerOutput(lams []*publishertest.Receiver) string {
	const (
		post     = `verb: POST, headers: {Content-Type: application/json}`
		batching = `batching: {count: 500, period: 1s, processors: [{archive: {format: json_array}}, {mapping: "root.events = this"}]}`
	)
	if len(lams) == 1 {
		return fmt.Sprintf(`{http_client: {url: %q, %s, %s}}`, lams[0].URL(), post, batching)
	}
	var outputs []string
	for _, lam := range lams {
		outputs = append(outputs, fmt.Sprintf(`{http_client: {url: %q, %s}}`, lam.URL(), post))
	}
	// content() turns the request into bytes, which each output would otherwise do for itself.
	once := strings.Replace(batching, "]}", `, {mapping: "root = content()"}]}`, 1)
	return fmt.Sprintf(`{broker: {pattern: fan_out, %s, outputs: [%s]}}`, once, strings.Join(outputs, ", "))
}

// peerProgram is Benthos with what peerSettings need. Its go.mod is in the folder peer, so that nothing of it gets into our program.
const peerProgram = `package main

import (
	"context"

	_ "github.com/redpanda-data/benthos/v4/public/components/io"
	_ "github.com/redpanda-data/benthos/v4/public/components/pure"
	"github.com/redpanda-data/benthos/v4/public/service"
)

func main() { service.RunCLI(context.Background()) }
`

// buildPeer builds the peer. That needs a network the first time.
func buildPeer(b *testing.B) (program string, err error) {
	dir := b.TempDir()
	if err := os.CopyFS(dir, os.DirFS("peer")); err != nil {
		return "", err
	}
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(peerProgram), 0o600); err != nil {
		return "", err
	}
	program = filepath.Join(dir, "peer")
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-o", program, ".")
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w: %.300s", peerName, err, out)
	}
	return program, nil
}

// drainPeer has the peer deliver a backlog, as drain does with our nodes.
func drainPeer(b *testing.B, program string, alerts, destinations int) drained {
	b.Helper()
	light := publishertest.Options{Lightweight: true, ExpectedEvents: alerts}
	p := &rig.Testbed{T: b, Dir: b.TempDir(), Receiver: publishertest.New(light)}
	defer p.Close()
	p.Receiver.Serve(rig.Listen(b))
	defer p.Receiver.Close()
	lams := withLAMs(p, destinations, light)
	group := scomtest.New(backlogged)
	rig.RaiseTypical(group, alerts)
	lines := group.JSONLines(rest.ChooseColumns(scomtest.Columns(), false))
	group = nil

	ln := rig.Listen(b)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Write(lines)
		<-r.Context().Done() // it would end with the answer, before its memory is looked at
	})}
	go server.Serve(ln)
	defer server.Close()
	settings := strings.NewReplacer("ROWS", "http://"+ln.Addr().String()+"/", "OUTPUT", peerOutput(lams)).Replace(peerSettings)
	p.WriteFile(filepath.Join(p.Dir, "peer.yaml"), settings)
	pr := &rig.Process{Testbed: p, ID: "peer", Dir: p.Dir}
	p.Procs = append(p.Procs, pr)
	d := drained{fsync: fsync(b, p.Dir)}
	pr.StartCommand(exec.Command(program, "-c", filepath.Join(p.Dir, "peer.yaml")))
	d.measure(b, lams, pr, alerts)
	return d
}

// comparePeer prints how our node compares with the peer.
func comparePeer(w io.Writer, site string, ours, theirs []drained) {
	speed := func(all []drained) float64 { return median(each(all, perSecond)) }
	values := each(theirs, perSecond)
	fmt.Fprintf(w, "\n%s: %s, which keeps nothing safe, delivers %.0f alerts/s (%.0f to %.0f), %.0f for each second of processor time, "+
		"with %.0f MB: one node of ours is %.1f times as fast.\n",
		site, peerName, speed(theirs), slices.Min(values), slices.Max(values), median(each(theirs, perCPU)), median(each(theirs, rss)), speed(ours)/speed(theirs))
}

func TestThePeerIsComparedByItsMedian(t *testing.T) {
	var out strings.Builder
	comparePeer(&out, "one node", []drained{{perSecond: 100}, {perSecond: 300}, {perSecond: 120}},
		[]drained{{perSecond: 40, perCPU: 20, rss: 50}, {perSecond: 10, perCPU: 20, rss: 50}, {perSecond: 60, perCPU: 20, rss: 50}})
	if want := "delivers 40 alerts/s (10 to 60), 20 for each second of processor time, with 50 MB: one node of ours is 3.0 times as fast."; !strings.Contains(out.String(), want) {
		t.Errorf("got %q, want %q in it", out.String(), want)
	}
}

func TestThePeersVersionIsTheOneThatIsNamed(t *testing.T) {
	text, err := os.ReadFile("peer/go.mod")
	if err != nil {
		t.Fatal(err)
	}
	if version := strings.TrimPrefix(peerName, "Benthos "); !strings.Contains(string(text), "github.com/redpanda-data/benthos/v4 v"+version+"\n") {
		t.Errorf("peer/go.mod has another version than %s", version)
	}
}
