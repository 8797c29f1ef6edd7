# shellcheck shell=bash disable=SC2154,SC2016
# setup_page.sh: starts the hosts of the manual's setup.md, and has the steps that the cases on that network share.
# The holders are users of one host. $work/said has all output, from which lines are pasted as the page describes.

page=$top/deploy/manual/setup.md
tcti=swtpm:path=/run/tpm/socket
holders=(alice bob carol)
host c1 10.0.0.10
for i in 1 2 3 4; do
    host n$i 10.0.0.1$i
done
host web-1 10.0.0.20
host people 10.0.0.30
on people <<<"for name in ${holders[*]}; do useradd --create-home \$name; done"
on web-1 <<'S'
apt-get install swtpm tpm2-tools
mkdir /run/tpm
systemd-run --unit tpm swtpm socket --tpm2 --tpmstate dir=/run/tpm --flags not-need-init,startup-clear \
    --server type=unixio,path=/run/tpm/socket --ctrl type=unixio,path=/run/tpm/socket.ctrl
S
measure_boot() {
    on web-1 <<<"tpm2_pcrextend -T swtpm:path=/run/tpm/socket 4:sha256=$(printf %064d 4) 7:sha256=$(printf %064d 7)"
}
eventually measure_boot
for name in c1 n2; do # A backup on a tmpfs would not count.
    on "$name" <<<'mkdir -p /mnt/enfilade /dev/shm/{lower,upper,work} &&
        mount -t overlay -o lowerdir=/dev/shm/lower,upperdir=/dev/shm/upper,workdir=/dev/shm/work overlay /mnt/enfilade'
done
: >"$work/said"

last_said() { # PATTERN
    grep -oP -- "$1" "$work/said" | tail -n 1
}

run() { # MACHINE COMMAND [INPUT]
    local command=${2/INVITATION/$(last_said '\benfilade:\S+/[0-9a-f]{64}' || :)}
    command=${command/CHANGE/$(last_said 'enfilade change sign \K[0-9a-f]{8,}' || :)}
    if [[ " ${holders[*]} " != *" $1 "* ]]; then
        [[ -z ${3-} ]] || command="echo '$3' | setsid --wait $command"
        on "$1" <<<"$command"
    elif [[ $command == apt-get* ]]; then
        on people <<<"$command"
    else
        [[ $command != 'enfilade connect '* || $command == *--no-passphrase* ]] || command+=' --no-passphrase' # they have no terminal
        local writer=echo
        [[ $command != *' secret put '* ]] || writer='printf %s'
        on people <<<"$writer '${3-open sesame}' | setsid --wait runuser --login $1 --command '$command'"
    fi 2>&1 | tee -a "$work/said"
}

line_of() { # NAME key|fingerprint
    last_said "- \{name: $1, $2: \S+\}"
}

add() { # ARGUMENTS LINES
    run bob "enfilade add $1" "$2"
    run carol "enfilade add $1" "$2"
}

page_commands() {
    awk '/^```/ { kind = $0; next } kind == "```sh host"' "$page"
}

follow_page() {
    local line lines machines name enrolling
    while IFS= read -r line <&3; do
        case $line in
        '# on '*) IFS=', ' read -ra machines <<<"${line#'# on '}" ;;
        *' device check') run web-1 "$line --attester tpm2 --set device=$tcti" ;;
        *' enroll '*)
            run web-1 "ENFILADE_TCTI=$tcti $line" &
            enrolling=$!
            eventually grep -q 'name: web-1, fingerprint' "$work/said"
            ;;
        *' add --auditors '*)
            for name in "${machines[@]}"; do
                run "$name" "$line" "$(line_of "${line##* }" key)"
            done
            ;;
        *' add '*)
            power_off n4 # a node that waits for its admission still waits after a reboot
            boot n4
            lines=$(grep -oP -- '- \{name: \S+ (key|fingerprint): \S+\}' "$work/said")
            for name in "${machines[@]}"; do
                run "$name" "$line" "$lines"
            done
            ;;
        *)
            [[ $line != *' secret put '* ]] || wait "$enrolling"
            for name in "${machines[@]}"; do
                run "$name" "$line"
            done
            ;;
        esac
    done 3< <(page_commands)
}

# Either signer may have got the lease first.
give_lease_to_c1() {
    on n2 <<<'systemctl stop enfilade-signer'
    signer_is_active c1
    on n2 <<<'systemctl start enfilade-signer'
}

opens() {
    on web-1 <<'S'
has_value() { test "$(enfilade secret get shop/db)" = 'open sesame'; }
eventually has_value
S
}

# The workload chooses among the secret's members at random, so it opens the secret until each of these has verified its quote.
enforces_tpm_check() { # HOST…
    local name
    for name; do
        eventually has_verified_quote "$name"
    done
}

has_verified_quote() { # HOST
    on web-1 <<<'test "$(enfilade secret get shop/db)" = "open sesame"' &&
        on "$1" <<<"enfilade node tpm-check --json | grep '\"enforces\":true,.*\"state\":\"checked\"'" &&
        on "$1" <<<"enfilade network status --local --json | grep '\"releases\":[1-9]'"
}

signer_is_active() { # HOST
    on "$1" <<'S'
is_active() { systemctl show -P StatusText enfilade-signer | grep '^active as'; }
eventually is_active
S
}

# The signer has its own user and group. Inside its service and outside, that user can read no key of the host and write no file of root's.
signer_is_confined() { # HOST
    signer_is_active "$1"
    on "$1" <<'S'
pid=$(systemctl show -P MainPID enfilade-signer)
test "$(stat -c '%U %G' /proc/$pid) $(id -Gn enfilade-signer)" = 'enfilade-signer enfilade-signer enfilade-signer'
test "$(stat -c '%a %U' /etc/enfilade/keys/status.pem)" = '600 root'
test -z "$(find /etc/enfilade /var/cache/enfilade -user enfilade-signer -o -group enfilade-signer)"
test -z "$(find /var/cache/enfilade-signer ! -user enfilade-signer)"

outside() { setpriv --reuid=enfilade-signer --regid=enfilade-signer --init-groups "$@"; }
inside() { nsenter --mount --target "$pid" setpriv --reuid=enfilade-signer --regid=enfilade-signer --init-groups "$@"; }
keys() { "$1" grep -rls 'PRIVATE KEY' /etc/enfilade /var/lib/enfilade-node /var/cache/enfilade /root || :; }
enfilade document key --name example.net/administrator /etc/enfilade/keys/administrator.pem
test "$(keys env | wc -l)" -ge 3
test -z "$(keys outside)"
test "$(keys inside)" = /etc/enfilade/keys/status.pem
test "$(inside ls /etc/enfilade/keys)" = status.pem
rm /etc/enfilade/keys/administrator.pem
test -z "$(outside find /etc/enfilade /var/cache/enfilade -writable ! -type l 2>/dev/null)"
test -z "$(inside find /etc/enfilade -writable ! -type l 2>/dev/null)"
test "$(inside stat -c %i /var/cache/enfilade)" = "$(stat -c %i /var/cache/enfilade-signer)"
S
}

# With this drop-in, the signer renews the status every 20 seconds.
shorten_status() { # HOST
    on "$1" <<'S'
mkdir -p /etc/systemd/system/enfilade-signer.service.d
cat >/etc/systemd/system/enfilade-signer.service.d/override.conf <<Y
[Service]
ExecStart=
ExecStart=/usr/bin/enfilade signer --config /etc/enfilade/operator.yaml --key /etc/enfilade/keys/status.pem --status 2m
Y
systemctl daemon-reload
systemctl restart enfilade-signer
S
}

signer_renews() { # HOST
    on "$1" <<'S'
renewals() { journalctl -o cat _SYSTEMD_INVOCATION_ID="$(systemctl show -P InvocationID enfilade-signer)" | grep -c 'renewed the status' || :; }
before=$(renewals)
has_renewed() { test "$(renewals)" -gt "$before"; }
eventually has_renewed
S
}

is_refused() {
    on web-1 <<<'enfilade secret get shop/db && exit 1; test $? = 3'
}

lift() { # OPTION NAME
    run alice "enfilade plan $*"
    run alice 'enfilade change sign CHANGE'
    run bob 'enfilade change sign CHANGE'
    opens
}

# Root halts and revokes on that host, and the signer applies the changes that undo it.
root_can_stop_releases() { # HOST
    on "$1" <<<'enfilade halt network'
    is_refused
    lift --lift-halt network
    on "$1" <<<'enfilade revoke web-1'
    is_refused
    lift --lift-revocation web-1
}
