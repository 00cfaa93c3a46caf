package cli

import (
	"context"
	"fmt"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
)

func rollbackConfig(ctx context.Context, t terminal, n *nodeClient, typed string, oldSecrets, force bool) error {
	from, err := parseSettingsVersion(typed)
	if err != nil {
		return err
	}

	p := &settingsChange{node: n, rollbackVersion: from, force: force}
	if err := p.loadRollback(ctx); err != nil {
		return err
	}
	if !oldSecrets {
		if err := p.keepSecrets(ctx, t); err != nil {
			return err
		}
	}
	// Masked secrets may differ although the texts are equal, and only the node can compare them.
	if string(p.text) == p.current.Text && !settings.HasMaskedText(p.text) {
		return p.nothingToUndoError()
	}
	return p.apply(ctx, t)
}

// loadRollback fetches the settings in use and the version to restore, which is by default the
// previous version, and compares them.
func (p *settingsChange) loadRollback(ctx context.Context) error {
	var err error
	p.current, err = p.node.Settings(ctx, 0)
	if err != nil {
		return err
	}

	if p.rollbackVersion == 0 {
		all, err := p.node.SettingsVersions(ctx)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(v v1.SettingsVersion) bool { return v.Version < p.current.Version })
		if i < 0 {
			return hintedError{
				err:  fmt.Errorf("there is no version before version %d", p.current.Version),
				hint: "config show --versions lists what is kept",
			}
		}
		p.rollbackVersion = all[i].Version
	}

	stored, err := p.node.Settings(ctx, p.rollbackVersion)
	if err != nil {
		return err
	}
	p.name = fmt.Sprintf("version %d", p.rollbackVersion)
	p.text = []byte(stored.Text)
	p.replacedAt = p.current.At
	for version := p.current.Version - 1; version >= p.rollbackVersion; version-- {
		if stored, err = p.node.Settings(ctx, version); err != nil {
			return err
		}
		p.earlierTexts = append(p.earlierTexts, []byte(stored.Text))
		if version > p.rollbackVersion {
			p.replacedAt = stored.At
		}
	}
	return p.computeDiff(ctx)
}

func (p *settingsChange) nothingToUndoError() error {
	if p.keptSecrets {
		return hintedError{
			err: fmt.Errorf(
				"nothing was changed: version %d differs from the settings in use only in secrets, which a rollback keeps",
				p.rollbackVersion),
			hint: fmt.Sprintf("scomconnector config rollback %d --old-secrets also undoes secret set", p.rollbackVersion),
		}
	}
	return hintedError{
		err:  fmt.Errorf("nothing was changed: version %d is the same as the settings in use", p.rollbackVersion),
		hint: "config show --versions lists the other versions",
	}
}

// keepSecrets makes a rollback keep the secrets that "secret set" has changed since the old
// version. It warns about each secret that cannot be kept.
func (p *settingsChange) keepSecrets(ctx context.Context, t terminal) error {
	rollback := settings.RollBackSecrets(append([][]byte{[]byte(p.current.Text)}, p.earlierTexts...))
	notes := t.out
	if p.node.json {
		notes = t.err
	}
	for _, field := range rollback.Kept {
		fmt.Fprintf(notes, "note: %s keeps the secret from secret set; --old-secrets undoes that too\n",
			v1.OneLine(field.String()))
	}
	for _, field := range rollback.Reverted {
		fmt.Fprintf(notes,
			"warning: %s gets its secret of version %d, because destination, address or account differ from those in use; "+
				"if it is outdated, run secret set for that key\n", v1.OneLine(field.String()), p.rollbackVersion)
	}
	for _, field := range rollback.Dropped {
		fmt.Fprintf(notes,
			"warning: the secret from secret set in %s is dropped: version %d does not have that key for this address and account\n",
			v1.OneLine(field.String()), p.rollbackVersion)
	}

	if len(rollback.Kept) == 0 {
		return nil
	}
	p.keptSecrets = true
	p.name += " with the new secrets"
	p.text = settings.WithSecrets(p.text, rollback.Kept)
	return p.computeDiff(ctx)
}
