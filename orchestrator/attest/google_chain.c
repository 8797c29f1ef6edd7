/* google_chain: follows the extension Authority Information Access from one certificate to the next. */
#include "orchestrator/attest/google_chain.h"
#include "common/base/cleanup.h"
#include "orchestrator/attest/cert_bundle.h"
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>

#define ISSUERS_MAX 4
#define HOST_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789.-"
#define PATH_LETTERS HOST_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ_/"
#define BUCKETS ".storage.googleapis.com"

/* Returns false if the certificate names none. A URL that is too long or holds a NUL becomes "". */
static bool find_url(const X509 *certificate, char ret[GOOGLE_URL_MAX + 1])
{
    AUTHORITY_INFO_ACCESS *all = X509_get_ext_d2i(certificate, NID_info_access, NULL, NULL);
    bool is_found = false;
    memset(ret, 0, GOOGLE_URL_MAX + 1);

    for (int i = 0; !is_found && i < sk_ACCESS_DESCRIPTION_num(all); i++) {
        const ACCESS_DESCRIPTION *one = sk_ACCESS_DESCRIPTION_value(all, i);
        if (OBJ_obj2nid(one->method) != NID_ad_ca_issuers || one->location->type != GEN_URI)
            continue;

        const uint8_t *text = ASN1_STRING_get0_data(one->location->d.uniformResourceIdentifier);
        size_t len = (size_t)ASN1_STRING_length(one->location->d.uniformResourceIdentifier);
        if (len > 0 && len <= GOOGLE_URL_MAX && memchr(text, '\0', len) == NULL)
            memcpy(ret, text, len);
        is_found = true;
    }

    AUTHORITY_INFO_ACCESS_free(all);
    return is_found;
}

const char *google_chain_split_url(const char *url, char ret_host[GOOGLE_URL_MAX + 1])
{
    if (strlen(url) > GOOGLE_URL_MAX)
        return NULL;

    size_t scheme_len = 0;
    if (strncmp(url, "http://", 7) == 0)
        scheme_len = 7;
    else if (strncmp(url, "https://", 8) == 0)
        scheme_len = 8;

    size_t len = strspn(url + scheme_len, HOST_LETTERS);
    const char *path = url + scheme_len + len;
    memcpy(ret_host, url + scheme_len, len);
    ret_host[len] = '\0';

    /* The URL comes from a certificate that nobody has verified, so it must not lead a request to any other host. */
    bool is_bucket = len > strlen(BUCKETS) && str_equal(ret_host + len - strlen(BUCKETS), BUCKETS);
    bool is_plain = scheme_len > 0 && path[0] == '/' && path[strspn(path, PATH_LETTERS)] == '\0';
    return is_plain && (is_bucket || str_equal(ret_host, "pki.goog")) ? path : NULL;
}

static int resolve(struct metadata *server, struct err *err)
{
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int error = getaddrinfo(server->name, "80", &hints, &found);
    if (error != 0)
        return err_set(err, ERR_UNAVAILABLE, "%s: %s", server->name, gai_strerror(error));

    memcpy(&server->address, found->ai_addr, sizeof(server->address));
    freeaddrinfo(found);
    return 0;
}

/* Adds the certificate at the URL to the chain. */
static int fetch_one(const char *url, const struct metadata *mirror, const struct time_limit *limit,
                     struct cert_bundle *chain, struct err *err)
{
    char host[GOOGLE_URL_MAX + 1];
    const char *path = google_chain_split_url(url, host);
    if (path == NULL)
        return err_set(err, ERR_UNAVAILABLE, "a certificate names an issuer that is not at one of Google's URLs");

    struct metadata server = {.name = host};
    if (mirror != NULL)
        server.address = mirror->address;
    else
        TRY(resolve(&server, err));

    CLEANUP(buf_done) struct buf body = {.max = METADATA_ANSWER_MAX};
    TRY(metadata_request(&server, path, NULL, limit, &body, err));
    if (cert_bundle_add(chain, buf_view(&body), NULL) != 0)
        return err_set(err, ERR_UNAVAILABLE, "%s%s holds no certificate", host, path);
    return 0;
}

static bool is_issued_by(X509 *certificate, X509 *issuer)
{
    return issuer != NULL && X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
}

/* A download may hold several certificates, so the next one may be there already. */
static int complete(struct cert_bundle *chain, const struct metadata *mirror, const struct time_limit *limit,
                    int *ret_last, struct err *err)
{
    for (int i = 0; i <= ISSUERS_MAX; i++) {
        char url[GOOGLE_URL_MAX + 1];
        X509 *last = cert_bundle_at(chain, i);
        bool has_next = cert_bundle_at(chain, i + 1) != NULL;
        if (is_issued_by(last, last) || (!has_next && !find_url(last, url))) {
            *ret_last = i;
            return 0;
        }

        if (!has_next)
            TRY(fetch_one(url, mirror, limit, chain, err));
        if (!is_issued_by(last, cert_bundle_at(chain, i + 1)))
            return err_set(err, ERR_UNAVAILABLE, "a downloaded certificate is not the issuer of the one before it");
    }
    return err_set(err, ERR_UNAVAILABLE, "there are more than %d issuers", ISSUERS_MAX);
}

int google_chain_fetch(struct bytes leaf, const struct metadata *mirror, const struct time_limit *limit,
                       struct buf *out, struct err *err)
{
    CLEANUP(cert_bundle_done) struct cert_bundle chain = {0};
    int last = 0;
    int rc = cert_bundle_add(&chain, leaf, err);

    (void)ERR_set_mark();
    if (rc == 0)
        rc = complete(&chain, mirror, limit, &last, err);
    (void)ERR_pop_to_mark();

    for (int i = 1; i <= last; i++)
        cert_bundle_put_pem(cert_bundle_at(&chain, i), out);

    if (rc == 0 && !buf_ok(out)) {
        out->len = 0;
        out->failed = false;
        return err_set(err, ERR_UNAVAILABLE, "the downloaded certificates are too large");
    }
    return rc;
}
