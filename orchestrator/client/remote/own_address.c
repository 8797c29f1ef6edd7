/* own_address: reads the address from node.yaml each time, so that it follows every move and restore. */
#include "orchestrator/client/remote/own_address.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/prefix.h"
#include <stdio.h>
#include <string.h>

static struct {
    name_text node;
    char address[64];
    struct path config;
} this_host;

void own_address_set_host(const char *node, const char *address, struct path config)
{
    WORDS_COPY(this_host.node, node);
    WORDS_COPY(this_host.address, address);
    this_host.config = config;
}

/* Returns the path of that node's node.yaml, or NULL if it runs elsewhere. */
static const char *config_of(const struct client_config *config, const char *node)
{
    if (config != NULL && config->node_count == 1 && str_equal(config->nodes[0].node, node))
        return config->nodes[0].config;
    return str_equal(node, this_host.node) || str_equal(node, this_host.address) ? this_host.config.text : NULL;
}

void own_address_find(const struct client_config *config, const char *node, char ret[ADDRESS_TEXT_MAX])
{
    const char *path = config_of(config, node);
    CLEANUP(buf_done) struct buf file = {0};
    ret[0] = '\0';
    if (path == NULL || file_read(path, CONFIG_FILE_MAX, &file, NULL) != 0)
        return;

    const char *text = buf_cstr(&file), *line = text != NULL ? strstr(text, "\nlisten:") : NULL;
    char listen[ADDRESS_TEXT_MAX];
    if (line == NULL || sscanf(line, "\nlisten: [\"%55[^\"]", listen) != 1)
        return;

    if (str_starts_with(listen, "0.0.0.0:"))
        (void)snprintf(ret, ADDRESS_TEXT_MAX, "127.0.0.1%s", strrchr(listen, ':'));
    else if (str_starts_with(listen, "[::]:"))
        (void)snprintf(ret, ADDRESS_TEXT_MAX, "[::1]%s", strrchr(listen, ':'));
    else
        words_copy(ret, ADDRESS_TEXT_MAX, listen);
}
