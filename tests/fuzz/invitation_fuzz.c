/* invitation_fuzz: an invitation that is accepted prints as one shell-safe word, which means the same again. */
#include "orchestrator/client/remote/invitation.h"
#include <stdlib.h>
#include <string.h>

#define SHELL_SAFE "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:,@/"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct invitation first, second;
    char printed[INVITATION_TEXT_MAX], again[INVITATION_TEXT_MAX];
    char *text = strndup((const char *)data, size);
    int rc = text != NULL ? invitation_parse(text, &first, NULL) : ERR_NOMEM;
    free(text);
    if (rc != 0)
        return 0;
    (void)invitation_print(&first, printed);
    if (strspn(printed, SHELL_SAFE) != strlen(printed) || invitation_parse(printed, &second, NULL) != 0 ||
        strcmp(printed, invitation_print(&second, again)) != 0 || first.address_count != second.address_count)
        abort();
    for (size_t i = 0; i < first.address_count; i++)
        if (strcmp(first.addresses[i], second.addresses[i]) != 0)
            abort();
    return 0;
}
