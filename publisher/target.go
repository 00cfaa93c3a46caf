package publisher

import (
	"cmp"
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"scomconnector/poller/kit/netfault"
)

// minSecretPartLength is the shortest part of a secret address that is redacted by itself. Shorter
// parts, such as "v1" and "-", occur in many texts.
const minSecretPartLength = 4

// URLSecretError is the reason why URLSecret does not match URL.
type URLSecretError string

func (e URLSecretError) Error() string { return "UrlSecret " + string(e) }

// Target returns the address of the requests: URL combined with URLSecret. An error quotes neither.
func (c EndpointConfig) Target() (*url.URL, error) {
	base, err := parseTarget(c.URL)
	if err != nil || c.URLSecret == "" {
		return base, err
	}

	secret := strings.TrimSpace(c.URLSecret)
	if !strings.HasPrefix(secret, "http://") && !strings.HasPrefix(secret, "https://") {
		// The separator keeps the secret from becoming part of the host name.
		if !strings.HasPrefix(secret, "?") {
			secret = "/" + strings.TrimPrefix(secret, "/")
		}
		withoutQuery, _, _ := strings.Cut(c.URL, "?")
		secret = strings.TrimSuffix(withoutQuery, "/") + secret
	}

	target, err := parseTarget(secret)
	if err != nil {
		return nil, URLSecretError("does not form a valid address together with Url")
	}
	if target.Scheme != base.Scheme || !strings.EqualFold(netfault.HostPort(target), netfault.HostPort(base)) {
		return nil, URLSecretError("names another server than Url: encrypt it with `scomconnector secret seal`, and change both in one `scomconnector config edit`")
	}
	if _, ok := secretPath(target, base); !ok {
		return nil, URLSecretError("is a whole address that does not begin with Url")
	}
	return target, nil
}

// secretPath returns the part of target's path that follows base's path. ok is false if the path
// does not continue base's.
func secretPath(target, base *url.URL) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(target.EscapedPath(), strings.TrimSuffix(base.EscapedPath(), "/"))
	return rest, ok && (rest == "" || rest[0] == '/')
}

// secretsIn returns the texts in target that must be redacted: the query's values, which may be API
// keys, and everything that URLSecret adds. A receiver may echo any part of those, decoded or not.
func (c EndpointConfig) secretsIn(target *url.URL) []string {
	var texts []string
	for _, values := range target.Query() {
		texts = append(texts, values...)
	}
	base, err := parseTarget(c.URL)
	if err != nil || c.URLSecret == "" {
		return texts
	}

	path, _ := secretPath(target, base)
	path = strings.Trim(path, "/")
	texts = append(texts, path, target.RawQuery)
	parts := strings.Split(path, "/")
	for pair := range strings.SplitSeq(target.RawQuery, "&") {
		_, value, _ := strings.Cut(pair, "=")
		parts = append(parts, value)
	}
	for _, part := range parts {
		if len(part) < minSecretPartLength {
			continue
		}
		texts = append(texts, part)
		if decoded, err := url.PathUnescape(part); err == nil {
			texts = append(texts, decoded)
		}
	}
	return texts
}

func parseTarget(s string) (*url.URL, error) {
	u, err := url.Parse(s)
	if err != nil {
		return nil, errors.New("the address is not a URL") // the error would quote credentials
	}
	if u.Scheme != "http" && u.Scheme != "https" && !IsMailAddress(u) {
		return nil, errors.New("the address must begin with http:// or https://")
	}
	if u.Host == "" {
		return nil, errors.New("the address names no host")
	}
	u.Path = cmp.Or(u.Path, "/")
	u.Fragment = ""
	return u, nil
}

// displayURL formats u for display. A query may hold a key, so only its presence is shown.
func displayURL(u *url.URL) string {
	s := url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}
	if u.RawQuery != "" {
		return s.String() + "?..."
	}
	return s.String()
}

// Origin returns the scheme and the host of an address, or "" if it is invalid. Nothing more is
// shown of a destination that is not a LAM, because its path may hold a key.
func Origin(address string) string {
	u, err := parseTarget(address)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

var (
	addressParts = regexp.MustCompile(`^\w+://[^/?]*([^{]*)(.*)`)
	// keyLikePart matches a part of a path or query that is long, or has a digit. Words such as
	// "hooks" and "alerts" must stay readable in a response.
	keyLikePart  = regexp.MustCompile(`[^/?&=]{8,}|[^/?&=]*\d[^/?&=]*`)
	ordinaryWord = regexp.MustCompile(`^[a-z]{1,13}$`)
)

// PathSecrets returns the texts to redact for an address that may have a key after its host. The
// address may be a CloseUrl with fields.
func PathSecrets(address string) []string {
	keys, untilFirstField := keyLikeParts(address)
	if len(untilFirstField) >= minSecretPartLength {
		return append(keys, untilFirstField)
	}
	return keys
}

// HasKeyLikePart reports whether a part of the address's path or query may be a key. An ordinary word,
// as in /api/now/table/incident, is none.
func HasKeyLikePart(address string) bool {
	keys, _ := keyLikeParts(address)
	return slices.ContainsFunc(keys, func(key string) bool { return !ordinaryWord.MatchString(key) })
}

func keyLikeParts(address string) (keys []string, untilFirstField string) {
	match := addressParts.FindStringSubmatch(address)
	if match == nil {
		return nil, ""
	}
	literals := placeholder.ReplaceAllString(match[1]+match[2], "/")
	isShort := func(text string) bool { return len(text) < minSecretPartLength }
	return slices.DeleteFunc(keyLikePart.FindAllString(literals, -1), isShort), match[1]
}
