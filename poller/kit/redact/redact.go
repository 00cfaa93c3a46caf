// Package redact hides our secrets in text that a server has written. Packages in cmd, poller and
// publisher use it. Read redact.go first.
//
// Such text goes into errors, the log, the status page and the replicated state. A server may
// repeat a secret that it was sent: escaped, encoded, wrapped or cut off. Redact only text that is
// displayed, and only after the response was classified. Do not redact the connector's own
// sentences: they may contain a word that is also somebody's password.
package redact

import (
	"bytes"
	"slices"
	"strings"
)

const (
	// mask replaces a secret.
	mask = "***"
	// Withheld replaces a text that holds a fragment of a password.
	Withheld = "(the response is hidden: it contains a secret)"
)

const (
	// fragmentLen is the minimum length at which a piece of a secret is recognised. A shorter token
	// is masked only as a whole word, because a URL parameter such as "on" would make every text
	// unreadable.
	fragmentLen = 8
	// minEmbeddedLen is the minimum length at which a password is recognised within a word, and any
	// secret within base64 or hex. Shorter secrets occur there by chance.
	minEmbeddedLen = 4
	// maxTextBytes limits the time and memory for one text. Far less than this is ever displayed.
	maxTextBytes = 64 << 10
)

// Set lists the secrets of one connection. The zero value hides nothing, and empty secrets are ignored.
type Set struct {
	// Logins have passwords that people chose. Such passwords are short. If only a fragment were
	// masked, the rest of the password could stay visible and reveal too much. So a fragment of a
	// password hides the whole text.
	Logins []Login
	// Tokens are keys, cookies, header values and parts of URLs. Some contain ordinary words, so a
	// fragment masks only the word that it occurs in.
	Tokens []string
}

// Login is the user name and password of an account. User may be empty.
type Login struct{ User, Password string }

// With returns a copy of s with more tokens.
func (s Set) With(tokens ...string) Set {
	s.Tokens = slices.Concat(s.Tokens, tokens)
	return s
}

// Hide returns text with each secret replaced by ***. If text holds a fragment of a password, Hide
// returns Withheld instead. It cuts text at 64 KiB, and takes linear time.
func (s Set) Hide(text string) string {
	if text == "" {
		return ""
	}
	if len(text) > maxTextBytes {
		text = text[:maxTextBytes] + "..."
	}
	sc := &scanner{text: text, fragments: map[string]matchKind{}, matches: make([]matchKind, len(text))}
	for _, token := range s.Tokens {
		sc.addSecret(token, tokenFragment)
		sc.addFragments([]byte(strings.ToLower(token)), tokenFragment)
		sc.addFragments([]byte(strings.ToUpper(token)), tokenFragment)
	}
	for _, login := range s.Logins {
		sc.addLogin(login)
	}
	if len(sc.secrets) == 0 {
		return text
	}
	sc.scan(viewOf(text), maxDecodingDepth)
	return sc.redacted()
}

// HideError returns err with a redacted message; errors.Is and errors.As still find its causes.
func (s Set) HideError(err error) error {
	if err == nil {
		return nil
	}
	if text := s.Hide(err.Error()); text != err.Error() {
		return &redactedError{text: text, err: err}
	}
	return err
}

type redactedError struct {
	text string
	err  error
}

func (e *redactedError) Error() string { return e.text }
func (e *redactedError) Unwrap() error { return e.err }

// matchKind says which kind of secret a byte of the text belongs to. If several apply, the greatest
// wins.
type matchKind uint8

const (
	noMatch matchKind = iota
	tokenFragment
	passwordFragment
	wholeSecret
)

// scanner searches one text for secrets.
type scanner struct {
	text    string
	secrets []secret
	// fragments has every piece of fragmentLen bytes of the secrets. It is case-sensitive, because
	// "Password1" must not hide "password".
	fragments     map[string]matchKind
	loginPrefixes [][]byte    // each user name with the first character of its password, in lower case
	matches       []matchKind // the result for each byte of text
}

// secret is one form of a token or password to search for, in lower case (see view.folded).
type secret struct {
	folded     []byte
	isPassword bool
}

// addLogin adds the login's password, and the prefixes that show where the password begins.
func (sc *scanner) addLogin(l Login) {
	if l.Password == "" {
		return
	}
	sc.addSecret(l.Password, passwordFragment)
	// SCOM's logon string is MODE:DOMAIN\USER:PASSWORD, so the user name shows where a short or
	// truncated password begins.
	for _, before := range []string{`\`, ":"} {
		sc.loginPrefixes = append(sc.loginPrefixes, viewOf(before+l.User+":"+string([]rune(l.Password)[0])).folded().text)
	}
}

// addSecret adds the secret in each form that it can have once the text is decoded. For example, if
// the secret itself contains "%41", decoding the text turns that into "A".
func (sc *scanner) addSecret(text string, kind matchKind) {
	plain := viewOf(text)
	unescaped := plain.unescaped()
	for _, v := range []view{plain, plain.withoutSeparators(), unescaped, unescaped.withoutSeparators()} {
		s := secret{folded: v.folded().text, isPassword: kind == passwordFragment}
		known := slices.ContainsFunc(sc.secrets, func(o secret) bool {
			return o.isPassword == s.isPassword && bytes.Equal(o.folded, s.folded)
		})
		if len(s.folded) > 0 && !known {
			sc.secrets = append(sc.secrets, s)
		}
		sc.addFragments(v.text, kind)
	}
}

// addFragments adds the pieces of fragmentLen bytes of a secret to sc.fragments.
func (sc *scanner) addFragments(text []byte, kind matchKind) {
	for i := 0; i+fragmentLen <= len(text); i++ {
		piece := text[i : i+fragmentLen]
		if kind == tokenFragment && piece[0] == ' ' {
			continue // for the token "Bearer KEY", this piece would mask the space before each KEY
		}
		if sc.fragments[string(piece)] < kind {
			sc.fragments[string(piece)] = kind
		}
	}
}

// scan searches the view for secrets, and then its decoded forms, through at most depth layers of
// encoding.
func (sc *scanner) scan(v view, depth int) {
	sc.search(v)
	if squeezed := v.withoutSeparators(); len(squeezed.text) < len(v.text) {
		sc.search(squeezed)
	}
	if depth > 0 {
		for _, inner := range v.decodings() {
			sc.scan(inner, depth-1)
		}
	}
}

// search records where the view contains a secret or a fragment, without decoding it further.
func (sc *scanner) search(v view) {
	for i := 0; i+fragmentLen <= len(v.text); i++ {
		if kind := sc.fragments[string(v.text[i:i+fragmentLen])]; kind != noMatch {
			sc.mark(v.source(i, i+fragmentLen), kind)
		}
	}
	v = v.folded()
	for _, s := range sc.secrets {
		for end := range v.matchEnds(s.folded) {
			at := v.source(end-len(s.folded), end)
			sc.mark(at, s.classify(sc.splitsWord(at.from) || sc.splitsWord(at.to), v.noisy))
		}
	}
	for _, account := range sc.loginPrefixes {
		for end := range v.matchEnds(account) {
			sc.mark(v.source(end-1, end), passwordFragment)
		}
	}
}

// classify returns the kind of match that an occurrence of s counts as.
func (s secret) classify(withinWord, noisy bool) matchKind {
	switch n := len(s.folded); {
	case n < minEmbeddedLen && (withinWord || noisy):
		return noMatch
	case s.isPassword && (withinWord || noisy):
		return passwordFragment // masking "incorrect" as "in***" would reveal the password "correct"
	case noisy:
		return tokenFragment // mask the whole encoded word
	case withinWord && n < fragmentLen:
		return noMatch
	}
	return wholeSecret
}

// splitsWord reports whether there is an ASCII letter, digit or underscore on both sides of the
// offset.
func (sc *scanner) splitsWord(at int) bool {
	inWord := func(c byte) bool {
		isDigit := '0' <= c && c <= '9'
		isLetter := 'a' <= c|0x20 && c|0x20 <= 'z'
		return c == '_' || isDigit || isLetter
	}
	return at > 0 && at < len(sc.text) && inWord(sc.text[at-1]) && inWord(sc.text[at])
}

// mark records a match in the original text. A byte that already has a greater kind keeps it.
func (sc *scanner) mark(at span, kind matchKind) {
	for i := at.from; i < at.to; i++ {
		sc.matches[i] = max(sc.matches[i], kind)
	}
}

// redacted returns the text with its matches masked, or Withheld.
func (sc *scanner) redacted() string {
	if slices.Contains(sc.matches, passwordFragment) {
		return Withheld
	}
	// Mask the whole word around a token's fragment. It may be the rest of the token, in a form
	// that is not recognised.
	for from, to := 0, 0; to <= len(sc.text); to++ {
		if to == len(sc.text) || sc.text[to] <= ' ' || sc.text[to] == '"' {
			if slices.Contains(sc.matches[from:to], tokenFragment) {
				sc.mark(span{from: from, to: to}, tokenFragment)
			}
			from = to + 1
		}
	}

	var out strings.Builder
	for i, kind := range sc.matches {
		switch {
		case kind == noMatch:
			out.WriteByte(sc.text[i])
		case i == 0 || sc.matches[i-1] == noMatch:
			out.WriteString(mask)
		}
	}
	return out.String()
}
