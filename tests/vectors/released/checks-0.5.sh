# checks-0.5.sh: the checks for the data of release 0.5, which is a development network with a team and backups. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

trap stop_development_network EXIT
web=(--config workloads/web/client.yaml)

check_secrets() {
    local name
    exits 0 open shop/db "${web[@]}" --wait=90s
    for name in by-frank by-heidi by-ivan after; do
        prints $name secret get shop/$name "${web[@]}"
    done
    prints db@2 secret get shop/db "${web[@]}"
    prints db@1 secret get shop/db --version 1 "${web[@]}"
    prints web-db secret get shop/web/db "${web[@]}"
    prints late@1 secret get shop/late "${web[@]}"

    is_closed shop/other/db "${web[@]}" # `own_secrets` gives it to another workload
    is_closed shop/removed "${web[@]}"
    is_closed shop/late --version 2 "${web[@]}" # it is set aside
    is_closed shop/db --config workloads/gone/client.yaml
    is_closed shop/db --config workloads/revoked/client.yaml

    ! printf planted | back_then enfilade secret put shop/db --config people/frank/client.yaml >/dev/null 2>&1 ||
        fail "the holder who has left can put a value"
}

eval "$(back_then enfilade dev start dev)"
check_secrets

# The remaining holder and the writer can still work.
as heidi secret restore shop/removed
prints removed secret get shop/removed "${web[@]}"
as heidi secret restore shop/late --adopt 2
prints late@2 secret get shop/late "${web[@]}"
printf 'from the writer' | as ci secret put shop/db
[ "$(back_then enfilade secret get shop/db "${web[@]}")" = 'from the writer' ] || fail "the writer's new value does not open"

exits 0 audit receipt kept/report-db.json
exits 0 audit verify kept/export-n1
exits 0 node backup --check kept/data

# All hosts are lost. The clients return to the time of the backups too.
back_then enfilade dev stop dev 2>/dev/null
rm -r dev people workloads
tar -C /srv -xJf "$here/$release.tar.xz" "${d##*/}"/{dev,people,workloads}
restore_all_hosts
back_then enfilade network status --config people/frank/client.yaml >answer 2>&1 || : # fetches the new roster
check_secrets

echo "release $release: the secrets of a team whose first holder has left open for workloads without certificates, also after a restore"
