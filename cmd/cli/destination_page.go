package cli

import (
	"context"
	"errors"
	"fmt"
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
	if err := (&nodeClient{yes: yes}).confirm(t, testPageQuestion(page.Destination.Name)); err != nil {
		return err
	}
	return runTestPage(ctx, t, page)
}

func testPageQuestion(destination string) string {
	return "Open a test incident at " + v1.OneLine(destination) + "? It really pages whoever is on call."
}

// runTestPage opens the incident, and ends it after testPageDuration or at an interrupt.
func runTestPage(ctx context.Context, t terminal, page *doctor.TestPage) error {
	ctx, stop := untilInterrupt(ctx)
	defer stop()
	posting := context.WithoutCancel(ctx) // an interrupt must not leave the incident open

	mayBeOpen, openErr := page.Open(posting)
	if openErr != nil {
		openErr = fmt.Errorf("the test incident was not accepted: %w", openErr)
	} else {
		fmt.Fprintln(t.out, "The test incident was accepted. It ends in a minute, or at Ctrl-C.")
		fmt.Fprintln(t.out, "If no phone rings, check the key, and who is on call: a receiver can accept an event and drop it.")
		retry.Sleep(ctx, testPageDuration, nil)
	}
	if !mayBeOpen {
		return openErr
	}

	stop() // a second interrupt ends the program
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
