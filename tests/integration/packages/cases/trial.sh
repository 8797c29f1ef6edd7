# shellcheck shell=bash disable=SC2154,SC2016
# trial: the manual's alone.md on two hosts, of which the workload has no TPM.

host c1 10.0.0.10
host web-1 10.0.0.20
for name in c1 web-1; do
    on $name <<<'echo 10.0.0.10 c1.example.net >>/etc/hosts'
done
pasted=$work/transfer/pasted

while IFS= read -r line <&3; do
    case $line in
    '# on '*) name=${line#'# on '} ;;
    'enfilade-trial start '*)
        mkfifo "$pasted"
        on "$name" <<<"$line <>/srv/transfer/pasted >/srv/transfer/said" &
        starting=$!
        eventually grep -q Paste "$work/transfer/said"
        ;;
    *' enroll '*)
        on "$name" <<<"${line/INVITATION/$(grep -o 'enfilade:[^ ]*' "$work/transfer/said")}" 1<>"$pasted"
        wait "$starting"
        grep 'without a TPM' "$work/transfer/said"
        ;;
    *' put '*) on "$name" <<<"printf 'open sesame' | $line" ;;
    *' get '*) on "$name" <<<"test \"\$($line)\" = 'open sesame'" ;;
    *) on "$name" <<<"$line" ;;
    esac
done 3< <(sed '/^## /Q' "$top/deploy/manual/guides/alone.md" | awk '/^```/ { kind = $0; next } kind == "```sh host"'
    blocks guides/alone 'Throw it away')

for name in c1 web-1; do
    on $name <<'S'
test ! -e enfilade-trial
test -z "$(find /etc/enfilade /var/lib/enfilade* ! -type d 2>/dev/null)"
test -z "$(grep -ls '^enfilade' /proc/[0-9]*/comm)"
S
done
