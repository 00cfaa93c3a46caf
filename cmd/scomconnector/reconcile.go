package main

import (
	"context"
	"fmt"

	v1 "scomconnector/api/v1"
)

var reconcileCommand = command{
	group: deliverGroup, name: "reconcile", short: "confirm that alerts which vanished from SCOM are really gone",
	about: `Alerts that were sent and that SCOM no longer shows are closed at the destinations, a few at a time. If many vanish at
once (more than 20, and more than 5 %), none is closed: it looks the same when the SCOM account's scope has
changed. The status page shows how many. With several consoles, one that shows none of the alerts is not used at
all: it may belong to another management group. If the alerts are really gone, confirm it:`,
	subs: []command{{
		name: "confirm", about: "tells the leader; the next reconcile closes them",
		flags: changing(func(t terminal, n *node, _ string) error {
			if err := n.agreed(t, "Close at the destinations all alerts that SCOM no longer shows, however many?"); err != nil {
				return err
			}
			held, err := n.ConfirmVanished(context.Background())
			if err != nil {
				return err
			}
			return n.say(t, v1.Vanished{Vanished: held}, fmt.Sprintf("Confirmed; %d were held back, the next reconcile closes those that are still gone.", held))
		}),
	}},
	notes: `example: scomconnector reconcile confirm`,
}
