package main

import (
	"context"
	"fmt"

	v1 "scomconnector/api/v1"
)

var reconcileCommand = command{
	group: deliverGroup, name: "reconcile", short: "confirm closing many alerts that have disappeared from SCOM",
	about: `Alerts that were sent and that SCOM no longer shows are closed at the destinations. If many disappear at once (more than
20, and more than 5 %), none is closed, because a change of the SCOM account's scope looks the same. The status page
shows how many. With several consoles, one that shows none of the alerts is not used at all, since it may belong to
another management group. If the alerts really were removed from SCOM, confirm it:`,
	subs: []command{{
		name: "confirm", about: "lets the next reconcile close them",
		flags: changing(func(t terminal, n *node, _ string) error {
			if err := n.agreed(t, "Close at the destinations all alerts that SCOM no longer shows, however many?"); err != nil {
				return err
			}
			held, err := n.ConfirmVanished(context.Background())
			if err != nil {
				return err
			}
			return n.say(t, v1.Vanished{Vanished: held}, fmt.Sprintf("Confirmed for %d alerts. "+
				"The next reconcile closes those that are still missing from SCOM.", held))
		}),
	}},
	notes: `example: scomconnector reconcile confirm`,
}
