//go:build !windows

package logging

import "errors"

func openEvents(string) (events, error) {
	return events{}, errors.New("only Windows has one")
}
