package tokens

import (
	"fmt"
	"slices"

	"scomconnector/poller/kit/human"
)

// Prints are the fingerprints of one node's tokens by key, the current token first. A key that is not set has none.
type Prints map[string][]uint16

// Prints are those of the valid tokens.
func (all Files) Prints(fingerprint func(token string) uint16) Prints {
	prints := Prints{}
	for key, f := range all {
		valid, _, _ := f.read() // Warnings reports the error
		for _, token := range valid {
			prints[key] = append(prints[key], fingerprint(token))
		}
	}
	return prints
}

// Member is a node whose fingerprints are known.
// One that is unreachable, or runs release 0.3.0 or earlier, is not compared, so a warning can be missing.
type Member struct {
	Node    string
	Witness bool
	Prints  Prints
}

// Compare warns of tokens that should be equal and are not, and of a witness without an operator token of its own.
// operators are all operator tokens that Primary and Secondary are known to have had.
func Compare(all []Member, operators map[uint16]bool) []string {
	workers := slices.DeleteFunc(slices.Clone(all), func(m Member) bool { return m.Witness })
	out := slices.Concat(differences(Operator, workers), differences(Callback, all), differences(Read, all))
	for _, m := range all {
		if own := m.Prints[Operator]; m.Witness && len(own) > 0 && operators[own[0]] {
			out = append(out, fmt.Sprintf("%s of %s holds a token that the other nodes use or have used: give it a new token of its own", Operator, m.Node))
		}
	}
	return out
}

// differences compares the current tokens of one key. An old token has a warning of its own.
func differences(key string, all []Member) (out []string) {
	var first Member
	var other, unset []string
	for _, m := range all {
		switch {
		case len(m.Prints[key]) == 0:
			unset = append(unset, m.Node)
		case first.Node == "":
			first = m
		case m.Prints[key][0] != first.Prints[key][0]:
			other = append(other, m.Node)
		}
	}
	if first.Node != "" && len(unset) > 0 {
		out = append(out, fmt.Sprintf("%s is set on %s, but not on %s: set it in node.json there too, and restart", key, first.Node, human.List(unset, "or")))
	}
	if len(other) > 0 {
		out = append(out, fmt.Sprintf("%s of %s differs from that of %s: put the same token first in each file", key, human.List(other, "and"), first.Node))
	}
	return out
}

// CallbacksDiffer reports whether one member may refuse a callback token that another accepts.
func CallbacksDiffer(all []Member) bool {
	return slices.ContainsFunc(all, func(m Member) bool { return !slices.Equal(m.Prints[Callback], all[0].Prints[Callback]) })
}
