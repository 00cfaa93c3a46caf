package cli

import (
	"context"
	"fmt"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/lists"
)

// rejectWitness returns an error if the node is a witness. The node would reject the change too,
// but only after the user has edited the settings or typed a secret.
func (n *nodeClient) rejectWitness(ctx context.Context) error {
	if s, err := n.Status(ctx); err == nil && s.Role == string(cluster.Witness) {
		return hintedError{err: cluster.ErrWitnessSettings, hint: "nothing was changed; run this command there"}
	}
	return nil
}

// previewAndWarn returns the node's preview of a settings text, and prints its warnings.
func (n *nodeClient) previewAndWarn(ctx context.Context, t terminal, text []byte) v1.SettingsPreview {
	// Ignore errors. The command's own request reports them.
	preview, _ := n.PreviewSettings(ctx, text, 0)
	for _, w := range preview.Warnings {
		fmt.Fprintln(t.err, "warning:", v1.OneLine(w))
	}
	return preview
}

// warnOnce prints each of the warnings that has not been printed yet.
func (p *settingsChange) warnOnce(t terminal, warnings ...string) {
	for _, w := range warnings {
		if !slices.Contains(p.printedWarnings, w) {
			p.printedWarnings = append(p.printedWarnings, w)
			fmt.Fprintln(t.err, "warning:", v1.OneLine(w))
		}
	}
}

// printWarnings prints the change's warnings. Call it at the end of the preview, so that they
// appear next to the confirmation prompt.
func (p *settingsChange) printWarnings(ctx context.Context, t terminal) {
	if p.shortened {
		p.warnOnce(t, settings.ShortenedWarning)
	}
	if p.rollbackVersion > 0 || p.changesKey(serverKeyPrefixes) {
		p.warnOnce(t, p.newReceiverWarnings(ctx)...)
	}
}

// newReceiverWarnings returns warnings about existing secrets that the change would send to other
// hosts or proxies. It queries the node, which can compare the actual secrets. With only the read
// token, it compares the references to the secrets, and treats all plain: secrets as equal.
func (p *settingsChange) newReceiverWarnings(ctx context.Context) (warnings []string) {
	if preview, err := p.node.PreviewSettings(ctx, p.text, p.rollbackVersion); err == nil {
		return preview.Warnings
	}
	parse := func(text []byte) *settings.Cluster {
		c, _ := settings.ParseCluster("", settings.WithDummySecrets(settings.Masked(text)), settings.Options{})
		return c
	}
	receivers := parse(p.comparableText()).NewReceivers(parse([]byte(p.current.Text)))
	return lists.Map(receivers, settings.NewReceiver.String)
}

// comparableText returns the new text in a form that can be compared with the settings in use. If
// the node has omitted comments and sealed values from those settings, it omits them too.
func (p *settingsChange) comparableText() []byte {
	if p.current.Shortened {
		return settings.Shortened(p.text)
	}
	return p.text
}
