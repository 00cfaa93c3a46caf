package tokens

import (
	"fmt"
	"slices"

	"scomconnector/poller/kit/human"
)

// Fingerprints holds the fingerprints of one node's tokens by key, the current token first. A key
// that is not set has none.
type Fingerprints map[string][]uint16

// Fingerprints returns the fingerprints of the valid tokens.
func (files Files) Fingerprints(fingerprint func(token string) uint16) Fingerprints {
	prints := Fingerprints{}
	for key, f := range files {
		valid, _, _ := f.read() // an unusable file keeps its fingerprints, so that it does not count as unset
		for _, token := range valid {
			prints[key] = append(prints[key], fingerprint(token))
		}
	}
	return prints
}

// Member is a node whose fingerprints are known. A node that is unreachable is not compared, so a
// warning may be missing.
type Member struct {
	Node         string
	IsWitness    bool
	Fingerprints Fingerprints
}

// Compare warns of tokens that should be equal and are not, and of a witness that shares an
// operator token with the other nodes. operatorTokens holds the fingerprints of all operator tokens
// that the Primary and the Secondary are known to have had.
func Compare(members []Member, operatorTokens map[uint16]bool) []string {
	candidates := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.IsWitness })
	out := slices.Concat(differenceWarnings(OperatorKey, candidates), differenceWarnings(CallbackKey, members),
		differenceWarnings(ReadKey, members), differenceWarnings(MuteKey, candidates))
	for _, m := range members {
		if own := m.Fingerprints[OperatorKey]; m.IsWitness && len(own) > 0 && operatorTokens[own[0]] {
			out = append(out,
				fmt.Sprintf("%s of %s holds a token that the other nodes use or have used: give it a new token of its own",
					OperatorKey, m.Node))
		}
	}
	return out
}

// differenceWarnings compares the members' current tokens for one key. It ignores a file's second,
// old token, which Files.Warnings reports.
func differenceWarnings(key string, members []Member) (out []string) {
	var first Member
	var differing, unset []string
	for _, m := range members {
		switch {
		case len(m.Fingerprints[key]) == 0:
			unset = append(unset, m.Node)
		case first.Node == "":
			first = m
		case m.Fingerprints[key][0] != first.Fingerprints[key][0]:
			differing = append(differing, m.Node)
		}
	}

	if first.Node != "" && len(unset) > 0 {
		out = append(out, fmt.Sprintf("%s is set on %s, but not on %s: set it in node.json there too, and restart",
			key, first.Node, human.List(unset, "or")))
	}
	if len(differing) > 0 {
		out = append(out, fmt.Sprintf("%s of %s differs from that of %s: put the same token first in each file",
			key, human.List(differing, "and"), first.Node))
	}
	return out
}

// CallbacksDiffer reports whether one member may reject a callback token that another accepts.
func CallbacksDiffer(members []Member) bool {
	return slices.ContainsFunc(members, func(m Member) bool {
		return !slices.Equal(m.Fingerprints[CallbackKey], members[0].Fingerprints[CallbackKey])
	})
}
