package settings

import (
	"slices"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/lists"
)

// ReplacedSecrets lists the fields of a settings file that would undo "secret set".
type ReplacedSecrets struct {
	// Kept are fields that keep the secret in use, with its Reference.
	Kept []SecretField
	// Unclear are fields for which neither secret is certainly right. Either a replaced secret has
	// moved to another address or account, or the version that would show whether the secret is
	// new is not stored.
	Unclear []SecretField
}

// FindReplacedSecrets finds the secrets in a file's text that "secret set" has replaced. history
// holds the stored versions, newest first. In masked versions, plain: secrets are not recognised.
func FindReplacedSecrets(text []byte, history []state.ConfigVersion) (found ReplacedSecrets) {
	if len(history) == 0 {
		return found
	}
	inUse := secretFields(history[0].Text)
	set := lists.Filter(inUse, func(p SecretField) bool { return isFromSecretSet(p.Reference) })
	if len(set) == 0 {
		return found
	}
	fieldsByVersion := [][]SecretField{inUse}
	for _, version := range history[1:] {
		fieldsByVersion = append(fieldsByVersion, secretFields(version.Text))
	}
	for i := range set {
		set[i] = withEarlierNames(set[i], fieldsByVersion)
	}

	stored := slices.Concat(fieldsByVersion...)
	oldest := fieldsByVersion[len(fieldsByVersion)-1]
	for _, field := range secretFields(text) {
		isUsedAlready := func(p SecretField) bool { return p.Reference == field.Reference }
		hasReplacedIt := func(current SecretField) bool {
			return slices.ContainsFunc(lists.Filter(stored, isUsedAlready), current.succeeds)
		}
		counterparts := lists.Filter(set, field.correspondsTo)
		switch {
		case field.Reference == "", slices.ContainsFunc(counterparts, isUsedAlready):
		case len(counterparts) == 0:
			if slices.ContainsFunc(set, hasReplacedIt) && !slices.ContainsFunc(inUse, isUsedAlready) {
				found.Unclear = append(found.Unclear, field)
			}
		case hasReplacedIt(counterparts[0]):
			field.Reference = counterparts[0].Reference
			found.Kept = append(found.Kept, field)
		case slices.ContainsFunc(oldest, func(p SecretField) bool {
			return counterparts[0].succeeds(p) && isFromSecretSet(p.Reference)
		}):
			found.Unclear = append(found.Unclear, field)
		}
	}
	return found
}

// succeeds reports whether p, a field in use, stands for the field of an earlier version.
func (p SecretField) succeeds(earlier SecretField) bool { return earlier.correspondsTo(p) }
