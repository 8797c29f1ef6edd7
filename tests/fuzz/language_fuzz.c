/* language_fuzz: any typed text and any signed form; what is shown encodes to what is signed. */
#include "common/base/language.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char form[LANGUAGE_SIGNED_MAX + 1], again[LANGUAGE_SIGNED_MAX + 1];
    language_text shown;
    if (language_encode(BYTES(data, size), form, NULL) != 0)
        return 0;
    bool is_ascii = bytes_is(BYTES(data, size), form);
    if (language_encode(bytes_str(language_decode(form, shown)), again, NULL) != 0 || strcmp(again, form) != 0 ||
        (!is_ascii && !bytes_is(BYTES(data, size), shown)))
        abort();
    return 0;
}
