# production.sh: follows docker/README.md with one host of production.yml, which joins the example network as n8.
# shellcheck shell=bash disable=SC2154,SC2016 # docker/test sets the names; the containers' shells expand what is in single quotes

host_project=$COMPOSE_PROJECT_NAME-host
host_layers=/dev/shm/$host_project
host_storage=$host_layers/backup # another file system than that of the volumes, and no tmpfs

on_host() { COMPOSE_PROJECT_NAME=$host_project "$@"; } # FUNCTION ARGUMENT…
remove_host() {
    on_host "$top/docker/down" >/dev/null 2>&1 || :
    umount "$host_storage" 2>/dev/null || :
}

mount_host_storage() {
    mkdir -p "$host_layers"/{lower,upper,work,backup}
    mount -t overlay -o "lowerdir=$host_layers/lower,upperdir=$host_layers/upper,workdir=$host_layers/work" overlay "$host_storage"
}

# The variables come from .env, as they do for an operator.
host_compose() {
    # shellcheck disable=SC2086 # two words
    (cd "$work/host" && on_host within 300 env -u ENFILADE_IMAGE $ENFILADE_COMPOSE "$@")
}

is_host_healthy() {
    local s
    for s in admin tokend node signer; do
        [ "$(on_host state $s)" = healthy ] || { docker logs --tail 5 "$(on_host container $s)"; return 1; }
    done
}

host_line() { docker logs "$(on_host container admin)" 2>&1 | grep -- '- {name: n8, fingerprint: '; }
opens_with_host() { [ "$(inside workload enfilade secret get needs-n8)" = 'only through n8' ]; }

is_host_enforcing() {
    local report
    report=$(on_host inside admin enfilade node tpm-check --json)
    printf '%s\n' "$report"
    [[ $report = *'"enforces":true,"shares_user":false,'*'"name":"n8","state":"checked"'* ]]
}

# A copy of SoftHSM under another name stands in for a vendor's module.
write_host_files() {
    rm -rf "$work/host"
    install -d -m 0755 "$work/host" "$work/host/hsm"
    cp "$top/docker/production.yml" "$work/host/docker-compose.yml"
    inside alice cat /usr/lib/softhsm/libsofthsm2.so >"$work/host/hsm/libvendor.so"
    cat >"$work/host/hsm/tokend.yaml" <<Y
enfilade: tokend/v1
network: docker.example
node: n8
module: /opt/hsm/libvendor.so
softhsm_conf: /var/lib/enfilade-tokend/softhsm2.conf
pin_file: /var/lib/enfilade-tokend/pin
identity: /var/lib/enfilade-tokend/identity.pem
token: enfilade
log_token: enfilade-log
profile: 1
tag_profile: 2
socket: /run/enfilade/tokend.sock
uid: 992
Y
    chmod 0644 "$work"/host/hsm/*
    cat >"$work/host/.env" <<Y
ENFILADE_IMAGE=$ENFILADE_IMAGE
ENFILADE_NODE=n8
ENFILADE_ADDRESS=$ENFILADE_SUBNET.1:7600
ENFILADE_REGION=south
ENFILADE_OPERATOR=op8
ENFILADE_INVITATION=$(inside alice enfilade invite)
ENFILADE_OPTIONS=--vendor acme
ENFILADE_BACKUP=$host_storage
Y
}

plan_with_line() { # LINE: puts it into Alice's network file, in place of an earlier line of n8
    inside alice sed -i -e '/name: n8,/d' -e "/^nodes:/a\\$1" network.yaml
    inside alice enfilade plan network.yaml
}

host_joins() {
    local owner quote
    write_host_files
    succeeds "its storage for backups is mounted, which needs root" mount_host_storage
    succeeds "the production host starts" host_compose up -d
    eventually "it prints its line for the network file" host_line
    same "it is not healthy before it is admitted" 1 "$(code_of on_host inside node /usr/libexec/enfilade/enter health)"
    owner=$(inside alice sed -n 's/.*name: dba, key: \(.*\)}/\1/p' network.yaml)
    quote="{evidence: {format: tpm2, pcrs: [{index: 15, values: [\"$(printf %064d 0)\"]}]}}"
    inside alice tee policies/n8.yaml >/dev/null <<Y
enfilade: policy/v1
network: docker.example
name: n8
operations: [open]
owners: ["$owner"]
chain_lifetime_s: 172800
stages:
  - {name: first, need: 1, operators: [op1, op2], audit: confirmed, factors: {all: [{device: enrolled}, $quote]}}
  - {name: second, need: 1, operators: [op8], audit: confirmed, factors: {all: [{device: enrolled}, $quote]}}
Y
    sign_change "$(plan_with_line "$(host_line)")" alice carol dba
    eventually "its containers become healthy" is_host_healthy
    succeeds "the owner stores a secret that needs it" inside dba enfilade secret put needs-n8 --policy n8 < <(printf 'only through n8')
    eventually "that secret opens" opens_with_host
    succeeds "its tokend enforces the TPM check" is_host_enforcing
    succeeds "the check is switched off" on_host inside admin enfilade node tpm-check off
    succeeds "it is switched on again" on_host inside admin enfilade node tpm-check on
    on_host confinement admin tokend node signer
    same "its tokend has no network" none "$(docker inspect -f '{{.HostConfig.NetworkMode}}' "$(on_host container tokend)")"
    same "its roster entry names the vendor" 0 "$(code_of inside dba grep acme cache/roster.note)"
}

host_fetches_collateral() {
    local options
    coproc vendor { umask 022 && PYTHONPATH=$top/tests/lib exec /usr/bin/python3 -B "$top/docker/checks/vendor.py" "$work/host/samples/snp"; }
    read -r -u "${vendor[0]}" options
    printf 'COMPOSE_PROFILES=collateral\nENFILADE_COLLATERAL_OPTIONS=%s\n' "$options" >>"$work/host/.env"
    succeeds "the container for collateral starts" host_compose up -d
    eventually "it becomes healthy" on_host is_state collateral healthy
    succeeds "the node has the vendor's revocation list" grep snp- <<<"$(on_host inside admin enfilade collateral list)"
    same "another user has downloaded it" 996:996 "$(on_host inside collateral stat -c %u:%g /tmp/items)"
    succeeds "the image has the CAs for the vendors' HTTPS" on_host inside collateral test -s /etc/ssl/certs/ca-certificates.crt
    succeeds "that container is removed" host_compose rm -sf collateral
    sed -i '/^COMPOSE_PROFILES=/d' "$work/host/.env"
    kill "$vendor_PID"
}

host_stops_and_starts() {
    succeeds "enfilade node stop" on_host inside admin enfilade node stop
    same "the secret does not open without it (exit 4)" 4 "$(code_of inside workload enfilade secret get needs-n8)"
    succeeds "enfilade node start" on_host inside admin enfilade node start
    eventually "the secret opens again" opens_with_host
    succeeds "the node's process is killed" on_host inside node bash -c \
        'for p in /proc/[0-9]*; do [ "$(<"$p/comm")" != enfilade-node ] || { kill -KILL "${p#/proc/}"; exit; }; done; exit 1'
    eventually "it is started again, and the secret opens" opens_with_host
}

host_needs_its_module() {
    mv "$work/host/hsm/libvendor.so" "$work/libvendor.so"
    docker restart "$(on_host container tokend)" >/dev/null
    eventually "without the mounted module, tokend says what it lacks" \
        sh -c 'docker logs "$1" 2>&1 | grep "ended with exit code" && docker logs "$1" 2>&1 | grep /opt/hsm/libvendor.so' sh "$(on_host container tokend)"
    same "it is not healthy then" 1 "$(code_of on_host inside tokend /usr/libexec/enfilade/enter health)"
    mv "$work/libvendor.so" "$work/host/hsm/libvendor.so"
}

host_is_upgraded() {
    local newer=$ENFILADE_IMAGE-newer s images
    printf 'FROM %s\nLABEL org.enfilade.test=newer\n' "$ENFILADE_IMAGE" | docker build -q -t "$newer" - >/dev/null 2>&1
    sed -i "s|^ENFILADE_IMAGE=.*|ENFILADE_IMAGE=$newer|; /^ENFILADE_INVITATION=/d" "$work/host/.env"
    succeeds "the host is recreated from a newer image, without an invitation" host_compose up -d
    images=$(for s in admin tokend node signer; do docker inspect -f '{{.Config.Image}}' "$(on_host container $s)"; done)
    same "all its containers have that image" "$newer" "$(sort -u <<<"$images")"
    eventually "they become healthy" is_host_healthy
    eventually "the secret opens" opens_with_host
    succeeds "its tokend still enforces the TPM check" is_host_enforcing
}

has_host_backed_up() { [ "$(on_host state backup)" = healthy ]; }
restore_host() { host_compose run --rm -T admin enfilade node restore /backup/keys.age --identity - <"$work/backup.key"; }
check_keys() { host_compose exec -T admin enfilade node backup --check /backup/keys.age --identity - <"$work/backup.key"; }
save_keys() {
    host_compose exec -T admin enfilade node backup - --recipient "$(grep -o 'age1.*' "$work/backup.key")" >"$work/keys.age" &&
        host_compose exec -T admin sh -c 'cat >/backup/keys.age' <"$work/keys.age"
}

host_is_restored() {
    local line
    (umask 077 && on_host inside admin age-keygen >"$work/backup.key" 2>/dev/null)
    succeeds "a backup with keys" save_keys
    succeeds "its copy passes the check" check_keys
    succeeds "the container backup restarts" host_compose restart backup
    eventually "it backs up the data" has_host_backed_up
    succeeds "that backup is complete" on_host inside backup enfilade node backup --check /mnt/enfilade
    succeeds "its containers and volumes are deleted" host_compose down -v
    same "no volume is left" '' "$(docker volume ls -q --filter "label=com.docker.compose.project=$host_project")"
    succeeds "enfilade node restore" restore_host
    line=$(grep -- '- {name: n8, fingerprint: ' "$work/said")
    succeeds "the restored host starts" host_compose up -d
    sign_change "$(plan_with_line "$line")" alice bob
    eventually "its containers become healthy" is_host_healthy
    eventually "the secret that needs it opens" opens_with_host
    succeeds "the restored tokend enforces the TPM check" is_host_enforcing
    succeeds "all logs verify" inside alice enfilade audit verify
    on_host inside admin rm /backup/keys.age # these belong to root
    on_host inside backup rm -r /mnt/enfilade/n8
}

check_production() {
    host_joins
    host_fetches_collateral
    host_stops_and_starts
    host_needs_its_module
    host_is_upgraded
    host_is_restored
    remove_host
}
