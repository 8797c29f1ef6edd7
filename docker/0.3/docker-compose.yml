# docker-compose.yml: runs the example network from the volumes that docker/up of release 0.3 created. It cannot create a network.
#
#   stage gate: 1 of n1 n2      stage vault: 2 of n3 n4 n5      stage final: 1 of n6 n7      c1: documents
#
# Each HSM node is two containers: N-tokend has the token and no network; N has the network and no token. They share a socket.

x-box: &box
  image: ${ENFILADE_IMAGE:-enfilade:local}
  pull_policy: never
  entrypoint: [/usr/libexec/enfilade/enter-0.3]
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    core: 0
    memlock: {soft: 8388608, hard: 8388608}   # secrets are locked: 4 MiB per process
    nofile: {soft: 4096, hard: 4096}
  tmpfs: ["/tmp:size=4m,mode=1777,noexec,nosuid,nodev"]
  mem_limit: 256m
  memswap_limit: 256m
  pids_limit: 64
  restart: "no"
  stop_grace_period: 10s

x-tokend: &tokend
  <<: *box
  user: "991:990"
  command: [tokend]
  network_mode: none
  healthcheck:   # it listens only once all keys are found right
    test: ["CMD", "grep", "-q", "/run/enfilade/tokend.sock$$", "/proc/net/unix"]
    interval: ${ENFILADE_HEALTH_INTERVAL:-5s}
    timeout: 5s
    retries: 24

x-node: &node
  <<: *box
  user: "992:990"
  pids_limit: 256   # nng starts threads by the number of processors
  stop_grace_period: 20s
  healthcheck: &node_health
    test: ["CMD-SHELL", "exec enfilade network status --config /srv/enfilade/published/$$HOSTNAME/operator.yaml"]
    interval: ${ENFILADE_HEALTH_INTERVAL:-5s}
    timeout: 5s
    retries: 24

services:
  n1-tokend:
    <<: *tokend
    hostname: n1-tokend
    volumes: ["n1-token:/var/lib/enfilade/tokend", "n1-run:/run/enfilade"]
  n1:
    <<: *node
    hostname: n1
    command: [node, n1]
    volumes: ["published:/srv/enfilade/published:ro", "n1-state:/var/lib/enfilade/node", "n1-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.11"}}
    depends_on:
      n1-tokend: {condition: service_healthy}
      ceremony: {condition: service_completed_successfully}
  n2-tokend:
    <<: *tokend
    hostname: n2-tokend
    volumes: ["n2-token:/var/lib/enfilade/tokend", "n2-run:/run/enfilade"]
  n2:
    <<: *node
    hostname: n2
    command: [node, n2]
    volumes: ["published:/srv/enfilade/published:ro", "n2-state:/var/lib/enfilade/node", "n2-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.12"}}
    depends_on:
      n2-tokend: {condition: service_healthy}
      ceremony: {condition: service_completed_successfully}
  n3-tokend:
    <<: *tokend
    hostname: n3-tokend
    volumes: ["n3-token:/var/lib/enfilade/tokend", "n3-run:/run/enfilade"]
  n3:
    <<: *node
    hostname: n3
    command: [node, n3]
    volumes: ["published:/srv/enfilade/published:ro", "n3-state:/var/lib/enfilade/node", "n3-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.13"}}
    depends_on:
      n3-tokend: {condition: service_healthy}
      ceremony: {condition: service_completed_successfully}
  n4-tokend:
    <<: *tokend
    hostname: n4-tokend
    volumes: ["n4-token:/var/lib/enfilade/tokend", "n4-run:/run/enfilade"]
  n4:
    <<: *node
    hostname: n4
    command: [node, n4]
    volumes: ["published:/srv/enfilade/published:ro", "n4-state:/var/lib/enfilade/node", "n4-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.14"}}
    depends_on:
      n4-tokend: {condition: service_healthy}
      ceremony: {condition: service_completed_successfully}
  n5-tokend:
    <<: *tokend
    hostname: n5-tokend
    volumes: ["n5-token:/var/lib/enfilade/tokend", "n5-run:/run/enfilade"]
  n5:
    <<: *node
    hostname: n5
    command: [node, n5]
    volumes: ["published:/srv/enfilade/published:ro", "n5-state:/var/lib/enfilade/node", "n5-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.15"}}
    depends_on:
      n5-tokend: {condition: service_healthy}
      ceremony: {condition: service_completed_successfully}
  n6-tokend:
    <<: *tokend
    hostname: n6-tokend
    volumes: ["n6-token:/var/lib/enfilade/tokend", "n6-run:/run/enfilade"]
  n6:
    <<: *node
    hostname: n6
    command: [node, n6]
    volumes: ["published:/srv/enfilade/published:ro", "n6-state:/var/lib/enfilade/node", "n6-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.16"}}
    depends_on:
      n6-tokend: {condition: service_healthy}
      ceremony: {condition: service_completed_successfully}
  n7-tokend:
    <<: *tokend
    hostname: n7-tokend
    volumes: ["n7-token:/var/lib/enfilade/tokend", "n7-run:/run/enfilade"]
  n7:
    <<: *node
    hostname: n7
    command: [node, n7]
    volumes: ["published:/srv/enfilade/published:ro", "n7-state:/var/lib/enfilade/node", "n7-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.17"}}
    depends_on:
      n7-tokend: {condition: service_healthy}
      ceremony: {condition: service_completed_successfully}

  c1:
    <<: *node
    hostname: c1
    command: [node, c1]
    volumes: ["published:/srv/enfilade/published:ro", "server:/srv/enfilade/server:ro", "c1-state:/var/lib/enfilade/node"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.18"}}
    depends_on:
      ceremony: {condition: service_completed_successfully}

  # A software TPM beside the workload: it proves conformance, no hardware stands behind it.
  tpm:
    <<: *box
    image: ${ENFILADE_WORKLOAD_IMAGE:-enfilade-workload:local}
    entrypoint: [/usr/libexec/enfilade/enter]
    user: "994:990"
    network_mode: none
    hostname: tpm
    command: [tpm]
    volumes: ["tpm-state:/var/lib/enfilade/tpm", "tpm-run:/run/tpm"]
    healthcheck:
      test: ["CMD", "test", "-e", "/run/tpm/measured"]
      interval: ${ENFILADE_HEALTH_INTERVAL:-5s}
      timeout: 5s
      retries: 24

  # Signs a new status and generates a new chain at each start.
  ceremony:
    <<: *box
    user: "993:990"
    network_mode: none
    command: [ceremony]
    volumes: ["ceremony:/var/lib/enfilade/ceremony", "published:/srv/enfilade/published", "device:/srv/enfilade/device"]
    healthcheck: {disable: true}

  # Twice a day: what is past half of its time is signed anew and put where c1 serves it. Healthy: the status is not overdue.
  renew:
    <<: *box
    user: "993:990"
    network_mode: none
    hostname: renew
    command: [renew]
    volumes: ["ceremony:/var/lib/enfilade/ceremony:ro", "published:/srv/enfilade/published"]
    healthcheck:
      test: ["CMD-SHELL", "find /srv/enfilade/published/config/status.note -mmin -1560 | grep -q ."]
      interval: ${ENFILADE_HEALTH_INTERVAL:-5s}
      timeout: 5s
      retries: 24
    depends_on:
      ceremony: {condition: service_completed_successfully}

  workload:
    <<: *box
    image: ${ENFILADE_WORKLOAD_IMAGE:-enfilade-workload:local}
    user: "995:990"
    init: true
    hostname: workload
    command: [workload]
    volumes: ["device:/srv/enfilade/device:ro", "workload-state:/var/lib/enfilade/workload", "tpm-run:/run/tpm:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.30"}}
    healthcheck:
      test: ["CMD", "test", "-e", "/var/lib/enfilade/workload/device.key", "-a", "-e", "/run/tpm/measured"]
      interval: ${ENFILADE_HEALTH_INTERVAL:-5s}
      timeout: 5s
      retries: 24
    depends_on:
      ceremony: {condition: service_completed_successfully}

networks:
  # A capture of everything that the hosts say to one another: tcpdump -i br-enfilade on the engine's machine.
  lan:
    driver: bridge
    driver_opts: {com.docker.network.bridge.name: "${ENFILADE_BRIDGE:-br-enfilade}"}
    ipam: {config: [{subnet: "${ENFILADE_SUBNET:-172.31.77}.0/24"}]}

# *-run are memory: sockets, the public halves of a token's keys, tokend's private copies of the token.
x-run: &run
  driver: local
  driver_opts: {type: tmpfs, device: tmpfs, o: "size=16m,uid=991,gid=990,mode=0750,noexec,nosuid,nodev"}

volumes:
  n1-token: {}
  n1-state: {}
  n1-run: *run
  n2-token: {}
  n2-state: {}
  n2-run: *run
  n3-token: {}
  n3-state: {}
  n3-run: *run
  n4-token: {}
  n4-state: {}
  n4-run: *run
  n5-token: {}
  n5-state: {}
  n5-run: *run
  n6-token: {}
  n6-state: {}
  n6-run: *run
  n7-token: {}
  n7-state: {}
  n7-run: *run
  c1-state: {}
  ceremony: {}
  published: {}
  server: {}
  device: {}
  workload-state: {}
  tpm-state: {}
  tpm-run:
    driver: local
    driver_opts: {type: tmpfs, device: tmpfs, o: "size=1m,uid=994,gid=990,mode=0750,noexec,nosuid,nodev"}
