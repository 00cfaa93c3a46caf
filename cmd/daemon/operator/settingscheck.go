package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/api"
	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/lists"
)

const checkSettingsCall rpc.Call[settingsRequest, SettingsCheck] = "settings"

type settingsRequest struct {
	Settings []byte `json:"settings,omitempty"`
}

func (c Cluster) serveCheckSettings(_ context.Context, req settingsRequest) (SettingsCheck, error) {
	return CheckSettings(c.Node, req.Settings, c.State.ConfigHistory), nil
}

// SettingsCheck lists the faults that a node finds in a settings text, one line each. Nodes
// exchange it as JSON.
type SettingsCheck struct {
	Faults []string `json:"faults"`
	Codes  []string `json:"codes,omitempty"` // the settings.Fault.Code of each
}

// reportedFault is one line of a SettingsCheck.
type reportedFault struct{ text, code string }

func (c SettingsCheck) faults() []reportedFault {
	all := make([]reportedFault, len(c.Faults))
	for i, text := range c.Faults {
		all[i].text = text
		if i < len(c.Codes) {
			all[i].code = c.Codes[i]
		}
	}
	return all
}

// CheckSettings parses the text as the node would as leader. The Primary and the Secondary also
// read the secrets and certificates that it refers to; a witness has none.
func CheckSettings(node *settings.Node, text []byte, stored func() []state.ConfigVersion) SettingsCheck {
	cfg, faults := settings.ParseCluster(settings.ClusterFileName, text, settings.Options{Dir: node.Dir})
	if len(faults) == 0 && node.Role != cluster.Witness {
		faults = append(node.CheckLeaksNodeSecrets(cfg, settings.ClusterFileName, stored),
			cfg.CheckLocalFiles(settings.ClusterFileName)...)
	}
	var check SettingsCheck
	for _, f := range faults {
		for line := range strings.SplitSeq(f.String(), "\n") {
			check.Faults = append(check.Faults, line)
			check.Codes = append(check.Codes, f.Code())
		}
	}
	return check
}

// blockingFaults returns the member's faults that keep cfg from being used. The faults of unchanged
// values do not.
func (s Settings) blockingFaults(
	member string, check SettingsCheck, cfg *settings.Cluster, unchanged settings.Faults,
) []string {
	faults := slices.DeleteFunc(check.faults(), func(r reportedFault) bool {
		// Match this node's faults by text alone, which is exact even if one key has two faults.
		return slices.ContainsFunc(unchanged, func(f settings.Fault) bool {
			if member == s.Node.NodeID {
				return f.String() == r.text
			}
			return f.Code() == r.code
		})
	})
	return lists.Map(s.withoutMissedSecrets(cfg, faults), func(f reportedFault) string { return f.text })
}

// checkTimeout bounds the calls for the members' checks of the settings, and for their public keys.
const checkTimeout = 3 * time.Second

// requestFromEach calls the members concurrently, and returns the response and the error of each.
func requestFromEach[Q, A any](ctx context.Context, c Cluster, members []cluster.MemberView, call rpc.Call[Q, A], req Q) ([]A, []error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	responses := make([]A, len(members))
	errs := make([]error, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		if m.NodeID != c.Node.NodeID && !m.InContact() {
			errs[i] = errors.New(m.NodeID + " is unreachable")
			continue
		}
		wg.Go(func() { responses[i], errs[i] = call.Request(ctx, c.Peers, m.NodeID, req) })
	}
	wg.Wait()
	return responses, errs
}

// checkOnAllMembers makes every reachable member check the text, and returns their faults as an
// error. It also returns the members that did not respond. They block nothing, because a machine
// that is down must not prevent a repair of the others.
func (s Settings) checkOnAllMembers(ctx context.Context, text []byte) (unchecked []string, err error) {
	if s.isFromWitness(ctx) {
		return nil, api.ErrWitnessSettings
	}

	cfg := s.parse(text)
	unchanged := cfg.UnchangedInvalidValues(s.State.ConfigHistory)
	members := s.View().Members
	checks, callErrs := requestFromEach(ctx, s.Cluster, members, checkSettingsCall, settingsRequest{text})
	var lines []string
	for i, m := range members {
		faults := s.blockingFaults(m.NodeID, checks[i], cfg, unchanged)
		if m.NodeID == s.receivingNode(ctx) && len(faults) > 0 { // the other nodes would mostly repeat these
			return nil, fmt.Errorf("%w:\n%s", api.ErrInvalid, strings.Join(faults, "\n"))
		}
		for _, f := range faults {
			lines = append(lines, "on "+m.NodeID+": "+f)
		}
	}
	if faults := cfg.CheckKeepsDestination(settings.ClusterFileName, s.State.Config().Text); len(faults) > 0 {
		return nil, fmt.Errorf("%w:\n%w", api.ErrInvalid, faults)
	}
	if len(lines) > 0 {
		return nil, fmt.Errorf("%w:\n%s", api.ErrInvalid, strings.Join(lines, "\n"))
	}

	for i, m := range members {
		if callErrs[i] != nil {
			unchecked = append(unchecked, m.NodeID)
			s.Log.Warn("a member did not check the new settings", "member", m.NodeID, "reason", callErrs[i])
		}
	}
	return unchecked, nil
}
