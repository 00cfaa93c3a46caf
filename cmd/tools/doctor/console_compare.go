package doctor

import (
	"context"
	"fmt"
	"slices"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
)

// compareConsoles checks that all working consoles return the same alerts as the first one. It
// compares alerts because, before SCOM 2022, a console does not report its management group.
func compareConsoles(ctx context.Context, client *scom.Client, parts []*reportPart) {
	first := slices.IndexFunc(parts, (*reportPart).works)
	for i, p := range parts {
		if i == first || !p.works() {
			continue
		}
		p.reportProgress("management group")
		comparison, err := client.CompareAt(ctx, first, i)
		if err != nil {
			p.add("group", notTried("its alerts could not be compared with those of %s: %s", parts[first].name, errorText(err)))
			continue
		}
		p.add("group", evaluateComparison(comparison, parts[first].name))
	}
}

func evaluateComparison(comparison scom.Comparison, firstName string) finding {
	switch comparison {
	case scom.SameAlerts:
		return passed("it shows the same alerts as %s", firstName)
	case scom.DifferentAlerts:
		observed := fmt.Sprintf(
			"it seems to belong to another management group than %s, or its account has another scope: neither shows the other's alerts",
			firstName)
		return failed(observed, alert.CauseOtherManagementGroup.Remedy())
	case scom.OneEmpty:
		observed := fmt.Sprintf("it may belong to another management group than %s: only one of the two shows any alert",
			firstName)
		return warned(observed,
			"compare the roles of their accounts; if the groups differ, "+alert.CauseOtherManagementGroup.Remedy())
	case scom.BothEmpty:
	}
	return notTried("neither it nor %s shows an alert by which to compare their management groups", firstName)
}
