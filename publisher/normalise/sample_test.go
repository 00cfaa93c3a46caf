package normalise

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAFilterSeesEachFieldOfASample(t *testing.T) {
	values := map[string]string{"severity": "Warning", "priority": "High", "id": "d3144ac9-4316-45ce-94b9-f50936219e24"}
	for field, kind := range alertLanguage.fieldKinds {
		if slices.Contains([]string{"closed", "lastModified", "timeAdded"}, field) {
			continue
		}
		value := map[string]string{"string": "web01", "int": "7", "bool": "true"}[kind]
		if special, isSpecial := values[field]; isSpecial {
			value = special
		}
		filter := fmt.Sprintf("string(%s) == '%s'", field, value)
		sample := NewSample()
		isSelected := func() bool {
			return compile(t, Config{Filter: filter, ManagementGroup: sample.ManagementGroup}).Wants(&sample.Alert)
		}

		if isSelected() {
			t.Errorf("%s selects a sample without that field", filter)
		}
		if err := sample.Set(field, value); err != nil || !isSelected() {
			t.Errorf("%s does not select a sample with that field (error: %v)", filter, err)
		}
	}
}

func TestASampleTakesEachSpellingOfAFilter(t *testing.T) {
	for _, field := range []string{"severity", "priority"} {
		for _, spellings := range enumValues[field] {
			for _, spelling := range spellings {
				sample := NewSample()
				err := sample.Set(field, spelling)
				if err != nil || !compile(t, Config{Filter: fmt.Sprintf("%s == '%s'", field, spelling)}).Wants(&sample.Alert) {
					t.Errorf("%s=%s is not selected (error: %v)", field, spelling, err)
				}
			}
		}
	}
}

func TestASampleThatNoAlertCanBeIsRefused(t *testing.T) {
	for typed, want := range map[string]string{
		"host=":                     "<nil>",
		"path=sql01;Database=Sales": "<nil>",
		`host=CONTOSO\iis08`:        "backslash",
		"host=iis\u201308":          "plain hyphen",
		"host=iis*":                 "one host",
		"host==iis08":               "one =",
		"name=“Disk full”":          "curly quotes",
		"name=Disk full;host=iis08": "a comma between fields",
		"name=Disk full Host=iis08": "a comma between fields",
	} {
		field, value, _ := strings.Cut(typed, "=")
		if err := NewSample().Set(field, value); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", typed, err, want)
		}
	}
}

func TestASampleHasJustBeenRaised(t *testing.T) {
	filter := fmt.Sprintf("timeAdded.Unix() >= %d and lastModified == timeAdded", time.Now().Unix())
	if !compile(t, Config{Filter: filter}).Wants(&NewSample().Alert) {
		t.Errorf("%s does not select it", filter)
	}
}
