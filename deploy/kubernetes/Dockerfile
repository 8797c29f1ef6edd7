# Dockerfile: the image that the manifests in this directory run. Its context is a directory with the packages from deploy/make-debs:
#   docker build -f deploy/kubernetes/Dockerfile -t registry.example/enfilade-bridge:0.11 build/debs/12
ARG BASE=debian:bookworm-slim
FROM ${BASE}
COPY libenfilade0_*.deb enfilade-bridge_*.deb /tmp/packages/
RUN apt-get update -qq \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends /tmp/packages/*.deb >/dev/null \
 && rm -rf /tmp/packages /var/lib/apt/lists/*_*
ENTRYPOINT ["enfilade-bridge"]
