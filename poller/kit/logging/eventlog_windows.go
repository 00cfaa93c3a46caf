package logging

import "golang.org/x/sys/windows/svc/eventlog"

func openEventLog(source string) (eventLogWriter, error) {
	log, err := eventlog.Open(source)
	return eventLogWriter{log}, err
}
