package importer

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"scomconnector/cmd/settings"
)

// The files that Moogsoft's connector has besides its settings.
const (
	pollTimeFile  = "SCOMLastPollTime.json"
	logConfigFile = "SCOMConnector.exe.config"
)

// LegacyState is the state that Moogsoft's connector kept outside its settings. The zero value
// means that none was found.
type LegacyState struct {
	Position time.Time     // how far the old connector had read; zero if unknown
	Log      *settings.Log // nil if unknown
	Api      string        // the operator's choice, "rest" or "sdk"; if empty, the settings decide
	findings []Finding
	now      time.Time
}

// ReadLegacyState reads the position and the log levels of Moogsoft's connector. A file that is not
// named explicitly is looked for next to importFile, and the log configuration also in the folder
// above. An unusable file is an error if it was named, and otherwise only a finding.
func ReadLegacyState(importFile, namedPollTime, namedLogConfig string, now time.Time) (LegacyState, error) {
	state := LegacyState{now: now}
	dir := filepath.Dir(importFile)
	addFinding := func(key string, open bool, format string, args ...any) {
		state.findings = append(state.findings, Finding{Key: key, Open: open, Text: fmt.Sprintf(format, args...)})
	}

	found, err := readFirst(namedPollTime, []string{filepath.Join(dir, pollTimeFile)},
		func(file string, text []byte) (err error) {
			var zoneless string
			state.Position, zoneless, err = parsePollTime(text, now)
			if zoneless != "" {
				addFinding(pollTimeFile, false,
					"its time %q has no time zone: it is read as the earliest time that it can mean, %s, so that no alert is missed; "+
						"Moogsoft merges what is sent again", settings.ClipRedacted(zoneless), state.Position.Format("2006-01-02 15:04Z"))
			}
			return err
		}, func(file string, err error) {
			addFinding(pollTimeFile, true,
				"%s: %v: set InitialLookback so that it reaches back to when Moogsoft's connector stopped", file, err)
		})
	if err != nil {
		return state, err
	}
	if !found {
		addFinding(pollTimeFile, false,
			"is not next to the imported file, so it is not known how far Moogsoft's connector had read. The first start sends all open "+
				"alerts, and those that changed within InitialLookback before it (24h unless set, 168h at most): set that so that it reaches back to when Moogsoft's "+
				"connector stopped, or name the file with --poll-time")
	}

	found, err = readFirst(namedLogConfig, []string{filepath.Join(dir, logConfigFile),
		filepath.Join(dir, "..", logConfigFile)}, func(file string, text []byte) error {
		log, notes, err := convertLogSettings(text)
		if err != nil {
			return err
		}
		state.Log = &log
		addFinding(logConfigFile, false, "its log levels, in the form of node.json, where init --import writes them: %s",
			log.Text())
		for _, f := range notes {
			addFinding(logConfigFile+" "+f.Key, false, "%s", f.Text)
		}
		return nil
	}, func(file string, err error) {
		addFinding(logConfigFile, false, "%v: the log has level INFO", err)
	})
	if err == nil && !found {
		addFinding(logConfigFile, false,
			"is neither next to the imported file nor in the folder above: the log has level INFO; --log-config names the file")
	}

	if _, statErr := os.Stat(filepath.Join(dir, "MCMServiceConfig.json")); statErr == nil {
		addFinding("MCMServiceConfig.json", false,
			"is not needed: each node.json says who is Primary and Secondary, and init --primary --secondary writes them")
	}
	return state, err
}

// maxLegacyFileBytes limits the size of these files, which normally have a few KiB.
const maxLegacyFileBytes = 1 << 20

// readFirst passes the named file to parse, or else the first of the default files that exists. An
// error in the named file is returned, and an error in a default file goes to onError. found is
// false if there is no file.
func readFirst(
	named string,
	defaults []string,
	parse func(file string, text []byte) error,
	onError func(file string, err error),
) (found bool, err error) {
	if named != "" {
		text, err := settings.ReadBounded(named, maxLegacyFileBytes)
		if err == nil {
			err = parse(named, text)
		}
		if err != nil {
			return true, fmt.Errorf("read %s: %w", named, err)
		}
		return true, nil
	}
	for _, file := range defaults {
		text, err := settings.ReadBounded(file, maxLegacyFileBytes)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = parse(file, text)
		}
		if err != nil {
			onError(file, err)
		}
		return true, nil
	}
	return false, nil
}
