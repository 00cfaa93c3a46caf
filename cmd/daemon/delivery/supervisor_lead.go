package delivery

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cmd/daemon/health"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

const (
	// secretsRereadInterval is how often the secrets in the settings are read again, so that a
	// corrected password is used soon. A worker that could not start is retried at the same
	// interval, because the file of a missing secret may have been created meanwhile.
	secretsRereadInterval = 5 * time.Second
	// firstSettingsGracePeriod is how long the leader of a new cluster waits for the first settings
	// before its status reports them as missing. The node that forms the cluster commits them from
	// its settings file.
	firstSettingsGracePeriod = 10 * time.Second
	// restartDelay is the pause before all workers start again after one of them has failed, as when
	// its commit fails.
	restartDelay = 5 * time.Second
)

// Lead runs one term as leader, and returns when the term ends. It keeps the workers running that
// the settings define, and replaces each worker whose inputs change.
func (r *Runner) Lead(ctx context.Context, term cluster.Term) error {
	s := newSupervisor(r, term)
	defer r.setBlocker(health.PipelineBlocker{})
	defer r.pauseSCOMProbes()
	defer s.abort()
	var watcher sync.WaitGroup
	defer watcher.Wait()
	watchCtx, stopWatching := context.WithCancel(ctx)
	defer stopWatching()
	watcher.Go(func() { r.watchUntold(watchCtx) })
	tick := time.NewTicker(secretsRereadInterval)
	defer tick.Stop()

	for ctx.Err() == nil {
		if retry.IsClosed(term.Finish) {
			s.drainForHandover(ctx)
			break
		}
		if err := s.workerError(); err != nil {
			s.abort() // the term is probably over for the other workers too
			r.setBlocker(health.PipelineBlockerOf(err))
			retry.Sleep(ctx, restartDelay, term.Finish)
			continue
		}

		changed := r.state.SettingsChangedOrRewound()
		s.updateFlags(ctx)
		s.applySettings(ctx)
		select {
		case <-ctx.Done():
		case <-term.Finish:
		case <-changed:
		case <-s.workerChanged:
		case <-tick.C:
		}
	}
	return nil
}

// pauseSCOMProbes stops the SCOM client's background test requests. They include logons, which a
// former leader must not add to those of its successor.
func (r *Runner) pauseSCOMProbes() {
	if clients := r.currentClientSet(); clients != nil {
		clients.scom.PauseProbes()
	}
}

// applySettings starts and stops workers to match the current settings and secrets, and restarts a
// pipeline whose cursor an operator has moved back. If it cannot, it reports the reason in the
// status, through setBlocker.
func (s *supervisor) applySettings(ctx context.Context) {
	version := s.state.ConfigVersionNumber()
	if version == 0 { // the cluster has no settings yet
		if time.Since(s.termStart) >= firstSettingsGracePeriod {
			s.setBlocker(health.PipelineBlocker{Cause: alert.CauseNoSettings})
		}
		return
	}
	clients, err := s.switchClientSet(version, s.clientSet == nil)
	if s.state.ConfigVersionNumber() != version {
		return // the method Lead is notified of the new version, and calls this method again
	}
	if err != nil {
		s.retireUnplanned(nil)
		s.removeStopped(nil)
		s.updateMirrors(nil)
		s.setBlocker(health.PipelineBlockerOf(err))
		return
	}

	if err := s.flagNewSyncBacks(ctx, clients); err != nil {
		// The flag that could not be stored only affects the status, so apply the new settings
		// anyway.
		s.Log.Debug("a flag was not recorded", "error", err)
	}
	plans := s.plans(clients)
	s.adoptClientSet(clients, s.retireUnplanned(plans))
	s.removeStopped(plans)
	err = s.startPlanned(ctx, clients, plans)
	s.updateMirrors(clients)
	if err != nil {
		s.setBlocker(health.PipelineBlockerOf(err))
		return
	}
	s.setBlocker(clients.blocker())
}

// adoptClientSet switches the supervisor, and the workers that keep running, to the client set. It
// logs the change, with the names of the workers that are being stopped because of it.
func (s *supervisor) adoptClientSet(clients *clientSet, retired []string) {
	previous := s.clientSet
	affected := cmp.Or(strings.Join(retired, ","), "none")
	s.clientSet = clients
	s.needsRegistration = s.needsRegistration || clients != previous
	switch {
	case previous == nil:
	case previous.cfg != clients.cfg:
		s.ChangeLog.Info("delivery continues with the changed settings",
			"version", clients.version, "was", previous.version, "affected", affected)
	case previous != clients:
		s.ChangeLog.Info("delivery continues with the changed password or token", "affected", affected)
	case len(retired) > 0:
		s.ChangeLog.Info("delivery continues from the rewound cursor", "affected", affected)
	}
	for _, w := range s.workers {
		if w.pipeline != nil && !w.retired {
			w.recorder.SetSettingsVersion(clients.version)
		}
	}
}

// startPlanned starts the planned workers that do not run yet and need not wait for an old worker to
// stop.
func (s *supervisor) startPlanned(ctx context.Context, clients *clientSet, plans []plan) error {
	startable := s.startablePlans(clients, plans)
	if len(startable) > 0 || s.needsRegistration || s.isForgettingDue() {
		if err := s.registerPipelines(ctx, clients); err != nil {
			return err
		}
		s.needsRegistration = false
	}
	if s.stopping.Load() || retry.IsClosed(s.term.Finish) || retry.IsClosed(ctx.Done()) {
		return nil
	}

	var errs []error
	for _, p := range startable {
		errs = append(errs, s.startWorker(ctx, clients, p))
	}
	s.publishWorkers(plans)
	return errors.Join(errs...)
}

// switchClientSet makes the client set for this version of the settings the current one, and returns
// it. An unchanged set is reused, also in later terms. But a new term recreates the clients of
// failing destinations. Their outage may have ended while another node led, and an old client would
// keep reporting the outage until it sends the next alert.
func (r *Runner) switchClientSet(version uint64, newTerm bool) (*clientSet, error) {
	old := r.currentClientSet()
	cfg, err := r.Settings.AtVersion(version)
	if err != nil {
		return nil, err
	}

	kept := old
	if newTerm && old != nil && slices.ContainsFunc(old.specs, (*pipelineSpec).isFailing) {
		kept = new(*old)
		kept.specs = slices.DeleteFunc(slices.Clone(old.specs), (*pipelineSpec).isFailing)
	} else if old != nil && old.version == version && old.cfg == cfg && !old.hasChangedSecret() {
		return old, nil
	}

	clients, err := newClientSet(r, version, cfg, kept)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	r.clientSet = clients
	r.mu.Unlock()
	if old != nil {
		old.close()
	}
	return clients, nil
}
