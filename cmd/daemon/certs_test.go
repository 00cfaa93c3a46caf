package daemon

import (
	"crypto/tls"
	"fmt"
	"math"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/publisher/publishertest"
)

// certFile writes certificates that end after so many days.
func certFile(t *testing.T, days ...int) string {
	t.Helper()
	var text []byte
	for _, d := range days {
		c, err := publishertest.SelfSigned(publishertest.LeafOptions{
			NotBefore: time.Now().Add(-99 * 24 * time.Hour),
			NotAfter:  time.Now().Add(time.Duration(d)*24*time.Hour + time.Hour),
		})
		must(t, err)
		text = append(text, c.CertPEM...)
	}
	path := filepath.Join(t.TempDir(), "cluster.crt")
	must(t, os.WriteFile(path, text, 0o600))
	return path
}

// The page warns sixty days before any certificate of the node's connections ends, an authority's too, and says how to renew it.
func TestThePageWarnsBeforeACertificateEnds(t *testing.T) {
	for name, c := range map[string]struct {
		cert, ca string
		want     []string // one warning each
	}{
		"none":              {"", "", nil},
		"far off":           {certFile(t, 61), certFile(t, 3650), nil},
		"near":              {certFile(t, 59), certFile(t, 3650), []string{"ClusterTls.CertFile"}},
		"the authority":     {certFile(t, 700), certFile(t, 59), []string{"ClusterTls.CaFile"}},
		"one of two":        {certFile(t, 700), certFile(t, 900, 20), []string{"ClusterTls.CaFile"}},
		"over":              {certFile(t, -2), "", []string{"ClusterTls.CertFile"}},
		"a file that is no": {"certs_test.go", "", []string{"holds no certificate"}},
		"a missing file":    {filepath.Join(t.TempDir(), "none"), "", []string{syscall.ENOENT.Error()}},
	} {
		n := nodeOf(newFakeCluster(t, 2, "primary", "primary"), nil)
		n.opts.Node.ClusterTls.CertFile, n.opts.Node.ClusterTls.CaFile = c.cert, c.ca
		got := n.status().Warnings
		if len(got) != len(c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
			continue
		}
		for i, w := range c.want {
			wantText(t, name, got[i], w)
		}
		if name == "near" {
			wantText(t, name, got[0], " 59 ", alert.CauseNodeCertExpiry.Remedy())
		}
		if name == "over" && !wordingtest.HasExplanation(got[0], wording.CertificateExpired) {
			t.Errorf("%s: got %q", name, got[0])
		}
	}
}

func TestTheLeaderWarnsOfAnotherMembersCertificate(t *testing.T) {
	n := nodeOf(newFakeCluster(t, 3, "primary", "primary"), nil)
	for id, days := range map[string]int{"secondary": 61, "witness": 59} {
		n.certs.setMemberCert(id, health.Certificate{Source: "ClusterTls.CertFile c.crt", ExpiresAt: time.Now().AddDate(0, 0, days)})
	}
	if got := n.status().Warnings; len(got) != 1 || !strings.Contains(got[0], "witness") {
		t.Errorf("got %q, want one warning, about the witness", got)
	}
}

// Moogsoft is told fourteen days before a member's certificate ends, and again once it was renewed; a member that was dropped is cleared.
func TestMoogsoftIsToldBeforeAMembersCertificateEnds(t *testing.T) {
	const day = 24 * time.Hour
	f := newFakeCluster(t, 3, "primary", "primary").seeded("")
	f.mu.Lock()
	f.apply(state.Commit{Pipeline: "alerts/default", Raised: []string{"certificate-gone", "certificate-witness", "full"}})
	f.mu.Unlock()
	n := nodeOf(f, nil)
	n.certs.setMemberCert("primary", health.Certificate{Source: "ClusterTls.CertFile c.crt", ExpiresAt: time.Now().Add(15 * day)})
	n.certs.setMemberCert("secondary", health.Certificate{Source: "ClusterTls.CertFile c.crt", ExpiresAt: time.Now().Add(13 * day)})
	got := map[string]alarms.Alarm{}
	info, _ := n.state.Pipeline("alerts/default")
	for _, a := range n.certs.alarms(info.Raised) {
		got[a.Kind] = a
	}
	wantText(t, "13 days before", got["certificate-secondary"].Text, "secondary", "ClusterTls.CertFile c.crt", alert.CauseNodeCertExpiry.Remedy())
	if a := got["certificate-secondary"]; !a.Raised || !wordingtest.HasExplanation(a.Text, wording.CertificateExpires) {
		t.Errorf("13 days before: %+v", a)
	}
	if a, known := got["certificate-primary"]; a.Raised || !known || !strings.Contains(a.ClearedText, "primary") {
		t.Errorf("15 days before: %+v", a)
	}
	if a, known := got["certificate-gone"]; a.Raised || !known || !strings.Contains(a.ClearedText, "no longer a member") {
		t.Errorf("of who is no member: %+v", a)
	}
	if _, known := got["certificate-witness"]; known || len(got) != 3 { // it has not been asked yet: what was told stands
		t.Errorf("got %+v", got)
	}
}

// A member's answer is its first certificate to end.
func TestAMemberSaysWhichCertificateEndsFirst(t *testing.T) {
	n := nodeOf(newFakeCluster(t, 3, "secondary", "primary"), nil)
	n.opts.Node.ClusterTls.CertFile, n.opts.Node.Tls.CertFile = certFile(t, 30), certFile(t, 20)
	body, err := n.serveRequest(t.Context(), "primary", []byte(`{"ask":"certificates"}`))
	if err != nil || !strings.Contains(string(body), filepath.Base(n.opts.Node.Tls.CertFile)) || !strings.Contains(string(body), `"Tls.CertFile `) {
		t.Errorf("got %s, %v", body, err)
	}
}

// The leader asks every member that is in contact, and asks again, so that a renewed certificate clears the alarm.
func TestTheLeaderAsksForEveryMembersCertificates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 3, "primary", "secondary").seeded("")
		ends := func(days int) health.Certificate {
			return health.Certificate{Source: "ClusterTls.CertFile c.crt", ExpiresAt: time.Now().Add(time.Duration(days) * 24 * time.Hour)}
		}
		f.answer("secondary", ends(3))
		f.answer("witness", health.Certificate{})
		n := nodeOf(f, nil)
		defer inBackground(n.certs.run)()
		raised := func() (kinds []string) {
			for _, a := range n.certs.alarms(nil) {
				if a.Raised {
					kinds = append(kinds, a.Kind)
				}
			}
			return kinds
		}
		pass(5 * time.Minute)
		if got := raised(); len(got) > 0 || len(f.asked) > 0 {
			t.Errorf("on a follower: asked %q, raised %q", f.asked, got)
		}
		f.lead("primary", cluster.CauseTransfer)
		pass(2 * time.Minute)
		if got := raised(); !slices.Equal(got, []string{"certificate-secondary"}) {
			t.Errorf("on the leader: raised %q", got)
		}
		f.change("secondary", func(m *cluster.MemberView) { m.Fault = "timeout" })
		pass(30 * time.Minute)
		if got := raised(); len(got) != 1 {
			t.Errorf("while it is away: raised %q, want what it said last", got)
		}
		f.change("secondary", func(m *cluster.MemberView) { m.Fault = "" })
		f.answer("secondary", ends(700))
		pass(time.Minute)
		if got := raised(); len(got) > 0 {
			t.Errorf("once it was renewed: raised %q", got)
		}
		f.answer("secondary", ends(15))
		pass(12 * time.Minute)
		f.lead("secondary", cluster.CauseTransfer)
		f.answer("secondary", ends(700))
		pass(48 * time.Hour)
		f.lead("primary", cluster.CauseTransfer)
		if got := raised(); len(got) > 0 {
			t.Errorf("renewed between two terms: raised %q", got)
		}
	})
}

// The end of an authority alerts as the end of a certificate does: of several in a file the first.
func TestTheMetricHasTheEndOfEachFileOfCertificates(t *testing.T) {
	year := time.Now().Add(365 * 24 * time.Hour).Unix()
	for name, c := range map[string]struct {
		path        string
		least, most int64
		unreadable  bool
	}{
		"none":       {},
		"one":        {path: certFile(t, 400), least: year + 30*86400, most: year + 40*86400},
		"two":        {path: certFile(t, 900, 20), least: time.Now().Unix() + 19*86400, most: time.Now().Unix() + 21*86400},
		"unreadable": {path: filepath.Join(t.TempDir(), "absent"), unreadable: true},
	} {
		got := certExpirySeconds(c.path)
		if math.IsNaN(got) != c.unreadable || !c.unreadable && (int64(got) < c.least || int64(got) > c.most) {
			t.Errorf("%s: got %v, want %d to %d, unreadable %v", name, got, c.least, c.most, c.unreadable)
		}
	}
}

func TestOnlyAnExpiryThatEndsHTTPSDegradesTheStatus(t *testing.T) {
	good, expired := certFile(t, 1), certFile(t, -1)
	for name, c := range map[string]struct {
		api     settings.Tls
		cluster string
		advice  alert.Cause // empty: the status is OK
	}{
		"its own":               {settings.Tls{CertFile: expired}, good, alert.CauseHTTPSCertExpiry},
		"the cluster's":         {settings.Tls{CertFile: expired}, expired, alert.CauseNodeCertExpiry},
		"the clients' CA":       {settings.Tls{CertFile: good, CaFile: expired, RequireClientCert: true}, "", alert.CauseHTTPSCertExpiry},
		"one of two CAs":        {settings.Tls{CertFile: good, CaFile: certFile(t, -1, 99), RequireClientCert: true}, "", ""},
		"an optional CA":        {settings.Tls{CertFile: good, CaFile: expired}, "", ""},
		"the rest of the chain": {settings.Tls{CertFile: certFile(t, 99, -1)}, "", ""},
		"no HTTPS":              {settings.Tls{}, expired, ""},
	} {
		n := nodeOf(newFakeCluster(t, 1, "primary", "primary"), nil)
		n.opts.Node.Tls, n.opts.Node.ClusterTls.CertFile = c.api, c.cluster
		if got := n.status().Verdict; (got.Level == v1.Degraded) != (c.advice != "") || !strings.Contains(got.Do, c.advice.Remedy()) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestAClientCertificateThatExpiresRaisesTheNodesAlarm(t *testing.T) {
	for _, c := range []struct {
		daysLeft, lifetime int
		warns, raises      bool
	}{
		{daysLeft: 31, lifetime: 365},
		{daysLeft: 29, lifetime: 365, warns: true},
		{daysLeft: 2, lifetime: 365, warns: true, raises: true},
		{daysLeft: -1, lifetime: 6, warns: true, raises: true},
		{daysLeft: 2, lifetime: 6}, // it is renewed automatically
	} {
		end := time.Now().AddDate(0, 0, c.daysLeft)
		cert, err := publishertest.SelfSigned(publishertest.LeafOptions{NotBefore: end.AddDate(0, 0, -c.lifetime), NotAfter: end})
		must(t, err)
		file := filepath.Join(t.TempDir(), "client.pem")
		must(t, os.WriteFile(file, slices.Concat(cert.CertPEM, cert.KeyPEM), 0o600))
		hook := fmt.Sprintf(`"Destinations": [{"Name": "h", "Type": "webhook", "Url": "https://h/x", "ClientCertFile": %q}],`, file)
		atDestination := nodeOf(newFakeCluster(t, 1, "primary", "primary").seeded(hook), nil)
		atEtcd := nodeOf(newFakeCluster(t, 1, "primary", "primary").seeded(""), nil)
		atEtcd.opts.Node.Coordination = "etcd"
		atEtcd.opts.Node.Etcd = settings.Etcd{CertFile: file, KeyFile: file}

		for _, n := range []*node{atDestination, atEtcd} {
			warns := slices.ContainsFunc(n.status().Warnings, func(w string) bool { return strings.Contains(w, file) })
			alarm := n.certs.firstToExpire().Alarm("certificate-primary", "primary", time.Now())
			if warns != c.warns || alarm.Raised != c.raises {
				t.Errorf("%+v: got the warning %v and the alarm %+v", c, warns, alarm)
			}
			if c.raises {
				wantText(t, "the alarm", alarm.Text, file, alert.CauseHTTPSCertExpiry.Remedy())
			}
		}
	}
}

func TestEtcdsOwnCertificateRaisesAServersAlarm(t *testing.T) {
	cert, err := publishertest.SelfSigned(publishertest.LeafOptions{
		Hosts: []string{"127.0.0.1"}, NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().AddDate(0, 0, 10),
	})
	must(t, err)
	etcd := httptest.NewUnstartedServer(nil)
	etcd.TLS = &tls.Config{Certificates: []tls.Certificate{cert.TLS}}
	etcd.StartTLS()
	defer etcd.Close()
	caFile := filepath.Join(t.TempDir(), "etcd-ca.crt")
	must(t, os.WriteFile(caFile, cert.CertPEM, 0o600))

	n := nodeOf(newFakeCluster(t, 1, "primary", "primary").seeded(""), nil)
	n.certs.etcd = newEtcdCertificates(&settings.Node{Coordination: "etcd", Etcd: settings.Etcd{Endpoints: []string{etcd.URL}, CaFile: caFile}})
	n.certs.etcd.refresh(t.Context())
	snapshot := n.snapshot()
	got := health.ServerCertificateAlarms(snapshot.ServerCertificates(), nil, time.Now())
	if len(got) != 1 || !got[0].Raised || !strings.Contains(got[0].Text, "etcd "+etcd.Listener.Addr().String()) {
		t.Errorf("got %+v, want one alarm that names etcd's member", got)
	}
}

func TestARenewalWithoutTheKeyLeavesThePreviousCertificateInTheStatus(t *testing.T) {
	for _, ofCluster := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			ca, d := newIssuer(t, "ca"), &tlsDesk{t: t, dir: t.TempDir()}
			n := nodeOf(newFakeCluster(t, 1, "primary", "primary"), nil)
			own := n.opts.Node
			own.Tls = settings.Tls{CertFile: filepath.Join(d.dir, "crt"), KeyFile: filepath.Join(d.dir, "key")}
			if ofCluster {
				own.ClusterTls.CertFile, own.ClusterTls.KeyFile = own.Tls.CertFile, own.Tls.KeyFile
			}
			cert, key := ca.leaf("primary")
			d.put("crt", cert)
			d.put("key", key)
			served := n.certs.firstToExpire()
			pass(2 * time.Hour)

			cert, key = ca.leaf("primary")
			d.put("crt", cert)
			s := n.status()
			if got := n.certs.firstToExpire(); got != served || s.Verdict.Level != v1.Degraded {
				t.Errorf("with the old key: got %+v and %+v, want %+v and a degraded status", got, s.Verdict, served)
			}
			wantText(t, "with the old key", strings.Join(s.Warnings, "\n"), "does not match")

			d.put("key", key)
			pass(certRereadInterval)
			if ends, unread := n.certs.local(); len(unread) > 0 || len(ends) != 1 || !ends[0].ExpiresAt.After(served.ExpiresAt) {
				t.Errorf("with the new key: got %+v, %q", ends, unread)
			}
		})
	}
}

func TestACertificateThatHTTPSCanDoWithoutRaisesNoAlarm(t *testing.T) {
	for name, c := range map[string]struct {
		api       settings.Tls
		clusterCA string
		want      bool
	}{
		"the rest of the chain":   {settings.Tls{CertFile: certFile(t, 99, -1)}, "", false},
		"one of two CAs":          {settings.Tls{CaFile: certFile(t, -1, 99)}, "", false},
		"both CAs":                {settings.Tls{CaFile: certFile(t, -1, 9)}, "", true},
		"the node's own":          {settings.Tls{CertFile: certFile(t, 9, 99), CaFile: certFile(t, -1, 99)}, "", true},
		"one of the cluster's CA": {settings.Tls{}, certFile(t, 9, 99), true},
	} {
		n := nodeOf(newFakeCluster(t, 1, "primary", "primary"), nil)
		n.opts.Node.Tls, n.opts.Node.ClusterTls.CaFile = c.api, c.clusterCA
		n.certs.setMemberCert("primary", n.certs.firstToExpire())
		if got, warnings := n.certs.alarms(nil)[0], n.status().Warnings; got.Raised != c.want || len(warnings) == 0 {
			t.Errorf("%s: got %+v and %q, want a warning, and raised %v", name, got, warnings, c.want)
		}
	}
}
