package settings

import "testing"

func TestValuesThatCanNeverWorkAreWarningsAtTheStart(t *testing.T) {
	runBrokenClusters(t, uselessValues)
}

// uselessValues are well written, can never work, and were accepted by released programs: a node starts with them.
var uselessValues = []broken{
	replaced(`"scom1"`, `"scom1:5724"`,
		`useless: SCC.json:3: ScomServers[0].ScomAddressHost: port 5724 is for SCOM's agents and consoles; the web console has IIS's port, usually 443 or 80 (accepted: such as https://scom1.contoso.com/OperationsManager)`,
	),
	replaced(`"scom1"`, `"scom1;scom2"`,
		`useless: SCC.json:3: ScomServers[0].ScomAddressHost: scom1;scom2 is more than one host: each needs its own entry (accepted: such as `+
			`https://scom1.contoso.com/OperationsManager)`),
	replaced(`"scom1"`, `"10.0.0.300"`,
		`useless: SCC.json:3: ScomServers[0].ScomAddressHost: 10.0.0.300 is neither an IP address nor a name (accepted: such as https://scom1.contoso.com/OperationsManager)`,
	),
	replaced(`"scom1"`, `"scom1", "Url": "https://scom1/OperationsManager/OperationsManager"`,
		`useless: SCC.json:3: ScomServers[0].Url: has more after /OperationsManager: remove that (accepted: such as https://scom1.contoso.com/OperationsManager)`,
	),
	replaced(`"scom1"`, `"scom1", "Url": "https://moog/events/scom"`,
		`useless: SCC.json:3: ScomServers[0].Url: is a LAM's address, which belongs in MoogServers (accepted: such as https://scom1.contoso.com/OperationsManager)`,
	),
	replaced(`"reader"`, `"FABRIKAM\\reader"`,
		`useless: SCC.json:3: ScomServers[0].UserId: has the domain FABRIKAM, but Domain says CONTOSO: keep one of them (accepted: the account's name alone)`,
	),
	replaced(`"CONTOSO"`, `"CONTOSO\\admin"`,
		`useless: SCC.json:3: ScomServers[0].Domain: "CONTOSO\\admin" is not a domain (accepted: the domain alone, such as CONTOSO)`),
	replaced(`"CONTOSO"`, `"CONTOSO\nord"`,
		`useless: SCC.json:3: ScomServers[0].Domain: contains a line break, \n,: write a backslash as \\, as in C:\\temp`),
	replaced(`"env:SCOM"`, `"plain:a\tb"`,
		`useless: SCC.json:3: ScomServers[0].Password: contains a tab, \t,: write a backslash as \\, as in C:\\temp`),
	replaced(`https://moog/events/scom`, `https://https://moog/events/scom`,
		`useless: SCC.json:6: MoogServers[0].MoogUrl: begins with https:// twice (accepted: such as https://moog.contoso.com/events/scom_lam)`),
	replaced(`https://moog/events/scom`, `https://moog/events/scom/events/scom`,
		`useless: SCC.json:6: MoogServers[0].MoogUrl: has its path twice: /events/scom/events/scom (accepted: such as https://moog.contoso.com/events/scom_lam)`,
	),
	replaced(`https://moog/events/scom`, `https://scom1/OperationsManager`,
		`useless: SCC.json:6: MoogServers[0].MoogUrl: is a SCOM web console's address, which belongs in ScomServers (accepted: such as https://moog.contoso.com/events/scom_lam)`,
	),
	replaced(`https://moog/events/scom`, `https://scomc1:8085/event_post/`,
		`useless: SCC.json:6: MoogServers[0].MoogUrl: is where the connector itself receives close requests: write the LAM's address (accepted: such as https://moog.contoso.com/events/scom_lam)`,
	),
	added(`"ConnectorUrl": "http://vip:8085/event_post/"`,
		`useless: SCC.json:8: ConnectorUrl: ends in /event_post, which Moogsoft adds itself: leave it out (accepted: such as http://scomc.contoso.com:8085)`,
	),
	added(`"ConnectorUrl": "http://0.0.0.0:8085"`,
		`useless: SCC.json:8: ConnectorUrl: 0.0.0.0 is not a reachable address (accepted: such as http://scomc.contoso.com:8085)`),
	added(`"Filter": "severity == 'Eror'"`,
		`useless: SCC.json:8: Filter: severity is never "Eror" (accepted: Information, Warning, Unknown, Error (the same as Critical))`),
	added(`"Mapping": {"class": "priority == 'Urgent' ? 'a' : 'b'"}`,
		`useless: SCC.json:8: Mapping.class: priority is never "Urgent" (accepted: Low, Normal (the same as Medium), High)`),
	added(`"Mapping": {"signature": "host + name"}`,
		`warning: SCC.json:8: Mapping.signature: is made of host, name, which SCOM no longer shows once it has removed an alert: `+
			`if the leader has changed shortly before, a person must close such an alert at the destination; id and managementGroup are always known`,
		`warning: SCC.json:8: Mapping.signature: lacks id, so several open alerts can share it: the first close ends all of them at the destination`),
	added(`"ManagementGroup": "MG "`,
		`warning: SCC.json:8: ManagementGroup: begins or ends with a space, which becomes part of what identifies alerts at destinations`),
}

// oddValues work, and do not do what one may expect.
var oddValues = []broken{
	replaced(`"env:SCOM"}`, `"env:SCOM"}, {"ScomAddressHost": "SCOM1", "UserId": "u", "Password": "env:X"}`,
		`warning: SCC.json:3: ScomServers[1]: is the same web console as ScomServers[0], and does not help when that one fails`),
	replaced(`"reader"`, `"reader@contoso.com"`,
		`warning: SCC.json:3: ScomServers[0].UserId: SCOM gets CONTOSO\reader@contoso.com: write the account's name without the @, or leave Domain empty`,
	),
	replaced(`{"MoogUrl"`, `{"Password": "env:P", "MoogUrl"`,
		`warning: SCC.json:6: MoogServers[0].Password: is not sent, since there is no Username`),
	added(`"FirstStart": "now", "InitialLookback": "48h"`,
		`warning: SCC.json:8: InitialLookback: is not used, since FirstStart is now`),
	added(`"InitialLookback": 24`,
		`warning: SCC.json:8: InitialLookback: is 24s: for hours write "24h"`),
	added(`"SeverityMap": {"Closed": 1, "Information": 0}`,
		`warning: SCC.json:8: SeverityMap.Closed: is 1, but only 0 clears: alerts that SCOM closes stay open at destinations`,
		`warning: SCC.json:8: SeverityMap.Information: is 0, which clears: destinations show such alerts as closed`),
	added(`"ConnectorUrl": "http://localhost:8085"`,
		`warning: SCC.json:8: ConnectorUrl: always means the local machine: a destination finds the connector there only if both run on the same one`),
}

func TestValuesThatDoNotDoWhatOneMayExpect(t *testing.T) {
	runBrokenClusters(t, oddValues)
	runBrokenNodes(t, []broken{
		added(`"Etcd": {"Endpoints": ["https://etcd1:2379"]},`,
			`warning: node.json:12: Etcd.Endpoints: is not used, since Coordination is raft: to use etcd, set Coordination to etcd`),
		added(`"AdvertiseUrl": "http://scomc1:8085",`,
			`warning: node.json:4: ListenAddress: is 127.0.0.1:8085, which only this machine can reach, but AdvertiseUrl sends others to http://scomc1:8085`,
		),
		replaced(`"DataDir": "data"`, `"DataDir": "%ProgramData%\\scomconnector"`,
			`warning: node.json:6: DataDir: is used as written: %ProgramData% is not expanded`),
		added(`"Auth": {"OperatorTokenFile": "t", "CallbackTokenFile": "t"},`,
			`warning: node.json:12: Auth.CallbackTokenFile: is the operator token's file: everyone who has that token may change everything`),
	})
}
