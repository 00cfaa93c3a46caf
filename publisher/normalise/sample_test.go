package normalise

import (
	"fmt"
	"slices"
	"testing"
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
