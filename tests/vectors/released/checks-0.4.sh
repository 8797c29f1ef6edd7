# checks-0.4.sh: the checks for the data of release 0.4, which is a development network with its backups. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

trap stop_development_network EXIT

check_secrets() {
    exits 0 open shop/db --wait=90s
    prints shop-db@2 secret get shop/db
    prints shop-db@3 secret get shop/db --version 3
    prints shop-restored secret get shop/restored
    prints shop-large secret get shop/large

    is_closed shop/db --version 1
    is_closed shop/removed
    is_closed shop/destroyed

    exits 0 run --env-file kept/names.env -- sh -c 'printenv KEY1 KEY40 >imported'
    [ "$(xargs <imported)" = 'value-1 value-40' ] || fail "the imported secrets are gone"
}

eval "$(back_then enfilade dev start dev)"
check_secrets

# A removed secret can be restored, and a destroyed one cannot.
exits 0 secret restore shop/removed
prints shop-removed secret get shop/removed
! back_then enfilade secret restore shop/destroyed >/dev/null 2>&1 || fail "a destroyed secret came back"

# An image that has no stored document, and pins the first of 67 roots
grep -vE '^(connected|documents|key|state):' dev/first-root.yaml >dev/image.yaml
echo "config_servers: [{node: c1, address: $(grep -om1 '"127[0-9.:]*"' dev/net/nodes/c1/node.yaml)}]" >>dev/image.yaml
prints shop-db@2 secret get shop/db --config dev/image.yaml

bridge_decrypts_ciphertexts
stop_background
exits 0 audit receipt kept/report-db.json
exits 0 audit verify kept/export-n1

# All hosts are lost.
back_then enfilade dev stop dev 2>/dev/null
rm -r dev/state
restore_all_hosts
back_then enfilade network status >answer 2>&1 || : # fetches the new roster
check_secrets

# One change makes the owner a team. The workload's configuration stays as it is.
exits 0 document status --key dev/net/keys/status.pem
exits 0 document key --name example.test/heidi heidi.pem
exits 0 plan --export team.yaml
python3 - "$(enfilade document vkey --key heidi.pem --name example.test/heidi)" <<'END'
import sys, yaml
described = yaml.safe_load(open("team.yaml"))
described["holders"].append({"name": "heidi", "key": sys.argv[1]})
described["owners"][0]["holders"] = [described["owners"][0].pop("holder"), "heidi"]
yaml.safe_dump(described, open("team.yaml", "w"), sort_keys=False)
END
exits 0 plan team.yaml --json
change=$(grep -om1 '"id": *"[0-9a-f]*"' answer | head -n 1 | cut -d'"' -f4)
for key in owner-owner root-a root-b; do
    exits 0 change sign "$change" --key "dev/net/keys/$key.pem"
done
exits 0 change apply "$change" --key dev/net/keys/status.pem

check_secrets
exits 0 secret rollback shop/db 3 --key heidi.pem
prints shop-db@3 secret get shop/db
printf 'by heidi' | exits 0 secret put shop/db --key heidi.pem
[ "$(back_then enfilade secret get shop/db)" = 'by heidi' ] || fail "a new holder's value does not open"

echo "release $release: its secrets, removals, roots and ciphertexts work, also after a restore from its backups and in a team"
