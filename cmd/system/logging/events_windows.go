package logging

import "golang.org/x/sys/windows/svc/eventlog"

func openEvents(source string) (events, error) {
	log, err := eventlog.Open(source)
	return events{log}, err
}
