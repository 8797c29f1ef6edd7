/* probe_report: prints the results of a probe, as text or as JSON. */
#include "common/base/cleanup.h"
#include "node/tokend/keys.h"
#include "node/tokend/probe.h"
#include "node/tokend/waiver.h"
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#define TEXT_MAX 8192

static const char *const profile_names[] = {NULL, "ECDH, then AES-CBC", "ECDH with the X9.63 KDF", "ECDH, then HKDF",
                                            "plain ECDH; shares pass through host memory"};

static void put_quoted(struct buf *out, const char *key, const char *text)
{
    buf_printf(out, "%s: \"", key);
    for (; *text != '\0'; text++)
        buf_printf(out, "%s%c", *text == '"' || *text == '\\' ? "\\" : "", *text);
    buf_str(out, "\"\n");
}

static void put_configuration(const struct probe *p, struct buf *out)
{
    const struct tokend_config *c = &p->config;
    char names[WAIVER_NAMES_MAX];
    put_quoted(out, "module", c->module);
    if (c->module_parameters[0] != '\0')
        put_quoted(out, "module_parameters", c->module_parameters);
    if (p->is_softhsm)
        put_quoted(out, "softhsm_conf", c->softhsm_conf[0] != '\0' ? c->softhsm_conf : "/etc/softhsm/softhsm2.conf");
    else
        buf_str(out, "wait_s: 300\n");

    put_quoted(out, "token", p->tokens[0]);
    put_quoted(out, "pin_file", c->pin_file);

    buf_printf(out, "profile: %u\ntag_profile: %u\n", (unsigned)c->dialect.profile, (unsigned)c->dialect.tag_profile);
    if (c->dialect.is_point_der)
        buf_str(out, "ecdh_point: der\n");
    if (c->dialect.key_wrap != CKM_AES_KEY_WRAP)
        buf_printf(out, "wrap_mechanism: 0x%lx\n", c->dialect.key_wrap);
    if (c->dialect.has_unwrap_len)
        buf_str(out, "unwrap_value_len: true\n");
    if (c->dialect.kdf != CKD_SHA256_KDF)
        buf_printf(out, "ecdh_kdf: 0x%lx\n", c->dialect.kdf);
    if (c->dialect.eddsa != CKM_EDDSA)
        buf_printf(out, "eddsa_mechanism: 0x%lx\n", c->dialect.eddsa);

    if (c->accept != 0)
        buf_printf(out, "accept: [%s]\n", waiver_names(c->accept, names));
}

/* Returns the end of a message from the failed call or check on, or NULL. Names of tokens and files come before it. */
static const char *find_cause(const char *text)
{
    const char *cause = NULL;
    for (const char *at = strstr(text, "C_"); at != NULL; at = strstr(at + 1, "C_"))
        if ((at == text || at[-1] == ' ') && strstr(at, " (0x") != NULL)
            cause = at;

    if (cause == NULL)
        cause = strstr(text, "key " KEYS_TRIAL);
    return cause != NULL ? cause : strstr(text, "canary: ");
}

static void keep_only_cause(struct err *why)
{
    const struct err whole = *why;
    const char *cause = find_cause(whole.text), *code = strstr(whole.text, "CKR_");
    if (cause != NULL)
        (void)err_set(why, whole.code, "%s", cause);
    else if (code != NULL)
        (void)err_set(why, whole.code, "%.*s", (int)strcspn(code, " ,:;)"), code);
    else if (whole.code != 0)
        (void)err_set(why, whole.code, "%s", err_name(whole.code));
}

static void print_profile(unsigned number, const struct probe_profile *p)
{
    (void)printf("# profile %u (%s) ", number, profile_names[number]);
    if (p->tags == 0) {
        (void)printf("does not work:\n#     %s\n", p->why.text);
        return;
    }

    (void)printf("works:\n#     %u derivations per second, with tag_profile", p->per_second);
    for (unsigned tag = DERIVE_PROFILE_MIN; tag <= DERIVE_TAG_PROFILE_MAX; tag++)
        if ((p->tags & 1u << tag) != 0)
            (void)printf(" %u%s", tag, p->tags >> tag > 1 ? " or" : "\n");
}

static bool is_tested(const struct probe *p)
{
    return p->is_tried || p->failure.code != 0;
}

static bool refuses_attribute(const struct probe *p)
{
    for (unsigned i = DERIVE_PROFILE_MIN; i <= DERIVE_PROFILE_MAX; i++)
        if (p->profile[i].tags == 0 && p->profile[i].progress == PROBE_ATTRIBUTE_REFUSED)
            return true;
    return p->config.accept != 0;
}

static void print_list(const struct probe *p)
{
    for (size_t i = 0; i < p->token_count; i++)
        (void)printf("# token %s\n#     %s\n", p->tokens[i], p->models[i]);
    (void)puts(p->token_count > 0 ? "# To test one, add --token URI and --pin-file FILE."
                                  : "# There is no initialised token. Create one with the vendor's tool.");
}

static void print_imports(const struct probe *p)
{
    (void)printf("# Import of an existing private key: P-256 %s, Ed25519 %s.\n",
                 p->imports_p256 ? "works" : "does not work", p->imports_ed25519 ? "works" : "does not work");
    if (p->why_no_import.code != 0)
        (void)printf("#     %s\n", p->why_no_import.text);
}

static void print_test(const struct probe *p, const char *configuration)
{
    if (p->token_count > 0)
        (void)printf("# token %s\n", p->tokens[0]);
    (void)printf("# Tested by enfilade-tokend " ENFILADE_VERSION ": %s\n", p->models[0]);
    if (p->failure.code != 0)
        (void)printf("# The test could not be completed:\n#     %s\n", p->failure.text);
    if (!p->is_tried)
        return;

    for (unsigned i = DERIVE_PROFILE_MIN; i <= DERIVE_PROFILE_MAX; i++)
        print_profile(i, &p->profile[i]);
    if (p->has_ed25519)
        (void)puts("# Ed25519 works: the log and mirror keys can be stored in this token.");
    else
        (void)printf("# No Ed25519: `enfilade node join` will keep the log and mirror keys in SoftHSM.\n#     %s\n",
                     p->why_no_ed25519.text);
    if (p->fits)
        print_imports(p);

    for (unsigned i = 0; i < WAIVER_COUNT; i++)
        if ((p->config.accept & 1u << i) != 0)
            (void)printf("# Not supported: %s: %s.\n", waivers_table[i].name, waivers_table[i].loss);
    for (size_t i = 0; i < p->unenforced_count; i++)
        (void)printf("# Not enforced: the token accepts the attribute %s but allows what it forbids.\n",
                     p->unenforced[i]);

    if (p->fits && !refuses_attribute(p))
        (void)puts("# The token supports every attribute that tokend sets.");
    if (configuration != NULL)
        (void)printf("# For tokend.yaml. tag_profile must match the root document (see --tag-profile):\n%s",
                     configuration);
}

/* Returns the array, or NULL if this or an earlier append has failed. */
static json_t *append(json_t *array, json_t *item)
{
    if (json_array_append_new(array, item) == 0)
        return array;
    json_decref(array);
    return NULL;
}

static json_t *profile_json(int number, const struct probe_profile *p)
{
    json_t *tags = json_array();
    for (unsigned tag = DERIVE_PROFILE_MIN; tag <= DERIVE_TAG_PROFILE_MAX; tag++)
        if ((p->tags & 1u << tag) != 0)
            tags = append(tags, json_integer(tag));
    return json_pack("{s:i, s:b, s:o, s:i, s:s*}", "profile", number, "works", p->tags != 0, "tag_profiles", tags,
                     "derivations_per_s", (int)p->per_second, "why", p->tags == 0 ? p->why.text : NULL);
}

static bool print_json(const struct probe *p, const char *configuration)
{
    json_t *tokens = json_array(), *profiles = json_array(), *lacks = json_array(), *unenforced = json_array();
    json_t *models = json_array();
    for (size_t i = 0; i < p->token_count; i++) {
        tokens = append(tokens, json_string(p->tokens[i]));
        models = append(models, json_string(p->models[i]));
    }
    if (p->is_tried)
        for (int i = DERIVE_PROFILE_MIN; i <= DERIVE_PROFILE_MAX; i++)
            profiles = append(profiles, profile_json(i, &p->profile[i]));
    for (unsigned i = 0; i < WAIVER_COUNT; i++)
        if ((p->config.accept & 1u << i) != 0)
            lacks = append(lacks, json_string(waivers_table[i].name));
    for (size_t i = 0; i < p->unenforced_count; i++)
        unenforced = append(unenforced, json_string(p->unenforced[i]));

    json_t *imports = NULL;
    if (p->fits)
        imports = json_pack("{s:b, s:b, s:s*}", "p256", p->imports_p256, "ed25519", p->imports_ed25519, "why",
                            p->why_no_import.code != 0 ? p->why_no_import.text : NULL);

    json_t *all = json_pack("{s:o, s:o, s:o?, s:o, s:o, s:s?, s:s*, s:s, s:s*, s:o, s:s*, s:o?}", "tokens", tokens,
                            "profiles", profiles, "ed25519", p->is_tried ? json_boolean(p->has_ed25519) : NULL, "lacks",
                            lacks, "not_enforced", unenforced, "configuration", configuration, "why_no_ed25519",
                            p->is_tried && !p->has_ed25519 ? p->why_no_ed25519.text : NULL, "release", ENFILADE_VERSION,
                            "hsm", is_tested(p) ? p->models[0] : NULL, "models", models, "failure",
                            p->failure.code != 0 ? p->failure.text : NULL, "import", imports);

    bool good = json_dumpf(all, stdout, JSON_INDENT(2)) == 0 && puts("") >= 0;
    json_decref(all);
    return good;
}

int probe_report(struct probe *p, const struct probe_options *o, bool is_json, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, TEXT_MAX);
    put_configuration(p, &text);
    const char *configuration = buf_cstr(&text);
    bool good = configuration != NULL;

    if (!p->fits || o->is_report)
        configuration = NULL;
    if (o->is_report) {
        p->token_count = 0;
        keep_only_cause(&p->failure);
        keep_only_cause(&p->why_no_ed25519);
        keep_only_cause(&p->why_no_import);
        for (unsigned i = DERIVE_PROFILE_MIN; i <= DERIVE_PROFILE_MAX; i++)
            keep_only_cause(&p->profile[i].why);
    }

    if (good && is_json)
        good = print_json(p, configuration);
    else if (good && is_tested(p))
        print_test(p, configuration);
    else if (good)
        print_list(p);
    if (!good || fflush(stdout) != 0)
        return err_set(err, ERR_IO, "the report cannot be written");
    return 0;
}
