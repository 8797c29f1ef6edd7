# bridge.sh: builds deploy/kubernetes/Dockerfile, and runs that image beside the example's workload.
# shellcheck shell=bash disable=SC2154 # docker/test sets the names

bridge_socket=/srv/enfilade/device/bridge.sock

build_bridge() { # IMAGE
    mkdir "$work/debs" &&
        docker run --rm --network none -v "$top:/top:ro" "$ENFILADE_IMAGE-build" /top/docker/checks/bridge-packages | tar -x -C "$work/debs" &&
        within 900 docker build --force-rm -f "$top/deploy/kubernetes/Dockerfile" --build-arg "BASE=$("$top/docker/base-image")" \
            --label org.enfilade.image=bridge -t "$1" "$work/debs"
}

# Prints the SHA-256 of the value that Vault's key-value API returns.
ask_bridge() {
    inside workload python3 - $bridge_socket <<'P'
import hashlib, http.client, json, socket, sys
connection = http.client.HTTPConnection("localhost")
connection.sock = socket.socket(socket.AF_UNIX)
connection.sock.connect(sys.argv[1])
connection.request("GET", "/v1/secret/data/unlock-db")
print(hashlib.sha256(json.load(connection.getresponse())["data"]["data"]["data"].encode()).hexdigest())
P
}

check_bridge() {
    local image=$ENFILADE_IMAGE-bridge workload bridge
    succeeds "the bridge's image is built" build_bridge "$image"
    workload=$(container workload)
    bridge=$(docker run -d --pull never --label "com.docker.compose.project=$COMPOSE_PROJECT_NAME" --user 995:990 --read-only --cap-drop ALL \
        --ulimit memlock=8388608 --network "container:$workload" --volumes-from "$workload" "$image" \
        vault --socket $bridge_socket --secret unlock-db --config /srv/enfilade/device/client.yaml)
    eventually "the bridge listens" inside workload test -S $bridge_socket
    same "it attests with the TPM, and serves the secret" "$(inside workload cat /srv/enfilade/device/secret.sha256)" \
        "$(ask_bridge || docker logs "$bridge" 2>&1)"
    docker stop "$bridge" >/dev/null
    same "SIGTERM ends it with 0" 0 "$(docker wait "$bridge")"
    docker rm "$bridge" >/dev/null
}
