// Package hostname validates the host names with which people select alerts, and reads lists of
// them. The settings, the mutes and the pages all use Check.
package hostname

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxBytes limits one host name.
const MaxBytes = 256

// hostWithPort does not match an IPv6 address, which has several colons.
var hostWithPort = regexp.MustCompile(`^[^:]+:\d+$`)

// Check returns an error unless host is a name or an address, in which * may stand for any text.
// The error's text is written to follow the quoted host in a sentence.
func Check(host string) error {
	switch {
	case host == "":
		return notAName("it is empty")
	case len(host) > MaxBytes:
		return notAName(fmt.Sprintf("it has %d bytes, and may have %d", len(host), MaxBytes))
	case strings.ContainsRune(host, utf8.RuneError): // an invalid byte, or a decoder's replacement for it
		return notAName("it is not valid UTF-8")
	case strings.ContainsAny(host, `\/`):
		return notAName("it has a slash or backslash; give only the server, such as web01 or web01.contoso.com")
	case strings.ContainsAny(host, " ,;|"):
		return notAName("give each host an entry of its own; * may replace any part, also a blank")
	case strings.ContainsAny(host, "%?!$["), strings.HasPrefix(host, "."):
		return errors.New("matches no host name: the only wildcard is *, as in sql* or *.contoso.com")
	case strings.ContainsAny(host, "'\"`‘’“”„"):
		return notAName("leave out its quotation marks")
	case hostWithPort.MatchString(host):
		return notAName("leave out the port")
	case strings.Contains(host, ".."):
		return notAName("it has two dots in a row")
	}
	if err := CheckDashes(host); err != nil {
		return err
	}

	for _, r := range host {
		isLetterOrDigit := unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit)
		if !isLetterOrDigit && !strings.ContainsRune("-_.:*", r) {
			return notAName(fmt.Sprintf("it has the character %+q; * may replace any part", r))
		}
	}
	return nil
}

// CheckDashes is the part of Check that applies to a fragment of a name too. It rejects the dashes
// that Word and Outlook put in place of a hyphen, which look the same and match no server.
func CheckDashes(text string) error {
	const softHyphen = '\u00ad'
	for _, r := range text {
		isDash := unicode.Is(unicode.Dash, r) || r == softHyphen
		if isDash && r != '-' {
			return notAName(fmt.Sprintf("it has a word processor's dash, the character %+q; type a plain hyphen (-)", r))
		}
	}
	return nil
}

func notAName(reason string) error { return errors.New("is not a host name: " + reason) }
