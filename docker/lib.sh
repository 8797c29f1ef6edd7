# lib.sh: what docker/up, down, test and base-image share: names, the engine, compose. Sourced, not run; needs $top.
# shellcheck shell=bash disable=SC2034 # names for those who source this

say() { printf '%s\n' "$*" >&2; }
die() { printf 'docker: %s\n' "$1" >&2; exit "${2:-1}"; }

# Names that a second network on the same engine must change: project, subnet, bridge.
export COMPOSE_PROJECT_NAME=${COMPOSE_PROJECT_NAME:-enfilade}
export ENFILADE_SUBNET=${ENFILADE_SUBNET:-172.31.77} ENFILADE_BRIDGE=${ENFILADE_BRIDGE:-br-enfilade}
export ENFILADE_IMAGE=${ENFILADE_IMAGE:-enfilade:local} ENFILADE_WORKLOAD_IMAGE=${ENFILADE_WORKLOAD_IMAGE:-enfilade-workload:local}
export COMPOSE_HTTP_TIMEOUT=${COMPOSE_HTTP_TIMEOUT:-300} # a busy machine needs over a minute to start 30 containers

engine_ready() { command -v docker >/dev/null && timeout 20 docker version --format '{{.Server.Version}}' >/dev/null 2>&1; }

engine_needed() {
    command -v docker >/dev/null || die "docker is not installed: apt-get install docker.io docker-compose" 2
    engine_ready || die "no Docker engine answers (docker version fails): start it, and run this as a user who may use it" 4
}

# within SECONDS COMMAND…: a limit in the same process group, since Ctrl-C reaches no other
within() { timeout --foreground "$@"; }

# compose_found: is there docker-compose 1.29 or the v2 plugin? $ENFILADE_COMPOSE decides, or is the one found
compose_found() {
    local candidates=("docker compose" docker-compose)
    [ -z "${ENFILADE_COMPOSE:-}" ] || candidates=("$ENFILADE_COMPOSE")
    for ENFILADE_COMPOSE in "${candidates[@]}"; do
        # shellcheck disable=SC2086 # two words
        ! $ENFILADE_COMPOSE version >/dev/null 2>&1 || return 0
    done
    return 1
}

# compose ARGUMENTS…: after compose_found
compose() {
    # shellcheck disable=SC2086
    within "${ENFILADE_COMPOSE_S:-600}" $ENFILADE_COMPOSE -f "$top/docker/docker-compose.yml" "$@"
}

# container SERVICE: its id, running or not; nothing when there is none
container() {
    docker ps -aq --filter "label=com.docker.compose.project=$COMPOSE_PROJECT_NAME" \
        --filter "label=com.docker.compose.service=$1" --filter label=com.docker.compose.oneoff=False | head -n 1
}

# state SERVICE: healthy, starting, unhealthy, exited 1, …
state() {
    local id
    id=$(container "$1")
    [ -n "$id" ] || { printf missing; return 0; }
    docker inspect -f '{{if .State.Running}}{{if .State.Health}}{{.State.Health.Status}}{{else}}running{{end}}{{else}}{{.State.Status}} {{.State.ExitCode}}{{end}}' "$id"
}

# inside SERVICE COMMAND…: runs the command in that container
inside() {
    local id
    id=$(container "$1")
    shift
    within 300 docker exec -i "$id" "$@"
}

hsm_nodes=(n1 n2 n3 n4 n5 n6 n7)
serving=("${hsm_nodes[@]/%/-tokend}" "${hsm_nodes[@]}" c1 renew tpm workload)

# walk: the workload opens its database; the rows stand on stdout, the visits on stderr
walk() {
    within 120 docker exec "$(container workload)" enfilade run unlock-db --table -- \
        /usr/share/enfilade/unlock-db/show-db /srv/enfilade/device/patients.db
}
