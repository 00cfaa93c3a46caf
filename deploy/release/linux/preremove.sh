#!/bin/sh
# Before the files are removed: not at an upgrade, in which the node runs until the new program is in place.
set -e
case "$1" in remove | 0) ;; *) exit 0 ;; esac
# The services besides the package's own that run its program: connectors made by init --name, and SDK gateways.
others() {
  grep -lsE '^ExecStart=/usr/(local/)?bin/scomconnector ' /etc/systemd/system/*.service | sed 's|.*/||; s|[.]service$||; /^scomconnector$/d'
}
if [ -d /run/systemd/system ]; then
  systemctl stop scomconnector.service # a leader fails over first
  for service in $(others); do systemctl stop "$service"; done
fi
if [ "$1" = 0 ] && command -v systemctl >/dev/null; then # a deb keeps this until it is purged
  systemctl --quiet disable scomconnector.service
fi
