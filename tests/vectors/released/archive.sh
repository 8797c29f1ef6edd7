# archive.sh: starts and examines the network in an archive of this directory. The script that sources it sets `top`.
# shellcheck shell=bash disable=SC2154 # that script sets the variable

. "$top/deploy/lib.sh"
archives=$top/tests/vectors/released

# apart COMMAND...: runs it with a network and mounts of its own
apart() {
    [ "$(id -u)" = 0 ] || die "this test needs root" 2
    command -v faketime >/dev/null || die "this test needs the package faketime" 2
    TMPDIR=/tmp unshare --mount --net "$@"
}

# unpack NAME: enters the directory of NAME.tar.xz, which becomes `d`. Call it only in a command that runs apart.
unpack() {
    release=$1
    [ -e "$archives/$release.tar.xz" ] || die "there is no data of release $release in $archives" 2
    bin=$(cd "${ENFILADE_BIN:-$top/build/gcc/bin}" && pwd)
    export ENFILADE_BIN=$bin PATH=$bin:$PATH
    ip link set lo up

    # SoftHSM stores absolute paths, so an archive must be unpacked under /srv.
    # libfaketime leaves files in /dev/shm that are named by process id, and fails if a later process has that id.
    mount -t tmpfs tmpfs /dev/shm
    mount -t tmpfs tmpfs /srv
    tar -C /srv -xJf "$archives/$release.tar.xz"
    d=$(echo /srv/*)
    cd "$d" || exit
    mkdir -p home
    export HOME=$d/home ENFILADE_SYSFS=/nonexistent
    unset ENFILADE_CONFIG

    # Documents expire, so the programs run on the day on which the data was made.
    made=$(cat kept/made 2>/dev/null || echo 2026-12-19T05:00:00Z)
    FAKETIME=$(printf '%+d' $(($(date -ud "$made" +%s) - $(date +%s))))
    export FAKETIME FAKETIME_DONT_FAKE_MONOTONIC=1
    faketime_library=$(find /usr/lib -name libfaketime.so.1 | head -n 1)
}

back_then() { LD_PRELOAD=$faketime_library "$@"; }

fail() { die "release $release: $1"; }

# prints VALUE ARGUMENT...: `enfilade ARGUMENT...` prints the value whose hash is in kept/VALUE.sha256
prints() {
    local hash
    hash=$(cat "kept/$1.sha256")
    shift
    [ "$(back_then enfilade "$@" | sha256sum | cut -c1-64)" = "$hash" ] || fail "\`enfilade $*\` does not print the stored value"
}

# exits CODE ARGUMENT...: `enfilade ARGUMENT...` ends with this exit code
exits() {
    local wanted=$1 code=0
    shift
    back_then enfilade "$@" >answer 2>&1 || code=$?
    [ "$code" = "$wanted" ] || fail "\`enfilade $*\` exits with $code instead of $wanted: $(tail -n 1 answer)"
}

# as PERSON ARGUMENT...: this person's `enfilade ARGUMENT...` succeeds
as() { exits 0 "${@:2}" --config "people/$1/client.yaml"; }

# json_of PERSON CONDITION ARGUMENT...: the JSON of this person's command, which is `it`, meets the condition in Python
json_of() { output_of "$1" "${@:3}" --json | python3 -c "import json, sys; it = json.load(sys.stdin); sys.exit(not ($2))" 2>/dev/null; }

# has_finding PERSON NAME: this person's `network status` has a finding of that name
has_finding() { json_of "$1" "any(row['name'] == '$2' for row in it['findings'])" network status; }

# lacks_finding PERSON NAME: it answers, and has none
lacks_finding() { json_of "$1" "all(row['name'] != '$2' for row in it['findings'])" network status; }

# eventually FAILURE COMMAND...: repeats the command until it succeeds
eventually() {
    local deadline=$((SECONDS + 60))
    until "${@:2}"; do
        [ $SECONDS -lt $deadline ] || fail "$1"
        sleep 0.3
    done
}

# output_of PERSON ARGUMENT...: prints only the stdout of this person's command, whatever its exit code is
output_of() { back_then enfilade "${@:2}" --config "people/$1/client.yaml" 2>errors </dev/null || :; }

# in_background COMMAND...: stop_background ends it
started=()
in_background() {
    LD_PRELOAD=$faketime_library "$@" &
    started+=($!)
}

stop_background() {
    kill "${started[@]}" 2>/dev/null || :
    wait
    started=()
}

# is_closed ARGUMENT...: `enfilade secret get ARGUMENT...` fails
is_closed() {
    ! back_then enfilade secret get "$@" >/dev/null 2>&1 || fail "$* opens, although it must not"
}

start_quickstart_network() {
    export ENFILADE_CONFIG=$d/net/client/client.yaml
    "$top/deploy/examples/tpm" start "$d/tpm" >/dev/null
    "$top/deploy/examples/tpm" measure "$d/tpm" 14 "$(cat kept/measured)"
    back_then "$top/deploy/localnet" start "$d/net" >/dev/null
}

stop_quickstart_network() {
    "$top/deploy/localnet" stop "$d/net" >/dev/null 2>&1 || :
    "$top/deploy/examples/tpm" stop "$d/tpm" || :
}

# The hosts of 0.10-by-hand have joined without an invitation, so `node start --dir` does not run their programs. With the files of
# process ids, the host's commands find these programs, as they would find systemd's.
start_network_made_by_hand() {
    local host program
    for host in "$d"/hosts/*/; do
        for program in tokend node; do
            [ -e "$host$program.yaml" ] || continue
            in_background "$bin/enfilade-$program" run --config "$host$program.yaml" >"$host$program.out" 2>&1
            echo $! >"${host}enfilade-$program.pid"
        done
    done

    for host in "$d"/hosts/*/; do
        eventually "$host does not start" grep -q 'ready: ' "${host}node.out"
    done
}

# start_in_dev NAME COMMAND...: starts one program of the development network in dev/
start_in_dev() {
    in_background env -C dev/net "${@:2}" >"dev/run/$1.log" 2>&1
    echo $! >"dev/run/$1.pid"
}

# In the development network of 0.3, n5 has replaced a node, so `dev start` cannot run it. The other original HSM nodes become `members`.
start_replaced_network() {
    local node
    export ENFILADE_CONFIG=$d/dev/client.yaml
    members=$(printf 'n%s\n' 1 2 3 4 | grep -vxf kept/replaced)
    for node in $members; do
        start_in_dev "$node-tokend" enfilade-tokend run --config "nodes/$node/tokend.yaml"
    done
    for node in c1 $members; do
        start_in_dev "$node" enfilade-node run --config "nodes/$node/node.yaml"
    done
    start_in_dev signer enfilade signer --config "$d/dev/signer/client.yaml"
    back_then enfilade node start --dir dev/net/nodes/n5 >/dev/null 2>&1
}

stop_replaced_network() {
    enfilade node stop --dir "$d/dev/net/nodes/n5" >/dev/null 2>&1 || :
    stop_background
}

stop_development_network() {
    local host
    enfilade dev stop "$d/dev" 2>/dev/null || :
    for host in "$d"/new/*/; do
        enfilade node stop --dir "$host" >/dev/null 2>&1 || :
    done
    stop_background
}

# begin_restore_in DIRECTORY NODE...: new hosts there restore from the backups in kept/, and then wait for signatures in the background
begin_restore_in() {
    local node keys
    mkdir "$1"
    for node in "${@:2}"; do
        keys=(--keys "kept/keys-$node")
        [ -d "kept/keys-$node" ] || keys=(--keys "kept/keys-$node.age" --identity kept/backup.key)
        in_background enfilade network restore kept/data "${keys[@]}" --wait 5m --dir "$1/$node" >"$1/$node.out" 2>&1
    done
    until [ "$(grep -ls ingerprint "$1"/*.out | wc -l)" = $(($# - 1)) ]; do
        kill -0 "${started[@]}" 2>/dev/null || fail "$(tail -qn 1 "$1"/*.out)"
        sleep 1
    done
}

# Replaces the hosts of a stopped development network by new ones, which restore from the backups in kept/.
restore_all_hosts() {
    local key pid restoring
    rm -r dev/net/nodes
    begin_restore_in new c1 n1 n2 n3 n4
    restoring=("${started[@]}")

    # The administrators sign the restore. A key that the change does not need is refused, which is no failure.
    exits 0 plan --restore kept/data --sign --yes --key dev/net/keys/root-a.pem
    for key in root-b roster inventory status; do
        back_then enfilade change sign kept/data/restore.change --yes --key "dev/net/keys/$key.pem" >answer 2>&1 || :
    done
    in_background env -C dev/net enfilade signer --config "$d/dev/signer/client.yaml" >new/signer.log 2>&1
    for pid in "${restoring[@]}"; do
        wait "$pid" || fail "$(tail -qn 1 answer new/*.out)"
    done
}

start_tpms() {
    local tpm pcr
    for tpm in "$d"/workloads/*-tpm; do
        [ -d "$tpm" ] || continue
        "$top/deploy/examples/tpm" start "$tpm" >/dev/null
        for pcr in 4 7; do
            "$top/deploy/examples/tpm" measure "$tpm" $pcr "$(cat kept/measured)"
        done
    done
}

stop_tpms() {
    local tpm
    for tpm in "$d"/workloads/*-tpm; do
        [ -d "$tpm" ] || continue
        "$top/deploy/examples/tpm" stop "$tpm" || :
    done
}

# start_hosts NODE...: starts them together, because a node waits for its mirrors
start_hosts() {
    local node
    for node; do
        in_background enfilade node start --wait 5m --dir "hosts/$node" >"hosts/$node.out" 2>&1
    done
    await_hosts
}

# Waits until the command of each host has succeeded.
await_hosts() {
    local pid
    for pid in "${started[@]}"; do
        wait "$pid" || fail "a host does not start: $(tail -qn 1 hosts/*.out)"
    done
    started=()
}

stop_hosts() {
    local host
    for host in "$d"/hosts/*/; do
        enfilade node stop --dir "${host%/}" >/dev/null 2>&1 || :
    done
}

# One agent has Alice's and Erin's FIDO2 keys, and Carol's card. Like that card, it refuses every text of more than 256 bytes.
agents=()
start_devices() {
    local authenticator=/usr/lib/openssh/regress/misc/sk-dummy/sk-dummy.so
    [ -e $authenticator ] || die "this test needs the package openssh-tests" 2

    ssh-agent -D -P $authenticator -a "$d/devices/real" >/dev/null 2>&1 &
    agents+=($!)
    "$top/tests/lib/device-agent" "$d/devices" 256 &
    agents+=($!)

    export SSH_AUTH_SOCK=$d/devices/socket
    eventually "ssh-agent does not listen" test -S devices/real
    eventually "device-agent does not take the card's key" ssh-add -q devices/carol 2>/dev/null
    ssh-add -q -S $authenticator devices/{alice,erin}
}

stop_setup_network() {
    stop_hosts
    stop_tpms
    kill "${agents[@]}" 2>/dev/null || :
    stop_background
}

restore_signers=(alice bob)

# restore_setup_hosts NODE...: setup.md's network loses all hosts on the day of its backups. The clients return to that day too.
restore_setup_hosts() {
    local person
    rm -r hosts people workloads
    tar -C /srv -xJf "$archives/$release.tar.xz" "${d##*/}"/{people,workloads}
    begin_restore_in hosts "$@"

    exits 0 plan --restore kept/data --sign --yes --config hosts/c1/operator.yaml
    for person in "${restore_signers[@]}"; do
        as "$person" change sign kept/data/restore.change --yes
    done
    await_hosts
}

# request_is_approved_by PERSON...: a request waits for Carol, and has exactly these approvals. Its id goes to the file `request`.
request_is_approved_by() {
    output_of carol approve --json | python3 -c '
import json, sys
[request] = [row for row in json.load(sys.stdin) if row["waits_for_you"]]
print(request["id"])
sys.exit([name.rpartition("/")[2] for name in request["approved_by"]] != sys.argv[1:])' "$@" >request 2>/dev/null
}

# ask_for_glass WORKLOAD: it asks for glass/root in the background, and writes the value to the file `glass`
ask_for_glass() {
    in_background enfilade secret get glass/root --wait-for-approval 3m --config "workloads/$1/client.yaml" >glass 2>glass.out
    eventually "nobody is asked to approve glass/root" request_is_approved_by
}

await_glass() {
    wait "${started[@]}" || fail "glass/root stays closed: $(tail -n 1 glass.out)"
    started=()
    [ "$(sha256sum <glass | cut -c1-64)" = "$(cat kept/glass-root.sha256)" ] || fail "glass/root does not have the stored value"
}

# imported_key_signs OPTION...
imported_key_signs() {
    back_then enfilade sign shop/release --in kept/message "$@" >signature || fail "the imported key does not sign"
    openssl dgst -sha256 -verify kept/project.pub -signature signature kept/message >/dev/null || fail "another key has signed"
}

# Starts the bridge in the background.
bridge_decrypts_ciphertexts() {
    local ciphertext
    in_background enfilade-bridge vault --socket b.sock --key shop/bridge 2>/dev/null
    while read -r ciphertext; do
        curl -s --retry 8 --retry-all-errors --unix-socket b.sock -d "{\"ciphertext\": \"$ciphertext\"}" \
            http://localhost/v1/transit/decrypt/shop/bridge >answer
        grep -q "$(printf kept | base64)" answer || fail "the bridge does not decrypt $ciphertext"
    done <kept/ciphertexts
}

# walks_in FILE: prints the walks that have a grant in this output of the feed
walks_in() { python3 -c 'import json, sys; print(*{e["walk"] for e in map(json.loads, sys.stdin) if e["event"] == "grant"}, sep="\n")' <"$1"; }

# feed_resumes_with COUNT: from its saved cursor, the feed has at least this many new walks, and none of the old ones
feed_resumes_with() {
    local deadline=$((SECONDS + 60))
    : >new.jsonl
    until [ "$(walks_in new.jsonl | wc -l)" -ge "$1" ]; do
        [ $SECONDS -lt $deadline ] || fail "the feed lacks the new walks"
        back_then enfilade audit report --follow --cursor kept/cursor --until "$(back_then date -u +%FT%TZ)" --config people/feed/client.yaml \
            >>new.jsonl 2>answer || fail "the feed fails: $(tail -n 1 answer)"
    done
    ! grep -qxFf <(walks_in new.jsonl) <(walks_in kept/feed.jsonl) || fail "the feed does not resume at its cursor"
}
