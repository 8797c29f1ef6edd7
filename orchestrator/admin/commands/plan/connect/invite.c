/* invite: `enfilade invite` prints the network's current invitation. */
#include "common/base/cleanup.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/status_order.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/cli/json.h"
#include <string.h>

static int print_invitation(const struct invitation *invitation, bool json)
{
    char text[INVITATION_TEXT_MAX];
    (void)invitation_print(invitation, text);

    struct diagnostics_output o;
    diagnostics_output_begin(&o, json);
    if (json) {
        json_text(o.json, "invitation", text);
        json_text(o.json, "network", invitation->network);
        json_hex(o.json, "root_hash", BYTES_OF(invitation->root_hash));
    } else {
        buf_printf(&o.out, "%s\n", text);
    }
    return diagnostics_output_print(&o);
}

/* A root may have replaced all status keys before a new one has signed. The next change starts from the last status,
 * which only an earlier root can verify. */
static void name_root_of_status(const struct shelf *s, struct invitation *invitation)
{
    const uint64_t lost_at = shelf_last_status(s) != NULL ? status_order_lost_at(s, shelf_last_status(s)) : 0;
    for (size_t i = 0; i < shelf_roots_count(s) && shelf_roots_at(s, i)->version < lost_at; i++)
        memcpy(invitation->root_hash, shelf_roots_at(s, i)->hash, HASH_LEN);
}

struct arguments {
    const char *config;
    bool is_offline, json;
};

static int run(void *arguments, struct operands, struct err *err)
{
    const struct arguments *a = arguments;
    const bool is_connected = loader_is_connected(cli_config(a->config), NULL);
    const struct loader_source source = {.mode = is_connected ? LOADER_WITH_EXPIRED : LOADER_CURRENT,
                                         .config = cli_config(a->config),
                                         .is_offline = a->is_offline,
                                         .accepts_minority = true,
                                         .skips_bad_envelopes = true};
    CLEANUP(loader_close) struct loader documents = {0};
    struct invitation invitation;

    TRY(loader_open(&source, &documents, err));
    TRY(invitation_from_shelf(documents.shelf, &invitation, err));
    name_root_of_status(documents.shelf, &invitation);
    return print_invitation(&invitation, a->json);
}

static const struct command_option options[] = {
    LOADER_OFFLINE_ROW(struct arguments, is_offline),
    OPTION_CONFIG(struct arguments, config),
    OPTION_JSON(struct arguments, json),
};

static const char description[] =
    "An invitation holds the addresses of some nodes and the hash of the newest root. It is not secret and grants no "
    "rights. Send it in a way that nobody can alter, because its receiver trusts the root that it names.";

const struct command command_invite = {
    COMMAND_OPTIONS(struct arguments, options),
    .description = description,
    .example = "enfilade invite",
    .run = run,
};
