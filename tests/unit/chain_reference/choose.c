/* choose: the generator and the nodes' judges on unsigned texts, for reference_test.py. A question a line:
 *
 *   load FOLDER                    its files policy, envelope, roster and status
 *   choose WORD…                   each a need KEY=VALUE, or a hint NODE:LATENCY or NODE:down; writes FOLDER/chain
 *   check [STAGE:SLOT…]            FOLDER/chain, and these members of it as one walk's
 *
 * The answer is a line: "ok", or the error's name and text. */
#include "common/admission/generate.h"
#include "common/base/file.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NOW_MS 1795546800000ull /* 2026-11-24T19:00:00Z */
#define WORDS_MAX 256

static char folder[1024], path[1100];
static struct document *held[4];
static struct chain_world world;

static const char *path_of(const char *name)
{
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    return path;
}

static int parse(const char *name, struct document **ret, struct err *err)
{
    struct buf text;
    TRY(file_read(path_of(name), DOCUMENT_MAX, &text, err));
    int rc = document_parse(buf_view(&text), name, ret, err);
    buf_done(&text);
    return rc;
}

static void unload(void)
{
    for (size_t i = 0; i < 4; i++) {
        document_unref(held[i]);
        held[i] = NULL;
    }
}

static int load(const char *from, struct err *err)
{
    static const char *const names[] = {"policy", "envelope", "roster", "status"};
    (void)snprintf(folder, sizeof(folder), "%s", from);
    unload();
    for (size_t i = 0; i < 4; i++)
        TRY(parse(names[i], &held[i], err));
    world = (struct chain_world){held[0], held[1], held[2], held[3]};
    return 0;
}

static int choose(char **words, size_t count, struct err *err)
{
    static struct chain_hint hints[WORDS_MAX];
    struct needs needs = {.latency_ms = 0};
    struct chain_request wish = {.operation = "open", .now_ms = NOW_MS, .needs = &needs, .hints = hints};
    struct buf text;
    for (size_t i = 0; i < count; i++) {
        char *colon = strchr(words[i], ':');
        if (colon == NULL) {
            TRY(needs_parse(&needs, words[i], err));
            continue;
        }
        struct chain_hint *hint = &hints[wish.hint_count++];
        *hint = (struct chain_hint){.down = strcmp(colon, ":down") == 0, .latency_ms = strtoull(colon + 1, NULL, 10)};
        (void)snprintf(hint->node, sizeof(hint->node), "%.*s", (int)(colon - words[i]), words[i]);
    }
    TRY(chain_choose(&world, &wish, &text, err));
    FILE *out = fopen(path_of("chain"), "we");
    bool written = out != NULL && fwrite(text.p, 1, text.len, out) == text.len;
    written = out != NULL && fclose(out) == 0 && written;
    buf_done(&text);
    return written ? 0 : err_set(err, ERR_IO, "%s", path);
}

static int check(char **words, size_t count, struct err *err)
{
    struct chain_position seats[WORDS_MAX];
    struct document *chain = NULL;
    for (size_t i = 0; i < count; i++) {
        char *colon = NULL;
        seats[i].stage = strtoull(words[i], &colon, 10);
        seats[i].slot = strtoull(colon + 1, NULL, 10);
    }
    TRY(parse("chain", &chain, err));
    int rc = chain_check(&world, chain, NOW_MS, err);
    if (rc == 0)
        rc = chain_check_member_set(&world, chain, seats, count, err);
    document_unref(chain);
    return rc;
}

int main(void)
{
    char line[8192];
    while (fgets(line, sizeof(line), stdin) != NULL) {
        char *words[WORDS_MAX], *rest = NULL;
        size_t count = 0;
        struct err err = {0};
        for (char *w = strtok_r(line, " \n", &rest); w != NULL && count < WORDS_MAX; w = strtok_r(NULL, " \n", &rest))
            words[count++] = w;
        if (count == 0)
            break;
        int rc = strcmp(words[0], "choose") == 0  ? choose(words + 1, count - 1, &err)
                 : strcmp(words[0], "check") == 0 ? check(words + 1, count - 1, &err)
                                                  : load(words[count - 1], &err);
        printf("%s %s\n", rc == 0 ? "ok" : err_name(rc), rc == 0 ? "" : err.text);
        (void)fflush(stdout);
    }
    unload();
    return 0;
}
