# checks-0.10-by-hand.sh: the checks for a network that was made with files and release 0.10, and has no signer. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

trap stop_background EXIT

check_secrets() {
    prints first open unlock --config office/client.yaml --wait=90s
    prints second open unlock --config office/second.yaml --wait=90s
}

start_network_made_by_hand
check_secrets
stop_background

# Two days later, the timer's command renews the status. Two more days later, the archive's own status has expired.
for _ in 1 2; do
    FAKETIME=$(printf '%+d' $((FAKETIME + 2 * 86400)))
    exits 0 renew --config hosts/c1/operator.yaml --keys hosts/c1/keys
    start_network_made_by_hand
    check_secrets
    stop_background
done

echo "release $release: the network renews its status with files, and its secrets keep opening"
