# production.yml: one host of a network, either an HSM node or a configuration server. For docker-compose 1.29 and compose v2.
# Copy it to a directory of its own as docker-compose.yml, and put the variables into .env there. docker/README.md has the steps.

x-confined: &confined
  image: ${ENFILADE_IMAGE:-enfilade:local}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    core: 0
    memlock: {soft: 8388608, hard: 8388608}   # each process locks 4 MiB for secrets
    nofile: {soft: 8192, hard: 8192}
  tmpfs: ["/tmp:size=16m,mode=1777,noexec,nosuid,nodev"]
  network_mode: host   # so that policies and rate limits see the workloads' own addresses
  restart: unless-stopped
  stop_grace_period: 30s
  logging: {driver: json-file, options: {max-size: 10m, max-file: "10"}}
  healthcheck: {interval: "${ENFILADE_HEALTH_INTERVAL:-30s}"}

# admin and tokend reach the HSM. If its module needs `devices`, `group_add` or variables, add them to both.
services:
  admin:
    <<: *confined
    command: [admin]
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID]   # to act as the users of tokend and the node
    environment:
      ENFILADE_NODE: ${ENFILADE_NODE:-}
      ENFILADE_ADDRESS: ${ENFILADE_ADDRESS:-}
      ENFILADE_REGION: ${ENFILADE_REGION:-}
      ENFILADE_OPERATOR: ${ENFILADE_OPERATOR:-}
      ENFILADE_INVITATION: ${ENFILADE_INVITATION:-}
      ENFILADE_NETWORK: ${ENFILADE_NETWORK:-}
      ENFILADE_OPTIONS: ${ENFILADE_OPTIONS:-}
    volumes:
      - config:/etc/enfilade
      - cache:/var/cache/enfilade
      - state:/var/lib/enfilade-node
      - token:/var/lib/enfilade-tokend
      - run:/run/enfilade
      - ./hsm:/opt/hsm:ro
      - ./backup:/backup
      - scratch:/var/tmp   # for the data in a backup of the keys, which are in /dev/shm meanwhile
  tokend:
    <<: *confined
    command: [tokend]
    user: "991:990"
    network_mode: ${ENFILADE_HSM_NETWORK:-none}
    volumes: ["config:/etc/enfilade:ro", "token:/var/lib/enfilade-tokend", "run:/run/enfilade", "./hsm:/opt/hsm:ro"]

  node:
    <<: *confined
    command: [node]
    user: "992:990"
    volumes: ["config:/etc/enfilade:ro", "state:/var/lib/enfilade-node", "run:/run/enfilade:ro"]
    depends_on: [tokend]   # so that tokend is stopped last
  signer:
    <<: *confined
    command: [signer]
    user: "0:0"   # root owns the status key
    volumes: ["config:/etc/enfilade:ro", "cache:/var/cache/enfilade"]
  backup:
    <<: *confined
    command: [backup]
    user: "0:0"
    cap_add: [DAC_OVERRIDE, SETGID, SETUID]   # to read the store as the node's user
    volumes:
      - config:/etc/enfilade:ro
      - cache:/var/cache/enfilade
      - state:/var/lib/enfilade-node
      - ${ENFILADE_BACKUP:-/mnt/enfilade}:/mnt/enfilade
  collateral:
    <<: *confined
    profiles: [collateral]
    command: [collateral]
    user: "0:0"
    cap_add: [DAC_OVERRIDE, SETGID, SETUID]   # to reach the node's control socket, and to download as another user
    environment:
      ENFILADE_COLLATERAL_OPTIONS: ${ENFILADE_COLLATERAL_OPTIONS:-}
      ENFILADE_COLLATERAL_PROXY: ${ENFILADE_COLLATERAL_PROXY:-}
    volumes:
      - config:/etc/enfilade:ro
      - cache:/var/cache/enfilade
      - state:/var/lib/enfilade-node:ro
      - collateral:/var/lib/enfilade-collateral
      - ./samples:/samples:ro

volumes:
  collateral: {}
  config: {}
  cache: {}
  scratch: {}
  state: {}
  token: {}
  run:   # in memory: tokend's socket and its private copies of the token
    driver: local
    driver_opts: {type: tmpfs, device: tmpfs, o: "size=16m,uid=991,gid=990,mode=0750,noexec,nosuid,nodev"}
