# `make image` builds this file; .ci/image lists its variables.

ARG BUILDER_IMAGE=docker.io/library/rust:1.100.1-slim-trixie
ARG BASE_IMAGE=gcr.io/distroless/static-debian13:nonroot

# Cross-compile for TARGETARCH: rustc is many times slower under emulation.
FROM --platform=$BUILDPLATFORM ${BUILDER_IMAGE} AS build
ARG TARGETARCH
WORKDIR /build
# gcc compiles ring and links the binary. The image ships the target's libc6 and libgcc-s1.
RUN set -eu; \
    case "$TARGETARCH" in \
        amd64) rust=x86_64-unknown-linux-gnu; gnu=x86_64-linux-gnu; package=gcc-x86-64-linux-gnu ;; \
        arm64) rust=aarch64-unknown-linux-gnu; gnu=aarch64-linux-gnu; package=gcc-aarch64-linux-gnu ;; \
        *) echo "zonewise's image is built for amd64 and arm64, not for '$TARGETARCH': see .ci/image" >&2; exit 1 ;; \
    esac; \
    dpkg --add-architecture "$TARGETARCH"; \
    apt-get update; \
    apt-get install -y --no-install-recommends "libc6:$TARGETARCH" "libgcc-s1:$TARGETARCH"; \
    command -v "$gnu-gcc" || apt-get install -y --no-install-recommends "$package" "libc6-dev-$TARGETARCH-cross"; \
    rm -rf /var/lib/apt/lists/*; \
    [ -d "$(rustc --print target-libdir --target "$rust")" ] || rustup target add "$rust"; \
    mkdir .cargo; \
    printf '[build]\ntarget = "%s"\n[target.%s]\nlinker = "%s-gcc"\n' "$rust" "$rust" "$gnu" > .cargo/config.toml

# .dockerignore selects the sources.
COPY . .
ARG REVISION
# A published release sets this, so that messages link to its manual (crates/client/build.rs).
ARG ADDRESS_OF_ZONEWISE
# The caches keep the compiled dependencies. Touch the sources: cargo would skip those that are older than a cached build.
# One lock guards both caches. buildah 1.28 releases only that of the last mount, so a second platform would wait without end.
RUN --mount=type=cache,id=zonewise-target,target=/target \
    --mount=type=cache,id=zonewise-registry,target=/usr/local/cargo/registry,sharing=locked \
    set -eu; \
    .ci/crates /image/usr/share/doc/zonewise; \
    find . -type f -exec touch {} +; \
    COMMIT_OF_ZONEWISE="${REVISION:-}" cargo build --profile dist --locked --bin zonewise --target-dir "/target/$TARGETARCH"; \
    install -D -t /image/usr/local/bin "/target/$TARGETARCH"/*-linux-gnu/dist/zonewise
# Add the binary's shared libraries, the other licenses, and the package lists that vulnerability scanners read.
RUN set -eu; \
    zonewise=/image/usr/local/bin/zonewise; \
    interpreter=$(readelf --program-headers "$zonewise" | sed -n 's/.*interpreter: \(.*\)]/\1/p'); \
    libraries=$(dirname "$(readlink -f "/usr$interpreter")"); \
    install -D -m 644 -t /image/usr/share/doc/zonewise LICENSE; \
    for library in "$(basename "$interpreter")" \
            $(readelf --dynamic "$zonewise" | sed -n 's/.*NEEDED.*\[\(.*\)\]/\1/p'); do \
        install -D -t "/image$libraries" "$libraries/$library"; \
    done; \
    cp -P --parents "/usr$interpreter" /image; \
    mkdir -p /image/var/lib/dpkg/status.d; \
    for package in libc6 libgcc-s1; do \
        dpkg-query --status "$package:$TARGETARCH" > "/image/var/lib/dpkg/status.d/$package"; \
        install -D -m 644 -t "/image/usr/share/doc/$package" "/usr/share/doc/$package/copyright"; \
    done; \
    for file in doc/libc6/copyright doc/libgcc-s1/copyright common-licenses/LGPL-2.1 common-licenses/GPL-3; do \
        printf '\n=== Shared libraries: %s\n\n' "/usr/share/$file"; \
        cat "/usr/share/$file"; \
    done >> /image/usr/share/doc/zonewise/THIRD-PARTY-LICENSES

# Without the flag, buildah keeps the platform of the stage before.
FROM --platform=$TARGETPLATFORM ${BASE_IMAGE}
COPY --from=build /image/ /
USER 65532:65532
WORKDIR /
EXPOSE 8443 8080
ENTRYPOINT ["/usr/local/bin/zonewise"]

ARG BASE_IMAGE
ARG VERSION=unknown
ARG REVISION=unknown
ARG SOURCE=unknown
ARG LICENSES=Apache-2.0
LABEL org.opencontainers.image.title="zonewise" \
      org.opencontainers.image.description="Admission webhook that keeps Kubernetes traffic in its zone, and lets a busy zone borrow pods" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION" \
      org.opencontainers.image.source="$SOURCE" \
      org.opencontainers.image.licenses="$LICENSES" \
      org.opencontainers.image.base.name="$BASE_IMAGE"
