#!/bin/sh
# After the files are in place. A deb says "configure" and the version before, if there was one; an rpm how many versions there are now.
set -e
case "$1" in configure | [1-9]*) ;; *) exit 0 ;; esac
home=/etc/scomconnector
unit=scomconnector.service
booted() { [ -d /run/systemd/system ]; }
# The services besides the package's own that run its program: connectors made by init --name, and SDK gateways.
others() {
  grep -lsE '^ExecStart=/usr/(local/)?bin/scomconnector ' /etc/systemd/system/*.service | sed 's|.*/||; s|[.]service$||; /^scomconnector$/d'
}

if ! getent passwd scomconnector >/dev/null; then
  useradd --system --user-group --no-create-home --home-dir "$home" --shell /usr/sbin/nologin scomconnector
fi
# The node's folder may come by a copy from where init made it, which would land one level too deep if there were a folder already. The
# service gives it to its account at each start.

# What "service install" of an unpacked release has written would win over the package, and the old program would go on running.
old=/usr/local/bin/scomconnector
if [ -f "$old" ] && [ ! -L "$old" ]; then
  ln -sf /usr/bin/scomconnector "$old"
  echo "$old was an older program: it is now a link to the package's."
fi
if [ -f /etc/systemd/system/$unit ]; then
  taken=yes
  if /usr/bin/scomconnector package-adopt; then
    wanted=/etc/systemd/system/multi-user.target.wants/$unit
    [ ! -L "$wanted" ] || ln -sfn /usr/lib/systemd/system/$unit "$wanted"
  fi
fi

if command -v systemctl >/dev/null; then
  ! booted || systemctl daemon-reload
  if [ -z "$taken" ] && { [ "$1" = configure ] && [ -z "$2" ] || [ "$1" = 1 ]; }; then
    systemctl --quiet enable $unit # which starts it with the machine, once there is a node.json
  fi
fi

# upgrade restarts a service if it runs.
upgrade() {
  booted && systemctl --quiet is-active "$1" || return 1
  # The other nodes: one of them may have been upgraded a moment ago.
  # With exit code 1 the command has said why the old process must go on running.
  /usr/bin/scomconnector package-await --service "$1" || [ $? -ne 1 ] || return 0
  echo "Restarting $1; if this node is the leader, it fails over first."
  systemctl restart "$1" || echo "It has not started yet, and systemd keeps retrying. To see why: sudo systemctl status $1" >&2
}

for service in $(others); do
  upgrade "$service" || echo "$service is not running. To start it: sudo systemctl start $service"
done
if upgrade scomconnector; then
  :
elif [ -f "$home/node.json" ]; then
  echo "scomconnector is not running. Next: sudo systemctl start scomconnector"
elif [ -z "$(others)" ]; then
  cat <<'END'
scomconnector is installed, but is not running yet, because it has no settings.
Next: sudo scomconnector init --install    on the first machine
      sudo scomconnector join FILE         on each other one, or to restore a backup
Help: /usr/share/doc/scomconnector/docs/install.md, man scomconnector
END
fi
