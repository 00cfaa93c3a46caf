package health

import (
	"maps"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/wording"
)

// These prefixes, followed by a server's name, are the kinds of the warning about its certificate,
// and of the alarm that replaces it. They differ because an open alarm is not sent again when its
// severity changes.
const (
	serverCertKindPrefix = "server-certificate-"
	urgentCertKindPrefix = serverCertKindPrefix + "urgent-"
)

// ServerCertificate is the certificate of a SCOM server, a destination, its token server, or etcd.
type ServerCertificate struct {
	Server string // such as "LAM moog1"
	netfault.Expiry
}

// ServerCertificates returns the certificate that expires first for each server, sorted by name.
// Only the leader has any.
func (in *Snapshot) ServerCertificates() []ServerCertificate {
	byServer := map[string]netfault.Expiry{}
	add := func(server string, e netfault.Expiry) {
		other := byServer[server].ExpiresAt
		isEarlier := !e.ExpiresAt.IsZero() && e.ExpiresAt.Before(other)
		if other.IsZero() || isEarlier {
			byServer[server] = e
		}
	}
	for _, c := range in.Consoles {
		add("SCOM server "+c.Name, c.Certificate)
	}
	for host, e := range in.EtcdCertificates {
		add("etcd "+host, e)
	}
	for _, l := range in.Endpoints {
		add(endpointNoun(l.Type)+" "+l.Name, l.Certificate)
		if l.TokenServer != "" {
			add("token server "+l.TokenServer, l.TokenCertificate)
		}
	}

	return lists.Map(slices.Sorted(maps.Keys(byServer)), func(server string) ServerCertificate {
		return ServerCertificate{Server: server, Expiry: byServer[server]}
	})
}

func (s ServerCertificate) expiryText(now time.Time) string {
	return Certificate{Source: "the certificate of " + s.Server, ExpiresAt: s.ExpiresAt}.expiryText(now)
}

// ServerCertificateAlarms returns the alarms about the servers' certificates. raised lists the
// kinds that may be open. Such an alarm stays open until a handshake has shown the renewal, or the
// server is removed from the settings.
func ServerCertificateAlarms(servers []ServerCertificate, raised []string, now time.Time) (all []alarms.Alarm) {
	open := lists.Filter(raised, func(kind string) bool { return strings.HasPrefix(kind, serverCertKindPrefix) })
	staysOpen := map[string]bool{}
	for _, s := range servers {
		if len(open) == 0 && !s.ExpiresSoon(now) {
			continue
		}
		name := strings.ReplaceAll(s.Server, " ", "-")
		warning := kindWithName(serverCertKindPrefix, name)
		urgent := kindWithName(urgentCertKindPrefix, name)
		staysOpen[warning] = s.MayBeDue || s.ExpiresSoon(now)
		staysOpen[urgent] = staysOpen[warning]
		kind := warning
		if s.IsUrgent(now) || slices.Contains(open, urgent) {
			kind = urgent
		}
		if i := slices.Index(open, warning); i >= 0 && kind == urgent {
			open = slices.Delete(open, i, i+1)
			all = append(all, alarms.Alarm{Kind: warning, ClearedText: "A critical alarm replaces this warning."})
		}
		hasRoom := slices.Contains(open, kind) || len(open) < maxAlarmsOfFamily
		if !s.ExpiresSoon(now) || !hasRoom {
			continue
		}
		if !slices.Contains(open, kind) {
			open = append(open, kind)
		}
		facts := wording.Facts{Detail: s.expiryText(now), Advice: alert.CauseRemoteCertExpiry.Remedy()}
		all = append(all, alarms.Alarm{
			Kind:      kind,
			Raised:    true,
			IsWarning: kind == warning,
			Headline:  alert.CauseRemoteCertExpiry.Headline("", s.Server),
			Text:      wording.ServerCertificateAlarm.Fill(facts),
		})
	}

	for _, kind := range open {
		if !staysOpen[kind] {
			facts := wording.Facts{Subject: strings.TrimPrefix(strings.TrimPrefix(kind, urgentCertKindPrefix), serverCertKindPrefix)}
			all = append(all, alarms.Alarm{Kind: kind, ClearedText: wording.ServerCertificateRenewed.Fill(facts)})
		}
	}
	return all
}
