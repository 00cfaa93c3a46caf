//go:build unix

package pipeline

import (
	"context"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/publisher/normalise"
)

// benchRecord does what a node does for each alert.
type benchRecord struct{ *record.Record }

func (r benchRecord) Facts(a *alert.Alert) alert.Facts {
	return alert.Facts{Host: normalise.HostOf(a), Name: a.Name, Object: normalise.ObjectOf(a), Severity: a.Severity}
}
func (r benchRecord) AddChange(c alert.Change) {
	r.Append(record.Entry{Change: c, Pipeline: "alerts/default"})
}

// cpu is what this process has used: on a busy machine elapsed time says little.
func cpu() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkRecorded is what it costs to record what becomes of alerts.
func BenchmarkRecorded(b *testing.B) {
	for _, on := range []bool{false, true} {
		b.Run(map[bool]string{true: "with", false: "without"}[on], func(b *testing.B) {
			done := make(chan struct{})
			s := newState()
			s.room = 1 << 40
			s.sent = make(map[alert.ID]ledger.Last, b.N)
			cfg := Defaults()
			cfg.Name, cfg.ReconcileInterval = "default", 0
			enc, err := normalise.Compile(normalise.Config{ManagementGroup: "MG"})
			if err != nil {
				b.Fatal(err)
			}
			deps := Deps{Source: &benchSource{rows: b.N}, Sink: &benchSink{left: b.N, done: done}, Ledger: &benchLedger{fakeLedger: s.ledger()}, Encoder: enc}
			ctx, cancel := context.WithCancel(b.Context())
			written := make(chan struct{})
			if on {
				r := record.Open(record.Config{Dir: b.TempDir(), Node: "a", Retention: time.Hour, MaxBytes: 1 << 30, Cache: record.NewCache(), Log: hclog.NewNullLogger()})
				go func() { r.Run(ctx); close(written) }()
				deps.Record = benchRecord{r}
			} else {
				close(written)
			}
			p := New(withRareReconciles(cfg), deps)
			began := cpu()
			ended := make(chan error, 1)
			go func() { ended <- p.Run(ctx) }()
			<-done
			cancel()
			<-written
			if err := <-ended; err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(cpu()-began)/float64(b.N), "cpu-ns/op")
		})
	}
}
