package preview

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/publisher/normalise"
)

func FuzzAClauseExcludesItsAlert(f *testing.F) {
	for _, name := range []string{"", `'"\`, "a\r\nb\x00\x7f", "\u2028\ufffd\U0010ffff", strings.Repeat("\x01", 999), strings.Repeat("é", 128)} {
		f.Add(name)
	}
	f.Add(strings.Repeat(" a ", 200))
	f.Fuzz(func(t *testing.T, name string) {
		kept, host := longTextPrefix(normalise.OneLine(name)), "sql07"
		if !utf8.ValidString(name) || kept == "other" { // the client repairs SCOM's texts
			return
		}
		clause := alertPattern{name: &kept, host: &host, object: &kept}.clause()
		filter := compile(t, clause, nil)
		a := alert.Alert{Name: name, PrincipalName: "SQL07", ObjectDisplayName: name}
		other := a
		other.Name = "other"
		if filter.Wants(&a) || !filter.Wants(&other) || v1.OneLine(clause) != clause {
			t.Errorf("%q has the clause %q", name, clause)
		}
	})
}

type everything struct{}

func (everything) Wants(*alert.Alert) bool { return true }

// noisy adds alerts for 10 destinations, with so many different names, hosts and objects.
func noisy(alerts, different, nameBytes int) (*NoiseCounter, error) {
	var selections []Selection
	var all []int
	for i := range 10 {
		selections, all = append(selections, Selection{Policy: decide.Policy{Filter: everything{}}}), append(all, i)
	}
	n := NewNoiseCounter(time.Time{}, selections)
	for i := range alerts {
		k := i % different
		a := alert.Alert{Name: fmt.Sprintf("%-*d", nameBytes, k), PrincipalName: fmt.Sprintf("s%d.contoso.com", k), ObjectDisplayName: fmt.Sprint("disk ", k)}
		binary.BigEndian.PutUint64(a.ID[:], uint64(i))
		if err := n.Add(alert.Row{Alert: &a}, all); err != nil {
			return n, err
		}
	}
	return n, nil
}

func TestAReportThatLacksAlertsSaysSo(t *testing.T) {
	n, _ := noisy(3, 1, 10)
	if n.Result().Truncated {
		t.Error("a complete report is called incomplete")
	}
	n.textBytes = maxNoiseTextBytes
	if err := n.Add(alert.Row{Alert: &alert.Alert{ID: alert.ID{1}}}, nil); !errors.Is(err, ErrTooManyAlerts) || !n.Result().Truncated || n.Len() != 3 {
		t.Errorf("got %v and %+v", err, n.Result())
	}
}

func BenchmarkNoise(b *testing.B) {
	for _, c := range []struct{ alerts, different, nameBytes int }{{200_000, 500, 60}, {200_000, 200_000, 60}, {200_000, 200_000, 5000}, {1e6, 1e6, 100}} {
		b.Run(fmt.Sprintf("alerts=%d/different=%d/nameBytes=%d", c.alerts, c.different, c.nameBytes), func(b *testing.B) {
			var memory runtime.MemStats
			for b.Loop() {
				n, _ := noisy(c.alerts, c.different, c.nameBytes)
				runtime.GC()
				runtime.ReadMemStats(&memory)
				if got := n.Result(); got.Read != min(c.alerts, maxNoiseAlerts) || got.Truncated != (got.Read < c.alerts) {
					b.Fatalf("read %d alerts; more: %t", got.Read, got.Truncated)
				}
			}
			b.ReportMetric(float64(memory.HeapAlloc)/1e6, "MB-kept")
		})
	}
}

func TestNamesThatOneClauseExcludesAreCountedTogether(t *testing.T) {
	n := NewNoiseCounter(time.Time{}, []Selection{{Policy: decide.Policy{Filter: everything{}}}})
	for i, name := range []string{"Disk full", " Disk  full"} {
		if err := n.Add(alert.Row{Alert: &alert.Alert{ID: alert.ID{byte(i)}, Name: name, ObjectDisplayName: name, PrincipalName: "sql07"}}, []int{0}); err != nil {
			t.Fatal(err)
		}
	}
	if len(n.interned) != 2 {
		t.Errorf("got %v, want one name and one host", n.interned)
	}
}

func TestTheNoiseReportCountsTheNotificationsThatSummariesLeave(t *testing.T) {
	policy := decide.Policy{Filter: everything{}}
	n := NewNoiseCounter(time.Time{}, []Selection{{Policy: policy}, {Policy: policy, SummariseAfter: 10}})
	raised := time.Date(2027, 1, 1, 3, 0, 0, 0, time.UTC)
	for i := range 100 {
		a := alert.Alert{
			ID: alert.ID{byte(i), 1}, Name: "Down", PrincipalName: fmt.Sprint("srv", i), IsMonitorAlert: true,
			ResolutionState: alert.StateClosed, TimeAdded: raised, LastModified: raised.Add(time.Hour),
		}
		if err := n.Add(alert.Row{Alert: &a}, []int{0, 1}); err != nil {
			t.Fatal(err)
		}
	}
	got := n.Result().Destinations
	if got[0].Notifications != 0 || got[1].Notifications != 11 || got[1].Sent.Alerts != 100 {
		t.Errorf("got %+v, want 11 notifications for 100 alerts at the second destination only", got)
	}
}
