package settings

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/redact"
	"scomconnector/publisher"
	"scomconnector/publisher/types"
)

// Masked returns the text of either settings file with its plain secrets hidden, and the paths
// that may hold a destination's key. Comments and references stay. If the text does not parse, none
// of it is returned, because its passwords cannot be found.
func Masked(text []byte) []byte {
	v, fault := ParseJSON("", text)
	if fault != nil {
		return []byte("// not shown: the text is not JSON\n")
	}
	maskAll(&v)
	return v.Pack()
}

// maskAll hides the secrets in values and comments. It preserves the number of values, and the
// number of lines in each comment.
func maskAll(root *hujson.Value) {
	maskValues(root, secretKeys(), "")
	for _, entry := range arrayElements(objectMembers(root)["Destinations"]) {
		members := objectMembers(entry)
		for _, name := range addressKeys {
			if hasKeyInPath(textOf(members["Type"]), textOf(members[name])) {
				maskText(members[name], redact.URLPath)
			}
		}
	}
	changeExtras(root, maskComment)
}

// addressKeys are the keys of a destination whose paths may hold a key.
var addressKeys = []string{"Url", "CloseUrl"}

// hasKeyInPath reports whether the path or query of a destination's address may hold its key. That
// is so only for the types that have UrlSecret, and for an entry whose Type is mistyped.
func hasKeyInPath(typeName, address string) bool {
	t := typeNamed(strings.ToLower(typeName))
	mayHaveKey := t.Name == TypeLAM || declared(t, publisher.URLSecret.Name).Name != ""
	return mayHaveKey && publisher.HasKeyLikePart(address)
}

// isSecretName reports whether the key holds a secret that needs no plain:.
func isSecretName(key string) bool {
	return slices.ContainsFunc(types.All, func(t *publisher.Type) bool {
		return declared(t, key).Form == publisher.FormSecretName
	})
}

// isMappedField reports whether a member of the object at path only has the name of a secret key.
// A Mapping may well have a field Topic.
func isMappedField(path, name string) bool {
	return strings.Contains(path, "Mapping") && isSecretName(name)
}

// changeExtras replaces the comments and white space around each value in v.
func changeExtras(v *hujson.Value, change func(hujson.Extra) hujson.Extra) {
	for e := range v.All() {
		e.BeforeExtra = change(e.BeforeExtra)
		e.AfterExtra = change(e.AfterExtra)
		switch c := e.Value.(type) {
		case *hujson.Object:
			c.AfterExtra = change(c.AfterExtra)
		case *hujson.Array:
			c.AfterExtra = change(c.AfterExtra)
		}
	}
}

// maskValues hides the value of every secret key in v, at any depth: a misplaced key is a fault,
// but its password must still be hidden. path is the key of v.
func maskValues(v *hujson.Value, secrets map[string]bool, path string) {
	switch c := v.Value.(type) {
	case *hujson.Object:
		for i := range c.Members {
			m := &c.Members[i]
			name := m.Name.Value.(hujson.Literal).String()
			if secrets[name] && !isMappedField(path, name) {
				hideSecret(name, &m.Value)
				continue
			}
			maskValues(&m.Value, secrets, joinPath(path, name))
		}
	case *hujson.Array:
		for i := range c.Elements {
			maskValues(&c.Elements[i], secrets, path)
		}
	case hujson.Literal:
		if strings.Contains(path, "Filter") || strings.Contains(path, "Mapping") {
			maskText(v, redact.URLPasswords) // the operator must be able to read and edit an expression
		} else {
			maskText(v, redact.URLAccounts)
		}
	}
}

func maskText(v *hujson.Value, hideAccounts func(string) string) {
	if text, isLiteral := v.Value.(hujson.Literal); isLiteral {
		if shown := withoutSecrets(text.String(), hideAccounts); shown != text.String() {
			v.Value = hujson.String(shown)
		}
	}
}

// HideInAddresses hides the parts of URLs that Masked leaves for the operator to edit: user names in
// expressions, and the remaining paths of destinations.
func HideInAddresses(root *hujson.Value) {
	for v := range root.All() {
		maskText(v, redact.URLAccounts)
	}
	hidePaths(root, "")
}

// WithHiddenAddresses applies HideInAddresses to a result of Masked.
func WithHiddenAddresses(masked []byte) []byte {
	root, fault := ParseJSON("", masked)
	if fault != nil {
		return masked
	}
	HideInAddresses(&root)
	return root.Pack()
}

// hidePaths leaves only the scheme and the host of each destination's Url and CloseUrl in v, whose
// key is path. It ignores the Type, because webhooks are not alone in having keys in a path.
func hidePaths(v *hujson.Value, path string) {
	if key := listIndex.ReplaceAllString(path, ""); key == "Destinations.Url" || key == "Destinations.CloseUrl" {
		maskText(v, redact.URLPath)
	}
	switch c := v.Value.(type) {
	case *hujson.Object:
		for i := range c.Members {
			hidePaths(&c.Members[i].Value, joinPath(path, c.Members[i].Name.Value.(hujson.Literal).String()))
		}
	case *hujson.Array:
		for i := range c.Elements {
			hidePaths(&c.Elements[i], path)
		}
	}
}

// hideSecret hides the secret in v or, if v is an object or a list, each secret in it.
func hideSecret(key string, v *hujson.Value) {
	switch c := v.Value.(type) {
	case *hujson.Object:
		for i := range c.Members {
			hideSecret(key, &c.Members[i].Value)
		}
	case *hujson.Array:
		for i := range c.Elements {
			hideSecret(key, &c.Elements[i])
		}
	case hujson.Literal:
		if shown := maskedReference(key, c.String()); shown != c.String() && c.Kind() != 'n' {
			v.Value = hujson.String(shown)
		}
	}
}

// withoutSecrets hides secrets in a value that is not meant to hold any.
func withoutSecrets(s string, hideAccounts func(string) string) string {
	if strings.HasPrefix(s, "plain:") {
		return "plain:" + redact.Hidden
	}
	return hideAccounts(s)
}

// maskedReference returns the text to display for the value s of a secret key.
func maskedReference(key, s string) string {
	reference := strings.TrimLeftFunc(s, isInvisible) // as ParseSecret reads it
	if sealed, ok := strings.CutPrefix(reference, "sealed:"); ok && checkSealed(trimmed(sealed)) != nil {
		return redact.Hidden // somebody may have written the password itself after sealed:
	}
	for _, scheme := range []string{"env:", "file:", "sealed:"} {
		if strings.HasPrefix(reference, scheme) {
			return s
		}
	}
	switch {
	case s == "":
		return s
	case strings.HasPrefix(reference, "plain:"), isSecretName(key):
		return "plain:" + redact.Hidden
	case key != "ProxyUrl" || linkProblem(s) != "":
		return redact.Hidden
		// linkProblem reads user:123/password@host as a port and a path, but parseProxy does not.
	case strings.Contains(s, "@"):
		return "plain:" + redact.Hidden
	}
	return s // a proxy without a password
}

// plainInComment matches a plain: secret in a comment, but not the end of a word such as
// "explain:". The secret ends at a quotation mark, at the end of the line, or at the end of the
// comment.
var plainInComment = regexp.MustCompile(`(\PL)plain:(?:[^"\r\n*]|\*+[^/*"\r\n])*`)

// secretInComment matches a secret key with its value. textInComment matches a quoted text within
// such a match, including the colon after a key's name.
var (
	secretInComment = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`"(?i:` + strings.Join(SecretKeys(),
			"|") + `)"\s*:\s*(?:"(?:[^"\\\r\n]|\\.)*"|\{[^{}]*\}|\[[^\[\]]*\])`)
	})
	textInComment = regexp.MustCompile(`"(?:[^"\\\r\n]|\\.)*"(?:\s*:)?`)
)

// maskComment hides secrets that were commented out instead of deleted.
func maskComment(extra hujson.Extra) hujson.Extra {
	if len(extra) == 0 {
		return extra
	}
	extra = secretInComment().ReplaceAllFunc(extra, func(member []byte) []byte {
		key, _, _ := strings.Cut(string(member[1:]), `"`)
		return textInComment.ReplaceAllFunc(member, func(text []byte) []byte {
			if text[len(text)-1] == ':' {
				return text
			}
			return []byte(`"` + maskedReference(key, string(text[1:len(text)-1])) + `"`)
		})
	})
	extra = []byte(redact.URLPasswords(string(extra)))
	return plainInComment.ReplaceAll(extra, []byte("${1}plain:"+redact.Hidden))
}

// secretKeys returns the names of the keys, in both files, that hold secrets.
func secretKeys() map[string]bool {
	names := map[string]bool{}
	var walk func([]key)
	walk = func(table []key) {
		for _, k := range table {
			if k.isSecret {
				names[k.name] = true
			}
			walk(k.sub)
		}
	}
	walk(new(Node).table())
	walk(new(Cluster).table())
	return names
}

// SecretKeys returns the sorted names of the keys, in both files, that hold secrets.
func SecretKeys() []string { return slices.Sorted(maps.Keys(secretKeys())) }

// nodeKeys and clusterKeys map each top-level key of a file to that file's name, for messages about
// a key in the wrong file.
func nodeKeys() map[string]string { return fileByKey(new(Node).table(), "node.json") }
func clusterKeys() map[string]string {
	return fileByKey(new(Cluster).table(), "SCOMConnectorConfig.json")
}

func fileByKey(table []key, file string) map[string]string {
	m := map[string]string{}
	for _, k := range table {
		m[k.name] = file
	}
	return m
}
