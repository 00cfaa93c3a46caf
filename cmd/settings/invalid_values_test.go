package settings

import "testing"

func TestValuesThatCanNeverWorkAreWarningsAtTheStart(t *testing.T) {
	runBroken(t, goodCluster, uselessValues, func(text string) (Faults, Warnings) {
		c, faults := ParseCluster("SCC.json", []byte(text), Options{Dir: "/etc/sc", GOOS: "linux"})
		return faults, c.Warnings
	})
}

// uselessValues are well written, can never work, and were accepted by released programs: a node starts with them.
var uselessValues = []broken{
	{`"scom1"`, `"scom1:5724"`, []string{
		`useless: SCC.json:3: ScomServers[0].ScomAddressHost: port 5724 is for SCOM's agents and consoles; the web console has IIS's port, usually 443 or 80 (accepted: such as https://scom1.contoso.com/OperationsManager)`,
	}},
	{`"scom1"`, `"scom1;scom2"`, []string{
		`useless: SCC.json:3: ScomServers[0].ScomAddressHost: scom1;scom2 is more than one host: each needs its own entry (accepted: such as ` +
			`https://scom1.contoso.com/OperationsManager)`,
	}},
	{`"scom1"`, `"10.0.0.300"`, []string{
		`useless: SCC.json:3: ScomServers[0].ScomAddressHost: 10.0.0.300 is neither an IP address nor a name (accepted: such as https://scom1.contoso.com/OperationsManager)`,
	}},
	{`"scom1"`, `"scom1", "Url": "https://scom1/OperationsManager/OperationsManager"`, []string{
		`useless: SCC.json:3: ScomServers[0].Url: has more after /OperationsManager: remove that (accepted: such as https://scom1.contoso.com/OperationsManager)`,
	}},
	{`"scom1"`, `"scom1", "Url": "https://moog/events/scom"`, []string{
		`useless: SCC.json:3: ScomServers[0].Url: is a LAM's address, which belongs in MoogServers (accepted: such as https://scom1.contoso.com/OperationsManager)`,
	}},
	{`"reader"`, `"FABRIKAM\\reader"`, []string{
		`useless: SCC.json:3: ScomServers[0].UserId: has the domain FABRIKAM, but Domain says CONTOSO: keep one of them (accepted: the account's name alone)`,
	}},
	{`"CONTOSO"`, `"CONTOSO\\admin"`, []string{
		`useless: SCC.json:3: ScomServers[0].Domain: "CONTOSO\\admin" is not a domain (accepted: the domain alone, such as CONTOSO)`,
	}},
	{`"CONTOSO"`, `"CONTOSO\nord"`, []string{
		`useless: SCC.json:3: ScomServers[0].Domain: contains a line break, \n,: write a backslash as \\, as in C:\\temp`,
	}},
	{`"env:SCOM"`, `"plain:a\tb"`, []string{
		`useless: SCC.json:3: ScomServers[0].Password: contains a tab, \t,: write a backslash as \\, as in C:\\temp`,
	}},
	{`https://moog/events/scom`, `https://https://moog/events/scom`, []string{
		`useless: SCC.json:6: MoogServers[0].MoogUrl: begins with https:// twice (accepted: such as https://moog.contoso.com/events/scom_lam)`,
	}},
	{`https://moog/events/scom`, `https://moog/events/scom/events/scom`, []string{
		`useless: SCC.json:6: MoogServers[0].MoogUrl: has its path twice: /events/scom/events/scom (accepted: such as https://moog.contoso.com/events/scom_lam)`,
	}},
	{`https://moog/events/scom`, `https://scom1/OperationsManager`, []string{
		`useless: SCC.json:6: MoogServers[0].MoogUrl: is a SCOM web console's address, which belongs in ScomServers (accepted: such as https://moog.contoso.com/events/scom_lam)`,
	}},
	{`https://moog/events/scom`, `https://scomc1:8085/event_post/`, []string{
		`useless: SCC.json:6: MoogServers[0].MoogUrl: is where the connector itself receives close requests: write the LAM's address (accepted: such as https://moog.contoso.com/events/scom_lam)`,
	}},
	{"", `"ConnectorUrl": "http://vip:8085/event_post/"`, []string{
		`useless: SCC.json:8: ConnectorUrl: ends in /event_post, which Moogsoft adds itself: leave it out (accepted: such as http://scomc.contoso.com:8085)`,
	}},
	{"", `"ConnectorUrl": "http://0.0.0.0:8085"`, []string{
		`useless: SCC.json:8: ConnectorUrl: 0.0.0.0 is not a reachable address (accepted: such as http://scomc.contoso.com:8085)`,
	}},
	{"", `"Filter": "severity == 'Eror'"`, []string{
		`useless: SCC.json:8: Filter: severity is never "Eror" (accepted: Information, Warning, Unknown, Error (the same as Critical))`,
	}},
	{"", `"Mapping": {"class": "priority == 'Urgent' ? 'a' : 'b'"}`, []string{
		`useless: SCC.json:8: Mapping.class: priority is never "Urgent" (accepted: Low, Normal (the same as Medium), High)`,
	}},
	{"", `"Mapping": {"signature": "host + name"}`, []string{
		`warning: SCC.json:8: Mapping.signature: is made of host, name, which SCOM no longer shows once it has removed an alert: ` +
			`if the leader has changed shortly before, a person must close such an alert at the destination; id and managementGroup are always known`,
		`warning: SCC.json:8: Mapping.signature: lacks id, so several open alerts can share it: the first close ends all of them at the destination`,
	}},
	{"", `"ManagementGroup": "MG "`, []string{
		`warning: SCC.json:8: ManagementGroup: begins or ends with a space, which becomes part of what identifies alerts at destinations`,
	}},
}

// oddValues work, and do not do what one may expect.
var oddValues = []broken{
	{`"env:SCOM"}`, `"env:SCOM"}, {"ScomAddressHost": "SCOM1", "UserId": "u", "Password": "env:X"}`, []string{
		`warning: SCC.json:3: ScomServers[1]: is the same web console as ScomServers[0], and does not help when that one fails`,
	}},
	{`"reader"`, `"reader@contoso.com"`, []string{
		`warning: SCC.json:3: ScomServers[0].UserId: SCOM gets CONTOSO\reader@contoso.com: write the account's name without the @, or leave Domain empty`,
	}},
	{`{"MoogUrl"`, `{"Password": "env:P", "MoogUrl"`, []string{
		`warning: SCC.json:6: MoogServers[0].Password: is not sent, since there is no Username`,
	}},
	{"", `"FirstStart": "now", "InitialLookback": "48h"`, []string{
		`warning: SCC.json:8: InitialLookback: is not used, since FirstStart is now`,
	}},
	{"", `"InitialLookback": 24`, []string{
		`warning: SCC.json:8: InitialLookback: is 24s: for hours write "24h"`,
	}},
	{"", `"SeverityMap": {"Closed": 1, "Information": 0}`, []string{
		`warning: SCC.json:8: SeverityMap.Closed: is 1, but only 0 clears: alerts that SCOM closes stay open at destinations`,
		`warning: SCC.json:8: SeverityMap.Information: is 0, which clears: destinations show such alerts as closed`,
	}},
	{"", `"ConnectorUrl": "http://localhost:8085"`, []string{
		`warning: SCC.json:8: ConnectorUrl: always means the local machine: a destination finds the connector there only if both run on the same one`,
	}},
}

func TestValuesThatDoNotDoWhatOneMayExpect(t *testing.T) {
	runBroken(t, goodCluster, oddValues, func(text string) (Faults, Warnings) {
		c, faults := ParseCluster("SCC.json", []byte(text), Options{Dir: "/etc/sc", GOOS: "linux"})
		return faults, c.Warnings
	})
	runBroken(t, goodNode, []broken{
		{"", `"Etcd": {"Endpoints": ["https://etcd1:2379"]},`, []string{
			`warning: node.json:12: Etcd.Endpoints: is not used, since Coordination is raft: to use etcd, set Coordination to etcd`,
		}},
		{"", `"AdvertiseUrl": "http://scomc1:8085",`, []string{
			`warning: node.json:4: ListenAddress: is 127.0.0.1:8085, which only this machine can reach, but AdvertiseUrl sends others to http://scomc1:8085`,
		}},
		{`"DataDir": "data"`, `"DataDir": "%ProgramData%\\scomconnector"`, []string{
			`warning: node.json:6: DataDir: is used as written: %ProgramData% is not expanded`,
		}},
		{"", `"Auth": {"OperatorTokenFile": "t", "CallbackTokenFile": "t"},`, []string{
			`warning: node.json:12: Auth.CallbackTokenFile: is the operator token's file: everyone who has that token may change everything`,
		}},
	}, func(text string) (Faults, Warnings) {
		n, faults := ParseNode("node.json", []byte(text), "/etc/sc")
		return faults, n.Warnings
	})
}
