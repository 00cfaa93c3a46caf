package cli

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/tools/doctor"
	"scomconnector/poller/kit/retry"
)

// testPageDuration is long enough for a phone to ring, and ends before most escalations.
const testPageDuration = time.Minute

func confirmAndPage(ctx context.Context, t terminal, opt doctor.Options, name string, yes bool) error {
	page, err := doctor.LoadTestPage(opt, name)
	if err != nil {
		return err
	}
	if err := (&nodeClient{yes: yes}).confirm(t, testPageQuestion(page)); err != nil {
		return err
	}
	return runTestPage(ctx, t, page)
}

func testPageQuestion(page *doctor.TestPage) string {
	question := "Open a test incident at " + v1.OneLine(page.Destination.Name) + "? It really pages whoever is on call"
	if page.Destination.IsCreateOnly() {
		return question + ", and you must close it there."
	}
	return question + "."
}

// runTestPage opens the incident, and ends it after testPageDuration or at an interrupt.
func runTestPage(ctx context.Context, t terminal, page *doctor.TestPage) error {
	ctx, stop := untilInterrupt(ctx, syscall.SIGHUP) // a remote session may drop
	defer stop()
	posting := context.WithoutCancel(ctx) // an interrupt must not leave the incident open

	mayBeOpen, openErr := page.Open(posting)
	if openErr != nil {
		openErr = fmt.Errorf("the test incident was not accepted: %w", openErr)
	} else {
		fmt.Fprintln(t.out, "The test incident was accepted. If no phone rings, check the key, and who is on call.")
	}
	if !mayBeOpen || page.Destination.IsCreateOnly() {
		return openErr
	}

	if openErr == nil {
		fmt.Fprintln(t.out, "It ends in a minute, or at Ctrl-C.")
		retry.Sleep(ctx, testPageDuration, nil)
	}
	if err := page.End(posting); err != nil {
		return hintedError{
			err:  errors.Join(openErr, fmt.Errorf("the test incident could not be ended: %w", err)),
			hint: "close it at the destination",
		}
	}
	if openErr == nil {
		fmt.Fprintln(t.out, "The test incident has ended.")
	}
	return openErr
}
