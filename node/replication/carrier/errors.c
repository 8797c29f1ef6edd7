/* errors: maps nng's errors and invalid addresses to Enfilade's error codes. */
#include "common/base/macros.h"
#include "node/replication/carrier/inside.h"
#include <string.h>

int carrier_failed(struct err *err, int nng, const char *what)
{
    static const struct {
        int nng, code;
    } table[] = {
        {NNG_ENOMEM, ERR_NOMEM},  {NNG_EADDRINVAL, ERR_CONFIG}, {NNG_EADDRINUSE, ERR_CONFIG},
        {NNG_EINVAL, ERR_CONFIG}, {NNG_EPERM, ERR_CONFIG},
    };

    int code = ERR_UNAVAILABLE;
    for (size_t i = 0; i < COUNT_OF(table); i++)
        if (table[i].nng == nng)
            code = table[i].code;
    return err_set(err, code, "%s: %s", what, nng_strerror(nng));
}

int carrier_address(const char *address, struct address *ret, struct err *err)
{
    if (strlen(address) >= ADDRESS_MAX)
        return err_set(err, ERR_CONFIG, "%.*s: longer than an address in a roster", (int)ADDRESS_MAX, address);

    if (address_read(address, ret, err) == 0)
        return 0;

    return err_recode(err, ERR_CONFIG);
}
