/* papers_intake_test: tests documents that reach a running node, through its directory or in a message. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/papers_case.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Also of connections that are gone: what they brought is still waiting. */
static void what_waits_is_bounded(void **state)
{
    (void)state;
    struct err err;
    struct intake *i = NULL;
    char *text = malloc(INTAKE_BYTES_MAX / 16);
    assert_non_null(text);
    memset(text, 'x', INTAKE_BYTES_MAX / 16);
    struct msg_note note = {BYTES((const uint8_t *)text, INTAKE_BYTES_MAX / 16)}, one = {BYTES_OF("x")};
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    for (unsigned k = 0; k < 16; k++) {
        assert_int_equal(intake_offer(&world.papers, &note, 1, "peer", case_on_told, &told, &i), 0);
        intake_detach(i);
    }
    assert_int_equal(intake_offer(&world.papers, &one, 1, "peer", case_on_told, &told, &i), ERR_BUSY);
    while (world.papers.intakes != NULL)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    for (unsigned k = 0; k < INTAKES_MAX; k++) {
        assert_int_equal(intake_offer(&world.papers, NULL, 0, "peer", case_on_told, &told, &i), 0);
        intake_detach(i);
    }
    assert_int_equal(intake_offer(&world.papers, NULL, 0, "peer", case_on_told, &told, &i), ERR_BUSY);
    while (world.papers.intakes != NULL)
        uv_run(&world.log.loop, UV_RUN_ONCE);
    assert_int_equal(told.count, 0);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    assert_int_equal(told.accepted, 1);
    case_flush();
    free(text);
}

/* Five documents, in the order of their names the wrong way round. */
static void fill_folder(void)
{
    char *two = network_replace(net->root_text, "\nversion: 1\n", "\nversion: 2\n");
    case_write_signed("a.note", world.envelope_text, KEY_BIT(KEY_OWNER));
    case_write_signed("b.note", world.policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
    case_write_signed("c.note", world.status_text, KEY_BIT(KEY_STATUS));
    case_write_signed("d.note", net->roster_text, KEY_BIT(KEY_ROSTER));
    case_write_signed("e.note", two, KEYS_ROOT);
    free(two);
}

static void a_folder_in_any_order(void **state)
{
    (void)state;
    struct err err;
    fill_folder();
    case_write_file("f.note", "no document\n"); /* the others do not mind */
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(intake_folder(&world.papers, case_on_told, &told), ERR_NOT_FOUND);
    world.config.documents = folder;
    assert_int_equal(intake_folder(&world.papers, case_on_told, &told), 0);
    assert_int_equal(told.count, 0);
    world_until_count(&world.log, &told.count, 1);
    assert_int_equal(told.accepted, 5);
    assert_non_null(strstr(told.text, "/f.note: line 1"));
    assert_true(papers_take_trust_changed(&world.papers));
    assert_int_equal(shelf_find(world.node.shelf, DOCUMENT_ROOT, BYTES_NONE)->version, 2);
}

static void link_to_nothing(const char *name)
{
    char path[200];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    assert_int_equal(symlink("nothing", path), 0);
}

static void a_file_that_cannot_be_read_keeps_no_other_out(void **state)
{
    (void)state;
    struct err err;
    link_to_nothing("0.note"); /* whichever way the folder is read, one of them does not come last */
    fill_folder();
    link_to_nothing("z.note");
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    world.config.documents = folder;
    assert_int_equal(intake_folder(&world.papers, case_on_told, &told), 0);
    world_until_count(&world.log, &told.count, 1);
    assert_int_equal(told.accepted, 5);
    assert_int_equal(told.code, ERR_NOT_FOUND);
    assert_non_null(strstr(told.text, ".note: no such file"));
    assert_int_equal(case_load_mistake(&err), ERR_NOT_FOUND);
    assert_non_null(strstr(err.text, ".note: no such file"));
}

static void a_message_in_any_order(void **state)
{
    (void)state;
    struct err err;
    struct intake *i = NULL;
    char *two = network_replace(net->root_text, "\nversion: 1\n", "\nversion: 2\n");
    char *three = network_replace(net->root_text, "\nversion: 1\n", "\nversion: 3\n");
    char *notes[] = {network_sign(net, world.envelope_text, KEY_BIT(KEY_OWNER)),
                     network_sign(net, world.policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER)),
                     network_sign(net, three, KEYS_ROOT), network_sign(net, two, KEYS_ROOT)};
    struct msg_note m[4];
    for (size_t k = 0; k < 4; k++)
        m[k].text = bytes_str(notes[k]);
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    assert_int_equal(intake_offer(&world.papers, m, 4, "peer", case_on_told, &told, &i), 0);
    world_until_count(&world.log, &told.count, 1);
    assert_int_equal(told.code, 0);
    assert_int_equal(told.accepted, 4);
    for (size_t k = 0; k < 4; k++)
        free(notes[k]);
    free(two);
    free(three);
}

/* The newest policy is asked first, and knows only another owner. */
static void an_older_policy_vouches_for_its_owner(void **state)
{
    (void)state;
    struct err err;
    struct buf from, to;
    buf_init(&from, 512);
    buf_init(&to, 512);
    note_key_text(&net->vkey[KEY_OWNER], &from);
    note_key_text(&net->vkey[KEY_OTHER], &to);
    char *half = network_replace(world.policy_text, "\nversion: 1\n", "\nversion: 2\n");
    char *two = network_replace(half, buf_cstr(&from), buf_cstr(&to));
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(world.policy_text, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
    case_offer(two, KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OTHER));
    assert_int_equal(told.accepted, 1);
    case_offer(world.envelope_text, KEY_BIT(KEY_OWNER));
    assert_int_equal(told.code, 0);
    assert_int_equal(told.accepted, 1);
    free(half);
    free(two);
    buf_done(&from);
    buf_done(&to);
}

static void one_intake_after_the_other(void **state)
{
    (void)state;
    struct err err;
    struct told first = {.count = 0}, second = {.count = 0}, third = {.count = 0};
    struct intake *i = NULL;
    char *roster = network_sign(net, net->roster_text, KEY_BIT(KEY_ROSTER));
    char *policy = network_sign(net, world.policy_text, KEY_BIT(KEY_POLICY));
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer_note(roster, &first, &i);
    case_offer_note(policy, &second, &i);
    intake_detach(i); /* its connection is gone */
    case_offer_note(roster, &third, &i);
    world_until_count(&world.log, &third.count, 1);
    assert_int_equal(first.accepted, 1);
    assert_int_equal(second.count, 0);
    assert_int_equal(third.accepted, 0); /* known */
    assert_int_equal(third.code, 0);
    assert_non_null(shelf_find(world.node.shelf, DOCUMENT_POLICY, bytes_str("db-policy")));
    assert_null(world.papers.intakes);
    free(roster);
    free(policy);
}

static void refusals_are_told(void **state)
{
    (void)state;
    struct err err;
    visit_world_start(&world);
    assert_int_equal(case_load(&err), 0);
    case_offer(net->roster_text, KEY_BIT(KEY_STATUS));
    assert_int_equal(told.code, ERR_THRESHOLD);
    char *two = network_replace(net->roster_text, "\nversion: 1\n", "\nversion: 2\n");
    case_offer(two, KEY_BIT(KEY_ROSTER));
    assert_int_equal(told.accepted, 1);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER)); /* older: no error */
    assert_int_equal(told.accepted, 0);
    assert_int_equal(told.code, 0);
    free(two);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(what_waits_is_bounded),
        STORY(a_folder_in_any_order),
        STORY(a_file_that_cannot_be_read_keeps_no_other_out),
        STORY(a_message_in_any_order),
        STORY(an_older_policy_vouches_for_its_owner),
        STORY(one_intake_after_the_other),
        STORY(refusals_are_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
