package etcdnode

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/test/etcdrig"
	"scomconnector/test/logbuf"
)

func TestAnExpiredTokenFailsNoCall(t *testing.T) { onEachEtcd(t, expiredTokenFailsNoCall) }

func expiredTokenFailsNoCall(t *testing.T, v etcdrig.Version) {
	const tokenTTL = 2 * time.Second
	keyFile := filepath.Join(t.TempDir(), "jwt.key")
	requireNoError(t, os.WriteFile(keyFile, []byte("the key that signs the tokens"), 0o600))
	e := v.Start(t, 1, "--auth-token", "jwt,sign-method=HS256,priv-key="+keyFile+",ttl="+tokenTTL.String())
	e.Shell("etcdctl user add root:right; etcdctl user grant-role root root; etcdctl auth enable")
	cfg := lone(t, e.URLs()...)
	cfg.User = "root"
	cfg.Password = password("right")

	// The client holds no lease, as on a standby. Each renewal of a lease would fetch a new token.
	var log logbuf.Buffer
	c := newClient(cfg, hclog.New(&hclog.LoggerOptions{Level: hclog.Warn, Output: &log}))
	defer c.Close()

	// Tokens expire by etcd's clock, so the writes must span real time.
	ticks := time.Tick(tokenTTL / 10)
	for end := time.Now().Add(3 * tokenTTL); time.Now().Before(end); <-ticks {
		if _, err := c.Txn(t.Context(), nil, []txnOp{{kind: opDelete, key: "absent"}}, nil); err != nil {
			t.Fatalf("a write failed: %v", err)
		}
	}
	if health := c.Endpoints()[0]; health.Fault != "" || log.String() != "" {
		t.Errorf("got the fault %q and the log %q, want neither", health.Fault, log.String())
	}
}
