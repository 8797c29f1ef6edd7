# compose.sh: follows deploy/examples/compose/README.md.
# shellcheck shell=bash disable=SC2154 # docker/test sets the names

application_compose() {
    # shellcheck disable=SC2086 # two words
    (cd "$work/application" && on_host within 300 $ENFILADE_COMPOSE "$@")
}

check_compose() {
    install -D -m 0644 -t "$work/application" "$top"/deploy/examples/compose/*
    succeeds "an application's tests pass with a development network" application_compose up --exit-code-from tests

    echo 'db: another value' >"$work/application/test-secrets.yaml"
    succeeds "that network starts again" application_compose up -d enfilade
    eventually "it becomes healthy" on_host is_state enfilade healthy
    same "it has the changed value" 'another value' "$(application_compose exec -T enfilade enfilade secret get shop/db)"
    same "the tests fail with that value" 1 "$(code_of application_compose up --exit-code-from tests)"
    succeeds "it is removed" application_compose down -v
}
