package operator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/api"
	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/lists"
)

// Settings implements api.Settings. An operator can read the settings on any node, and change them
// on the Primary and the Secondary.
//
// Every reachable node checks a new text before it is used. The Primary and the Secondary also
// check the secrets and certificates that it refers to. A node that was down and cannot read a
// secret reports that in its status.
type Settings struct {
	Cluster
	Actions *Actions // simulates a change that may take a pager from an alert
	Log     hclog.Logger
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

// HideInAddresses implements api.Settings.
func (Settings) HideInAddresses(text string) string {
	return string(settings.WithHiddenAddresses([]byte(text)))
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
	inUse := s.parse(s.State.Config().Text)
	forbidden := s.Node.CheckLeaksNodeSecrets(next, "", s.State.ConfigHistory)
	if len(forbidden) == 0 && !s.isFromWitness(ctx) {
		warnings = append(warnings, next.NewWarnings(inUse)...)
	}
	for _, f := range forbidden {
		warnings = append(warnings, "this change will be refused: "+f.WithoutLocation())
	}

	for _, r := range next.NewReceivers(s.CurrentSettings.History().Settings()...) {
		warnings = append(warnings, r.String())
	}

	notes := s.CurrentSettings.OriginsOf(next).Notes(inUse, next)
	preview := v1.SettingsPreview{Warnings: warnings, Notes: notes, Moves: s.moves(next)}
	preview.Faults = lists.Map(slices.Concat(faults, forbidden), settings.Fault.WithoutLocation)

	diff, _ := settings.Diff(s.State.Config().Text, text) // Faults has its error
	preview.ChangedKeys = diff.Keys()

	replaced := settings.FindReplacedSecrets(text, s.State.ConfigHistory())
	preview.KeptSecrets = map[string]string{}
	for _, field := range replaced.Kept {
		preview.KeptSecrets[field.Key] = field.Reference
	}
	preview.UnclearSecrets = lists.Map(replaced.Unclear, func(field settings.SecretField) string { return field.Key })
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
	return lists.Map(settings.DisplayValues([]byte(text)), func(v settings.DisplayValue) page.Setting { return page.Setting(v) })
}

// commitTimeout is how long a change that has passed its checks waits for a leader.
const commitTimeout = 10 * time.Second

// Apply implements api.Settings.
func (s Settings) Apply(ctx context.Context, change api.SettingsChange) (api.ApplyResult, error) {
	s.awaitVersion(ctx, change.ExpectedVersion)
	current := s.State.Config()
	text, err := s.unmaskedText(change)
	if err != nil {
		return api.ApplyResult{}, err
	}
	if current.Version > 0 && bytes.Equal(text, current.Text) {
		return api.ApplyResult{SettingsApplied: v1.SettingsApplied{Version: current.Version}}, nil
	}
	if current.Version != change.ExpectedVersion {
		return api.ApplyResult{}, staleVersionError(current.Version, change.ExpectedVersion)
	}
	inUse, next := s.parse(current.Text), s.parse(text)
	// A rollback is exempt, because its PreviousName refers to an old rename.
	if blocked := inUse.BlockedRenames(next); len(blocked) > 0 && change.SecretsVersion == 0 {
		return api.ApplyResult{}, fmt.Errorf("%w:\n%s", api.ErrInvalid, strings.Join(blocked, "\n"))
	}

	unchecked, err := s.checkOnAllMembers(ctx, text)
	if err != nil {
		return api.ApplyResult{}, err
	}
	if !change.Force {
		if err := s.checkReceivers(next, change.SecretsVersion); err != nil {
			return api.ApplyResult{}, err
		}
		if err := s.checkPagers(ctx, inUse, next); err != nil {
			return api.ApplyResult{}, err
		}
	}

	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	preview, err := s.Preview(ctx, change)
	if err != nil {
		return api.ApplyResult{}, err
	}

	res, err := s.Propose(ctx, state.SetConfig{
		ExpectedVersion: change.ExpectedVersion,
		Text:            text,
		Author:          change.Author,
		At:              time.Now().UTC(),
	})
	if errors.Is(res.Err, state.ErrStale) { // this node's state was outdated
		s.awaitVersion(ctx, res.Version) // so that the client can start again at once
		return api.ApplyResult{}, staleVersionError(res.Version, change.ExpectedVersion)
	}
	if err = proposalError(res, err); err != nil {
		return api.ApplyResult{}, err
	}
	s.awaitVersion(ctx, res.Version)

	applied := v1.SettingsApplied{Version: res.Version, Unchecked: unchecked, Moves: preview.Moves, Warnings: preview.Warnings}
	return api.ApplyResult{SettingsApplied: applied, ChangedKeys: changedKeys(current.Text, text)}, nil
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
