package redact

import "regexp"

// Hidden is displayed in place of a secret.
const Hidden = "(hidden)"

// HiddenAccount replaces the user name and password in a URL.
const HiddenAccount = "://(hidden)@"

var (
	anyAccount          = regexp.MustCompile(`://[^/?#"\s]*@`)
	accountWithPassword = regexp.MustCompile(`:\\*/\\*/[^/?#"\s]*:[^/?#"\s]*@`)
)

// URLPasswords hides the user name and password of each URL in text that has a password. Call it
// before text is shortened, because a URL that has lost its @ is not recognised. The slashes may be
// escaped, as JSON allows.
func URLPasswords(text string) string {
	return accountWithPassword.ReplaceAllString(text, HiddenAccount)
}

// URLAccounts is like URLPasswords, but also hides a user name without a password, which may be a
// token. It does not recognise escaped slashes.
func URLAccounts(text string) string { return anyAccount.ReplaceAllString(text, HiddenAccount) }

// HiddenPath replaces the path and the query of a URL.
const HiddenPath = "/(hidden)"

var serverAndPath = regexp.MustCompile(`(?s)(://[^/?#]*)[/?#].+`)

// URLPath hides all that follows the host in one URL, because a webhook's key is often there.
func URLPath(address string) string {
	return serverAndPath.ReplaceAllString(address, "${1}"+HiddenPath)
}
