package settings

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/publisher/types"
)

const (
	aName   = "1 to 64 of the characters A-Z a-z 0-9 . _ -"
	anAddr  = "HOST:PORT, such as scomc1.contoso.com:8086"
	aLink   = "an address that begins with http:// or https://"
	aPath   = "a path; a relative one starts at node.json's folder"
	aSecret = "env:NAME, file:PATH, sealed:..., plain:TEXT"
	boolean = "true, false"
	anyPort = `"", or 1 to 65535`
	upTo    = "text of at most "
)

// TestTheManualsTablesOfKeysAreCurrent holds the range of every other key.
func TestRangesThatTheManualOmits(t *testing.T) {
	keys := programKeys(t)
	for limit, paths := range map[int][]string{
		64:  {"ScomServers[].Guid", "ScomServers[].LoginForm"},
		100: {"Destinations[].ClientId", "Destinations[].RuleId"},
		200: {
			"ConnectorDisplayName", "ConnectorName", "Destinations[].EventStream", "Destinations[].Stream",
			"Etcd.Prefix", "HAServiceName", "PollCriteriaDateFormat", "Version",
		},
		256: {
			"Destinations[].TenantId", "Destinations[].Username", "Etcd.User", "ManagementGroup",
			"MoogServers[].ProxyUsername", "MoogServers[].Username", "MuteWindows[].Comment", "MuteWindows[].Host",
			"ScomServers[].Domain", "ScomServers[].UserId",
		},
		300: {
			"MoogServers[].MoogIp", "MoogServers[].MoogProxyIP", "ScomServers[].ScomAddressHost",
			"ScomServers[].ServicePrincipalName",
		},
		768: {"MuteWindows[].Alert"},
		1000: {
			"ConnectorDescription", "MoogServers[].MoogAddressDisplay", "MoogServers[].Url", "SCOMConnectorRestUrl",
			"SiblingConnectorUrl",
		},
		1024: {"Destinations[].Audience", "Destinations[].Resource", "Destinations[].Scope", "MuteWindows[].Object"},
	} {
		for _, path := range paths {
			if got, want := keys[path].accepted, fmt.Sprintf("%s%d bytes", upTo, limit); got != want {
				t.Errorf("%s accepts %q, want %q", path, got, want)
			}
		}
	}
	for _, path := range []string{"IsPrimary", "MoogServers[].IsConnected"} {
		if got := keys[path].accepted; got != boolean {
			t.Errorf("%s accepts %q, want %q", path, got, boolean)
		}
	}
}

// An entry is parsed before its Type is known.
func TestTypesThatShareAKeyAcceptTheSameValues(t *testing.T) {
	all := destinationTable(new(DestinationEntry))
	for _, typ := range types.All {
		for _, own := range new(DestinationEntry).typeKeys(typ) {
			if first, _ := findKey(all, own.name); !reflect.DeepEqual(first.schema(), own.schema()) {
				t.Errorf("the key %s of %s differs from that of an earlier type", own.name, typ.Name)
			}
		}
	}
}

// TestFieldsAreNamedAsTheKeys holds the Go structs to the files' words.
func TestFieldsAreNamedAsTheKeys(t *testing.T) {
	check := func(table []key, v any, derived ...string) {
		t.Helper()
		typ := reflect.TypeOf(v)
		for i := range typ.NumField() {
			f := typ.Field(i)
			_, known := findKey(table, f.Name)
			if f.IsExported() && !known && !slices.Contains(derived, f.Name) {
				t.Errorf("%s.%s is no key", typ, f.Name)
			}
		}
		for _, k := range table {
			if _, ok := typ.FieldByName(k.name); !ok {
				t.Errorf("%s has no field for the key %s", typ, k.name)
			}
		}
	}
	check(new(Node).table(), Node{}, "Path", "Dir", "Dial", "Warnings")
	check(memberTable(new(cluster.Member)), cluster.Member{})
	check(new(Cluster).table(), Cluster{}, "Text", "Dial", "Warnings")
	check(scomTable(new(ScomServer)), ScomServer{}, "Name")
	check(moogTable(new(MoogServer)), MoogServer{}, "Address", "Proxy", "Name")
}

func TestAFileWithNothingButTheNeedfulHasTheDefaults(t *testing.T) {
	c := mustParse(t, goodCluster, Options{})
	want := ClusterDefaults()
	want.ScomServers = []ScomServer{{
		ScomAddressHost: "scom1", Domain: "CONTOSO", UserId: "reader", Password: mustSecret(t, "env:SCOM"),
		Priority: 1, Url: "https://scom1/OperationsManager", Auth: "network", Api: "rest", Name: "scom1",
	}}
	want.MoogServers = []MoogServer{{
		MoogUrl: "https://moog/events/scom", IsSslEnabled: true, Destination: "default",
		Address: "https://moog/events/scom", Name: "https://moog/events/scom",
	}}
	want.Text, want.secrets, want.dependencies = c.Text, c.secrets, c.dependencies
	if !reflect.DeepEqual(*c, want) {
		t.Errorf("got  %+v\nwant %+v", *c, want)
	}
	if got := c.MaxPayloadBytes(); got != 1<<20 {
		t.Errorf("the payload's cap is %d, want 1 MiB", got)
	}

	n, faults := ParseNode("f", []byte(goodNode), "/etc/sc")
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	d := NodeDefaults()
	d.NodeID, d.Role, d.ListenAddress, d.ClusterAddress = "primary", cluster.Primary, "127.0.0.1:8085", "127.0.0.1:8086"
	d.DataDir, d.AdvertiseUrl, d.Path, d.Dir = filepath.Join("/etc/sc", "data"), "http://127.0.0.1:8085", "f", "/etc/sc"
	d.Members = []cluster.Member{
		{NodeID: "primary", Role: cluster.Primary, ClusterAddress: "127.0.0.1:8086"},
		{NodeID: "secondary", Role: cluster.Secondary, ClusterAddress: "127.0.0.1:8088"},
		{NodeID: "witness", Role: cluster.Witness, ClusterAddress: "127.0.0.1:8090"},
	}
	if !reflect.DeepEqual(*n, d) {
		t.Errorf("got  %+v\nwant %+v", *n, d)
	}
}

func mustSecret(t *testing.T, s string) Secret {
	t.Helper()
	sec, err := ParseSecret(s, "")
	must(t, err)
	return sec
}

func mustParse(t *testing.T, text string, opts Options) *Cluster {
	t.Helper()
	c, faults := ParseCluster("f", []byte(text), opts)
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	return c
}

// with is the good cluster file with more keys.
func with(keys string) string { return strings.TrimSuffix(goodCluster, "}") + keys + "\n}" }

func TestSpellingsOfValues(t *testing.T) {
	for _, c := range []struct {
		keys string
		got  func(*Cluster) any
		want any
	}{
		{`"AlertPollCycleTime": "30"`, func(c *Cluster) any { return c.AlertPollCycleTime }, 30 * time.Second},
		{`"AlertPollCycleTime": 1.5`, func(c *Cluster) any { return c.AlertPollCycleTime }, 1500 * time.Millisecond},
		{`"AlertPollCycleTime": "1m30s"`, func(c *Cluster) any { return c.AlertPollCycleTime }, 90 * time.Second},
		{`"AlertPollCycleTime": null`, func(c *Cluster) any { return c.AlertPollCycleTime }, 45 * time.Second},
		{`"InitialLookback": "48h",`, func(c *Cluster) any { return c.InitialLookback }, 48 * time.Hour},
		{`"InitialLookback": 3600`, func(c *Cluster) any { return c.InitialLookback }, time.Hour},
		{`"ReconcileMinutes": 5`, func(c *Cluster) any { return c.ReconcileMinutes }, 5 * time.Minute},
		{`"ReconcileMinutes": 0`, func(c *Cluster) any { return c.ReconcileMinutes }, 24 * time.Hour},
		{`"ReconcileMinutes": "90s"`, func(c *Cluster) any { return c.ReconcileMinutes }, 90 * time.Second},
		{`"AmountOfTimeouts": "-1"`, func(c *Cluster) any { return c.AmountOfTimeouts }, -1},
		{`"MaxPayloadSizeInMB": "10.0"`, func(c *Cluster) any { return c.MaxPayloadBytes() }, 10 << 20},
		{`"SendRepeatCounts": "False"`, func(c *Cluster) any { return c.SendRepeatCounts }, false},
		{`"FirstStart": "NOW"`, func(c *Cluster) any { return c.FirstStart }, "now"},
		{`"HeartbeatSeconds": 0`, func(c *Cluster) any { return c.HeartbeatSeconds }, time.Duration(0)},
		{`"ConnectorUrl": "http://vip:8085/"`, func(c *Cluster) any { return c.ConnectorUrl }, "http://vip:8085"},
		{`/* a */ "OverlapSeconds": 90, // b`, func(c *Cluster) any { return c.OverlapSeconds }, 90 * time.Second},
		{`"SeverityMap": {"Unknown": "4"}`, func(c *Cluster) any { return c.SeverityMap["Unknown"] }, 4},
		{`"CallbackActions": {"Mine": 100}`, func(c *Cluster) any { return c.CallbackActions["Mine"] + c.CallbackActions["Closed"] }, 355},
		{`"Mapping": {"class": "name", "custom_info.team": "owner"}`, func(c *Cluster) any { return c.Mapping["custom_info.team"] }, "owner"},
	} {
		got, faults := ParseCluster("f", []byte(with(c.keys)), Options{})
		if len(faults) > 0 {
			t.Errorf("%s: %v", c.keys, faults)
		} else if c.got(got) != c.want {
			t.Errorf("%s: got %v, want %v", c.keys, c.got(got), c.want)
		}
	}
}

func TestOneBoundBendsTheOthersDefault(t *testing.T) {
	for _, c := range []struct {
		keys         string
		lower, upper time.Duration
	}{
		{``, 10 * time.Second, 360 * time.Second},
		{`"LowerTimeoutBound": 600`, 600 * time.Second, 600 * time.Second},
		{`"UpperTimeoutBound": 3`, 3 * time.Second, 3 * time.Second},
		{`"LowerTimeoutBound": 1`, time.Second, 360 * time.Second},
	} {
		got, faults := ParseCluster("f", []byte(with(c.keys)), Options{})
		if len(faults) > 0 || got.LowerTimeoutBound != c.lower || got.UpperTimeoutBound != c.upper {
			t.Errorf("%q: got %v to %v (%v), want %v to %v", c.keys, got.LowerTimeoutBound, got.UpperTimeoutBound, faults, c.lower, c.upper)
		}
	}
	for keys, want := range map[string]time.Duration{
		``:                        time.Second,
		`"AlertPollCycleTime": 1`: time.Second,
		`"MinPollCycleTime": 0.5`: 500 * time.Millisecond,
	} {
		got, faults := ParseCluster("f", []byte(with(keys)), Options{})
		if len(faults) > 0 || got.MinPollCycleTime != want {
			t.Errorf("%q: MinPollCycleTime is %v (%v), want %v", keys, got.MinPollCycleTime, faults, want)
		}
	}
}

const manyServers = `{
	"ScomServers": [
		{"ScomAddressHost": "late", "UserId": "u", "Password": "plain:x"},
		{"ScomAddressHost": "second:8443", "UserId": "u", "Password": "plain:x", "Priority": "2"},
		{"ScomAddressHost": "HTTP://First.Contoso.com:81", "UserId": "u", "Password": "plain:x", "Priority": 1},
		{"Url": "https://web/scom/", "UserId": "u", "Password": "plain:x", "ProxyUrl": "http://proxy:3128"},
	],
	"MoogServers": [
		{"MoogIp": "10.0.0.1", "MoogPort": 48003, "IsSslEnabled": false},
		{"MoogIp": "fe80::1", "MoogPort": "48003", "Destination": "dr", "PreviousName": "old"},
		{"MoogUrl": "https://moog/events/scom", "MoogIp": "ignored", "MoogAddressDisplay": "Moog", "IsProxyRequired": true,
			"MoogProxyIP": "proxy", "MoogProxyPort": "808"},
		{"MoogUrl": "", "MoogPort": "48003", "IsProxyRequired": true},
	],
}`

func TestServersAndTheirAddresses(t *testing.T) {
	c := mustParse(t, manyServers, Options{})
	var scom []string
	for _, s := range c.ScomServers {
		scom = append(scom, s.Name+" "+s.Url)
	}
	want := []string{
		"First.Contoso.com:81 http://First.Contoso.com:81/OperationsManager", "second:8443 https://second:8443/OperationsManager",
		"late https://late/OperationsManager", "web https://web/scom",
	}
	if !slices.Equal(scom, want) {
		t.Errorf("got  %q\nwant %q", scom, want)
	}
	for i, s := range c.ScomServers {
		if s.Priority != i+1 {
			t.Errorf("%s has priority %d, want %d", s.Name, s.Priority, i+1)
		}
	}
	if got := c.FallbackManagementGroup(); got != "first.contoso.com" {
		t.Errorf("the fallback management group is %q", got)
	}
	if got, err := c.ScomServers[3].ProxyUrl.Resolve(); got != "http://proxy:3128" || err != nil {
		t.Errorf("the console's proxy is %q, %v", got, err)
	}
	var lams []string
	for _, d := range c.AllDestinations() {
		for _, m := range d.Endpoints {
			lams = append(lams, strings.Join([]string{d.Name, d.PreviousName, m.Name, m.Address, m.Proxy}, "|"))
		}
	}
	want = []string{
		"default||http://10.0.0.1:48003/|http://10.0.0.1:48003/|", "default||Moog|https://moog/events/scom|proxy:808",
		"dr|old|https://[fe80::1]:48003/|https://[fe80::1]:48003/|",
	}
	if !slices.Equal(lams, want) {
		t.Errorf("got  %q\nwant %q", lams, want)
	}
	if got := len(c.Warnings); got != 3 { // two in the clear, one ignored
		t.Errorf("got %d warnings, want 3:\n%s", got, strings.Join(c.Warnings.Strings(), "\n"))
	}
}

func TestClusterName(t *testing.T) {
	for _, c := range []struct{ name, set, asked, want string }{
		{"conn", "MG1", "MG2", "conn"}, {"", "MG1", "MG2", "MG1"}, {"", "", "MG2", "MG2"}, {"", "", "", "primary"},
	} {
		if got := (&Cluster{ConnectorName: c.name, ManagementGroup: c.set}).ClusterName(c.asked, "primary"); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestAFileOfWindowsEditorsIsRead(t *testing.T) {
	text := "\xef\xbb\xbf" + strings.ReplaceAll(goodCluster, "\n", "\r\n") + " // the end"
	if _, faults := ParseCluster("f", []byte(text), Options{}); len(faults) > 0 {
		t.Error(faults)
	}
	broken := strings.Replace(text, "\"UserId\"", "\"Usrid\"", 1)
	_, faults := ParseCluster("f", []byte(broken), Options{})
	if len(faults) == 0 || faults[0].Line != 3 {
		t.Errorf("got %v, want a fault on line 3", faults)
	}
}

func TestAdvertiseUrlIsDerived(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{`"DataDir"`, `"AdvertiseUrl": "http://vip:1/", "DataDir"`, "http://vip:1"},
		{`"127.0.0.1:8086"}`, `"127.0.0.1:8086", "Url": "http://me:8085/"}`, "http://me:8085"},
		{`"DataDir"`, `"Tls": {"CertFile": "a", "KeyFile": "b"}, "DataDir"`, "https://127.0.0.1:8085"},
	} {
		n, faults := ParseNode("f", []byte(strings.Replace(goodNode, c.old, c.new, 1)), "")
		if len(faults) > 0 || n.AdvertiseUrl != c.want {
			t.Errorf("%s: got %q (%v), want %q", c.new, n.AdvertiseUrl, faults, c.want)
		}
	}
}

func TestWinAuthOverrideOnWindows(t *testing.T) {
	for _, c := range []struct{ scom, faults, warnings string }{
		{`"Password": ""`, "", ""},
		{`"Auth": "kerberos", "ServicePrincipalName": "HTTP/scom1"`, "", ""},
		{`"Auth": "windows", "UserId": "svc", "Password": "env:X"`, "", "f:2: ScomServers[0].UserId: is not used, since WinAuthOverride is true: the service logs on with its own account"},
		{`"Auth": "network"`, "f:2: ScomServers[0].Auth: network needs a UserId and a Password, but WinAuthOverride is true (accepted: windows, kerberos)", ""},
	} {
		text := `{
	"ScomServers": [{"ScomAddressHost": "s", ` + c.scom + `}], "WinAuthOverride": true,
	"MoogServers": [{"MoogUrl": "https://m/"}]}`
		cfg, faults := ParseCluster("f", []byte(text), Options{GOOS: "windows"})
		var warnings []string
		for _, w := range cfg.Warnings {
			warnings = append(warnings, w.String())
		}
		if err := faults.Err(); len(faults) > 0 && err.Error() != c.faults || len(faults) == 0 && c.faults != "" || strings.Join(warnings, "; ") != c.warnings {
			t.Errorf("%s: got %v and %v", c.scom, err, warnings)
		}
		if c.faults == "" && cfg.ScomServers[0].Auth == "network" {
			t.Errorf("%s: network authentication", c.scom)
		}
	}
}

func TestNearestKeyForgivesTyping(t *testing.T) {
	names := []string{"AlertPollCycleTime", "MoogUrl", "MoogIp", "UserId", "Failback", "FailbackDelay"}
	for word, want := range map[string]string{
		"AlertPolCycleTime": "AlertPollCycleTime", "moogurl": "MoogUrl", "UesrId": "UserId", "FailbackDealy": "FailbackDelay", "MoogIP": "MoogIp",
		"MoogU": "MoogUrl", strings.Repeat("x", 10000): "", "Bogus": "", "Critical": "",
	} {
		if got := nearestName(word, names); got != want {
			t.Errorf("nearest to %s: got %s, want %s", ClipRedacted(word), got, want)
		}
	}
}

// must ends the test if a step that it depends on has failed.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
