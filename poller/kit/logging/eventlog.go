package logging

import (
	"strings"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/kit/human"
)

// eventID is the ID of all lines in the event log. EventCreate's message file defines the IDs 1 to
// 1000.
const eventID = 1

// maxEventBytes keeps a line well below the Windows limit of 31,839 characters.
const maxEventBytes = 10_000

// eventLog is the part of the log in x/sys/windows/svc/eventlog that this package uses.
type eventLog interface {
	Info(id uint32, msg string) error
	Warning(id uint32, msg string) error
	Error(id uint32, msg string) error
	Close() error
}

// eventLogWriter writes lines to the Windows event log. It drops lines below INFO whatever the
// log's level, because the whole machine shares the event log.
type eventLogWriter struct{ eventLog }

func (e eventLogWriter) LevelWrite(level hclog.Level, p []byte) (int, error) {
	// An event's text must not contain a null byte, and has no trailing line end.
	text := strings.ReplaceAll(strings.TrimRight(string(p), "\r\n"), "\x00", " ")
	if len(text) > maxEventBytes {
		text = human.Truncate(text, maxEventBytes) + " ..."
	}
	var err error
	switch {
	case level >= hclog.Error:
		err = e.Error(eventID, text)
	case level == hclog.Warn:
		err = e.Warning(eventID, text)
	case level == hclog.Info:
		err = e.Info(eventID, text)
	}
	return len(p), err
}
