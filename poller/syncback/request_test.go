package syncback

import "testing"

func TestOnlyTheEndOfFromNamesTheDestination(t *testing.T) {
	for from, want := range map[string]bool{
		"dana in PagerDuty (destination ops, 7)":                      true,
		"PagerDuty (destination ops)":                                 true,
		"dana in PagerDuty (destination ops-2, 7)":                    false,
		"dana (destination ops, 1) in PagerDuty (destination sql, 7)": false,
		"": false,
	} {
		if got := ComesFrom(from, "ops"); got != want {
			t.Errorf("%q: got %t, want %t", from, got, want)
		}
	}
}
