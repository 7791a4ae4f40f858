# The skep image. The build context is the directory with the archives: `image` from `npm run release`, or the output of
# `npm run build:controller`.
#
#   docker build --tag skep image
#
# BASE needs a shell, and C and C++ libraries at least as new as the archive requires. For reproducible builds, pin it by digest:
# --build-arg BASE=debian@sha256:…
ARG BASE=debian:trixie-slim
FROM ${BASE} AS unpacked
COPY skep-*.tgz /archives/
RUN case $(uname -m) in aarch64) cpu=arm64 ;; *) cpu=x64 ;; esac && tar -xzf /archives/skep-*-linux-$cpu.tgz -C /opt

FROM ${BASE}
# git orders the commits of the specs, ssh connects to servers, and the docker client deploys stacks.
RUN missing=; \
  command -v git >/dev/null || missing="$missing git"; \
  command -v ssh >/dev/null || missing="$missing openssh-client"; \
  command -v docker >/dev/null || missing="$missing docker-cli"; \
  [ -z "$missing" ] \
  || { apt-get update && apt-get install -y --no-install-recommends ca-certificates $missing && rm -rf /var/lib/apt/lists/*; }
# ssh requires a passwd entry for its user. The base image does not use this UID.
RUN echo 'skep:x:10001:10001::/var/lib/skep:/bin/sh' >>/etc/passwd && echo 'skep:x:10001:' >>/etc/group \
  && mkdir -p /etc/skep/clusters /var/lib/skep && chown 10001:10001 /var/lib/skep \
  && ln -s /opt/skep/skep /usr/local/bin/skep
COPY --from=unpacked /opt/skep /opt/skep

USER 10001:10001
WORKDIR /var/lib/skep
ENV SKEP_SPECS=/etc/skep/clusters SKEP_STATUS=/var/lib/skep/status SKEP_STATE=/var/lib/skep/state
# Remote clients of the web UI need the token in /var/lib/skep/state/web-token.
ENV SKEP_WEB=0.0.0.0:7537
EXPOSE 7537
VOLUME /var/lib/skep

# The leader writes a heartbeat every 5 s, and a standby copies the leader's heartbeat at the same interval.
HEALTHCHECK --interval=15s --timeout=10s --start-period=60s --retries=4 \
  CMD ["/opt/skep/node", "/opt/skep/manifests/docker/healthy.mjs"]
ENTRYPOINT ["/opt/skep/skep"]
CMD ["run"]
