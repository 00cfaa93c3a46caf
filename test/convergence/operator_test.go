package convergence

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

// request is a close request that a node has accepted.
type request struct {
	alert     *alert
	at        time.Time
	after     int  // how many versions the alert had when it was made
	unseen    bool // no receiver had been sent an open version since its last close
	destroyed bool // all data folders were lost or restored since
}

func (s *site) request(a *alert) {
	detail := pick(s, "Closed", "Closed", "Closed", "Acknowledged", "Resolved")
	if verb, hasButton := buttons[detail]; hasButton && len(a.versions)%3 == 0 {
		s.press(a, verb)
		return
	}
	s.post(a, detail)
}

var buttons = map[string]string{"Closed": "close", "Acknowledged": "acknowledge"}

// press does what a button on the alert's page does. Whatever comes of it, the receivers must follow SCOM.
func (s *site) press(a *alert, verb string) {
	if verb == "close" {
		a.closesPosted = append(a.closesPosted, time.Now())
	}
	n := pick(s, s.nodes...)
	s.note(a.name, "%s on the alert's page at %s", verb, n.id)
	s.commands.Go(func() {
		if resp, err := n.api.HTTP.Post("http://"+n.host+":8085/api/v1/alerts/"+a.id+"/"+verb, "", nil); err == nil {
			resp.Body.Close()
		}
	})
}

// post calls /event_post/, as a moobot or a runbook does.
func (s *site) post(a *alert, detail string) {
	s.observe(a)
	n, after := pick(s, s.nodes...), len(a.versions)
	seen := slices.ContainsFunc(s.versions[0].destinations, func(d destination) bool {
		open, received := d.state(d.key(a))
		if !open || len(received) == 0 {
			return false
		}
		later := a.versions[a.index(received[len(received)-1].modified)+1:]
		return !slices.ContainsFunc(later, func(v version) bool { return v.ResolutionState == scomtest.Closed })
	})
	posted := time.Now()
	body := fmt.Sprintf(`{"id": %q, "detail": %q}`, a.id, detail)
	resp, err := n.api.HTTP.Post("http://"+n.host+":8085/event_post/", "application/json", strings.NewReader(body))
	if detail == "Closed" {
		a.closesPosted = append(a.closesPosted, time.Now())
	}
	if err != nil {
		return
	}
	resp.Body.Close()
	s.note(a.name, "%s answers %d to the request %s", n.id, resp.StatusCode, detail)
	if resp.StatusCode < http.StatusMultipleChoices && detail == "Closed" {
		s.requests = append(s.requests, request{alert: a, at: posted, after: after, unseen: !seen})
	}
}

// precedesReopening reports whether r counts as made before the alert was reopened: no receiver had it open, and the console still showed
// it closed. The receivers are then sent the reopening.
func (s *site) precedesReopening(r request) bool {
	versions := r.alert.versions[:r.after]
	for i := len(versions) - 1; i > 0 && r.unseen; i-- {
		if versions[i-1].ResolutionState == scomtest.Closed {
			return s.shownFrom(versions[i]).After(versions[len(versions)-1].at)
		}
	}
	return false
}

// command runs through a random node while the history goes on. It may fail: that node may be down.
func (s *site) command(alert, text string, do func(context.Context, *client.Client) error) {
	n := pick(s, s.nodes...)
	s.note(alert, "operator: %s", text)
	s.commands.Go(func() {
		if err := do(context.Background(), n.api); err != nil {
			s.note(alert, "operator: %s failed: %.150s", text, err)
		}
	})
}

// settingsAt asks a node for a version of the settings; 0 is the one in use. The number is 0 if there is no answer.
func (s *site) settingsAt(n *node, version uint64) (config, uint64) {
	shown, err := n.api.Settings(s.t.Context(), version)
	if err != nil {
		return config{}, 0
	}
	i := slices.IndexFunc(s.versions, func(c config) bool { return strings.Contains(shown.Text, c.label()) })
	return s.versions[i], shown.Version
}

// apply makes an action that changes one destination in the settings.
func apply(change func(*site, *destination)) func(*site) {
	return func(s *site) {
		n := pick(s, s.nodes...)
		c, inUse := s.settingsAt(n, 0)
		if inUse == 0 {
			return
		}
		c.destinations = slices.Clone(c.destinations)
		change(s, &c.destinations[s.rand.IntN(len(c.destinations))])
		if len(c.active()) > 0 {
			s.putSettings(n, "apply", c, inUse)
		}
	}
}

func (s *site) rename(d *destination) {
	if !d.removed {
		d.previousName, d.name = d.name, fmt.Sprintf("%s-v%d", d.host, len(s.versions)+1)
		if len(s.versions)%2 == 0 { // the receiver identifies it
			d.previousName = ""
		}
	}
}

func (s *site) rollBack() {
	n := pick(s, s.nodes...)
	if _, inUse := s.settingsAt(n, 0); inUse > 1 {
		if c, version := s.settingsAt(n, pick(s, inUse-1, 1+s.rand.Uint64N(inUse-1))); version != 0 {
			s.putSettings(n, "rollback", c, inUse)
		}
	}
}

func (s *site) putSettings(n *node, verb string, c config, inUse uint64) {
	s.versions = append(s.versions, c)
	for _, d := range c.destinations {
		if d.removed || d.hasSlowRequest() { // a pipeline that restarts waits for that request, so as not to repeat it
			d.excuse()
		}
	}
	_, err := n.api.ApplySettings(s.t.Context(), c.text(), inUse, 0)
	if refusal, is := errors.AsType[*client.Error](err); is && refusal.Code == http.StatusForbidden && n.id == "witness" {
		s.note("", "operator: the witness refuses, and names the Primary")
		_, err = s.nodes[0].api.ApplySettings(s.t.Context(), c.text(), inUse, 0)
	}
	s.applied = s.split.after(time.Now()) // the other node of a pair gets them with the merge
	s.restarts = append(s.restarts, span{time.Now(), s.applied.Add(moment)})
	s.note("", "operator: config %s (error: %v): %s", verb, err, c)
}

// someDestination is one of those in the operator's newest settings.
func (s *site) someDestination() destination {
	return pick(s, s.versions[len(s.versions)-1].active()...)
}

func (s *site) rewind() {
	d := s.someDestination()
	d.excuse()
	s.rewound = time.Now()
	s.restarts.add(moment)
	order := v1.RewindOrder{Pipeline: d.pipeline(), To: s.scom.Now().Add(-pick(s, time.Minute, 5*time.Minute, 6*time.Hour))}
	s.command("", fmt.Sprintf("cursors rewind %s to %s", order.Pipeline, clock(order.To)), func(ctx context.Context, api *client.Client) error {
		_, err := api.Rewind(ctx, order)
		return err
	})
}

func (s *site) send(a *alert) {
	d := s.someDestination()
	a.ordered[d.receiver] = true
	s.command(a.name, "send to "+d.name, func(ctx context.Context, api *client.Client) error {
		_, err := api.Send(ctx, v1.SendOrder{Alert: a.id, Destination: d.name})
		return err
	})
}

func (s *site) retryParked() {
	s.command("", "parked retry", func(ctx context.Context, api *client.Client) error {
		entries, err := api.Parked(ctx)
		for _, e := range entries {
			result, err := api.RetryParked(ctx, e.Pipeline, e.Key)
			s.note(e.Name, "operator: parked retry of %s at %s: %q (error: %.150v)", e.Alert, e.Pipeline, result.Status, err)
		}
		return err
	})
}

func (s *site) maintain() {
	if len(s.nodes) == 1 {
		return
	}
	n := pick(s, s.nodes[:2]...)
	s.maintenance(n.id, "enter")
	s.after(s.between(10*time.Second, time.Minute), func() { s.maintenance(n.id, "leave") })
}

func (s *site) maintenance(node, action string) {
	s.command("", "maintenance "+action+" "+node, func(ctx context.Context, api *client.Client) error {
		_, err := api.Maintain(ctx, v1.MaintenanceOrder{Node: node, Action: action})
		return err
	})
}

// takeOver is the operator's answer to a cluster without a leader. As the pages advise, it tries each node without force first.
func (s *site) takeOver() {
	for _, force := range []bool{false, true} {
		for _, n := range s.nodes {
			if _, err := n.api.TakeOver(s.t.Context(), v1.TakeoverOrder{Force: force}); err == nil {
				s.note("", "operator: takeover on %s (force: %t)", n.id, force)
				return
			}
		}
	}
}
