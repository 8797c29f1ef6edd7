/* user_text_test: a draft is signed in its normalised form however an editor saved it, and errors say why a file is not
 * a document. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/documents/user_text.h"
#include "tests/lib/network.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct network net;

static int start(void **state)
{
    (void)state;
    network_init(&net);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    network_done(&net);
    return 0;
}

enum way { MARK = 1, RETURNS = 2, BLANKS = 4, CUT = 8 };

/* The text as an editor saves it. */
static void save(const char *text, unsigned ways, struct buf *out)
{
    size_t len = strlen(text);
    buf_init(out, 8 * len + 10);
    if ((ways & MARK) != 0)
        buf_str(out, "\xef\xbb\xbf");
    for (size_t i = 0; i < len - ((ways & CUT) != 0); i++) {
        const char *put = text[i] != '\n'         ? (char[]){text[i], 0}
                          : (ways & RETURNS) != 0 ? "\r\n"
                          : (ways & BLANKS) != 0  ? "  \n"
                                                  : "\n";
        buf_str(out, put);
    }
}

static int read_typed(struct bytes file, struct buf *out, char said[USER_TEXT_NOTICE_MAX], struct err *err)
{
    struct document *d = NULL;
    int rc = user_text_parse(file, "t", out, said, &d, err);
    assert_int_equal(rc == 0, d != NULL);
    document_unref(d);
    return rc;
}

static void what_is_signed_is_plain(void **state)
{
    (void)state;
    static const struct {
        unsigned ways;
        const char *said;
    } rows[] = {
        {0, ""},
        {MARK, "read as plain text, correcting a byte-order mark"},
        {RETURNS, "read as plain text, correcting Windows line ends"},
        {MARK | RETURNS | CUT,
         "read as plain text, correcting a byte-order mark, Windows line ends, a missing final newline"},
        {BLANKS, "read as plain text, correcting blanks at line ends"},
        {CUT, "read as plain text, correcting a missing final newline"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct buf typed, got;
        struct err err = {0};
        char said[USER_TEXT_NOTICE_MAX];
        save(net.policy_text, rows[i].ways, &typed);
        if (read_typed(buf_view(&typed), &got, said, &err) != 0)
            fail_msg("row %zu: %s", i, err.text);
        assert_true(bytes_is(buf_view(&got), net.policy_text));
        assert_string_equal(said, rows[i].said);
        buf_done(&typed);
        buf_done(&got);
    }
}

/* A note has been signed: it stays, or is refused and told what happened to it; also where it is judged. */
static void notes_stay_as_they_are(void **state)
{
    (void)state;
    char *note = network_sign(&net, net.roster_text, KEY_BIT(KEY_ROSTER));
    struct document_trust trust = {.root = net.root};
    for (unsigned ways = 0; ways < 4; ways++) {
        struct buf typed, got;
        struct err err = {0};
        char said[USER_TEXT_NOTICE_MAX];
        struct document *d = NULL;
        save(note, ways, &typed);
        int rc = read_typed(buf_view(&typed), &got, said, &err);
        assert_int_equal(rc, ways == 0 ? 0 : ERR_INTEGRITY);
        if (ways == 0)
            assert_true(bytes_equal(buf_view(&got), buf_view(&typed)));
        rc = document_open(buf_view(&typed), trust, "t", &d, ways == 0 ? NULL : &err);
        assert_int_equal(rc, ways == 0 ? 0 : ERR_FORMAT);
        if (ways != 0 && strncmp(err.text, "t: changed after it was signed: it now has ", 43) != 0)
            fail_msg("%s", err.text);
        if ((ways & RETURNS) != 0)
            assert_non_null(strstr(err.text, "Windows line ends"));
        document_unref(d);
        buf_done(&typed);
        buf_done(&got);
    }
    free(note);
}

static void mistakes_are_the_users_and_named(void **state)
{
    (void)state;
    static const struct {
        const char *file, *words;
    } rows[] = {
        {"\xff\xfez", "t: not a document: line 1: not readable as text; save the file as UTF-8"},
        {"", "t: not a document: the file is empty"},
        {"# policy\nenfilade: policy/v1\ncolour: red\n", "t: line 3, column 1: colour: unknown key"},
        {"---\ncolour: red\nenfilade: policy/v1\n", "t: line 2, column 1: colour: unknown key"},
        {"Enfilade: Policy/v1\n", "write it exactly like this, in lower case"},
        {"enfilade:policy/v1\n", "write it exactly like this"},
        {"# policy\nenfilade: policy/v1\nname: &loop [*loop]\n", "nested too deeply"},
        {"# policy\nenfilade: policy/v1\n---\nname: other\n", "t: line 3, column 1: a second document"},
        {"# status\nenfilade: status/v1\n# network-level: 2\n", "t: line 3: this comment has a meaning"},
        {"# root\nenfilade: root/v1\n# admit-enrolled-keys\n", "t: line 3: this comment has a meaning"},
        {"# root\nenfilade: root/v1\n# team: a b\n", "t: line 3: this comment has a meaning"},
        {"# status\nenfilade: status/v1\n# clock-resets: 1\n", "t: line 3: this comment has a meaning"},
        {"enfilade: root/v1\ncolour: red\n# team: a b\n", "t: line 2: colour: unknown key"},
        {"enfilade: policy/v1\n# Z\xc3\xbcrich\nname: [\n", "t: line 4, column 1: not YAML"},
        {"enfilade: policy/v2\n", "this program does not know this format"},
        {"-----BEGIN CERTIFICATE-----\n", "a key or a certificate (PEM)"},
        {"{\"a\": 1}\n", "JSON"},
        {"```yaml\nenfilade: policy/v1\n", "a Markdown fence"},
        {"enfilade:\xc2\xa0policy/v1\n", "t: line 1, character 10: a no-break space (U+00A0); type a plain space"},
        {"\x7f"
         "ELF\x02",
         "this is not a document"},
        {"enfilade: node/v1\n", "'node' is not a type of document"},
        {"enfilade: policy/v1\nnetwork: Z\xc3\xbcrich\n",
         "t: line 2, character 11: not ASCII (U+00FC); use only ASCII"},
        {"enfilade: policy/v1\nnetwork: \xe2\x80\x9cx\xe2\x80\x9d\n",
         "t: line 2, character 10: a smart quote (U+201C)"},
        {"enfilade: policy/v1\n\tnetwork: x\n", "t: line 2, character 1: a tab (U+0009); type spaces"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct buf got;
        struct err err = {0};
        char said[USER_TEXT_NOTICE_MAX];
        assert_int_equal(read_typed(bytes_str(rows[i].file), &got, said, &err), ERR_CONFIG);
        if (strstr(err.text, rows[i].words) == NULL)
            fail_msg("%s\n got:    %s\n wanted: %s", rows[i].file, err.text, rows[i].words);
        buf_done(&got);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_signed_is_plain),
        cmocka_unit_test(notes_stay_as_they_are),
        cmocka_unit_test(mistakes_are_the_users_and_named),
    };
    return cmocka_run_group_tests(tests, start, stop);
}
