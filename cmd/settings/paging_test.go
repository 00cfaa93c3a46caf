package settings

import "testing"

// Otherwise the outage of a new type of pager would count as harmless.
func TestEveryTypeSaysWhetherItPages(t *testing.T) {
	for _, typ := range destinationTypes() {
		if typ.paging == 0 {
			t.Errorf("the destinationType of %s lacks the field paging", typ.name)
		}
	}
}
