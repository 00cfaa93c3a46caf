package main

import (
	"context"
	"flag"
	"fmt"

	v1 "scomconnector/api/v1"
)

var sendCommand = command{
	group: deliverGroup, name: "send", arg: "ID", short: "send an alert that was filtered out, or send one again",
	about: `Sends one alert as SCOM shows it now, even if it is filtered out. Later changes of this alert and its close are sent
too. The Filter is not changed. ID is the alert's id in SCOM, which scomconnector trace shows. The command works through
any node. If SCOM or the destination is down, the cluster keeps the request and sends the alert later, also after a
failover.`,
	notes: `example: scomconnector send 5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01
exit code: 0 if it is delivered, 1 if not or not yet`,
	flags: func(fs *flag.FlagSet) action {
		to := fs.String("destination", "", "`NAME` where to send it; needed if the settings have several destinations")
		return asks(fs, func(t terminal, n *node, id string) error {
			sent, err := n.Send(context.Background(), v1.SendOrder{Alert: id, Destination: *to})
			if err != nil {
				return err
			}
			return conclude(t, n.json, sent, sent.Status == v1.SentDelivered, func() { fmt.Fprintln(t.out, v1.OneLine(sent.Text)) })
		})
	},
}
