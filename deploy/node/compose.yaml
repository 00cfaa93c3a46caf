# One node in a container. On its machine, in the folder of a release or after `make build`:
#
#	docker build -f deploy/Dockerfile -t scomconnector .
#	sudo cp -rT nodes/primary /etc/scomconnector && sudo chown -R 65532:65532 /etc/scomconnector
#	docker compose -f deploy/node/compose.yaml up -d
#
# The settings and the node's state (DataDir "data") are in that folder, and nothing else is written.
services:
  scomconnector:
    image: scomconnector
    restart: always
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    tmpfs: [/tmp]
    stop_grace_period: 20s # a planned stop fails over within 10 s
    network_mode: host # the other nodes and Moogsoft connect to this machine's ports 8085 and 8086
    volumes: ["/etc/scomconnector:/etc/scomconnector"]
