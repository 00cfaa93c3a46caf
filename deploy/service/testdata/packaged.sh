#!/bin/sh
set -e

# the folders that it writes to
install -d -m 0700 -o scomconnector /etc/scomconnector/data

# its settings and secrets, which no other account can read
chown -R scomconnector: /etc/scomconnector

# the package's unit is enough for this node
rm -f /etc/systemd/system/scomconnector.service.d/node.conf

# reload systemd
systemctl daemon-reload

# start it with the machine
systemctl reenable scomconnector
# Installed, and started with the machine. Start it now: scomconnector service start
