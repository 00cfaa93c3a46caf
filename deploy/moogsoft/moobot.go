package moogsoft

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
)

//go:embed AlertMgr.js
var alertMgr []byte

// Moobot returns AlertMgr.js for one connector: the addresses of its nodes, and its callback token, which may be empty.
func Moobot(addresses []string, token string) []byte {
	quoted := make([]string, len(addresses))
	for i, address := range addresses {
		quoted[i] = quote(address)
	}
	return set(set(alertMgr, "CONNECTORS", "["+strings.Join(quoted, ", ")+"]"), "TOKEN", quote(token))
}

// set replaces the line that declares a variable.
func set(script []byte, name, value string) []byte {
	return regexp.MustCompile(`(?m)^var `+name+` = [^\r\n]*`).ReplaceAllLiteral(script, []byte("var "+name+" = "+value+";"))
}

// quote makes a JavaScript string literal. It is ASCII, because moogfarmd reads the file in the encoding of its locale.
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
