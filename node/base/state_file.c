/* state_file: reads one short file. */
#include "node/base/state_file.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/yaml.h"
#include <limits.h>

#define TEXT_MAX 32u

uint64_t state_file_number(const struct node_config *config, const char *name)
{
    char path[PATH_MAX];
    CLEANUP(buf_done) struct buf text = {0};
    uint64_t number = 0;
    bool is_read = config->state != NULL && file_join(config->state, name, path, sizeof(path), NULL) == 0 &&
                   file_read(path, TEXT_MAX, &text, NULL) == 0;

    const char *digits = is_read ? buf_cstr(&text) : NULL;
    bool is_number = digits != NULL && text_u64(digits, name, 0, INT64_MAX, &number, NULL) == 0;
    return is_number ? number : 0;
}
