package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/wording"
)

// expiryAlarmLead is how long before a certificate's expiry the alarm is raised.
const expiryAlarmLead = 14 * 24 * time.Hour

// Certificate describes the expiry of a node's certificate file. Nodes exchange it as JSON.
type Certificate struct {
	Source    string    `json:"what"` // key in the settings, a space, and the path; empty if there is no file
	ExpiresAt time.Time `json:"end"`
	// HTTPSExpiresAt is when the file stops working for the API port, or zero if that port can do
	// without it.
	HTTPSExpiresAt time.Time `json:"-"`
	// AlarmExpiresAt is the expiry that the alarm uses. Unlike ExpiresAt, it ignores certificates
	// that clients can do without: the rest of the API's chain, and all but the last to expire of
	// the API's CAs.
	AlarmExpiresAt time.Time `json:"-"`
}

// certificates returns this node's certificates and unreadable files in their API form.
func (in *Snapshot) certificates() []v1.Certificate {
	out := lists.Map(in.CertificateErrors, func(f string) v1.Certificate { return v1.Certificate{Fault: f} })
	for _, c := range in.Certificates {
		out = append(out, v1.Certificate{Name: c.Source, Ends: c.ExpiresAt})
	}
	return out
}

func (in *Snapshot) certificateWarnings(now time.Time) []string {
	out := slices.Clone(in.CertificateErrors)
	for _, c := range in.Certificates {
		if c.ExpiresAt.Sub(now) < settings.NodeCertWarningPeriod {
			out = append(out, fmt.Sprintf("%s; %s", c.expiryText(now), c.renewalAdvice()))
		}
	}
	for _, m := range in.View.Members {
		if c := in.MemberCertificates[m.NodeID]; m.NodeID != in.View.NodeID && c.Source != "" &&
			c.ExpiresAt.Sub(now) < settings.NodeCertWarningPeriod {
			out = append(out, fmt.Sprintf("node %s: %s; %s", m.NodeID, c.expiryText(now), c.renewalAdvice()))
		}
	}
	for _, s := range in.ServerCertificates() {
		if s.ExpiresSoon(now) {
			out = append(out, fmt.Sprintf("%s; %s", s.expiryText(now), alert.CauseRemoteCertExpiry.Remedy()))
		}
	}
	return out
}

// httpsFindings reports an expired certificate of the API port, which makes every close request
// fail.
func (in *Snapshot) httpsFindings() []finding {
	for _, c := range in.Certificates {
		if hasPassed(c.HTTPSExpiresAt) {
			c.ExpiresAt = c.HTTPSExpiresAt
			f := minorFinding(Key{Cause: alert.CauseHTTPSExpired})
			f.since = c.ExpiresAt
			return []finding{f.withWording(wording.Facts{
				Node:   in.Node.NodeID,
				Detail: c.expiryText(time.Now()),
				Advice: c.renewalAdvice(),
			})}
		}
	}
	return nil
}

// Alarm returns the alarm about the node's certificates. c must be the first of them to expire.
func (c Certificate) Alarm(kind, node string, now time.Time) alarms.Alarm {
	a := alarms.Alarm{Kind: kind, Raised: c.Source != "" && c.ExpiresAt.Sub(now) < expiryAlarmLead}
	a.ClearedText = wording.CertificatesRenewed.Fill(wording.Facts{Node: node})
	a.Headline = c.cause().Headline("", node)
	if a.Raised {
		a.Text = wording.CertificateAlarm.Fill(wording.Facts{
			Node:   node,
			Detail: c.expiryText(now),
			Advice: c.renewalAdvice(),
		})
	}
	return a
}

// expiryText describes when the certificate expires, or has expired.
func (c Certificate) expiryText(now time.Time) string {
	phrase := wording.CertificateExpires
	left := c.ExpiresAt.Sub(now)
	if left <= 0 {
		phrase = wording.CertificateExpired
	}
	return phrase.Fill(wording.Facts{
		Subject: c.Source,
		Time:    c.ExpiresAt.Format(time.DateOnly),
		Count:   int(left / (24 * time.Hour)),
	})
}

func (c Certificate) renewalAdvice() string { return c.cause().Remedy() }

// cause returns the cause of the expiry. A client certificate is renewed like that of the status page.
func (c Certificate) cause() alert.Cause {
	key, _, _ := strings.Cut(c.Source, " ")
	return cmp.Or(settings.ExpiryCause(key), alert.CauseHTTPSCertExpiry)
}
