package settings

import (
	"testing"
)

const goodCluster = `{
	"ScomServers": [
		{"ScomAddressHost": "scom1", "Domain": "CONTOSO", "UserId": "reader", "Password": "env:SCOM"},
	],
	"MoogServers": [
		{"MoogUrl": "https://moog/events/scom"},
	],
}`

func TestBrokenClusterFilesAreToldExactly(t *testing.T) {
	runBroken(t, goodCluster, brokenClusters, func(text string) (Faults, Warnings) {
		c, faults := ParseCluster("SCC.json", []byte(text), Options{Dir: "/etc/sc", GOOS: "linux"})
		return faults, c.Warnings
	})
}

var brokenClusters = []broken{
	{`"MoogUrl"`, `"Filter": "true", "MoogUrl"`, []string{
		`SCC.json:6: MoogServers[0].Filter: belongs in the outermost brackets, not here`,
	}},
	{"", `"MoogPublicKey": "ca.crt"`, []string{
		`SCC.json:8: MoogPublicKey: belongs in MoogServers, not here`,
	}},
	{"all", `{"ScomServers": [], "MoogServers": []}`, []string{
		`SCC.json:1: ScomServers: has 0 entries (accepted: a list of 1 to 16 objects: [ {...} ])`,
	}},
	{"all", `{}`, []string{
		`SCC.json:1: ScomServers: is missing (accepted: a list of 1 to 16 objects: [ {...} ])`,
	}},
	{`"ScomAddressHost": "scom1"`, `"ScomAdressHost": "scom1"`, []string{
		`SCC.json:3: ScomServers[0].ScomAdressHost: unknown key; the nearest known key is ScomAddressHost`,
		`SCC.json:3: ScomServers[0]: needs a ScomAddressHost or a Url`,
	}},
	{`"ScomAddressHost": "scom1"`, `"ScomAddressHost": ""`, []string{
		`SCC.json:3: ScomServers[0]: needs a ScomAddressHost or a Url`,
	}},
	{`"ScomAddressHost": "scom1"`, `"ScomAddressHost": "scom1/x y"`, []string{
		`SCC.json:3: ScomServers[0].ScomAddressHost: "scom1/x y" is not a host (accepted: HOST or HOST:PORT; a full address goes into Url)`,
	}},
	{`"ScomAddressHost": "scom1"`, `"ScomAddressHost": "http://scom1"`, []string{
		`warning: SCC.json:3: ScomServers[0]: http://scom1/OperationsManager is not encrypted: others on the network can read the password`,
	}},
	{`"ScomAddressHost": "scom1"`, `"ScomAddressHost": "scom1", "Url": "ftp://scom1"`, []string{
		`SCC.json:3: ScomServers[0].Url: is not a web address (accepted: an address that begins with http:// or https://)`,
	}},
	{`"UserId": "reader"`, `"UserId": ""`, []string{
		`SCC.json:3: ScomServers[0].UserId: is empty: name the account that reads alerts`,
	}},
	{`"env:SCOM"`, `"bm90IGEgcGFzc3dvcmQg/w=="`, []string{
		`SCC.json:3: ScomServers[0].Password: must say where the secret is kept, and not be the secret itself. ` +
			`Text that another program encrypted cannot be read: enter the password again (accepted: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
	}},
	{`"env:SCOM"`, `"env:"`, []string{
		`SCC.json:3: ScomServers[0].Password: has nothing after the colon (accepted: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
	}},
	{`"env:SCOM"`, `"sealed:abc"`, []string{
		`SCC.json:3: ScomServers[0].Password: is not a complete sealed secret: copy the whole line that scomconnector secret seal printed (accepted: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
	}},
	{`"env:SCOM"`, `""`, []string{
		`SCC.json:3: ScomServers[0].Password: is empty (accepted: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
	}},
	{`"env:SCOM"`, `12345`, []string{
		`SCC.json:3: ScomServers[0].Password: must be text in quotes, not a number (accepted: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
	}},
	{`"CONTOSO"`, `"", "Auth": "kerberos"`, []string{
		`SCC.json:3: ScomServers[0].Domain: is empty: with Auth kerberos it is the realm, such as CONTOSO.COM`,
	}},
	{`"env:SCOM"`, `"env:SCOM", "Auth": "kerberos", "KeytabFile": "scom.keytab", "LoginForm": "Windows"`, []string{
		`SCC.json:3: ScomServers[0].LoginForm: is only used with Auth network or windows and a Password: remove it`,
		`SCC.json:3: ScomServers[0].KeytabFile: is set, and so is Password: keep one of them`,
	}},
	{`"env:SCOM"`, `"", "Auth": "kerberos"`, []string{
		`SCC.json:3: ScomServers[0].Password: is empty, and so is KeytabFile: give one of them (accepted: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
	}},
	{`"reader"`, `"svc@FABRIKAM.COM", "Auth": "kerberos", "ServicePrincipalName": "scom1"`, []string{
		`SCC.json:3: ScomServers[0].ServicePrincipalName: "scom1" is not the name of a service (accepted: SERVICE/HOST, such as HTTP/scom1.contoso.com)`,
		`SCC.json:3: ScomServers[0].UserId: "svc@FABRIKAM.COM" contains an @ or a \: the realm belongs in Domain (accepted: the account's name alone)`,
	}},
	{`"env:SCOM"`, `"env:SCOM", "Auth": "windows", "KeytabFile": "a", "Krb5ConfFile": "b", "ServicePrincipalName": "HTTP/c"`, []string{
		`SCC.json:3: ScomServers[0].KeytabFile: is only used with Auth kerberos: remove it`,
		`SCC.json:3: ScomServers[0].Krb5ConfFile: is only used with Auth kerberos: remove it`,
		`SCC.json:3: ScomServers[0].ServicePrincipalName: is only used with Auth kerberos: remove it`,
	}},
	{`"env:SCOM"`, `"env:SCOM", "Auth": "basic"`, []string{
		`SCC.json:3: ScomServers[0].Auth: "basic" is not a valid value (accepted: network, windows, kerberos)`,
	}},
	{`"env:SCOM"`, `"env:SCOM", "Priority": -1`, []string{
		`SCC.json:3: ScomServers[0].Priority: -1 is too small (accepted: 0 for last, or 1 to 1000)`,
	}},
	{`"env:SCOM"`, `"env:SCOM", "Priority": 1.5`, []string{
		`SCC.json:3: ScomServers[0].Priority: 1.5 is not a whole number (accepted: 0 for last, or 1 to 1000)`,
	}},
	{`"env:SCOM"`, `"env:SCOM", "LoginForm": "(Network):"`, []string{
		`SCC.json:3: ScomServers[0].LoginForm: contains a colon (accepted: the text before the first colon, such as (Network))`,
	}},
	{`"env:SCOM"`, `"env:SCOM", "ProxyUrl": "http://u:geheim@proxy:8080"`, []string{
		`SCC.json:3: ScomServers[0].ProxyUrl: contains a user name or password, which is not allowed here (accepted: http://HOST:PORT, or for one with a password a reference to the whole address: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
	}},
	{`"env:SCOM"`, `"env:SCOM", "InsecureSkipVerify": true`, []string{
		`warning: SCC.json:3: ScomServers[0].InsecureSkipVerify: the console's certificate is not verified, so somebody on the network could intercept the password; set CaFile instead`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogUrl": "moog/events/scom"`, []string{
		`SCC.json:6: MoogServers[0].MoogUrl: is not a web address (accepted: an address that begins with http:// or https://)`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogUrl": "http://moog/events/scom"`, []string{
		`warning: SCC.json:6: MoogServers[0]: http://moog/events/scom is not encrypted: others on the network can read alerts and the token`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogUrl": "", "MoogPort": "48003"`, []string{
		`SCC.json:5: MoogServers: none has an address, so alerts could not be sent`,
		`warning: SCC.json:6: MoogServers[0]: is ignored, since it has no address: set MoogUrl, or MoogIp and MoogPort`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogIp": "10.0.0.1", "MoogPort": "70000"`, []string{
		`SCC.json:6: MoogServers[0].MoogPort: 70000 is too large (accepted: "", or 1 to 65535)`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogIp": "moog one"`, []string{
		`SCC.json:6: MoogServers[0].MoogIp: "moog one" is not a host (accepted: a host name or an IP address)`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogUrl": "https://moog/", "IsProxyRequired": true`, []string{
		`SCC.json:6: MoogServers[0].IsProxyRequired: is true, but MoogProxyIP or MoogProxyPort is missing`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogUrl": "https://moog/", "IsProxyRequired": true, "MoogProxyIP": "proxy", "MoogProxyPort": 808, "ProxyUsername": "u"`, []string{
		`SCC.json:6: MoogServers[0].ProxyPassword: is empty although there is a ProxyUsername (accepted: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogUrl": "https://moog/", "Username": "u"`, []string{
		`SCC.json:6: MoogServers[0].Password: is empty although there is a Username (accepted: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogUrl": "https://moog/", "ClientCertFile": "c.crt"`, []string{
		`SCC.json:6: MoogServers[0]: ClientCertFile and ClientKeyFile must be set together: one of them is missing`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogUrl": "https://moog/", "Destination": "a/b"`, []string{
		`SCC.json:6: MoogServers[0].Destination: "a/b" cannot be used as a name (accepted: 1 to 64 of the characters A-Z a-z 0-9 . _ -)`,
	}},
	{`"MoogUrl": "https://moog/events/scom"`, `"MoogUrl": "https://moog/", "PreviousName": "default"`, []string{
		`SCC.json:6: MoogServers[0].PreviousName: "default" is still the name of a destination, which keeps its cursor`,
	}},
	{`"MoogUrl": "https://moog/events/scom"},`, `"MoogUrl": "https://moog/"},
		{"MoogUrl": "https://moog/"},`, []string{
		`SCC.json:7: MoogServers[1]: has the address of MoogServers[0] in the same destination: remove one`,
	}},
	{`"MoogUrl": "https://moog/events/scom"},`, `"MoogUrl": "https://a/", "Destination": "a", "PreviousName": "x"},
		{"MoogUrl": "https://b/", "Destination": "b", "PreviousName": "x"},
		{"MoogUrl": "https://c/", "Destination": "b", "PreviousName": "y"},`, []string{
		`SCC.json:7: MoogServers[1].PreviousName: "x" is also the previous name of destination "a"`,
		`SCC.json:8: MoogServers[2].PreviousName: destination "b" has two previous names, "x" and "y"`,
	}},
	{"", `"AlertPollCycleTime": 0,`, []string{
		`SCC.json:8: AlertPollCycleTime: 0 is too small (accepted: 1 to 3600 seconds)`,
	}},
	{"", `"AlertPollCycleTime": "2h",`, []string{
		`SCC.json:8: AlertPollCycleTime: 2h is too large (accepted: 1 to 3600 seconds)`,
	}},
	{"", `"AlertPollCycleTime": "soon",`, []string{
		`SCC.json:8: AlertPollCycleTime: "soon" is not a number of seconds or text such as "90s", "5m" or "24h" (accepted: 1 to 3600 seconds)`,
	}},
	{"", `"AlertPollCycleTime": [45],`, []string{
		`SCC.json:8: AlertPollCycleTime: must be a number of seconds or text such as "90s", "5m" or "24h", not a list (accepted: 1 to 3600 seconds)`,
	}},
	{"", `"AlertPollCycleTime": 10, "MinPollCycleTime": 20,`, []string{
		`SCC.json:8: MinPollCycleTime: is longer than AlertPollCycleTime (accepted: 0.5 seconds to AlertPollCycleTime, here 10s)`,
	}},
	{"", `"MinPollCycleTime": 0.4,`, []string{
		`SCC.json:8: MinPollCycleTime: 0.4 is too small (accepted: 0.5 to 3600 seconds)`,
	}},
	{"", `"IsActiveEventPolling": true,`, []string{
		`SCC.json:8: IsActiveEventPolling: no server in ScomServers has events: a web console has alerts only. Set Api of a management server to "sdk", or ` +
			`Url to an SDK gateway's address (scomconnector gateway) (accepted: false, or true with a server that has events)`,
	}},
	{"", `"IsActiveAlertPolling": false,`, []string{
		`warning: SCC.json:8: IsActiveAlertPolling: is false: no alert is read from SCOM`,
	}},
	{"", `"LowerTimeoutBound": 0.05, "UpperTimeoutBound": "25h",`, []string{
		`SCC.json:8: LowerTimeoutBound: 0.05 is too small (accepted: 0.1 to 86400 seconds, that is 24h)`,
		`SCC.json:8: UpperTimeoutBound: 25h is too large (accepted: 0.1 to 86400 seconds, that is 24h)`,
	}},
	{"", `"LowerTimeoutBound": 100, "UpperTimeoutBound": 50,`, []string{
		`SCC.json:8: LowerTimeoutBound: is longer than UpperTimeoutBound (accepted: 0.1 seconds to UpperTimeoutBound, here 50s)`,
	}},
	{"", `"AmountOfTimeouts": 0,`, []string{
		`SCC.json:8: AmountOfTimeouts: 0 is too small (accepted: -1 for no limit, or 1 to 1000000)`,
	}},
	{"", `"AmountOfTimeouts": -2,`, []string{
		`SCC.json:8: AmountOfTimeouts: -2 is too small (accepted: -1 for no limit, or 1 to 1000000)`,
	}},
	{"", `"MaxPollRetryAttempt": 0,`, []string{
		`SCC.json:8: MaxPollRetryAttempt: 0 is too small (accepted: 1 to 100)`,
	}},
	{"", `"OutageAlertAfter": 1,`, []string{
		`SCC.json:8: OutageAlertAfter: 1 is too small (accepted: 10 to 86400 seconds, that is 24h)`,
	}},
	{"", `"WinAuthOverride": true,`, []string{
		`SCC.json:8: WinAuthOverride: works only on Windows; set UserId and Password instead (accepted: false)`,
	}},
	{"", `"AuthTokenRequired": true,`, []string{
		`SCC.json:8: AuthTokenCode: is empty although AuthTokenRequired is true (accepted: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
	}},
	{"", `"AuthTokenCode": "plain:x",`, []string{
		`warning: SCC.json:8: AuthTokenCode: is not sent, since AuthTokenRequired is false`,
	}},
	{"", `"AuthTokenRequired": 1,`, []string{
		`SCC.json:8: AuthTokenRequired: is neither true nor false: "1" (accepted: true, false)`,
	}},
	{"", `"MaxPayloadSizeInMB": 0.001,`, []string{
		`SCC.json:8: MaxPayloadSizeInMB: 0.001 is too small (accepted: 0.01 to 100)`,
	}},
	{"", `"MaxPayloadSizeInMB": "101",`, []string{
		`SCC.json:8: MaxPayloadSizeInMB: 101 is too large (accepted: 0.01 to 100)`,
	}},
	{"", `"PollCriteriaDateFormat": "MM/dd/yyyy HH:mm:ss",`, []string{
		`warning: SCC.json:8: PollCriteriaDateFormat: is not used: requests to SCOM have UTC times in ISO format; if a console rejects that, set ` +
			`CriteriaDateForm to "space"`,
	}},
	{"", `"CriteriaDateForm": "us",`, []string{
		`SCC.json:8: CriteriaDateForm: "us" is not a valid value (accepted: iso, space)`,
	}},
	{"", `"ConnectorUrl": "vip",`, []string{
		`SCC.json:8: ConnectorUrl: is not a web address (accepted: an address that begins with http:// or https://)`,
	}},
	{"", `"OverlapSeconds": 0, "SettleSeconds": -1,`, []string{
		`SCC.json:8: OverlapSeconds: 0 is too small (accepted: 1 to 3600 seconds)`,
		`SCC.json:8: SettleSeconds: -1 is too small (accepted: 0 to 3600 seconds)`,
	}},
	{"", `"FirstStart": "never", "InitialLookback": "169h",`, []string{
		`SCC.json:8: FirstStart: "never" is not a valid value (accepted: open, now)`,
		`SCC.json:8: InitialLookback: 169h is too large (accepted: 0 to 604800 seconds, that is 168h)`,
	}},
	{"", `"MaxBatchEvents": 0,`, []string{
		`SCC.json:8: MaxBatchEvents: 0 is too small (accepted: 1 to 10000)`,
	}},
	{"", `"ReconcileMinutes": 1441,`, []string{
		`SCC.json:8: ReconcileMinutes: 1441 is too large (accepted: 0 to 1440 minutes, that is 24h)`,
	}},
	{"", `"Filter": "severitty == 3",`, []string{
		`SCC.json:8: Filter: unknown field "severitty" (nearest: "severity")`,
	}},
	{"", `"Filter": "severity == ",`, []string{
		`SCC.json:8: Filter: unexpected token EOF (column 11)`,
	}},
	{"", `"Filter": "repeatCount + 1",`, []string{
		`SCC.json:8: Filter: expected bool, but got int`,
	}},
	{"", `"Mapping": {"sourcee": "host"},`, []string{
		`SCC.json:8: Mapping.sourcee: unknown event field "sourcee" (nearest: "source")`,
	}},
	{"", `"Mapping": {"source": "hostt"},`, []string{
		`SCC.json:8: Mapping.source: unknown field "hostt" (nearest: "host")`,
	}},
	{"", `"Mapping": {"source": 5},`, []string{
		`SCC.json:8: Mapping.source: must be text in quotes, not a number (accepted: text of at most 4096 bytes)`,
	}},
	{"", `"SeverityMap": {"Critical": 5},`, []string{
		`SCC.json:8: SeverityMap.Critical: unknown key, and no known key is similar (accepted: Closed, Error+High, Error+Low, Error+Normal, Information, Resolved, Unknown, Warning)`,
	}},
	{"", `"SeverityMap": {"Error+Low": 6},`, []string{
		`SCC.json:8: SeverityMap.Error+Low: 6 is too large (accepted: 0 to 5)`,
	}},
	{"", `"CallbackActions": {"Closed": 256},`, []string{
		`SCC.json:8: CallbackActions.Closed: 256 is too large (accepted: 0 to 255)`,
	}},
	{"", `"CallbackActions": [],`, []string{
		`SCC.json:8: CallbackActions: is not such an object (accepted: an object of numbers from 0 to 255)`,
	}},
	{"", `"CloseUnhealthyMonitor": "close",`, []string{
		`SCC.json:8: CloseUnhealthyMonitor: "close" is not a valid value (accepted: report, reset)`,
	}},
	{"", `"CloseWaitSeconds": 31, "CloseUnknownIds": "maybe",`, []string{
		`SCC.json:8: CloseWaitSeconds: 31 is too large (accepted: 0 to 30 seconds)`,
		`SCC.json:8: CloseUnknownIds: "maybe" is not a valid value (accepted: accept, refuse)`,
	}},
	{"", `"OutboxMaxEntries": 0, "OutboxMaxMB": 0,`, []string{
		`SCC.json:8: OutboxMaxEntries: 0 is too small (accepted: 1 to 1000000)`,
		`SCC.json:8: OutboxMaxMB: 0 is too small (accepted: 1 to 1024)`,
	}},
	{"", `"HeartbeatSeconds": 5,`, []string{
		`SCC.json:8: HeartbeatSeconds: 5 is too small (accepted: 0 for off, or 10 to 3600 seconds)`,
	}},
	{"", `"Failback": "never", "FailbackDelay": "48h",`, []string{
		`SCC.json:8: Failback: "never" is not a valid value (accepted: auto, manual)`,
		`SCC.json:8: FailbackDelay: 48h is too large (accepted: 0 to 86400 seconds, that is 24h)`,
	}},
	{"", `"DataDir": "x",`, []string{
		`SCC.json:8: DataDir: belongs in node.json, not in this file`,
	}},
	{"", `"FilterX": "",`, []string{
		`SCC.json:8: FilterX: unknown key; the nearest known key is Filter`,
	}},
}
