package settings

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"scomconnector/publisher/normalise"
)

// CheckMuteHost returns an error if a new mute cannot have this host. The error's text is written
// to follow the quoted host in a sentence.
func CheckMuteHost(host string) error {
	if err := checkHostSyntax(host); err != nil {
		return err
	}
	return checkHostSpelling(host)
}

var errSeveralHosts = errors.New("is not a host name: each host needs its own mute; * may replace any part, also a blank")

// checkHostSyntax rejects only the hosts that release 0.6.0 rejects, so its settings stay valid.
func checkHostSyntax(host string) error {
	if hasUnsupportedWildcard(host) {
		return errors.New(unsupportedWildcardMessage)
	}
	if strings.ContainsAny(host, " ,;") {
		return errSeveralHosts
	}
	_, err := normalise.ParseMuteHost(host)
	return err
}

// hostWithPort does not match an IPv6 address, which has several colons.
var hostWithPort = regexp.MustCompile(`^[^:]+:\d+$`)

// checkHostSpelling rejects the forms that other tools use, and that match no server.
func checkHostSpelling(host string) error {
	switch {
	case strings.Contains(host, "|"):
		return errSeveralHosts
	case strings.ContainsAny(host, "'\"`‘’“”„"):
		return errors.New("is not a host name: leave out its quotation marks")
	case hostWithPort.MatchString(host):
		return errors.New("is not a host name: leave out the port")
	case strings.Contains(host, ".."):
		return errors.New("is not a host name: it has two dots in a row")
	}

	for _, r := range host {
		isLetterOrDigit := unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit)
		if !isLetterOrDigit && !strings.ContainsRune("-_.:*", r) {
			return fmt.Errorf("is not a host name: it has the character %+q; * may replace any part", r)
		}
	}
	return nil
}
