# checks-0.10-disk-and-quota.sh: the checks for a disk that release 0.10 has bound, and a quota that it has counted. `open` sources this file.
# shellcheck shell=bash disable=SC2154 # `open` sets the variables

trap stop_development_network EXIT

# libfaketime fails in Clevis's scripts, so only the `enfilade` that they call gets it.
mkdir wrapper
printf '#!/bin/sh\nLD_PRELOAD=%s exec %s "$@"\n' "$faketime_library" "$bin/enfilade" >wrapper/enfilade
chmod +x wrapper/enfilade
clevis() { PATH=$d/wrapper:$PATH:$top/deploy/boot/clevis command clevis "$@"; }

eval "$(back_then enfilade dev start dev)"

# The header's only key slot belongs to its Clevis token.
clevis luks pass -d kept/disk.luks -s 1 >passphrase || fail "the Clevis token does not decrypt"
cryptsetup open --test-passphrase --key-file passphrase kept/disk.luks || fail "the token's passphrase does not unlock the header"
[ "$(clevis decrypt <kept/message.jwe)" = kept ] || fail "Clevis does not decrypt the message"

# Each opening needs all four nodes, which have granted three of the day's five.
prints counted secret get shop/counted
prints counted secret get shop/counted
! back_then enfilade secret get shop/counted >answer 2>&1 || fail "the quota has started over"
grep -q quota answer || fail "the sixth opening fails for another reason: $(tail -n 1 answer)"

echo "release $release: a LUKS header unlocks, Clevis decrypts a message, and a quota continues at its count"
