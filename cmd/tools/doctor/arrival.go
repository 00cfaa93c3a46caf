package doctor

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
	"scomconnector/publisher"
	"scomconnector/publisher/graze"
)

// ReadBackOptions configures reading a test event back from Moogsoft through Graze, its REST API.
// The event is posted to a LAM, which is Moogsoft's HTTP receiver.
type ReadBackOptions struct {
	Graze       graze.Config
	Destination string        // the destination whose LAMs feed that Moogsoft; may be empty
	Timeout     time.Duration // for the event to appear, and again for its clear; at most MaxReadBackTimeout
}

const (
	// MaxReadBackTimeout is short enough to fit twice into the time limit of a run.
	MaxReadBackTimeout = 90 * time.Second
	// clearTimeout limits posting the clear, which continues after Ctrl-C.
	clearTimeout = 15 * time.Second
	// partGraze names the part, or the step of a LAM, that checks Graze. Its failure does not
	// affect delivery.
	partGraze        = "graze"
	lamMappingRemedy = "correct the LAM's mapping, or use a LAM made from scom_rest_lam.conf"
)

// arrivalChecker reads test events back from Moogsoft. The checks of all LAMs share one.
type arrivalChecker struct {
	graze       *graze.Client // nil if the logon failed
	destination string        // only this destination's events are read back
	timeout     time.Duration
}

// openGraze logs on to Graze once, before anything is posted, so that a wrong password is not tried
// again for each LAM.
func (p *reportPart) openGraze(ctx context.Context) *arrivalChecker {
	p.reportProgress("log-on")
	start := time.Now()
	opt := p.run.opt.Moogsoft
	destination, client, err := p.run.cluster.NewGrazeClient(opt.Graze, opt.Destination)
	if err == nil {
		context.AfterFunc(ctx, client.Close)
		_, err = client.SearchAlerts(ctx, rand.Text())
	}
	if err != nil {
		p.add("log-on", evaluateGraze("", err))
		return &arrivalChecker{}
	}
	p.addTimed("log-on", passed("%s may read alerts", opt.Graze.User), start)
	return &arrivalChecker{graze: client, destination: destination.Name, timeout: opt.Timeout}
}

func evaluateGraze(prefix string, err error) finding {
	f := failed(prefix+err.Error(), "run it again, with the --moogsoft flags corrected if the message names one")
	if grazeErr, is := errors.AsType[*graze.Error](err); is {
		f.remedy = grazeErr.Remedy
	}
	return f
}

// traceableEvent returns a test event with the unique marker in every text from which a LAM's
// mapping may build a signature, so that it is never merged with a real alert.
//
// The moobot, Moogsoft's script that requests closes in SCOM, ignores the event because its agent
// is not "SCOM". If the LAM replaces the agent, external_id is still not a GUID, so a node rejects
// a close request for the event at once.
func (run *checkRun) traceableEvent(marker string, severity int) alert.Event {
	address := cmp.Or(run.cluster.ConnectorUrl, run.node.AdvertiseUrl)
	event := map[string]any{
		"agent":       "scomconnector",
		"manager":     "SCOM",
		"severity":    severity,
		"agent_time":  time.Now().Unix(),
		"description": testDescription(run.node.NodeID) + " " + marker,
		"custom_info": map[string]any{
			"test":          true,
			"MoogConnector": map[string]string{"ConnectorAddress": address, "Node": run.node.NodeID},
		},
	}
	for _, field := range []string{"signature", "external_id", "source", "source_id", "class", "type", "agent_location"} {
		event[field] = "test-" + marker + "-" + field
	}
	return alert.Event{Kind: alert.KindProbe, Body: mustJSON(event)}
}

// checkArrival posts one event to a LAM, reads it back, compares its fields, and clears it.
func (p *reportPart) checkArrival(ctx context.Context, lam *publisher.Destination, checker *arrivalChecker) {
	marker := strings.ToLower(rand.Text())
	start := time.Now()
	event := p.run.traceableEvent(marker, 1)
	posted := evaluateDelivery(lam.Publish(ctx, []alert.Event{event}, alert.PublishOptions{}))
	p.addTimed("event", posted, start)
	var stored *graze.Alert
	if posted.result == ResultOK {
		// A node fails over only when a LAM reports a failure. So no other LAM makes up for the
		// events that this one silently drops.
		p.redundancyGroup = ""
		stored = p.readBack(ctx, checker, marker, graze.FieldsOf(event.Body))
	} else {
		p.skip("the event was not accepted", "arrival")
	}

	// Always clear: an event whose response was lost, or that was not found, may still become an
	// alert.
	p.reportProgress("clear")
	clearCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), clearTimeout)
	defer cancel()
	cleared := evaluateDelivery(lam.Publish(clearCtx, []alert.Event{p.run.traceableEvent(marker, 0)},
		alert.PublishOptions{}))
	switch {
	case cleared.result != ResultOK && stored != nil:
		p.add("clear", failed(cleared.observed, fmt.Sprintf("close alert %d in Moogsoft by hand", stored.ID)))
	case cleared.result != ResultOK:
		p.add("clear", notTried("the LAM did not accept it: if Moogsoft shows an alert with %s, close it by hand", marker))
	case stored == nil || ctx.Err() != nil:
		p.add("clear", notTried("the event was posted, but not read back"))
	default:
		p.add("clear", checker.awaitClear(ctx, stored.ID))
	}
	p.add("size", notTried("--probe-lam without --moogsoft tests MaxPayloadSizeInMB"))
}

// readBack waits for the event's alert in Moogsoft, and compares it with the event. It returns nil
// if no alert was found.
func (p *reportPart) readBack(
	ctx context.Context, checker *arrivalChecker, marker string, sent graze.Fields,
) *graze.Alert {
	p.reportProgress("arrival in Moogsoft")
	start := time.Now()
	var found []graze.Alert
	arrived, err := checker.await(ctx, func() (done bool, err error) {
		found, err = checker.graze.SearchAlerts(ctx, marker)
		return len(found) > 0, err
	})
	switch {
	case err != nil:
		p.add(partGraze, evaluateGraze("it is unknown whether the event arrived: ", err))
	case !arrived:
		p.add("arrival", failed("the LAM accepted the event and dropped it: Moogsoft has no alert of it after "+
			human.Duration(checker.timeout),
			"read the LAM's log, and "+lamMappingRemedy+"; if Moogsoft is only slow, raise --moogsoft-wait"))
	default:
		p.addTimed("arrival", passed("Moogsoft has the event as alert %d", found[0].ID), start)
		for _, f := range evaluateFields(marker, sent, found[0].Fields, checker.graze.Redact) {
			p.add("fields", f)
		}
		return &found[0]
	}
	return nil
}

func (a *arrivalChecker) awaitClear(ctx context.Context, id int64) finding {
	cleared, err := a.await(ctx, func() (bool, error) {
		stored, err := a.graze.Alert(ctx, id)
		return err == nil && !stored.Active(), err
	})
	switch {
	case err != nil:
		return evaluateGraze(fmt.Sprintf("it is unknown whether alert %d was cleared: ", id), err)
	case !cleared:
		return failed(
			fmt.Sprintf("severity 0 does not clear alert %d, so alerts that SCOM closes would stay open in Moogsoft", id),
			"close that alert by hand, and "+lamMappingRemedy)
	}
	return passed("alert %d is cleared", id)
}

// await calls check, with growing pauses, until check returns true or the timeout has passed.
// Errors from check are ignored except in the last call.
func (a *arrivalChecker) await(ctx context.Context, check func() (bool, error)) (bool, error) {
	deadline := time.Now().Add(a.timeout)
	for pause := 250 * time.Millisecond; retry.Sleep(ctx, min(pause, time.Until(deadline))); pause *= 2 {
		isLast := !time.Now().Before(deadline)
		if done, err := check(); done || isLast {
			return done, err
		}
	}
	return false, errors.New("doctor was interrupted")
}

// evaluateFields compares the test event with its alert. A difference is a failure if it would
// merge all alerts, prevent closing them in SCOM, or change their severity. Any other difference is
// a warning.
func evaluateFields(marker string, sent, stored graze.Fields, redact func(string) string) []finding {
	var findings []finding
	for _, field := range append(graze.EventFields(), graze.CallbackField) {
		actual := stored[field]
		if actual == sent[field] {
			continue
		}

		result := ResultWarning
		effect := "the LAM changes this field, which simulate --moogsoft cannot foresee"
		switch {
		case field == "signature" && !strings.Contains(actual, marker):
			result = ResultFail
			effect = "it contains no part of the event, so all alerts may be merged into one"
		case field == "signature" && !strings.Contains(actual, sent["signature"]) &&
			!strings.Contains(actual, sent["external_id"]):
			effect = "it does not have the alert's id, so similar alerts are merged and cleared together"
		case field == "agent" && actual == "SCOM":
			effect = "the connector's own alarms look like alerts of SCOM"
		case field == "agent" || field == "external_id" || field == graze.CallbackField:
			result = ResultFail
			effect = "the moobot needs it to close an alert in SCOM"
		case field == "severity":
			result = ResultFail
			effect = "the LAM must keep Moogsoft's numbers"
		}
		findings = append(findings, finding{
			result:   result,
			observed: fmt.Sprintf("%s was sent as %q and is stored as %q: %s", field, sent[field], redact(actual), effect),
			remedy:   lamMappingRemedy,
		})
	}
	if len(findings) == 0 {
		return []finding{passed("all are stored as they were sent")}
	}
	return findings
}
