package etcdnode

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"scomconnector/cluster"
)

// An etcd that was away for a night is used again soon after it is back, however long gRPC's own
// pauses between two attempts have become.
func TestAnEtcdThatIsAwayIsTriedEachSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last atomic.Pointer[time.Time] // gRPC dials on goroutines of its own
		refused := func(context.Context, string) (net.Conn, error) {
			now := time.Now()
			if before := last.Swap(&now); before != nil && now.Sub(*before) > maxRedialDelay*3/2 {
				t.Errorf("%v passed without an attempt", now.Sub(*before))
			}
			return nil, syscall.ECONNREFUSED
		}
		conn, err := grpc.NewClient("passthrough:///etcd", redialOption(), grpc.WithContextDialer(refused), grpc.WithTransportCredentials(insecure.NewCredentials()))
		requireNoError(t, err)
		defer conn.Close()
		for end := time.Now().Add(10 * time.Minute); time.Now().Before(end); synctest.Sleep(pollInterval) { // as calls do
			conn.Connect()
		}
		if at := last.Load(); at == nil || time.Since(*at) > maxRedialDelay*3/2 {
			t.Errorf("the last attempt was at %v", at)
		}
	})
}

// What is wrong with all endpoints alike is said once.
func TestEndpointsWithOneFaultAreNamedTogether(t *testing.T) {
	all := func(faults ...string) (list []cluster.EtcdEndpoint) {
		for i, f := range faults {
			list = append(list, cluster.EtcdEndpoint{URL: string(rune('a' + i)), Fault: f})
		}
		return list
	}
	for want, list := range map[string][]cluster.EtcdEndpoint{
		"etcd cannot be used: a, c: no; b: away": all("no", "away", "no"),
		"etcd cannot be used: b: no":             all(notChecked, "no"),
		"":                                       all("no", ""),
	} {
		if got := (&etcdContact{endpoints: seenAs{list: list}.Endpoints}).describeEndpointFaults(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// seenAs is an etcd that shows only the health of its endpoints.
type seenAs struct {
	kv
	list []cluster.EtcdEndpoint
}

func (s seenAs) Endpoints() []cluster.EtcdEndpoint { return s.list }

// An etcd that is silent is named, and what to do does not say once more what the text says.
func TestASilentEtcdIsNamed(t *testing.T) {
	c := &etcdContact{endpoints: seenAs{list: []cluster.EtcdEndpoint{{URL: "http://a"}, {URL: "http://b"}}}.Endpoints, log: hclog.NewNullLogger()}
	c.recordFailure(context.DeadlineExceeded)
	if got := c.currentFault(); got.text != "etcd does not respond at http://a, http://b" || got.advice.Impasse != cluster.ImpasseEtcdUnusable {
		t.Errorf("got %q, do %q", got.text, got.advice)
	}
}

// The certificates for etcd are on a disk that may hang. Terms and the process must still end in
// time.
func TestFilesThatCannotBeReadKeepNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hangs := make(chan struct{})
		defer close(hangs)
		cfg := lone(t, "https://127.0.0.1:1")
		cfg.TLS = func() (*tls.Config, error) { <-hangs; return nil, errors.New("the disk hangs") }
		c := newClient(cfg, hclog.NewNullLogger())
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, err := c.Txn(ctx, nil, nil, nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		c.Close() //nolint:errcheck // there is no connection
		if took := time.Since(began); took > attemptTimeout {
			t.Errorf("it took %v", took)
		}
	})
}
