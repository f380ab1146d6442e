# konsulctl, for init containers, Jobs and CI.
#   docker build -f Dockerfile.ctl -t konsul-mesh/konsulctl:0.6.0 --build-arg COMMIT=$(git rev-parse HEAD) .

# The sdk, node and build stages are the same in the Dockerfiles of all programs, so the layer cache compiles them once.
FROM --platform=$BUILDPLATFORM mcr.microsoft.com/dotnet/sdk:11.0 AS sdk
FROM --platform=$BUILDPLATFORM docker.io/library/node:26-bookworm-slim AS node

# A native program needs a glibc as new as the one it is linked with. Debian 12's lets the tarballs ship the same files as the images.
FROM --platform=$BUILDPLATFORM docker.io/library/debian:12-slim AS build
ARG TARGETARCH
COPY eng/images/toolchain.sh /
RUN bash /toolchain.sh "$TARGETARCH"
COPY --from=sdk /usr/share/dotnet/ /usr/share/dotnet/
COPY --from=node /usr/local/ /opt/node/
# Node.js has its own list of CAs, which lacks one that the base image adds for a package mirror.
ENV PATH=/usr/share/dotnet:/opt/node/bin:/usr/bin:/bin \
    NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt \
    DOTNET_CLI_TELEMETRY_OPTOUT=1 \
    DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=1 \
    DOTNET_GENERATE_ASPNET_CERTIFICATE=false \
    DOTNET_NOLOGO=1 \
    DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
WORKDIR /src
COPY . .
# How the programs are compiled: see eng/build/restore.sh.
ARG AOT=on
RUN --mount=type=cache,id=konsul-nuget,target=/root/.nuget/packages \
    --mount=type=cache,id=konsul-programs,target=/var/cache/konsul,sharing=locked \
    ARCH=$TARGETARCH AOT=$AOT PROGRAM_CACHE=/var/cache/konsul/$TARGETARCH NO_STAMP=1 eng/build/dist.sh && rm -rf artifacts ui/node_modules
# Shown by --version; the build context has no .git. It comes last, so that a new commit compiles nothing.
ARG COMMIT
RUN eng/build/stamp.sh "$COMMIT" dist/bin/*

# Scripts and `konsulctl lock` need a shell and the usual tools.
FROM --platform=$BUILDPLATFORM docker.io/library/debian:13-slim AS root
ARG TARGETARCH
COPY eng/images/rootfs.sh /
RUN bash /rootfs.sh "$TARGETARCH" libssl3t64 libstdc++6 \
    bash coreutils dash diffutils findutils grep gzip hostname mawk sed tar

FROM scratch
COPY --from=root /rootfs/ /
COPY --from=build /src/dist/bin/konsulctl /opt/konsul/
COPY --from=build /src/dist/notices/konsulctl/ /usr/share/doc/konsulctl/
ENV DOTNET_EnableDiagnostics=0 \
    PATH=/opt/konsul:/usr/bin:/bin
# Numeric, so that the kubelet can verify runAsNonRoot.
USER 1654:1654
ENTRYPOINT ["/opt/konsul/konsulctl"]
