package settings

import (
	"bytes"
	"slices"
	"strings"

	"filippo.io/age"

	"scomconnector/poller/kit/lists"
)

// secretSetStanza marks a sealed secret as made by "secret set", so that a rollback can distinguish
// it from a secret that somebody wrote into the text. It is a stanza in age's header, so every
// release ignores it, and it stays with the secret wherever the text goes.
const secretSetStanza = "scomconnector-secret-set"

// secretSetMarker is an age.Recipient that only adds secretSetStanza. No key corresponds to it.
type secretSetMarker struct{}

func (secretSetMarker) Wrap([]byte) ([]*age.Stanza, error) {
	return []*age.Stanza{{Type: secretSetStanza}}, nil
}

// SealForSecretSet is like Seal, but marks the secret as made by "secret set".
func SealForSecretSet(secret string, to ...age.Recipient) (string, error) {
	return Seal(secret, append(slices.Clip(to), secretSetMarker{})...)
}

// isFromSecretSet reports whether SealForSecretSet made the reference.
func isFromSecretSet(reference string) bool {
	rest, isSealed := strings.CutPrefix(reference, "sealed:")
	sealed, err := sealedEncoding.DecodeString(rest)
	return isSealed && err == nil && bytes.Contains(sealed, []byte("\n-> "+secretSetStanza+"\n"))
}

// SealedSecrets returns the SecretRefs that are sealed.
func (c *Cluster) SealedSecrets() []SecretRef {
	return slices.DeleteFunc(slices.Clone(c.secrets), func(r SecretRef) bool {
		_, isSealed := r.Secret.sealed()
		return !isSealed
	})
}

// SecretsFromSecretSet returns the secrets that "secret set" has written.
func (c *Cluster) SecretsFromSecretSet() []SecretRef {
	return slices.DeleteFunc(c.SealedSecrets(), func(r SecretRef) bool { return !isFromSecretSet(r.Secret.String()) })
}

// IsDecryptionFault reports whether a node's fault, given by its Fault.Code, says that the node
// cannot decrypt this secret.
func (r SecretRef) IsDecryptionFault(code string) bool {
	return code == Fault{Key: r.Key, lacksSecretKey: true}.Code()
}

// SecretRollback describes what a rollback does with the secrets that "secret set" has written.
type SecretRollback struct {
	Kept     []SecretField // fields of the old text that keep the secret in use, with its Reference
	Reverted []SecretField // fields of the old text that get their old secret, because the address or account differs
	Dropped  []SecretField // fields of the text in use that have no counterpart in the old text
}

// RollBackSecrets determines which fields of an old text keep the secret in use, since SCOM or the
// destination no longer accepts the old secret. versions are the texts from the one in use back to
// the old one. They may be masked.
func RollBackSecrets(versions [][]byte) SecretRollback {
	fieldsByVersion := lists.Map(versions, secretFields)
	inUse := fieldsByVersion[0]
	old := fieldsByVersion[len(fieldsByVersion)-1]

	var rollback SecretRollback
	var unmatched []SecretField
	for _, current := range inUse {
		if !isFromSecretSet(current.Reference) {
			continue
		}
		current = withEarlierNames(current, fieldsByVersion)
		added := addedBySecretSet(current, fieldsByVersion)
		matched := false
		for _, field := range old {
			if field.isUnnamed() && field.path[0] == current.path[0] &&
				!containsKey(old, field.withPath(nil, current.path...).Key) {
				field = field.withPath(nil, current.path...)
			}
			staysUnset := field.Reference == "" && !added
			if !field.correspondsTo(current) || staysUnset {
				continue
			}
			matched = true
			if field.Reference != current.Reference && !containsKey(rollback.Kept, field.Key) {
				field.Reference = current.Reference
				rollback.Kept = append(rollback.Kept, field)
			}
		}
		if !matched {
			unmatched = append(unmatched, current)
		}
	}

	for _, p := range old {
		unchanged := slices.ContainsFunc(inUse, func(now SecretField) bool {
			return p.correspondsTo(now) && now.Reference == p.Reference
		})
		outdated := slices.ContainsFunc(inUse, func(current SecretField) bool {
			related := current.sameKey(p) || current.owner.sameAccount(p.owner)
			return isFromSecretSet(current.Reference) && current.Reference != p.Reference && related
		})
		if p.Reference != "" && outdated && !unchanged && !containsKey(rollback.Kept, p.Key) {
			rollback.Reverted = append(rollback.Reverted, p)
		}
	}

	rollback.Dropped = slices.DeleteFunc(unmatched, func(now SecretField) bool {
		return containsKey(rollback.Reverted, now.Key) ||
			slices.ContainsFunc(slices.Concat(old, rollback.Kept), func(p SecretField) bool {
				return p.Reference == now.Reference
			})
	})
	return rollback
}

// correspondsTo reports whether p, a field of an earlier version, stands for the field in use. If
// keeping the secret adds a receiver, the preview warns of that.
func (p SecretField) correspondsTo(current SecretField) bool {
	a := p.owner
	b := current.owner
	if p.list == "" { // AuthTokenCode: a shared LAM shows that it is the same Moogsoft
		return p.sameKey(current) && overlap(a.servers, b.servers)
	}
	sameEntry := a.user != "" || a.names == nil || overlap(a.names, b.names)
	return p.sameOwner(current) && sameEntry
}

// withEarlierNames adds the entry's earlier names to the field's owner. It detects renames without
// PreviousName, where one change replaced the name but left the address and the secret as they
// were.
func withEarlierNames(current SecretField, newestFirst [][]SecretField) SecretField {
	for i, before := range newestFirst[1:] {
		after := lists.Filter(newestFirst[i], current.sameKey)
		renamed := lists.Filter(before, func(old SecretField) bool {
			gone := !slices.ContainsFunc(after, func(p SecretField) bool { return p.Entry == old.Entry })
			return gone && old.Reference != "" && old.sameOwner(current) &&
				slices.ContainsFunc(after, func(p SecretField) bool {
					return p.correspondsTo(current) && p.Reference == old.Reference
				})
		})
		if len(renamed) == 1 && !slices.ContainsFunc(before, func(old SecretField) bool {
			return old.correspondsTo(current)
		}) {
			current.owner.names = append(slices.Clip(current.owner.names), renamed[0].Entry)
		}
	}
	return current
}

func containsKey(fields []SecretField, key string) bool {
	return slices.ContainsFunc(fields, func(p SecretField) bool { return p.Key == key })
}

// addedBySecretSet reports whether the key got its first value from "secret set". A key that
// "config apply" added is removed by a rollback.
func addedBySecretSet(current SecretField, newestFirst [][]SecretField) bool {
	for _, version := range slices.Backward(newestFirst) {
		if i := slices.IndexFunc(version, func(p SecretField) bool {
			return p.Reference != "" && p.correspondsTo(current)
		}); i >= 0 {
			return isFromSecretSet(version[i].Reference)
		}
	}
	return false
}
