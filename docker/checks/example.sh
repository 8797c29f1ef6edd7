# example.sh: checks the example network that docker/up has started.
# shellcheck shell=bash disable=SC2154,SC2016 # lib.sh sets the names; the containers' shells expand what is in single quotes

# ---- what each container may

uid_of() {
    case $1 in
    *tokend) echo 991 ;;
    n? | c1 | node) echo 992 ;;
    alice | bob | carol | dba) echo 993 ;;
    tpm) echo 994 ;;
    workload) echo 995 ;;
    *admin | signer | renew) echo 0 ;;
    esac
}

confinement() { # SERVICE…
    local s uid capabilities got want wrong=()
    for s in "$@"; do
        # This reads every process, except those of the engine that are starting a health check.
        got=$(inside "$s" sh -c 'for p in /proc/[0-9]*/status; do
                s=$(cat "$p" 2>/dev/null)
                case $s in Name:?runc*) ;; *) printf "%s\n" "$s" ;; esac
            done | grep -E "^(Uid|Cap(Prm|Eff|Bnd|Amb)|NoNewPrivs|Seccomp):" |
            tr -s "\t " " " | sort -u | tr "\n" ";"; touch /x 2>&1; touch /usr/x 2>&1') || :
        uid=$(uid_of "$s") capabilities=0
        [[ $s != *admin ]] || capabilities=0xeb # CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID
        want=$(printf 'Cap%s: %016x;' Amb 0 Bnd $capabilities Eff $capabilities Prm $capabilities)
        want+="NoNewPrivs: 1;Seccomp: 2;Uid: $uid $uid $uid $uid;"
        want+=$(printf "touch: cannot touch '%s': Read-only file system\n" /x /usr/x)
        [ "$got" = "$want" ] || wrong+=("$s: $got")
    done
    same "users, capabilities, no new privileges, seccomp and a read-only root in $# containers" '' "${wrong[*]}"
}

networks() {
    local s wrong=() want
    for s in "${hsm_nodes[@]}" c1 workload; do
        case $s in n?) want=$ENFILADE_SUBNET.1${s#n} ;; c1) want=$ENFILADE_SUBNET.18 ;; workload) want=$ENFILADE_SUBNET.30 ;; esac
        [ "$(docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}' "$(container "$s")")" = "$want " ] || wrong+=("$s")
    done
    same "every host has its own address" '' "${wrong[*]}"
    wrong=()
    for s in "${hsm_nodes[@]/%/-tokend}" tpm; do
        [ "$(docker inspect -f '{{.HostConfig.NetworkMode}}' "$(container "$s")")" = none ] || wrong+=("$s")
    done
    same "tokend and the TPM have no network" '' "${wrong[*]}"
}

# Prints the containers that mount this volume.
users_of() {
    docker ps -a --filter "volume=${COMPOSE_PROJECT_NAME}_$1" --format '{{.Label "com.docker.compose.service"}}' | sort | xargs
}

keys() {
    local s wrong=() keys
    keys=$(for s in "${hsm_nodes[@]}"; do inside "$s-tokend" grep -hE '^(kem|seal|peer|log|mirror): ' /var/lib/enfilade-tokend/public.yaml; done)
    same "seven tokens, 35 different keys" 35 "$(sort -u <<<"$keys" | wc -l)"
    for s in "${hsm_nodes[@]}"; do
        [ "$(users_of "$s-token")" = "$s-admin $s-tokend" ] || wrong+=("$s")
    done
    for s in "${holders[@]}"; do
        [ "$(users_of "$s")" = "$s" ] || wrong+=("$s")
    done
    same "only its tokend and its admin container mount a token, and only its holder mounts a key" '' "${wrong[*]}"
    same "four holders have different keys" 4 "$(for s in "${holders[@]}"; do inside "$s" sha256sum key.pem; done | sort -u | wc -l)"
    same "any two of three administrators sign for four roles" 4 \
        "$(inside alice enfilade plan --export | grep -c ': {threshold: 2, holders: \[alice, bob, carol\]}')"
    same "the founding key is deleted" 1 "$(code_of inside c1-admin test -e /etc/enfilade/founding.pem)"
    same "the secret has a name" unlock-db "$(inside dba enfilade secret list | awk 'NR > 1 {print $1}')"
}

thin_program() {
    same "the workload has only the thin program" /usr/bin/enfilade "$(inside workload find /usr -type f -name 'enfilade*')"
}

# ---- what the network does

secret() {
    local got
    got=$(inside workload sh -c 'enfilade open unlock-db | sha256sum | cut -d" " -f1')
    same "the walk opens the secret that was sealed" "$(inside workload cat /srv/enfilade/device/secret.sha256)" "$got"
}

packets() { # once is enough: what the hosts say does not depend on who started them
    local said rc=0
    said=$("$top/docker/packets" 2>&1) || rc=$?
    if [ $rc -eq 0 ]; then ok "$said"; else bad "no packet on the bridge holds a secret of a walk" "$said"; fi
}

# The engine lists the last five probes. After the first success, each lasts for over four minutes.
probes() {
    local id age passed
    id=$(container tpm)
    age=$(($(date +%s) - $(date -d "$(docker inspect -f '{{.State.StartedAt}}' "$id")" +%s)))
    passed=$(docker inspect -f '{{range .State.Health.Log}}{{println .ExitCode}}{{end}}' "$id" | grep -cx 0)
    succeeds "the engine rarely starts a probe in a healthy container ($passed so far)" test "$passed" -le $((1 + age / 240))

    inside tpm rm /run/tpm/measured
    eventually "a container that fails still becomes unhealthy" is_state tpm unhealthy
    inside tpm touch /run/tpm/measured
    succeeds "it becomes healthy again" healthy_again tpm workload
}

measurement() {
    inside tpm sh -c 'TPM2TOOLS_TCTI=swtpm:path=/run/tpm/tpm tpm2_pcrextend 14:sha256=$(printf 1%.0s $(seq 64))'
    same "another program measured: denied (exit 3)" 3 "$(opens)"
    docker restart -t 5 "$(container tpm)" >/dev/null
    healthy_again tpm || bad "the TPM after its reset" "$(state tpm)"
    same "the TPM reset and measured again: opens" 0 "$(opens)"
}

healthy_again() { # SERVICE…: within a minute
    local s
    for s in "$@"; do
        for _ in $(seq 120); do
            [ "$(state "$s")" != healthy ] || continue 2
            sleep 0.5
        done
        return 1
    done
}

deaths() {
    docker kill "$(container n1)" "$(container n3-tokend)" >/dev/null
    same "n1 and the token of n3 are dead: opens through n2 and n5" 0 "$(opens)"
    docker kill "$(container n4)" >/dev/null
    same "n4 dead as well, three mirrors cannot confirm: unavailable (exit 4)" 4 "$(opens)"
    docker start "$(container n3-tokend)" >/dev/null
    same "n3's token is back, and cosigns" 0 "$(healthy_again n3 && opens_soon)"
}

version() { # TYPE: as n7 has it
    inside n7 enfilade network status --json --config /tmp/operator.yaml | tr -d ' \n' |
        sed "s/.*\"type\":\"$1\",\"name\":\"\",\"version\":\([0-9]*\).*/\1/"
}

has_newer() { [ "$(version "$1")" -gt "$2" ]; } # TYPE VERSION

renewal() {
    local before
    before=$(version status)
    same "docker/up again starts what died, and walks" 0 "$(code_of "$top/docker/up" --no-build)"
    eventually "a running node took the next status document" has_newer status "$before"
}

# sign_change OUTPUT-OF-PLAN HOLDER…
sign_change() {
    local change holder
    change=$(sed -n 's/^Change \([0-9a-f]\{32\}\) .*/\1/p' <<<"$1" | head -n 1)
    for holder in "${@:2}"; do
        succeeds "$holder signs the change" inside "$holder" enfilade change sign "$change"
    done
}

by_itself() {
    local before
    before=$(version inventory)
    sign_change "$(inside carol enfilade plan --renew --skip-policies)" bob carol
    eventually "what is renewed reaches the nodes by itself" has_newer inventory "$before"
    before=$(version status)
    docker kill -s HUP "$(container renew)" >/dev/null
    eventually "SIGHUP makes the container renew sign a status" has_newer status "$before"
}

ledgers() {
    local s wrong=()
    for s in "${hsm_nodes[@]}"; do
        inside "$s" enfilade audit verify --state /tmp --config /tmp/operator.yaml >/dev/null 2>&1 || wrong+=("$s")
    done
    same "the ledgers of all nodes verify" '' "${wrong[*]}"
    same "the manual's audit command shows a grant" 0 \
        "$(code_of grep grant <<<"$(inside n2 enfilade audit show n2 --config /tmp/operator.yaml)")"
}
