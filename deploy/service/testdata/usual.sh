#!/bin/sh
set -e

# the program; a running node uses its old copy until it is restarted
install -m 0755 /home/me/unpacked/scomconnector /usr/local/bin/scomconnector

# a dedicated account that cannot log on
useradd --system --user-group --no-create-home --home-dir /etc/scomconnector/data --shell /usr/sbin/nologin scomconnector

# the folders that it writes to
install -d -m 0700 -o scomconnector /etc/scomconnector/data

# its settings and secrets, which no other account can read
chown -R scomconnector: /etc/scomconnector

# the unit
cat > /etc/systemd/system/scomconnector.service <<'END'
# Written by scomconnector service install.
[Unit]
Description=scomconnector: forwards alerts from Microsoft SCOM to their destinations
Wants=network-online.target
After=network-online.target
# Never stop restarting the service, however long the cause lasts.
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart=/usr/local/bin/scomconnector run --node /etc/scomconnector/node.json
ExecReload=/usr/local/bin/scomconnector config reload --node /etc/scomconnector/node.json
ExecStartPost=-+/usr/bin/install -T -m 0644 /dev/null /etc/scomconnector/has-run
User=scomconnector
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
ReadWritePaths=-/etc/scomconnector/data
CapabilityBoundingSet=
AmbientCapabilities=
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
systemctl enable scomconnector
# Installed, and started with the machine. Start it now: scomconnector service start
