package main

import (
	"context"
	"fmt"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/settings"
)

// rejectWitness says at once what the node would say after the person has edited the settings or typed a secret.
func (n *nodeClient) rejectWitness() error {
	if s, err := n.Status(context.Background()); err == nil && s.Role == string(cluster.Witness) {
		return hintedError{err: cluster.ErrWitnessSettings, hint: "nothing was changed; run this command there"}
	}
	return nil
}

// warnOfText prints the node's warnings about a text of the settings, and returns its preview.
func (n *nodeClient) warnOfText(t terminal, text []byte) v1.SettingsPreview {
	preview, _ := n.PreviewSettings(context.Background(), text, 0) // earlier releases have none, and the command's own request reports other errors
	for _, w := range preview.Warnings {
		fmt.Fprintln(t.err, "warning:", v1.OneLine(w))
	}
	return preview
}

// warnOnce prints the warnings that the preview has not printed already.
func (p *plan) warnOnce(t terminal, warnings ...string) {
	for _, w := range warnings {
		if !slices.Contains(p.warned, w) {
			p.warned = append(p.warned, w)
			fmt.Fprintln(t.err, "warning:", v1.OneLine(w))
		}
	}
}

// warn ends the preview, so that its warnings stand next to the question.
func (p *plan) warn(t terminal) {
	if p.shortened {
		p.warnOnce(t, settings.ShortenedWarning)
	}
	if p.from > 0 || p.touches(serverKeys) {
		p.warnOnce(t, p.newReceivers()...)
	}
}

// newReceivers asks the node, which compares the secrets themselves. For a reader, or with a node of an earlier release, the references
// have to do, and all plain: secrets count as the same.
func (p *plan) newReceivers() (warnings []string) {
	if preview, err := p.node.PreviewSettings(context.Background(), p.text, p.from); err == nil {
		return preview.Warnings
	}
	parse := func(text []byte) *settings.Cluster {
		c, _ := settings.ParseCluster("", settings.WithDummySecrets(settings.Masked(text)), settings.Options{})
		return c
	}
	for _, r := range parse(p.comparable()).NewReceivers(parse([]byte(p.current.Text))) {
		warnings = append(warnings, r.String())
	}
	return warnings
}

// comparable is the text, without what the node has left out of the settings in use.
func (p *plan) comparable() []byte {
	if p.current.Shortened {
		return settings.Shortened(p.text)
	}
	return p.text
}
