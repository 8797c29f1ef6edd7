# Dockerfile: the images "node" (all programs of a node and of its administrators) and "workload" (the thin client and the example).
# BASE is any image of Debian 12 or 13; docker/base-image makes one where no registry is reached. Needs no BuildKit.
#   deploy/toolchain
#   docker build -f docker/Dockerfile --target node -t enfilade:local .
#   docker build -f docker/Dockerfile --target workload -t enfilade-workload:local .
ARG BASE=debian:bookworm-slim
# An earlier image of the stage "build", whose compiler cache is reused.
ARG EARLIER=${BASE}

FROM ${EARLIER} AS earlier

# Everything is compiled here, also for the test of the bridge's image, which needs dpkg-dev.
FROM ${BASE} AS build
LABEL org.enfilade.image=build
ENV DEBIAN_FRONTEND=noninteractive CCACHE_DIR=/var/local/ccache CCACHE_MAXSIZE=50M CCACHE_DEPEND=1
COPY deploy/packages /src/deploy/packages
RUN apt-get update -qq \
 && apt-get satisfy -y -qq --no-install-recommends $(sed -n 's/^build //p' /src/deploy/packages) \
        ccache dpkg-dev >/dev/null \
 && rm -rf /var/lib/apt/lists/*_*
COPY build/toolchain /toolchain
ENV PATH=/toolchain/bin:$PATH
COPY --from=earlier /var/local /var/local
COPY CMakeLists.txt /src/
COPY common /src/common
COPY proto /src/proto
COPY node /src/node
COPY orchestrator /src/orchestrator
RUN cmake -G Ninja -S /src -B /build -DCMAKE_BUILD_TYPE=Release -DTESTS=OFF -DCMAKE_C_COMPILER_LAUNCHER=ccache >/dev/null \
 && ninja -C /build enfilade enfilade-admin enfilade-node enfilade-tokend enfilade-collateral enfilade-bridge \
 && strip /build/bin/enfilade*
# The packages of the libraries that these load, as this release calls them; the software TPM's driver is loaded by its name.
RUN cd /build/bin && ldd enfilade enfilade-admin enfilade-node enfilade-tokend enfilade-tpm-list enfilade-collateral >/build/loaded \
 && { sed -n 's|.* => /.*\(/[^/]*/[^/]*\) (.*|*\1|p' /build/loaded; echo '*/libtss2-tcti-swtpm.so.0'; } | sort -u | xargs dpkg -S >/build/owners \
 && cut -d: -f1 /build/owners | sort -u >/build/libraries

# What both images have but our programs: so that a change of the source does not install packages again.
FROM ${BASE} AS run
LABEL org.enfilade.image=run
ENV DEBIAN_FRONTEND=noninteractive
COPY deploy/packages /usr/share/enfilade/packages
COPY --from=build /build/libraries /usr/share/enfilade/libraries
# One uid per program, one group: which volumes a container mounts decides what it sees.
# Directories exist with their owners here, so that a new volume mounted over one takes its owner from it.
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends $(sed -n 's/^run //p' /usr/share/enfilade/packages) \
        ca-certificates $(cat /usr/share/enfilade/libraries) >/dev/null \
 && rm -rf /var/lib/apt/lists/*_* /var/cache/apt/archives/*.deb \
 && groupadd -g 990 enfilade \
 && for user in tokend:991 node:992 holder:993 tpm:994 workload:995; do \
        useradd -u "${user#*:}" -g 990 -d /nonexistent -M -s /usr/sbin/nologin "enfilade-${user%:*}" || exit 1; \
    done \
 && install -d -m 0755 /etc/enfilade/services \
 && install -d -m 0700 /var/cache/enfilade \
 && install -d -m 0700 -o 991 -g 990 /var/lib/enfilade-tokend \
 && install -d -m 0700 -o 992 -g 990 /var/lib/enfilade-node \
 && install -d -m 0700 -o 993 -g 990 /var/lib/enfilade/holder \
 && install -d -m 0700 -o 994 -g 990 /var/lib/enfilade/tpm \
 && install -d -m 0700 -o 995 -g 990 /srv/enfilade/device \
 && install -d -m 0700 -o 996 -g 996 /var/lib/enfilade-collateral \
 && install -d -m 1777 /srv/enfilade/dev \
 && install -d -m 0750 -o 991 -g 990 /run/enfilade \
 && install -d -m 0750 -o 994 -g 990 /run/tpm \
 && find / -xdev -perm /6000 -type f -exec chmod a-s {} +

FROM run AS try
LABEL org.enfilade.image=try
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends $(sed -n '/cbor2/d; s/^try //p' /usr/share/enfilade/packages) >/dev/null \
 && rm -rf /var/lib/apt/lists/*_* /var/cache/apt/archives/*.deb \
 && find / -xdev -perm /6000 -type f -exec chmod a-s {} +

FROM run AS node
LABEL org.enfilade.image=node
COPY --from=build /build/bin/enfilade-node /build/bin/enfilade-tokend /build/bin/enfilade-tpm-list /usr/sbin/
COPY --from=build /build/bin/enfilade /build/bin/enfilade-admin /build/bin/enfilade-collateral /usr/bin/
RUN ldd /usr/sbin/enfilade-* /usr/bin/enfilade* >/tmp/libraries && ! grep 'not found' /tmp/libraries
COPY docker/enter /usr/libexec/enfilade/
USER 992:990
HEALTHCHECK --interval=30s --start-period=2m CMD ["/usr/libexec/enfilade/enter", "health"]
ENTRYPOINT ["/usr/libexec/enfilade/enter"]
CMD ["help"]

FROM try AS workload
LABEL org.enfilade.image=workload
COPY --from=build /build/bin/enfilade /usr/bin/
COPY docker/enter /usr/libexec/enfilade/
COPY deploy/examples/unlock-db /usr/share/enfilade/unlock-db
ENV ENFILADE_CONFIG=/srv/enfilade/device/client.yaml
USER 995:990
ENTRYPOINT ["/usr/libexec/enfilade/enter"]
CMD ["workload"]
