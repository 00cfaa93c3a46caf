package main

import (
	"context"
	"flag"
	"fmt"

	v1 "scomconnector/api/v1"
)

var sendCommand = command{
	group: deliverGroup, name: "send", arg: "ID", short: "send an alert now that the Filter holds back, or send one again",
	about: `Has the leader send one alert as SCOM shows it now, whatever the Filter says. The Filter stays as it is and holds back
others like it; later changes of this alert are sent, and its close. ID is the alert's id in SCOM, which scomconnector trace
shows. Any node can be asked. If SCOM or the destination is away, the cluster keeps the order and carries it out later, also
after a change of leaders.`,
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
