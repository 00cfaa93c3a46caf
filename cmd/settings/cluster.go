package settings

import (
	"cmp"
	"maps"
	"runtime"
	"time"

	"scomconnector/poller/scom/rest"
	"scomconnector/publisher/normalise"
)

// Cluster holds the content of SCOMConnectorConfig.json, the settings that all nodes share. Its
// fields are named after the keys, which include the keys of Moogsoft's own connector.
// docs/settings.md describes each key.
type Cluster struct {
	ScomServers []ScomServer // by priority, 1 first
	MoogServers []MoogServer // in the file's order, including those without an address
	// Destinations holds the destinations that are not LAMs, and the per-destination settings of
	// LAMs. AllDestinations returns the complete list.
	Destinations []DestinationEntry
	MuteWindows  []MuteWindow

	IsActiveAlertPolling bool
	AlertPollCycleTime   time.Duration
	MinPollCycleTime     time.Duration
	IsActiveEventPolling bool
	EventPollCycleTime   time.Duration
	// Time from which events are first read, overriding FirstStart; see EventLookback.
	EventStart          string
	EventFilter         string            // like Filter, for SCOM's events
	EventMapping        map[string]string // like Mapping, for SCOM's events
	LowerTimeoutBound   time.Duration
	UpperTimeoutBound   time.Duration
	AmountOfTimeouts    int // -1: no limit
	OutageAlertAfter    time.Duration
	MaxPollRetryAttempt int
	WinAuthOverride     bool
	AuthTokenRequired   bool
	AuthTokenCode       Secret
	MaxPayloadSizeInMB  float64 // see MaxPayloadBytes

	PollCriteriaDateFormat string // displayed, but has no effect
	CriteriaDateForm       string // "iso", "space"
	SdkLanguage            string // language of the names that SCOM's SDK returns

	// These keys are only displayed, with two exceptions: ConnectorName names the cluster in the
	// connector's own events, and an import takes its port from SCOMConnectorRestUrl.
	ConnectorName        string
	ConnectorDescription string
	ConnectorDisplayName string
	HAServiceName        string
	Version              string // free text; neither this program's release nor the version of the settings
	IsPrimary            bool
	SCOMConnectorRestUrl string
	SiblingConnectorUrl  string

	ConnectorUrl          string        // no trailing slash; empty: the leader's AdvertiseUrl
	WebConsoleUrl         string        // may end in a slash, or be empty; use WebConsoleLink
	ManagementGroup       string        // if empty, it is queried from SCOM
	OverlapSeconds        time.Duration //nolint:staticcheck // named as the key
	SettleSeconds         time.Duration //nolint:staticcheck // named as the key
	FirstStart            string        // "open", "now"
	InitialLookback       time.Duration
	MaxBatchEvents        int
	ReconcileMinutes      time.Duration
	Filter                string
	GlobalFilter          string // applies to every destination's alerts, in addition to its Filter
	Mapping               map[string]string
	SeverityMap           map[string]int // only the file's entries; package normalise has the defaults
	SendRepeatCounts      bool
	SendOwnChanges        bool
	CallbackActions       map[string]int // defaults included
	CloseUnhealthyMonitor string         // "report", "reset"
	CloseWaitSeconds      time.Duration  //nolint:staticcheck // named as the key
	CloseUnknownIds       string         // "accept", "refuse"
	OutboxMaxEntries      int
	OutboxMaxMB           int
	HeartbeatSeconds      time.Duration //nolint:staticcheck // named as the key; 0: off
	Failback              string        // "auto", "manual"
	FailbackDelay         time.Duration

	// Text is the file's text in UTF-8; it is not a key.
	Text         []byte
	Dial         DialFunc `json:"-"` // connects to SCOM and the destinations; it is not a key
	Warnings     Warnings
	secrets      []SecretRef
	dependencies []Dependency
}

// ScomServer is a SCOM web console, or a management server that is queried through SCOM's SDK.
type ScomServer struct {
	ScomAddressHost string // as written: HOST, HOST:PORT, or with http:// before it
	Api             string // "rest", "sdk"
	Domain          string
	UserId          string
	Password        Secret
	Guid            string
	Priority        int // 1 is first; servers without one come last
	// Url is the web console's base URL, without a trailing slash. If the file has none, it is
	// derived from ScomAddressHost. With Api sdk it is sdk://HOST.
	Url                  string
	Auth                 string // "network", "windows", "kerberos"
	KeytabFile           string
	Krb5ConfFile         string
	ServicePrincipalName string
	// LoginForm replaces "(Network)" before the first colon of the logon text. With Auth windows,
	// setting it causes the password to be sent.
	LoginForm          string
	CaFile             string
	InsecureSkipVerify bool
	ProxyUrl           Secret // an address, or a reference to one that contains a password

	// Name is the display name: ScomAddressHost without its scheme, or else the host of Url.
	Name string

	index int // position in the file, before sorting by priority
}

// MoogServer is one LAM, Moogsoft's receiver of events.
type MoogServer struct {
	MoogUrl            string
	MoogIp             string
	MoogPort           int
	MoogAddressDisplay string
	MoogPublicKey      string // path of a certificate, PEM or DER
	IsSslEnabled       bool
	IsProxyRequired    bool
	ProxyUsername      string
	ProxyPassword      Secret
	MoogProxyIP        string
	MoogProxyPort      int
	Url                string // displayed, but has no effect
	IsConnected        bool   // displayed, but has no effect
	Destination        string
	PreviousName       string
	Username           string
	Password           Secret
	ClientCertFile     string
	ClientKeyFile      string

	// Address is the URL to which events are posted. A LAM without an address is ignored.
	Address string
	// Proxy is the proxy's HOST:PORT, or empty if there is no proxy.
	Proxy string
	// Name is the display name: MoogAddressDisplay, or else Address.
	Name string
}

// Options holds the context that is needed to interpret the cluster's file.
type Options struct {
	Dir  string // node.json's folder, the base of relative paths
	GOOS string // if empty, this machine's operating system
}

// MaxLookback is the upper limit of InitialLookback. By default, SCOM deletes resolved alerts after
// this time.
const MaxLookback = 168 * time.Hour

// ClusterDefaults returns the default values of SCOMConnectorConfig.json.
func ClusterDefaults() Cluster {
	return Cluster{
		IsActiveAlertPolling:  true,
		AlertPollCycleTime:    45 * time.Second,
		MinPollCycleTime:      time.Second,
		EventPollCycleTime:    45 * time.Second,
		LowerTimeoutBound:     10 * time.Second,
		UpperTimeoutBound:     360 * time.Second,
		AmountOfTimeouts:      -1,
		OutageAlertAfter:      300 * time.Second,
		MaxPollRetryAttempt:   3,
		MaxPayloadSizeInMB:    1,
		CriteriaDateForm:      "iso",
		SdkLanguage:           rest.DefaultLanguage,
		OverlapSeconds:        60 * time.Second,
		SettleSeconds:         30 * time.Second,
		FirstStart:            "open",
		InitialLookback:       24 * time.Hour,
		MaxBatchEvents:        500,
		ReconcileMinutes:      30 * time.Minute,
		SendRepeatCounts:      true,
		CallbackActions:       map[string]int{"Closed": 255, "Resolved": 254, "Acknowledged": 249},
		CloseUnhealthyMonitor: "report",
		CloseWaitSeconds:      5 * time.Second,
		CloseUnknownIds:       "accept",
		OutboxMaxEntries:      100_000,
		OutboxMaxMB:           64,
		Failback:              "auto",
		FailbackDelay:         60 * time.Second,
	}
}

// table returns the specification of each key of SCOMConnectorConfig.json, bound to the fields of
// c.
func (c *Cluster) table() []key {
	const day = 24 * time.Hour
	return []key{
		objectListKey("ScomServers", &c.ScomServers, 1, 16, scomTable).asRequired(),
		objectListKey("MoogServers", &c.MoogServers, 0, 32, moogTable),
		objectListKey("Destinations", &c.Destinations, 0, 32, destinationTable),
		objectListKey("MuteWindows", &c.MuteWindows, 0, maxMuteWindows, muteWindowTable),
		boolKey("IsActiveAlertPolling", &c.IsActiveAlertPolling),
		durationKey("AlertPollCycleTime", &c.AlertPollCycleTime, time.Second, time.Second, time.Hour),
		durationKey("MinPollCycleTime", &c.MinPollCycleTime, time.Second, time.Second/2, time.Hour),
		boolKey("IsActiveEventPolling", &c.IsActiveEventPolling),
		durationKey("EventPollCycleTime", &c.EventPollCycleTime, time.Second, time.Second, time.Hour),
		parsedKey("EventStart", "a time such as 2026-01-02T03:04:05Z", &c.EventStart, parseEventStart),
		multilineKey("EventFilter", &c.EventFilter, normalise.MaxExpressionBytes),
		expressionMapKey("EventMapping", &c.EventMapping),
		durationKey("LowerTimeoutBound", &c.LowerTimeoutBound, time.Second, time.Second/10, day),
		durationKey("UpperTimeoutBound", &c.UpperTimeoutBound, time.Second, time.Second/10, day),
		intKey("AmountOfTimeouts", &c.AmountOfTimeouts, 1, 1_000_000).orValue(-1, "-1 for no limit"),
		durationKey("OutageAlertAfter", &c.OutageAlertAfter, time.Second, 10*time.Second, day),
		intKey("MaxPollRetryAttempt", &c.MaxPollRetryAttempt, 1, 100),
		boolKey("WinAuthOverride", &c.WinAuthOverride),
		boolKey("AuthTokenRequired", &c.AuthTokenRequired),
		secretKey("AuthTokenCode", &c.AuthTokenCode),
		floatKey("MaxPayloadSizeInMB", &c.MaxPayloadSizeInMB, 0.01, 100),
		textKey("PollCriteriaDateFormat", &c.PollCriteriaDateFormat, 200),
		choiceKey("CriteriaDateForm", &c.CriteriaDateForm, "iso", "space"),
		languageKey("SdkLanguage", &c.SdkLanguage),
		identityKey("ConnectorName", &c.ConnectorName, 200),
		multilineKey("ConnectorDescription", &c.ConnectorDescription, 1000),
		textKey("ConnectorDisplayName", &c.ConnectorDisplayName, 200),
		textKey("HAServiceName", &c.HAServiceName, 200),
		textKey("Version", &c.Version, 200),
		boolKey("IsPrimary", &c.IsPrimary),
		textKey("SCOMConnectorRestUrl", &c.SCOMConnectorRestUrl, 1000),
		textKey("SiblingConnectorUrl", &c.SiblingConnectorUrl, 1000),
		linkKey("ConnectorUrl", &c.ConnectorUrl),
		linkKey("WebConsoleUrl", &c.WebConsoleUrl),
		identityKey("ManagementGroup", &c.ManagementGroup, 256),
		durationKey("OverlapSeconds", &c.OverlapSeconds, time.Second, time.Second, time.Hour),
		durationKey("SettleSeconds", &c.SettleSeconds, time.Second, 0, time.Hour),
		choiceKey("FirstStart", &c.FirstStart, "open", "now"),
		durationKey("InitialLookback", &c.InitialLookback, time.Second, 0, MaxLookback),
		intKey("MaxBatchEvents", &c.MaxBatchEvents, 1, 10_000),
		durationKey("ReconcileMinutes", &c.ReconcileMinutes, time.Minute, 0, day),
		multilineKey("Filter", &c.Filter, normalise.MaxExpressionBytes),
		multilineKey(normalise.GlobalFilterKey, &c.GlobalFilter, normalise.MaxExpressionBytes),
		expressionMapKey("Mapping", &c.Mapping),
		intMapKey("SeverityMap", &c.SeverityMap, 0, 5, normalise.SeverityKeys()...),
		intMapKey("CallbackActions", &c.CallbackActions, 0, 255),
		boolKey("SendRepeatCounts", &c.SendRepeatCounts),
		boolKey("SendOwnChanges", &c.SendOwnChanges),
		choiceKey("CloseUnhealthyMonitor", &c.CloseUnhealthyMonitor, "report", "reset"),
		durationKey("CloseWaitSeconds", &c.CloseWaitSeconds, time.Second, 0, 30*time.Second),
		choiceKey("CloseUnknownIds", &c.CloseUnknownIds, "accept", "refuse"),
		intKey("OutboxMaxEntries", &c.OutboxMaxEntries, 1, 1_000_000),
		intKey("OutboxMaxMB", &c.OutboxMaxMB, 1, 1024),
		durationKey("HeartbeatSeconds", &c.HeartbeatSeconds, time.Second, 10*time.Second, time.Hour).orValue(0, "0 for off"),
		choiceKey("Failback", &c.Failback, "auto", "manual"),
		durationKey("FailbackDelay", &c.FailbackDelay, time.Second, 0, day),
	}
}

func scomTable(s *ScomServer) []key {
	s.Auth = "network"
	s.Api = apiREST
	return []key{
		textKey("ScomAddressHost", &s.ScomAddressHost, 300),
		choiceKey("Api", &s.Api, apiREST, apiSDK),
		textKey("Domain", &s.Domain, 256),
		textKey("UserId", &s.UserId, 256),
		secretKey("Password", &s.Password),
		textKey("Guid", &s.Guid, 64),
		intKey("Priority", &s.Priority, 1, 1000).orValue(0, "0 for last"),
		linkKey("Url", &s.Url),
		choiceKey("Auth", &s.Auth, "network", "windows", "kerberos"),
		pathKey("KeytabFile", &s.KeytabFile),
		pathKey("Krb5ConfFile", &s.Krb5ConfFile),
		textKey("ServicePrincipalName", &s.ServicePrincipalName, 300),
		textKey("LoginForm", &s.LoginForm, 64),
		pathKey("CaFile", &s.CaFile),
		boolKey("InsecureSkipVerify", &s.InsecureSkipVerify),
		secretLinkKey("ProxyUrl", &s.ProxyUrl),
	}
}

func moogTable(m *MoogServer) []key {
	m.IsSslEnabled = true
	m.Destination = defaultDestination
	return []key{
		linkKey("MoogUrl", &m.MoogUrl),
		textKey("MoogIp", &m.MoogIp, 300),
		portKey("MoogPort", &m.MoogPort),
		textKey("MoogAddressDisplay", &m.MoogAddressDisplay, 1000),
		pathKey("MoogPublicKey", &m.MoogPublicKey),
		boolKey("IsSslEnabled", &m.IsSslEnabled),
		boolKey("IsProxyRequired", &m.IsProxyRequired),
		textKey("ProxyUsername", &m.ProxyUsername, 256),
		secretKey("ProxyPassword", &m.ProxyPassword),
		textKey("MoogProxyIP", &m.MoogProxyIP, 300),
		portKey("MoogProxyPort", &m.MoogProxyPort),
		textKey("Url", &m.Url, 1000),
		boolKey("IsConnected", &m.IsConnected),
		nameKey("Destination", &m.Destination),
		nameKey("PreviousName", &m.PreviousName),
		textKey("Username", &m.Username, 256),
		secretKey("Password", &m.Password),
		pathKey("ClientCertFile", &m.ClientCertFile),
		pathKey("ClientKeyFile", &m.ClientKeyFile),
	}
}

// ParseCluster parses the text of a SCOMConnectorConfig.json, from a file or from the replicated
// state. name is used in messages. It compiles the expressions, but reads no other files.
func ParseCluster(name string, text []byte, opts Options) (*Cluster, Faults) {
	opts.GOOS = cmp.Or(opts.GOOS, runtime.GOOS)
	c := ClusterDefaults()
	r := newReader(name, text, opts.Dir)
	c.Text = r.text
	if r.read(c.table(), nodeKeys()) {
		c.check(r, opts)
	}

	c.secrets = r.secrets
	c.dependencies = r.dependencies()
	c.Warnings = r.sortedWarnings()
	return &c, r.sortedFaults()
}

// SecretRefs returns the secrets that the file refers to, with their keys.
func (c *Cluster) SecretRefs() []SecretRef { return c.secrets }

// MaxPayloadBytes returns the limit for a request's body. 1 MB is 1,048,576 bytes.
func (c *Cluster) MaxPayloadBytes() int { return int(c.MaxPayloadSizeInMB * (1 << 20)) }

// ClusterName returns the cluster's name in the connector's own events: ConnectorName, else the
// management group, else the Primary's NodeID.
func (c *Cluster) ClusterName(managementGroup, primary string) string {
	return cmp.Or(c.ConnectorName, c.ManagementGroup, managementGroup, primary)
}

// withOverrides returns a copy of defaults in which the given values take precedence.
func withOverrides(defaults, given map[string]int) map[string]int {
	m := map[string]int{}
	maps.Copy(m, defaults)
	maps.Copy(m, given)
	return m
}
