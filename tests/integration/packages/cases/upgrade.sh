# shellcheck shell=bash disable=SC2154,SC2016
# upgrade: the network of the last release's setup.md, with that release's packages, follows upgrading.md host by host, and then goes back.
# The workload keeps the old packages, and opens a secret all the time.

old=$roots/$release/sources-$previous
new_debs=$debs debs=$old/build/debs/$release
hosts=(n1 n3 c1 n2 n4)
# shellcheck source=tests/integration/packages/setup_page.sh
top=$old . "$old/tests/integration/packages/setup_page.sh"
follow_page
opens

# ---- the steps

runs_version() { # HOST VERSION: all of its packages have that version, and its services run their programs
    on "$1" <<<'dpkg-query -Wf "\${db:Status-Abbrev}\${Version}\n" "*enfilade*"' | sed -n 's/^ii //p' | sort -u | diff - <(echo "$2+deb$release")
    on "$1" <<'S'
runs_installed_program() { test -e "$(readlink "/proc/$(systemctl show -P MainPID "$1")/exe")"; }
for unit in enfilade-{node,tokend,signer}; do
    ! systemctl is-enabled --quiet $unit || eventually runs_installed_program $unit
done
S
}

all_serve() {
    run alice 'enfilade network status --json' >"$work/status" || :
    [ "$(grep -o '"state":"serving"' "$work/status" | wc -l)" = ${#hosts[@]} ]
}

install_from() { # DIRECTORY HEADING HOST
    rm "$work/$3/root/root/"*.deb
    cp "$1"/*.deb "$work/$3/root/root/"
    blocks upgrading "$2" | on "$3"
}

waiting_request() {
    grep -m 1 -oP 'request \K[0-9a-f]+(?= waits)' "$work/asked"
}

ask_for_approval() {
    : >"$work/asked"
    on web-1 <<<'enfilade secret get glass/root >approved' 2>"$work/asked" &
    asking=$!
    eventually waiting_request
    request=$(waiting_request)
    run bob "enfilade approve yes $request"
}

finish_approval() {
    run carol "enfilade approve yes $request"
    wait "$asking"
    on web-1 <<<'test "$(<approved)" = "break glass"'
}

# ---- under the old release

add '--team glass/=carol,bob --approvers glass/=alice,bob,carol --workloads web-1 --for glass/' "$(line_of web-1 fingerprint)"
run web-1 "ENFILADE_TCTI=$tcti enfilade enroll"
run carol 'enfilade secret put glass/root' 'break glass'
ask_for_approval
run bob 'enfilade add --team mail/=bob --workloads web-1 --for mail/' "$(line_of web-1 fingerprint)"
change=$(run bob 'enfilade change list --json' | grep -oP '"id":"\K[^"]+')

on web-1 <<'S' >/dev/null &
set +x
until [ -e stop ]; do
    test "$(enfilade secret get shop/db)" = 'open sesame'
    echo >>openings
    sleep 0.2
done
S
opening=$!

# ---- the upgrade

for name in "${hosts[@]}"; do
    install_from "$new_debs" 'Upgrade the hosts' "$name"
    runs_version "$name" "$(source_version)"
    eventually all_serve
done
install_from "$new_debs" 'Upgrade the hosts' people

finish_approval
run carol "enfilade change sign $change"
run bob 'enfilade secret put mail/smtp' 'put after the upgrade'
run web-1 "ENFILADE_TCTI=$tcti enfilade enroll"

opens_all() {
    on web-1 <<<'test "$(enfilade secret get mail/smtp)" = "put after the upgrade"'
    ask_for_approval
    finish_approval
    run alice 'enfilade audit verify'
}
opens_all

# ---- the way back

install_from "$debs" 'Go back' people
for name in "${hosts[@]}"; do
    install_from "$debs" 'Go back' "$name"
    runs_version "$name" "$previous_release.0"
    eventually all_serve
done
opens_all

on web-1 <<<'touch stop'
wait "$opening"
on web-1 <<<'echo "all $(wc -l <openings) openings have succeeded"'
