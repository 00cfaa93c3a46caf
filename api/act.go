package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"scomconnector/api/page"
	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// act is something that an operator can do from a page of its own. The page says what will happen and has a form, which is under the
// same rules as any other write. Showing the page changes nothing.
type act struct {
	title string
	names []string // the target: fields of the address and of the form
	// ask is a field that must be known before the page can say what will happen; nil: none. It is one of names.
	ask func(s *server, f fields, zone *time.Location) page.Choice
	// outlook is what would happen, a sentence each; an error says why it cannot be done.
	outlook func(s *server, now v1.Status, f fields) ([]string, error)
	// details are shown above the outlook of a mute; nil: none. They may take some seconds.
	details func(s *server, r *http.Request, now v1.Status, f fields) (*page.MuteForm, error)
	// detailFields are the form's fields that details show. Unlike names, the reader may change them.
	detailFields []string
	// choices are further fields of the form; nil: none.
	choices func(now v1.Status, f fields) []page.Choice
	button  string
	limit   time.Duration // how long it may take; 0: as long as any write
	// do carries it out and returns what has happened and what to look at next.
	do func(s *server, ctx context.Context, by string, f fields) (page.Outcome, error)
	// write takes the place of do if the audit log needs more than the target.
	write func(s *server, r *http.Request, by string, f fields) (done, page.Outcome, error)
}

// fields are the fields of a form or of an address.
type fields map[string]string

// acts by the name in their address.
var acts = map[string]act{
	"send":     sendAct,
	"mute":     muteAct,
	"new-mute": newMuteAct,
	"end-mute": endMuteAct,
	"transfer": {
		title: "Planned failover", button: "Fail over now", outlook: handingOver, choices: whoMayLead,
		do: func(s *server, ctx context.Context, by string, f fields) (page.Outcome, error) {
			force, err := f.ticked("force")
			if err != nil {
				return page.Outcome{}, err
			}
			l, err := s.deps.Office.Transfer(ctx, v1.TransferOrder{To: f["to"], Force: force}, by)
			text := l.Leader + " is the leader. With Failback auto, the Primary becomes leader again once it has been healthy for FailbackDelay."
			return page.Outcome{Text: text, Warning: l.Warning}, err
		},
	},
	"retry-request": {
		title: "Retry a parked close request", names: []string{"id"}, button: "Retry now",
		outlook: func(s *server, _ v1.Status, f fields) ([]string, error) {
			r, err := s.refusedRequest(f["id"])
			return []string{
				fmt.Sprintf("The request for alert %s (%s, from %s) returns to the outbox, and the leader sends it to SCOM again.",
					r.Alert, page.Asked(r.OutboxEntry), r.From),
				human.Sentence("SCOM's last response was: "+page.Brief(r.Reason)) +
					" If that has not been fixed, SCOM rejects the request and it is parked again.",
			}, err
		},
		do: func(s *server, ctx context.Context, _ string, f fields) (page.Outcome, error) {
			is := page.Outcome{Text: fmt.Sprintf("Request %s is in the outbox again.", f["id"]), Next: "Check its state on the SCOM page, under Close requests."}
			return is, s.deps.Closes.Retry(ctx, f["id"])
		},
	},
	"remove-request": {
		title: "Remove a parked close request", names: []string{"id"}, button: "Remove it",
		outlook: func(s *server, _ v1.Status, f fields) ([]string, error) {
			r, err := s.refusedRequest(f["id"])
			return []string{
				fmt.Sprintf("The request for alert %s (%s, from %s) is removed permanently. Nothing is sent to SCOM.", r.Alert, page.Asked(r.OutboxEntry), r.From),
				"The destination and SCOM continue to disagree about this alert until it is changed in one of the two.",
			}, err
		},
		do: func(s *server, ctx context.Context, _ string, f fields) (page.Outcome, error) {
			return page.Outcome{Text: fmt.Sprintf("Request %s is removed.", f["id"])}, s.deps.Closes.Discard(ctx, f["id"])
		},
	},
	"rewind": {
		title: "Rewind a cursor", names: []string{"pipeline", "to"}, button: "Rewind now", outlook: rewinding,
		ask: func(s *server, f fields, zone *time.Location) page.Choice {
			c := page.Choice{Name: "to", Label: "Send alerts again from this time", Selected: f["to"]}
			if at, err := s.cursorOf(f["pipeline"], time.Time{}); err == nil {
				c.Selected = cmp.Or(c.Selected, at.Cursor.Add(-time.Hour).In(zone).Format(time.RFC3339))
				c.Hint = fmt.Sprintf("The cursor is at %s; the earliest is %s. A duration, such as 6h or 7d, counts back from now.",
					page.InText(at.Cursor), page.InText(at.Earliest))
			}
			return c
		},
		do: func(s *server, ctx context.Context, by string, f fields) (page.Outcome, error) {
			to, err := momentOf(f["to"])
			if err != nil {
				return page.Outcome{}, err
			}
			back, err := s.deps.Cursors.Rewind(ctx, v1.RewindOrder{Pipeline: f["pipeline"], To: to}, by)
			return page.Outcome{
				Text: fmt.Sprintf("The cursor of %s is at %s again; it was at %s.", back.Pipeline, page.InText(back.To), page.InText(back.From)),
				Next: "Follow the progress on the Destinations page.",
			}, err
		},
	},
	"retry-alert": {
		title: "Send a parked alert again", names: []string{"pipeline", "key"}, button: "Send it again now", limit: resendDeadline,
		outlook: func(s *server, _ v1.Status, f fields) ([]string, error) {
			p, err := s.deps.Parked.Entry(f["pipeline"], f["key"])
			return []string{
				fmt.Sprintf("The leader sends parked entry %s of %s again, in its current state in SCOM. This page waits for the result.", f["key"], f["pipeline"]),
				human.Sentence("The reason was: "+page.Brief(p.Entry.Reason)) +
					" If that has not been fixed, the alert is rejected again and stays parked.",
			}, err
		},
		do: func(s *server, ctx context.Context, _ string, f fields) (page.Outcome, error) {
			d, err := s.deps.Parked.Resend(ctx, f["pipeline"], f["key"])
			if d.Status == v1.RetryOvertaken {
				return page.Outcome{Text: fmt.Sprintf("Entry %s is no longer parked: the destination has a later state of that alert, or needs none.", f["key"])}, err
			}
			return page.Outcome{Text: fmt.Sprintf("The destination has accepted entry %s; it is no longer parked.", f["key"])}, err
		},
	},
	"remove-alert": {
		title: "Remove a parked alert", names: []string{"pipeline", "key"}, button: "Remove it",
		outlook: func(s *server, _ v1.Status, f fields) ([]string, error) {
			p, err := s.deps.Parked.Entry(f["pipeline"], f["key"])
			return []string{
				fmt.Sprintf("The entry %s of %s is removed permanently, with the event that was rejected (%d bytes). Nothing is sent.",
					f["key"], f["pipeline"], len(p.Payload)),
				human.Sentence("The reason was: "+page.Brief(p.Entry.Reason)) + " Later changes of that alert are sent as usual.",
			}, err
		},
		do: func(s *server, ctx context.Context, _ string, f fields) (page.Outcome, error) {
			return page.Outcome{Text: fmt.Sprintf("Entry %s is removed.", f["key"])}, s.deps.Parked.Remove(ctx, f["pipeline"], f["key"])
		},
	},
	"try": {
		title: "Retry a server that is down", names: []string{"what"}, button: "Retry now", limit: tryDeadline, outlook: trying, choices: wordOnAccount,
		do: func(s *server, ctx context.Context, _ string, f fields) (page.Outcome, error) {
			unlocked, err := f.ticked("unlocked")
			if err != nil {
				return page.Outcome{}, err
			}
			t, err := s.deps.Actions.Try(ctx, v1.TryOrder{What: f["what"], Unlocked: unlocked})
			return page.Outcome{Away: !t.Works, Text: t.Text}, err
		},
	},
}

// rewinding says what a rewind would do.
func rewinding(s *server, _ v1.Status, f fields) ([]string, error) {
	to, err := momentOf(f["to"])
	if err != nil {
		return nil, err
	}
	at, err := s.cursorOf(f["pipeline"], to)
	switch {
	case err != nil:
		return nil, err
	case to.Before(at.Earliest):
		return nil, fmt.Errorf("%w: the earliest is %s, since SCOM has groomed what was resolved before", ErrRewind, page.InText(at.Earliest))
	case !to.Before(at.Cursor):
		return nil, fmt.Errorf("%w: the cursor is at %s; it can only move back, so that no alert is skipped", ErrRewind, page.InText(at.Cursor))
	}
	back := fmt.Sprintf("The cursor of %s goes back from %s to %s, %s.", at.Pipeline, page.InText(at.Cursor), page.InText(to), human.Duration(at.Cursor.Sub(to)))
	if at.OfEvents() {
		return []string{back, "All events that SCOM has received since then are sent again, and the destination counts them twice.", "Alerts are not affected."}, nil
	}
	return []string{
		back,
		human.Count(at.Again, "open alert", "open alerts") + " that changed after that time " + human.Plural(at.Again, "is", "are") +
			" sent again, as well as closed and skipped alerts of that time. " +
			"A destination that deduplicates by signature shows no duplicates, but a pager can page.",
		"Nothing is lost. The oldest alerts are sent first; new alerts wait until then.",
	}, nil
}

// cursorOf is a pipeline's cursor, with what would be sent again from a time on.
func (s *server) cursorOf(pipeline string, to time.Time) (v1.Cursor, error) {
	for _, c := range s.deps.Cursors.List(to) {
		if c.Pipeline == pipeline {
			return c, nil
		}
	}
	return v1.Cursor{}, fmt.Errorf("pipeline %q: %w", human.Clip(pipeline, 64), ErrNotFound)
}

func momentOf(text string) (time.Time, error) {
	to, err := v1.Moment(text, time.Now())
	if err != nil {
		return to, fmt.Errorf("%w: the time %q: %w", errRequest, human.Clip(text, 40), err)
	}
	return to, nil
}

// refusedRequest is a parked close request.
func (s *server) refusedRequest(id string) (v1.ParkedRequest, error) {
	for _, r := range s.deps.Closes.ParkedRequests() {
		if r.ID == id {
			return r, nil
		}
	}
	return v1.ParkedRequest{}, fmt.Errorf("parked request %q: %w", human.Clip(id, 64), ErrNotFound)
}

// handingOver says what a transfer would do.
func handingOver(_ *server, now v1.Status, _ fields) ([]string, error) {
	switch {
	case len(safety.Workers(&now)) < 2:
		return nil, fmt.Errorf("%w: the cluster has no other node that can become leader", ErrUnfit)
	case now.Leader == "":
		return nil, fmt.Errorf("%w to fail over from", ErrNoLeader)
	}
	return page.HandingOver(now), nil
}

func whoMayLead(now v1.Status, f fields) []page.Choice {
	to := page.Choice{Name: "to", Label: "New leader", Selected: f["to"]}
	for _, m := range safety.Workers(&now) {
		if m.Node != now.Leader {
			to.Options = append(to.Options, m.Node)
		}
	}
	return []page.Choice{to, {Name: "force", Label: "Force, even if that node cannot reach SCOM or a destination, or has a different password"}}
}
