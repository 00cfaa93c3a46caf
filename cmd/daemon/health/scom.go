package health

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
)

// AboutConsole is what to do about a web console that failed for this cause.
func AboutConsole(c alert.Cause) string { return cmp.Or(c.Do(), alert.CauseUnreachable.Do()) }

// Trouble is why no pipelines run on a leader, and what to do about it. The zero value is none.
type Trouble struct {
	Text, Do string
	Mild     bool // the settings want it so
	area     area
	facts    []any
}

// TroubleOf says in an operator's words why the pipelines cannot start.
func TroubleOf(err error) Trouble {
	var faults settings.Faults
	if errors.As(err, &faults) {
		return Trouble{Text: "the settings in use cannot be read by this version: " + faults[0].String(), Do: "upgrade this node, or apply settings that it understands"}
	}
	if f, ok := alert.FaultOf(err); ok {
		text := "SCOM does not answer: " + f.Error()
		if f.What != "" {
			text = "SCOM console " + f.Console + " " + f.What
		}
		return Trouble{Text: text, Do: AboutConsole(f.Cause), area: areaSCOM, facts: said(f.Err.Error(), f.What)}
	}
	return Trouble{Text: err.Error(), Do: "fix the problem named above; this node tries again every few seconds"}
}

// unable is for a node that could not do the work if it took over, as its own files and programs are.
func unable(why error) finding {
	f := finding{
		level: v1.Degraded, cause: "lacks", area: areaNode, over: "This node could take over again",
		text: "This node could not take over: " + ended(why.Error()), do: "put it there on this machine, readable for the account that runs the node",
	}
	if _, is := errors.AsType[*settings.NoSDKError](why); is {
		f.do = alert.CauseNoSDK.Do()
	}
	return f
}

// kindLogon is part of the signature of the self-alert.
const kindLogon = "scom-logon"

// LogonAlarm tells Moogsoft at once that SCOM refuses log-ons: only a person can repair that.
func LogonAlarm(refused []scom.RefusedAccount) poller.Alarm {
	a := poller.Alarm{Kind: kindLogon, Raised: len(refused) > 0, Cleared: "SCOM accepts the log-on again."}
	var all []string
	for _, r := range refused {
		all = append(all, aboutLogon(r))
	}
	do := alert.CauseLogOn.Do()
	if !slices.ContainsFunc(refused, func(r scom.RefusedAccount) bool { return !r.NoVerdict }) {
		do = alert.CauseNoVerdict.Do()
	}
	a.Text = strings.Join(all, " ") + " What to do: " + do + "."
	return a
}

func aboutLogon(r scom.RefusedAccount) string {
	if r.NoVerdict {
		return fmt.Sprintf("SCOM gave no verdict on the last two log-ons of %s; no node tries before %s, "+scom.LeftAlone+".", r.Account, r.Until.UTC().Format("15:04:05 UTC"))
	}
	return fmt.Sprintf("SCOM refuses the log-on of %s at %s (%s). It was tried %s; no node tries before %s, "+scom.LeftAlone+".",
		r.Account, r.Console, r.Reason, times(r.Number), r.Until.UTC().Format("15:04:05 UTC"))
}

func times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// logonFindings are about refused log-ons. They need not stop delivery: another account or an open session may still work.
func logonFindings(refused []scom.RefusedAccount) []finding {
	var out []finding
	for _, r := range refused {
		f := finding{level: v1.Degraded, cause: "logon " + r.Account, area: areaSCOM, tries: r.Number, over: "SCOM accepts the log-on of " + r.Account + " again", do: alert.CauseLogOn.Do()}
		f.text = fmt.Sprintf("SCOM refuses the log-on of %s at %s (%s); next try %s.", r.Account, r.Console, r.Brief(), r.Until.UTC().Format("15:04 UTC"))
		if r.NoVerdict {
			f.text, f.do = fmt.Sprintf("SCOM gave no verdict on the last two log-ons of %s; next try %s.", r.Account, r.Until.UTC().Format("15:04 UTC")), alert.CauseNoVerdict.Do()
		}
		out = append(out, f)
	}
	return out
}

// nothingYet is how long SCOM may show nothing at all before that is a finding.
const nothingYet = time.Minute

// blind is for an account to which SCOM shows no alert at all. Then everything is delivered, and nobody is alarmed. m.mu is held.
func (m *Monitor) blind(cfg *settings.Cluster, consoles []scom.ConsoleStatus) []finding {
	now := time.Now()
	for _, c := range consoles {
		if !c.InUse || c.NothingSince.IsZero() || now.Sub(c.NothingSince) < nothingYet {
			continue
		}
		f := finding{level: v1.Degraded, cause: "blind", area: areaSCOM, since: c.NothingSince.UTC(), over: "SCOM shows alerts"}
		if m.outages == nil {
			m.outages = outages{}
		}
		m.outages.date(&f, now) // it may have begun in another term
		f.text = "SCOM has shown no alert at all to " + accountOf(cfg) + " since" + at(f.since)[len(" at"):] + ". Either there is none, or the account may not see them."
		f.do = "look for alerts in SCOM's own console; if there are any, have the account's role reach them"
		return []finding{f}
	}
	return nil
}

// accountOf names the account that reads SCOM.
func accountOf(cfg *settings.Cluster) string {
	if cfg == nil || len(cfg.ScomServers) == 0 || cfg.WinAuthOverride {
		return "the account that runs this node"
	}
	return cfg.ScomServers[0].Account()
}
