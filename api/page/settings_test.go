package page

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func TestSettingsSayWhoChangedWhatWithoutCiphertext(t *testing.T) {
	secret := "sealed:" + strings.Repeat("Ab-_+/", 50) + "12345678"
	values := []Setting{
		{Key: "Filter", Text: "true"}, {Entry: "Destinations[0]", Key: "Name", Text: "pager"}, {Entry: "Destinations[0]", Key: "ApiKey", Text: secret},
	}
	got, err := new(Pages).Settings(Settings{
		Frame: Frame{Zone: time.UTC}, Shown: v1.Settings{Version: 2, Text: secret},
		Versions: []v1.SettingsVersion{{Version: 3}, {Version: 2, Author: "ann (operator token), from [::1]:57968"}},
		Kept:     map[uint64][]Setting{1: {{Key: "Filter"}}, 2: values, 3: values},
	})
	if err != nil || strings.Contains(got, "Ab-_") {
		t.Fatalf("got %v, %s", err, got)
	}
	for _, want := range []string{"sealed:…12345678", "by ann (operator token), from [::1]<", "Filter and Destinations[pager] (added)<", "a hidden secret"} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
