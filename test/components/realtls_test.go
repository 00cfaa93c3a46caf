package components

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cmd/tools/doctor"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher"
	"scomconnector/publisher/apex"
	"scomconnector/publisher/azure"
	"scomconnector/publisher/moogsoft"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// asIIS makes Apache ask for a client certificate as IIS does with "Client certificates: Accept": by renegotiating, when a request has
// come.
const asIIS = `SSLProtocol TLSv1.2
<LocationMatch "^/(ntlm|krb)">
SSLVerifyClient optional
</LocationMatch>`

// Windows authentication has connections of its own, each of which is logged on after the renegotiation.
func TestRealRenegotiationWithWindowsAuthentication_Slow(t *testing.T) {
	rig.ParallelLong(t)
	w := newIIS(t, "10h", asIIS)
	for name, c := range map[string]scom.Console{"NTLM": w.windows("ntlm", true), "Kerberos": w.kerberos("krb", true)} {
		if got := w.storm(w.client(c), 4, 5); got != 20 {
			t.Errorf("%s: %d of 20 polls are good", name, got)
		}
	}
	if n := w.apache.badLogOns(); n != 0 {
		t.Errorf("%d bad log-ons, want none", n)
	}
}

// fronts is an Apache with a port for each way to set up TLS, in front of a plant's console and LAM.
type fronts struct {
	*bench
	at                            map[string]string // host and port, by name
	cert                          string            // the server's own, as a pin
	client, clientKey, clientPair string            // a certificate that it accepts; the pair is in one file
}

// newFronts starts one. sites are the lines of each port, by name.
func newFronts(p *rig.Testbed, b *bench, sites map[string]string) *fronts {
	b.t.Helper()
	b.needs("apache2", "openssl")
	config := filepath.Join(p.Procs[0].Dir, "SCOMConnectorConfig.json")
	console, lam := between(b.t, p, config, `"Url": "http://`, `/`), between(b.t, p, config, `"MoogUrl": "http://`, `/`)
	f := &fronts{bench: b, at: map[string]string{}, cert: b.path("rsa.pem")}
	var clientCA string
	clientCA, f.client, f.clientKey = b.certificates("client")
	f.clientPair = b.put("pair.pem", string(p.ReadFile(f.client))+string(p.ReadFile(f.clientKey)))
	request := []string{"req", "-x509", "-subj", "/CN=localhost", "-days", "400"}
	b.run(nil, "openssl", append(request, "-newkey", "rsa:2048", "-nodes", "-keyout", b.path("rsa-key.pem"), "-out", f.cert)...)
	b.run(nil, "openssl", append(request, "-key", b.path("rsa-key.pem"), "-set_serial", "-5", "-out", b.path("negative.pem"))...)
	var conf strings.Builder
	for _, m := range []string{"mpm_event", "authz_core", "proxy", "proxy_http", "ssl"} {
		fmt.Fprintf(&conf, "LoadModule %s_module %smod_%[1]s.so\n", m, apacheModules)
	}
	fmt.Fprintf(&conf, "ServerRoot %s\nPidFile httpd.pid\nMutex file:%[1]s\nServerName localhost\nErrorLog /dev/stderr\nUser www-data\nGroup www-data\n", b.dir)
	fmt.Fprintf(&conf, "CustomLog access.log \"%%p %%>s %%{SSL_CLIENT_VERIFY}x\"\nProxyPass /OperationsManager http://%s/OperationsManager\nProxyPass / http://%s/\n", console, lam)
	last := ""
	for name, lines := range sites {
		if !strings.Contains(lines, "SSLCertificateFile") {
			lines += "\nSSLCertificateFile rsa.pem"
		}
		last = freeport.Reserve(b.t)
		f.at[name] = last
		fmt.Fprintf(&conf, "Listen %s\n<VirtualHost %[1]s>\nSSLEngine on\nSSLCertificateKeyFile rsa-key.pem\nSSLCACertificateFile %s\n%s\n</VirtualHost>\n", last, clientCA, lines)
	}
	b.serve(nil, last, "apache2", "-f", b.put("httpd.conf", conf.String()), "-D", "FOREGROUND")
	return f
}

// renegotiates are the lines of a port that asks for a client certificate after the request has come.
func renegotiates(lines string) string {
	return "SSLProtocol TLSv1.2\n<Location />\n" + lines + "\n</Location>"
}

// A whole node whose console, LAM and webhooks all ask for a certificate by renegotiating. The first batch is larger than what
// Apache, like IIS, holds while it renegotiates.
func TestRealRenegotiation_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: `"LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5, "Destinations": [],`})
	f := newFronts(p, newBench(t), map[string]string{
		// The log-on makes a kept connection renegotiate a second time, and must not be repeated on a new one.
		"scom": renegotiates("SSLVerifyClient optional\nSSLCipherSuite ECDHE-RSA-AES128-GCM-SHA256") +
			"\n<Location /OperationsManager/authenticate>\nSSLCipherSuite ECDHE-RSA-AES256-GCM-SHA384\n</Location>",
		"lam":     renegotiates("SSLVerifyClient require"),
		"without": renegotiates("SSLVerifyClient optional"),
		"with":    renegotiates("SSLVerifyClient require"),
	})
	node := p.Procs[0]
	config := filepath.Join(node.Dir, "SCOMConnectorConfig.json")
	hook := func(name, more string) string {
		return fmt.Sprintf(`{"Name": %q, "Type": "webhook", "Url": "https://%s/events/scom", "Body": "wrapped", "CaFile": %q%s}`, name, f.at[name], f.cert, more)
	}
	p.EditFile(config,
		`"Url": "http://`+between(t, p, config, `"Url": "http://`, `/`), fmt.Sprintf(`"CaFile": %q, "Url": "https://%s`, f.cert, f.at["scom"]),
		`"MoogUrl": "http://`+between(t, p, config, `"MoogUrl": "http://`, `/`),
		fmt.Sprintf(`"MoogPublicKey": %q, "ClientCertFile": %q, "ClientKeyFile": %q, "MoogUrl": "https://%s`, f.cert, f.client, f.clientKey, f.at["lam"]),
		`"Destinations": []`, `"Destinations": [`+hook("without", "")+", "+hook("with", fmt.Sprintf(`, "ClientCertFile": %q`, f.clientPair))+"]")
	if code, out := rig.RunProgram(t, nil, "doctor", "--node", filepath.Join(node.Dir, "node.json")); code != 0 {
		t.Fatalf("doctor: exit code %d:\n%s", code, out)
	}
	const alerts = 200
	for range alerts {
		p.Group.Raise(scomtest.Alert{Name: "large", Description: strings.Repeat("x", 2000), Severity: scomtest.Error, PrincipalName: "srv.contoso.com"})
	}
	node.Start()
	rig.Await(t, "each of the three has delivered all", time.Minute, func() bool {
		times, thrice := map[string]int{}, 0
		for _, e := range p.Receiver.Received() {
			if times[e.ExternalID]++; times[e.ExternalID] == 3 && !strings.HasPrefix(e.ExternalID, "scomconnector") {
				thrice++
			}
		}
		return thrice >= alerts
	})
	for name, says := range map[string]string{"scom": " 200 NONE", "lam": " 200 SUCCESS", "without": " 200 NONE", "with": " 200 SUCCESS"} {
		rig.Await(t, "Apache has logged "+name+says, time.Minute, func() bool { return f.lines("access.log", portOf(f.at[name])+says) > 0 })
	}
}

// asSchannel is a way to the server that resets the connection in place of an alert, as Windows does when it shares no version or
// no cipher suite with a client.
func asSchannel(t *testing.T, server string) string {
	t.Helper()
	ln := rig.Listen(t)
	t.Cleanup(func() { ln.Close() })
	relay := func(near *net.TCPConn) {
		defer near.Close()
		far, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer far.Close()
		go io.Copy(far, near)
		const alertRecord = 21
		first := make([]byte, 1)
		if _, err := far.Read(first); err != nil || first[0] == alertRecord {
			near.SetLinger(0)
			return
		}
		io.Copy(near, io.MultiReader(bytes.NewReader(first), far))
	}
	go func() {
		for {
			near, err := ln.Accept()
			if err != nil {
				return
			}
			go relay(near.(*net.TCPConn))
		}
	}()
	return ln.Addr().String()
}

// tlsFailure is a server that cannot be used, and what is said of it.
type tlsFailure struct {
	site        string      // its lines for Apache
	cause       alert.Cause // empty where it depends on the kind of client
	says        string      // a detail that the cause does not give
	doctorCause alert.Cause // if doctor finds out more
	doctorSays  string
}

var tlsFailures = map[string]tlsFailure{
	"serial":  {site: "SSLCertificateFile negative.pem", cause: alert.CauseTLSCertificate, says: "negative serial number"},
	"rsa":     {site: "SSLProtocol TLSv1.2\nSSLCipherSuite AES128-GCM-SHA256", cause: alert.CauseTLSCipher},
	"old":     {site: "SSLProtocol TLSv1\nSSLCipherSuite ECDHE-RSA-AES128-SHA:@SECLEVEL=0", cause: alert.CauseTLSVersion},
	"tls12":   {site: "SSLProtocol TLSv1.2\nSSLVerifyClient require", says: "TLS client certificate"},
	"tls13":   {site: "SSLProtocol TLSv1.3\nSSLVerifyClient require", says: "TLS client certificate"},
	"later":   {site: renegotiates("SSLVerifyClient require"), says: "TLS client certificate"},
	"iis":     {site: renegotiates("SSLVerifyClient optional\nRequire ssl-verify-client"), says: "TLS client certificate"},
	"plain":   {site: "SSLEngine off", says: "does not use TLS"},
	"win-rsa": {cause: alert.CauseTLSCut, doctorCause: alert.CauseTLSCipher, doctorSays: "TLS_RSA_WITH_AES_128_GCM_SHA256"},
	"win-old": {cause: alert.CauseTLSCut, doctorCause: alert.CauseTLSVersion, doctorSays: "TLS 1.0"},
}

// Each way in which TLS fails is named as that, by each client and by doctor, and does not count as a log-on.
func TestRealTLSFailuresAreNamed(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{})
	sites := map[string]string{}
	for name, c := range tlsFailures {
		if c.site != "" {
			sites[name] = c.site
		}
	}
	f := newFronts(p, newBench(t), sites)
	f.at["win-rsa"], f.at["win-old"] = asSchannel(t, f.at["rsa"]), asSchannel(t, f.at["old"])
	for name, c := range tlsFailures {
		t.Run(name, func(t *testing.T) {
			said := f.ask(t, "https://"+f.at[name])
			if name == "iis" {
				delete(said, "Azure's log-on") // Microsoft's library reads the page
			}
			for who, text := range said {
				if !strings.Contains(text, c.says) || !strings.Contains(text, c.cause.Remedy()) {
					t.Errorf("%s: got %q, want %q and %q in it", who, text, c.says, c.cause.Remedy())
				}
			}
			says, advice := cmp.Or(c.doctorSays, c.says), cmp.Or(c.doctorCause, c.cause).Remedy()
			for who, text := range f.doctor(t, p, "https://"+f.at[name]) {
				if !strings.Contains(text, says) || !strings.Contains(text, advice) {
					t.Errorf("doctor, %s: got %q, want %q and %q in it", who, text, says, advice)
				}
			}
		})
	}
}

// ask returns what each kind of client gives to status and log about a server: what is wrong, and what to do.
func (f *fronts) ask(t *testing.T, address string) map[string]string {
	t.Helper()
	said := map[string]string{}
	for _, auth := range []string{scom.AuthNetwork, scom.AuthWindows} {
		console := scom.Console{URL: address + "/OperationsManager", CAFile: f.cert, Auth: auth, Domain: "SCOM", User: "alice", Password: "secret"}
		client, err := scom.New(scom.Config{Consoles: []scom.Console{console}}, hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		for range 3 { // two log-ons without a verdict would silence the account
			err = client.LogOnAt(t.Context(), 0)
		}
		said[auth] = fmt.Sprint(err)
		if fault, ok := alert.FaultOf(err); ok {
			said[auth] = fault.Summary + ": " + fault.Cause.Remedy()
		}
	}
	for who, kind := range map[string]publisher.Kind{
		"LAM": moogsoft.Kind{}, "webhook": publisher.Webhook{}, "APEX": apex.Kind{Key: "key"},
		"Azure's log-on": azure.Config{RuleID: "dcr-" + strings.Repeat("0", 32), Stream: "Custom-A",
			TenantID: "t", ClientID: "c", ClientSecret: "secret", Authority: address},
	} {
		cfg := publisher.Config{Name: "to", Kind: kind, Endpoints: []publisher.EndpointConfig{{URL: address, PublicKeyFile: f.cert}}}
		to, err := publisher.New(cfg, hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry(), cfg.Name))
		if err != nil {
			t.Fatal(err)
		}
		defer to.Close()
		said[who] = "no failure"
		if away := to.Publish(t.Context(), []alert.Event{{Body: []byte(`{"a":1}`)}}, alert.PublishOptions{}).Err; away != nil {
			said[who] = away.Summary + ": " + away.Cause.Remedy()
		}
	}
	return said
}

// doctor returns the failures and warnings that doctor finds if the server is the console, the LAM and APEX, which gets a GET.
func (f *fronts) doctor(t *testing.T, p *rig.Testbed, address string) map[string]string {
	t.Helper()
	dir := p.Procs[0].Dir
	p.WriteFile(filepath.Join(dir, "SCOMConnectorConfig.json"), fmt.Sprintf(`{
		"ScomServers": [{"ScomAddressHost": "sim", "Url": "%s/OperationsManager", "CaFile": %q, "UserId": "alice", "Password": "plain:secret"}],
		"MoogServers": [{"MoogUrl": "%[1]s/events/scom", "MoogPublicKey": %[2]q}],
		"Destinations": [{"Name": "apex", "Type": "apex-aiops", "ApiKey": "plain:k3y", "Url": %[1]q, "CaFile": %[2]q}]}`, address, f.cert))
	_, out := rig.RunProgram(t, nil, "doctor", "--json", "--node", filepath.Join(dir, "node.json"))
	var report doctor.Report
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&report); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	found := map[string]string{"scom": "", "lam": "", "destination": ""}
	for _, h := range report.Checks {
		if _, ok := found[h.Part]; ok && (h.Result == doctor.ResultFail || h.Result == doctor.ResultWarning) {
			found[h.Part] += h.Observed + ": " + h.Remedy + "\n"
		}
	}
	return found
}
