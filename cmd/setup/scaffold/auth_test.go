package scaffold

import (
	"errors"
	"io"
	"strings"
	"testing"

	"scomconnector/cmd/settings"
)

func TestAuthIsChosenForEachConsole(t *testing.T) {
	mixed := func(url string) bool { return !strings.Contains(url, "plain") }
	for name, c := range map[string]struct {
		o     Options
		want  string
		notes int
	}{
		"nobody is asked": {Options{}, "network network", 0},
		"as they demand":  {Options{NeedsWindows: mixed}, "network windows", 1},
		"the flag wins":   {Options{NeedsWindows: mixed, Auth: "network"}, "network network", 0},
		"Kerberos":        {Options{Auth: "kerberos"}, "kerberos kerberos", 0},
		"imported":        {Options{NeedsWindows: mixed, Api: "rest", Import: original}, "windows network windows", 2},
	} {
		c.o.Scom, c.o.ScomUser, c.o.Lam, c.o.Out = []string{"plain", "mixed"}, `CONTOSO\svc`, []string{"https://moog/events/scom"}, "out"
		d, err := NewDraft(c.o, "a", nil, io.Discard)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		cfg, _ := settings.ParseCluster("", d.Settings, settings.Options{})
		var got []string
		for _, s := range cfg.ScomServers {
			got = append(got, s.Auth)
		}
		if notes := strings.Count(strings.Join(d.Notes, ""), "Mixed mode"); strings.Join(got, " ") != c.want || notes != c.notes {
			t.Errorf("%s: got %v and %d notes, want %s and %d", name, got, notes, c.want, c.notes)
		}
	}
	for _, o := range []Options{{Auth: "ntlm"}, {Auth: "windows", Api: "sdk"}} {
		o.Scom, o.Out = []string{"s"}, "out"
		if _, err := NewDraft(o, "a", nil, io.Discard); !errors.Is(err, ErrUsage) {
			t.Errorf("%+v: got %v, want an error in the flags", o, err)
		}
	}
}

func TestACorrectedInstallationAsksForTheNodesAgain(t *testing.T) {
	o := Options{Scom: []string{"scom1"}, ScomUser: `CONTOSO\svc`, Out: "out", UserTypesPassword: true, ReplacesUnfinishedInstall: true}
	if d, err := NewDraft(o, "a", strings.NewReader("\nb\n\n\n\n\n"), io.Discard); err != nil || len(d.Nodes) != 2 {
		t.Errorf("got no pair: %v", err)
	}
}
