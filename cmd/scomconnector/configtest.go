package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// serverKeys begin the keys of the settings that hold an address or a secret.
var serverKeys = []string{"ScomServers", "WinAuthOverride", "MoogServers", "AuthToken", "Destinations"}

// test has the leader try the new addresses and secrets, and prints the results. It sends secrets there, so it follows the confirmation.
func (n *nodeClient) test(t terminal, text []byte, force bool) ([]v1.ServerTest, error) {
	all, err := n.TestSettings(context.Background(), text)
	switch refusal, failed := errors.AsType[*client.Error](err); {
	case !failed:
	case refusal.Code == http.StatusNotFound, refusal.Code == http.StatusMethodNotAllowed:
		all = []v1.ServerTest{{Result: v1.NotTested, Text: "this node runs an earlier release"}}
	case refusal.Code/100 == 4:
		return nil, err
	default:
		all = []v1.ServerTest{{Result: v1.NotTested, Text: err.Error()}}
	}
	var obstacles []error
	for _, s := range all {
		switch line := v1.OneLine(human.Join(": ", s.Server, string(s.Result), s.Text)); {
		case s.NeedsForce && !force:
			obstacles = append(obstacles, errors.New(line))
		case s.NeedsForce, s.Result == v1.TestRejected, s.Result == v1.TestFailed:
			fmt.Fprintf(t.err, "warning: %s\nwarning: alerts that depend on %s wait until it works; the status may not show that until there is one\n",
				line, v1.OneLine(s.Server))
		case s.Result == v1.NotTested:
			fmt.Fprintln(t.err, "warning:", line)
		case !n.json:
			fmt.Fprintln(t.out, line)
		}
	}
	if len(obstacles) > 0 {
		return nil, hintedError{
			err: fmt.Errorf("nothing was changed:\n%w", errors.Join(obstacles...)),
			hint: "check the secret or group, and that the server or Active Directory has it already; the account may have to be unlocked. " +
				"If you are sure, --force applies it. A wrong one can stop delivery",
		}
	}
	if !force && slices.ContainsFunc(all, func(s v1.ServerTest) bool { return s.Result == v1.TestFailed }) {
		return all, n.confirmWith(t, "The test has failed. Apply the change anyway? [y/N]", "y", "yes")
	}
	return all, nil
}

// testedChange is the result of a change as JSON.
type testedChange struct {
	v1.SettingsApplied
	Tests []v1.ServerTest `json:"tests,omitempty"`
}

func (p *plan) testAndChange(t terminal) (c testedChange, err error) {
	if p.tests && p.touches(serverKeys) {
		c.Tests, err = p.node.test(t, p.text, p.force)
		if err != nil {
			return c, err
		}
	}
	if p.lastTest != nil {
		if err := p.lastTest(); err != nil {
			return c, err
		}
	}
	c.SettingsApplied, err = p.node.change(t, p.text, p.current.Version, p.from)
	p.warnOnce(t, c.Warnings...)
	return c, err
}
