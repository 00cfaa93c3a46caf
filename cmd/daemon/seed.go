package daemon

import (
	"context"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/retry"
)

// secondarySeedDelay is how long the Secondary waits, once there is a leader, for the Primary to
// seed the settings. A Primary without a file must not leave the cluster without settings.
const secondarySeedDelay = 10 * time.Second

// seedCheckInterval is how often a node checks whether the cluster has settings. The check is
// cheap.
const seedCheckInterval = 200 * time.Millisecond

// seedSettings gives the cluster its first settings, from this node's file or the last settings
// that it used. A node without a file seeds nothing. It returns once the cluster has settings, or
// at once on a witness.
func (n *node) seedSettings(ctx context.Context) {
	if n.opts.Node.Role == cluster.Witness {
		return
	}

	var leaderSince time.Time
	for {
		view := n.coord.View()
		// A restarted single node is named as the leader before it has replayed its log, and that
		// must not look like a loss of data.
		mayBeReplaying := n.dataLoss.hadRun && !view.Leading
		switch {
		case view.State.ConfigVersionNumber() > 0:
			n.dataLoss.markHasRun()
			n.logSettingsInUse(view.State.Config())
			return
		case view.Leader == "", len(n.opts.ClusterText) == 0, mayBeReplaying:
			leaderSince = time.Time{}
		case leaderSince.IsZero():
			leaderSince = time.Now()
		}

		isOurTurn := n.opts.Node.IsBootstrapNode() || time.Since(leaderSince) >= secondarySeedDelay
		if !leaderSince.IsZero() && isOurTurn {
			if err := n.dataLoss.recordIfLost(); err != nil {
				n.log.Warn("cannot record the loss of data, so the status reports it only until a restart", "error", err)
			}
			last := n.settingsFile.lastKnown()
			text, author := last.Seed(n.opts.Node, n.opts.ClusterText, n.dataLoss.hadRun)
			n.proposeSeed(ctx, state.SetConfig{Text: text, Author: author, At: time.Now().UTC()})
		}
		if !retry.Sleep(ctx, seedCheckInterval) {
			return
		}
	}
}

// proposeSeed makes one attempt to commit the saved people, and then op. The caller reads the outcome
// from the state.
func (n *node) proposeSeed(ctx context.Context, op state.Op) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	err := n.people.Seed(ctx)
	if err == nil {
		_, err = n.coord.Propose(ctx, op)
	}
	if err != nil {
		n.log.Debug("a proposal failed; retrying", "error", err)
	}
}

// persistPeople keeps the copy of the people up to date, for backups.
func (n *node) persistPeople(ctx context.Context) {
	if n.people.DataDir == "" {
		return
	}
	for range retry.Every(ctx, time.Second) {
		if err := n.people.SaveCopy(); err != nil {
			n.log.Warn("cannot save the copy of the people, which backup reads", "error", err)
			retry.Sleep(ctx, saveRetryDelay)
		}
	}
}

func (n *node) logSettingsInUse(config state.ConfigVersion) {
	if cfg, err := n.settings.AtVersion(config.Version); err == nil { // the status reports unreadable settings
		n.logSettingsWarnings(cfg.Warnings)
	}
	n.milestoneLog().Info("cluster-wide settings in use", "version", config.Version, "author", config.Author)
}

// logSettingsWarnings logs the warnings that `scomconnector check` prints.
func (n *node) logSettingsWarnings(warnings settings.Warnings) {
	for _, w := range warnings.Strings() {
		n.milestoneLog().Warn("warning about the settings", "warning", w)
	}
}
