# checks-0.7-shared-policy.sh: the checks for two prefixes that release 0.7 has put under one policy. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

trap stop_setup_network EXIT
web=(--config workloads/web-1/client.yaml)
mail=(--config workloads/mail-1/client.yaml)

# agree ARGUMENT...: Alice and Carol, who owns both prefixes, type the same command
agree() {
    as alice "$@" </dev/null
    as carol "$@" </dev/null
    grep -q ' is applied' answer || fail "\`enfilade $*\` is not applied"
}

# refused_with TEXT PERSON ARGUMENT...: this person's command exits with 2, and says this
refused_with() {
    exits 2 "${@:3}" --config "people/$2/client.yaml" </dev/null
    tr -s '\n ' ' ' <answer | grep -qF -- "$1" || fail "\`enfilade ${*:3}\` does not say '$1': $(tail -n 1 answer)"
}

both_open_their_own() {
    prints shop-db open shop/db --wait=90s "${web[@]}"
    prints mail-smtp open mail/smtp --wait=90s "${mail[@]}"
}

start_hosts c1 n1 n2 n3 n4
both_open_their_own
prints mail-smtp secret get mail/smtp "${web[@]}"
has_finding alice secret-under-other-prefix || fail "status does not report the shared policy"

# The shared policy keeps working, but no command extends it unnoticed.
printf 'value of mail/smtp' >value
as alice plan --check plan/network.yaml
as carol secret put shop/new --from value
as carol secret put mail/smtp --from value
refused_with 'enfilade add --team mail/=carol' carol secret put mail/new --from value
refused_with 'Policy carol passes from shop/* to mail/*' alice remove team/shop/ --force

exits 0 enroll "$(output_of alice invite)" --name web-2 --key-only --wait 0 --dir workloads/web-2
mv answer line
exits 2 add --workloads web-2 --for shop/ --weaker-evidence web-2 --config people/alice/client.yaml <line
grep -qF 'could also open secrets of mail/*' answer || fail "a workload for shop/ gets mail/ too: $(tail -n 1 answer)"
for person in alice carol; do
    as $person add --workloads web-2 --for shop/,mail/ --weaker-evidence web-2 <line
done
exits 0 enroll "$(output_of alice invite)" --name web-2 --key-only --wait 1m --dir workloads/web-2
prints mail-smtp open mail/smtp --wait=90s --config workloads/web-2/client.yaml

# The manual's steps separate the prefixes.
agree add --team mail/=carol --workloads mail-1 --for mail/ --weaker-evidence mail-1
both_open_their_own
refused_with 'could still open mail/smtp' alice remove web-1 --for mail/
as carol secret put mail/smtp --policy mail --earlier keep --allow-outage --from value
as carol secret withdraw mail/smtp --before 3
agree remove mail-1 --for shop/
both_open_their_own

eventually "status still reports the shared policy" lacks_finding alice policy-shared
lacks_finding alice secret-under-other-prefix || fail "status reports a secret under another prefix's policy"
is_closed mail/smtp "${web[@]}"
is_closed mail/smtp --version 1 "${web[@]}"
is_closed shop/db "${mail[@]}"
as carol secret put mail/new --from value
grep -q 'under policy mail' answer || fail "a new name of mail/ does not get the prefix's own policy"

echo "release $release: two prefixes work under one policy, which takes a further workload, and are then separated"
