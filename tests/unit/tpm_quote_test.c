/* tpm_quote_test: tokend accepts a listed TPM's quote in each form, and only for the request that it was made for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "node/tokend/tpm_quote.h"
#include "tests/lib/quoted_request.h"
#include <string.h>

static struct buf file;
static struct tpm_list list;
static struct quoted_request request;
static struct msg_token_release *const m = &request.message.token_release;

static void make(struct quoted_how how)
{
    quoted_request_done(&request);
    quoted_request_init(&request, how);
}

static int check_as(const struct request_self *self)
{
    struct err err = {0};
    const int rc = tpm_quote_check(&list, m, self, &(struct bytes){0}, &err);
    assert_int_equal(rc, err.code);
    return rc;
}

static int check(void)
{
    return check_as(&quoted_self);
}

static int check_with_flipped_bit(struct bytes *field, size_t at)
{
    uint8_t copy[1024];
    const struct bytes original = *field;
    memcpy(copy, original.p, original.len);
    copy[at] ^= 1;

    field->p = copy;
    const int rc = check();
    *field = original;
    return rc;
}

static void the_policy_decides_whether_a_quote_is_needed(void **state)
{
    (void)state;
    make((struct quoted_how){0});
    m->policy_name = bytes_str("missing");
    assert_int_equal(check(), ERR_POLICY);
    m->policy_name = bytes_str("unknown");
    assert_int_equal(check(), ERR_POLICY);

    m->quote = (struct msg_token_quote){0};
    m->policy_name = bytes_str("checked");
    assert_int_equal(check(), ERR_FORMAT);
    m->policy_name = bytes_str("unchecked");
    assert_int_equal(check(), 0);
}

static void only_a_quote_of_an_admitted_key_counts(void **state)
{
    (void)state;
    make((struct quoted_how){.tpm = 1});
    assert_int_equal(check(), ERR_DEVICE);
    make((struct quoted_how){.tpm = 2});
    assert_int_equal(check(), ERR_DEVICE);
    make((struct quoted_how){.is_forged = true});
    assert_int_equal(check(), ERR_SIGNATURE);
    make((struct quoted_how){.is_time = true});
    assert_int_equal(check(), ERR_EVIDENCE);
}

static void each_byte_of_the_evidence_counts(void **state)
{
    (void)state;
    make((struct quoted_how){0});
    for (size_t i = 0; i < m->quote.evidence.len; i++)
        assert_int_not_equal(check_with_flipped_bit(&m->quote.evidence, i), 0);
}

static void check_binding(enum quoted_form form)
{
    make((struct quoted_how){.form = form});
    assert_int_equal(check(), 0);

    struct bytes *const fields[] = {&m->session_key,    &m->client_key_hash,        &m->client_nonce,
                                    &m->quote.kem_hash, &m->quote.client_leaf_hash, &m->quote.nonce,
                                    &m->quote.exporter, &m->quote.server_key_hash};
    for (size_t i = 0; i < COUNT_OF(fields); i++) {
        assert_int_equal(check_with_flipped_bit(fields[i], 1), ERR_BIND);
        fields[i]->len--;
        assert_int_equal(check(), ERR_FORMAT);
        fields[i]->len++;
    }
    assert_int_equal(check_with_flipped_bit(&m->chain, 0), ERR_BIND);
    assert_int_equal(check_with_flipped_bit(&m->prevhash, 0), form == QUOTED_WALK ? 0 : ERR_BIND);

    assert_int_equal(check_as(&(struct request_self){quoted_self.network, .node = bytes_str("n2")}), ERR_BIND);
    assert_int_equal(check_as(&(struct request_self){bytes_str("other.test"), .node = quoted_self.node}), ERR_BIND);
    m->stage++;
    assert_int_equal(check(), ERR_BIND);
    m->stage--;
    m->slot++;
    assert_int_equal(check(), ERR_BIND);
}

static void each_form_is_bound_to_every_field(void **state)
{
    (void)state;
    check_binding(QUOTED_ALONE);
    check_binding(QUOTED_SHARED);
    check_binding(QUOTED_WALK);
}

static void a_shared_quote_covers_all_its_bindings(void **state)
{
    (void)state;
    make((struct quoted_how){.form = QUOTED_SHARED});
    assert_int_equal(check_with_flipped_bit(&m->quote.bindings, 0), ERR_BIND); /* that of another visit */

    m->quote.bindings.len--;
    assert_int_equal(check(), ERR_FORMAT);
    m->quote.bindings = BYTES_NONE;
    assert_int_equal(check(), ERR_BIND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_policy_decides_whether_a_quote_is_needed),
        cmocka_unit_test(only_a_quote_of_an_admitted_key_counts),
        cmocka_unit_test(each_byte_of_the_evidence_counts),
        cmocka_unit_test(each_form_is_bound_to_every_field),
        cmocka_unit_test(a_shared_quote_covers_all_its_bindings),
    };

    buf_init(&file, 4096);
    quoted_list_write(&file);
    assert_int_equal(tpm_list_parse(buf_view(&file), &list), 0);

    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    quoted_request_done(&request);
    buf_done(&file);
    return failed;
}
