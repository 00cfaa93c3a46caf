package delivery

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/kit/lists"
	"scomconnector/poller/mirror"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
	"scomconnector/poller/source"
)

// mirrorKey is equal for the pipelines that read the same rows from SCOM, and so follow one mirror.
type mirrorKey struct {
	scom            *scom.Client
	managementGroup string // from the settings
	cfg             mirror.Config
	groups          string // the SCOM groups, quoted and sorted
	// catchAll is set if the rows need Alert.Groups, for which no other pipeline must wait.
	catchAll *pipelineEncoder
}

// runningMirror is a mirror with what it has borrowed.
type runningMirror struct {
	*mirror.Mirror
	source   *managementGroupSource
	scomRefs *refCount
}

// keyOf returns the key of the mirror for a pipeline's settings and SCOM groups.
func (s *supervisor) keyOf(clients *clientSet, cfg pipeline.Config, groups []string) mirrorKey {
	key := mirrorKey{scom: clients.scom, managementGroup: clients.cfg.ManagementGroup, cfg: cfg.MirrorConfig()}
	if len(groups) > 0 {
		key.groups = fmt.Sprintf("%q", slices.Sorted(slices.Values(groups)))
	}
	if s.StoreBytes != 0 {
		key.cfg.StoreBytes = min(key.cfg.StoreBytes, s.StoreBytes)
	}
	return key
}

// mirrorFor returns the mirror that the worker's pipeline follows, and stores its key in the worker.
func (s *supervisor) mirrorFor(clients *clientSet, w *worker) *runningMirror {
	d := w.spec.destination
	w.mirrorKey = s.keyOf(clients, w.spec.pollerConfig, d.Groups)
	if len(d.GroupsOfTeams()) > 0 && !w.spec.isEventStream() {
		w.mirrorKey.catchAll = w.encoder
	}
	if m := s.mirrors[w.mirrorKey]; m != nil {
		return m
	}

	if w.spec.isEventStream() {
		return s.addMirror(clients, w.mirrorKey, source.LimitToGroups(eventSource{clients.scom}, d.Groups, nil))
	}
	alerts := source.LimitToGroups(clients.alertSource(), d.Groups, &source.DeadServers{Lists: clients.computers})
	return s.addMirror(clients, w.mirrorKey, clients.withGroupsOfTeams(alerts, s.state, w.spec, w.encoder))
}

func (c *clientSet) alertSource() mirror.Source {
	return source.Hosts{Source: c.scom, Lists: c.computers}
}

// addMirror creates a mirror of inner, which updateMirrors starts.
func (s *supervisor) addMirror(clients *clientSet, key mirrorKey, inner mirror.Source) *runningMirror {
	stream := pipeline.StreamAlerts
	onResponse := func() { s.writer.Load().Wake() }
	if key.cfg.Window.Events {
		stream = pipeline.StreamEvents
		onResponse = func() {}
	}
	log := s.Log.Named("read").With("of", strings.TrimSpace(stream+" "+key.groups))

	m := &runningMirror{scomRefs: clients.scomRefs.acquire()}
	m.source = &managementGroupSource{
		Source:     inner,
		agree:      func(ctx context.Context) error { return clients.agreeOnManagementGroup(ctx, s.term.Propose, s.state) },
		log:        log,
		onResponse: onResponse,
	}
	m.Mirror = mirror.New(key.cfg, mirror.Deps{
		Source: m.source,
		Budget: &s.budget,
		Log:    log,
		Rand:   rand.Float64,
		OnQuery: func(ctx context.Context, err error, took time.Duration) {
			s.pollerMetrics.ObserveQuery(ctx, stream, err, took)
		},
	})
	s.mirrors[key] = m
	return m
}

// updateMirrors starts the mirrors that are needed, and closes the others. The mirror of all alerts runs even
// if no pipeline follows it, and so keeps its Store while pipelines are replaced. clients is nil if no worker
// is to run.
func (s *supervisor) updateMirrors(clients *clientSet) {
	needed := map[mirrorKey]bool{}
	for _, w := range s.workers {
		if w.pipeline != nil && !w.retired {
			needed[w.mirrorKey] = true
		}
	}
	var allAlerts *mirror.Mirror
	if key, isPolled := s.keyOfAllAlerts(clients); isPolled {
		needed[key] = true
		if s.mirrors[key] == nil {
			s.addMirror(clients, key, clients.alertSource())
		}
		allAlerts = s.mirrors[key].Mirror
	}
	s.allAlerts.Store(allAlerts)

	maps.DeleteFunc(s.mirrors, func(key mirrorKey, m *runningMirror) bool {
		if needed[key] {
			m.Start()
			return false
		}
		s.goroutines.Go(func() {
			m.Close()
			m.scomRefs.release()
		})
		return true
	})
}

// keyOfAllAlerts returns the key of the mirror that is not limited to SCOM groups, if any alerts are polled.
func (s *supervisor) keyOfAllAlerts(clients *clientSet) (_ mirrorKey, isPolled bool) {
	if clients == nil {
		return mirrorKey{}, false
	}
	spec, found := lists.Find(clients.specs, func(spec *pipelineSpec) bool { return !spec.isEventStream() && spec.isPolled(clients.cfg) })
	if !found {
		return mirrorKey{}, false
	}
	cfg := spec.pollerConfig
	cfg.HasGroups = false
	return s.keyOf(clients, cfg, nil), true
}
