package settings

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/scom"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// check applies the rules between keys, and derives the values that the file leaves out. A value
// that was already rejected normally gets no second fault.
func (c *Cluster) check(r *reader, opts Options) {
	for i := range c.ScomServers {
		c.ScomServers[i].index = i
		c.ScomServers[i].check(r, fmt.Sprintf("ScomServers[%d]", i), c.WinAuthOverride)
	}
	for i := range c.MoogServers {
		c.MoogServers[i].check(r, fmt.Sprintf("MoogServers[%d]", i))
	}

	c.checkLAMs(r)
	c.checkPolling(r)
	c.checkTimeouts(r)
	c.checkAuth(r, opts.GOOS)
	checkExpressions(r, "", normalise.Config{
		SeverityMap:  c.SeverityMap,
		Filter:       c.Filter,
		GlobalFilter: c.GlobalFilter,
		Mapping:      c.Mapping,
	})
	c.checkEvents(r)
	c.checkEntries(r)
	c.checkGlobalFilter(r)
	c.checkMuteWindows(r)
	c.warnOfSurprisingValues(r)

	if problem := nodeAddressProblem(c.ConnectorUrl); problem != "" {
		r.warnInvalid("ConnectorUrl", "such as http://scomc.contoso.com:8085", "%s", problem)
	}
	c.ConnectorUrl = strings.TrimRight(c.ConnectorUrl, "/")
	if c.PollCriteriaDateFormat != "" {
		r.warn("PollCriteriaDateFormat",
			"is not used: requests to SCOM have UTC times in ISO format; if a console rejects that, set CriteriaDateForm to \"space\"")
	}
	c.ReconcileMinutes = cmp.Or(c.ReconcileMinutes, 24*time.Hour) // without reconciles, alerts could be lost
	c.sortServers()
}

// sortServers sorts by priority. Servers without one come last.
func (c *Cluster) sortServers() {
	lastPriority := 0
	for _, s := range c.ScomServers {
		lastPriority = max(lastPriority, s.Priority)
	}
	for i := range c.ScomServers {
		if c.ScomServers[i].Priority == 0 {
			lastPriority++
			c.ScomServers[i].Priority = lastPriority
		}
	}
	slices.SortStableFunc(c.ScomServers, func(a, b ScomServer) int { return cmp.Compare(a.Priority, b.Priority) })
}

// check derives the web console's address and checks the credentials.
func (s *ScomServer) check(r *reader, path string, winAuth bool) {
	if s.Api == apiSDK {
		s.checkSDK(r, path, winAuth)
		return
	}

	scheme := "https"
	host := s.ScomAddressHost
	if before, after, ok := strings.Cut(host, "://"); ok {
		scheme = strings.ToLower(before)
		host = after
	}
	host = strings.TrimRight(host, "/")
	switch {
	case host == "" && s.Url == "" && !r.isSet(path+".Url"):
		r.addFault(path, "", "needs a ScomAddressHost or a Url")
	case host != "" && (linkProblem(scheme+"://"+host) != "" || strings.Contains(host, "/")):
		r.addFault(path+".ScomAddressHost", "HOST or HOST:PORT; a full address goes into Url",
			"%q is not a host", ClipRedacted(s.ScomAddressHost))
	case host != "" && s.Url == "":
		s.Url = scheme + "://" + host + "/OperationsManager"
	}

	s.Url = strings.TrimRight(s.Url, "/")
	s.Name = host
	if s.Name == "" {
		if u, err := url.Parse(s.Url); err == nil {
			s.Name = u.Host
		}
	}

	if problem := consoleAddressProblem(s.Url); problem != "" {
		r.warnInvalid(s.addressKey(r, path), "such as https://scom1.contoso.com/OperationsManager", "%s", problem)
	}
	if publisher.IsUnencrypted(s.Url) {
		exposed := "the password"
		if s.Auth != scom.AuthNetwork && s.LoginForm == "" {
			exposed = "alerts and the session"
		}
		r.warn(path, "%s is not encrypted: others on the network can read %s", s.Url, exposed)
	}
	if s.InsecureSkipVerify {
		r.warn(path+".InsecureSkipVerify",
			"the console's certificate is not verified, so somebody on the network could intercept the password; set CaFile instead")
	}
	s.checkCredentials(r, path, winAuth)
}

// addressKey returns the path of the key that holds the console's address.
func (s *ScomServer) addressKey(r *reader, path string) string {
	if r.isSet(path + ".Url") {
		return path + ".Url"
	}
	return path + ".ScomAddressHost"
}

// check derives the LAM's address and checks its proxy and certificates.
func (m *MoogServer) check(r *reader, path string) {
	if r.hasFault(path + ".MoogUrl") {
		return
	}
	m.Address = m.address()
	if m.Address == "" {
		r.warn(path, "is ignored, since it has no address: set MoogUrl, or MoogIp and MoogPort")
		return
	}
	if linkProblem(m.Address) != "" {
		r.addFault(path+".MoogIp", "a host name or an IP address", "%q is not a host", ClipRedacted(m.MoogIp))
		return
	}

	if problem := lamAddressProblem(m.Address); problem != "" {
		key := path + ".MoogUrl"
		if m.MoogUrl == "" {
			key = path + ".MoogIp"
		}
		r.warnInvalid(key, "such as https://moog.contoso.com/events/scom_lam", "%s", problem)
	}

	m.Password.allowNonUTF8()
	m.ProxyPassword.allowNonUTF8()
	if publisher.IsUnencrypted(m.Address) {
		r.warn(path, "%s is not encrypted: others on the network can read alerts and the token", m.Address)
	}
	m.Name = cmp.Or(m.MoogAddressDisplay, m.Address)
	if (m.ClientCertFile == "") != (m.ClientKeyFile == "") {
		r.addFault(path, "", "ClientCertFile and ClientKeyFile must be set together: one of them is missing")
	}
	if m.Username != "" && m.Password.IsZero() && !r.hasFault(path+".Password") {
		r.addFault(path+".Password", AcceptedSecretForms, "is empty although there is a Username")
	}
	if m.IsProxyRequired {
		m.checkProxy(r, path)
	}
}

func (m *MoogServer) address() string {
	if m.MoogUrl != "" {
		return m.MoogUrl
	}
	if m.MoogIp == "" {
		return ""
	}
	scheme := "https"
	if !m.IsSslEnabled {
		scheme = "http"
	}
	return scheme + "://" + hostPort(m.MoogIp, m.MoogPort) + "/"
}

func hostPort(host string, port int) string {
	switch {
	case port != 0:
		return net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(port))
	case strings.Contains(host, ":"):
		return "[" + strings.Trim(host, "[]") + "]"
	}
	return host
}

func (m *MoogServer) checkProxy(r *reader, path string) {
	if m.MoogProxyIP == "" || m.MoogProxyPort == 0 {
		if !r.hasFault(path + ".MoogProxyPort") {
			r.addFault(path+".IsProxyRequired", "", "is true, but MoogProxyIP or MoogProxyPort is missing")
		}
		return
	}
	m.Proxy = hostPort(m.MoogProxyIP, m.MoogProxyPort)
	if linkProblem("http://"+m.Proxy) != "" {
		r.addFault(path+".MoogProxyIP", "a host name or an IP address", "%q is not a host", ClipRedacted(m.MoogProxyIP))
	}
	if m.ProxyUsername != "" && m.ProxyPassword.IsZero() && !r.hasFault(path+".ProxyPassword") {
		r.addFault(path+".ProxyPassword", AcceptedSecretForms, "is empty although there is a ProxyUsername")
	}
}

// checkLAMs applies the rules between the entries of MoogServers.
func (c *Cluster) checkLAMs(r *reader) {
	usable := 0
	previousNames := map[string]string{}
	indexByAddress := map[string]int{}
	names := map[string]bool{}
	for _, m := range c.MoogServers {
		names[m.Destination] = true
	}

	for i, lam := range c.MoogServers {
		path := fmt.Sprintf("MoogServers[%d]", i)
		if r.hasFault(path + ".MoogUrl") {
			usable++ // it has an address, although an invalid one
		}
		if lam.Address == "" {
			continue
		}
		usable++

		addressKey := lam.Destination + " " + lam.Address
		if first, twice := indexByAddress[addressKey]; twice {
			r.addFault(path, "", "has the address of MoogServers[%d] in the same destination: remove one", first)
		}
		indexByAddress[addressKey] = i

		if lam.PreviousName == "" {
			continue
		}
		if names[lam.PreviousName] {
			r.addFault(path+".PreviousName", "", "%q is still the name of a destination, which keeps its cursor",
				lam.PreviousName)
		}
		if p, ok := previousNames[lam.Destination]; ok && p != lam.PreviousName {
			r.addFault(path+".PreviousName", "", "destination %q has two previous names, %q and %q",
				lam.Destination, p, lam.PreviousName)
		}
		for other, p := range previousNames {
			if p == lam.PreviousName && other != lam.Destination {
				r.addFault(path+".PreviousName", "", "%q is also the previous name of destination %q", p, other)
			}
		}
		previousNames[lam.Destination] = lam.PreviousName
	}

	hasOtherTypes := slices.ContainsFunc(c.Destinations, func(e DestinationEntry) bool { return e.Type != TypeLAM })
	if usable == 0 && !hasOtherTypes && c.HasLAM() {
		r.addFault("MoogServers", "", "none has an address, so alerts could not be sent")
	}
}

// HasLAM reports whether MoogServers has an entry, with or without an address.
func (c *Cluster) HasLAM() bool { return len(c.MoogServers) > 0 }

// NoDestinationWarning is the warning that check and doctor give about settings without a
// destination.
const NoDestinationWarning = "there is none yet, so SCOM is not polled: run scomconnector destination add TYPE while the node is running"

// HasDestination reports whether any destination is configured. A new cluster may have none until
// "destination add" is run.
func (c *Cluster) HasDestination() bool { return c.HasLAM() || len(c.Destinations) > 0 }

// CheckKeepsDestination returns a fault if these settings have no destination, but the settings in
// use have one. name is the file name for the message.
func (c *Cluster) CheckKeepsDestination(name string, inUse []byte) Faults {
	if before, _ := ParseCluster("", inUse, Options{}); c.HasDestination() || !before.HasDestination() {
		return nil
	}
	return Faults{{
		File:    name,
		Key:     "Destinations",
		Message: "the last destination cannot be removed: first add another with scomconnector destination add",
	}}
}

func (c *Cluster) checkPolling(r *reader) {
	switch {
	case !r.isSet("MinPollCycleTime") && c.AlertPollCycleTime < c.MinPollCycleTime:
		c.MinPollCycleTime = c.AlertPollCycleTime
	case c.MinPollCycleTime > c.AlertPollCycleTime:
		r.addFault("MinPollCycleTime", fmt.Sprintf("0.5 seconds to AlertPollCycleTime, here %s", c.AlertPollCycleTime),
			"is longer than AlertPollCycleTime")
	}
	if !c.IsActiveAlertPolling {
		r.warn("IsActiveAlertPolling", "is false: no alert is read from SCOM")
	}
}

// checkTimeouts handles a lower bound that exceeds the upper bound. If the file sets only one of
// them, the other is adjusted; otherwise it is a fault.
func (c *Cluster) checkTimeouts(r *reader) {
	hasLower := r.isSet("LowerTimeoutBound")
	hasUpper := r.isSet("UpperTimeoutBound")
	if c.LowerTimeoutBound <= c.UpperTimeoutBound {
		return
	}
	switch {
	case hasLower && !hasUpper:
		c.UpperTimeoutBound = c.LowerTimeoutBound
	case hasUpper && !hasLower:
		c.LowerTimeoutBound = c.UpperTimeoutBound
	default:
		r.addFault("LowerTimeoutBound", "0.1 seconds to UpperTimeoutBound, here "+c.UpperTimeoutBound.String(),
			"is longer than UpperTimeoutBound")
	}
}

func (c *Cluster) checkAuth(r *reader, goos string) {
	if c.WinAuthOverride && goos != "windows" {
		r.addFault("WinAuthOverride", "false", "works only on Windows; set UserId and Password instead")
	}
	for _, s := range c.ScomServers {
		if c.WinAuthOverride && goos == "windows" && s.UserId != "" {
			r.warn(fmt.Sprintf("ScomServers[%d].UserId", s.index),
				"is not used, since WinAuthOverride is true: the service logs on with its own account")
		}
	}
	if c.AuthTokenRequired && c.AuthTokenCode.IsZero() && !r.hasFault("AuthTokenCode") {
		r.addFaultAt(r.offset("AuthTokenRequired"), "AuthTokenCode", AcceptedSecretForms,
			"is empty although AuthTokenRequired is true")
	}
	if !c.AuthTokenRequired && !c.AuthTokenCode.IsZero() {
		r.warn("AuthTokenCode", "is not sent, since AuthTokenRequired is false")
	}
}

// checkExpressions compiles the expressions in cfg, such as Filter and Mapping, so that mistakes
// are found before the first alert arrives. prefix is prepended to the keys in messages.
func checkExpressions(r *reader, prefix string, cfg normalise.Config) {
	compiled, err := normalise.Compile(cfg)
	if err == nil {
		for _, warning := range compiled.Warnings() {
			r.addWarning(Fault{
				Key:           prefix + warning.Key,
				Message:       warning.Text,
				invalid:       warning.Invalid,
				mayBeIntended: warning.Guess,
			})
		}
		return
	}

	faults := normalise.FaultsOf(err)
	for _, f := range faults {
		if !r.hasFault(prefix + f.Key) {
			r.addFault(prefix+f.Key, "", "%s", oneLine(f.Err))
		}
	}
	if len(faults) == 0 {
		r.addFault(prefix+"Filter", "", "%s", oneLine(err))
	}
}

// oneLine shortens an expression's error, which may quote much of the expression, to a single line.
func oneLine(err error) string {
	return human.Clip(normalise.OneLine(err.Error()), 400)
}

// FallbackManagementGroup returns the name to use if SCOM does not report its management group: the
// first server's host, in lower case and without the port. The caller stores it in the replicated
// state, so that it survives a change in the order of the servers.
func (c *Cluster) FallbackManagementGroup() string {
	if len(c.ScomServers) == 0 {
		return ""
	}
	host := strings.ToLower(c.ScomServers[0].Name)
	if h, _, err := net.SplitHostPort(host); err == nil {
		return h
	}
	return strings.Trim(host, "[]")
}
