package rig

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"scomconnector/publisher/publishertest"
	"scomconnector/test/freeport"
)

// The account at a Postfix, and its only mailbox.
const (
	PostfixUser     = "scom@contoso.com"
	PostfixPassword = "simulated mail password"
	PostfixMailbox  = "dba@contoso.com"
)

// Postfix is a real mail server with a folder of its own.
type Postfix struct {
	// Relay takes any mail without encryption. Submission needs STARTTLS and a logon, and Wrapped
	// needs TLS at once and a logon. Each is HOST:PORT.
	Relay, Submission, Wrapped string
	CertFile                   string

	t   testing.TB
	dir string
}

const postfixMain = `compatibility_level = 3.6
queue_directory = DIR/queue
data_directory = DIR/data
maillog_file_prefixes = DIR
maillog_file = DIR/log
myhostname = relay.contoso.com
mydestination =
alias_maps =
inet_protocols = ipv4
smtpd_peername_lookup = no
in_flow_delay = 0
smtpd_helo_restrictions = reject_non_fqdn_helo_hostname
virtual_mailbox_domains = contoso.com
virtual_mailbox_base = DIR/mail
virtual_mailbox_maps = inline:{ ` + PostfixMailbox + `=box/ }
virtual_uid_maps = static:65534
virtual_gid_maps = static:65534
smtpd_tls_chain_files = DIR/server.pem
smtpd_sasl_local_domain = contoso.com
cyrus_sasl_config_path = DIR/sasl
`

const postfixMaster = `RELAY inet n - n - - smtpd
SUBMISSION inet n - n - - smtpd -o smtpd_tls_security_level=encrypt LOGON
WRAPPED inet n - n - - smtpd -o smtpd_tls_wrappermode=yes LOGON
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
tlsmgr unix - - n 1000? 1 tlsmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
proxymap unix - - n - - proxymap
virtual unix - n n - - virtual
anvil unix - - n - 1 anvil
postlog unix-dgram n - n - 1 postlogd
`

// StartPostfix runs a Postfix until the test ends. That needs root.
func StartPostfix(t testing.TB) *Postfix {
	_, err := exec.LookPath("saslpasswd2")
	Require(t, err == nil && os.Geteuid() == 0, "postfix and sasl2-bin, as root")
	dir, err := os.MkdirTemp("", "postfix") //nolint:usetesting // Postfix's account cannot enter a test's folder
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	p := &Postfix{
		Relay: freeport.Reserve(t), Submission: freeport.Reserve(t), Wrapped: freeport.Reserve(t),
		CertFile: filepath.Join(dir, "server.crt"), t: t, dir: dir,
	}
	p.writeSettings()

	setUp := exec.Command("sh", "-ec", `mkdir queue mail; chown nobody mail; saslpasswd2 -p -c -f sasl/users "$0"
		chmod 755 . sasl; chmod 644 *.cf sasl/*; postfix -c "$PWD" check`, PostfixUser)
	setUp.Dir = dir
	setUp.Stdin = strings.NewReader(PostfixPassword)
	if out, err := setUp.CombinedOutput(); err != nil {
		t.Fatalf("set up Postfix: %v: %s%s", err, out, p.Log())
	}

	master := exec.Command("/usr/lib/postfix/sbin/master", "-c", dir)
	if err := master.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		master.Process.Signal(syscall.SIGTERM) // it ends its children too
		master.Wait()
	})
	Await(t, "Postfix starts", time.Minute, func() bool { return strings.Contains(p.Log(), "daemon started") })
	return p
}

func (p *Postfix) writeSettings() {
	cert, err := publishertest.SelfSigned(publishertest.LeafOptions{Hosts: []string{"relay.contoso.com"}})
	if err != nil {
		p.t.Fatal(err)
	}
	fill := strings.NewReplacer("DIR", p.dir, "RELAY", p.Relay, "SUBMISSION", p.Submission, "WRAPPED", p.Wrapped,
		"LOGON", "-o smtpd_sasl_auth_enable=yes -o smtpd_client_restrictions=permit_sasl_authenticated,reject")
	WriteSecret(p.t, p.dir, "main.cf", fill.Replace(postfixMain))
	WriteSecret(p.t, p.dir, "master.cf", fill.Replace(postfixMaster))
	WriteSecret(p.t, p.dir, "server.crt", string(cert.CertPEM))
	WriteSecret(p.t, p.dir, "server.pem", string(cert.KeyPEM)+string(cert.CertPEM))
	WriteSecret(p.t, filepath.Join(p.dir, "sasl"), "smtpd.conf",
		fmt.Sprintf("pwcheck_method: auxprop\nauxprop_plugin: sasldb\nmech_list: PLAIN LOGIN\nsasldb_path: %s/sasl/users\n", p.dir))
}

// Log returns all that Postfix has logged.
func (p *Postfix) Log() string {
	text, _ := os.ReadFile(filepath.Join(p.dir, "log")) // it does not exist before the first line
	return string(text)
}

// MailFiles lists the mails in the mailbox.
func (p *Postfix) MailFiles() []string {
	files, _ := filepath.Glob(filepath.Join(p.dir, "mail", "box", "new", "*")) // the pattern is valid
	return files
}
