#!/bin/sh
set -e

# the folders that it writes to
install -d -m 0700 -o svc-moog /var/lib/second

# the folders that it writes to
install -d -m 0700 -o svc-moog /var/log/second

# its settings and secrets, which no other account can read
chown -R svc-moog: '/srv/second $node'

# its data, if there are any already
chown -R svc-moog: /var/lib/second

# the folder of what is added to the package's unit
mkdir -p /etc/systemd/system/scomconnector.service.d

# what this node needs beyond the package's unit
cat > /etc/systemd/system/scomconnector.service.d/node.conf <<'END'
# Written by scomconnector service install, for what node.json has other than usual.
# DataDir=/var/lib/second
[Unit]
AssertPathExists=
AssertPathExists=/srv/second $node/node.json

[Service]
ExecStart=
ExecReload=
ExecStartPre=
ReadWritePaths=
ExecStart=/usr/bin/scomconnector run --node "/srv/second $$node/node.json" --config "/srv/second $$node/100%%.json"
ExecReload=/usr/bin/scomconnector config reload --node "/srv/second $$node/node.json"
# As root, since it is root who copies files here.
ExecStartPre=+/usr/bin/install -d -m 0700 -o svc-moog "/srv/second $$node" /var/log/second
ExecStartPre=+/bin/chown -R svc-moog: "/srv/second $$node"
ExecStartPost=-+/usr/bin/install -T -m 0644 /dev/null "/srv/second $$node/has-run"
User=svc-moog
# Everything else is read-only for it.
StateDirectory=second
StateDirectoryMode=0700
ReadWritePaths=-/var/log/second
ReadWritePaths=-/mnt
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
AmbientCapabilities=CAP_NET_BIND_SERVICE
END

# reload systemd
systemctl daemon-reload

# start it with the machine
systemctl reenable scomconnector
# Installed, and started with the machine. Start it now: scomconnector service start
