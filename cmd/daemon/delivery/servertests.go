package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/scom"
	"scomconnector/poller/source"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// Limits on the failed logons that tests of new settings may cause. They are needed because the
// lockout.Guard only pauses a password that has failed. It does not stop a person who tries one
// password after another, which could lock the account.
const (
	// lockoutWindow is a little more than the half hour for which most directories, such as Active
	// Directory, count failed logons.
	lockoutWindow = 35 * time.Minute
	// maxLogonFailures stays below the strictest usual policy, which locks an account at the third
	// failure.
	maxLogonFailures = 2
	// maxLogonFailuresInRepair is the higher limit for testing a replacement of a secret that the
	// server rejects. The rejected secret accounts for two of them.
	maxLogonFailuresInRepair = 4
)

// serverTest is the test of a server whose address or secret differs from the settings in use.
type serverTest struct {
	v1.ServerTest
	user           string    // the account that failed logons may lock; empty for an API key, or if no logon is made
	isRepair       bool      // the secret in use is rejected, so the new one replaces nothing that works
	lastOK         time.Time // when the server last worked with the settings in use
	checkReachable func(context.Context) error
	logOn          func(context.Context) (v1.TestResult, string)
}

// failedLogon is a failed logon that a test has caused. The Runner keeps its own list of them,
// because the replicated logonStore does not get the failures of tests at destinations.
type failedLogon struct {
	user string
	at   time.Time
}

// TestSettings tests the new addresses, secrets and SCOM groups in the text of a settings file.
// Addresses and secrets are tested with separate clients, so that the sessions in use are not
// touched.
func (r *Runner) TestSettings(ctx context.Context, text []byte) ([]v1.ServerTest, error) {
	select {
	case r.testLock <- struct{}{}:
		defer func() { <-r.testLock }()
	case <-ctx.Done():
		return nil, errors.New("another test is in progress")
	}

	current := r.state.Config().Text
	options := settings.Options{Dir: r.Node.Dir}
	next, faults := settings.ParseCluster(settings.ClusterFileName, settings.Unmasked(text, current), options)
	if len(faults) > 0 {
		return nil, faults
	}

	// Ignore faults of the settings in use. The new settings have no faults, so their entry differs
	// from a faulty one, and is tested as new.
	inUse, _ := settings.ParseCluster("", current, options)
	groups := make(chan []v1.ServerTest, 1)
	// Test the SCOM groups concurrently, so that a server that hangs does not use up their time.
	go func() { groups <- r.testNewGroups(ctx, inUse, next) }()
	consoles, done := r.consoleTests(inUse, next)
	defer done()
	all := slices.Concat(consoles, r.destinationTests(inUse, next), r.syncBackTests(inUse, next))
	runPendingTests(ctx, all, func(test *serverTest) {
		if err := test.checkReachable(ctx); err != nil {
			test.Result = v1.TestFailed
			test.Text = strings.TrimPrefix(err.Error(), test.Server+": ")
			if netfault.IsProxyLoginRejected(err) {
				// A rejected secret is tolerated if the server rejects the secret in use too. That
				// exception does not apply to a rejection by the proxy.
				test.Result = v1.TestRejected
				test.isRepair = false
			}
		}
	})
	r.limitLogons(all)
	runPendingTests(ctx, all, func(test *serverTest) { test.Result, test.Text = test.logOn(ctx) })

	var results []v1.ServerTest
	for _, test := range all {
		test.NeedsForce = test.NeedsForce || test.Result == v1.TestRejected && !test.isRepair
		results = append(results, test.ServerTest)
	}
	return append(results, <-groups...), nil
}

// runPendingTests runs a step for all tests that have no result yet. They run concurrently, so that
// a server that hangs does not use up the time of the others.
func runPendingTests(ctx context.Context, all []*serverTest, step func(*serverTest)) {
	var wg sync.WaitGroup
	for _, test := range all {
		if test.Result != "" {
			continue
		}
		wg.Go(func() {
			step(test)
			if test.Result == v1.TestFailed && ctx.Err() != nil {
				test.Result = v1.NotTested
				test.Text = "it did not respond in time"
			}
		})
	}
	wg.Wait()
}

// limitLogons allows each account one test logon, or none if that could lock the account. If several
// servers share an account, the logon is made at the reachable server that worked last, because a
// failure at a broken server proves nothing about the secret.
func (r *Runner) limitLogons(all []*serverTest) {
	testedAt := map[string]string{}
	for _, test := range slices.SortedStableFunc(slices.Values(all), func(a, b *serverTest) int { return b.lastOK.Compare(a.lastOK) }) {
		if test.Result != "" || test.user == "" {
			continue
		}
		if server, taken := testedAt[test.user]; taken {
			test.Result = v1.NotTested
			test.Text = "it is reachable, and its account is tested only at " + server
			continue
		}
		testedAt[test.user] = test.Server
		if n, last := r.countRecentLogonFailures(test.user); n >= maxLogonFailuresInRepair ||
			n >= maxLogonFailures && !test.isRepair {
			test.Result = v1.NotTested
			test.NeedsForce = true
			test.Text = fmt.Sprintf("%d logons of %s have failed recently, and another could lock the account; repeat this after %s",
				n, test.user, human.UTC(last.Add(lockoutWindow)))
		}
	}
}

// countRecentLogonFailures counts a user's failed logons within lockoutWindow, with any password.
// It also returns the time of the last one.
func (r *Runner) countRecentLogonFailures(user string) (n int, last time.Time) {
	var shared, local []time.Time
	for _, block := range r.state.LogonBlocks() {
		if lockout.UserWithoutDomain(block.Account) == user && time.Since(block.At) < lockoutWindow {
			// Count at most two for each password, so that an outdated password cannot prevent the
			// test of its replacement.
			shared = append(shared, slices.Repeat([]time.Time{block.At}, int(min(block.Rejections, 2)))...)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failedLogons = slices.DeleteFunc(r.failedLogons, func(f failedLogon) bool {
		return time.Since(f.at) >= lockoutWindow
	})
	for _, f := range r.failedLogons {
		if f.user == user {
			local = append(local, f.at)
		}
	}
	return max(len(shared), len(local)), slices.MaxFunc(slices.Concat(shared, local, []time.Time{{}}), time.Time.Compare)
}

func (r *Runner) addFailedLogon(user string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failedLogons = append(r.failedLogons, failedLogon{user: user, at: time.Now()})
}

// untestable returns a test that already has the result NotTested.
func untestable(server string, reason error) *serverTest {
	return &serverTest{ServerTest: v1.ServerTest{Server: server, Result: v1.NotTested, Text: reason.Error()}}
}

// newTestClient returns a SCOM client for testing consoles (SCOM servers).
func (r *Runner) newTestClient(cfg *settings.Cluster) (*scom.Client, error) {
	consoles, unreadable := cfg.ReadableScomConfig()
	consoles.Dial = r.Dial
	consoles.DialSDK = r.DialSDK
	consoles.Lockout = r.Lockout
	consoles.OneOff = true
	client, err := scom.New(consoles, hclog.NewNullLogger())
	return client, cmp.Or(unreadable, err)
}

// consoleTests returns a test for each new or changed console. Call done afterwards to sign out.
func (r *Runner) consoleTests(inUse, next *settings.Cluster) (all []*serverTest, done func()) {
	client, err := r.newTestClient(next)
	if err != nil {
		all = append(all, untestable("SCOM", err))
	}
	if client == nil {
		return all, func() {}
	}
	if group := r.state.ManagementGroup(); group != "" && next.ManagementGroup == "" {
		bindToManagementGroup(client, next, group)
	}

	before, _ := r.newTestClient(inUse) // if this fails, all consoles count as new
	if before != nil {
		defer before.Close()
	}

	clients := r.currentClientSet()
	for i, console := range client.Consoles() {
		if before != nil && before.HasConsole(console) {
			continue
		}
		test := &serverTest{
			user:           lockout.UserWithoutDomain(client.AccountNameAt(i)),
			checkReachable: func(ctx context.Context) error { return client.CheckReachableAt(ctx, i) },
		}
		test.Server = "console " + console.Name
		if clients != nil {
			test.isRepair = clients.scom.IsUserRejected(test.user)
			test.lastOK = clients.scom.LastOK(console.Name)
		}

		test.logOn = func(ctx context.Context) (v1.TestResult, string) { return r.testConsole(ctx, test, client, i) }
		if before != nil && before.HasLogOn(console) { // for example, only CaFile has changed
			test.user = ""
			test.logOn = func(context.Context) (v1.TestResult, string) {
				return v1.NotTested, "it is reachable; no logon was made, since a failure would pause the password in use"
			}
		}
		all = append(all, test)
	}
	return all, client.Close
}

// testConsole logs on at the client's console with index i, and returns the result and its text.
func (r *Runner) testConsole(ctx context.Context, test *serverTest, client *scom.Client, i int) (v1.TestResult, string) {
	// isRepair means that SCOM rejects the password in use, so the account's password has probably
	// been changed in Active Directory. The proposed password may have been rejected in a test
	// before that change, and work by now. So it is then tried again, although a rejection normally
	// pauses its logons.
	err := client.TestLogOnAt(ctx, i, test.isRepair)
	if err == nil {
		return v1.TestPassed, client.AccountNameAt(i) + " can log on and read alerts"
	}
	if rejected, ok := errors.AsType[*scom.RejectedError](err); ok {
		text := "no logon was made now, and the last one with this password ended so: " + rejected.Summary()
		if rejected.Cause != "" { // otherwise no logon was made, and the rejection is a stored one
			text = rejected.Summary()
			r.addFailedLogon(test.user)
		}
		return v1.TestRejected, text + "; to avoid a lockout, this password is not tried again before " + human.UTC(rejected.Until)
	}

	text := strings.TrimPrefix(err.Error(), test.Server+": ")
	switch fault, ok := alert.FaultOf(err); {
	case ok && fault.Cause == alert.CauseLogonResultUnknown:
		return v1.NotTested, text
	case ok && fault.Class == alert.FaultAuth && fault.Cause != alert.CauseKerberosRealm:
		return v1.TestRejected, text
	}
	return v1.TestFailed, text
}

// endpointConfigs returns one configuration for each readable endpoint of a destination. It leaves
// out the names and limits, because a change of those needs no test. Only a LAM keeps its name.
func endpointConfigs(cfg *settings.Cluster, d settings.Destination) (all []publisher.Config, unreadable error) {
	whole, unreadable := cfg.ReadablePublisherConfig(d)
	for _, endpoint := range whole.Endpoints {
		if d.Type != settings.TypeLAM {
			endpoint.Name = ""
		}
		all = append(all, publisher.Config{
			Kind:       whole.Kind,
			SecretKeys: whole.SecretKeys,
			Endpoints:  []publisher.EndpointConfig{endpoint},
		})
	}
	return all, unreadable
}

// destinationTests returns a test for each new or changed endpoint of a destination.
func (r *Runner) destinationTests(inUse, next *settings.Cluster) (all []*serverTest) {
	var known []publisher.Config
	for _, d := range inUse.AllDestinations() {
		addresses, _ := endpointConfigs(inUse, d) // an unreadable endpoint counts as new
		known = append(known, addresses...)
	}

	for _, d := range next.AllDestinations() {
		addresses, err := endpointConfigs(next, d)
		if err != nil {
			all = append(all, untestable("destination "+d.Name, err))
		}
		for _, cfg := range addresses {
			same := func(k publisher.Config) bool {
				k.SecretKeys = cfg.SecretKeys // ignore SecretKeys: a key that is sent to this endpoint is also compared as part of Kind
				return reflect.DeepEqual(k, cfg)
			}
			if !slices.ContainsFunc(known, same) {
				all = append(all, r.newDestinationTest(d, cfg))
			}
		}
	}
	return all
}

// newDestinationTest returns the test of the single endpoint in cfg.
func (r *Runner) newDestinationTest(d settings.Destination, cfg publisher.Config) *serverTest {
	endpoint := &cfg.Endpoints[0]
	spec := r.currentClientSet().specOf(d.Pipeline())
	cfg.Name = d.Name
	cfg.Dial = r.Dial
	test := &serverTest{checkReachable: func(ctx context.Context) error { return publisher.CheckReachable(ctx, cfg) }}
	if spec != nil {
		test.isRepair = spec.destClient.SecretRejected()
		test.lastOK = spec.destClient.LastOK(endpoint.URL)
	}
	test.Server = "LAM " + endpoint.Name
	if d.Type != settings.TypeLAM {
		test.Server = "destination " + d.Name
		endpoint.Name = d.Name
	}
	test.user = endpointUser(*endpoint)
	test.logOn = func(ctx context.Context) (v1.TestResult, string) {
		switch t, err := publisher.Test(ctx, cfg); {
		case err != nil:
			return v1.TestFailed, err.Error()
		case t.SecretRejected:
			if test.user != "" {
				r.addFailedLogon(test.user)
			}
			return v1.TestRejected, t.Outage.Err.Error()
		case t.Outage != nil:
			return v1.TestFailed, t.Outage.Err.Error()
		case len(t.RejectedRecipients) > 0:
			return v1.TestFailed, "it rejects " + strings.Join(t.RejectedRecipients, "; ")
		case t.Verified:
			return v1.TestPassed, "it accepts a request without alerts"
		}
		return v1.NotTested, "it is reachable, but " + remainingTestHint(d)
	}
	return test
}

// remainingTestHint tells the operator how to test a destination that a request without events could
// not verify. Some destinations can only be tested with a real incident. A pager may accept a test
// event even with a wrong key, and shows it to nobody. A webhook with the setting CloseUrl gets no
// test events at its main URL. A destination that stores alerts in a table accepts no test events.
func remainingTestHint(d settings.Destination) string {
	if !d.AcceptsSelfEvents() {
		return "only a real alert shows whether it works: scomconnector send ID --destination " + d.Name
	}
	if d.LifeCycle().TestEventsInOutage() || d.HasCloseURL() || d.IsCreateOnly() {
		return "only a real incident shows whether it works: scomconnector destination test " + d.Name + " --page opens one"
	}
	return "only a test message shows whether it works: scomconnector destination test " + d.Name + " posts one"
}

// endpointUser returns the user name for an endpoint or its proxy, without the domain. That account
// may be in the same directory as the account for SCOM, so their failed logons count together.
func endpointUser(endpoint publisher.EndpointConfig) string {
	return lockout.UserWithoutDomain(cmp.Or(endpoint.Username, endpoint.ProxyUsername))
}

// syncBackTests returns a test for each new or changed API from which a SyncBack reads the states of
// alerts back from a destination.
func (r *Runner) syncBackTests(inUse, next *settings.Cluster) (all []*serverTest) {
	var known []publisher.Config
	for _, d := range inUse.SyncBackDestinations() {
		s, _ := inUse.SyncBackConfig(d) // an unreadable configuration counts as new
		known = append(known, s.API)
	}
	for _, d := range next.SyncBackDestinations() {
		if s, err := next.SyncBackConfig(d); err != nil {
			all = append(all, untestable("SyncBack of "+d.Name, err))
		} else if !slices.ContainsFunc(known, func(k publisher.Config) bool { return reflect.DeepEqual(k, s.API) }) {
			all = append(all, r.newSyncBackTest(s))
		}
	}
	return all
}

func (r *Runner) newSyncBackTest(s settings.SyncBackConfig) *serverTest {
	s.API.Dial = r.Dial
	test := &serverTest{
		checkReachable: func(ctx context.Context) error { return publisher.CheckReachable(ctx, s.API) },
		user:           endpointUser(s.API.Endpoints[0]),
	}
	test.Server = "SyncBack of " + s.Destination
	test.logOn = func(ctx context.Context) (v1.TestResult, string) {
		err := publisher.TestSource(ctx, s.API, s.Source)
		switch outage, ok := errors.AsType[*alert.Outage](err); {
		case err == nil:
			return v1.TestPassed, "its API can be read"
		case !ok:
			return v1.TestFailed, err.Error()
		case outage.Status == http.StatusUnauthorized, outage.Status == http.StatusProxyAuthRequired:
			if test.user != "" {
				r.addFailedLogon(test.user)
			}
			return v1.TestRejected, outage.Err.Error()
		default:
			return v1.TestFailed, outage.Err.Error()
		}
	}
	return test
}

// testNewGroups checks that SCOM knows the groups that the next settings add. It uses the session of
// the running pipelines, so it needs no logon.
func (r *Runner) testNewGroups(ctx context.Context, inUse, next *settings.Cluster) (all []v1.ServerTest) {
	known := inUse.AllGroups()
	added := slices.DeleteFunc(next.AllGroups(), func(name string) bool { return slices.Contains(known, name) })
	if len(added) == 0 {
		return nil
	}
	client, err := r.SCOMClient()
	if err != nil {
		return []v1.ServerTest{untestable("Groups", err).ServerTest}
	}

	listed := client.GroupNames(ctx)
	for _, name := range added {
		t := v1.ServerTest{Server: "group " + strconv.Quote(name), Result: v1.TestPassed, Text: "SCOM has it"}
		switch _, err := client.Poll(ctx, alert.Query{IDs: []alert.ID{{}}, Group: name}, func(alert.Row) error { return nil }); {
		case source.IsUnknownGroup(err):
			t.Result = v1.TestRejected
			t.Text = err.Error()
			t.NeedsForce = true
			if nearest, typos := normalise.NearestName(name, listed); nearest != "" && typos > 0 {
				t.Text += fmt.Sprintf(" (nearest: %q)", nearest)
			}
		case err != nil:
			t.Result = v1.TestFailed
			t.Text = err.Error()
		}
		all = append(all, t)
	}
	return all
}
