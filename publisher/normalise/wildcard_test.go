package normalise

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

func TestAWildcardPatternMatchesAsItsRegularExpressionDoes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	randomText := func(letters ...string) string {
		var text strings.Builder
		for range random.IntN(7) {
			text.WriteString(letters[random.IntN(len(letters))])
		}
		return text.String()
	}
	const kelvinSign = "\u212a" // a capital k of three bytes

	for range 1000 {
		text := randomText("k", "K", kelvinSign, "ä", ".", "*", "*")
		pattern := newWildcardPattern(text)
		reference := regexp.MustCompile("(?i)^" + strings.ReplaceAll(regexp.QuoteMeta(text), `\*`, ".*") + "$")
		for range 50 {
			name := randomText("k", "K", kelvinSign, "ä", "Ä", ".", "\xff")
			if got, want := pattern.matches(name), reference.MatchString(name); got != want {
				t.Fatalf("%q matches %q: got %t, want %t", text, name, got, want)
			}
		}
	}
}

func TestAHostIsCheapToParseAndToMatch(t *testing.T) {
	a := &alert.Alert{PrincipalName: "web01.contoso.com"}
	for _, text := range []string{strings.Repeat("w", 250), strings.Repeat("w*", 125), "*01.contoso.*"} {
		allocations := testing.AllocsPerRun(10, func() {
			newComputer(text).MatchesAnyName(ComputerNamesOf(a))
		})
		if allocations > 1 {
			t.Errorf("%.20q: got %v allocations, want 1", text, allocations)
		}
	}
}

func TestOnlyTheHostOfAMuteIgnoresAFinalDot(t *testing.T) {
	const typed = "web01.contoso.com."
	ofMute := NewMuteHost(typed)
	ofComputers := newComputer(typed)

	for name, want := range map[string]bool{"web01.contoso.com": true, typed: true, "web02.contoso.com": false} {
		a := &alert.Alert{PrincipalName: name}
		if got := ofMute.MatchesAnyName(ComputerNamesOf(a)); got != want {
			t.Errorf("the mute has %s: got %t, want %t", name, got, want)
		}
		if got := ofComputers.MatchesAnyName(ComputerNamesOf(a)); got != (name == typed) {
			t.Errorf("Computers has %s: got %t", name, got)
		}
	}
	if ofMute.IsExactName() {
		t.Error("the host is single, so an index would find it only under the name with the dot")
	}
}
