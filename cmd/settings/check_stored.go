package settings

import (
	"regexp"
	"slices"

	"github.com/tailscale/hujson"

	"scomconnector/cluster/state"
)

// UnchangedInvalidValues returns the InvalidValues whose key has the same value in a stored version
// of the settings. They count only as warnings: some release has accepted them, and a stricter
// check must not block a rollback or a change of another key.
//
// stored returns the versions, beginning with the one in use, and is called only if there are
// invalid values.
//
// A value that was copied from a masked text, with "(hidden)" in place of an account, is returned
// only if the version in use has it too. Otherwise an older version would let that mistake back in
// after it has been corrected.
func (c *Cluster) UnchangedInvalidValues(stored func() []state.ConfigVersion) Faults {
	invalid := c.InvalidValues()
	if len(invalid) == 0 {
		return nil
	}

	excused := map[invalidValue]bool{}
	for i, version := range stored() {
		old, _ := ParseCluster("", WithDummySecrets(version.Text), Options{})
		for f, v := range old.invalidValuesByFault() {
			isInUse := i == 0
			excused[v] = excused[v] || isInUse || !f.IsAboutMask()
		}
	}

	values := c.invalidValuesByFault()
	return slices.DeleteFunc(invalid, func(f Fault) bool { return !excused[values[f]] })
}

// invalidValue is a value together with its fault's message. The key has no list indexes, because
// an entry may move within its list.
type invalidValue struct{ key, value, message string }

var listIndex = regexp.MustCompile(`\[\d+\]`)

func (c *Cluster) invalidValuesByFault() map[Fault]invalidValue {
	invalid := c.InvalidValues()
	r := newReader("", c.Text, "")
	if len(invalid) == 0 || !r.read(new(Cluster).table(), nil) {
		return nil
	}

	byOffset := map[int]*hujson.Value{}
	for v := range r.root.All() {
		byOffset[v.StartOffset] = v
	}

	all := map[Fault]invalidValue{}
	for _, f := range invalid {
		v := byOffset[r.offset(f.Key)]
		value := compactJSON(v)
		if lit, isLiteral := v.Value.(hujson.Literal); isLiteral {
			value = lit.String() // programs that rewrite JSON differ in how they escape text
		}
		all[f] = invalidValue{key: listIndex.ReplaceAllString(f.Key, "[]"), value: value, message: f.Message}
	}
	return all
}
