/* warm_walks: warm walks on demand, all by one `struct enf`.
 *
 *   warm_walks CLIENT.YAML OPERATION
 *
 * Each line of standard input is a number of walks; "done" is printed after them. */
#include "orchestrator/enfilade.h"
#include <stdio.h>
#include <stdlib.h>

static int walk(struct enf *e, const char *operation, unsigned long count)
{
    for (unsigned long i = 0; i < count; i++) {
        struct enf_secret *secret = NULL;
        int rc = enf_unseal(e, operation, NULL, &secret);
        if (rc != 0)
            return rc;
        enf_secret_free(secret);
    }
    return 0;
}

int main(int argc, char **argv)
{
    struct enf *e = NULL;
    char line[32];
    if (argc != 3) {
        (void)fputs("usage: warm_walks CLIENT.YAML OPERATION\n", stderr);
        return 2;
    }
    int rc = enf_open(argv[1], &e);
    while (rc == 0 && fgets(line, sizeof(line), stdin) != NULL) {
        rc = walk(e, argv[2], strtoul(line, NULL, 10));
        if (rc == 0 && (puts("done") < 0 || fflush(stdout) != 0))
            break;
    }
    if (rc != 0)
        (void)fprintf(stderr, "walker: %s\n", enf_error(e));
    enf_close(e);
    return rc == 0 ? 0 : 1;
}
