# Dockerfile: the images "node" (enfilade-node, enfilade-tokend, enfilade) and "workload" (enfilade, a software TPM, the example).
# BASE is any image of Debian 12 or 13; docker/base-image makes one where no registry is reached. Needs no BuildKit.
#   docker build -f docker/Dockerfile --target node -t enfilade:local .
#   docker build -f docker/Dockerfile --target workload -t enfilade-workload:local .
ARG BASE=debian:bookworm-slim

FROM ${BASE} AS build
LABEL org.enfilade.image=build
ENV DEBIAN_FRONTEND=noninteractive
COPY deploy/packages /src/deploy/packages
RUN apt-get update -qq \
 && apt-get satisfy -y -qq --no-install-recommends $(sed -n '/xmlsec/d; s/^build //p' /src/deploy/packages) >/dev/null \
 && rm -rf /var/lib/apt/lists/*_*
COPY CMakeLists.txt /src/
COPY common /src/common
COPY proto /src/proto
COPY node /src/node
COPY orchestrator /src/orchestrator
RUN cmake -G Ninja -S /src -B /build -DCMAKE_BUILD_TYPE=Release -DTESTS=OFF -DHELPERS=OFF >/dev/null \
 && ninja -C /build enfilade enfilade-node enfilade-tokend \
 && strip /build/bin/enfilade /build/bin/enfilade-node /build/bin/enfilade-tokend
# The packages of the libraries that these load, as this release calls them; the software TPM's driver is loaded by its name.
RUN ldd /build/bin/enfilade /build/bin/enfilade-node /build/bin/enfilade-tokend >/build/loaded \
 && { sed -n 's|.* => /.*\(/[^/]*/[^/]*\) (.*|*\1|p' /build/loaded; echo '*/libtss2-tcti-swtpm.so.0'; } | sort -u | xargs dpkg -S >/build/owners \
 && cut -d: -f1 /build/owners | sort -u >/build/libraries

# What both images have but our programs: so that a change of the source does not install packages again.
FROM ${BASE} AS run
LABEL org.enfilade.image=run
ENV DEBIAN_FRONTEND=noninteractive
COPY deploy/packages /usr/share/enfilade/packages
COPY --from=build /build/libraries /usr/share/enfilade/libraries
# One uid per program, one group: which volumes a container mounts decides what it sees.
# Folders exist with their owners here, so that a new volume mounted over one takes its owner from it.
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends $(sed -n 's/^run //p' /usr/share/enfilade/packages) \
        $(cat /usr/share/enfilade/libraries) >/dev/null \
 && rm -rf /var/lib/apt/lists/*_* /var/cache/apt/archives/*.deb \
 && groupadd -g 990 enfilade \
 && for user in tokend:991 node:992 ceremony:993 tpm:994 workload:995; do \
        useradd -u "${user#*:}" -g 990 -d /nonexistent -M -s /usr/sbin/nologin "enfilade-${user%:*}" \
     && install -d -m 0700 -o "${user#*:}" -g 990 "/var/lib/enfilade/${user%:*}" || exit 1; \
    done \
 && install -d -m 0750 -o 993 -g 990 /srv/enfilade/published /srv/enfilade/server /srv/enfilade/device \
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
COPY --from=build /build/bin/enfilade-node /build/bin/enfilade-tokend /usr/sbin/
COPY --from=build /build/bin/enfilade /usr/bin/
RUN ldd /usr/sbin/enfilade-node /usr/sbin/enfilade-tokend /usr/bin/enfilade >/tmp/libraries && ! grep 'not found' /tmp/libraries
COPY docker/enter /usr/libexec/enfilade/
USER 992:990
ENTRYPOINT ["/usr/libexec/enfilade/enter"]
CMD ["help"]

FROM try AS workload
LABEL org.enfilade.image=workload
COPY --from=build /build/bin/enfilade /usr/bin/
COPY docker/enter /usr/libexec/enfilade/
RUN ln -s enter /usr/libexec/enfilade/take-keys
COPY deploy/examples/unlock-db /usr/share/enfilade/unlock-db
COPY deploy/examples/network.yaml /usr/share/enfilade/network.yaml
ENV ENFILADE_CONFIG=/srv/enfilade/device/client.yaml
USER 995:990
ENTRYPOINT ["/usr/libexec/enfilade/enter"]
CMD ["workload"]
