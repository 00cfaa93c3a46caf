package source

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/source/computers"
)

// BenchmarkALargeListOfComputers reports the memory that 15,000 computers take once each has had an alert, and how long a poll of an
// agent's alert takes without the list and while it is first read.
func BenchmarkALargeListOfComputers(b *testing.B) {
	names := make([]string, 15_000)
	for i := range names {
		names[i] = fmt.Sprintf("server%05d.emea.contoso.com", i)
	}
	group := scomtest.New(scomtest.Options{Computers: names})
	group.Raise(scomtest.Alert{Name: "Disk is full", PrincipalName: names[0]})
	console := group.Console(scomtest.ConsoleOptions{})
	ln, err := (&net.ListenConfig{}).Listen(b.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	console.Serve(ln)
	defer console.Close()
	account := scomtest.DefaultAccount
	client, err := scom.New(scom.Config{Consoles: []scom.Console{{
		Name: "sim", URL: "http://" + ln.Addr().String() + "/OperationsManager", User: account.User, Password: account.Password,
	}}}, hclog.NewNullLogger())
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	timePoll(b.Context(), b, client)

	var alone, beside time.Duration
	var kept uint64
	for b.Loop() {
		before := heapInUse()
		lists := computers.New(client, hclog.NewNullLogger())
		alone += timePoll(b.Context(), b, client)
		lists.StartFirstRead(computers.AllComputers)
		beside += timePoll(b.Context(), b, Hosts{Source: client, Lists: lists})
		lists.Await(b.Context(), computers.AllComputers, time.Minute)
		for _, name := range names {
			if lists.Has(computers.AllComputers, name+".SALES") || !lists.Has(computers.AllComputers, name) {
				b.Fatalf("the list is wrong about %s", name)
			}
		}
		kept = max(kept, max(heapInUse(), before)-before)
		lists.Close()
	}
	b.ReportMetric(float64(kept)/1e6, "MB-kept")
	b.ReportMetric(alone.Seconds()*1000/float64(b.N), "ms/poll-alone")
	b.ReportMetric(beside.Seconds()*1000/float64(b.N), "ms/poll-beside-list")
}

func timePoll(ctx context.Context, b *testing.B, s mirror.Source) time.Duration {
	began := time.Now()
	if answer, err := s.Poll(ctx, alert.Query{Open: true}, func(alert.Row) error { return nil }); err != nil || answer.Rows != 1 || answer.Incomplete {
		b.Fatalf("got %+v, %v", answer, err)
	}
	return time.Since(began)
}

func heapInUse() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
