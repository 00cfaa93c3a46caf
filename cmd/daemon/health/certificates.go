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
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/wording"
)

// alarmBeforeEnd is how long before a certificate's end Moogsoft is told.
const alarmBeforeEnd = 14 * 24 * time.Hour

// Certificate is the end of one that a node works with. Nodes send it to each other as JSON.
type Certificate struct {
	What string    `json:"what"` // key of node.json, a blank, and the file; empty: there is none
	End  time.Time `json:"end"`
	// HTTPSEnd is when the file stops working for the API port; zero: that port does not depend on it.
	HTTPSEnd time.Time `json:"-"`
	// AlarmEnd is End without the certificates that the file can do without.
	AlarmEnd time.Time `json:"-"`
}

// certificates are those of this node, and why others cannot be read.
func (in *Snapshot) certificates() []v1.Certificate {
	out := make([]v1.Certificate, 0, len(in.Ends)+len(in.Unread))
	for _, f := range in.Unread {
		out = append(out, v1.Certificate{Fault: f})
	}
	for _, c := range in.Ends {
		out = append(out, v1.Certificate{Name: c.What, Ends: c.End})
	}
	return out
}

func (in *Snapshot) certificateWarnings(now time.Time) []string {
	out := slices.Clone(in.Unread)
	for _, c := range in.Ends {
		if c.End.Sub(now) < settings.NodeExpirySoon {
			out = append(out, fmt.Sprintf("%s; %s", c.ends(now), c.howToRenew()))
		}
	}
	for _, m := range in.View.Members {
		if c := in.MemberEnds[m.NodeID]; m.NodeID != in.View.NodeID && c.What != "" && c.End.Sub(now) < settings.NodeExpirySoon {
			out = append(out, fmt.Sprintf("node %s: %s; %s", m.NodeID, c.ends(now), c.howToRenew()))
		}
	}
	for _, s := range in.ServerCertificates() {
		if s.Soon(now) {
			c := Certificate{What: "the certificate of " + s.Server, End: s.End}
			out = append(out, fmt.Sprintf("%s; %s", c.ends(now), alert.CauseRemoteEnds.Do()))
		}
	}
	return out
}

// httpsFindings say that the API port's handshakes fail, and with them every close request.
func (in *Snapshot) httpsFindings() []finding {
	for _, c := range in.Ends {
		if passed(c.HTTPSEnd) {
			c.End = c.HTTPSEnd
			f := finding{Key: Key{Cause: alert.CauseHTTPSExpired}, level: v1.Degraded, since: c.End, but: true}
			return []finding{f.worded(wording.Facts{Node: in.Node.NodeID, Detail: c.ends(time.Now()), Advice: c.howToRenew()})}
		}
	}
	return nil
}

// ServerCertificate is that of a SCOM server or destination.
type ServerCertificate struct {
	Server string // such as "LAM moog1"
	netfault.Expiry
}

// ServerCertificates are those whose dates count, one for each name. Only the leader has any. Token servers are not among them.
func (in *Snapshot) ServerCertificates() []ServerCertificate {
	var all []ServerCertificate
	for _, c := range in.Consoles {
		all = append(all, ServerCertificate{"SCOM server " + c.Name, c.Certificate})
	}
	for _, l := range in.LAMs {
		all = append(all, ServerCertificate{whatIs(l.Type) + " " + l.Name, l.Certificate})
	}
	all = slices.DeleteFunc(all, func(s ServerCertificate) bool { return s.End.IsZero() })
	slices.SortFunc(all, func(a, b ServerCertificate) int { return cmp.Or(cmp.Compare(a.Server, b.Server), a.End.Compare(b.End)) })
	return slices.CompactFunc(all, func(a, b ServerCertificate) bool { return a.Server == b.Server })
}

// Alarm tells Moogsoft before the certificate ends, which is the first of the node's to end.
func (c Certificate) Alarm(kind, node string, now time.Time) alarms.Alarm {
	a := alarms.Alarm{Kind: kind, Raised: c.What != "" && c.End.Sub(now) < alarmBeforeEnd}
	a.Cleared = wording.CertificatesRenewed.Fill(wording.Facts{Node: node})
	key, _, _ := strings.Cut(c.What, " ")
	a.Headline = settings.CauseOfEnd(key).Headline("", node)
	if a.Raised {
		a.Text = wording.CertificateAlarm.Fill(wording.Facts{Node: node, Detail: c.ends(now), Advice: c.howToRenew()})
	}
	return a
}

// ends says when.
func (c Certificate) ends(now time.Time) string {
	phrase, left := wording.CertificateExpires, c.End.Sub(now)
	if left <= 0 {
		phrase = wording.CertificateExpired
	}
	return phrase.Fill(wording.Facts{Subject: c.What, Time: c.End.Format(time.DateOnly), Count: int(left / (24 * time.Hour))})
}

func (c Certificate) howToRenew() string {
	key, _, _ := strings.Cut(c.What, " ")
	return settings.CauseOfEnd(key).Do()
}
