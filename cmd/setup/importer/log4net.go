package importer

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/logging"
)

// convertLogSettings converts the log4net section of SCOMConnector.exe.config to the Log settings
// of node.json. The findings list what has no equivalent.
func convertLogSettings(text []byte) (settings.Log, []Finding, error) {
	appenders, levels, err := readAppenders(text)
	if err != nil {
		return settings.Log{}, nil, err
	}

	log := settings.NodeDefaults().Log
	var findings []Finding
	addFinding := func(key, format string, args ...any) {
		findings = append(findings, Finding{Key: key, Text: fmt.Sprintf(format, args...)})
	}

	var eventLog appender
	for _, a := range appenders {
		switch {
		case strings.HasSuffix(a.typeName, "EventLogAppender"):
			eventLog = a
			log.EventLog = !strings.EqualFold(a.levelMin, "OFF")
		case strings.HasSuffix(a.typeName, "RollingFileAppender"), strings.HasSuffix(a.typeName, "FileAppender"):
			a.applyFileSettings(&log, addFinding)
		default:
			addFinding(a.name, "there is no equivalent for an appender of type %s", settings.ClipRedacted(a.typeName))
		}
	}
	if eventLog.typeName != "" && log.EventLog {
		eventLog.applyEventLogLevel(&log, addFinding)
	}

	for _, level := range levels {
		if !strings.EqualFold(level, log.Level) {
			addFinding("level",
				"level %s, of log4net's root or of a logger, is not used; Log.Level is %s, from the appenders' levelMin or by default",
				settings.ClipRedacted(level), log.Level)
		}
	}
	return log, findings, nil
}

// appender holds the settings of a log4net appender, as text.
type appender struct{ name, typeName, levelMin, levelMax, file, maxFileSize, maxBackups string }

// applyFileSettings copies a file appender's level and rotation to log.
func (a *appender) applyFileSettings(log *settings.Log, addFinding func(string, string, ...any)) {
	if level, known := logging.ParseLevel(a.levelMin); known {
		log.Level = level
	} else if level != "" {
		addFinding(a.name, "levelMin %s is not a level: INFO is used", settings.ClipRedacted(a.levelMin))
	}
	if level := strings.ToUpper(a.levelMax); level != "" && level != "FATAL" && level != "OFF" && level != "ALL" {
		addFinding(a.name, "levelMax %s is not used: more severe messages are logged as well",
			settings.ClipRedacted(a.levelMax))
	}
	if a.file != "" {
		addFinding(a.name,
			"file %s is not used: a service logs to DataDir/logs, unless Log.File in node.json names another file",
			settings.ClipRedacted(a.file))
	}

	number := strings.TrimRight(strings.ToUpper(a.maxFileSize), "KMGB")
	unit := strings.TrimLeft(strings.ToUpper(a.maxFileSize), "0123456789. ")
	unitBytes, isUnit := map[string]int{"": 1, "KB": 1 << 10, "MB": 1 << 20, "GB": 1 << 30}[unit]
	if n, err := strconv.Atoi(strings.TrimSpace(number)); err == nil && n > 0 && isUnit {
		log.MaxSizeMB = min(max(1, (n*unitBytes)>>20), 1000)
	} else if a.maxFileSize != "" {
		addFinding(a.name, "maximumFileSize %s is not a size such as 10MB: Log.MaxSizeMB is %d",
			settings.ClipRedacted(a.maxFileSize), log.MaxSizeMB)
	}
	if n, err := strconv.Atoi(a.maxBackups); err == nil && n > 0 {
		log.MaxBackups = min(n, 100)
	}
}

// applyEventLogLevel makes log.Level as verbose as the event log's appender needs, up to INFO,
// because one level governs both logs. Call it after applyFileSettings.
func (a *appender) applyEventLogLevel(log *settings.Log, addFinding func(string, string, ...any)) {
	rank := func(level string) int { return slices.Index(logging.Levels, level) }
	wanted, known := logging.ParseLevel(a.levelMin)
	if !known || rank(wanted) > rank("INFO") { // the event log gets nothing below INFO
		wanted = "INFO"
	}
	if rank(wanted) > rank(log.Level) {
		addFinding(a.name, "one level governs both logs, so Log.Level is %s instead of the file appender's %s",
			wanted, log.Level)
		log.Level = wanted
	}
	if effective := logging.Levels[min(rank(log.Level), rank("INFO"))]; a.levelMin != "" &&
		!strings.EqualFold(a.levelMin, effective) {
		addFinding(a.name, "levelMin %s: the event log gets everything from %s up",
			settings.ClipRedacted(a.levelMin), effective)
	}
}

// maxAppenders limits the size of the report. The usual file has two appenders.
const maxAppenders = 50

// readAppenders returns the appenders at any depth of the XML, and the levels that are set outside
// of appenders.
func readAppenders(text []byte) (appenders []appender, levels []string, err error) {
	dec := xml.NewDecoder(bytes.NewReader(certfile.Decode(text)))
	// Levels are ASCII in every encoding.
	dec.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	inAppender := false
	for {
		tok, err := dec.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, nil, fmt.Errorf("it is not XML: %w", err)
		}
		switch e := tok.(type) {
		case xml.StartElement:
			if e.Name.Local == "appender" {
				if len(appenders) == maxAppenders {
					return nil, nil, fmt.Errorf("it has more than %d appenders: is it the right file?", maxAppenders)
				}
				typ, _, _ := strings.Cut(attribute(e, "type"), ",")
				appenders = append(appenders, appender{name: attribute(e, "name"), typeName: strings.TrimSpace(typ)})
				inAppender = true
			} else if inAppender {
				appenders[len(appenders)-1].setParameter(e.Name.Local, attribute(e, "value"))
			} else if strings.EqualFold(e.Name.Local, "level") {
				levels = append(levels, attribute(e, "value"))
			}
		case xml.EndElement:
			inAppender = inAppender && e.Name.Local != "appender"
		}
	}
	if len(appenders) == 0 {
		return nil, nil, errors.New("there is no log4net appender in it")
	}
	return appenders, levels, nil
}

func (a *appender) setParameter(name, value string) {
	value = strings.TrimSpace(value)
	switch strings.ToLower(name) {
	case "levelmin":
		a.levelMin = value
	case "levelmax":
		a.levelMax = value
	case "file":
		a.file = value
	case "maximumfilesize":
		a.maxFileSize = value
	case "maxsizerollbackups":
		a.maxBackups = value
	}
}

func attribute(e xml.StartElement, name string) string {
	a, _ := lists.Find(e.Attr, func(a xml.Attr) bool { return strings.EqualFold(a.Name.Local, name) })
	return a.Value
}
