#!/bin/sh
set -e

# stop it, and no longer start it with the machine
systemctl disable --now second

# the unit
rm -f /etc/systemd/system/second.service

# the drop-in of a service that never started
rm -f /etc/systemd/system/second.service.d/postponed.conf

# reload systemd
systemctl daemon-reload
# Removed. Settings, data, the program and the account are left as they are.
