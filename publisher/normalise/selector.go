package normalise

import (
	"cmp"
	"slices"
	"sync"

	"github.com/expr-lang/expr/ast"

	"scomconnector/poller/alert"
)

// The settings keys of the expressions that select alerts.
const (
	FilterKey       = "Filter"
	GlobalFilterKey = "GlobalFilter"
)

// selector is the compiled Filter or GlobalFilter. It is safe for concurrent use.
//
// An alert must pass "(Filter) and (GlobalFilter)", but the two are never compiled as one text. Each
// keeps its own limits, error positions and guesses about hosts, and a failure of one cannot let an
// alert bypass the other.
type selector struct {
	*filter
	key        string // FilterKey or GlobalFilterKey
	text       string
	usesHost   bool
	sharedSlot int               // see SharedResults
	isLasting  bool              // it uses only lastingFields; set only with SharedResults
	conditions func() []conjunct // compiled on first use, since only WhyFiltered needs them
}

func (l *language) newSelector(key, text string) (*selector, error) {
	compiled, err := l.newFilter(text)
	if err != nil {
		return nil, err
	}
	return &selector{
		filter:     compiled,
		key:        key,
		text:       text,
		usesHost:   slices.Contains(compiled.uses, "host"),
		conditions: sync.OnceValue(func() []conjunct { return l.compileConjuncts(text) }),
	}, nil
}

// hostNamesToExplain returns the host names with which WhyFiltered evaluates the selector's
// conditions.
func (s *selector) hostNamesToExplain(a *alert.Alert) hostNames {
	if a.Computer != "" {
		return s.listedHostNames(a)
	}
	return hostNames{host: cmp.Or(s.serverInNamedDomain(a), s.guessFilterHost(a))}
}

// FiltersContradict reports whether two filters can each select an open alert, but never the same
// one. It detects only contradictions in the fields that have few values (see isSatisfiable). It is
// false if either filter is empty or cannot be parsed.
func FiltersContradict(first, second string) bool {
	var trees []ast.Node
	for _, text := range []string{first, second} {
		_, tree, err := alertLanguage.inspect(text, alertLanguage.fieldNames())
		if err != nil || !isSatisfiable(tree) {
			return false
		}
		trees = append(trees, tree)
	}
	return !isSatisfiable(&ast.BinaryNode{Operator: "and", Left: trees[0], Right: trees[1]})
}
