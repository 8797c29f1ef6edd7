# shellcheck shell=bash
# record_calls: a shell that reads this file records each of its calls of `enfilade` in a new directory below $RECORDS.
# The directory has the files `command` and `code`. If the command has the option --json, and the script does not redirect its output,
# the call gets that option, and the files `out` and `err` have its output. `plan --export` refuses the option.
unset BASH_ENV
exec {script_out}>&1 {script_err}>&2

enfilade() {
    local call words=() code=0
    call=$(mktemp -d "$RECORDS/$(date +%s%N).XXXX")
    printf '%s' "$*" >"$call/command"
    while [ $# -gt 0 ] && [ "$1" != -- ]; do
        words+=("$1")
        shift
    done

    if [[ ! " ${words[*]} " =~ ' --'(json|export)' ' && /dev/fd/1 -ef /dev/fd/$script_out && /dev/fd/2 -ef /dev/fd/$script_err ]] &&
        [[ $(command enfilade "${words[@]}" --help 2>&1 </dev/null) =~ $'\n'\ +--json\  ]]; then
        words+=(--json)
    fi

    if [[ " ${words[*]} " == *' --json '* ]]; then
        { command enfilade "${words[@]}" "$@" 2>&1 >&3 3>&- | tee "$call/err" >&2; } 3>&1 | tee "$call/out" || code=$?
    else
        command enfilade "${words[@]}" "$@" || code=$?
    fi
    echo $code >"$call/code"
    return $code
}
