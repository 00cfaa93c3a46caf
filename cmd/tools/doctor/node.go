package doctor

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"scomconnector/api/client"
	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// runningNode holds the status of the node that runs on this machine. A nil *runningNode means that
// no status could be read, and its methods accept that.
type runningNode struct{ status v1.Status }

func (r *runningNode) responds() bool { return r != nil }

// LogOnPauseReason returns why, according to this status, another logon to SCOM might lock the
// account. It returns "" if the status shows no such risk.
func LogOnPauseReason(s v1.Status) string { return (&runningNode{s}).logOnPauseReason() }

func (r *runningNode) logOnPauseReason() string {
	if r == nil {
		return ""
	}
	for _, n := range r.status.NextTries {
		if n.Account != "" {
			return "authentication failed for " + n.Account
		}
	}
	c, _ := lists.Find(r.status.SCOM, func(c v1.Console) bool {
		return c.State == "failing" && c.LastError != "" && alert.Cause(c.Cause).MayLockAccount()
	})
	return c.LastError
}

// lateness returns the longest measured delay between a change in SCOM and its appearance in a
// poll. If the node has no measurement, it returns the reason.
func (r *runningNode) lateness() (late time.Duration, known bool, reason string) {
	switch {
	case r == nil:
		return 0, false, "only the leader measures it, and no node runs here"
	case r.status.Leader != r.status.Node:
		return 0, false, "only the leader measures it: " + describeLeader(r.status.Leader)
	case len(r.status.Pipelines) == 0:
		return 0, false, "the node has not polled yet"
	}
	for _, p := range r.status.Pipelines {
		late = max(late, time.Duration(p.LatenessSeconds*float64(time.Second)))
	}
	return late, true, ""
}

func describeLeader(node string) string {
	if node == "" {
		return "there is none"
	}
	return node + " does"
}

// readToken returns the token to send to any member. It avoids the operator token, which a witness
// does not accept and must not learn.
func (o Options) readToken(n *settings.Node) string {
	if operatorToken, _ := settings.ReadToken(n.Auth.OperatorTokenFile); o.Token != "" && o.Token != operatorToken {
		return o.Token
	}
	// Without a token, a node's response shows whether it requires one.
	token, _ := settings.ReadToken(n.Auth.ReadTokenFile)
	return token
}

// localClient returns a client for the node on this machine, and its base URL. It sets n.Dial.
func (o Options) localClient(n *settings.Node) (c *client.Client, base string) {
	base = cmp.Or(o.URL, n.LocalURL())
	c = client.New(base, cmp.Or(o.Token, o.readToken(n)))
	n.Dial = o.Dial
	c.HTTP.Transport = n.LocalTransport()
	return c, base
}

// requestNodeStatus queries the status of the node on this machine, and adds the result to p. It
// returns nil if that node's status is unavailable.
func (run *checkRun) requestNodeStatus(ctx context.Context, p *reportPart) *runningNode {
	c, base := run.opt.localClient(run.node)
	p.warnOfUnencryptedToken(run.opt.URL, cmp.Or(run.opt.Token, run.opt.readToken(run.node)))

	status, err := c.Status(ctx)
	apiErr, isAPIErr := errors.AsType[*client.Error](err)
	switch {
	case isAPIErr && apiErr.Code == http.StatusUnauthorized:
		p.add("status", warned(base+" requires a token, so the cluster's state was not checked",
			"--token-file FILE gives the content of ReadTokenFile"))
		return nil
	case err != nil:
		p.add("status", notTried("no node runs here (%v), so the cluster's state was not checked", err))
		return nil
	}
	if status.Node != run.node.NodeID {
		p.add("status", warned(fmt.Sprintf("%s is the node %s, not %s", base, status.Node, run.node.NodeID),
			"name this node's own address with --url"))
		return nil
	}
	p.add("status", evaluateVerdict(status))
	return &runningNode{status: status}
}

func evaluateVerdict(s v1.Status) finding {
	f := finding{result: ResultOK, observed: s.Verdict.Text, remedy: s.Verdict.Do}
	switch s.Verdict.Level {
	case v1.Stopped:
		f.result = ResultFail
	case v1.Degraded:
		f.result = ResultWarning
	}
	return f
}

// checkPeer checks another member, both in the local node's status and by connecting to it.
func (p *reportPart) checkPeer(ctx context.Context, member cluster.Member) {
	if local := p.run.localNode; local.responds() && local.status.Member(member.NodeID).Retired != "" {
		retired := local.status.Member(member.NodeID)
		p.add("cluster", warned(retired.Fault, safety.RetiredRemedy(retired)))
		return
	}

	p.reportProgress("connection")
	p.add("cluster", p.run.localNode.evaluateMember(member.NodeID))
	host, _, err := net.SplitHostPort(member.ClusterAddress)
	if err != nil || !p.checkName(ctx, "name", host) {
		p.skip("the name does not resolve", "tcp", "tls")
	} else if conn := p.checkDial(ctx, "tcp", member.ClusterAddress, ""); conn == nil {
		p.downgradeIfNotStarted(member.ClusterAddress)
		p.skip("there is no connection", "tls")
	} else {
		p.checkPeerTLS(ctx, conn, member)
		conn.Close()
	}

	p.checkPeerHealth(ctx, member)
	if run := p.run; run.opt.capture != nil { // a bundle queries the member's status
		p.warnOfUnencryptedToken(member.Url, run.opt.readToken(run.node))
	}
}

// downgradeIfNotStarted turns the last check, a failed connection to a peer, into a warning if this
// machine's node has returned no status. A cluster is set up one machine after the other, so the
// first machine finds no peers.
func (p *reportPart) downgradeIfNotStarted(address string) {
	if p.run.localNode.responds() {
		return
	}
	check := &p.checks[len(p.checks)-1]
	check.Result = ResultWarning
	check.Remedy = "start that node, unless it is not installed yet"
	if _, port, err := net.SplitHostPort(address); err == nil {
		check.Remedy = fmt.Sprintf("the node is not running yet, or port %s is closed: run doctor again once it runs", port)
	}
}

// evaluateMember interprets the local node's status of another member.
func (r *runningNode) evaluateMember(id string) finding {
	if r == nil {
		return notTried("this needs a running node on this machine")
	}
	for _, member := range r.status.Members {
		switch {
		case member.Node != id:
		case member.Fault != "":
			return failed("unreachable: "+member.Fault,
				"follow the advice of the status, and of this member's other checks")
		case member.Part == v1.PartWithout:
			return warned("reachable, but it cannot use etcd", "run doctor there")
		case !member.Voter:
			return warned("reachable, but it has no vote yet",
				"wait until it has caught up; if this persists, check its log")
		default:
			return passed("last contact %v ago, version %s",
				r.status.Time.Sub(member.LastContact).Round(time.Second), member.Version)
		}
	}
	return warned("the cluster does not know this member",
		"Members must be the same in every node.json; restart one node after the other, the leader last")
}

// checkPeerTLS checks that this node trusts the member's certificate, without using the nodes'
// protocol. It does not notice if the member rejects this node's certificate, which TLS 1.3 reports
// only after the handshake.
func (p *reportPart) checkPeerTLS(ctx context.Context, conn net.Conn, member cluster.Member) {
	files := p.run.node.ClusterTls
	if files.CertFile == "" {
		p.add("tls", notTried("the settings name no ClusterTls: this works only if all nodes are on one machine"))
		return
	}
	conf, err := peer.FileTLS(files.CertFile, files.KeyFile, files.CaFile).Client()
	if err != nil {
		p.add("tls", failed(err.Error(), "correct ClusterTls in node.json"))
		return
	}
	p.checkHandshake(ctx, conn, route{target: &url.URL{Scheme: "https", Host: member.NodeID}, tls: conf})
}

// checkPeerHealth requests /healthz at the member's own URL, to which Moogsoft may send close
// requests.
func (p *reportPart) checkPeerHealth(ctx context.Context, member cluster.Member) {
	if member.Url == "" {
		p.add("page", notTried("Members names no Url"))
		return
	}

	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	transport := &http.Transport{DialContext: p.run.opt.Dial, DisableKeepAlives: true, TLSClientConfig: p.run.node.MemberTLS()}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(member.Url, "/")+"/healthz", nil)
	if err != nil {
		p.add("page", failed(err.Error(), "correct its Url in Members"))
		return
	}

	start := time.Now()
	res, err := transport.RoundTrip(req)
	if err != nil {
		p.add("page", evaluatePageError(member.Url, err))
		if op, is := errors.AsType[*net.OpError](err); is && op.Op == "dial" {
			p.downgradeIfNotStarted(req.URL.Host)
		}
		return
	}
	res.Body.Close()
	if res.StatusCode == http.StatusServiceUnavailable {
		p.add("page", warned(member.Url+" reports that it is unhealthy", "its status page and its log say why"))
		return
	}
	if res.StatusCode != http.StatusOK {
		p.add("page", failed(fmt.Sprintf("%s/healthz returns HTTP %d", member.Url, res.StatusCode),
			"check what listens on that port"))
		return
	}
	p.addTimed("page", passed("%s is reachable", member.Url), start)
}

// warnOfUnencryptedToken adds a warning if the token would be sent to the URL without encryption.
func (p *reportPart) warnOfUnencryptedToken(address, token string) {
	if token != "" && settings.IsUnencrypted(address) {
		p.add("token", warned("with http:// the token is sent unencrypted", "turn on HTTPS (docs/https.md)"))
	}
}

func evaluatePageError(address string, err error) finding {
	if _, is := errors.AsType[x509.UnknownAuthorityError](err); is {
		return warned(address+" is reachable, but has a certificate that this machine does not trust",
			"browsers and senders of close requests must trust it")
	}
	return evaluateDialError(address, err)
}
