package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
	"scomconnector/poller/source/computers"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// clientSet holds the clients for SCOM and the destinations that one version of the settings
// describes. It is kept when this node leads again in a later term, so that its sessions stay open
// and it still pauses after a rejected logon. It holds no delivery progress.
type clientSet struct {
	version      uint64
	cfg          *settings.Cluster
	scom         *scom.Client
	scomRefs     *refCount   // counts the client sets and workers that use the SCOM client
	scomConfig   scom.Config // the configuration of the SCOM client, without consoles (SCOM servers) whose secrets are unreadable
	consoleFault error       // why the secrets of some consoles are unreadable; nil if all are readable
	specs        []*pipelineSpec

	computers *computers.Lists // SCOM's lists of computers, read through the SCOM client
}

// pipelineSpec holds the configuration of one pipeline, and the client for its destination.
type pipelineSpec struct {
	name           string // the pipeline's name
	destination    settings.Destination
	receiver       string           // the destination's ReceiverChecksums when its secrets were read
	readableConfig publisher.Config // from the settings, without endpoints whose secrets are unreadable
	destClient     *publisher.Destination
	openedConfig   publisher.Config // the configuration that destClient was created with: readableConfig, or a stand-in if isUnusable
	destRefs       *refCount        // counts the client sets and workers that use destClient
	pollerConfig   pipeline.Config
	fault          error // why this node cannot use some or all of the endpoints; nil if it can use all
	isUnusable     bool  // this node can use none of the endpoints
}

// newClientSet reads the secrets and certificates, but opens no connection. It reuses each client of
// the previous set whose settings have not changed, so that the workers which use the client keep
// running. A new client would also have to log on again, and would forget its pause after a rejected
// logon.
func newClientSet(r *Runner, version uint64, cfg *settings.Cluster, previous *clientSet) (*clientSet, error) {
	clients := &clientSet{version: version, cfg: cfg}
	if err := clients.openScom(r, previous); err != nil {
		return nil, err
	}
	for _, d := range cfg.Pipelines() {
		spec, err := newPipelineSpec(r, cfg, d, previous)
		if err != nil {
			clients.close()
			return nil, err
		}
		clients.specs = append(clients.specs, spec)
	}
	if !slices.ContainsFunc(clients.specs, func(spec *pipelineSpec) bool { return !spec.isUnusable }) &&
		len(clients.specs) > 0 {
		clients.close()
		return nil, clients.specs[0].fault
	}
	return clients, nil
}

// openScom creates the SCOM client, or reuses the previous one if its configuration is the same.
func (c *clientSet) openScom(r *Runner, previous *clientSet) (err error) {
	c.scomConfig, c.consoleFault = c.cfg.ReadableScomConfig()
	// If the settings are the same and a secret has merely become unreadable, keep the old client.
	if c.consoleFault != nil && previous != nil && previous.cfg == c.cfg {
		c.scomConfig = previous.scomConfig
		c.consoleFault = previous.consoleFault
	}
	if c.consoleFault != nil && len(c.scomConfig.Consoles) == 0 {
		return c.consoleFault
	}
	if previous != nil && reflect.DeepEqual(c.scomConfig, previous.scomConfig) {
		c.scom = previous.scom
		c.scomRefs = previous.scomRefs.acquire()
		c.computers = previous.computers
		return nil
	}

	consoles := c.scomConfig
	consoles.Dial = r.Dial
	consoles.DialSDK = r.DialSDK
	consoles.OpenAlerts = r.openAlerts
	consoles.Admissions = r.admittedConsoles
	consoles.Lockout = r.Lockout
	consoles.LookUpHost = r.LookUp
	c.scom, err = scom.New(consoles, r.Log.Named("scom"))
	if err != nil {
		return err
	}
	if previous != nil && previous.scom != nil {
		c.scom.RetryChangedLogOns(previous.scom)
	}

	client := c.scom
	lists := computers.New(c.scom, r.Log.Named("scom"))
	c.computers = lists
	c.scomRefs = newRefCount(func() {
		lists.Close()
		client.Close()
	})
	return nil
}

// close releases the set's clients. A client stays open while another set or a worker uses it.
func (c *clientSet) close() {
	c.scomRefs.release()
	for _, spec := range c.specs {
		spec.destRefs.release()
	}
}

// specOf returns the spec of a pipeline, or nil if there is none. It may be called on a nil set.
func (c *clientSet) specOf(pipeline string) *pipelineSpec {
	if c == nil {
		return nil
	}
	spec, _ := lists.Find(c.specs, func(spec *pipelineSpec) bool { return spec.name == pipeline })
	return spec
}

// hasChangedSecret reports whether a secret has changed since the set was created. While one secret
// of a destination cannot be read, all secrets of that destination count as unchanged. The same
// holds for the secrets of SCOM's consoles, taken together.
func (c *clientSet) hasChangedSecret() bool {
	consoles, err := c.cfg.ScomConfig()
	if err == nil && !reflect.DeepEqual(consoles, c.scomConfig) {
		return true
	}
	for i, d := range c.cfg.Pipelines() {
		if destConfig, err := c.cfg.PublisherConfig(d); err == nil &&
			!reflect.DeepEqual(destConfig, c.specs[i].readableConfig) {
			return true
		}
	}
	return false
}

// newPipelineSpec creates the spec for a destination. If this node cannot use the destination, the
// reason is stored in the spec's field fault. It is not returned as an error, because the other
// destinations must keep running.
func newPipelineSpec(r *Runner, cfg *settings.Cluster, d settings.Destination, previous *clientSet) (*pipelineSpec, error) {
	spec := &pipelineSpec{name: d.Pipeline(), destination: d, receiver: d.ReceiverChecksums()}
	old := previous.specOf(d.Pipeline())
	spec.readableConfig, spec.fault = cfg.ReadablePublisherConfig(d)
	// If the settings are the same and a secret has merely become unreadable, keep the old spec.
	if spec.fault != nil && old != nil && previous.cfg == cfg {
		old.destRefs.acquire()
		return old, nil
	}

	if len(spec.readableConfig.Endpoints) > 0 {
		if err := spec.openDestination(r, spec.readableConfig, old); err != nil {
			spec.fault = err
		}
	}
	if spec.destClient == nil {
		spec.isUnusable = true
		if err := spec.openDestination(r, unusableConfig(d, spec.fault), old); err != nil {
			return nil, fmt.Errorf("destination %s: %w", d.Name, err)
		}
	}

	spec.pollerConfig = PipelineConfig(cfg, d, spec.destClient.Capacity())
	// With a rate limit, a batch must fit into one request, or into those that are sent at once. Its
	// delivery is then committed before the pipeline waits for the rate limit again.
	if spec.destClient.OneEventPerRequest() {
		spec.pollerConfig.MaxBatchEvents = min(spec.pollerConfig.MaxBatchEvents, publisher.MaxInFlight)
	} else if spec.destClient.Pace() != nil {
		spec.pollerConfig.MaxBatchEvents = min(spec.pollerConfig.MaxBatchEvents, spec.destClient.MaxEvents())
	}
	return spec, nil
}

// isFailing reports whether the destination's endpoint in use is failing.
func (s *pipelineSpec) isFailing() bool {
	return slices.ContainsFunc(s.destClient.Status(), func(e publisher.EndpointStatus) bool {
		return e.InUse && e.State == "failing"
	})
}

// openDestination creates the destination's client. If the previous spec, old, has a client with the
// same configuration, that client is reused. old may be nil.
func (s *pipelineSpec) openDestination(r *Runner, cfg publisher.Config, old *pipelineSpec) (err error) {
	s.openedConfig = cfg
	if old != nil && reflect.DeepEqual(cfg, old.openedConfig) {
		s.destClient = old.destClient
		s.destRefs = old.destRefs.acquire()
		return nil
	}
	if old != nil {
		// Allow a retry even if the account is paused after rejected logons. The server may have
		// rejected another secret than the password, such as a token, which may be corrected now.
		r.Lockout.AllowRetry(cfg.Name, false)
	}
	cfg.Dial = r.Dial
	cfg.Paces = &r.sendLimiters
	cfg.Lockout = r.Lockout
	cfg.TendsRecipients = true
	s.destClient, err = publisher.New(cfg, r.Log, r.PublisherMetrics)
	if err != nil {
		return err
	}
	s.destRefs = newRefCount(s.destClient.Close)
	return nil
}

// PipelineConfig translates the settings into the configuration of d's pipeline.
func PipelineConfig(cfg *settings.Cluster, d settings.Destination, batchBytes int) pipeline.Config {
	c := pipeline.Defaults()
	c.Name = d.Pipeline()
	c.Cycle = cfg.AlertPollCycleTime
	c.MinCycle = cfg.MinPollCycleTime
	c.Overlap = cfg.OverlapSeconds
	c.SettleDelay = cfg.SettleSeconds
	c.InitialLookback = cfg.InitialLookback
	c.MaxBatchEvents = cfg.MaxBatchEvents
	c.MaxBatchBytes = batchBytes
	c.ReconcileInterval = cfg.ReconcileMinutes
	c.LowerBackoff = cfg.LowerTimeoutBound
	c.UpperBackoff = cfg.UpperTimeoutBound
	c.AmountOfTimeouts = cfg.AmountOfTimeouts
	c.OutageAlertAfter = cfg.OutageAlertAfter

	c.NoSelfEvents = !d.AcceptsSelfEvents()
	c.LifeCycle = d.LifeCycle()
	c.NoSharedAlarms = !d.GetsAlarms()
	c.DestinationLabel = "Moogsoft"
	if d.Type != settings.TypeLAM {
		c.Receiver = d.Name
		c.DestinationLabel = "destination " + d.Name
	}
	if d.GetsHeartbeats() {
		c.HeartbeatInterval = cfg.HeartbeatSeconds
	}

	applySendPolicy(&c, cfg.SendPolicy(d), d.Stream)
	c.Selective = d.SelectionText() != ""
	c.IsCatchAll = d.IsCatchAll()
	for _, selection := range append([]settings.Destination{d}, d.Unless...) {
		uses := normalise.UsedNames(selection.CombinedFilter())
		c.HasGroups = c.HasGroups || len(selection.Groups) > 0
		c.UsesMaintenance = c.UsesMaintenance || slices.Contains(uses, "inMaintenance")
		c.UsesHost = c.UsesHost || len(selection.Computers) > 0 || slices.Contains(uses, "host")
	}
	if d.Stream == settings.StreamEvents {
		adaptToEvents(&c, cfg, d)
	}
	return c
}

// encoderConfig returns the EventConfig of a pipeline, in which an event must fit into one batch.
func (c *clientSet) encoderConfig(r *Runner, group string, spec *pipelineSpec) normalise.Config {
	// One byte of the batch is reserved for the comma after the event.
	return EventConfig(r.Node, c.cfg, group, spec.destination, spec.pollerConfig.MaxBatchBytes-1)
}

// EventConfig returns the configuration with which a node creates the events of a destination.
func EventConfig(node *settings.Node, cfg *settings.Cluster, group string, d settings.Destination, maxBytes int) normalise.Config {
	return normalise.Config{
		ManagementGroup:  group,
		Cluster:          cfg.ClusterName(group, node.Primary()),
		ConnectorAddress: cmp.Or(cfg.ConnectorUrl, node.AdvertiseUrl),
		Node:             node.NodeID,
		SeverityMap:      cfg.SeverityMap,
		WebConsole:       cfg.WebConsoleLink(),
		ForSCOMEvents:    d.Stream == settings.StreamEvents,
		Filter:           d.Filter,
		Mapping:          d.Mapping,
		Computers:        d.Computers,
		Unless:           d.TeamSelections(),
		Shape:            d.Shape(),
		GlobalFilter:     d.GlobalFilter,
		Closes:           d.Closing(),
		EndsAtResolved:   d.LifeCycle().IsEndState(alert.StateResolved),
		MaxEventBytes:    maxBytes,
	}
}

// agreeOnManagementGroup commits the name of the management group (the SCOM installation) to the
// replicated state, if necessary. The name comes from the settings, or from a
// single query to SCOM. It never changes by itself, because it is part of the key of every alert at
// the destinations.
func (c *clientSet) agreeOnManagementGroup(
	ctx context.Context, propose func(context.Context, state.Op) (state.Result, error), st *state.State,
) error {
	known := st.ManagementGroup()
	want := c.cfg.ManagementGroup
	if want != "" {
		c.scom.ExpectGroup(want)
	} else {
		if known != "" {
			bindToManagementGroup(c.scom, c.cfg, known)
			return nil
		}
		name, err := c.scom.ManagementGroup(ctx)
		if err != nil {
			return err
		}
		want = cmp.Or(name, c.cfg.FallbackManagementGroup())
	}
	if want == known {
		return nil
	}

	res, err := propose(ctx, state.SetManagementGroup{Name: want, Force: c.cfg.ManagementGroup != ""})
	if err = errors.Join(err, res.Err); err != nil {
		return fmt.Errorf("agree on the management group %q: %w", want, err)
	}
	if c.cfg.ManagementGroup == "" {
		bindToManagementGroup(c.scom, c.cfg, want)
	}
	return nil
}

// bindToManagementGroup makes the client reject consoles (SCOM servers) of other management groups.
//
// If no console could report the management group's name, the parameter group holds a host name as a
// substitute. The client is then bound to that host. Binding it to the substitute name would reject
// a console that starts to report the real name after an update of SCOM. A name with a dot is always
// a host name.
func bindToManagementGroup(client *scom.Client, cfg *settings.Cluster, group string) {
	isHost := strings.Contains(group, ".")
	for _, s := range cfg.ScomServers {
		host, _, _ := strings.Cut(s.Name, ":")
		isHost = isHost || strings.EqualFold(group, host)
	}
	if isHost {
		client.BindHost(group)
	} else {
		client.BindGroup(group)
	}
}
