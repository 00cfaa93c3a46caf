package settings

import (
	"slices"
	"strings"
	"testing"

	"scomconnector/publisher"
)

func TestAShortenedTextHidesThePathsOfDestinationsAndKeepsThem(t *testing.T) {
	const whole = `{"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}], "Destinations": [
		{"Name": "a", "Type": "webhook", "Url": "https://hook/KEY1", "CloseUrl": "https://hook?key=KEY2&id={id}",
			"Body": "object", "Mapping": {"id": "event.signature"}, "Headers": {"X": "plain:h"}, "Pages": false},
		{"Name": "b", "Type": "slack", "Url": "https://hooks.slack.com/services/T/B/KEY3"}]}`
	short := string(Shortened([]byte(whole)))
	if strings.Contains(short, "KEY") {
		t.Fatalf("got %s", short)
	}
	if _, faults := ParseCluster("", WithDummySecrets([]byte(short)), Options{}); len(faults) > 0 {
		t.Errorf("the shortened text cannot be checked: %v", faults)
	}

	apply := func(old, new string) *Cluster {
		c := mustParse(t, string(Unmasked([]byte(strings.Replace(short, old, new, 1)), []byte(whole))), Options{})
		return c
	}
	edited := apply(`"Pages": false`, `"Pages": true`)
	a := edited.Destinations[0]
	closeURL := a.value(publisher.Key{Name: "CloseUrl"}).text
	if a.Url != "https://hook/KEY1" || !strings.Contains(closeURL, "KEY2") || len(edited.InvalidValues()) > 0 {
		t.Errorf("after another edit: got %s and %s, %v", a.Url, closeURL, edited.InvalidValues())
	}
	moved := apply("hooks.slack.com", "elsewhere")
	if strings.Contains(moved.Destinations[1].Url, "KEY") || !slices.ContainsFunc(moved.InvalidValues(), Fault.IsAboutMask) {
		t.Errorf("with another host: got %s, %v", moved.Destinations[1].Url, moved.InvalidValues())
	}
}
