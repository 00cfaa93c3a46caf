package operator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/rpc"
	"scomconnector/cmd/settings"
)

// Settings implements api.Settings. An operator can read the settings on any node, and change them
// on the Primary and the Secondary.
//
// Every reachable node checks a new text before it is used. The Primary and the Secondary also
// check the secrets and certificates that it refers to. A node that was down and cannot read a
// secret reports that in its status.
type Settings struct {
	Cluster
	Log hclog.Logger
}

// Version implements api.Settings.
func (s Settings) Version(n uint64) (v1.Settings, error) {
	c, err := s.findVersion(n)
	if err != nil {
		return v1.Settings{}, err
	}
	return v1.Settings{Version: c.Version, Author: c.Author, At: c.At, Text: string(settings.Masked(c.Text))}, nil
}

// Redact implements api.Settings.
func (Settings) Redact(whole v1.Settings) v1.Settings {
	text := settings.Shortened([]byte(whole.Text))
	whole.Text = string(text)
	whole.Shortened = settings.IsShortened(text)
	return whole
}

// Preview implements api.Settings.
func (s Settings) Preview(ctx context.Context, change api.SettingsChange) (v1.SettingsPreview, error) {
	text, err := s.unmaskedText(change)
	if err != nil {
		return v1.SettingsPreview{}, err
	}

	var warnings []string
	if settings.IsShortened(change.Text) {
		warnings = append(warnings, settings.ShortenedWarning)
	}
	next, faults := settings.ParseCluster(settings.ClusterFileName, text, settings.Options{Dir: s.Node.Dir})
	forbidden := s.Node.CheckLeaksNodeSecrets(next, "", s.State.ConfigHistory)
	if len(forbidden) == 0 && s.Node.Role != cluster.Witness {
		warnings = append(warnings, next.NewWarnings(s.parse(s.State.Config().Text))...)
	}
	for _, f := range forbidden {
		warnings = append(warnings, "this change will be refused: "+f.WithoutLocation())
	}

	var kept []*settings.Cluster
	for _, v := range s.CurrentSettings.History() {
		kept = append(kept, v.Settings())
	}
	for _, r := range next.NewReceivers(kept...) {
		warnings = append(warnings, r.String())
	}

	preview := v1.SettingsPreview{Warnings: warnings, Notes: s.notes(ctx, text), Moves: s.moves(ctx, text)}
	for _, f := range slices.Concat(faults, forbidden) {
		preview.Faults = append(preview.Faults, f.WithoutLocation())
	}
	return preview, nil
}

// parse parses as much of a text as it can. The result has the addresses and secrets even if the
// text has faults.
func (c Cluster) parse(text []byte) *settings.Cluster {
	cfg, _ := settings.ParseCluster(settings.ClusterFileName, text, settings.Options{Dir: c.Node.Dir})
	return cfg
}

// unmaskedText returns the text of a change with its masked secrets restored.
func (s Settings) unmaskedText(change api.SettingsChange) ([]byte, error) {
	from, err := s.findVersion(change.SecretsVersion)
	if err != nil && change.SecretsVersion != 0 { // the first settings have no version before them
		return nil, err
	}
	return settings.Unmasked(change.Text, from.Text), nil
}

// findVersion returns a stored version of the settings. 0 selects the version in use.
func (s Settings) findVersion(n uint64) (state.ConfigVersion, error) {
	all := s.State.ConfigHistory()
	if len(all) == 0 {
		return state.ConfigVersion{}, fmt.Errorf("the cluster has no settings yet: %w", api.ErrNotFound)
	}
	if n == 0 {
		return all[0], nil
	}
	for _, c := range all {
		if c.Version == n {
			return c, nil
		}
	}

	kept := fmt.Sprintf("only version %d is kept", all[0].Version)
	if len(all) > 1 {
		kept = fmt.Sprintf("versions %d to %d are kept", all[len(all)-1].Version, all[0].Version)
	}
	return state.ConfigVersion{}, &api.HintedError{
		Err:  fmt.Errorf("version %d of the settings: %w; %s", n, api.ErrNotFound, kept),
		Hint: "scomconnector config show --versions lists them, config show without --version shows the one in use",
	}
}

// Versions implements api.Settings.
func (s Settings) Versions() []v1.SettingsVersion { return health.SettingsVersions(s.State) }

// Values implements api.Settings.
func (Settings) Values(text string) []page.Setting {
	var all []page.Setting
	for _, v := range settings.DisplayValues([]byte(text)) {
		all = append(all, page.Setting(v))
	}
	return all
}

// Apply implements api.Settings.
func (s Settings) Apply(ctx context.Context, change api.SettingsChange) (api.ApplyResult, error) {
	s.awaitVersion(ctx, change.ExpectedVersion)
	current := s.State.Config()
	text, err := s.unmaskedText(change)
	if err != nil {
		return api.ApplyResult{}, err
	}
	if current.Version > 0 && bytes.Equal(text, current.Text) {
		return api.ApplyResult{Version: current.Version}, nil
	}
	if current.Version != change.ExpectedVersion {
		return api.ApplyResult{}, staleVersionError(current.Version, change.ExpectedVersion)
	}
	// A rollback is exempt, because its PreviousName refers to an old rename.
	if blocked := s.parse(current.Text).BlockedRenames(s.parse(text)); len(blocked) > 0 && change.SecretsVersion == 0 {
		return api.ApplyResult{}, fmt.Errorf("%w:\n%s", api.ErrInvalid, strings.Join(blocked, "\n"))
	}

	unchecked, err := s.checkOnAllMembers(ctx, text)
	if err != nil {
		return api.ApplyResult{}, err
	}
	preview, err := s.Preview(ctx, change)
	if err != nil {
		return api.ApplyResult{}, err
	}

	res, err := s.Propose(ctx, state.SetConfig{ExpectedVersion: change.ExpectedVersion, Text: text, Author: change.Author, At: time.Now().UTC()})
	if errors.Is(res.Err, state.ErrStale) { // this node's state was outdated
		s.awaitVersion(ctx, res.Version) // so that the client can start again at once
		return api.ApplyResult{}, staleVersionError(res.Version, change.ExpectedVersion)
	}
	if err = proposalError(res, err); err != nil {
		return api.ApplyResult{}, err
	}
	s.awaitVersion(ctx, res.Version)

	return api.ApplyResult{
		Version:          res.Version,
		ChangedKeys:      changedKeys(current.Text, text),
		UncheckedMembers: unchecked,
		Moves:            preview.Moves,
		Warnings:         preview.Warnings,
	}, nil
}

func staleVersionError(current, expected uint64) error {
	return fmt.Errorf("%w: version %d is in use, not %d", api.ErrStaleVersion, current, expected)
}

// awaitVersion waits briefly for this node to apply a version that the client may have seen
// elsewhere. A follower applies it a little later than the leader.
func (s Settings) awaitVersion(ctx context.Context, version uint64) {
	awaitBriefly(ctx, func() bool { return s.State.ConfigVersionNumber() >= version })
}

func changedKeys(old, text []byte) []string {
	d, err := settings.Diff(old, text)
	if err != nil || len(d.Changes) == 0 {
		return []string{"comments and layout"} // both texts were parsed before
	}
	return d.Keys()
}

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
	Codes  []string `json:"codes,omitempty"` // the settings.Fault.Code of each; none from releases up to 854f264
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
		faults = append(node.CheckLeaksNodeSecrets(cfg, settings.ClusterFileName, stored), cfg.CheckLocalFiles(settings.ClusterFileName)...)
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

// blockingFaults returns the member's faults that keep cfg from being used. It drops the faults of
// unchanged values here, because members of older releases do not.
func (s Settings) blockingFaults(ctx context.Context, member string, check SettingsCheck, cfg *settings.Cluster, unchanged settings.Faults) []string {
	faults := slices.DeleteFunc(check.faults(), func(r reportedFault) bool {
		// Match this node's faults by text alone, which is exact even if one key has two faults.
		return slices.ContainsFunc(unchanged, func(f settings.Fault) bool {
			matchesByCode := member != s.Node.NodeID && f.Code() == r.code
			return f.String() == r.text || matchesByCode
		})
	})
	var lines []string
	for _, f := range s.withoutMissedSecrets(ctx, member, cfg, faults) {
		lines = append(lines, f.text)
	}
	return lines
}

// checkTimeout bounds the calls to other members while an operator waits.
const checkTimeout = 3 * time.Second

// checkOnAllMembers makes every reachable member check the text, and returns their faults as an
// error. It also returns the members that did not respond. They block nothing, because a machine
// that is down must not prevent a repair of the others.
func (s Settings) checkOnAllMembers(ctx context.Context, text []byte) (unchecked []string, err error) {
	if s.Node.Role == cluster.Witness { // the leader rejects it too, unless it runs an older release
		return nil, api.ErrWitnessSettings
	}

	cfg := s.parse(text)
	unchanged := cfg.UnchangedInvalidValues(s.State.ConfigHistory)
	localFaults := s.blockingFaults(ctx, s.Node.NodeID, CheckSettings(s.Node, text, s.State.ConfigHistory), cfg, unchanged)
	if len(localFaults) > 0 { // the other nodes would mostly repeat these
		return nil, fmt.Errorf("%w:\n%s", api.ErrInvalid, strings.Join(localFaults, "\n"))
	}
	if faults := cfg.CheckKeepsDestination(settings.ClusterFileName, s.State.Config().Text); len(faults) > 0 {
		return nil, fmt.Errorf("%w:\n%w", api.ErrInvalid, faults)
	}

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	view := s.View()
	checks := make([]SettingsCheck, len(view.Members))
	callErrs := make([]error, len(view.Members))
	var wg sync.WaitGroup
	for i, m := range view.Members {
		switch {
		case m.NodeID == view.NodeID:
		case !m.InContact():
			callErrs[i] = errors.New("unreachable")
		default:
			wg.Go(func() {
				checks[i], callErrs[i] = checkSettingsCall.Request(ctx, s.Peers, m.NodeID, settingsRequest{text})
			})
		}
	}
	wg.Wait()

	var lines []string
	for i, m := range view.Members {
		if callErrs[i] != nil {
			unchecked = append(unchecked, m.NodeID)
			s.Log.Warn("a member did not check the new settings", "member", m.NodeID, "reason", callErrs[i])
		}
		for _, f := range s.blockingFaults(ctx, m.NodeID, checks[i], cfg, unchanged) {
			lines = append(lines, "on "+m.NodeID+": "+f)
		}
	}
	if len(lines) > 0 {
		return nil, fmt.Errorf("%w:\n%s", api.ErrInvalid, strings.Join(lines, "\n"))
	}
	return unchecked, nil
}
