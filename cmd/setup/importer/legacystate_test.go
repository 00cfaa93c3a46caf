package importer

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/cmd/settings"
)

var importTime = time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)

func TestTheEarliestReadingOfTheOriginalsPositionCounts(t *testing.T) {
	for text, want := range map[string]string{
		`{"LastPollTime": "2026-03-09T10:00:00Z"}`:                                    "2026-03-09T10:00:00Z",
		`{"LastPollTime": "2026-03-09T10:00:00+02:00"}`:                               "2026-03-09T08:00:00Z",
		`{"LastPollTime": "2026-03-09 10:00:00Z"}`:                                    "2026-03-09T10:00:00Z",
		`{"LastPollTime": "2026-03-09T10:00:00+0000"}`:                                "2026-03-09T10:00:00Z",
		`{"LastPollTime": "Mon, 09 Mar 2026 10:00:00 GMT"}`:                           "2026-03-09T10:00:00Z",
		`{"LastPollTime": "\/Date(1773050400000+0200)\/"}`:                            "2026-03-09T10:00:00Z",
		`{"LastPollTime": 1773050400}`:                                                "2026-03-09T10:00:00Z",
		`{"LastPollTime": 1773050400000}`:                                             "2026-03-09T10:00:00Z",
		`{"LastPollTime": 639086472000000000}`:                                        "2026-03-09T10:00:00Z",
		`{"LastPollTime": "2026-03-09 20:00:00"}`:                                     "2026-03-09T06:00:00Z", // of the zone furthest ahead
		`{"LastPollTime": "03/05/2026 20:00:00"}`:                                     "2026-03-05T06:00:00Z", // May has not come yet
		`{"LastPollTime": "02/03/2026 20:00:00"}`:                                     "2026-02-03T06:00:00Z", // or the second of March: later
		`{"LastPollTime": "3/9/2026 8:00:00 PM"}`:                                     "2026-03-09T06:00:00Z",
		"\xef\xbb\xbf" + `"2026-03-09T10:00:00Z"`:                                     "2026-03-09T10:00:00Z",
		`[{"Event": "2026-03-09T10:00:00Z", "n": 4}, {"At": "2026-03-08T10:00:00Z"}]`: "2026-03-08T10:00:00Z",
	} {
		got, zoneless, err := parsePollTime([]byte(text), importTime)
		if err != nil || got.Format(time.RFC3339) != want || (zoneless != "") != strings.HasSuffix(want, "06:00:00Z") {
			t.Errorf("%s: got %v, %v, want %s", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		`{"LastPollTime": ""}`: "no time", `{"Port": 8085, "At": "0001-01-01T00:00:00"}`: "no time", `{"At": "2027-03-09T10:00:00Z"}`: "no time", `x`: "not JSON", ``: "no time",
	} {
		if _, _, err := parsePollTime([]byte(text), importTime); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want one with %q", text, err, want)
		}
	}
}

func FuzzPollTime(f *testing.F) {
	f.Add([]byte(`{"a": "03/05/2026 20:00:00", "b": 639086472000000000}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		at, _, err := parsePollTime(text, importTime)
		if err == nil && (at.After(importTime.Add(24*time.Hour)) || at.Before(importTime.AddDate(-5, 0, 0))) {
			t.Errorf("%v is no position", at)
		}
	})
}

// Nothing that changed after the original's position is passed over by a first start within a day.
func TestTheOriginalsPositionBecomesTheLookback(t *testing.T) {
	for _, c := range []struct {
		ago      time.Duration
		want     time.Duration
		mentions string
	}{
		{0, 24 * time.Hour, "the default of 24h reaches further back"},
		{time.Minute, 25 * time.Hour, "is set to 25h"},
		{50*time.Hour + time.Minute, 75 * time.Hour, "is set to 75h"},
		{144 * time.Hour, 168 * time.Hour, "is set to 168h"},
		{1000 * time.Hour, 168 * time.Hour, "is the longest possible, 168h"},
	} {
		out, report := mustImport(t, goodCluster, nil, LegacyState{Position: importTime.Add(-c.ago), now: importTime})
		got, faults := settings.ParseCluster("f", out, settings.Options{})
		if len(faults) > 0 || got.InitialLookback != c.want {
			t.Errorf("%v ago: got %v, want %v; %v\n%s", c.ago, got.InitialLookback, c.want, faults, out)
		}
		if !slices.ContainsFunc(report, func(f Finding) bool { return f.Key == "InitialLookback" && strings.Contains(f.Text, c.mentions) }) {
			t.Errorf("%v ago: %v lacks %q", c.ago, report, c.mentions)
		}
	}
	// Who has answered knows better.
	out, _, err := Import("old.json", []byte(goodCluster), map[string]string{"InitialLookback": "48h"},
		LegacyState{Position: importTime.Add(-100 * time.Hour), now: importTime})
	if got, _ := settings.ParseCluster("f", out, settings.Options{}); err != nil || got.InitialLookback != 48*time.Hour {
		t.Errorf("answered with 48h: got %v, %v", got.InitialLookback, err)
	}
}

func TestTheOriginalsLogLevelsAreTakenOver(t *testing.T) {
	text, err := os.ReadFile("testdata/log4net.xml")
	if err != nil {
		t.Fatal(err)
	}
	log, found, err := convertLogSettings(text)
	if err != nil {
		t.Fatal(err)
	}
	if want := `"Log": {"Level": "DEBUG", "MaxSizeMB": 10, "MaxBackups": 20, "EventLog": true}`; log.Text() != want {
		t.Errorf("got %s, want %s", log.Text(), want)
	}
	if _, faults := settings.ParseNode("n", []byte("{"+log.Text()+"}"), ""); strings.Contains(faults.Error(), "Log") {
		t.Errorf("node.json refuses it: %v", faults)
	}
	var got []string
	for _, f := range found {
		got = append(got, f.String())
	}
	want := []string{
		"RollingFileAppender: levelMax ERROR is not used: more severe messages are logged as well",
		`RollingFileAppender: file Logs\SCOMConnector.log is not used: a service logs to DataDir/logs, unless Log.File in node.json names another file`,
		"Mail: there is no equivalent for an appender of type log4net.Appender.SmtpAppender",
		"EventLogAppender: levelMin WARN: the event log gets everything from INFO up",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	for bad, want := range map[string]string{"": "no log4net appender", "<a>": "not XML", "{}": "no log4net appender", "<a/>": "no log4net appender"} {
		if _, _, err := convertLogSettings([]byte(bad)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want one with %q", bad, err, want)
		}
	}
}

func TestNeitherLogLosesLinesByTheOthersLevel(t *testing.T) {
	for _, c := range []struct{ file, events, want, says string }{
		{"OFF", "ERROR", "ERROR", "Log.Level is ERROR instead of the file appender's OFF"},
		{"OFF", "", "INFO", "Log.Level is INFO"},
		{"error", "debug", "INFO", "gets everything from INFO up"},
		{"WARN", "ERROR", "WARN", "gets everything from WARN up"},
		{"DEBUG", "INFO", "DEBUG", ""},
		{"OFF", "OFF", "OFF", ""},
	} {
		file := `<appender name="F" type="log4net.Appender.RollingFileAppender"><levelMin value="` + c.file + `"/></appender>`
		events := `<appender name="E" type="log4net.Appender.EventLogAppender"><levelMin value="` + c.events + `"/></appender>`
		for _, text := range []string{file + events, events + file} {
			log, found, err := convertLogSettings([]byte("<log4net>" + text + "</log4net>"))
			says := slices.ContainsFunc(found, func(f Finding) bool { return strings.Contains(f.Text, c.says) })
			if err != nil || log.Level != c.want || log.EventLog != (c.events != "OFF") || says != (c.says != "") {
				t.Errorf("%+v: got %+v, %v, %v", c, log, found, err)
			}
		}
	}
}

// A level next to the appenders is not dropped silently.
func TestALevelOfTheRootIsReported(t *testing.T) {
	const text = `<log4net><appender name="F" type="log4net.Appender.RollingFileAppender"/><root><level value="DEBUG"/></root><logger><level value="info"/></logger></log4net>`
	log, found, err := convertLogSettings([]byte(text))
	if err != nil || log.Level != "INFO" || len(found) != 1 || !strings.Contains(found[0].Text, "level DEBUG") {
		t.Errorf("got %+v, %v, %v; want INFO, and that DEBUG is not taken over", log, found, err)
	}
}

// The files are found where the original has them; one that cannot be understood is a finding, unless it was named.
func TestWhatStandsBesideTheOriginalsSettingsIsFound(t *testing.T) {
	root := t.TempDir()
	configs := filepath.Join(root, "Configs")
	put := func(path, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(configs, settings.ClusterFileName)
	put(file, "{}")
	if p, err := ReadLegacyState(file, "", "", importTime); err != nil || !p.Position.IsZero() || p.Log != nil || len(p.findings) != 2 ||
		!strings.Contains(p.findings[0].Text, "InitialLookback") || !strings.Contains(p.findings[0].Text, "--poll-time") || !strings.Contains(p.findings[1].Text, "--log-config") {
		t.Errorf("where nothing is: %+v, %v", p, err)
	}
	put(filepath.Join(configs, pollTimeFile), `{"t": "2026-03-09T10:00:00Z"}`)
	put(filepath.Join(root, logConfigFile), `<appender name="F" type="log4net.Appender.RollingFileAppender"><levelMin value="WARN"/></appender>`)
	put(filepath.Join(configs, "MCMServiceConfig.json"), "{}")
	p, err := ReadLegacyState(file, "", "", importTime)
	if err != nil || p.Position.IsZero() || p.Log == nil || p.Log.Level != "WARN" || len(p.findings) != 2 {
		t.Errorf("as the original has them: %+v, %v", p, err)
	}
	put(filepath.Join(configs, pollTimeFile), `{}`)
	p, err = ReadLegacyState(file, "", "", importTime)
	if err != nil || len(p.findings) != 3 || !p.findings[0].Open {
		t.Errorf("a position that cannot be understood: %+v, %v", p, err)
	}
	if _, err := ReadLegacyState(file, filepath.Join(configs, pollTimeFile), "", importTime); err == nil {
		t.Error("a named file that cannot be understood is taken")
	}
	if _, err := ReadLegacyState(file, "", filepath.Join(root, "absent"), importTime); err == nil {
		t.Error("a named file that is not there is taken")
	}
	put(filepath.Join(root, logConfigFile), "<")
	p, err = ReadLegacyState(file, "", "", importTime)
	if err != nil || p.Log != nil || strings.Count(p.findings[1].Key+p.findings[1].Text, logConfigFile) != 1 {
		t.Errorf("got %+v, %v, want the damaged file named once", p, err)
	}
}

func TestTheOtherFilesHaveALimit(t *testing.T) {
	dir := t.TempDir()
	huge := filepath.Join(dir, "huge")
	if err := os.WriteFile(huge, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(huge, 1<<40); err != nil { // takes no room
		t.Fatal(err)
	}
	_, position := ReadLegacyState(filepath.Join(dir, "f"), huge, "", importTime)
	_, _, appenders := convertLogSettings([]byte("<log4net>" + strings.Repeat("<appender/>", 100_000)))
	for what, err := range map[string]error{"position": position, "appenders": appenders} {
		if err == nil || len(err.Error()) > 300 {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// What Import has made can be imported again.
func FuzzImport(f *testing.F) {
	f.Add([]byte(original(f)))
	f.Add([]byte(goodCluster))
	f.Fuzz(func(t *testing.T, text []byte) {
		if out, _, err := Import("old.json", text, nil, LegacyState{}); err == nil {
			if _, _, err := Import("old.json", out, nil, LegacyState{}); err != nil {
				t.Errorf("what Import made cannot be imported: %v\n%s", err, out)
			}
		}
	})
}

func TestALogSizeThatCannotBeReadIsReported(t *testing.T) {
	defaultMB := settings.NodeDefaults().Log.MaxSizeMB
	for size, want := range map[string]struct{ megabytes, findings int }{
		"":        {megabytes: defaultMB},
		"7 mb":    {megabytes: 7},
		"3145728": {megabytes: 3},
		"10M":     {megabytes: defaultMB, findings: 1},
		"1.5GB":   {megabytes: defaultMB, findings: 1},
	} {
		text := `<appender type="RollingFileAppender"><maximumFileSize value="` + size + `"/></appender>`
		log, found, err := convertLogSettings([]byte(text))
		if err != nil || log.MaxSizeMB != want.megabytes || len(found) != want.findings {
			t.Errorf("%q: got %d MB, %v and %v, want %+v", size, log.MaxSizeMB, found, err, want)
		}
	}
}
