package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// addMail starts a mail server, and adds a destination with two recipients as a script does.
func (w *world) addMail(setup publishertest.MailSetup) *publishertest.MailServer {
	server := publishertest.NewMailServer(setup)
	w.serveAt("127.0.5.1:25", server)
	w.raise(1)
	w.pass(time.Minute)
	w.startNodes()
	add := "destination add email --yes --address smtp://127.0.5.1 --set From=scom@contoso.com --set To=dba@contoso.com,left@contoso.com"
	if setup.RecipientReply != nil {
		w.runs(add, 1, "<left@contoso.com>: SMTP 550")
		add += " --force"
	}
	w.runs(add, 0)
	w.pass(10 * time.Second)
	return server
}

func (w *world) wantMails(server *publishertest.MailServer, want ...string) {
	w.t.Helper()
	w.pass(time.Minute)
	got := lists.Map(server.Mails(), func(m publishertest.Mail) string { return strings.Trim(strings.Fields(m.Subject)[0], "[]") })
	if !slices.Equal(got, want) {
		w.t.Fatalf("got the mails %q, want %q", got, want)
	}
}

func TestMailPassesARejectedRecipientAndARejectedAlert(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{settings: quick}, func(w *world) {
		server := w.addMail(publishertest.MailSetup{
			RecipientReply: func(to string) string { return map[string]string{"left@contoso.com": publishertest.MailboxUnknown}[to] },
			MailReply: func(m publishertest.Mail) string {
				if strings.Contains(m.Subject, "Lottery") {
					return publishertest.MailRejected
				}
				return publishertest.MailAccepted
			},
		})
		w.wantFinding("before any mail", alert.CauseRecipientRejected)
		w.runs("destination test email", 0, "left@contoso.com", "unencrypted")
		w.crashAndStart("primary")
		w.wantFinding("after a restart", alert.CauseRecipientRejected)

		w.change("primary", `left@contoso.com`, `web@contoso.com`)
		spam := w.group.Raise(scomtest.Alert{Name: "Lottery", Severity: scomtest.Error})
		w.pass(time.Minute)
		id := w.group.Raise(diskFull)
		w.pass(time.Minute)
		w.group.SetState(id, scomtest.Closed, onCall)
		w.wantMails(server, "Test", "New", "Closed")
		w.awaitParked(1)
		w.runs("trace "+spam, 0, "SMTP 550 5.7.1", "!HTTP", "!did not respond")
	})
}

func TestAStormIsAFewMails(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atTerminal(t, site{settings: quick}, func(w *world) {
		server := w.addMail(publishertest.MailSetup{})
		for i := range 300 {
			w.group.Raise(disk(fmt.Sprintf("web%03d.contoso.com", i)))
		}
		w.wantMails(server, slices.Repeat([]string{"New"}, 11)...)
		w.textHas(server.Mails()[10].Subject, "290")
		w.awaitLevel(v1.OK)
	})
}
