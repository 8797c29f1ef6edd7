/* token_selector: lets libp11-kit parse URIs. It is loaded on demand, so that workloads and boot images do not need
 * it. */
#include "orchestrator/admin/key/token_selector.h"
#include "common/base/prefix.h"
#include <dlfcn.h>
#include <p11-kit/uri.h>
#include <stdio.h>
#include <string.h>

#define P11_KIT_LIBRARY "libp11-kit.so.0"

struct uri_parser {
    __typeof__(p11_kit_uri_new) *new;
    __typeof__(p11_kit_uri_free) *free;
    __typeof__(p11_kit_uri_parse) *parse;
    __typeof__(p11_kit_uri_any_unrecognized) *any_unrecognized;
    __typeof__(p11_kit_uri_get_token_info) *token_info;
    __typeof__(p11_kit_uri_get_attribute) *attribute;
    __typeof__(p11_kit_uri_get_module_path) *module_path;
    __typeof__(p11_kit_uri_get_pin_source) *pin_source;
    __typeof__(p11_kit_uri_get_pin_value) *pin_value;
};

static const struct token_advice uri_advice = {"module-path", "token=LABEL or serial=NUMBER", "object=LABEL or id=ID",
                                               "pin-source=FILE"};
static const struct token_advice option_advice = {"--module", "--token LABEL", "--key-label LABEL", "--pin-file"};

static bool bind_function(void *library, const char *name, void *ret_function)
{
    void *symbol = dlsym(library, name);
    memcpy(ret_function, (const void *)&symbol, sizeof(symbol));
    return symbol != NULL;
}

/* The library stays loaded, because a PKCS#11 module may use it too. */
static bool load_parser(struct uri_parser *ret)
{
    void *library = dlopen(P11_KIT_LIBRARY, RTLD_NOW | RTLD_LOCAL);
    return library != NULL && bind_function(library, "p11_kit_uri_new", &ret->new) &&
           bind_function(library, "p11_kit_uri_free", &ret->free) &&
           bind_function(library, "p11_kit_uri_parse", &ret->parse) &&
           bind_function(library, "p11_kit_uri_any_unrecognized", &ret->any_unrecognized) &&
           bind_function(library, "p11_kit_uri_get_token_info", &ret->token_info) &&
           bind_function(library, "p11_kit_uri_get_attribute", &ret->attribute) &&
           bind_function(library, "p11_kit_uri_get_module_path", &ret->module_path) &&
           bind_function(library, "p11_kit_uri_get_pin_source", &ret->pin_source) &&
           bind_function(library, "p11_kit_uri_get_pin_value", &ret->pin_value);
}

static bool set_path(char ret[PATH_MAX], const char *path)
{
    return path == NULL || (unsigned)snprintf(ret, PATH_MAX, "%s", path) < PATH_MAX;
}

static bool set_attribute(struct token_attribute *ret, const void *value, size_t len)
{
    if (len > sizeof(ret->value))
        return false;
    if (len > 0)
        memcpy(ret->value, value, len);
    ret->len = len;
    return true;
}

static bool copy_attribute(struct token_attribute *ret, const CK_ATTRIBUTE *from)
{
    return from == NULL || set_attribute(ret, from->pValue, from->ulValueLen);
}

/* Returns the path in a pin-source, which may be written as a path or as a local file URI. */
static const char *pin_path(const char *source)
{
    if (source != NULL && str_starts_with(source, "file:///"))
        return source + strlen("file://");
    if (source != NULL && str_starts_with(source, "file:"))
        return source + strlen("file:");
    return source;
}

static int select_by(const struct uri_parser *p, P11KitUri *uri, const char *text, struct token_selector *ret,
                     struct err *err)
{
    if (p->parse(text, P11_KIT_URI_FOR_OBJECT_ON_TOKEN, uri) != P11_KIT_URI_OK)
        return err_set(
            err, ERR_USAGE,
            "the PKCS#11 URI is malformed: write it as in pkcs11:token=LABEL;object=LABEL?module-path=LIBRARY");
    if (p->pin_value(uri) != NULL)
        return err_set(err, ERR_USAGE,
                       "a PKCS#11 URI must not contain pin-value, because other users can read a command line: type "
                       "the PIN when asked, or use pin-source=FILE");
    if (p->any_unrecognized(uri) != 0)
        return err_set(err, ERR_USAGE,
                       "the PKCS#11 URI has an unknown attribute or a value that is too long: before the ?, use only "
                       "token, manufacturer, model, serial, object, id and type");
    if (p->module_path(uri) == NULL)
        return err_set(err, ERR_USAGE, "the PKCS#11 URI does not name the token's library: add ?module-path=LIBRARY");

    ret->token = *p->token_info(uri);
    bool fits = set_path(ret->module, p->module_path(uri)) && set_path(ret->pin_file, pin_path(p->pin_source(uri))) &&
                copy_attribute(&ret->label, p->attribute(uri, CKA_LABEL)) &&
                copy_attribute(&ret->id, p->attribute(uri, CKA_ID));
    if (!fits)
        return err_set(err, ERR_USAGE, "a path, the object or the id in the PKCS#11 URI is too long");
    return 0;
}

int token_selector_from_uri(const char *uri, struct token_selector *ret, struct err *err)
{
    struct uri_parser parser;
    *ret = (struct token_selector){.advice = &uri_advice};
    if (!load_parser(&parser))
        return err_set(err, ERR_CONFIG, "a PKCS#11 URI needs %s: install libp11-kit0", P11_KIT_LIBRARY);

    P11KitUri *parsed = parser.new();
    if (parsed == NULL)
        return err_nomem(err);
    int rc = select_by(&parser, parsed, uri, ret, err);
    parser.free(parsed);
    return rc;
}

int token_selector_from_options(const struct user_key_source *source, struct token_selector *ret, struct err *err)
{
    size_t token_len = source->token != NULL ? strlen(source->token) : 0;
    *ret = (struct token_selector){.advice = &option_advice};
    if (token_len > sizeof(ret->token.label))
        return err_set(err, ERR_NOT_FOUND, "no token matches: a token's label has at most %zu bytes",
                       sizeof(ret->token.label));

    /* PKCS#11 pads a token's label with spaces. */
    if (source->token != NULL) {
        memset(ret->token.label, ' ', sizeof(ret->token.label));
        memcpy(ret->token.label, source->token, token_len);
    }

    bool fits = set_path(ret->module, source->module) && set_path(ret->pin_file, source->pin_file);
    if (fits && source->label != NULL)
        fits = set_attribute(&ret->label, source->label, strlen(source->label));
    if (!fits)
        return err_set(err, ERR_USAGE, "--module, --pin-file or --key-label is too long");
    return 0;
}

static bool field_matches(const CK_UTF8CHAR *wanted, const CK_UTF8CHAR *found, size_t len)
{
    return wanted[0] == 0 || memcmp(wanted, found, len) == 0;
}

bool token_selector_matches(const struct token_selector *s, const CK_TOKEN_INFO *token)
{
    return field_matches(s->token.label, token->label, sizeof(token->label)) &&
           field_matches(s->token.manufacturerID, token->manufacturerID, sizeof(token->manufacturerID)) &&
           field_matches(s->token.model, token->model, sizeof(token->model)) &&
           field_matches(s->token.serialNumber, token->serialNumber, sizeof(token->serialNumber));
}
