# Only the program and its licences. The binary is static, has the public CA certificates and the world's time zones in it, and
# is next to this folder: in a release it is there, in the sources `make build` puts it there. From that folder:
#
#	docker build -f deploy/Dockerfile -t scomconnector .
#
# Podman needs --format docker, or it leaves out HEALTHCHECK.
#
# A node's folder, as `scomconnector init` makes it, goes to /etc/scomconnector; it is owned by 65532. See compose.yaml for a whole cluster.
FROM scratch
# For the labels: --build-arg VERSION=... --build-arg REVISION=..., as `scomconnector version` prints them.
ARG VERSION
ARG REVISION
LABEL org.opencontainers.image.title="scomconnector" \
      org.opencontainers.image.description="Forwards Microsoft SCOM alerts to Moogsoft and other destinations" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION"
COPY --chown=65532:65532 deploy/image/ /
COPY LICENSE THIRD-PARTY-LICENSES.txt /usr/share/doc/scomconnector/
COPY scomconnector /scomconnector
USER 65532:65532
EXPOSE 8085 8086
# The health check only tests that the node responds: a restart would not help a node that waits for SCOM. Monitor delivery with Prometheus.
HEALTHCHECK --interval=10s --timeout=5s --start-period=20s CMD ["/scomconnector", "status"]
# A planned stop fails over within 10 s, after which Docker kills: run it with --stop-timeout 20.
STOPSIGNAL SIGTERM
ENTRYPOINT ["/scomconnector"]
CMD ["run"]
