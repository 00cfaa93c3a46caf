package service

import (
	"regexp"
	"strings"
)

var (
	plainInShell      = regexp.MustCompile(`^[\w./:=@%+,-]+$`)
	plainInPowerShell = regexp.MustCompile(`^[\pL\pN_./:\\][\pL\pN_./:\\~-]*$`)
	powerShellQuote   = regexp.MustCompile(`['‘’‚‛]`)
)

// Quote quotes an argument of a printed command for the shell of the given system, which on Windows
// is PowerShell.
func Quote(system, word string) string {
	switch {
	case system != "windows":
		return shellQuoted(word)
	case plainInPowerShell.MatchString(word):
		return word
	}
	return "'" + powerShellQuote.ReplaceAllString(word, "$0$0") + "'"
}

// QuoteProgram is like Quote, for a command's first word. Without a leading &, PowerShell would
// only print a quoted path.
func QuoteProgram(system, path string) string {
	quoted := Quote(system, path)
	if system == "windows" && strings.HasPrefix(quoted, "'") {
		return "& " + quoted
	}
	return quoted
}
