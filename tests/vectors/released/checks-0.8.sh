# checks-0.8.sh: the checks for the data of release 0.8, which is the network of setup.md with four prefixes. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

trap stop_setup_network EXIT

# opens_only WORKLOAD NAME[@VERSION]...: the workload gets these secrets, and is refused the others that need no approval
opens_only() {
    local config=(--config "workloads/$1/client.yaml") secret command
    for secret in shop/db shop/cards/key mail/smtp@1 mail/smtp@2 shop/release; do
        case $secret in
        shop/release) command=(sign "$secret" --in kept/message) ;;
        *@*) command=(secret get "${secret%@*}" --version "${secret#*@}") ;;
        *) command=(secret get "$secret") ;;
        esac

        if [[ " ${*:2} " != *" $secret "* ]]; then
            exits 3 "${command[@]}" "${config[@]}"
        elif [ "$secret" = shop/release ]; then
            imported_key_signs "${config[@]}"
        else
            prints "${secret//\//-}" "${command[@]}" "${config[@]}"
        fi
    done
    [ "$1" = laptop-alice ] || exits 3 secret get glass/root --wait-for-approval 0 "${config[@]}"
}

# Alice's laptop asks. Her own approval does not count, and one other is not enough.
break_glass() {
    ask_for_glass laptop-alice

    output_of alice approve yes "$(cat request)" >/dev/null
    as bob approve yes "$(cat request)" </dev/null
    eventually "the request does not wait with only Bob's approval" request_is_approved_by bob
    [ ! -s glass ] || fail "glass/root opens without two other people"

    as carol approve yes "$(cat request)" </dev/null
    await_glass
}

check_secrets() {
    prints shop-db open shop/db --wait=90s --config workloads/web-1/client.yaml
    opens_only web-1 shop/db
    opens_only mail-1 mail/smtp@1 mail/smtp@2
    opens_only batch-1 shop/db mail/smtp@1 mail/smtp@2 shop/release
    opens_only laptop-alice
    break_glass
}

# reports_old_openings OPTION...: the report names exactly the old openings, and the approvers of one
reports_old_openings() {
    back_then enfilade audit report --outcome granted --json "$@" --config people/feed/client.yaml >answer 2>errors || return
    python3 - <<'END'
import json, sys
rows = json.load(open("answer"))
found = sorted(f'{row.get("device")} {row.get("secret")}' for row in rows)
wanted = ["batch-1 shop/db", "batch-1 shop/release", "laptop-alice glass/root", "mail-1 mail/smtp", "mail-1 mail/smtp",
          "web-1 mail/smtp", "web-1 shop/db"]
glass = json.dumps([row for row in rows if row.get("secret") == "glass/root"])
sys.exit(found != wanted or not all(word in glass for word in ("bob", "carol", "db-1 does not boot")))
END
}

feed_has_only_copied_names() {
    output_of feed audit report --follow --since "$(cat kept/since)" --until "$(cat kept/made)" >answer
    python3 - <<'END'
import json, sys
grants = [event for event in map(json.loads, open("answer")) if event["event"] == "grant"]
n1, n2 = (["secret" in grant or "workload" in grant for grant in grants if grant["node"] == node] for node in ("n1", "n2"))
sys.exit(n1.count(True) < 4 or len(n2) < 4 or any(n2))
END
}

# shellcheck disable=SC2046 # each file has several options
exits 0 audit verify kept/week.proof $(cat kept/question kept/hashes)
grep -q 'web-1.*mail/smtp\|mail/smtp.*web-1' answer || fail "the saved proof does not name its openings"

start_tpms
start_hosts c1 n2 n3 n4 n5

as feed audit verify
grep -q '^n1\b' answer || fail "the log of n1, which has left, is gone"
eventually "the report does not name exactly the old openings" reports_old_openings
as feed audit lookup --secret shop/release --signature kept/message.sig
as carol secret show shop/release
grep -qw imported answer || fail "the key is no longer marked as imported"

# Only n1 and n2 saw four of those openings. Without n2, the copies of n1's names identify them, and nobody has the names of n2.
exits 0 node stop --dir hosts/n2
eventually "without n2, the report does not name exactly the old openings" reports_old_openings --without n2
feed_has_only_copied_names || fail "the feed lacks the names of n1's four grants, or has those that n2 keeps local"
start_hosts n2
check_secrets

# Each prefix still has its own policy, and changes of one leave the others alone.
for person in alice carol; do
    as $person add --workloads web-1 --for mail/ </dev/null
done
for person in alice carol; do
    as $person remove batch-1 --for mail/ </dev/null
done
opens_only web-1 shop/db mail/smtp@1 mail/smtp@2
opens_only batch-1 shop/db shop/release
stop_hosts
stop_tpms

restore_setup_hosts c1 n2 n3 n4 n5
[ -e hosts/n2/keep-names-local ] || fail "the restored n2 no longer keeps its names local"
start_tpms
check_secrets

echo "release $release: the secrets and an imported key work for exactly their workloads and approvers, also after a restore," \
    "and a proof, a former node's log and the names of old openings are kept"
