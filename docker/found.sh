# found.sh: takes the example network through the steps of deploy/manual/setup.md. Sourced by docker/up.
# Each function skips what is done already, so that an interrupted run can be repeated.
# shellcheck shell=bash disable=SC2154 # lib.sh sets the names of the containers

administrators=(alice bob carol) owner=dba
description=/etc/enfilade/description # in c1-admin

is_founding() { inside c1-admin test -e /etc/enfilade/founding.pem; }

# line_of SERVICE: the line for the network file that it has printed. Fails if there is none yet.
line_of() { docker logs "$(container "$1")" 2>/dev/null | grep -- '- {name: .*, fingerprint: ' | tail -n 1; }

await_line() { await "$1 has not asked to join" "$1" line_of "$1"; }

# connect HOLDER: generates the holder's key in the holder's volume, and prints the lines for the network file.
connect() {
    quietly inside "$1" enfilade connect "$ENFILADE_INVITATION" --no-passphrase --name "$1"
    cat "$log"
}

write_network_file() { # DIR
    local name
    for name in "${administrators[@]}" "$owner"; do connect "$name" >"$1/$name"; done
    docker logs "$(container c1-admin)" >"$1/c1" 2>/dev/null
    printf 'enfilade: network-file/v1\nnetwork: docker.example\nholders:\n'
    for name in c1 "${administrators[@]}" "$owner"; do grep -m 1 -- '- {name: .*, key: ' "$1/$name"; done
    printf 'administrators: [alice, bob, carol]\nowners:\n  - {holder: %s}\n' "$owner"
    printf 'nodes:\n'
    for name in c1 "${hsm_nodes[@]}"; do await_line "$name-admin"; done
    printf 'workloads:\n'
    await_line workload
    printf 'policies: policies\n'
}

write_policy() { # DIR
    local key pcr
    key=$(sed -n 's/.*- {name: .*, key: \(.*\)}/\1/p' "$1/$owner")
    # The value after one measurement is SHA-256(32 zero bytes ‖ digest).
    pcr=$(inside workload sh -c '{ head -c 32 /dev/zero; openssl dgst -sha256 -binary /usr/share/enfilade/unlock-db/show-db; } | sha256sum')
    sed "s|@owner@|$key|; s|@pcr14@|${pcr%% *}|; s|@subnet@|$ENFILADE_SUBNET|" "$top/docker/policy.yaml.in"
}

# Two of the three administrators sign, and the owner signs for the policy.
make_first_change() { # DIR
    local name change
    step "collecting the keys of the holders, and the requests of the nodes and the workload"
    mkdir -p "$1/description/policies"
    write_network_file "$1" >"$1/description/network.yaml"
    write_policy "$1" >"$1/description/policies/db-policy.yaml"
    tar -C "$1/description" -c . | inside c1-admin sh -c "mkdir -p $description && tar -x --no-same-owner -C $description"
    step "c1: enfilade plan network.yaml --sign"
    quietly inside c1-admin enfilade plan "$description/network.yaml" --sign --yes
    change=$(sed -n 's/^Change \([0-9a-f]\{32\}\) .*/\1/p' "$log" | head -n 1)
    [ -n "$change" ] || return 0 # an interrupted run had all signatures
    for name in alice bob "$owner"; do
        step "$name: enfilade change sign $change"
        quietly inside "$name" enfilade change sign "$change"
    done
}

# The key passes only through this shell's memory and through pipes.
store_secret() {
    local key
    quietly inside alice sh -c 'test -e network.yaml || enfilade plan --export network.yaml'
    if inside "$owner" test -e stored; then return 0; fi
    step "$owner: enfilade secret put unlock-db"
    key=$(od -An -N32 -v -tx1 /dev/urandom | tr -d ' \n')
    printf '%s\n' "$key" | inside workload sh -c 'cd /srv/enfilade/device && rm -f patients.db && /usr/share/enfilade/unlock-db/make-db patients.db'
    printf %s "$key" | inside workload sh -c 'sha256sum | cut -d" " -f1 >/srv/enfilade/device/secret.sha256'
    printf %s "$key" | quietly inside "$owner" sh -c 'enfilade secret put unlock-db && touch stored'
}
