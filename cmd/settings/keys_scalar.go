package settings

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/redact"
)

// This file has the constructors of keys with a single value, except numbers (keys_number.go). Each
// returns a key that describes the accepted values, and stores the parsed value in its target.

// textKey specifies a single line of text of at most limit bytes.
func textKey(name string, target *string, limit int) key {
	return textKeyWith(readTrimmed, name, target, limit)
}

// multilineKey specifies a text that may have several lines.
func multilineKey(name string, target *string, limit int) key {
	return textKeyWith(func(r *reader, at, accepted string, v *hujson.Value) (string, bool) {
		s, ok := readVerbatim(r, at, accepted, v)
		return trimmed(s), ok
	}, name, target, limit)
}

// identityKey specifies a text that becomes part of signatures, which identify alerts at
// destinations. It is stored untrimmed, because surrounding spaces are significant there.
func identityKey(name string, target *string, limit int) key {
	return textKeyWith(func(r *reader, at, accepted string, v *hujson.Value) (string, bool) {
		s, ok := readVerbatim(r, at, accepted, v)
		if trimmed(s) != s {
			r.warn(at, "begins or ends with a space, which becomes part of what identifies alerts at destinations")
		}
		return s, ok
	}, name, target, limit)
}

func textKeyWith(
	read func(*reader, string, string, *hujson.Value) (string, bool), name string, target *string, limit int,
) key {
	k := key{name: name, accepted: fmt.Sprintf("text of at most %d bytes", limit)}
	k.schema = func() *jsonSchema {
		return &jsonSchema{Type: []string{"string"}, MaxLength: limit, Default: textSchema(*target).Default}
	}
	k.read = func(r *reader, at string, v *hujson.Value) {
		if s, ok := read(r, at, k.accepted, v); ok {
			if len(s) > limit {
				r.addFault(at, k.accepted, "has %d bytes, which is too long", len(s))
				return
			}
			if strings.Contains(s, maskedAccount) {
				r.warnInvalid(at, "", maskedAccountMessage)
			}
			*target = s
		}
	}
	return k
}

// readVerbatim returns the value's text unchanged. It reports a fault if the value is not a text.
func readVerbatim(r *reader, path, accepted string, v *hujson.Value) (string, bool) {
	if v.Value.Kind() != '"' {
		r.addFault(path, accepted, "must be text in quotes, not %s", describeKind(v))
		return "", false
	}
	return v.Value.(hujson.Literal).String(), true
}

// readTrimmed returns the value's text without surrounding spaces and invisible characters.
func readTrimmed(r *reader, path, accepted string, v *hujson.Value) (string, bool) {
	s, ok := readVerbatim(r, path, accepted, v)
	s = trimmed(s)
	r.checkEscapes(path, s)
	return s, ok
}

// checkEscapes reports a control character, which usually comes from an unescaped backslash: JSON
// reads "C:\temp" as C:, a tab and emp.
func (r *reader) checkEscapes(path, s string) {
	i := strings.IndexFunc(s, unicode.IsControl)
	if i < 0 {
		return
	}
	c, _ := utf8.DecodeRuneInString(s[i:])
	description, named := map[rune]string{
		'\b': `a \b`,
		'\f': `a \f`,
		'\n': `a line break, \n,`,
		'\r': `a line break, \r,`,
		'\t': `a tab, \t,`,
	}[c]
	if !named {
		description = fmt.Sprintf("the character %U", c)
	}
	r.warnInvalid(path, "", `contains %s: write a backslash as \\, as in C:\\temp`, description)
}

func describeKind(v *hujson.Value) string {
	switch v.Value.Kind() {
	case '{':
		return "an object"
	case '[':
		return "a list"
	case '0':
		return "a number"
	case 't', 'f':
		return "true or false"
	case 'n':
		return "null"
	}
	return "text"
}

// ClipRedacted shortens a text for a message. It hides a plain: secret, and the account in a URL.
func ClipRedacted(s string) string { return human.Clip(withoutSecrets(s, redact.URLAccounts), 60) }

const nameForm = `[A-Za-z0-9._-]{1,64}`

var namePattern = regexp.MustCompile("^" + nameForm + "$")

// nameKey specifies an identifier that is also used in file names and labels.
func nameKey(keyName string, target *string) key {
	return parsedKey(keyName, "1 to 64 of the characters A-Z a-z 0-9 . _ -", target, func(s string) (string, string) {
		if s != "" && !namePattern.MatchString(s) {
			return "", fmt.Sprintf("%q cannot be used as a name", ClipRedacted(s))
		}
		return s, ""
	}).matching("|" + nameForm)
}

// parsedKey specifies a text that parse converts to a value, or rejects by returning a problem. An
// empty text that parse accepts leaves the default in place.
func parsedKey[T ~string](name, accepted string, target *T, parse func(s string) (value T, wrong string)) key {
	k := key{name: name, accepted: accepted}
	k.schema = func() *jsonSchema { return textSchema(string(*target)) }
	k.read = func(r *reader, at string, v *hujson.Value) {
		s, ok := readTrimmed(r, at, k.accepted, v)
		if !ok {
			return
		}
		if strings.Contains(s, redact.HiddenPath) {
			r.warnInvalid(at, "", maskedPathMessage)
		}
		value, problem := parse(s)
		if problem != "" {
			r.addFault(at, k.accepted, "%s", problem)
		} else if s != "" {
			*target = value
		}
	}
	return k
}

// choiceKey specifies one of a few words, in any letter case. The stored value is spelled as in
// words.
func choiceKey[T ~string](name string, target *T, words ...T) key {
	plain := lists.Map(words, func(w T) string { return string(w) })
	k := parsedKey(name, strings.Join(plain, ", "), target, func(s string) (T, string) {
		for _, w := range words {
			if strings.EqualFold(s, string(w)) {
				return w, ""
			}
		}
		return "", fmt.Sprintf("%q is not a valid value", ClipRedacted(s))
	})
	k.schema = func() *jsonSchema { return wordSchema(string(*target), plain) }
	return k
}

// boolKey specifies true or false, with or without quotes.
func boolKey(name string, target *bool) key {
	k := key{name: name, accepted: "true, false"}
	k.schema = func() *jsonSchema {
		return &jsonSchema{Type: []string{"boolean", "string"}, Default: *target, Pattern: inAnyCase("true", "false")}
	}
	k.read = func(r *reader, at string, v *hujson.Value) {
		lit, ok := v.Value.(hujson.Literal)
		switch {
		case ok && strings.EqualFold(trimmed(lit.String()), "true"):
			*target = true
		case ok && strings.EqualFold(trimmed(lit.String()), "false"):
			*target = false
		case ok:
			r.addFault(at, k.accepted, "is neither true nor false: %q", ClipRedacted(lit.String()))
		default:
			r.addFault(at, k.accepted, "must be true or false, not %s", describeKind(v))
		}
	}
	return k
}

// shellExpansion matches the parts of a path that a shell would expand.
var shellExpansion = regexp.MustCompile(`%\w+%|^~(?:/|\\|$)|\$\{?\w+\}?`)

// pathKey specifies a path. A relative path is resolved from node.json's folder.
func pathKey(name string, target *string) key {
	k := key{name: name, accepted: "a path; a relative one starts at node.json's folder"}
	k.schema = func() *jsonSchema { return textSchema("") }
	k.read = func(r *reader, at string, v *hujson.Value) {
		s, ok := readTrimmed(r, at, k.accepted, v)
		if !ok {
			return
		}
		if strings.ContainsRune(s, 0) {
			r.addFault(at, k.accepted, "is not a path")
			return
		}
		if shellExpansion.MatchString(s) {
			r.warn(at, "is used as written: %s is not expanded", ClipRedacted(shellExpansion.FindString(s)))
		}
		*target = resolvePath(s, r.dir)
		r.paths = append(r.paths, Dependency{Key: at, Path: *target})
	}
	return k
}

// hostPortKey specifies a HOST:PORT. example is shown in messages.
func hostPortKey(name, example string, target *string) key {
	return parsedKey(name, "HOST:PORT, such as "+example, target, func(s string) (string, string) {
		_, portText, err := net.SplitHostPort(s)
		n, perr := strconv.Atoi(portText)
		if err != nil || perr != nil || n < 1 || n > 65535 || strings.ContainsAny(s, " /@") {
			return "", fmt.Sprintf("%q is not an address", ClipRedacted(s))
		}
		return s, ""
	}).matching(`[^ /@]*:\+?\d+`)
}

// linkKey specifies an http or https address. An empty text means no address.
func linkKey(name string, target *string) key {
	return parsedKey(name, "an address that begins with http:// or https://", target, func(s string) (string, string) {
		if s == "" {
			return "", ""
		}
		return s, linkProblem(s)
	}).matching(linkForm)
}

const linkHasQuery = "contains a ? or #"

// linkProblem returns what is wrong with an address, or "". It does not quote the address, which
// may contain a password.
func linkProblem(s string) string {
	u, err := url.Parse(s)
	switch {
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "":
		return "is not a web address"
	case u.User != nil:
		return "contains a user name or password, which is not allowed here"
	case u.RawQuery != "" || u.Fragment != "":
		return linkHasQuery
	}
	if u.Port() == "" {
		return ""
	}
	if n, err := strconv.Atoi(u.Port()); err != nil || n < 1 || n > 65535 {
		return "has an invalid port"
	}
	return ""
}

// secretKey specifies a reference to a password or token.
func secretKey(name string, target *Secret) key {
	k := key{name: name, accepted: AcceptedSecretForms, isSecret: true}
	k.schema = func() *jsonSchema { return &jsonSchema{Type: []string{"string"}, Pattern: padded(referenceForm)} }
	k.read = func(r *reader, at string, v *hujson.Value) {
		s, ok := readVerbatim(r, at, k.accepted, v)
		if !ok {
			return
		}
		r.checkEscapes(at, s)
		ref, err := ParseSecret(s, r.dir)
		if errors.Is(err, errBareSecret) {
			err = bareSecretError(at)
		}
		if err != nil {
			r.addFault(at, k.accepted, "%v", err)
			return
		}
		*target = ref
		if !ref.IsZero() {
			r.secrets = append(r.secrets, SecretRef{Key: at, Line: r.line(v.StartOffset), Secret: ref})
		}
	}
	return k
}

// secretLinkKey specifies a proxy's address, or a reference to an address that contains a password.
func secretLinkKey(name string, target *Secret) key {
	k := key{
		name:     name,
		accepted: "http://HOST:PORT, or for one with a password a reference to the whole address: " + AcceptedSecretForms,
		isSecret: true,
	}
	k.schema = func() *jsonSchema {
		return &jsonSchema{Type: []string{"string"}, Pattern: padded(referenceForm + linkForm)}
	}
	k.read = func(r *reader, at string, v *hujson.Value) {
		s, ok := readVerbatim(r, at, k.accepted, v)
		if !ok || trimmed(s) == "" {
			return
		}
		r.checkEscapes(at, s)

		ref, err := ParseSecret(s, r.dir)
		if errors.Is(err, errMaskedSecret) || errors.Is(err, errBrokenSeal) {
			r.addFault(at, k.accepted, "%v", err)
			return
		}
		if err == nil {
			*target = ref
			r.secrets = append(r.secrets, SecretRef{Key: at, Line: r.line(v.StartOffset), Secret: ref})
			return
		}

		s = trimmed(s)
		if problem := linkProblem(s); problem != "" {
			r.addFault(at, k.accepted, "%s", problem)
			return
		}
		if hasPath(parseProxy(s)) {
			r.warn(at, proxyPathWarning)
		}
		*target = Secret{&reference{scheme: schemeAddress, value: s}}
	}
	return k
}

// destinationLinkKey is linkKey for the address of a destination, which may be a mail server. If the
// address has a query, the fault points to UrlSecret.
func destinationLinkKey(name string, p *string) key {
	const accepted = "an address that begins with http:// or https://, or for email smtp://"
	return parsedKey(name, accepted, p, func(s string) (string, string) {
		if s == "" {
			return "", ""
		}
		problem := linkProblem(mailScheme.ReplaceAllString(s, "http://"))
		if problem == linkHasQuery {
			problem += ": a webhook has that part of its address in UrlSecret, which destination add takes with --secret UrlSecret"
		}
		return s, problem
	}).matching(linkForm + "|" + mailSchemeForm + ".+")
}

const mailSchemeForm = `[sS][mM][tT][pP][sS]?://`

var mailScheme = regexp.MustCompile("^" + mailSchemeForm)
