package settings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestValuesAreThoseOfTheTextAndTheRemainingDefaults(t *testing.T) {
	all := DisplayValues([]byte(`{
		// "SettleSeconds": 5,
		"ScomServers": [{"Url": "https://scom1/OperationsManager", "UserId": "svc", "Password": "plain:hunter2"}],
		"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "https://hook/", "Headers": {"X-Key": "plain:hunter3"}, "HoldSeconds": 90}],
		"OverlapSeconds": "2m", "MaxBatchEvents": null, "CallbackActions": {"Closed": 250}, "OfALaterRelease": [1, 2],
	}`))
	for _, want := range []DisplayValue{
		{Entry: "ScomServers[0]", Key: "Password", Text: "plain:(hidden)"},
		{Entry: "Destinations[0]", Key: "Headers.X-Key", Text: "plain:(hidden)"},
		{Entry: "Destinations[0]", Key: "HoldSeconds", Text: "90 seconds"},
		{Key: "OverlapSeconds", Text: "2m"},
		{Key: "CallbackActions.Closed", Text: "250"},
		{Key: "OfALaterRelease", Text: "[1,2]"},
	} {
		got := slices.DeleteFunc(slices.Clone(all), func(v DisplayValue) bool { return v.Entry != want.Entry || v.Key != want.Key })
		if !slices.Equal(got, []DisplayValue{want}) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	if text := fmt.Sprint(all); strings.Contains(text, "hunter") {
		t.Errorf("a secret is shown: %s", text)
	}
}
