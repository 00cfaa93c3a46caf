package settings

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/redact"
)

// WithDummySecrets replaces each hidden secret with a made-up secret, so that the rest of the text
// can be checked. Line numbers stay the same.
func WithDummySecrets(text []byte) []byte {
	return bytes.ReplaceAll(text, []byte("plain:"+redact.Hidden), []byte("plain:hidden"))
}

// HasMaskedText reports whether anything is masked, even in an expression or a comment.
func HasMaskedText(text []byte) bool { return bytes.Contains(text, []byte(redact.Hidden)) }

// HasMasks reports whether a secret or a path is hidden in the text. Comments do not count.
func HasMasks(text []byte) bool {
	root, fault := ParseJSON("", text)
	if fault != nil {
		return false
	}
	for v := range root.All() {
		if isMasked(v) || hasHiddenPath(v) {
			return true
		}
	}
	return false
}

// errMaskedSecret rejects "(hidden)", which would otherwise be tried as a password until the
// account is locked.
var errMaskedSecret = errors.New(redact.Hidden +
	" is shown instead of a secret: write where the secret is kept, or plain: and the secret itself. " +
	"It is kept only for the same addresses, proxy and account. Or seal it first, as in scomconnector secret set AuthTokenCode " +
	"or secret set Destinations[NAME].ApiKey, and begin the change again with the operator token")

// Unmasked restores the secrets that Masked or Shortened has hidden in text, taking them from the
// original text, from. If text is otherwise unchanged, or only has new sealed secrets, the result
// is based on from itself. Otherwise each secret is filled in if it is clear which secret is meant.
// ParseCluster rejects the secrets that stay hidden, with their lines. A text that does not parse
// is returned without any secret restored.
func Unmasked(text, from []byte) []byte {
	text = AsUTF8(text)
	if bytes.Equal(bytes.TrimSpace(text), bytes.TrimSpace(Masked(from))) {
		return from
	}
	shortened := IsShortened(text)
	if shortened && Digest(text) == Digest(Shortened(from)) {
		return from
	}

	text = bytes.ReplaceAll(text, []byte(shortenedHeader), nil) // its line stays, for the line numbers in messages
	if exact, ok := applySealedSecrets(text, from); ok {
		return exact
	}

	v, fault := ParseJSON("", text)
	old, oldFault := ParseJSON("", from)
	if fault != nil || oldFault != nil || !HasMaskedText(text) {
		return text
	}

	before := v.Pack()
	restoreTextSpans(&v, &old, shortened)
	restoreSecrets(&v, &old)
	if after := v.Pack(); !bytes.Equal(after, before) {
		return after
	}
	return text
}

// restoreSecrets replaces the masked secrets in root with their values in from. A secret stays
// hidden if several could be meant, or if it would get a new receiver.
func restoreSecrets(root, from *hujson.Value) {
	oldFields := secretFieldsIn(from)
	for _, p := range secretFieldsIn(root) {
		found := lists.Filter(oldFields, func(old SecretField) bool {
			wasHidden := inlineSecret(old.value) != "" || maskedReference(old.path[0], old.Reference) == "plain:"+redact.Hidden
			return isMasked(p.value) && wasHidden && p.sameOwner(old)
		})
		if named := lists.Filter(found, func(old SecretField) bool {
			return overlap(p.owner.names, []string{old.Entry})
		}); len(named) > 0 {
			found = named
		}
		keepsReceivers := slices.ContainsFunc(found, func(old SecretField) bool { return !p.owner.addsReceiver(old.owner) })
		if keepsReceivers &&
			len(slices.CompactFunc(found, func(a, b SecretField) bool { return a.Reference == b.Reference })) == 1 {
			p.value.Value = found[0].value.Value
		}
	}
}

// applySealedSecrets returns from with the sealed secrets of text, and reports whether text differs
// in nothing else. In that case the result restores every mask, even in comments and in entries
// that share an address.
func applySealedSecrets(text, from []byte) ([]byte, bool) {
	if !bytes.Contains(text, []byte("sealed:")) { // spares parsing both texts
		return nil, false
	}
	oldFields := secretFields(from)
	var sealedFields []SecretField
	for _, p := range secretFields(text) {
		sameEntry := func(old SecretField) bool { return old.list == p.list && old.index == p.index }
		if strings.HasPrefix(p.Reference, "sealed:") && slices.ContainsFunc(oldFields, sameEntry) {
			sealedFields = append(sealedFields, p)
		}
	}
	exact := WithSecrets(from, sealedFields)
	return exact, bytes.Equal(bytes.TrimSpace(text), bytes.TrimSpace(Masked(exact)))
}

func isMasked(v *hujson.Value) bool { return inlineSecret(v) == "plain:"+redact.Hidden }

func hasHiddenPath(v *hujson.Value) bool { return strings.HasSuffix(textOf(v), redact.HiddenPath) }

// inlineSecret returns v as written if it is a plain: or sealed: reference, and otherwise "".
func inlineSecret(v *hujson.Value) string {
	if v == nil || v.Value.Kind() != '"' {
		return ""
	}
	s := v.Value.(hujson.Literal).String()
	scheme, rest, _ := strings.Cut(strings.TrimLeftFunc(s, isInvisible), ":")
	isInline := scheme == "plain" || scheme == "sealed"
	if rest == "" || !isInline {
		return ""
	}
	return s
}
