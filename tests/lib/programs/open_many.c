/* open_many: calls open_many and prints each result as soon as it is known.
 *
 *   open_many CLIENT.YAML walk|groups NAME[@VERSION]...
 *
 * The lines are "visit NODE CODE DETAIL", "done INDEX CODE VALUE-OR-ERROR" and "group INDEX NUMBER". */
#include "orchestrator/walk/open_many.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMES_MAX 128
#define SHOWN_MAX 64

static char values[NAMES_MAX][SHOWN_MAX + 1];

static int keep_start(void *arg, struct bytes piece)
{
    char *value = arg;
    if (value[0] == '\0')
        memcpy(value, piece.p, piece.len < SHOWN_MAX ? piece.len : SHOWN_MAX);
    return 0;
}

static void on_visit(void *arg, const struct enf_visit *v)
{
    (void)arg;
    printf("visit %s %s %s\n", v->node, err_name(v->result), v->detail);
}

static int on_done(void *arg, size_t index, const struct err *err, const struct document *envelope)
{
    (void)arg, (void)envelope;
    printf("done %zu %s %s\n", index, err_name(err->code), err->code == 0 ? values[index] : err->text);
    return 0;
}

static int run(struct enf *e, char **names, size_t count, bool wants_groups, struct err *err)
{
    static struct open_order orders[NAMES_MAX];
    size_t groups[NAMES_MAX] = {0};
    for (size_t i = 0; i < count; i++) {
        char *version = strchr(names[i], '@');
        if (version != NULL)
            *version++ = '\0';
        TRY(open_order_init(e, names[i], &orders[i], err));
        orders[i].wanted.generation = version != NULL ? strtoull(version, NULL, 10) : 0;
        orders[i].observer = on_visit;
        orders[i].sink = keep_start;
        orders[i].arg = values[i];
    }
    int rc = open_many(e, orders, count, OPEN_MANY_LOOK_UP_EACH, on_done, NULL, wants_groups ? groups : NULL);
    for (size_t i = 0; rc == OPEN_MANY_SPLIT && i < count; i++)
        printf("group %zu %zu\n", i, groups[i]);
    return rc == OPEN_MANY_SPLIT ? 0 : rc;
}

int main(int argc, char **argv)
{
    struct enf *e = NULL;
    struct err err = {0};
    if (argc < 4 || argc - 3 > NAMES_MAX)
        return 2;
    int rc = open_new(argv[1], &e, &err);
    if (rc == 0)
        rc = run(e, argv + 3, (size_t)argc - 3, strcmp(argv[2], "groups") == 0, &err);
    open_free(e);
    if (rc != 0)
        (void)fprintf(stderr, "open_many: %s\n", err.text);
    return rc != 0;
}
