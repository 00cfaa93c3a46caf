package settings

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"scomconnector/publisher"
)

// This file warns of values that are accepted, but do not have the effect that people may expect.

const sentWithQuotes = "is sent with its quotation marks: remove them"

func (c *Cluster) warnOfSurprisingValues(r *reader) {
	seen := map[string]int{}
	for _, s := range c.ScomServers {
		path := fmt.Sprintf("ScomServers[%d]", s.index)
		if first, twice := seen[strings.ToLower(s.Url)]; twice && s.Url != "" {
			r.warn(path, "is the same web console as ScomServers[%d], and does not help when that one fails", first)
		}
		seen[strings.ToLower(s.Url)] = s.index
		if strings.HasPrefix(s.Url, "http://") && s.CaFile != "" {
			r.warn(path+".CaFile", "is not used, since the address begins with http://")
		}
		if strings.Contains(s.UserId, "@") && s.Domain != "" && s.Auth != "kerberos" {
			r.warn(path+".UserId", `SCOM gets %s\%s: write the account's name without the @, or leave Domain empty`,
				ClipRedacted(s.Domain), ClipRedacted(s.UserId))
		}
		if InQuotes(s.Domain+s.UserId) || InQuotes(s.Domain) || InQuotes(s.UserId) {
			r.warn(path+".UserId", "SCOM gets the account with the quotation marks in Domain or UserId: remove them")
		}
	}

	for i, m := range c.MoogServers {
		path := fmt.Sprintf("MoogServers[%d]", i)
		if strings.HasPrefix(m.Address, "http://") && m.MoogPublicKey != "" {
			r.warn(path+".MoogPublicKey", "is not used, since the address begins with http://")
		}
		if m.Address != "" && m.Username == "" && !m.Password.IsZero() {
			r.warn(path+".Password", "is not sent, since there is no Username")
		}
		if InQuotes(m.Username) {
			r.warn(path+".Username", sentWithQuotes)
		}
	}
	for i, e := range c.Destinations {
		if InQuotes(e.value(publisher.Username).text) {
			r.warn(fmt.Sprintf("Destinations[%d].Username", i), sentWithQuotes)
		}
	}

	// A number of seconds that would also be valid as hours was probably meant as hours.
	if lookback := c.InitialLookback; r.isSet("InitialLookback") && lookback > 0 && lookback <= MaxLookback/3600 {
		r.warn("InitialLookback", "is %s: for hours write \"%dh\"", lookback, lookback/time.Second)
	}
	if r.isSet("InitialLookback") && !c.usesLookback() {
		r.warn("InitialLookback", "is not used, since FirstStart is now")
	}

	if closed, set := c.SeverityMap["Closed"]; set && closed != 0 {
		r.warn("SeverityMap.Closed", "is %d, but only 0 clears: alerts that SCOM closes stay open at destinations", closed)
	}
	for _, key := range []string{"Error+High", "Error+Low", "Error+Normal", "Information", "Unknown", "Warning"} {
		if severity, set := c.SeverityMap[key]; set && severity == 0 {
			r.warn("SeverityMap."+key, "is 0, which clears: destinations show such alerts as closed")
		}
	}

	if state, set := c.CallbackActions["Closed"]; set && state == 0 {
		r.warnInvalid("CallbackActions.Closed", "255", "is 0, New: a request to close an alert would reopen it in SCOM")
	}
	if isLoopbackLink(c.ConnectorUrl) {
		r.warn("ConnectorUrl",
			"always means the local machine: a destination finds the connector there only if both run on the same one")
	}
}

func (n *Node) warnOfSurprisingValues(r *reader) {
	if n.Coordination != "etcd" && len(n.Etcd.Endpoints) > 0 {
		r.warn("Etcd.Endpoints", "is not used, since Coordination is raft: to use etcd, set Coordination to etcd")
	}
	if u, err := url.Parse(n.AdvertiseUrl); err == nil && u.Port() == portOf(n.ListenAddress) &&
		isLoopback(n.ListenAddress) && !isLoopback(u.Host) && u.Host != "" {
		r.warn("ListenAddress", "is %s, which only this machine can reach, but AdvertiseUrl sends others to %s",
			n.ListenAddress, n.AdvertiseUrl)
	}
	if isLoopbackLink(n.AdvertiseUrl) && len(n.Members) > 0 && !n.allMembersOnLoopback() {
		r.warn("AdvertiseUrl", "always means the local machine: the other nodes and destinations cannot find this one there")
	}
	for key, file := range map[string]string{
		"Auth.CallbackTokenFile": n.Auth.CallbackTokenFile,
		"Auth.ReadTokenFile":     n.Auth.ReadTokenFile,
		"Auth.MuteTokenFile":     n.Auth.MuteTokenFile,
	} {
		if file != "" && file == n.Auth.OperatorTokenFile {
			r.warn(key, "is the operator token's file: everyone who has that token may change everything")
		}
	}
}
