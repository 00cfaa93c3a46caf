package normalise

import (
	"reflect"
	"strings"
	"testing"

	"scomconnector/poller/alert"
)

func TestAnAlertMustPassBothFilters(t *testing.T) {
	const fails, undecided = "int(name) > 0", "managementPack == 'SQL'"
	longest := "name != '" + strings.Repeat("x", MaxExpressionBytes-len("name != ''")) + "'"
	manyNodes := strings.Repeat("1+", 400) + "1 > 0"
	for name, c := range map[string]struct {
		own, global string
		want        truthSet
		failedKey   string
	}{
		"both pass":                 {own: "name == 'Disk'", global: "name != 'CPU'", want: mayBeTrue},
		"only a GlobalFilter":       {global: "name != 'Disk'", want: mayBeFalse},
		"an or stays in its filter": {own: "name == 'Disk' or name == 'CPU'", global: "name != 'Disk'", want: mayBeFalse},
		"the same variable":         {own: "let n = name; n == 'Disk'", global: "let n = host; n != 'Disk'", want: mayBeTrue},
		"trailing comments":         {own: "name == 'Disk' // ours", global: "name != 'Disk' // noisy", want: mayBeFalse},
		"the most bytes in each":    {own: longest, global: longest, want: mayBeTrue},
		"many nodes in each":        {own: manyNodes, global: manyNodes, want: mayBeTrue},
		"the GlobalFilter fails":    {own: "name == 'Disk'", global: fails, want: mayBeTrue, failedKey: GlobalFilterKey},
		"no bypass of the Filter":   {own: "name == 'CPU'", global: fails, want: mayBeFalse},
		"no bypass of the global":   {own: fails, global: "name != 'Disk'", want: mayBeFalse, failedKey: FilterKey},
		"the global needs the rule": {own: "name == 'Disk'", global: undecided, want: mayBeEither},
		"the Filter needs the rule": {own: undecided, global: "name == 'Disk'", want: mayBeEither},
		"excluded without the rule": {own: undecided, global: "name != 'Disk'", want: mayBeFalse},
	} {
		t.Run(name, func(t *testing.T) {
			n := compile(t, Config{Filter: c.own, GlobalFilter: c.global})
			if got := n.evaluate(&alert.Alert{Name: "Disk"}); got != c.want {
				t.Errorf("got the verdict %d, want %d", got, c.want)
			}
			failedKey := ""
			for _, f := range FaultsOf(n.LastError()) {
				failedKey = f.Key
			}
			if failedKey != c.failedKey {
				t.Errorf("got the failure %v, want one of %q", n.LastError(), c.failedKey)
			}
			if needsRule := n.needs.Filter != alert.NeedNothing; needsRule != (c.own == undecided || c.global == undecided) {
				t.Errorf("got a look-up of the rule: %t", needsRule)
			}
		})
	}
}

// A filter that names an instance sees it in host. That must not change what the other filter sees.
func TestAnInstanceInTheGlobalFilterLeavesTheFiltersHostAlone(t *testing.T) {
	a := &alert.Alert{ObjectPath: "sql01.contoso.com.MSSQLSERVER"}
	const own = "host == 'sql01.contoso.com'"
	for _, global := range []string{"", "host != 'sql02.contoso.com.MSSQLSERVER'"} {
		if !compile(t, Config{Filter: own, GlobalFilter: global}).Wants(a) {
			t.Errorf("the alert is excluded with the GlobalFilter %q", global)
		}
	}
}

func TestACauseNamesItsFilterAlsoInARecord(t *testing.T) {
	n := compile(t, Config{Filter: "name == 'a' and name == 'b' and name == 'c' and name == 'd'", GlobalFilter: "name != 'Disk'"})
	var labels []string
	for _, f := range n.WhyFiltered(&alert.Alert{Name: "Disk"}) {
		labels = append(labels, f.Label())
		if read := ParseFailedCondition(f.Text()); !reflect.DeepEqual(read, f) {
			t.Errorf("read %+v, want %+v", read, f)
		}
	}
	want := []string{`name == "a"`, `name == "b"`, `name == "c"`, `GlobalFilter: name != "Disk"`}
	if !reflect.DeepEqual(labels, want) {
		t.Errorf("got %q, want %q", labels, want)
	}
}
