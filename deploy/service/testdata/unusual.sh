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

# the unit
cat > /etc/systemd/system/second.service <<'END'
# Written by scomconnector service install.
[Unit]
Description=scomconnector: forwards alerts from Microsoft SCOM to their destinations
Wants=network-online.target
After=network-online.target
# Never stop restarting the service, however long the cause lasts.
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart=/opt/scomconnector/scomconnector run --node "/srv/second $$node/node.json" --config "/srv/second $$node/100%%.json"
ExecReload=/opt/scomconnector/scomconnector config reload --node "/srv/second $$node/node.json"
ExecStartPost=-+/usr/bin/install -T -m 0644 /dev/null "/srv/second $$node/has-run"
User=svc-moog
# Restart on any exit code: a Go panic and a watchdog kill exit with 2, as wrong flags do.
Restart=always
RestartSec=5
TimeoutStartSec=90
# A planned stop finishes the batch in flight and fails over within 10 s.
TimeoutStopSec=20
WatchdogSec=60
LimitNOFILE=65536
UMask=0077

# Everything else is read-only for it.
StateDirectory=second
StateDirectoryMode=0700
ReadWritePaths=-/var/log/second
ReadWritePaths=-/mnt
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
AmbientCapabilities=CAP_NET_BIND_SERVICE
NoNewPrivileges=yes
ProtectSystem=strict
InaccessiblePaths=-/dev/shm -/dev/mqueue -/run/lock
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectProc=invisible
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectKernelLogs=yes
ProtectControlGroups=yes
ProtectClock=yes
ProtectHostname=yes
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
RemoveIPC=yes
LockPersonality=yes
MemoryDenyWriteExecute=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM

[Install]
WantedBy=multi-user.target
END

# reload systemd
systemctl daemon-reload

# start it with the machine
systemctl enable second
# Installed, and started with the machine. Start it now: scomconnector service start --name second
