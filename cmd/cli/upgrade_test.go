package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"scomconnector/api"
	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
)

// trio is three members in contact with votes; each argument is NODE=VERSION. The first leads.
func trio(versions ...string) v1.Status {
	roles := map[string]string{"primary": "Primary", "secondary": "Secondary", "witness": "Witness"}
	s := v1.Status{Time: sceneTime}
	for i, nv := range versions {
		node, version, _ := strings.Cut(nv, "=")
		if i == 0 {
			s.Leader = node
		}
		s.Members = append(s.Members, v1.Member{Node: node, Role: roles[node], Version: version, Voter: true, Leader: i == 0, LastContact: sceneTime.Add(time.Second)})
	}
	return s
}

func TestTheLeaderIsUpgradedLast(t *testing.T) {
	for _, c := range []struct {
		name   string
		status v1.Status
		next   string
		leads  bool
	}{
		{"who stands by first", trio("primary=1", "secondary=1", "witness=1"), "secondary", false},
		{"then the witness", trio("primary=1", "secondary=2", "witness=1"), "witness", false},
		{"then the leader", trio("primary=1", "secondary=2", "witness=2"), "primary", true},
		{"the secondary leads", trio("secondary=1", "primary=1", "witness=1"), "primary", false},
		{"the new one leads already", trio("secondary=2", "primary=1", "witness=2"), "primary", false},
		{"nothing left", trio("primary=2", "secondary=2", "witness=2"), "", false},
		{"one node", trio("primary=1"), "primary", true},
	} {
		u := nextUpgrade(c.status, nil, "2")
		if u.Next != c.next || u.Leads != c.leads || u.Wait != "" {
			t.Errorf("%s: got %+v, want %q, leads %v", c.name, u, c.next, c.leads)
		}
		if len(u.Done)+len(u.Left) != len(c.status.Members) {
			t.Errorf("%s: %v and %v are not all members", c.name, u.Done, u.Left)
		}
	}
}

func TestANodeThatCannotFollowAnUpgradedLeaderIsUpgradedNext(t *testing.T) {
	s := trio("secondary=2", "primary=1", "witness=1")
	s.Members[1].Fault = "connection refused"
	s.Members[2].Voter = false
	if u := nextUpgrade(s, nil, "2"); u.Next != "primary" || u.Wait != "" {
		t.Errorf("got %+v, want primary", u)
	}

	s.Members[1].Version = "2" // it is starting, which the stop of a node without a vote does not disturb
	if u := nextUpgrade(s, nil, "2"); u.Next != "witness" || u.Wait != "" {
		t.Errorf("got %+v, want witness", u)
	}
}

func TestNoNodeIsStoppedWhileTheClusterIsNotWhole(t *testing.T) {
	unready := map[string]string{}
	for want, change := range map[string]func(*v1.Status){
		"the cluster has no leader":                func(s *v1.Status) { s.Leader = "" },
		"secondary is unreachable (no answer)":     func(s *v1.Status) { s.Members[1].Fault = "no answer" },
		"secondary has not responded":              func(s *v1.Status) { s.Members[1].LastContact = sceneTime },
		"secondary has no vote yet":                func(s *v1.Status) { s.Members[1].Voter = false },
		"secondary is 5000 log entries behind":     func(s *v1.Status) { s.Members[1].Behind = 5000 },
		"witness is not ready: it reads its store": func(*v1.Status) { unready["witness"] = "it reads its store" },
		"stopping primary would stop delivery: secondary is not ready": func(s *v1.Status) {
			s.Members[1].NotReady = "it cannot read a CaFile"
			s.Members[1].Version, s.Members[2].Version = "2", "2"
		},
		"stopping primary would stop delivery: secondary is in maintenance": func(s *v1.Status) {
			s.Members[1].Maintenance = true
			s.Members[1].Version, s.Members[2].Version = "2", "2"
		},
	} {
		s := trio("primary=1", "secondary=1", "witness=1")
		clear(unready)
		change(&s)
		if u := nextUpgrade(s, unready, "2"); u.Next != "" || !strings.HasPrefix(u.Wait, want) {
			t.Errorf("got %+v, want to wait: %s", u, want)
		}
	}
}

func TestOnlyThePreviousReleaseIsUpgradedNodeByNode(t *testing.T) {
	for version, refused := range map[string]bool{
		"0.7.0":                                true,
		"7742a0b":                              true,
		"v0.4.0":                               true,
		"0.0.0~git20270105034720.021ace871838": true,
		"0.0.0~git20270109084739.e5f953268f45": false,
		"0.8.0":                                false,
		"v0.10.0":                              false,
		"dev":                                  false,
		"":                                     false,
	} {
		got := releaseObstacle(trio("primary=0.8.0", "secondary="+version).Members)
		if strings.Contains(got, "first upgrade every node to 0.8.0") != refused {
			t.Errorf("%q: got %q, want a refusal: %t", version, got, refused)
		}
	}
	if releaseObstacle(trio("primary=0.7.0").Members) == "" {
		t.Error("a single node of 0.7.0 may restart without the steps of its release")
	}
}

func TestAPackageRestartsNoNodeThatWouldRefuseItsMembers(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		status := trio("primary=0.7.0", "secondary=0.7.0")
		for i := range status.Members {
			status.Members[i].LastContact = status.Time.Add(time.Second)
		}
		json.NewEncoder(w).Encode(status)
	}))
	defer node.Close()

	err := awaitRestartTurn(t.Context(), terminal{out: io.Discard, err: io.Discard}, &nodeClient{Client: client.New(node.URL, "")})
	if err == nil || !strings.Contains(err.Error(), "not restarted") || !strings.Contains(err.Error(), "0.8.0") {
		t.Errorf("got %v, want a refusal that names the release to install", err)
	}
}

// sceneSettings serves the settings of a scene.
type sceneSettings struct {
	api.Settings
	filter string
}

func (sceneSettings) Redact(whole v1.Settings) v1.Settings { return whole }
func (sceneSettings) HideInAddresses(text string) string   { return text }

func (s sceneSettings) Version(uint64) (v1.Settings, error) {
	text := fmt.Sprintf(`{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:(hidden)"}],
	"MoogServers": [{"MoogUrl": "https://m/e"}], "Filter": %q}`, cmp.Or(s.filter, "severity == 'Critical'"))
	return v1.Settings{Version: 1, Text: text}, nil
}
