package simulated

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"scomconnector/poller/scom/scomtest"
)

func TestChangingTheSettingsOfARunningCluster(t *testing.T) {
	inWorld(t, site{nodes: 3}, changeSettingsByCommands)
}

func changeSettingsByCommands(w *world) {
	t := w.t
	w.formed()
	url := "http://" + host("secondary") + ":8085" // a follower
	var text string
	w.await("the follower has the settings", time.Minute, func() bool {
		var code int
		text, _, code = w.typed("", "config", "show", "--url", url)
		return code == 0
	})
	if strings.Contains(text, "simulated\"") || !strings.Contains(text, `"Password": "plain:(hidden)"`) {
		t.Errorf("config show prints\n%s\nwant the settings without the password", text)
	}
	file := filepath.Join(t.TempDir(), "new.json")
	write := func(edit ...string) {
		if err := os.WriteFile(file, []byte(strings.NewReplacer(edit...).Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name   string
		edit   []string
		answer string
		args   string
		code   int
		out    string // as a regular expression
		errs   string
	}{
		{"no change", nil, "", "diff FILE", 0, `^\S+new.json is the same as version 1, which is in use\n$`, `^$`},
		{"a comment", []string{`"ConnectorName"`, "// ours\n\"ConnectorName\""}, "", "diff FILE", 0, `differs from version 1 in comments and layout only\n$`, `^$`},
		{"what would change", []string{`"ConnectorName"`, `"Filter": "true", "ConnectorName"`}, "", "diff FILE", 0,
			`new.json, against version 1:\n  \+ Filter: "true"\ndefault: 0 open alerts are sent now.\nSimulated 5 alerts`, `^$`},
		{"no drift", []string{`"ConnectorName"`, "// ours\n\"ConnectorName\""}, "", "diff --exit-code FILE", 0, `layout only\n$`, `^$`},
		{"a secret that cannot be compared", []string{"plain:(hidden)", "plain:simulated"}, "", "diff --exit-code FILE", 0, `not shown`, ``},
		{"drift", []string{`"test"`, `"test2"`}, "", "diff --exit-code FILE", 3, `~ ConnectorName: "test" -> "test2"`, `^$`},
		{"drift, as JSON", []string{`"test"`, `"test2"`}, "", "diff --exit-code --json FILE", 3, `"key": "ConnectorName"`, `^$`},
		{"as JSON", []string{`"test"`, `"test2"`}, "", "diff --json FILE", 0,
			`(?s)^{\n  "version": 1,\n  "changes": \[\n.*"key": "ConnectorName",\n.*"notes": \[\]\n}\n$`, `^$`},
		{"no", []string{`"test"`, `"test2"`}, "n\n", "apply FILE", 1, `(?s)  ~ ConnectorName: "test" -> "test2"\n.*\[y/N\] Nothing was changed.\n$`, `^$`},
		{"faults", []string{`"test"`, "\"test\",\n\"Filtr\": 1, \"HeartbeatSeconds\": 3"}, "", "apply --yes FILE", 1, `^$`,
			`^error: the settings are not usable:\n\S+new.json:2: Filtr: unknown key.*Filter\n\S+new.json:2: HeartbeatSeconds: .*\nhint: nothing was changed; ` +
				`correct these lines`},
		{"faults, only looked at", []string{`"test"`, "\"test\",\n\"Filtr\": 1"}, "", "diff FILE", 1, `^$`,
			`^error: config apply would refuse it:\n\S+new.json:2: Filtr: unknown key.*Filter\nhint: nothing was changed; correct these lines`},
		{"faults, as JSON", []string{`"test"`, "\"test\",\n\"Filtr\": 1"}, "", "diff --json FILE", 1, `^$`,
			`^error: config apply would refuse it:\n\S+new.json:2: Filtr: unknown key.*Filter\nhint: nothing was changed; correct these lines`},
		{"faults, before anybody is asked", []string{`"test"`, "\"test\",\n\"Filtr\": 1"}, "", "apply FILE", 1, `^$`,
			`^error: the settings are not usable:\n\S+new.json:2: Filtr: unknown key.*Filter\nhint: nothing was changed; correct`},
		{"a word that no alert has", []string{`"test"`, `"test", "Filter": "severity == 'Eror'"`}, "", "diff FILE", 1, `^$`,
			`^error: config apply would refuse it:\n\S+new.json:1: Filter: severity is never "Eror" .accepted: Information, Warning,`},
		{"no JSON", []string{`"test"`, ""}, "", "apply --yes FILE", 1, `^$`, `^error: \S+new.json:1: is not JSON.*\nhint: nothing was changed; correct this line`},
		{"nobody to ask", []string{`"test"`, `"test2"`}, "", "apply --json FILE", 1, `^$`,
			`^error: nothing was changed: it was not confirmed\nhint: add --yes to confirm it\n$`},
		{"as PowerShell saves it", []string{"UTF-16", ""}, "", "diff FILE", 0, `new.json is the same as version 1, which is in use\n$`, `^$`},
		{"yes", []string{`"test"`, `"test2"`}, "y\n", "apply FILE", 0,
			`(?s)\[y/N\] Version 2 is in use; the leader uses it within a second.\nTo undo it: scomconnector config rollback 1\n$`, `^$`},
		{"again", []string{`"test"`, `"test2"`}, "", "apply FILE --yes", 0, `Version 2 is in use, as before.\n$`, `^$`},
		{"versions", nil, "", "show --versions", 0, `(?s)^VERSION +IN USE SINCE +BY\n2 .*somebody on this machine.*\n1 .* file of primary\n$`, `^$`},
		{"into a file", nil, "", "show --out FILE.shown", 0, `^Wrote version 2, by .*, to \S+new.json.shown.\n$`, `^$`},
		{"what is in the file", nil, "", "diff FILE.shown", 0, `new.json.shown is the same as version 2, which is in use\n$`, `^$`},
		{"into a file that is there", nil, "", "show --out FILE", 1, `^$`, `^error: \S+new.json is there already\nhint: existing files are not overwritten`},
		{"into a file, and as JSON", nil, "", "show --out FILE --json", 2, `^$`, `^error: --out writes the settings themselves`},
		{"an old one", nil, "", "show --version 1", 0, `"ConnectorName": "test"`, `^version 1, by file of primary, `},
		{"no such one", nil, "", "show --version 7", 1,
			`^$`, `^error: version 7 of the settings: not found; versions 1 to 2 are kept\nhint: scomconnector config show --versions lists them, `},
		{"back", nil, "", "rollback --yes", 0, `(?s)^version 1, against version 2:\n  ~ ConnectorName: "test2" -> "test"\nVersion 3 is in use`, `^$`},
		{"back to a named one", nil, "", "rollback 2 --yes --json", 0, `^{\n  "version": 4,\n  "unchecked": \[\]\n}\n$`, `^$`},
		{"back to nothing", nil, "", "rollback 9 --yes", 1,
			`^$`, `^error: version 9 of the settings: not found; versions 1 to 4 are kept\nhint: scomconnector config show --versions`},
		{"no file", nil, "", "apply", 2, `^$`, `^error: config apply needs FILE\nhint: scomconnector config apply --help\n$`},
		{"two files", nil, "", "diff FILE other", 2, `^$`, `^error: unexpected argument "other"`},
		{"no version", nil, "", "rollback latest", 2, `^$`, `^error: "latest" is not a version`},
		{"no verb", nil, "", "change", 2, `^$`, `^error: config has no subcommand "change": it has edit `},
	} {
		write(c.edit...)
		if len(c.edit) > 0 && c.edit[0] == "UTF-16" {
			saved := []byte("\xff\xfe")
			for _, unit := range utf16.Encode([]rune(text)) {
				saved = binary.LittleEndian.AppendUint16(saved, unit)
			}
			if err := os.WriteFile(file, saved, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		args := []string{"config"}
		for a := range strings.FieldsSeq(c.args) {
			args = append(args, strings.ReplaceAll(a, "FILE", file))
		}
		if c.code != 2 {
			args = append(args, "--url", url)
		}
		out, errs, code := w.typed(c.answer, args...)
		if code != c.code || !regexp.MustCompile(c.out).MatchString(out) || !regexp.MustCompile(c.errs).MatchString(errs) {
			t.Errorf("%s: %v: exit code %d, want %d; printed\n%s%s\nwant %s and %s", c.name, args, code, c.code, out, errs, c.out, c.errs)
		}
	}
	write(`"ConnectorName"`, `"Filter": "managementPack == 'SQL Server'", "ConnectorName"`)
	if out, errs, _ := w.typed("", "simulate", file, "--url", url); !strings.HasPrefix(out, "default: 0 open") || !strings.Contains(out, "display name") {
		t.Errorf("simulate printed\n%s%s\nwant what is sent now, and a warning of the display name", out, errs)
	}
	// The password that was only ever shown hidden is still the one that works.
	w.group.Raise(scomtest.Alert{Name: "after it all", Severity: scomtest.Error})
	w.awaitDelivered(time.Minute)
}

func TestALostPagerNeedsForce(t *testing.T) {
	withRecipe(t, printedRecipe(t, "pagerduty"), site{}, func(v *vendorSite) {
		v.group.Raise(scomtest.Alert{Name: "Site is down", Severity: scomtest.Error, PrincipalName: "iis08.contoso.com"})
		v.group.Raise(scomtest.Alert{Name: "Disk is full", Severity: scomtest.Error, PrincipalName: "sql07.contoso.com"})
		url := " --url http://" + host("primary") + ":8085"
		file := v.writeFile("new.json", v.runs("config show"+url, 0), `"ConnectorName"`, `"GlobalFilter": "name != 'Site is down'", "ConnectorName"`)
		for _, c := range []struct {
			command string
			code    int
		}{{"simulate ", 3}, {"config apply --yes ", 1}, {"config apply --yes --force ", 0}} {
			_, listed, _ := strings.Cut(v.runs(c.command+file+url, c.code), "NO PAGER would select 1 Critical alert")
			if !strings.Contains(listed, `"Site is down" on iis08.contoso.com`) {
				v.t.Errorf("%s lists %q, want the alert", c.command, listed)
			}
		}
	})
}
