package compat

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
)

const (
	own        = "v2.0.0"
	secondLong = "0.0.0~git20261225064113.86742157d03a"
	thirdLong  = "0.0.0~git20261226184808.854f2645d6e0"
	fourthLong = "0.0.0~git20261231012558.4abbe0e57e6e"
	fifthLong  = "0.0.0~git20270102204304.ede64c4e0176"
	sixthLong  = "0.0.0~git20270104054111.c19557cb7ae2"
)

func with(keys string) []byte {
	return []byte(`{` + keys + ` "ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:(hidden)"}],
		"MoogServers": [{"MoogUrl": "https://m/e"}]}`)
}

func TestVersionsNameReleases(t *testing.T) {
	for version, want := range map[string]string{
		release01:           release01,
		release02:           release02,
		secondLong:          release02,
		thirdLong:           release03,
		fourthLong:          release04,
		fifthLong:           release05,
		"dev":               "",
		own:                 "",
		"":                  "",
		sixthLong:           release06,
		"7742a0b-dirty":     release01,
		"4abbe0e5":          "0.4.0",
		"v0.3.0":            release03,
		"0.4.1":             "",
		"v0.4.0-3-gabcdef0": "",
	} {
		if r, known := Find(version); r.Name != want || known != (want != "") {
			t.Errorf("%q is the release %q, want %q", version, r.Name, want)
		}
	}
	if !SameRelease(release02, secondLong) || !SameRelease("2.0.0", own) || SameRelease("dev", own) || SameRelease(release01, release02) {
		t.Error("Same is wrong")
	}
}

func TestObstacles(t *testing.T) {
	now := state.SupportedFormats()
	stored := func(snapshot uint8, m v1.MemberStore) *v1.Compatibility {
		m.Node = "a"
		return &v1.Compatibility{Snapshot: snapshot, Members: []v1.MemberStore{m}}
	}
	for name, c := range map[string]struct {
		runs, to, keys, etcd string
		stored               *v1.Compatibility
		want                 []Cause
	}{
		"up from a node that cannot say":      {runs: secondLong, to: own},
		"up from an unnamed build":            {runs: "dev", to: own},
		"up to the second":                    {runs: release01, to: release02},
		"settings that are refused now":       {runs: secondLong, to: own, keys: `"Filter": "$env != nil",`, want: []Cause{CauseSettings}},
		"settings of a later release":         {runs: "v3", to: own, keys: `"Later": 1,`, want: []Cause{CauseSettings}},
		"settings of another platform":        {runs: secondLong, to: own, keys: `"WinAuthOverride": true,`},
		"a command of a later release":        {runs: "v3", to: own, stored: stored(2, v1.MemberStore{Command: now.Command + 1}), want: []Cause{CauseLog}},
		"a state of a later release":          {runs: "v3", to: own, stored: stored(now.Snapshot+1, v1.MemberStore{}), want: []Cause{CauseState}},
		"back, with all that the second has":  {runs: own, to: release02, stored: stored(3, v1.MemberStore{Command: 22, Snapshot: 3})},
		"back after a rewind":                 {runs: own, to: release02, stored: stored(2, v1.MemberStore{Command: 23}), want: []Cause{CauseLog}},
		"back to the third after a rewind":    {runs: own, to: release03, stored: stored(3, v1.MemberStore{Command: 23, Snapshot: 3})},
		"back to the third with severities":   {runs: own, to: release03, stored: stored(4, v1.MemberStore{Command: 24}), want: []Cause{CauseState, CauseLog}},
		"back to the fourth with severities":  {runs: own, to: release04, stored: stored(4, v1.MemberStore{Command: 25, Snapshot: 4})},
		"back to the fifth with severities":   {runs: own, to: release05, stored: stored(4, v1.MemberStore{Command: 25, Snapshot: 4})},
		"the third on etcd 3.7":               {runs: secondLong, to: release03, etcd: "3.7.0"},
		"back with an order in the snapshot":  {runs: own, to: release01, stored: stored(2, v1.MemberStore{Snapshot: 3}), want: []Cause{CauseLog}},
		"back from a node that cannot say":    {runs: secondLong, to: release01, want: []Cause{CauseUnknown}},
		"back from a member that is silent":   {runs: own, to: release02, stored: stored(2, v1.MemberStore{Fault: "no answer"}), want: []Cause{CauseUnknown}},
		"back, and the member is done":        {runs: secondLong, to: release02},
		"the second on etcd 3.6":              {runs: release01, to: release02, etcd: "3.6.9"},
		"the second on etcd 3.7":              {runs: release01, to: release02, etcd: "3.7.0", want: []Cause{CauseEtcd}},
		"the second on etcd 3.10":             {runs: release01, to: release02, etcd: "3.10.1", want: []Cause{CauseEtcd}},
		"away from the second on etcd 3.7":    {runs: secondLong, to: own, etcd: "3.7.0"},
		"a version that nobody here knows of": {runs: own, to: "v3", keys: `"Later": 1,`},
	} {
		found := ClusterInfo{Status: v1.Status{Members: []v1.Member{{Node: "a", Role: "Primary", Version: c.runs}}}, Settings: with(c.keys), Stored: c.stored}
		if c.etcd != "" {
			found.Status.Etcd = &v1.Etcd{Endpoints: []v1.EtcdEndpoint{{Version: c.etcd}}}
		}
		v := Evaluate(found, c.to, own)
		var got []Cause
		for _, o := range v.Blockers {
			got = append(got, o.Cause)
		}
		if !slices.Equal(got, c.want) || v.Checked != (c.to != "v3") {
			t.Errorf("%s: got %+v, want %v", name, v, c.want)
		}
	}
}

func TestExpressionsThatChangeTheirMeaningAreNamed(t *testing.T) {
	const signature, host, empty = `"Mapping": {"signature": "host + '::' + id"},`, `"Filter": "principalName == 'sql'",`, `"Filter": "displayName != nil",`
	for _, c := range []struct {
		runs, to, keys, want string
	}{
		{release01, own, signature, "Mapping.signature"},
		{own, release01, signature, "Mapping.signature"},
		{release02, own, signature, ""},
		{release01, own, empty, "Filter"},
		{release02, own, empty, ""},
		{release02, own, host, "Filter"},
		{release01, release02, host, ""},
		{release02, release03, host, "Filter"},
		{release03, own, host, ""},
		{own, own, host, ""},
		{own, release05, `"Filter": "host in ['sql07', 'web1']",`, "Filter"},
		{release02, own, `"Destinations": [{"Name": "default", ` + host + `}],`, "Destinations[0].Filter"},
		{release01, own, `"Filter": "severity == 'Error' and name contains 'host'",`, ""},
	} {
		var keys []string
		for _, w := range Evaluate(ClusterInfo{Status: v1.Status{Members: []v1.Member{{Version: c.runs}}}, Settings: with(c.keys)}, c.to, own).Warnings {
			keys = append(keys, strings.Fields(w)[0])
		}
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%+v: warnings of %q", c, got)
		}
	}
}

// The first release starts with such a Filter and sends nothing. The cure is one that it accepts.
func TestAComparisonThatTheFirstReleaseTakesLiterallyIsRefused(t *testing.T) {
	r, _ := Find(release01)
	refused := r.RejectedInSettings(with(`"Filter": "severity == 'critical' or severity >= 'Warning' and owner != nil",`))
	const cure = `severity == "Error" or (severity in ["Warning", "Unknown", "Error"] and owner != "")`
	if len(refused) != 1 || !strings.HasSuffix(refused[0], cure) {
		t.Fatalf("got %q, want the cure %s", refused, cure)
	}
	if again := r.RejectedInSettings(with(`"Filter": "` + strings.ReplaceAll(cure, `"`, `\"`) + `",`)); len(again) > 0 {
		t.Errorf("after the cure: %q", again)
	}
}

func TestARefusalShowsNoSecret(t *testing.T) {
	r, _ := Find(release01)
	refused := r.RejectedInSettings(with(`"AuthTokenCode": " plain:s3cret", "Destinations": [{"Name": "a", "Password": "plain:s3cret"}],`))
	if len(refused) != 2 || strings.Contains(strings.Join(refused, ""), "s3cret") {
		t.Errorf("got %q, want both keys without their values", refused)
	}
}

func TestCombinationsThatTheThirdReleaseRefuses(t *testing.T) {
	later, _ := Find(release04)
	release, _ := Find(release03)
	for text, want := range map[string]string{
		strings.Replace(string(with("")), `"UserId"`, `"Auth": "windows", "LoginForm": "(Network)", "UserId"`, 1):                    "LoginForm",
		string(with(`"IsActiveEventPolling": true, "Destinations": [{"Name": "default", "Groups": ["g"], "Streams": ["events"]}],`)): "Streams",
	} {
		if got := release.RejectedInSettings([]byte(text)); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want one refusal of %s", got, want)
		}
		if got := later.RejectedInSettings([]byte(text)); len(got) > 0 {
			t.Errorf("%s refuses %q", release04, got)
		}
	}
}

func TestAFilterByPackChangesItsMeaningAfterTheFourthRelease(t *testing.T) {
	text, rank := with(`"Filter": "managementPack == 'a'",`), rankOf(release04)
	if across, within := changedMeanings(text, rank, rank+1), changedMeanings(text, rank, rank); len(across) != 1 || len(within) != 0 {
		t.Errorf("got %q and %q, want one warning and none", across, within)
	}
}

func TestChangesIncludesARiseInSeverityAfterTheSixthRelease(t *testing.T) {
	text := with(`"Destinations": [
		{"Name": "tickets", "Type": "webhook", "Url": "https://tickets.contoso.com", "Changes": "open-close"},
		{"Name": "log", "Type": "webhook", "Url": "https://log.contoso.com"},
		{"Name": "pager", "Type": "pagerduty", "RoutingKey": "plain:key"}],`)
	rank := rankOf(release06)
	if got := changedMeanings(text, rank, rank+1); len(got) != 1 || !strings.HasPrefix(got[0], "destination tickets ") {
		t.Errorf("across the releases: got %q, want a warning about tickets", got)
	}
	if got := changedMeanings(text, rank, rank); len(got) > 0 {
		t.Errorf("within one release: got %q, want no warning", got)
	}
}

func TestTheSixthReleaseRefusesTheKeysOfAPagingWebhook(t *testing.T) {
	release, _ := Find(release06)
	for keys, want := range map[string]string{
		`"CloseUrl": "none"`: "remove that destination",
		`"Pages": true`:      "Pages",
		`"RemindMinutes": 0`: "is unknown for the type webhook",
	} {
		text := with(`"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "https://a.test", ` + keys + `}],`)
		if got := release.RejectedInSettings(text); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestMutesAndWindowsPreventGoingBack(t *testing.T) {
	until := time.Date(2027, 1, 4, 6, 0, 0, 0, time.UTC)
	found := ClusterInfo{Status: v1.Status{Members: []v1.Member{{Role: "Primary", Version: release05}}, Mutes: []v1.Mute{
		{ID: "3f9a", MuteSelection: v1.MuteSelection{Host: "web01"}, Until: until},
		{ID: "window-1", Schedule: "Sun 02:00-06:00 UTC"},
	}}}
	got := Evaluate(found, release05, own).Blockers
	if len(got) != 1 || got[0].Cause != CauseMute || !strings.Contains(got[0].Text, "mute 3f9a") || !strings.Contains(got[0].Remedy, "mute remove") {
		t.Errorf("got %+v, want the operator's mute and its cure", got)
	}
	if got := Evaluate(found, own, own).Blockers; len(got) > 0 {
		t.Errorf("for this program: got %+v, want no obstacle", got)
	}
	release, _ := Find(release05)
	refused := release.RejectedInSettings(with(`"MuteWindows": [{"Days": "Sun", "Hours": "02:00-06:00", "TimeZone": "UTC", "Alarms": true}],`))
	if len(refused) != 1 || !strings.HasPrefix(refused[0], "MuteWindows ") {
		t.Errorf("got %q, want the key MuteWindows", refused)
	}
}

func TestOnlyAnExtendedMutePreventsGoingBackToTheSixthRelease(t *testing.T) {
	found := ClusterInfo{Status: v1.Status{Members: []v1.Member{{Role: "Primary", Version: sixthLong}}, Mutes: []v1.Mute{
		{ID: "plain", MuteSelection: v1.MuteSelection{Host: "web01"}},
		{ID: "object", MuteSelection: v1.MuteSelection{Object: "Sales"}},
		{ID: "monitors", MuteSelection: v1.MuteSelection{Host: "web01"}, AtEnd: v1.AtEndMonitors},
		{ID: "window-1", Schedule: "Sun 02:00-06:00 UTC", AtEnd: v1.AtEndMonitors},
	}}}
	got := Evaluate(found, release06, own).Blockers
	if len(got) != 2 || !strings.Contains(got[0].Text, "mute object") || !strings.Contains(got[1].Text, "mute monitors") {
		t.Fatalf("got %+v, want the two extended mutes", got)
	}
	if strings.Contains(got[0].Remedy, closeRulesFirst) || !strings.Contains(got[1].Remedy, closeRulesFirst) {
		t.Errorf("got %+v, want the advice about rules only for --at-end monitors", got)
	}
	if got := Evaluate(found, own, own).Blockers; len(got) > 0 {
		t.Errorf("for this program: got %+v, want no obstacle", got)
	}

	found.Status.Mutes = nil
	found.Stored = &v1.Compatibility{Snapshot: state.SupportedFormats().Snapshot}
	got = Evaluate(found, release06, own).Blockers
	if len(got) != 1 || !strings.Contains(got[0].Text, "--object") || !strings.Contains(got[0].Remedy, "compact") {
		t.Errorf("after their end: got %+v, want the state and its cure", got)
	} else if !strings.Contains(got[0].Remedy, closeRulesFirst) {
		t.Errorf("after their end: got %q, want the advice about rules", got[0].Remedy)
	}
}

func TestSettingsThatTheSixthReleaseRefuses(t *testing.T) {
	const (
		chat   = `{"Name": "chat", "Type": "Slack", "UrlSecret": "plain:https://hooks.slack.com/x"`
		pager  = `{"Name": "pager", "Type": "pagerduty", "RoutingKey": "plain:x", "RemindMinutes": 60}`
		window = `"MuteWindows": [{"Days": "Sun", "Hours": "02:00-06:00", "TimeZone": "UTC", "Host": "sql07"`
	)
	release, _ := Find(release06)
	for keys, want := range map[string]string{
		`"Destinations": [` + pager + `, ` + chat + `}],`:                     "",
		`"Destinations": [` + pager + `, ` + chat + `, "RemindMinutes": 0}],`: "Destinations[1].RemindMinutes is unknown for the type slack, so remove it",
		window + `}],`:                      "",
		window + `, "AtEnd": "all"}],`:      "MuteWindows[0].AtEnd is unknown, so remove it",
		window + `, "AtEnd": "monitors"}],`: "MuteWindows[0].AtEnd is unknown, so remove it; " + closeRulesFirst,
		window + `, "AtEnd": []}],`:         "MuteWindows[0].AtEnd is unknown, so remove it",
		window + `, "Object": "Sales"}],`:   "MuteWindows[0].Object is unknown, so remove that window: without the key, it would mute other objects too",
	} {
		if got := strings.Join(release.RejectedInSettings(with(keys)), "\n"); got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}
