package settings

import (
	"runtime"
	"slices"
	"strings"
	"testing"
)

const goodNode = `{
	"NodeID": "primary",
	"Role": "Primary",
	"ListenAddress": "127.0.0.1:8085",
	"ClusterAddress": "127.0.0.1:8086",
	"DataDir": "data",
	"Members": [
		{"NodeID": "primary", "Role": "Primary", "ClusterAddress": "127.0.0.1:8086"},
		{"NodeID": "secondary", "Role": "Secondary", "ClusterAddress": "127.0.0.1:8088"},
		{"NodeID": "witness", "Role": "Witness", "ClusterAddress": "127.0.0.1:8090"},
	],
}`

// broken is a change of a good file, with the faults and warnings that it causes.
type broken struct {
	change string                   // the new text
	in     func(good string) string // returns the changed file
	want   []string
}

func replaced(old, text string, want ...string) broken {
	return broken{change: text, want: want, in: func(good string) string { return strings.Replace(good, old, text, 1) }}
}

// added puts keys at the end of the file.
func added(keys string, want ...string) broken {
	in := func(good string) string { return strings.TrimSuffix(good, "}") + "\t" + keys + "\n}" }
	return broken{change: keys, want: want, in: in}
}

func wholeFile(text string, want ...string) broken {
	return broken{change: text, want: want, in: func(string) string { return text }}
}

func TestBrokenNodeFilesAreToldExactly(t *testing.T) {
	runBrokenNodes(t, brokenNodes)
}

func TestOnlyWindowsHasAnEventLog(t *testing.T) {
	text := strings.TrimSuffix(goodNode, "}") + `"Log": {"EventLog": true} }`
	n, faults := ParseNode("node.json", []byte(text), "/etc/sc")
	told := len(n.Warnings) == 1 && strings.Contains(n.Warnings[0].String(), "Log.EventLog: only Windows has an event log")
	if len(faults) > 0 || told != (runtime.GOOS != "windows") {
		t.Errorf("got %v, %v", faults, n.Warnings)
	}
}

func runBrokenNodes(t *testing.T, table []broken) {
	t.Helper()
	runBroken(t, goodNode, table, func(text string) (Faults, Warnings) {
		n, faults := ParseNode("node.json", []byte(text), "/etc/sc")
		return faults, n.Warnings
	})
}

func runBrokenClusters(t *testing.T, table []broken) {
	t.Helper()
	runBroken(t, goodCluster, table, func(text string) (Faults, Warnings) {
		c, faults := ParseCluster("SCC.json", []byte(text), Options{Dir: "/etc/sc", GOOS: "linux"})
		return faults, c.Warnings
	})
}

func runBroken(t *testing.T, good string, table []broken, parse func(string) (Faults, Warnings)) {
	t.Helper()
	if faults, warnings := parse(good); len(faults)+len(warnings) > 0 {
		t.Fatalf("the good file has faults or warnings:\n%v\n%v", faults, warnings)
	}
	for _, b := range table {
		text := b.in(good)
		if text == good {
			t.Fatalf("%q changes nothing", b.change)
		}
		faults, warnings := parse(text)
		var got []string
		for _, f := range faults {
			got = append(got, f.String())
		}
		for _, w := range warnings {
			word := "warning: "
			if w.invalid {
				word = "useless: "
			}
			got = append(got, word+w.String())
		}
		if !slices.Equal(got, b.want) {
			t.Errorf("%s\ngot:\n\t%s\nwant:\n\t%s", ClipRedacted(b.change), strings.Join(got, "\n\t"), strings.Join(b.want, "\n\t"))
		}
	}
}

var brokenNodes = []broken{
	wholeFile(``,
		`node.json: the file is empty`),
	wholeFile(`[]`,
		`node.json:1: the file must be one object: { ... }`),
	wholeFile(`{"NodeID": "a"`,
		`node.json:1: is not JSON: the file ends too early: a bracket, a quotation mark or a comment is not closed`),
	wholeFile("{\n\t\"NodeID\": a\n}",
		`node.json:2: is not JSON, near column 12: is neither a number nor true, false or null: text goes in quotes`),
	wholeFile("{\n\t\"DataDir\": \"C:\\data\"\n}",
		`node.json:2: is not JSON, near column 13: the text in quotes is not valid JSON: a backslash is written \\, a quotation mark \"`),
	wholeFile("{\"NodeID\": \"\xff\"}",
		`node.json:1: there is a character that is not UTF-8, as in a file saved as ANSI: save it as UTF-8`),
	wholeFile("\xff\xfe{\x00\r\x00\n\x00a\x00",
		`node.json:2: is not JSON, near column 1: is neither a number nor true, false or null: text goes in quotes`),
	wholeFile("{\n}\n\xff\xfe/\x00/\x00",
		`node.json:3: there is a character that is not UTF-8, as in a file saved as ANSI: save it as UTF-8`),
	wholeFile("{\n}\n/\x00/\x00",
		`node.json:3: there is a NUL character: PowerShell's >> may have added text in UTF-16; save the whole file as UTF-8`),
	wholeFile("{\r// a comment\r}\r",
		`node.json: the lines end with CR alone, which does not end a comment: save the file with LF or CRLF`),
	wholeFile(strings.Repeat("[", 30_000)+strings.Repeat("]", 30_000),
		`node.json:1: brackets are nested more than 20 deep: is it the right file?`),
	wholeFile("{}"+strings.Repeat(" ", MaxFileBytes),
		`node.json: the file is larger than 256 KiB: shorten its lists of hosts: leave out the domains, or use * or Groups`),
	wholeFile("{}",
		`node.json:1: NodeID: is missing (accepted: 1 to 64 of the characters A-Z a-z 0-9 . _ -)`,
		`node.json:1: Role: is missing (accepted: Primary, Secondary, Witness)`,
		`node.json:1: ListenAddress: is missing (accepted: HOST:PORT, such as 0.0.0.0:8085)`,
		`node.json:1: ClusterAddress: is missing (accepted: HOST:PORT, such as scomc1.contoso.com:8086)`,
		`node.json:1: DataDir: is missing (accepted: a path; a relative one starts at node.json's folder)`,
		`node.json:1: Members: is missing (accepted: a list of 1 to 3 objects: [ {...} ])`),
	added(`"NodeId": "x",`,
		`node.json:12: NodeID: appears twice, first on line 2: remove one`),
	added(`"Meber": [],`,
		`node.json:12: Meber: unknown key; the nearest known key is Members`),
	added(`"NodeID": "again",`,
		`node.json:12: NodeID: appears twice, first on line 2: remove one`),
	added(`"AlertPollCycleTime": 45,`,
		`node.json:12: AlertPollCycleTime: belongs in SCOMConnectorConfig.json, not in this file`),
	replaced(`"NodeID": "primary",`, `"NodeID": "",`,
		`node.json:2: NodeID: is empty (accepted: 1 to 64 of the characters A-Z a-z 0-9 . _ -)`),
	replaced(`"NodeID": "primary",`, `"NodeID": null,`,
		`node.json:1: NodeID: is missing (accepted: 1 to 64 of the characters A-Z a-z 0-9 . _ -)`),
	replaced(`"NodeID": "primary",`, `"NodeID": 7,`,
		`node.json:2: NodeID: must be text in quotes, not a number (accepted: 1 to 64 of the characters A-Z a-z 0-9 . _ -)`),
	replaced(`"NodeID": "primary",`, `"NodeID": "my node",`,
		`node.json:2: NodeID: "my node" cannot be used as a name (accepted: 1 to 64 of the characters A-Z a-z 0-9 . _ -)`),
	replaced(`"NodeID": "primary",`, `"NodeID": "other",`,
		`node.json:2: NodeID: no entry of Members has the NodeID "other"`),
	replaced(`"NodeID": "primary",`, `"NodeID": "Primary",`,
		`node.json:2: NodeID: no entry of Members has the NodeID "Primary": Members[0] has "primary", and letter case counts`),
	replaced(`"Role": "Primary",`, `"Role": "Boss",`,
		`node.json:3: Role: "Boss" is not a valid value (accepted: Primary, Secondary, Witness)`),
	replaced(`"Role": "Primary",`, `"Role": "Secondary",`,
		`node.json:3: Role: is Secondary, but Members[0].Role says Primary`),
	replaced(`"ListenAddress": "127.0.0.1:8085"`, `"ListenAddress": "8085"`,
		`node.json:4: ListenAddress: "8085" is not an address (accepted: HOST:PORT, such as 0.0.0.0:8085)`),
	replaced(`"ListenAddress": "127.0.0.1:8085"`, `"ListenAddress": "127.0.0.1:70000"`,
		`node.json:4: ListenAddress: "127.0.0.1:70000" is not an address (accepted: HOST:PORT, such as 0.0.0.0:8085)`),
	replaced(`"ListenAddress": "127.0.0.1:8085"`, `"ListenAddress": "127.0.0.1:8086"`,
		`node.json:5: ClusterAddress: has the same port as ListenAddress: each needs its own`),
	replaced(`"ClusterAddress": "127.0.0.1:8086",`, `"ClusterAddress": "127.0.0.1:9999",`,
		`node.json:5: ClusterAddress: is 127.0.0.1:9999, but Members[0].ClusterAddress says 127.0.0.1:8086`),
	replaced(`"ClusterAddress": "127.0.0.1:8086",`, `"ClusterAddress": "0.0.0.0:8086",`,
		`node.json:5: ClusterAddress: is 0.0.0.0:8086, but Members[0].ClusterAddress says 127.0.0.1:8086`,
		`node.json:5: ClusterAddress: 0.0.0.0:8086 cannot be reached from other machines (accepted: the machine's own name or address)`),
	replaced(`"ClusterAddress": "127.0.0.1:8086"}`, `"ClusterAddress": "10.0.0.1:8086"}`,
		`node.json:5: ClusterAddress: is 127.0.0.1:8086, but Members[0].ClusterAddress says 10.0.0.1:8086`,
		`node.json:7: ClusterTls: nodes on several machines need CertFile, KeyFile and CaFile here, to encrypt their connections. scomconnector init makes these files; if you write node.json yourself, scomconnector cert ca and cert issue do`,
		`useless: node.json:10: Members[2].ClusterAddress: 127.0.0.1:8090 always means the local machine, but Members[0] is on another one (accepted: the machine's name, as the others know it)`,
	),
	added(`"AdvertiseUrl": "http://vip:80/event_post/",`,
		`useless: node.json:12: AdvertiseUrl: ends in /event_post, which Moogsoft adds itself: leave it out (accepted: such as http://scomc1.contoso.com:8085)`,
	),
	added(`"AdvertiseUrl": "https://127.0.0.1:8085",`,
		`useless: node.json:12: AdvertiseUrl: begins with https://, but this node uses http on port 8085`),
	replaced(`127.0.0.1:8088"`, `127.0.0.1:8088", "Url": "http://10.0.0.256:8085"`,
		`useless: node.json:9: Members[1].Url: 10.0.0.256 is neither an IP address nor a name (accepted: such as http://scomc1.contoso.com:8085)`),
	replaced(`"DataDir": "data"`, `"DataDir": "C:\temp"`,
		`useless: node.json:6: DataDir: contains a tab, \t,: write a backslash as \\, as in C:\\temp`),
	replaced(`"NodeID": "secondary"`, `"NodeID": "PRIMARY"`,
		`node.json:9: Members[1].NodeID: "PRIMARY" is also that of Members[0]`),
	replaced(`127.0.0.1:8088`, `127.0.0.1:8086`,
		`node.json:9: Members[1].ClusterAddress: "127.0.0.1:8086" is also that of Members[0]`),
	replaced(`"Role": "Secondary"`, `"Role": "Primary"`,
		`node.json:7: Members: at most one member can have the Role Primary, here 2 have it`),
	replaced(`"Role": "Secondary"`, `"Role": "Witness"`,
		`node.json:7: Members: at most one member can have the Role Witness, here 2 have it`),
	replaced(`"Role": "Secondary"`, `"Rolle": "Secondary"`,
		`node.json:9: Members[1].Rolle: unknown key; the nearest known key is Role (accepted: NodeID, Role, ClusterAddress, Url)`,
		`node.json:9: Members[1].Role: is missing (accepted: Primary, Secondary, Witness)`),
	replaced(`{"NodeID": "secondary", "Role": "Secondary", "ClusterAddress": "127.0.0.1:8088"},`, ``,
		`warning: node.json:7: Members: a witness with only one other node makes the cluster less safe, not safer: add a node, or remove the witness`),
	replaced(`{"NodeID": "secondary", "Role": "Secondary", "ClusterAddress": "127.0.0.1:8088"},`, `7,`,
		`node.json:9: Members[1]: must be an object, not a number (accepted: an object: { ... })`),
	added(`"DataDirr": 1, "Timing": "slow",`,
		`node.json:12: DataDirr: unknown key; the nearest known key is DataDir`,
		`node.json:12: Timing: "slow" is not a valid value (accepted: lan, fast, relaxed)`),
	replaced(`{"NodeID": "witness", "Role": "Witness", "ClusterAddress": "127.0.0.1:8090"},
	],`, `],
	"Timing": "fast",`,
		`node.json:11: Timing: with fast, a pair without a witness could mistake a slow node for a failed one (accepted: lan, relaxed)`),
	replaced(`{"NodeID": "witness", "Role": "Witness", "ClusterAddress": "127.0.0.1:8090"},
	],`, `],
	"PairTakeover": "claim",`,
		`node.json:11: ClaimDir: PairTakeover claim needs a folder that both nodes reach`),
	added(`"Coordination": "etcd",`,
		`node.json:7: Members: with Coordination etcd there is no Witness, since etcd elects the leader: remove it`,
		`node.json:12: Etcd.Endpoints: Coordination etcd needs the addresses of your etcd, such as https://etcd1.contoso.com:2379`),
	added(`"Etcd": {"TTLSeconds": 61, "Password": "hunter2", "Endpoints": ["etcd1:2379"]},`,
		`node.json:12: Etcd.TTLSeconds: 61 is too large (accepted: 3 to 60 seconds)`,
		`node.json:12: Etcd.Password: must say where the secret is kept, and not be the secret itself (accepted: env:NAME, file:PATH, sealed:..., plain:TEXT)`,
		`node.json:12: Etcd.Endpoints[0]: is not a web address (accepted: an address that begins with http:// or https://)`,
		`warning: node.json:12: Etcd.Endpoints: is not used, since Coordination is raft: to use etcd, set Coordination to etcd`),
	added(`"Tls": {"CertFile": "a.crt"},`,
		`node.json:12: Tls: CertFile and KeyFile must be set together: one of them is missing`),
	added(`"Tls": {"RequireClientCert": true},`,
		`node.json:12: Tls.RequireClientCert: also needs CertFile, KeyFile and CaFile`),
	added(`"ClusterTls": {"CertFile": "a.crt"},`,
		`node.json:12: ClusterTls: needs all of CertFile, KeyFile and CaFile, or none of them`),
	added(`"Auth": {"OperatorToken": "x"},`,
		`node.json:12: Auth.OperatorToken: unknown key; the nearest known key is OperatorTokenFile `+
			`(accepted: OperatorTokenFile, CallbackTokenFile, ReadTokenFile, MuteTokenFile, NoTokenFrom)`),
	added(`"Auth": "none",`,
		`node.json:12: Auth: must be an object, not text (accepted: an object: { ... })`),
	added(`"Log": {"Level": "LOUD", "Format": "xml", "MaxSizeMB": 0, "MaxBackups": "0"},`,
		`node.json:12: Log.Level: "LOUD" is not a valid value (accepted: OFF, FATAL, ERROR, WARN, INFO, DEBUG, ALL)`,
		`node.json:12: Log.Format: "xml" is not a valid value (accepted: text, json)`,
		`node.json:12: Log.MaxSizeMB: 0 is too small (accepted: 1 to 1000)`,
		`node.json:12: Log.MaxBackups: 0 is too small (accepted: 1 to 100)`),
	added(`"Log": {"EventLog": "yes"},`,
		`node.json:12: Log.EventLog: is neither true nor false: "yes" (accepted: true, false)`),
	added(`"AdvertiseUrl": "scomc1:8085",`,
		`node.json:12: AdvertiseUrl: is not a web address (accepted: an address that begins with http:// or https://)`),
	added(`"AdvertiseUrl": "http://me:secret@scomc1:8085",`,
		`node.json:12: AdvertiseUrl: contains a user name or password, which is not allowed here (accepted: an address that begins with http:// or https://)`,
	),
	replaced(`[
		{"NodeID": "primary", "Role": "Primary", "ClusterAddress": "127.0.0.1:8086"},
		{"NodeID": "secondary", "Role": "Secondary", "ClusterAddress": "127.0.0.1:8088"},
		{"NodeID": "witness", "Role": "Witness", "ClusterAddress": "127.0.0.1:8090"},
	]`, `"[primary]"`,
		`node.json:7: Members: must be a list, not text (accepted: a list of 1 to 3 objects: [ {...} ])`),
	replaced(`[
		{"NodeID": "primary", "Role": "Primary", "ClusterAddress": "127.0.0.1:8086"},
		{"NodeID": "secondary", "Role": "Secondary", "ClusterAddress": "127.0.0.1:8088"},
		{"NodeID": "witness", "Role": "Witness", "ClusterAddress": "127.0.0.1:8090"},
	]`, `[]`,
		`node.json:7: Members: has 0 entries (accepted: a list of 1 to 3 objects: [ {...} ])`),
}
