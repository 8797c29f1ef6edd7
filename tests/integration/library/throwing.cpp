// throwing: a C++ program whose observer throws. `throwing CLIENT.YAML NAME` prints what it has seen.
#include <enfilade.h>
#include <stdio.h>

int main(int argc, char **argv)
{
    enf *e;
    enf_secret *secret = nullptr;
    if (argc != 3 || enf_open(argv[1], &e) != 0)
        return 2;
    enf_observe(
        e, [](void *, const enf_visit *v) { throw v->stage_number; }, nullptr);
    try {
        printf("returned %d, ", enf_unseal(e, argv[2], nullptr, &secret));
    } catch (unsigned stage) {
        printf("caught %u, ", stage);
    }
    enf_observe(e, nullptr, nullptr);
    printf("%s\n", enf_error_name(enf_unseal(e, argv[2], nullptr, &secret)));
    enf_secret_free(secret);
    enf_close(e);
}
