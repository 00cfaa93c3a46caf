package moogsoft

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"

	"scomconnector/poller/kit/lists"
)

//go:embed AlertMgr.js
var alertMgr []byte

// Moobot returns AlertMgr.js, filled in with the addresses of a connector's nodes and with its
// callback token, which may be empty.
func Moobot(addresses []string, token string) []byte {
	quoted := lists.Map(addresses, quote)
	script := setVariable(alertMgr, "CONNECTORS", "["+strings.Join(quoted, ", ")+"]")
	return setVariable(script, "TOKEN", quote(token))
}

// setVariable replaces the line of script that declares the variable name.
func setVariable(script []byte, name, value string) []byte {
	return regexp.MustCompile(`(?m)^var `+name+` = [^\r\n]*`).ReplaceAllLiteral(script,
		[]byte("var "+name+" = "+value+";"))
}

// quote returns text as a JavaScript string literal. The literal is ASCII, because moogfarmd reads
// the file in the encoding of its locale.
func quote(text string) string {
	literal, _ := json.Marshal(text) // cannot fail for a string
	var ascii strings.Builder
	for _, unit := range utf16.Encode([]rune(string(literal))) {
		if unit > unicode.MaxASCII {
			fmt.Fprintf(&ascii, `\u%04x`, unit)
		} else {
			ascii.WriteRune(rune(unit))
		}
	}
	return ascii.String()
}
