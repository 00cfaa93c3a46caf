package components

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

func TestPostfixTakesMailAtEachKindOfPort(t *testing.T) {
	rig.ParallelLong(t)
	postfix := rig.StartPostfix(t)
	const common = `"Type": "email", "From": "SCOM <scom@contoso.com>", "FirstStart": "open"`
	logon := fmt.Sprintf(`%s, "To": [%q], "CaFile": %q, "Username": %q, "Password": "plain:%s"`,
		common, rig.PostfixMailbox, postfix.CertFile, rig.PostfixUser, rig.PostfixPassword)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: fmt.Sprintf(`"Destinations": [
		{"Name": "relay", "Url": "smtp://%s", %s, "To": ["left@contoso.com", %q]},
		{"Name": "submission", "Url": "smtp://%s", %s},
		{"Name": "wrapped", "Url": "smtps://%s", %[5]s}],`,
		postfix.Relay, common, rig.PostfixMailbox, postfix.Submission, logon, postfix.Wrapped)})
	a := rig.NewAlert("Größe <b>überschritten</b>")
	a.Description = "first line\r\n.\r\nlast line"
	p.Group.Raise(a)
	p.Procs[0].Start()

	rig.Await(t, "three mails arrive", time.Minute, func() bool { return len(postfix.MailFiles()) >= 3 })
	for _, file := range postfix.MailFiles() {
		m, err := publishertest.ReadMail(p.ReadFile(file))
		if err != nil || !strings.Contains(m.Subject, a.Name) || !strings.Contains(m.Text, "\n.\n") || strings.Contains(m.HTML, a.Name) {
			t.Errorf("got %+v, %v", m, err)
		}
	}
	rig.Await(t, "the status names the unknown recipient", time.Minute, func() bool {
		s, err := p.Procs[0].Status()
		return err == nil && slices.ContainsFunc(append(s.Warnings, s.Verdict.Text), func(text string) bool {
			return strings.Contains(text, "<left@contoso.com>: SMTP 550")
		})
	})
}
