package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// serverKeyPrefixes are the prefixes of the settings' keys that can affect where and how the nodes
// connect, such as a server's address or secret.
var serverKeyPrefixes = []string{"ScomServers", "WinAuthOverride", "MoogServers", "AuthToken", "Destinations"}

// testServers makes the leader test the new addresses and secrets, and prints the results. The test
// sends secrets to those addresses, so call it only after the user has confirmed the change.
func (n *nodeClient) testServers(ctx context.Context, t terminal, text []byte, force bool) ([]v1.ServerTest, error) {
	results, err := n.TestSettings(ctx, text)
	switch apiErr, failed := errors.AsType[*client.Error](err); {
	case !failed:
	case apiErr.Code/100 == 4:
		return nil, err
	default:
		results = []v1.ServerTest{{Result: v1.NotTested, Text: err.Error()}}
	}

	var rejections []error
	for _, s := range results {
		switch line := v1.OneLine(human.Join(": ", s.Server, string(s.Result), s.Text)); {
		case s.NeedsForce && !force:
			rejections = append(rejections, errors.New(line))
		case s.NeedsForce, s.Result == v1.TestRejected, s.Result == v1.TestFailed:
			fmt.Fprintf(t.err,
				"warning: %s\nwarning: alerts that depend on %s wait until it works; the status may not show that until there is one\n",
				line, v1.OneLine(s.Server))
		case s.Result == v1.NotTested:
			fmt.Fprintln(t.err, "warning:", line)
		case !n.json:
			fmt.Fprintln(t.out, line)
		}
	}

	if len(rejections) > 0 {
		return nil, hintedError{
			err: fmt.Errorf("nothing was changed:\n%w", errors.Join(rejections...)),
			hint: "check the secret or group, and that the server or Active Directory has it already; the account may have to be unlocked. " +
				"If you are sure, --force applies it. A wrong one can stop delivery",
		}
	}
	if slices.ContainsFunc(results, func(s v1.ServerTest) bool { return s.Result == v1.TestFailed }) {
		return results, n.confirmRisk(t, force, "a server has failed its test", "The test has failed. Apply the change anyway?")
	}
	return results, nil
}

// testedChange is the result of a change of the settings, as --json prints it.
type testedChange struct {
	v1.SettingsApplied
	Tests []v1.ServerTest `json:"tests,omitempty"`
}

func (p *settingsChange) testAndApply(ctx context.Context, t terminal) (result testedChange, err error) {
	if p.testsServers && p.changesKey(serverKeyPrefixes) {
		result.Tests, err = p.node.testServers(ctx, t, p.text, p.force)
		if err != nil {
			return result, err
		}
	}
	if p.finalTest != nil {
		if err := p.finalTest(); err != nil {
			return result, err
		}
	}
	result.SettingsApplied, err = p.node.applySettings(ctx, t, p.text, p.current.Version, p.rollbackVersion)
	p.warnOnce(t, result.Warnings...)
	return result, err
}
