# podman build -t gramme:0.6.0 .      or      docker build -f Containerfile -t gramme:0.6.0 .
ARG BASE=debian:12-slim
ARG MICROMAMBA=mambaorg/micromamba:2

FROM ${MICROMAMBA} AS micromamba

FROM ${BASE} AS build
WORKDIR /build/gramme
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY scripts/install-dependencies scripts/install-toolchain scripts/
RUN scripts/install-dependencies --to-package
COPY . .
RUN make deb

FROM ${BASE}
# The user has a fixed number, which volumes and security policies refer to. The stop hook needs curl, an
# import from a hosted Redis needs ca-certificates, and archives of backups need restic, which runs ssh for SFTP.
RUN --mount=type=bind,from=build,source=/build,target=/build \
    groupadd --gid 7001 gramme && \
    useradd --uid 7001 --gid 7001 --home-dir /var/lib/gramme --shell /usr/sbin/nologin gramme && \
    apt-get update && \
    apt-get install --yes --no-install-recommends \
        /build/gramme_*.deb systemd-standalone-sysusers systemd-standalone-tmpfiles \
        ca-certificates curl openssh-client redis-tools restic && \
    rm -rf /var/lib/apt/lists/* && \
    install -d -o gramme -g gramme -m 700 /var/lib/gramme
COPY packaging/gramme-stop-hook /usr/bin/
USER 7001:7001
VOLUME /var/lib/gramme
EXPOSE 7001 8001 9001 12001 17001
ENTRYPOINT ["gramme"]
CMD ["server"]
