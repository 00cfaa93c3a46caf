package peer

import (
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/pki"
	"scomconnector/test/pipenet"
)

// certified returns the TLS of a node whose certificate has this name, and that trusts the CA of
// trusted.
func certified(t *testing.T, issuer, trusted *pki.Authority, name string) TLS {
	t.Helper()
	own, trustedDir := t.TempDir(), t.TempDir()
	for dir, authority := range map[string]*pki.Authority{own: issuer, trustedDir: trusted} {
		node, err := authority.Issue(name, "127.0.0.1", time.Now())
		if err == nil {
			err = pki.Write(dir, node.Files)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return FileTLS(filepath.Join(own, pki.NodeCertFile), filepath.Join(own, pki.NodeKeyFile),
		filepath.Join(trustedDir, pki.AuthorityCertFile))
}

// The caller trusts the Primary, so only the Primary's checks can refuse it.
func TestACallerNeedsACertificateOfOurAuthorityWithItsOwnName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, err := pki.NewAuthority(time.Now())
		foreign, foreignErr := pki.NewAuthority(time.Now())
		if err := errors.Join(err, foreignErr); err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			caller   string
			tls      TLS
			accepted bool
		}{
			{caller: "a member", tls: certified(t, ours, ours, "secondary"), accepted: true},
			{caller: "a stranger", tls: certified(t, foreign, ours, "secondary")},
			{caller: "an impostor", tls: certified(t, ours, ours, "witness")},
		} {
			network := pipenet.New()
			openSecurePort(t, network, "primary", certified(t, ours, ours, "primary"), hangUp)
			caller := openSecurePort(t, network, "secondary", c.tls, hangUp)
			_, _, err := caller.Call(t.Context(), KindRaft, cluster.Member{NodeID: "primary", ClusterAddress: "primary:8086"})
			if (err == nil) != c.accepted {
				t.Errorf("%s: got the error %v", c.caller, err)
			}
		}
	})
}
