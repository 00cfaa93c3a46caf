package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"unicode/utf8"
)

// checkSecretInUse checks a secret, unless it belongs to a LAM that is ignored for lack of an
// address.
func (c *Checker) checkSecretInUse(s *Cluster, ref SecretRef) {
	for i, m := range s.MoogServers {
		if m.Address == "" && strings.HasPrefix(ref.Key, fmt.Sprintf("MoogServers[%d].", i)) {
			return
		}
	}
	for i, e := range s.Destinations {
		if name, isOwn := strings.CutPrefix(ref.Key, fmt.Sprintf("Destinations[%d].", i)); isOwn {
			ref.declared = declared(typeNamed(e.Type), name)
		}
	}
	c.checkSecret(ref)
}

// checkSecret resolves a secret, looks for common mistakes in its text, and checks who else can
// read its file.
func (c *Checker) checkSecret(ref SecretRef) {
	text, err := ref.Secret.Resolve()
	if err != nil {
		c.AddFault(ref.Key, "%v", err)
		c.report.Faults[len(c.report.Faults)-1].lacksSecretKey = errors.Is(err, errNoKey)
		return
	}

	text = ref.declared.WithoutScheme(TrimSecret(ref.Key, text))
	path, inFile := ref.Secret.file()
	if inFile {
		c.warnIfNotPrivate(ref.Key, path)
	}

	switch {
	case trimmed(text) == text:
	case inFile:
		c.Warn(ref.Key,
			"the text in %s begins or ends with a space, which `echo WORD > FILE` adds in cmd.exe: remove it, unless it is part of the secret", path)
	default:
		c.Warn(ref.Key, "the secret begins or ends with a space: remove it, unless it is part of the secret")
	}
	if HasSeveralWords(ref.Key, text) {
		c.Warn(ref.Key, SeveralWordsWarning)
	}
	if InQuotes(text) {
		c.Warn(ref.Key,
			"the secret begins and ends with a quotation mark, which `echo \"WORD\" > FILE` keeps in cmd.exe: remove them, unless they are part of the secret")
	}
	if !utf8.ValidString(text) {
		c.Warn(ref.Key,
			"%v; until then its bytes are sent unchanged, and only a server with the same code page accepts them",
			notUTF8Error(cmp.Or(path, "the secret")))
	}

	switch proxy := parseProxy(text); {
	case !strings.HasSuffix(ref.Key, ".ProxyUrl"):
	case hasPath(proxy):
		c.Warn(ref.Key, proxyPathWarning)
	case proxy == nil:
		c.AddFault(ref.Key, "is not a reference to a proxy's address: http://HOST:PORT, or http://USER:PASSWORD@HOST:PORT")
	}

	if keyFile, ok := ref.Secret.sealed(); ok {
		c.warnIfNotPrivate(ref.Key, keyFile)
		if c.dataDir != "" && isWithin(keyFile, c.dataDir) {
			c.Warn(ref.Key, "its key %s is in DataDir, so a backup would contain both: move node.json and %s elsewhere",
				keyFile, SecretKeyFileName)
		}
	}
	if ref.Secret.isPlain() {
		// The file may have masks in place of its plain secrets.
		if file, _ := ReadFile(c.file); Digest(file) != Digest(Masked(AsUTF8(file))) {
			c.warnIfNotPrivate(ref.Key, c.file)
		}
	}
}

// trimmedSecretKeys matches the keys whose secrets are sent without surrounding spaces.
var trimmedSecretKeys = regexp.MustCompile(`(^|\]\.)(RoutingKey|ApiKey|UrlSecret|Topic)$`)

// TrimSecret removes the spaces around a secret if the connector would strip them before sending
// it, so that they cause no warning. Spaces around a password are significant, and stay.
func TrimSecret(key, secret string) string {
	if trimmedSecretKeys.MatchString(key) {
		return strings.Trim(secret, " \t")
	}
	return secret
}

// warnIfNotPrivate warns if other accounts can read a secret's file. Windows has no such permission
// bits.
func (c *Checker) warnIfNotPrivate(key, path string) {
	if runtime.GOOS == "windows" {
		return
	}
	if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o077 != 0 {
		c.Warn(key, "other accounts on this machine can read %s: run chmod 600 on it", path)
	}
}

// minTokenLength is the shortest token that is considered safe from guessing.
const minTokenLength = 16

func (c *Checker) checkTokenFile(key, path string) {
	if path == "" {
		return
	}

	tokens, err := ReadTokens(path)
	if err == nil && !utf8.ValidString(strings.Join(tokens, "\n")) {
		err = notUTF8Error(path)
	}
	if err == nil && StrayTextWarning(tokens[0]) != "" {
		c.Warn(key, "the whole first line of %s is the token, although %s: leave only the token in that line",
			path, StrayTextWarning(tokens[0]))
	}
	if problem := StrayLineWarning(tokens); problem != "" {
		c.Warn(key, "a starting node ignores the second line of %s, because %s: remove that line", path, problem)
		tokens = tokens[:1]
	}

	switch {
	case errors.Is(err, fs.ErrNotExist):
		c.AddFault(key, "read the secret: %v: write it into that file, as its only line", err)
	case err != nil:
		c.AddFault(key, "read the secret: %v", err)
	case slices.ContainsFunc(tokens, func(token string) bool { return len(token) < minTokenLength }):
		c.Warn(key, "%s has fewer than %d characters, so the token can be guessed", path, minTokenLength)
	default:
		c.warnIfNotPrivate(key, path)
	}
}
