//go:build !windows

package logging

import "errors"

func openEventLog(string) (eventLogWriter, error) {
	return eventLogWriter{}, errors.New("only Windows has one")
}
