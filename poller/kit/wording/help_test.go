package wording_test

import (
	"testing"

	"scomconnector/poller/kit/wording"
)

func TestEachCauseHasAnAnchorOfItsOwn(t *testing.T) {
	if got, want := wording.Anchor("LAM: certificate's name"), "lam-certificates-name"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	owners := map[string]string{}
	for _, row := range wording.Rows() {
		anchor := wording.Anchor(row.Name)
		if other, taken := owners[anchor]; taken {
			t.Errorf("%q and %q both have the anchor %q", other, row.Name, anchor)
		}
		owners[anchor] = row.Name
	}
}

func TestAGeneralTextNamesItsFacts(t *testing.T) {
	for template, want := range map[string]string{
		`{.Node} is down{with .Time} since {.}{end}.`:            "‹node› is down since ‹time›.",
		`{.Count} {plural .Count "alert waits" "alerts wait"}`:   "‹n› alerts wait",
		`{or .Advice "start it"}`:                                "start it",
		`{if .Advice}{.Advice}{else}check {.Subject}{end}`:       "check ‹name›",
		`{with .Time}undo {.}{if $.More} and more{end}{end}`:     "undo ‹time› and more",
		`{if eq .Count 1}once{else}{.Count} times{end} rejected`: "‹n› times rejected",
		`{.Subject}: {.Detail}`:                                  "",
	} {
		t.Cleanup(wording.ReplaceTable("[cause]\nexplanation: " + template))
		if got := wording.RowOf("cause").Explanation.WithPlaceholders(); got != want {
			t.Errorf("%s: got %q, want %q", template, got, want)
		}
	}
}
