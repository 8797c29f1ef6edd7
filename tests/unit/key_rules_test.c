/* key_rules_test: inputs and pins in documents, in chain_check and against claims. */
#include "common/admission/chain.h"
#include "common/admission/measurement_pin.h"
#include "tests/lib/network.h"
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct network net;

static int parse_with(const char *text, const char *from, const char *to, struct err *err)
{
    struct document *d = NULL;
    char *changed = network_replace(text, from, to);
    int rc = document_parse(bytes_str(changed), "test", &d, err);
    document_unref(d);
    free(changed);
    return rc;
}

#define ZEROS "0000000000000000000000000000000000000000000000000000000000000000"

static void a_chain_has_one_whole_input(void **state)
{
    struct err err = {0};
    (void)state;
    assert_int_equal(parse_with(net.chain_text, "stages:", "sign: " ZEROS "\nstages:", &err), 0);
    assert_int_equal(parse_with(net.chain_text, "stages:", "sign: 00\nstages:", &err), ERR_FORMAT);
    assert_int_equal(parse_with(net.chain_text, "stages:", "decrypt: BAAA\nstages:", &err), ERR_FORMAT);
    assert_int_equal(parse_with(net.chain_text, "stages:", "sign: " ZEROS "\ndecrypt: BAAA\nstages:", &err),
                     ERR_FORMAT);
    assert_non_null(strstr(err.text, "one use"));
}

static int check(enum key_use has, enum key_use asked)
{
    struct document envelope = *net.envelope, chain = *net.chain, status = *net.status;
    const struct chain_world w = {net.policy, &envelope, net.roster, &status};
    envelope.envelope.key.use = has;
    chain.chain.input.use = asked;
    return chain_check(&w, &chain, NETWORK_NOW_MS, &(struct err){0});
}

static void an_input_needs_a_key_of_its_use(void **state)
{
    (void)state;
    for (enum key_use has = KEY_USE_NONE; has <= KEY_USE_DECRYPT; has++)
        for (enum key_use asked = KEY_USE_NONE; asked <= KEY_USE_DECRYPT; asked++)
            assert_int_equal(check(has, asked), asked == KEY_USE_NONE || asked == has ? 0 : ERR_CHAIN);
}

static int check_type(enum key_type type, enum sign_scheme scheme)
{
    struct document envelope = *net.envelope, chain = *net.chain, status = *net.status;
    const struct chain_world w = {net.policy, &envelope, net.roster, &status};
    envelope.envelope.key = (struct envelope_key){.use = KEY_USE_SIGN, .type = type};
    chain.chain.input = (struct chain_input){.use = KEY_USE_SIGN, .scheme = scheme};
    return chain_check(&w, &chain, NETWORK_NOW_MS, &(struct err){0});
}

static void another_type_needs_its_own_scheme(void **state)
{
    (void)state;
    assert_int_equal(check_type(KEY_TYPE_RSA2048, SIGN_SCHEME_PSS), 0);
    assert_int_equal(check_type(KEY_TYPE_RSA2048, SIGN_SCHEME_P256), ERR_CHAIN);
    assert_int_equal(check_type(KEY_TYPE_P256, SIGN_SCHEME_P384), ERR_CHAIN);
}

static void a_key_needs_a_last_stage_of_one(void **state)
{
    struct document envelope = *net.envelope;
    struct buf text;
    struct err err = {0};
    (void)state;
    envelope.envelope.key.use = KEY_USE_SIGN;
    memcpy(envelope.envelope.key.public, net.roster->roster.nodes[0].kem, EC_POINT_LEN);
    assert_int_equal(document_write(&envelope, &text, &err), ERR_FORMAT);
    assert_non_null(strstr(err.text, "must have need 1"));
}

static struct appraise_evidence piece(const char *format, const char *claims)
{
    struct appraise_evidence e = {.format = evidence_find(bytes_str(format))};
    e.claims.fields = json_loads(claims, 0, NULL);
    assert_non_null(e.claims.fields);
    return e;
}

/* The policy may be met by any piece, so each must be judged: one that matches excuses no other. */
static void every_piece_of_another_measurement_is_put_aside(void **state)
{
    static struct pin_value values[PIN_VALUES_MAX];
    struct measurement_pin pin = {.values = values};
    struct appraise_evidence all[] = {
        piece("tpm2", "{\"pcrs\": {\"sha256\": {\"7\": \"aa\", \"14\": \"bb\"}}}"),
        piece("psa", "{\"implementation_id\": \"01\", \"software\": [\"aa\", \"bb\"]}"),
        piece("tpm2", "{\"pcrs\": {\"sha256\": {\"7\": \"aa\", \"14\": \"bb\", \"15\": \"cc\"}}}"),
        piece("ear", "{}"), /* measures nothing */
        piece("tpm2", "{\"pcrs\": {\"sha256\": {\"7\": \"aa\", \"14\": \"cc\"}}}"),
        piece("tpm2", "{\"pcrs\": {\"sha256\": {\"7\": \"aa\"}}}"),
        piece("psa", "{\"implementation_id\": \"01\", \"software\": [\"aa\", \"bb\", \"cc\"]}"),
        piece("snp", "{\"measurement\": \"aa\"}"),
    };
    const size_t count = sizeof(all) / sizeof(all[0]), good = 4;
    struct registers quoted = {.bank = {0}};
    (void)state;
    assert_int_equal(measurement_pin_add(&pin, all[0].format, &all[3].claims, &(struct err){0}), ERR_EVIDENCE);
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(measurement_pin_add(&pin, all[i].format, &all[i].claims, NULL), 0);
    measurement_pin_registers(&pin, "tpm2", &quoted);
    assert_int_equal(quoted.bank[BANK_SHA256], 1u << 7 | 1u << 14);
    measurement_pin_filter(&pin, all, count);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(all[i].code, i < good ? 0 : ERR_EVIDENCE);
        claims_done(&all[i].claims);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_chain_has_one_whole_input),
        cmocka_unit_test(an_input_needs_a_key_of_its_use),
        cmocka_unit_test(another_type_needs_its_own_scheme),
        cmocka_unit_test(a_key_needs_a_last_stage_of_one),
        cmocka_unit_test(every_piece_of_another_measurement_is_put_aside),
    };
    network_init(&net);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    network_done(&net);
    return failed;
}
