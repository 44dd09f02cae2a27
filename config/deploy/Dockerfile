# From the repository's root: docker build -f config/deploy/Dockerfile -t onsale:0.5.0 .

# Both images must use the same Debian release, so that the program finds the glibc that it was built with.
ARG BUILD_IMAGE=rust:1.100.1-bookworm
ARG RUN_IMAGE=gcr.io/distroless/cc-debian12:nonroot

FROM ${BUILD_IMAGE} AS build
# The training run needs these packages, in any version.
# hadolint ignore=DL3008
RUN rustup component add llvm-tools \
    && apt-get update && apt-get install -y --no-install-recommends fonts-dejavu-core python3 \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /src
COPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/target \
    node/build-tuned \
    && strip -o /onsale target/tuned/onsale

# `--build-context program=DIRECTORY` replaces this stage with a directory that contains a built `onsale`.
FROM scratch AS program
COPY --from=build /onsale /onsale

# The run image has no mkdir. A new volume takes its owner from this directory.
FROM ${BUILD_IMAGE} AS data
RUN mkdir -p /empty/onsale

# The fonts of PDF tickets, with their licences. The run image has no package manager.
FROM ${BUILD_IMAGE} AS fonts
WORKDIR /fonts
RUN apt-get update && apt-get download fonts-dejavu-core fonts-noto-cjk fonts-noto-core \
    && dpkg-deb --extract fonts-dejavu-core_*.deb . \
    && dpkg-deb --extract fonts-noto-cjk_*.deb . \
    && dpkg-deb --extract fonts-noto-core_*.deb . \
    && rm usr/share/fonts/opentype/noto/NotoSerifCJK-* \
    && rm -rf /var/lib/apt/lists/*

FROM ${RUN_IMAGE}
LABEL org.opencontainers.image.title="Onsale" \
      org.opencontainers.image.description="A ticketing backend for high-demand on-sales" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=fonts /fonts/usr/share /usr/share
COPY --from=program /onsale /usr/bin/onsale
COPY LICENSE /usr/share/doc/onsale/LICENSE
COPY --from=data --chown=65532:65532 /empty/onsale /var/lib/onsale
USER 65532:65532
WORKDIR /var/lib/onsale
VOLUME /var/lib/onsale
EXPOSE 7100 7200 7300 7600
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/onsale"]
CMD ["serve", "--config", "/etc/onsale/onsale.toml"]
