# release-0.3.sh: creates volumes with the scripts and programs of release 0.3, and starts today's images on them.
# shellcheck shell=bash disable=SC2154 # docker/test sets the names

# One image serves as both of that release's. It has today's packages, so that nothing is installed or compiled for it.
build_release_0_3() { # DIR IMAGE
    local programs
    programs=$(PYTHONPATH=$top/tests/lib /usr/bin/python3 -B -c "import releases; print(releases.programs('0.3'))" | tail -n 1) &&
        mkdir -p "$1/bin" &&
        git -c "safe.directory=$top" -C "$top" archive "$(. "$top/deploy/lib.sh" && commit_of 0.3)" docker deploy/examples | tar -x -C "$1" &&
        cp "$programs"/enfilade{,-node,-tokend} "$1/bin" &&
        docker build --force-rm -t "$2" -f - "$1" <<D
FROM $ENFILADE_WORKLOAD_IMAGE
USER root
COPY bin /usr/bin
COPY docker/enter /usr/libexec/enfilade/
COPY deploy/examples /usr/share/enfilade
RUN ln -s enter /usr/libexec/enfilade/take-keys && rm -r /srv/enfilade && cd /var/lib/enfilade \\
 && install -d -m 0750 -o 993 -g 990 /srv/enfilade/published /srv/enfilade/server /srv/enfilade/device \\
 && for user in tokend:991 node:992 ceremony:993 workload:995; do install -d -m 0700 -o \${user#*:} -g 990 \${user%:*}; done
D
}

check_release_0_3() {
    local image=$ENFILADE_IMAGE-0.3 before s
    export ENFILADE_COMPOSE=${composes[0]}
    printf '== the volumes of release 0.3\n'
    "$top/docker/down" >/dev/null 2>&1 || :
    succeeds "an image with the programs of 0.3 is built" build_release_0_3 "$work/0.3" "$image"
    succeeds "docker/up of 0.3 creates its network" env ENFILADE_IMAGE="$image" ENFILADE_WORKLOAD_IMAGE="$image" "$work/0.3/docker/up" --no-build
    before=$(inside workload sha256sum /srv/enfilade/device/patients.db)
    renewal
    same "the database is the same" "$before" "$(inside workload sha256sum /srv/enfilade/device/patients.db)"
    same "the containers have today's images" "$ENFILADE_WORKLOAD_IMAGE $ENFILADE_IMAGE" \
        "$(for s in "${serving[@]}" ceremony; do docker inspect -f '{{.Config.Image}}' "$(container "$s")"; done | LC_ALL=C sort -u | xargs)"
    confinement "${serving[@]}"
    secret

    # The inventory is renewed as if it were due. The service then finds that the status does not name it.
    before=$(version inventory)
    inside renew enfilade document renew /srv/enfilade/published/config/inventory.note --key /var/lib/enfilade/ceremony/net/keys/inventory.pem
    docker kill -s HUP "$(container renew)" >/dev/null
    eventually "what is renewed reaches the nodes by itself" has_newer inventory "$before"
    docker kill "$(container n1)" >/dev/null
    same "n1 is dead: opens through n2" 0 "$(opens)"
    docker start "$(container n1)" >/dev/null
    healthy_again n1 || bad "n1 after its start" "$(state n1)"
    ledgers
}
