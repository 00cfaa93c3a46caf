package trace

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/daemon/trace/history"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
)

// member is one node of a pair, with a Recorder that runs in a bubble.
type member struct {
	*Tracer
	live  *state.State
	other *member // nil: out of contact
	space string  // why its disk is nearly full
}

func (m *member) View() cluster.View {
	v := cluster.View{State: m.live}
	for id, role := range map[string]cluster.Role{"primary": cluster.Primary, "secondary": cluster.Secondary} {
		v.Members = append(v.Members, cluster.MemberView{Member: cluster.Member{NodeID: id, Role: role}, LastContact: time.Now(), SpaceWarning: m.space})
	}
	return v
}

func (m *member) Request(ctx context.Context, _ string, request []byte) ([]byte, error) {
	if m.other == nil {
		return nil, errors.New("out of contact")
	}
	return m.other.Peers.Handle(ctx, m.Node.NodeID, request)
}

func (*member) AcquirePipelines() ([]*pipeline.Pipeline, func()) { return nil, func() {} }
func (*member) AlertSource() (mirror.Source, error)              { return nil, errors.New("nothing runs") }
func (*member) SCOMClient() (*scom.Client, error)                { return nil, errors.New("nothing runs") }

func newMember(t *testing.T, id string) *member {
	m := &member{live: state.New()}
	node := &settings.Node{NodeID: id, Role: cluster.Primary, RecordDays: 1, RecordMB: 16}
	r := New(Config{Node: node, Dir: t.TempDir(), Cluster: m, Peers: rpc.New(m, id, "test"), Log: hclog.NewNullLogger()})
	inUse := settings.NewCurrent(m.live, "", func(*settings.Cluster) {})
	m.Tracer = NewTracer(r, inUse, mute.NewStore(m.live, inUse), m, func() v1.Status { return v1.Status{} })
	return m
}

// run runs the member until stop is called, which waits until all is written.
func (m *member) run(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { m.Run(ctx) })
	return func() { cancel(); running.Wait() }
}

// deliver notes that a destination has accepted an alert of sql07, which SCOM changed so long ago.
func deliver(notes *PipelineRecorder, id byte, ago time.Duration) {
	now := time.Now()
	notes.Record().AddChange(alert.Change{
		Version: alert.Version{ID: alert.ID{id}, LastModified: alert.MillisOf(now.Add(-ago))}, Facts: alert.Facts{Host: "sql07", Name: "Disk is full"},
		Outcome: alert.OutcomeDelivered, At: alert.MillisOf(now), Endpoint: "lam1", Delay: ago,
	})
}

var usual = settings.Destination{Name: "default", Stream: settings.StreamAlerts}

func TestAnAlertIsTracedOnTheNodeThatDidNotDeliverIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		primary, secondary := newMember(t, "primary"), newMember(t, "secondary")
		primary.other, secondary.other = secondary, primary
		defer primary.run(t)()
		defer secondary.run(t)()
		deliver(primary.ForPipeline(usual, 1), 1, 0)
		got, err := secondary.Trace(t.Context(), v1.TraceQuery{Text: "sql07"})
		if err != nil || len(got.Alerts) != 1 || got.Alerts[0].Alert != (alert.ID{1}).String() || got.Alerts[0].Delivered == (v1.TracedVersion{}) {
			t.Errorf("got %+v, %v, want the alert as delivered", got, err)
		}
	})
}

// A new destination gets all open alerts, however old. Only a change after its beginning can be late.
func TestWhatANewDestinationGetsFirstIsNotLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember(t, "primary")
		stop := m.run(t)
		m.history.Observe(time.Now(), history.Sample{Level: history.OK})
		<-time.After(2 * time.Hour)
		notes := m.ForPipeline(usual, 1)
		<-time.After(20 * time.Minute)
		deliver(notes, 1, time.Hour)
		deliver(notes, 2, 10*time.Minute)
		m.history.Observe(time.Now(), history.Sample{Level: history.OK})
		stop()
		late := 0
		for _, minute := range m.history.Minutes(time.Now().Add(-3*time.Hour), time.Now().Add(time.Minute)) {
			late += minute.Late
		}
		if late != 1 {
			t.Errorf("got %d late deliveries, want 1", late)
		}
	})
}

// A disk that is nearly full is the cluster's, which says so.
func TestTheRecordLeavesTheLastRoomToTheCluster(t *testing.T) {
	m := newMember(t, "primary")
	if got := m.diskSpaceWarning(); got != "" {
		t.Errorf("with room: %q", got)
	}
	if m.space = "the disk has only 60 MB left"; m.diskSpaceWarning() == "" {
		t.Error("it is not noticed")
	}
}
