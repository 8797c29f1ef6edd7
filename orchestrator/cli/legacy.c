/* legacy: TRANSITION, runs the commands that have no `struct command` yet. */
#include <stddef.h>
#include <string.h>
#define VERBS(X)                                                                                                       \
    X(run)                                                                                                             \
    X(list) X(agent) X(sign) X(decrypt) X(connect) X(invite) X(approve) X(attestation) X(secret) X(seal) X(repair)     \
        X(reseal) X(recover) X(chain) X(document) X(dev) X(device) X(enroll) X(network) X(node) X(plan) X(change)      \
            X(signer) X(renew) X(audit) X(evidence) X(policy) X(issuer) X(collateral) X(build)
#define DECLARE(n) __attribute__((weak)) int verb_##n(int, char **);
VERBS(DECLARE)
int legacy_run(int argc, char **argv);
int legacy_run(int argc, char **argv)
{
#define CALL(n)                                                                                                        \
    if (verb_##n != NULL && strcmp(argv[1], #n) == 0)                                                                  \
        return verb_##n(argc - 2, argv + 2);
    VERBS(CALL)
    return -1;
}
