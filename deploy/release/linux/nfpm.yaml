# The deb and the rpm. deploy/release/linux.go sets the variables, and fills the folder STAGE.
name: scomconnector
arch: ${ARCH}
version: ${VERSION}
version_schema: none
release: "1"
section: net
priority: optional
maintainer: scomconnector <root@localhost>
license: Apache-2.0
description: |-
  Forwards Microsoft SCOM alerts to Moogsoft and other destinations
  Supports pagers, chats, ticket systems, log tables and webhooks,
  and closes alerts in SCOM on request.
  Runs as one node, or as a cluster with automatic failover.
rpm:
  buildhost: localhost

# postinstall.sh calls useradd.
overrides:
  deb: {depends: [passwd]}
  rpm: {depends: [/usr/sbin/useradd]}

scripts:
  postinstall: deploy/release/linux/postinstall.sh
  preremove: deploy/release/linux/preremove.sh
  postremove: deploy/release/linux/postremove.sh

contents:
  - src: ${PROGRAM}
    dst: /usr/bin/scomconnector
    expand: true
    file_info: {mode: 0755}
  - &staged
    src: ${STAGE}/doc/
    dst: /usr/share/doc/scomconnector
    expand: true
    file_info: {mode: 0644}
  - <<: *staged
    src: LICENSE
    dst: /usr/share/doc/scomconnector/copyright
  - <<: *staged
    src: ${STAGE}/man/*.gz
    dst: /usr/share/man/man1/
  - <<: *staged
    src: ${STAGE}/unit
    dst: /usr/lib/systemd/system/scomconnector.service
  - <<: *staged
    src: ${STAGE}/bash
    dst: /usr/share/bash-completion/completions/scomconnector
  - <<: *staged
    src: ${STAGE}/fish
    dst: /usr/share/fish/vendor_completions.d/scomconnector.fish
  - <<: *staged
    src: ${STAGE}/powershell
    dst: /usr/share/doc/scomconnector/completion.ps1
  - <<: *staged
    src: ${STAGE}/zsh
    dst: /usr/share/zsh/vendor-completions/_scomconnector
    packager: deb
  - <<: *staged
    src: ${STAGE}/zsh
    dst: /usr/share/zsh/site-functions/_scomconnector
    packager: rpm
