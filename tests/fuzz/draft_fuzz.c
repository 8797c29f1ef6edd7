/* draft_fuzz: converts any draft to its signed form, which must map each line back to the draft and convert to itself.
 */
#include "common/documents/draft.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct draft first, second;
    struct err err = {0};
    if (draft_convert(BYTES(data, size), &first, &err) == 0) {
        size_t lines = 0;
        for (size_t i = 0; i < first.text.len; i++)
            lines += first.text.p[i] == '\n';
        if (lines * sizeof(struct draft_position) != first.places.len)
            abort();
        if (draft_convert(buf_view(&first.text), &second, &err) == 0 &&
            !bytes_equal(buf_view(&first.text), buf_view(&second.text)))
            abort();
        draft_done(&second);
    }
    draft_done(&first);
    return 0;
}
