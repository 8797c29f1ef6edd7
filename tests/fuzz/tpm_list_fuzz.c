/* tpm_list: can the file of a compromised list's program make tokend read outside it, or find a row that it lacks? */
#include "common/base/cleanup.h"
#include "tests/lib/quoted_request.h"
#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_inside(struct bytes view, struct bytes whole)
{
    return view.len == 0 || (view.p >= whole.p && view.p + view.len <= whole.p + whole.len);
}

static bool has_bit_for(const struct tpm_list *l, const struct tpm_list_policy *p, struct bytes key)
{
    for (size_t i = 0; i < l->key_count; i++)
        if (bytes_equal(tpm_list_key_at(l, i), key) && tpm_list_admits_at(p, i))
            return true;
    return false;
}

static void read_policy(const struct tpm_list *l, size_t index)
{
    const struct tpm_list_policy p = tpm_list_policy_at(l, index);
    assert(is_inside(p.name, l->policies) && is_inside(p.bits, l->policies) && p.kind <= TPM_LIST_CHECKED);
    assert(bytes_equal(tpm_list_find(l, p.name).name, p.name));

    for (size_t i = 0; i < l->key_count; i++) {
        const struct bytes key = tpm_list_key_at(l, i);
        assert(is_inside(key, l->keys) && is_inside(tpm_list_workload_at(l, i), l->keys));
        assert(!tpm_list_admits(l, &p, key.p) || has_bit_for(l, &p, key));
    }
}

static void read_file(struct bytes file)
{
    struct bytes documents;
    if (tpm_list_documents(file, &documents) == 0)
        assert(is_inside(documents, file));

    struct tpm_list l;
    if (tpm_list_parse(file, &l) != 0)
        return;

    assert(is_inside(l.root, file) && is_inside(l.keys, file) && is_inside(l.policies, file) &&
           is_inside(l.rules, file));
    for (size_t i = 0; i < l.policy_count; i++)
        read_policy(&l, i);
}

/* The input is read as a whole file, and then as the first section of a file that has the right hashes. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_file(BYTES(data, size));

    CLEANUP(buf_done) struct buf file;
    buf_init(&file, TPM_LIST_FILE_MAX);
    quoted_list_wrap(BYTES(data, size), BYTES_NONE, &file);
    read_file(buf_view(&file));
    return 0;
}
