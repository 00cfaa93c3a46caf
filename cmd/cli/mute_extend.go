package cli

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/typedtime"
)

func newMuteExtendCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "extend MUTE",
		Short: "let a mute last longer",
		Long: `Asks for confirmation, and moves the mute's end to a later time, at most 30 days from now or from its start.
The mute keeps its id.`,
		Example: `  scomconnector mute extend 1a2b3c4d --for 2h
  scomconnector mute extend 1a2b3c4d --until 07:00`,
	}
	var typed extendFlags
	cmd.Flags().Var(&typed.length, "for", "`DURATION` how much longer, such as 90m, 8h or 2d")
	cmd.Flags().Var(&typed.until, "until", "`TIME` the new end, instead of --for: "+typedtime.NextForms)
	cmd.PreRunE = func(*cobra.Command, []string) error {
		_, err := typed.newEnd(v1.Mute{}, time.Now()) // a mistake in the flags needs no node
		return err
	}
	return changeCommand(cmd, typed.extendMute)
}

type extendFlags struct {
	length, until singleValueFlag // --for and --until
}

// newEnd returns the end that the flags give to the mute. A time of day means its first occurrence
// after both now and the mute's start.
func (f *extendFlags) newEnd(m v1.Mute, now time.Time) (time.Time, error) {
	length := string(f.length)
	until := string(f.until)
	if (length == "") == (until == "") {
		return time.Time{}, usageError{errors.New("mute extend needs either --for or --until, such as --for 2h")}
	}

	if length != "" {
		seconds, err := parseMuteSeconds(length)
		if err != nil {
			return time.Time{}, usageError{fmt.Errorf("--for %q: %w", clip(length, 60), err)}
		}
		return m.Until.Add(time.Duration(seconds) * time.Second), nil
	}

	start := now
	if m.From.After(now) {
		start = m.From.In(now.Location())
	}
	end, err := typedtime.Next(until, start)
	if err != nil {
		return time.Time{}, usageError{fmt.Errorf("--until %q: %w", clip(until, 60), err)}
	}
	return end, nil
}

func (f *extendFlags) extendMute(ctx context.Context, t terminal, n *nodeClient, id string) error {
	all, err := n.Mutes(ctx)
	if err != nil {
		return err
	}
	m, _ := lists.Find(all, func(m v1.Mute) bool { return strings.EqualFold(m.ID, id) }) // the plan refuses an unknown ID
	end, err := f.newEnd(m, time.Now())
	if err != nil {
		return err
	}

	if err := n.confirmPlan(ctx, t, "extend-mute", url.Values{"id": {id}},
		"Extend it until "+formatMuteTime(end)+"?"); err != nil {
		return err
	}
	m, err = n.ExtendMute(ctx, id, end)
	if err != nil {
		return err
	}
	printMuteWarning(t, m)
	return n.printResult(t, m, fmt.Sprintf("Mute %s now lasts until %s.", m.ID, formatMuteTime(m.Until)))
}
