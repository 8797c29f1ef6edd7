/* language_fuzz: encodes any text and decodes any signed form. The text that is shown must encode to the text that is
 * signed. */
#include "common/base/unicode_line.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char form[UNICODE_LINE_SIGNED_MAX + 1], again[UNICODE_LINE_SIGNED_MAX + 1];
    unicode_line_text shown;
    if (unicode_line_encode(BYTES(data, size), form, NULL) != 0)
        return 0;
    bool is_ascii = bytes_is(BYTES(data, size), form);
    if (unicode_line_encode(bytes_str(unicode_line_decode(form, shown)), again, NULL) != 0 ||
        strcmp(again, form) != 0 || (!is_ascii && !bytes_is(BYTES(data, size), shown)))
        abort();
    return 0;
}
