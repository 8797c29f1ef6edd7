/* backup_state: reads a few short files. */
#include "node/base/backup_state.h"
#include "common/base/file.h"
#include "common/base/yaml.h"
#include "node/base/state_file.h"
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

void backup_state_read(const struct node_config *config, struct backup_state *ret)
{
    const bool is_local = state_file_number(config, DATA_EXPORT_LOCAL_FILE) != 0;
    *ret = (struct backup_state){.data_ms = is_local ? 0 : state_file_number(config, DATA_EXPORT_BACKUP_FILE),
                                 .fault_ms = state_file_number(config, DATA_EXPORT_FAULT_FILE)};

    char path[PATH_MAX];
    if (config->state == NULL || file_join(config->state, DATA_EXPORT_KEYS_FILE, path, sizeof(path), NULL) != 0)
        return;
    if (access(path, F_OK) != 0)
        (void)snprintf(path, sizeof(path), "%s" DATA_EXPORT_KEYS_SUFFIX, config->identity);

    struct buf text;
    if (file_read(path, sizeof(ret->keys), &text, NULL) == 0 && text.len > 0) {
        memcpy(ret->keys, text.p, text.len);
        ret->keys_len = text.len;
    }
    buf_done(&text);
}

static bool has_line(const struct backup_state *state, const char *line)
{
    return memmem(state->keys, state->keys_len, line, strlen(line)) != NULL;
}

bool backup_state_lacks_token(const struct backup_state *state)
{
    return has_line(state, DATA_EXPORT_NO_TOKEN);
}

enum backup_keys backup_state_keys(const struct backup_state *state, const struct node *n)
{
    const struct document *roster = shelf_roster(n->shelf);
    const struct roster_node *listed = roster != NULL ? roster_find(roster, bytes_str(n->config->name)) : NULL;
    if (listed == NULL)
        return BACKUP_KEYS_UNKNOWN;

    /* A backup of release 0.6 has none of the keys of a SoftHSM token without softhsm_conf. */
    if (backup_state_lacks_token(state) && !has_line(state, DATA_EXPORT_ALL_SOFTHSM))
        return BACKUP_KEYS_UNSAVED;
    return backup_keys_cover(BYTES(state->keys, state->keys_len), listed) ? BACKUP_KEYS_SAVED : BACKUP_KEYS_UNSAVED;
}
