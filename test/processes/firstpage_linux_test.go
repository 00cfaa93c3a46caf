package processes

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// The machine has the program instead of the package, which test/components installs.
func TestThePagerDutyTutorialIsFollowed(t *testing.T) {
	m, page := newEmptyMachine(t), rig.ReadManualPage(t, "docs/first-page.md")
	id := m.group.Raise(scomtest.Alert{Name: "Backup has failed", Severity: scomtest.Warning})
	commands := regexp.MustCompile(`(?m)^sudo (scomconnector .*)`).FindAllStringSubmatch(page.Text, -1)
	if len(commands) != 5 {
		t.Fatalf("the tutorial has the commands %q, want 5", commands)
	}
	install, status, list, send, trace := commands[0][1], commands[1][1], commands[2][1], commands[3][1], commands[4][1]
	awaitOutput := func(command, want string) {
		t.Helper()
		rig.Await(t, command+" prints "+want, time.Minute, func() bool {
			output := m.run(strings.Replace(command, "ID", id, 1))
			return strings.Contains(strings.Join(strings.Fields(output), " "), want)
		})
	}

	fmt.Fprintln(m.keyboard, "./"+install)
	m.answerFromTable(page.Text)
	m.awaitExit("0")
	awaitOutput(status, "OK: ")
	awaitOutput(list, id)
	awaitOutput(send, "It was delivered to pagerduty")
	awaitIncident(t, m.pager, id, "triggered")
	m.group.SetState(id, int(alert.StateClosed), "operator")
	awaitIncident(t, m.pager, id, "resolved")
	awaitOutput(trace, "accepted the close")
}

// answerFromTable expects the tutorial's questions in its order.
func (m *emptyMachine) answerFromTable(tutorial string) {
	secrets := map[string]string{"Type the password": "simulated", "Enter the Integration Key": integrationKey}
	names := map[string]string{
		"Host name of this machine": "scomc1", "Host name of the SCOM web console": "scom1", "Account that reads SCOM": scomtest.DefaultAccount.User,
	}
	for _, row := range regexp.MustCompile(`(?m)^\| ([A-Z].*) \| (.*) \|$`).FindAllStringSubmatch(tutorial, -1) {
		switch question, answer := row[1], row[2]; {
		case secrets[question] != "":
			m.answerHidden(question, secrets[question])
		case names[question] != "":
			m.answer(question, names[question])
		case strings.HasPrefix(answer, "Enter"):
			m.answer(question, "")
		default:
			m.answer(question, strings.Trim(answer, "`"))
		}
	}
}
