/* vouch: signs a voucher for each row of a device table. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/documents/voucher.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/publish/device_table.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/cli/cli.h"
#include <limits.h>
#include <string.h>

struct signing {
    const char *table, *network, *name, *out, *expires;
    struct user_key_source key_source;

    uint64_t expires_ms;
    struct buf rows;
    struct user_key user_key;
    struct note_key signer;
};

static int write_voucher(const struct signing *s, const struct device *d, struct err *err)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof(path), "%s/%s.voucher", s->out, d->id) >= PATH_MAX)
        return err_set(err, ERR_USAGE, "--out: the path is too long");

    CLEANUP(buf_done) struct buf text = {.max = VOUCHERS_LEN_MAX};
    voucher_text(s->network, d, s->expires_ms, &text);
    if (!buf_ok(&text))
        return err_nomem(err);

    struct signature signature;
    TRY(user_key_sign(&s->user_key, buf_view(&text), &signature, err));

    CLEANUP(buf_done) struct buf note = {.max = VOUCHERS_LEN_MAX};
    TRY(note_add(buf_view(&text), &s->signer, signature_view(&signature), &note, err));
    TRY(file_write(path, buf_view(&note), 0644, err));

    if (puts(path) < 0 || fflush(stdout) != 0)
        return err_set(err, ERR_IO, "cannot write to standard output");
    return 0;
}

static int prepare(struct signing *s, struct err *err)
{
    TRY(cli_value(text_name(s->network, "--network", err), err));
    if (s->expires != NULL) {
        TRY(lifetimes_parse_span(s->expires, &s->expires_ms, err));
        s->expires_ms += cli_now_s_ms();
    }

    size_t count = 0;
    TRY(device_table_read(s->table, true, &s->rows, &count, err));

    TRY(user_key_open_source(&s->key_source, &s->user_key, err));
    if (note_key_make(s->name, s->user_key.signer.public, &s->signer) != 0)
        return err_set(err, ERR_USAGE, "--name: give the key's name alone, without + or spaces");
    hardware_key_announce(&s->user_key.signer, "vouching", count);
    return file_make_folder(s->out, 0755, err);
}

static int sign_all(struct signing *s, struct err *err)
{
    TRY(prepare(s, err));

    size_t keys_only = 0;
    const struct part_row *row;
    struct bytes left = buf_view(&s->rows);
    while ((row = part_row_next(PART_DEVICES, &left)) != NULL) {
        struct device d;
        device_unpack(row, &d);
        TRY(write_voucher(s, &d, err));
        keys_only += bytes_is_zero(BYTES_OF(d.ak_hash)) && d.chip_id_len == 0;
    }

    if (keys_only > 0)
        (void)fprintf(stderr,
                      "enfilade: warning: rows without an attestation key or a chip: %zu. Anyone with a copy of such a "
                      "workload's key can use its voucher\n",
                      keys_only);
    return 0;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct signing *s = arguments;
    if (s->network == NULL || s->name == NULL || s->out == NULL)
        return err_set(err, ERR_USAGE, "device vouch: give TABLE, --network, --key, --name and --out");

    s->table = operands.at[0];
    int rc = sign_all(s, err);
    user_key_close(&s->user_key);
    buf_done(&s->rows);
    return rc;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct signing, network, "network", "NAME", "The network's name, as in client.yaml."),
    OPTION_TEXT(struct signing, key_source.key, "key", "FILE",
                "Your Ed25519 key, in PEM or OpenSSH format, or the public half of a key in ssh-agent."),
    OPTION_TEXT(struct signing, name, "name", "KEYNAME",
                "The key's name in the policy, which is the text before the first +."),
    OPTION_TEXT(
        struct signing, out, "out", "DIR",
        "The output directory, which is created if necessary. Earlier vouchers of these workloads are replaced."),
    OPTION_TEXT(struct signing, expires, "expires", "SPAN",
                "The lifetime of the vouchers, such as 365d. By default they never expire."),
    OPTION_TEXT(struct signing, key_source.module, "module", "FILE",
                "Use a key in a PKCS#11 token, through this library."),
    OPTION_TEXT(struct signing, key_source.token, "token", "LABEL", "With --module: the token."),
    OPTION_TEXT(struct signing, key_source.label, "key-label", "LABEL", "With --module: the key."),
    OPTION_TEXT(struct signing, key_source.pin_file, "pin-file", "FILE", "With --module: the file with the PIN."),
};

const struct command command_device_vouch = {
    .operands = "TABLE --network NAME --key FILE --name KEYNAME --out DIR",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct signing, options),
    .description =
        "This is for policies with the `vouched` factor. For each row of TABLE, the command writes DIR/ID.voucher and "
        "prints that path. Append each voucher to the file that the workload's client.yaml names as `device.vouchers`. "
        "The command needs no network and no configuration.\n\n"
        "Get the rows by running `enfilade device describe` on the workloads themselves. Rows from the inventory, or "
        "from the person who enrols workloads, would only confirm the keys that this person chose.\n\n"
        "To cancel a voucher, revoke the workload with `enfilade revoke`.",
    .locks_memory = true,
    .example = "enfilade device vouch rows.txt --network acme --key carol.pem --name carol --out vouchers",
    .run = run,
};
