package settings

import (
	"bytes"
	"regexp"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/redact"
)

// shortenedHeader is the first line of a text that Shortened has reduced.
const shortenedHeader = "// Shortened: comments and sealed values are shown only with the operator token."

// ShortenedWarning is the warning for a person who applies a shortened text.
const ShortenedWarning = "this text was read without the operator token, and is shortened: a change keeps the hidden secrets, but removes all comments"

// IsShortened reports whether the text came from Shortened, possibly with later edits.
func IsShortened(text []byte) bool { return bytes.Contains(AsUTF8(text), []byte(shortenedHeader)) }

// Shortened is like Masked, but for readers without the operator token. It also hides the paths
// of destinations, and sealed values, which a leaked key would decrypt. It removes comments, in
// which people note passwords.
// Sealed values get the same mask as plain secrets, because every release recognises that mask. The
// header is added only if the result differs from Masked.
func Shortened(text []byte) []byte {
	text = Masked(text)
	root, fault := ParseJSON("", text)
	if fault != nil {
		return text
	}
	hideFromReaders(&root)
	if short := root.Pack(); !bytes.Equal(short, text) {
		return append([]byte(shortenedHeader+"\n"), bytes.TrimLeft(short, " \t\r\n")...)
	}
	return text
}

func hideFromReaders(masked *hujson.Value) {
	HideInAddresses(masked)
	changeExtras(masked, withoutComments)
	for v := range masked.All() {
		if inlineSecret(v) != "" {
			v.Value = hujson.String("plain:" + redact.Hidden)
		}
	}
}

var lastIndent = regexp.MustCompile(`\r?\n[ \t]*$`)

// withoutComments removes the comments from e, but keeps the line break and indentation of the
// value that follows.
func withoutComments(e hujson.Extra) hujson.Extra {
	if e.IsStandard() {
		return e
	}
	return append(hujson.Extra{}, lastIndent.Find(e)...)
}
