package normalise

import (
	"testing"

	"scomconnector/poller/alert"
)

func TestAFilterNeedsALookUpOnlyIfItsResultDependsOnIt(t *testing.T) {
	for filter, want := range map[string]answers{
		`managementPack == 'SQL'`:                                 either,
		`not (managementPack == 'SQL')`:                           either,
		`managementPack == 'SQL' and severity == 'Critical'`:      no,
		`managementPack == 'SQL' and severity == 'warning'`:       either,
		`rule == 'x' or host == 'SQL01'`:                          yes,
		`!(rule == 'x' || host == 'SQL01')`:                       no,
		`(rule == 'x' and closed) or (knowledge != '' && closed)`: no,
		`closed ? targetClass == 'x' : name matches '^\\w+ full'`: yes,
		`ruleName == 'x' and name not in ['Disk full']`:           no,
		`ruleName == 'x' and any(['a', 'b'], name == #)`:          no,
		`ruleName == 'x' and 0 < repeatCount < 5`:                 no,
		`rule == 'x' and int(name) > 1`:                           either,
		`let p = managementPack; p == 'SQL'`:                      either,
		`let rule = lower(name); rule == 'disk full'`:             yes,
	} {
		n := MustCompile(t, Config{Filter: filter})
		a := &alert.Alert{Name: "Disk full", Severity: alert.Warning, PrincipalName: "sql01"}
		if got := n.verdicts(a); got != want || n.Errors() > 0 {
			t.Errorf("%s: got %d and %v, want %d", filter, got, n.LastError(), want)
		}
	}
}

func TestAFieldThatWasNotLookedUpIsNoReason(t *testing.T) {
	n := MustCompile(t, Config{Filter: `managementPack == 'SQL' and severity == 'Error'`})
	if why := n.WhyHeld(&alert.Alert{}); len(why) != 1 || why[0].Values[0].Field != "severity" {
		t.Errorf("got %+v, want only the severity", why)
	}
}
