package doctor

import (
	"context"
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/scom"
)

// optionalReadTimeout limits the queries that delivery does not depend on, so that the later checks
// still have time.
const optionalReadTimeout = 30 * time.Second

const reportResponsesRemedy = "if the account's role is limited to groups, change that; " +
	"otherwise report it with the result of doctor --bundle"

// checkComputers counts all of SCOM's computers, and the computers in each group. A node can
// deliver without these lists, so an error is only a warning.
func (p *reportPart) checkComputers(ctx context.Context, client *scom.Client, consoleIndex int, groups []string) {
	ctx, cancel := context.WithTimeout(ctx, optionalReadTimeout)
	defer cancel()
	p.reportProgress("computers")
	start := time.Now()
	names, err := client.ComputersAt(ctx, consoleIndex, "")
	if err != nil && ctx.Err() != nil {
		advice := "a node waits up to five minutes, so check that its status has no warning about them after that"
		p.addTimed("computers", warned("SCOM has not listed them in time", advice), start)
		return
	}
	if err != nil {
		effect := "the hosts of named SQL instances are guessed"
		if len(groups) > 0 {
			effect += ", and Groups can miss the alerts about dead servers"
		}
		p.addTimed("computers", warned(fmt.Sprintf("they cannot be read, so %s: %s", effect, errorText(err)),
			reportResponsesRemedy), start)
		return
	}
	p.addTimed("computers", passed("SCOM lists %s", human.Count(len(names), "computer", "computers")), start)

	for _, group := range groups {
		start = time.Now()
		names, err = client.ComputersAt(ctx, consoleIndex, group)
		f := passed("%q has %s", group, human.Count(len(names), "computer", "computers"))
		if err != nil {
			observed := fmt.Sprintf("those of %q cannot be read, so the group can miss the alerts about dead servers: %s",
				group, errorText(err))
			f = warned(observed, reportResponsesRemedy)
		}
		p.addTimed("computers", f, start)
	}
}

// checkWatchers counts the open alerts of the watchers, which report dead servers. A destination
// with Groups queries these alerts separately from its groups.
func (p *reportPart) checkWatchers(ctx context.Context, client *scom.Client, consoleIndex int) {
	ctx, cancel := context.WithTimeout(ctx, optionalReadTimeout)
	defer cancel()

	p.reportProgress("watchers")
	start := time.Now()
	open := map[alert.ID]bool{}
	_, err := client.PollAt(ctx, consoleIndex, alert.Query{Open: true, Watchers: true}, func(r alert.Row) error {
		if r.Alert != nil && r.Alert.IsAboutWatcher() { // a console may ignore the condition
			open[r.ID] = true
		}
		return nil
	})

	f := passed("the watchers, which report dead servers, have %s", human.Count(len(open), "open alert", "open alerts"))
	if err != nil {
		f = warned("their alerts cannot be read, so Groups miss the alerts about dead servers: "+errorText(err),
			reportResponsesRemedy)
	}
	p.addTimed("watchers", f, start)
}
