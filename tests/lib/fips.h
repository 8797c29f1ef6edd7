/* fips: tells a test that OpenSSL has only its FIPS provider, so that it can leave out inputs that cannot be made. */
#ifndef ENFILADE_TESTS_FIPS_H
#define ENFILADE_TESTS_FIPS_H

#include <openssl/evp.h>

static inline bool fips_is_on(void)
{
    return EVP_default_properties_is_fips_enabled(NULL) == 1;
}

#endif
