/* hardware_key: recognises a text by its first line, which says what it is and where its signature is verified. */
#include "orchestrator/admin/key/hardware_key.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "orchestrator/client/terminal.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TRIAL_HEAD "enfilade: trial/v1\n"
/* This is more than any card holds, and less than the limits of ssh-agent and gpg-agent. */
#define TRIAL_LONG_LEN (32u * 1024u)
#define RETRY_ANSWER_MS 60000
#define SHOWN_MAX 200
#define CHANGE_ID_SHOWN 32

static const size_t plain_max[HARDWARE_KINDS] = {
    [HARDWARE_NONE] = SIZE_MAX, [HARDWARE_FIDO2] = 0, [HARDWARE_CARD_256] = 256, [HARDWARE_CARD_1024] = 1024};

struct hardware {
    struct user_key backend;
    struct err failure; /* the first one */
};

static struct {
    bool is_known;
    struct root root; /* only its forms and its hardware keys, which are a copy */
} network;

static bool (*may_ask)(void);

/* ---- texts */

enum text_use {
    USE_DOCUMENT,
    USE_LOGIN,  /* nodes accept the SSHSIG form under every root */
    USE_ANSWER, /* the person has just asked for this signature, so its failure prevents no later one */
    USE_PLAIN,  /* its verifiers accept only the plain form */
};

static const struct text_type {
    const char *head, *words;
    const char *name_line; /* begins the line whose value follows the words; may be NULL */
    enum text_use use;
} text_types[] = {
    {"enfilade: login/", "your login to", "network: ", USE_LOGIN},
    {"enfilade: pass/", "your login as an approver of", "network: ", USE_LOGIN},
    {TRIAL_HEAD, "a trial text", NULL, USE_LOGIN},
    {"enfilade: approval/", "your approval of a request under policy", "policy: ", USE_ANSWER},
    {"enfilade: refusal/", "your refusal of a request under policy", "policy: ", USE_ANSWER},
    {"enfilade: standing-approval/", "a standing approval under policy", "policy: ", USE_DOCUMENT},
    {"enfilade: withdrawal/", "a withdrawal", NULL, USE_DOCUMENT},
    {"enfilade: change-approval/", "your consent to change", "change: ", USE_DOCUMENT},
    {"enfilade: change-cancellation/", "the cancellation of change", "change: ", USE_DOCUMENT},
    {"enfilade: root/", "the list of people and their keys", NULL, USE_DOCUMENT},
    {"enfilade: roster/", "the list of nodes", NULL, USE_DOCUMENT},
    {"enfilade: inventory/", "the list of workloads", NULL, USE_DOCUMENT},
    {"enfilade: status/", "the list of revocations and halts", NULL, USE_DOCUMENT},
    {"enfilade: removal/", "the list of what a removed key has signed", NULL, USE_DOCUMENT},
    {"enfilade: policy/", "policy", "name: ", USE_DOCUMENT},
    {"enfilade: grant/", "a new member of", "prefix: ", USE_DOCUMENT},
    {"enfilade: envelope/", "a new version of the secret", "# secret-name: ", USE_DOCUMENT},
    {"enfilade: record/", "a removal, restore, rollback or destruction of the secret", "name: ", USE_DOCUMENT},
    {"enfilade: voucher/", "a voucher for", "device: ", USE_DOCUMENT},
    {"enfilade: build/", "a build statement", NULL, USE_PLAIN},
    {"enfilade: issuer-keys/", "an issuer's keys", NULL, USE_PLAIN},
    {"enfilade: ", "a text of the type", "enfilade: ", USE_DOCUMENT},
    {"", "your objection to repairs", NULL, USE_DOCUMENT}, /* the only hash that people sign */
};

static const struct text_type *type_of(struct bytes text)
{
    const struct text_type *type = text_types;
    while (!bytes_start_with(text, type->head))
        type++;
    return type;
}

static struct bytes name_in(struct bytes text, const struct text_type *type)
{
    struct bytes line;
    for (struct cursor c = {text}; type->name_line != NULL && cursor_line(&c, &line) == 0;)
        if (bytes_take_prefix(&line, type->name_line)) {
            const size_t max = str_equal(type->name_line, "change: ") ? CHANGE_ID_SHOWN : SHOWN_MAX;
            return BYTES(line.p, line.len < max ? line.len : max);
        }
    return BYTES_NONE;
}

static void say_what(enum hardware_kind kind, struct bytes text)
{
    const struct text_type *type = type_of(text);
    const struct bytes name = name_in(text, type);
    CLEANUP(buf_done) struct buf what = {.max = 8 * SHOWN_MAX};
    buf_printf(&what, "%s%s", type->words, name.len > 0 ? " " : "");
    buf_printable(&what, name);

    (void)fflush(stdout); /* a description comes before the touch that it is about */
    if (kind == HARDWARE_FIDO2)
        (void)fprintf(stderr, "enfilade: touch your key to sign %.*s\n", PRINTF_BYTES(what));
    else
        (void)fprintf(stderr, "enfilade: your card signs %.*s; touch it if it waits\n", PRINTF_BYTES(what));
}

/* ---- signing */

static enum hardware_kind kind_of(const struct hardware *h)
{
    return h->backend.is_fido2 ? HARDWARE_FIDO2 : root_hardware_kind(&network.root, h->backend.signer.public);
}

static int check_new(const struct hardware *h, struct bytes text, const struct signature *s, struct err *err)
{
    struct err why = {0};
    if (signature_verify(SIGNATURE_ANY_FORM, h->backend.signer.public, text, signature_view(s), &why) == 0)
        return 0;
    if (!h->backend.is_fido2)
        return err_set(err, ERR_SIGNATURE, "the new signature does not match the public key");
    return err_set(err, ERR_SIGNATURE,
                   "%s. Create a key with `ssh-keygen -t ed25519-sk`, and without -O no-touch-required", why.text);
}

static bool wants_retry(const struct err *why)
{
    char question[ERR_TEXT_MAX + 128];
    (void)snprintf(question, sizeof(question),
                   "enfilade: %s\nTry this signature again? The earlier ones are kept. [y/N] ", why->text);
    return may_ask != NULL && may_ask() && terminal_confirm_within(question, RETRY_ANSWER_MS);
}

/* The device signs `message`, which stands for `text`. Each attempt could use up a try of its PIN, so only the person
 * can ask for another. */
static int ask_device(const struct hardware *h, struct bytes text, struct bytes message, struct signature *ret,
                      struct err *err)
{
    const enum hardware_kind kind = kind_of(h);
    for (;;) {
        if (kind != HARDWARE_NONE)
            say_what(kind, text);

        struct err why = {0};
        const int rc = h->backend.signer.sign(h->backend.signer.holder, message, ret, &why);
        if (rc == 0)
            return 0;
        if (kind == HARDWARE_NONE || !wants_retry(&why))
            return err_set(err, rc, "%s", why.text);
    }
}

static int sign_plain(const struct hardware *h, struct bytes text, struct signature *ret, struct err *err)
{
    TRY(ask_device(h, text, text, ret, err));
    return check_new(h, text, ret, err);
}

static int sign_sshsig(const struct hardware *h, struct bytes text, struct signature *ret, struct err *err)
{
    uint8_t message[SSHSIG_MESSAGE_LEN];
    TRY(ask_device(h, text, signature_sshsig_message(text, message), ret, err));
    if (ret->len == ED25519_SIGNATURE_LEN)
        signature_wrap_card(ret);
    return check_new(h, text, ret, err);
}

static bool accepts_sshsig(enum text_use use)
{
    return use == USE_LOGIN || (use != USE_PLAIN && (!network.is_known || network.root.forms == SIGNATURE_ANY_FORM));
}

static int refuse_fido2(const struct text_type *type, struct err *err)
{
    if (type->use == USE_PLAIN)
        return err_set(err, ERR_CONFIG, "a FIDO2 key cannot sign %s; use a key in a file or a token", type->words);
    return err_set(err, ERR_VERSION,
                   "this network accepts a FIDO2 key only for logins, because its root does not admit hardware keys "
                   "yet. Run `enfilade "
                   "connect` again, and have the administrators give its whole line to `enfilade add "
                   "--auditors NAME`, or to `enfilade add --replace NAME=NAME` if you have a role");
}

static int advise_connect(int rc, size_t len, struct err *err)
{
    if (err == NULL)
        return rc;

    const struct err why = *err;
    if (len > TRIAL_LONG_LEN)
        return err_set(err, rc,
                       "%.500s. Some agents, such as gpg-agent, cannot sign these %zu bytes. In that case, give the "
                       "key's private file with --key",
                       why.text, len);
    return err_set(err, rc,
                   "%.500s. A smart card may be unable to sign these %zu bytes. In that case, run `enfilade connect` "
                   "again, and have the administrators give its line to `enfilade add --replace NAME=NAME`",
                   why.text, len);
}

static int sign_once(const struct hardware *h, struct bytes text, struct signature *ret, struct err *err)
{
    const enum hardware_kind kind = kind_of(h);
    const struct text_type *type = type_of(text);
    const bool is_sshsig = text.len > plain_max[kind] && accepts_sshsig(type->use);
    if (kind == HARDWARE_FIDO2 && !is_sshsig)
        return refuse_fido2(type, err);

    if (is_sshsig)
        return sign_sshsig(h, text, ret, err);

    const int rc = sign_plain(h, text, ret, err);
    const bool may_be_too_long = kind == HARDWARE_NONE && text.len > plain_max[HARDWARE_CARD_256];
    return rc != 0 && may_be_too_long ? advise_connect(rc, text.len, err) : rc;
}

/* Commands repeat what has failed, such as a login. Each attempt could ask for the PIN, and use up one of its tries. */
static int sign(void *holder, struct bytes text, struct signature *ret, struct err *err)
{
    struct hardware *h = holder;
    if (kind_of(h) == HARDWARE_NONE || type_of(text)->use == USE_ANSWER)
        return sign_once(h, text, ret, err);

    if (h->failure.code == 0)
        h->failure.code = sign_once(h, text, ret, &h->failure);
    return h->failure.code != 0 ? err_set(err, h->failure.code, "%s", h->failure.text) : 0;
}

/* ---- opening */

static void close_key(void *holder)
{
    struct hardware *h = holder;
    h->backend.close(h->backend.signer.holder);
    free(h);
}

int hardware_key_wrap(struct user_key *key, struct err *err)
{
    struct hardware *h = calloc(1, sizeof(*h));
    if (h == NULL)
        return err_nomem(err);

    h->backend = *key;
    key->signer.sign = sign;
    key->signer.holder = h;
    key->close = close_key;
    return 0;
}

/* Without memory for the copy, cards count as unmarked, and fail with an error. */
void hardware_key_follow(const struct document *root)
{
    if (root == NULL)
        return;

    const size_t count = root->root.hardware_key_count;
    struct hardware_key *keys = count > 0 ? calloc(count, sizeof(*keys)) : NULL;
    if (keys != NULL)
        memcpy(keys, root->root.hardware_keys, count * sizeof(*keys));

    free(network.root.hardware_keys);
    network.root.hardware_keys = keys;
    network.root.hardware_key_count = keys != NULL ? count : 0;
    network.root.forms = root->root.forms;
    network.is_known = true;
}

void hardware_key_allow_retries(bool (*is_allowed)(void))
{
    may_ask = is_allowed;
}

enum hardware_kind hardware_key_kind(const struct ed25519_signer *key)
{
    return key->sign == sign ? kind_of(key->holder) : HARDWARE_NONE;
}

bool hardware_key_signs_plain(enum hardware_kind kind, size_t len)
{
    return len <= plain_max[kind];
}

int hardware_key_check(const struct ed25519_signer *key, struct err *err)
{
    const struct hardware *h = key->sign == sign ? key->holder : NULL;
    return h != NULL && h->failure.code != 0 ? err_set(err, h->failure.code, "%s", h->failure.text) : 0;
}

/* ---- the trial */

int hardware_key_try_plain(const struct ed25519_signer *key, size_t len, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {.max = NOTE_MAX};
    buf_str(&text, TRIAL_HEAD);
    while (buf_ok(&text) && text.len < len)
        buf_u8(&text, '\n');
    if (!buf_ok(&text))
        return err_nomem(err);

    struct signature signature;
    if (key->sign == sign)
        return sign_plain(key->holder, buf_view(&text), &signature, err);
    return key->sign(key->holder, buf_view(&text), &signature, err);
}

/* A card that the root marks is tried like any other, so that no expected failure becomes a question. */
static bool signs_plain(const struct hardware *h, size_t len)
{
    return hardware_key_try_plain(&h->backend.signer, len, &(struct err){0}) == 0;
}

/* The short text comes first. Once it is signed, the PIN is right, and a later failure is due to the length. */
int hardware_key_try(const struct ed25519_signer *key, enum hardware_kind *ret, struct err *err)
{
    *ret = HARDWARE_NONE;
    if (key->sign != sign)
        return 0;

    const struct hardware *h = key->holder;
    struct signature signature;
    if (!h->backend.is_fido2)
        (void)fputs("enfilade: your key signs up to three trial texts; if it is in a card that waits, touch it\n",
                    stderr);
    TRY(sign_sshsig(h, bytes_str(TRIAL_HEAD), &signature, err));

    if (h->backend.is_fido2)
        *ret = HARDWARE_FIDO2;
    else if (!signs_plain(h, TRIAL_LONG_LEN))
        *ret = signs_plain(h, plain_max[HARDWARE_CARD_1024]) ? HARDWARE_CARD_1024 : HARDWARE_CARD_256;
    return 0;
}

/* ---- warnings */

void hardware_key_announce(const struct ed25519_signer *key, const char *work, size_t count)
{
    const enum hardware_kind kind = hardware_key_kind(key);
    if (kind != HARDWARE_NONE && count > 1)
        (void)fprintf(stderr, "enfilade: %s needs %zu signatures, and your %s a touch for each\n", work, count,
                      kind == HARDWARE_FIDO2 ? "key needs" : "card may need");
}

void hardware_key_warn_unattended(const struct ed25519_signer *key, const char *how_often)
{
    const enum hardware_kind kind = hardware_key_kind(key);
    if (kind != HARDWARE_NONE)
        (void)fprintf(stderr,
                      "enfilade: warning: your %s a touch %s, and this command ends if it gets none. To run it "
                      "unattended, create a key file with `enfilade connect INVITATION --config FILE --name NAME "
                      "--no-passphrase`, and have it added with `enfilade add --auditors NAME`\n",
                      kind == HARDWARE_FIDO2 ? "key will need" : "card may need", how_often);
}
