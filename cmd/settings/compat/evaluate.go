package compat

import (
	"fmt"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
)

// ClusterInfo holds the information about a cluster that a running node has reported.
type ClusterInfo struct {
	Status   v1.Status
	Settings []byte            // the settings in use, masked; empty if there are none yet
	Stored   *v1.Compatibility // nil if the node is too old to report it
}

// Result says whether a version can run in a cluster.
type Result struct {
	// Checked is false if the version is unknown to this program, so that nothing could be checked.
	Checked  bool      `json:"checked"`
	Blockers []Blocker `json:"obstacles"`
	Warnings []string  `json:"warnings"`
}

// Blocker is one reason why a version would not start, or would not deliver.
type Blocker struct {
	Cause  Cause  `json:"cause"`
	Node   string `json:"node,omitempty"` // empty if the blocker concerns the whole cluster
	Text   string `json:"text"`
	Remedy string `json:"cure"`
}

// Cause classifies a Blocker, for programs.
type Cause string

// The values of Cause.
const (
	CauseSettings Cause = "settings"
	CauseNodeFile Cause = "node.json"
	CauseState    Cause = "state"
	CauseMute     Cause = "mute"
	CauseLog      Cause = "log"
	CauseEtcd     Cause = "etcd"
	CauseUnknown  Cause = "unknown" // the formats that a member has stored cannot be determined
)

// Evaluate checks whether the version "to" can run in the cluster. thisVersion is the version of
// this program.
func Evaluate(info ClusterInfo, to, thisVersion string) Result {
	result := Result{Blockers: []Blocker{}, Warnings: []string{}}
	target, isEarlier := Find(to)
	if !isEarlier {
		if !SameRelease(to, thisVersion) {
			return result
		}
		target = Release{Name: thisVersion, Formats: state.SupportedFormats(), rank: len(releases())}
	}

	result.Checked = true
	result.checkSettings(info, target)
	result.checkEtcd(info.Status.Etcd, target)

	hasPrimary := slices.ContainsFunc(info.Status.Members, func(m v1.Member) bool {
		return m.Role == "Primary" && m.Retired != "removed"
	})
	if !hasPrimary && target.rank <= rankOf(release04) {
		result.addBlocker(Blocker{
			Cause:  CauseNodeFile,
			Text:   "no member has the Role Primary, and " + target.Name + " does not start without one",
			Remedy: "set a Secondary's Role to Primary, in its own node.json and in Members of every node.json, and restart the nodes one at a time",
		})
	}

	result.checkMutes(info.Status.Mutes, target)
	if info.Stored != nil {
		result.checkState(*info.Stored, target)
	}
	for _, m := range info.Status.Members {
		// Unreachable members are skipped, because no node should be stopped while one is
		// unreachable.
		if !SameRelease(m.Version, to) && m.Fault == "" {
			result.checkMember(info, m, target, isEarlier)
		}
	}
	return result
}

func (v *Result) addBlocker(b Blocker) { v.Blockers = append(v.Blockers, b) }

const changeSettingsRemedy = "change the settings: scomconnector config show --out FILE, edit FILE, scomconnector config apply FILE"

// checkSettings reports the faults in the settings, and warns of expressions whose meaning differs
// between the target and the members' releases.
func (v *Result) checkSettings(c ClusterInfo, target Release) {
	if len(c.Settings) == 0 {
		return
	}
	cfg, faults := settings.ParseCluster(settings.InUseName, settings.WithDummySecrets(c.Settings), anyPlatform)
	for _, f := range faults {
		v.addBlocker(Blocker{Cause: CauseSettings, Text: f.String(), Remedy: changeSettingsRemedy})
	}
	for _, f := range cfg.InvalidValues() {
		if !f.IsAboutMask() {
			v.Warnings = append(v.Warnings, f.String())
		}
	}

	oldest := target.rank
	newest := target.rank
	for _, m := range c.Status.Members {
		if m.Version != "" {
			oldest = min(oldest, rankOf(m.Version))
			newest = max(newest, rankOf(m.Version))
		}
	}
	for _, w := range changedMeanings(c.Settings, oldest, newest) {
		v.Warnings = append(v.Warnings, w+"; see the upgrade notes")
	}
}

func (v *Result) checkEtcd(e *v1.Etcd, target Release) {
	if e == nil || target.Name != release02 {
		return
	}
	for _, endpoint := range e.Endpoints {
		var major, minor int
		if _, err := fmt.Sscanf(endpoint.Version, "%d.%d", &major, &minor); err == nil &&
			slices.Compare([]int{major, minor}, []int{3, 7}) >= 0 {
			v.addBlocker(Blocker{
				Cause: CauseEtcd,
				Text: fmt.Sprintf("%s runs etcd %s, on which %s loses its term every few seconds",
					endpoint.URL, endpoint.Version, release02),
				Remedy: "use an etcd up to 3.6, or move the state to the nodes (scomconnector migrate)",
			})
		}
	}
}

// checkMutes reports the mutes that the target cannot read, and that compaction would keep. It
// skips mute windows, which are rejected as a key of the settings.
func (v *Result) checkMutes(mutes []v1.Mute, target Release) {
	limitation := "knows no mutes"
	remedy := "end each mute"
	if target.CanStoreMute(state.Mute{}) {
		limitation = "knows neither --object nor --at-end monitors"
		remedy = "end each such mute"
	}

	for _, m := range mutes {
		stored := state.Mute{Object: m.Object, AtEndMonitors: m.AtEnd == v1.AtEndMonitors}
		if m.Schedule != "" || target.CanStoreMute(stored) {
			continue
		}
		blocker := Blocker{
			Cause: CauseMute,
			Text: fmt.Sprintf("%s %s, and mute %s lasts until %s: %s",
				target.Name, limitation, m.ID, human.UTC(m.Until), m.MuteSelection),
			Remedy: remedy +
				" with scomconnector mute remove ID, which sends the alerts that it holds back; then run scomconnector compact",
		}
		if stored.AtEndMonitors {
			blocker.Remedy = closeRulesFirst + "; " + blocker.Remedy
		}
		v.addBlocker(blocker)
	}
}

// checkState reports the settings and the features of the replicated state that the target cannot
// read.
func (v *Result) checkState(stored v1.Compatibility, target Release) {
	for _, text := range stored.Refused {
		v.addBlocker(Blocker{Cause: CauseSettings, Text: settings.InUseName + ": " + text, Remedy: changeSettingsRemedy})
	}
	switch {
	case stored.Snapshot <= target.Snapshot:
	case stored.Orders > 0 && target.Name == release01:
		v.addBlocker(Blocker{
			Cause:  CauseState,
			Text:   fmt.Sprintf("the state has pending requests of scomconnector send (%d)", stored.Orders),
			Remedy: "wait until they are delivered, or remove their destination from the settings; then run scomconnector compact",
		})
	case stored.Snapshot <= state.SupportedFormats().Snapshot && target.Name == release06:
		v.addBlocker(Blocker{
			Cause: CauseState,
			Text:  "the state has a mute with --object or --at-end monitors, which is kept for a week after its end",
			Remedy: "once no such mute is left in scomconnector mute list, run scomconnector compact; after --at-end monitors, " +
				closeRulesFirst,
		})
	case stored.Snapshot <= state.SupportedFormats().Snapshot:
		v.addBlocker(Blocker{
			Cause:  CauseState,
			Text:   "the state has mutes, the mark of a password that has worked, severities that were sent, or a correction after SCOM's clock went back",
			Remedy: "run scomconnector compact, and start the first node of the earlier release within an hour",
		})
	default:
		v.addBlocker(Blocker{
			Cause:  CauseState,
			Text:   "the state uses a feature of a later release",
			Remedy: `see "Going back" in that release's upgrade notes`,
		})
	}
}

// checkMember checks the files of a member that does not run the target release yet.
func (v *Result) checkMember(c ClusterInfo, member v1.Member, target Release, isEarlier bool) {
	store := v1.MemberStore{Fault: c.Status.Node + ", which was asked, is too old to find out"}
	if c.Stored != nil {
		if i := slices.IndexFunc(c.Stored.Members, func(s v1.MemberStore) bool { return s.Node == member.Node }); i >= 0 {
			store = c.Stored.Members[i]
		}
	}

	if store.Fault != "" {
		// Otherwise the target can read everything that the member may have written.
		if isEarlier && rankOf(member.Version) > target.rank {
			v.addBlocker(Blocker{
				Cause: CauseUnknown,
				Node:  member.Node,
				Text:  fmt.Sprintf("what %s has stored is not known: %s", member.Node, store.Fault),
				Remedy: fmt.Sprintf("ask %s itself, with --url; if it runs %s, upgrade it to this program first",
					member.Node, release02),
			})
		}
		return
	}

	for _, text := range store.Refused {
		v.addBlocker(Blocker{
			Cause:  CauseNodeFile,
			Node:   member.Node,
			Text:   "node.json of " + member.Node + ": " + text,
			Remedy: "edit that file; the node need not be restarted",
		})
	}
	if store.Command > target.Command || store.Snapshot > target.Snapshot {
		v.addBlocker(Blocker{
			Cause: CauseLog, Node: member.Node, Text: "the log of " + member.Node + " has entries of a later release",
			Remedy: "run scomconnector compact",
		})
	}
}
