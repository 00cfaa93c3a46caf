package bench

import (
	"fmt"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

const mailedAlerts = 1000

// BenchmarkMail compares a real node with a real Alertmanager. Each mails 1,000 alerts of different
// names through a Postfix of its own. The time ends when the last mail is in the mailbox.
func BenchmarkMail(b *testing.B) {
	b.Run("ours", func(b *testing.B) {
		postfix := rig.StartPostfix(b)
		measureMails(b, postfix, startNodeWith(b, "mail", fmt.Sprintf(
			`"Type": "email", "Url": "smtp://%s", "From": "scom@contoso.com", "To": [%q], "MaxRequestsPerMinute": 0`,
			postfix.Relay, rig.PostfixMailbox)))
	})
	b.Run("alertmanager", func(b *testing.B) {
		postfix := rig.StartPostfix(b)
		measureMails(b, postfix, startAlertmanager(b, fmt.Sprintf(`route: {receiver: mail, group_by: ['...'], group_wait: 1s}
receivers: [{name: mail, email_configs: [{smarthost: %q, hello: am.contoso.com, from: scom@contoso.com, to: %s, require_tls: false}]}]
`, postfix.Relay, rig.PostfixMailbox)))
	})
}

func measureMails(b *testing.B, postfix *rig.Postfix, sender alertSender) {
	alerts := webServerAlerts(mailedAlerts, scomtest.Error)
	for i := range alerts {
		alerts[i].Name = fmt.Sprint("Service ", i, " has stopped")
		alerts[i].Description = "The service has stopped, and was not started again."
	}
	began := time.Now()
	sender.raise(b, alerts)
	for len(postfix.MailFiles()) < mailedAlerts && time.Since(began) < stormTimeout {
		<-time.After(50 * time.Millisecond)
	}
	b.ReportMetric(time.Since(began).Seconds(), "last-mail-s")
	b.ReportMetric(float64(len(postfix.MailFiles())), "mails")
	b.ReportMetric(0, "ns/op")
}
