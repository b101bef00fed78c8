# Run at the top of the repository: docker build --file deploy/docker/Dockerfile --tag flamestore .
# `cargo xtask dist` copies the last stage to target/dist/image, to build the image from compiled programs.

FROM docker.io/library/node:22-bookworm-slim AS node

FROM docker.io/library/rust:1.95-bookworm AS build
# For the web UI, which is compiled into the server.
COPY --from=node /usr/local/bin/ /usr/local/bin/
COPY --from=node /usr/local/lib/node_modules/ /usr/local/lib/node_modules/
WORKDIR /src
COPY . .
ARG FLAMESTORE_REVISION=unknown
ARG FLAMESTORE_BRANCH=unknown
ARG SOURCE_DATE_EPOCH=0
RUN cargo xtask dist

FROM scratch
COPY --from=build /src/target/dist/image/root/ /
COPY --from=build --chown=10001:10001 /src/target/dist/image/data/ /data/
USER 10001:10001
WORKDIR /data
VOLUME /data
# Arguments replace CMD. With this variable, the data has the same paths without the configuration file.
ENV FLAMESTORE_VOLUME=/data
EXPOSE 4040 9095 7946
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 CMD ["/usr/bin/flamectl", "ready", "--timeout=4s"]
ENTRYPOINT ["/usr/bin/flamestore"]
CMD ["-config.file=/etc/pyroscope/config.yaml"]
