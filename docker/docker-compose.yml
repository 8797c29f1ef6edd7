# docker-compose.yml: the example network. Run docker/up, which also gives out the invitation and has the first change signed.
# For docker-compose 1.29 and compose v2. docker/README.md explains the containers and their volumes.
#
#   stage gate: 1 of n1 n2      stage vault: 2 of n3 n4 n5      stage final: 1 of n6 n7      c1: documents

x-confined: &confined
  image: ${ENFILADE_IMAGE:-enfilade:local}
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    core: 0
    memlock: {soft: 8388608, hard: 8388608}   # each process locks 4 MiB for secrets
    nofile: {soft: 4096, hard: 4096}
  tmpfs: ["/tmp:size=4m,mode=1777,noexec,nosuid,nodev"]
  mem_limit: 256m
  memswap_limit: 256m
  pids_limit: 64
  restart: "no"
  healthcheck: &health
    test: [CMD, /usr/libexec/enfilade/enter, watch]
    interval: ${ENFILADE_HEALTH_INTERVAL:-5s}
    timeout: 6m         # in a healthy container, one probe lasts five minutes
    start_period: 10m   # a node does not start before the first change is in force

x-admin: &admin
  <<: *confined
  command: [admin]
  user: "0:0"
  networks: [lan]
  cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID]
  healthcheck: {disable: true}

x-joining: &joining
  ENFILADE_INVITATION: ${ENFILADE_INVITATION:-}
  ENFILADE_OPTIONS: --listen 0.0.0.0:7600

x-tokend: &tokend
  <<: *confined
  command: [tokend]
  user: "991:990"
  network_mode: none

x-node: &node
  <<: *confined
  command: [node]
  user: "992:990"
  pids_limit: 256   # nng starts threads by the number of processors
  stop_grace_period: 20s

x-holder: &holder
  <<: *confined
  command: [idle]
  user: "993:990"
  networks: [lan]
  working_dir: /var/lib/enfilade/holder
  environment: {ENFILADE_CONFIG: /var/lib/enfilade/holder/client.yaml}
  healthcheck: {disable: true}

services:
  c1-admin:
    <<: *admin
    environment:
      ENFILADE_NETWORK: docker.example
      ENFILADE_NODE: c1
      ENFILADE_ADDRESS: "${ENFILADE_SUBNET:-172.31.77}.18:7600"
      ENFILADE_REGION: west
      ENFILADE_OPERATOR: op1
      ENFILADE_OPTIONS: --listen 0.0.0.0:7600
    volumes: ["c1-config:/etc/enfilade", "c1-cache:/var/cache/enfilade", "c1-state:/var/lib/enfilade-node"]
  c1:
    <<: *node
    hostname: c1
    volumes: ["c1-config:/etc/enfilade:ro", "c1-state:/var/lib/enfilade-node"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.18"}}
  renew:   # the signer service
    <<: *confined
    command: [signer]
    user: "0:0"
    networks: [lan]
    volumes: ["c1-config:/etc/enfilade:ro", "c1-cache:/var/cache/enfilade"]

  n1-admin:
    <<: *admin
    environment:
      {<<: *joining, ENFILADE_NODE: n1, ENFILADE_ADDRESS: "${ENFILADE_SUBNET:-172.31.77}.11:7600", ENFILADE_REGION: west, ENFILADE_OPERATOR: op1}
    volumes: ["n1-config:/etc/enfilade", "n1-cache:/var/cache/enfilade", "n1-state:/var/lib/enfilade-node",
              "n1-token:/var/lib/enfilade-tokend", "n1-run:/run/enfilade"]
  n1-tokend:
    <<: *tokend
    volumes: ["n1-config:/etc/enfilade:ro", "n1-token:/var/lib/enfilade-tokend", "n1-run:/run/enfilade"]
  n1:
    <<: *node
    hostname: n1
    volumes: ["n1-config:/etc/enfilade:ro", "n1-state:/var/lib/enfilade-node", "n1-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.11"}}
    depends_on: [n1-tokend]

  n2-admin:
    <<: *admin
    environment:
      {<<: *joining, ENFILADE_NODE: n2, ENFILADE_ADDRESS: "${ENFILADE_SUBNET:-172.31.77}.12:7600", ENFILADE_REGION: east, ENFILADE_OPERATOR: op2}
    volumes: ["n2-config:/etc/enfilade", "n2-cache:/var/cache/enfilade", "n2-state:/var/lib/enfilade-node",
              "n2-token:/var/lib/enfilade-tokend", "n2-run:/run/enfilade"]
  n2-tokend:
    <<: *tokend
    volumes: ["n2-config:/etc/enfilade:ro", "n2-token:/var/lib/enfilade-tokend", "n2-run:/run/enfilade"]
  n2:
    <<: *node
    hostname: n2
    volumes: ["n2-config:/etc/enfilade:ro", "n2-state:/var/lib/enfilade-node", "n2-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.12"}}
    depends_on: [n2-tokend]

  n3-admin:
    <<: *admin
    environment:
      {<<: *joining, ENFILADE_NODE: n3, ENFILADE_ADDRESS: "${ENFILADE_SUBNET:-172.31.77}.13:7600", ENFILADE_REGION: west, ENFILADE_OPERATOR: op3}
    volumes: ["n3-config:/etc/enfilade", "n3-cache:/var/cache/enfilade", "n3-state:/var/lib/enfilade-node",
              "n3-token:/var/lib/enfilade-tokend", "n3-run:/run/enfilade"]
  n3-tokend:
    <<: *tokend
    volumes: ["n3-config:/etc/enfilade:ro", "n3-token:/var/lib/enfilade-tokend", "n3-run:/run/enfilade"]
  n3:
    <<: *node
    hostname: n3
    volumes: ["n3-config:/etc/enfilade:ro", "n3-state:/var/lib/enfilade-node", "n3-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.13"}}
    depends_on: [n3-tokend]

  n4-admin:
    <<: *admin
    environment:
      {<<: *joining, ENFILADE_NODE: n4, ENFILADE_ADDRESS: "${ENFILADE_SUBNET:-172.31.77}.14:7600", ENFILADE_REGION: east, ENFILADE_OPERATOR: op4}
    volumes: ["n4-config:/etc/enfilade", "n4-cache:/var/cache/enfilade", "n4-state:/var/lib/enfilade-node",
              "n4-token:/var/lib/enfilade-tokend", "n4-run:/run/enfilade"]
  n4-tokend:
    <<: *tokend
    volumes: ["n4-config:/etc/enfilade:ro", "n4-token:/var/lib/enfilade-tokend", "n4-run:/run/enfilade"]
  n4:
    <<: *node
    hostname: n4
    volumes: ["n4-config:/etc/enfilade:ro", "n4-state:/var/lib/enfilade-node", "n4-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.14"}}
    depends_on: [n4-tokend]

  n5-admin:
    <<: *admin
    environment:
      {<<: *joining, ENFILADE_NODE: n5, ENFILADE_ADDRESS: "${ENFILADE_SUBNET:-172.31.77}.15:7600", ENFILADE_REGION: north, ENFILADE_OPERATOR: op5}
    volumes: ["n5-config:/etc/enfilade", "n5-cache:/var/cache/enfilade", "n5-state:/var/lib/enfilade-node",
              "n5-token:/var/lib/enfilade-tokend", "n5-run:/run/enfilade"]
  n5-tokend:
    <<: *tokend
    volumes: ["n5-config:/etc/enfilade:ro", "n5-token:/var/lib/enfilade-tokend", "n5-run:/run/enfilade"]
  n5:
    <<: *node
    hostname: n5
    volumes: ["n5-config:/etc/enfilade:ro", "n5-state:/var/lib/enfilade-node", "n5-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.15"}}
    depends_on: [n5-tokend]

  n6-admin:
    <<: *admin
    environment:
      {<<: *joining, ENFILADE_NODE: n6, ENFILADE_ADDRESS: "${ENFILADE_SUBNET:-172.31.77}.16:7600", ENFILADE_REGION: west, ENFILADE_OPERATOR: op6}
    volumes: ["n6-config:/etc/enfilade", "n6-cache:/var/cache/enfilade", "n6-state:/var/lib/enfilade-node",
              "n6-token:/var/lib/enfilade-tokend", "n6-run:/run/enfilade"]
  n6-tokend:
    <<: *tokend
    volumes: ["n6-config:/etc/enfilade:ro", "n6-token:/var/lib/enfilade-tokend", "n6-run:/run/enfilade"]
  n6:
    <<: *node
    hostname: n6
    volumes: ["n6-config:/etc/enfilade:ro", "n6-state:/var/lib/enfilade-node", "n6-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.16"}}
    depends_on: [n6-tokend]

  n7-admin:
    <<: *admin
    environment:
      {<<: *joining, ENFILADE_NODE: n7, ENFILADE_ADDRESS: "${ENFILADE_SUBNET:-172.31.77}.17:7600", ENFILADE_REGION: east, ENFILADE_OPERATOR: op7}
    volumes: ["n7-config:/etc/enfilade", "n7-cache:/var/cache/enfilade", "n7-state:/var/lib/enfilade-node",
              "n7-token:/var/lib/enfilade-tokend", "n7-run:/run/enfilade"]
  n7-tokend:
    <<: *tokend
    volumes: ["n7-config:/etc/enfilade:ro", "n7-token:/var/lib/enfilade-tokend", "n7-run:/run/enfilade"]
  n7:
    <<: *node
    hostname: n7
    volumes: ["n7-config:/etc/enfilade:ro", "n7-state:/var/lib/enfilade-node", "n7-run:/run/enfilade:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.17"}}
    depends_on: [n7-tokend]

  # The machines of the three administrators, and of the owner.
  alice: {<<: *holder, hostname: alice, volumes: ["alice:/var/lib/enfilade/holder"]}
  bob: {<<: *holder, hostname: bob, volumes: ["bob:/var/lib/enfilade/holder"]}
  carol: {<<: *holder, hostname: carol, volumes: ["carol:/var/lib/enfilade/holder"]}
  dba: {<<: *holder, hostname: dba, volumes: ["dba:/var/lib/enfilade/holder"]}

  # A software TPM speaks the real protocol, but no hardware protects its keys.
  tpm:
    <<: *confined
    image: ${ENFILADE_WORKLOAD_IMAGE:-enfilade-workload:local}
    command: [tpm]
    user: "994:990"
    network_mode: none
    volumes: ["tpm-state:/var/lib/enfilade/tpm", "tpm-run:/run/tpm"]
  workload:
    <<: *confined
    image: ${ENFILADE_WORKLOAD_IMAGE:-enfilade-workload:local}
    command: [workload]
    user: "995:990"
    hostname: workload
    environment: {ENFILADE_INVITATION: "${ENFILADE_INVITATION:-}"}
    volumes: ["device:/srv/enfilade/device", "tpm-run:/run/tpm:ro"]
    networks: {lan: {ipv4_address: "${ENFILADE_SUBNET:-172.31.77}.30"}}

networks:
  lan:
    driver: bridge
    driver_opts: {com.docker.network.bridge.name: "${ENFILADE_BRIDGE:-br-enfilade}"}
    ipam: {config: [{subnet: "${ENFILADE_SUBNET:-172.31.77}.0/24", ip_range: "${ENFILADE_SUBNET:-172.31.77}.128/25", gateway: "${ENFILADE_SUBNET:-172.31.77}.1"}]}

# This volume is in memory. It holds tokend's socket and its private copies of the token.
x-run: &run
  driver: local
  driver_opts: {type: tmpfs, device: tmpfs, o: "size=16m,uid=991,gid=990,mode=0750,noexec,nosuid,nodev"}

volumes:
  c1-config: {}
  c1-cache: {}
  c1-state: {}
  n1-config: {}
  n1-cache: {}
  n1-state: {}
  n1-token: {}
  n1-run: *run
  n2-config: {}
  n2-cache: {}
  n2-state: {}
  n2-token: {}
  n2-run: *run
  n3-config: {}
  n3-cache: {}
  n3-state: {}
  n3-token: {}
  n3-run: *run
  n4-config: {}
  n4-cache: {}
  n4-state: {}
  n4-token: {}
  n4-run: *run
  n5-config: {}
  n5-cache: {}
  n5-state: {}
  n5-token: {}
  n5-run: *run
  n6-config: {}
  n6-cache: {}
  n6-state: {}
  n6-token: {}
  n6-run: *run
  n7-config: {}
  n7-cache: {}
  n7-state: {}
  n7-token: {}
  n7-run: *run
  alice: {}
  bob: {}
  carol: {}
  dba: {}
  device: {}
  tpm-state: {}
  tpm-run:
    driver: local
    driver_opts: {type: tmpfs, device: tmpfs, o: "size=1m,uid=994,gid=990,mode=0750,noexec,nosuid,nodev"}
