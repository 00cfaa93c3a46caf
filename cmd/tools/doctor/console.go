package doctor

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cmd/daemon/health"
	"scomconnector/deploy/service"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/sdk"
)

// consoleSteps are the main checks of a console that follow the connection, in order. They are
// listed as not tried if the connection or the logon fails.
var consoleSteps = []string{"log-on", "rights", "version", "clock", "poll", "open alerts", "search",
	"lateness", "close"}

// consoleParts returns a part for each console, and the job that checks them all.
func (run *checkRun) consoleParts(ctx context.Context) ([]*reportPart, func()) {
	skipAll := func(reason string) ([]*reportPart, func()) {
		p := run.newPart("scom", "")
		p.add("", notTried("%s", reason))
		return []*reportPart{p}, func() {}
	}

	if run.cluster == nil {
		return skipAll(run.noClusterReason)
	}
	cfg, err := run.cluster.ScomConfig()
	if err != nil {
		return skipAll(err.Error())
	}

	localSDK := sdk.NewLocal(run.node.SDKConfig("", hclog.NewNullLogger()))
	cfg.DialSDK = localSDK.Dial
	cfg.Capture = run.opt.capture
	cfg.Lockout = run.lockout
	cfg.OneOff = true
	client, err := scom.New(cfg, hclog.NewNullLogger())
	if err != nil {
		return skipAll(err.Error())
	}

	byName := map[string]scom.Console{}
	for _, c := range cfg.Consoles {
		byName[c.Name+" "+c.URL] = c
	}
	var parts []*reportPart
	var configs []scom.Console
	for _, status := range client.Status() {
		p := run.newPart("scom", status.Name)
		p.redundancyGroup = "scom"
		parts = append(parts, p)
		c := byName[status.Name+" "+strings.TrimRight(status.URL, "/")]
		if c.URL == "" {
			c = byName[status.Name+" "+status.URL]
		}
		configs = append(configs, c)
	}
	return parts, func() {
		defer localSDK.Close() //nolint:errcheck // there is nowhere to report the error
		defer client.Close()
		run.checkConsoles(ctx, client, parts, configs)
	}
}

// checkConsoles checks the connections to all consoles in parallel. It then logs on to one console
// after the other, so that a rejected account is not tried again. The queries run in parallel
// again.
func (run *checkRun) checkConsoles(
	ctx context.Context, client *scom.Client, parts []*reportPart, configs []scom.Console,
) {
	usable := make([]bool, len(parts))
	var wg sync.WaitGroup
	for i, p := range parts {
		wg.Go(func() {
			p.reportProgress("connection")
			usable[i] = p.checkConsoleConnection(ctx, client, i, configs[i])
		})
	}
	wg.Wait()

	for i, p := range parts {
		if !usable[i] {
			p.skip("the connection failed", consoleSteps...)
			continue
		}
		p.reportProgress("log-on")
		if !p.checkLogOn(ctx, client, i) {
			usable[i] = false
			p.skip("not logged on", consoleSteps[1:]...)
		}
	}

	for i, p := range parts {
		if usable[i] {
			wg.Go(func() { p.checkQueries(ctx, client, i) })
		}
	}
	wg.Wait()

	compareConsoles(ctx, client, parts)
	run.checkClose(ctx, client, parts, usable)
}

func (p *reportPart) checkConsoleConnection(
	ctx context.Context, client *scom.Client, consoleIndex int, console scom.Console,
) bool {
	target, err := url.Parse(client.Status()[consoleIndex].URL)
	if err != nil {
		p.add("name", failed(err.Error(), "correct the address"))
		return false
	}
	if target.Scheme == "sdk" {
		return p.checkSDKConnection(ctx, target.Hostname())
	}

	r := route{
		target:        target,
		tls:           client.TLSConfigAt(consoleIndex),
		plainHTTPRisk: "the logon and the alerts are sent unencrypted",
	}
	if console.InsecureSkipVerify {
		r.unverifiedReason = "InsecureSkipVerify"
	}
	if console.ProxyURL != "" {
		r.proxy, err = url.Parse(console.ProxyURL)
		if err != nil {
			p.add("proxy", failed("its address is not a URL", "correct ProxyUrl"))
			return false
		}
	}
	if r.proxy == nil {
		r.refusedAdvice = "; if the console has another port, add it to ScomAddressHost, or set Url next to ScomAddressHost" +
			"; if it has no HTTPS, answer init with http://HOST, or begin Url with http://"
	}
	return p.checkConnection(ctx, r)
}

// checkLogOn logs on once, and reports whether that succeeded. It skips the logon while the
// account's logons are paused, because another failure might lock the account.
func (p *reportPart) checkLogOn(ctx context.Context, client *scom.Client, consoleIndex int) bool {
	if p.run.opt.NoLogOn {
		p.skip("the secret may be outdated", "log-on")
		return false
	}
	if reason := p.run.localNode.logOnPauseReason(); reason != "" && !p.run.opt.ForceLogOn {
		p.add("log-on",
			notTried("logons are paused to avoid a lockout: %s (--force logs on anyway, and may lock the account)", reason))
		return false
	}
	if client.IsLogOnPaused(consoleIndex) {
		p.add("log-on",
			notTried("authentication just failed for this account at another console, and more failures would lock it"))
		return false
	}

	start := time.Now()
	err := client.LogOnAt(ctx, consoleIndex)
	// With WinAuthOverride, Windows logs on as the person who runs doctor. The result shows how the
	// server responds, but nothing about the service's account.
	fault, isFault := alert.FaultOf(err)
	isRejected := isFault && fault.Class == alert.FaultAuth
	if p.run.cluster.WinAuthOverride && (err == nil || isRejected) {
		p.add("log-on", evaluateServiceAccount(service.NetworkAccount(p.run.opt.NodeFile), err))
		return err == nil
	}
	if err != nil {
		p.add("log-on", evaluateLogOn(err))
		return false
	}
	features := client.Status()[consoleIndex].Features
	p.addTimed("log-on", passed("accepted%s", roleSuffix(features)), start)
	return true
}

// evaluateServiceAccount returns the logon finding for WinAuthOverride. userErr is the result of
// the logon with the account of the person who runs doctor.
func evaluateServiceAccount(account string, userErr error) finding {
	f := notTried("only the service can log on as %s (WinAuthOverride); the other checks of this server use your account",
		account)
	if userErr != nil {
		f.observed += ", which failed: " + evaluateLogOn(userErr).observed
	}
	f.remedy = "make sure that " + account +
		" has SCOM's Operator role; once the service runs, `scomconnector status` shows whether it can log on"
	return f
}

func roleSuffix(f scom.Features) string {
	if f.Role == "" {
		return ""
	}
	return ", as " + f.Role
}

// evaluateLogOn explains a failed log-on.
func evaluateLogOn(err error) finding {
	fault, isFault := alert.FaultOf(err)
	if !isFault {
		return failed(err.Error(), "try again")
	}
	// Use Summary, which omits the time of a node's next attempt. That time does not matter here.
	if rejection, isRejected := errors.AsType[*scom.RejectedError](err); isRejected {
		remedy := health.ConsoleRemedy(fault.Cause)
		if fault.Cause.IsLogonRejection() {
			remedy += ". During an installation, run init --install again instead of secret set. " +
				"Do not retry before you have corrected something, because more failures lock the account"
		}
		return failed(rejection.Summary(), remedy)
	}
	// Report only the reason, because the step's name already mentions the logon.
	if logOn, is := errors.AsType[auth.LogOnError](fault.Err); is {
		return failed(logOn.Reason.Error(), health.ConsoleRemedy(fault.Cause))
	}
	return failed(fault.Err.Error(), health.ConsoleRemedy(fault.Cause))
}

// checkQueries runs the checks of a console that need a logon.
func (p *reportPart) checkQueries(ctx context.Context, client *scom.Client, consoleIndex int) {
	status := client.Status()[consoleIndex]
	p.checkGatewaySDK(ctx, client, consoleIndex)
	if p.run.cluster.WinAuthOverride {
		p.skip("the service's account may have another role than yours", "rights")
	} else {
		p.add("rights", evaluateRole(status.Features.Role))
	}

	p.reportProgress("poll of the last hour")
	start := time.Now()
	recent, response, err := queryStats(ctx, client, consoleIndex,
		alert.Query{From: alert.MillisOf(start.Add(-time.Hour))})
	status = client.Status()[consoleIndex]          // the poll has detected more features
	queriedAt := time.Now().Add(-response.Duration) // later than start, because the client first tests the console
	p.add("version", evaluateVersion(status.Features, status.ManagementGroup))
	if err != nil {
		p.skip("the poll below failed", "clock")
		p.add("poll", evaluatePollFault(err))
		p.skip("the poll failed", "open alerts", "search")
		p.checkLateness()
		return
	}

	// ServerDate is the response's Date header minus the time that the response took. So it is
	// roughly the start of the query, rounded down to a whole second.
	p.add("clock", evaluateClock(response.ServerDate.Time().Add(time.Second/2).Sub(queriedAt),
		time.Second+response.Duration, response.ServerDate != 0))
	f := evaluatePoll(recent)
	if since := client.Status()[consoleIndex].NoAlertsSince; f.result == ResultOK && !since.IsZero() {
		f = warned("SCOM shows this account no alert at all: none is open, and none was changed in the last 24 hours",
			"if SCOM has alerts, the account's role is limited: have an administrator of SCOM add it to an Operator role for all groups")
	}
	p.addTimed("poll", f, start)

	p.checkOpenAlerts(ctx, client, consoleIndex, recent)
	groups := p.checkGroups(ctx, client, consoleIndex)
	p.checkLateness()
	p.checkEvents(ctx, client, consoleIndex)
	// Near the end, so that long lists do not crowd other responses out of a bundle.
	p.checkComputers(ctx, client, consoleIndex, groups)
	if len(groups) > 0 {
		p.checkWatchers(ctx, client, consoleIndex)
	}
}

func evaluatePollFault(err error) finding {
	fault, isFault := alert.FaultOf(err)
	if !isFault {
		return failed(err.Error(), "try again")
	}
	return failed(fault.Err.Error(), health.ConsoleRemedy(fault.Cause))
}

// checkLateness reports how late SCOM returns changes. Only a leader that has polled can measure
// that.
func (p *reportPart) checkLateness() {
	late, known, reason := p.run.localNode.lateness()
	if !known {
		p.add("lateness", notTried("%s", reason))
		return
	}
	p.add("lateness", evaluateLateness(late, p.run.cluster.OverlapSeconds, p.run.cluster.SettleSeconds))
}

// errorText returns the message of an error for a finding. For an alert.Fault, that is the message
// of the underlying error.
func errorText(err error) string {
	if f, is := alert.FaultOf(err); is && f.Err != nil {
		return f.Err.Error()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "timeout"
	}
	return err.Error()
}
