/* foreign: compares a text with a table of forms, which are narrow enough that hardly any real value has one. */
#include "orchestrator/admin/commands/secret/import/foreign.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include <ctype.h>

#define BASE64_LEN_MIN 20u /* Jasypt's shortest ciphertext has 24 characters, and that of dotenvx 132 */
#define MARKS_MAX 4u

/* ---- what follows a mark */

static size_t base64_len(struct bytes text)
{
    size_t len = 0;
    while (len < text.len && (isalnum(text.p[len]) || text.p[len] == '+' || text.p[len] == '/' || text.p[len] == '='))
        len++;
    return len;
}

static bool is_base64(struct bytes rest)
{
    return rest.len >= BASE64_LEN_MIN && base64_len(rest) == rest.len;
}

static bool is_base64_before_parenthesis(struct bytes rest)
{
    const size_t len = base64_len(rest);
    return len >= BASE64_LEN_MIN && len < rest.len && rest.p[len] == ')';
}

/* As in vault:v12:BASE64. A host and port, as in vault:8200, is a real value. */
static bool is_version_and_base64(struct bytes rest)
{
    while (rest.len > 0 && isdigit(rest.p[0]))
        rest = BYTES(rest.p + 1, rest.len - 1);
    return bytes_take_prefix(&rest, ":") && is_base64(rest);
}

static bool is_path_and_field(struct bytes rest)
{
    return bytes_contain(rest, "/") && bytes_contain(rest, "#") && !bytes_contain(rest, "\n");
}

static bool is_url(struct bytes rest)
{
    while (rest.len > 0 && isalnum(rest.p[0]))
        rest = BYTES(rest.p + 1, rest.len - 1);
    return bytes_start_with(rest, "://");
}

/* ---- the forms */

struct form {
    const char *marks[MARKS_MAX];
    bool (*follows)(struct bytes rest); /* NULL: anything may follow the mark */
    bool may_be_inside;                 /* the tool also replaces it within a longer value, such as a URL */
    const char *fault;
};

static const struct form value_forms[] = {
    {{"ENC[AES256_GCM,"}, .fault = "is still encrypted by SOPS: use the output of `sops -d --output-type json FILE`"},
    {{"encrypted:"},
     is_base64,
     .fault = "is still encrypted by dotenvx: use the output of `dotenvx get --strict -f FILE`"},
    {{"DOTENV-CIPHERTEXT-"},
     .fault = "is still encrypted by dotenvx: use the output of `dotenvx get --strict -f FILE`"},
    {{"$ANSIBLE_VAULT;"},
     .may_be_inside = true,
     .fault = "is still encrypted by Ansible Vault: use the value that `ansible localhost -m debug -a var=KEY -e @FILE "
              "--ask-vault-pass` shows"},
    {{"EJ[1:"}, .fault = "is still encrypted by ejson: use the output of `ejson decrypt FILE`"},
    {{"ENC[PKCS7,", "ENC[GPG,", "ENC[KMS,"},
     .may_be_inside = true,
     .fault = "is still encrypted by hiera-eyaml: use the value that `eyaml decrypt -f FILE` shows"},
    {{"{cipher}"},
     .fault = "is still encrypted by Spring Cloud Config: send the text after {cipher} to `curl -H 'Content-Type: "
              "text/plain' --data-binary @- SERVER/decrypt`, and use the answer"},
    {{"ENC("},
     is_base64_before_parenthesis,
     .fault = "is still encrypted by Jasypt: use the value that `mvn jasypt:decrypt-value` shows"},
    {{"vault:v"},
     is_version_and_base64,
     .fault = "is still encrypted by Vault: send it to `vault write -field=plaintext transit/decrypt/KEY ciphertext=- "
              "| base64 -d`, and use the output"},

    {{"{{ vault_", "{{vault_", "{{ lookup(", "{{lookup("},
     .may_be_inside = true,
     .fault = "is a template of Ansible: use the value that `ansible localhost -m debug -a var=KEY -e @FILE -e "
              "@VAULT_FILE --ask-vault-pass` shows"},
    {{"op://"}, .fault = "is a reference to 1Password: use the output of `op inject -i FILE`"},
    {{"{{ op://", "{{op://"},
     .may_be_inside = true,
     .fault = "has a reference to 1Password: use the output of `op inject -i FILE`"},
    {{"ref+"},
     is_url,
     .may_be_inside = true,
     .fault = "has a reference of vals: use the value that `vals get REFERENCE` shows, or use the output of `vals "
              "eval -f FILE`"},
    {{"vault:", ">>vault:"},
     is_path_and_field,
     .fault = "is a reference to Vault: use the value that `vault kv get -field=FIELD PATH` shows"},
    {{"{{ with secret ", "{{with secret ", "{{- with secret "},
     .may_be_inside = true,
     .fault = "has a template of Vault Agent: use the file that `vault agent` writes from it"},
    {{"<path:"},
     is_path_and_field,
     .may_be_inside = true,
     .fault = "has a reference of Argo CD's Vault plugin: use the output of `argocd-vault-plugin generate FILE`"},
    {{"{{resolve:secretsmanager:", "{{resolve:ssm"},
     .may_be_inside = true,
     .fault = "has a reference to AWS: use the value that `aws secretsmanager get-secret-value` or `aws ssm "
              "get-parameter --with-decryption` shows"},
    {{"@Microsoft.KeyVault("},
     .fault = "is a reference to Azure Key Vault: use the value that `az keyvault secret show` shows"},
};

/* A value can have these forms too. */
static const struct form file_forms[] = {
    {{"$ANSIBLE_VAULT;"}, .fault = "is still encrypted by Ansible Vault: use the output of `ansible-vault view FILE`"},
    {{"age-encryption.org/v1", "-----BEGIN AGE ENCRYPTED FILE-----"},
     .fault = "is still encrypted by age: use the output of `age -d -i IDENTITY`"},
    {{"-----BEGIN PGP MESSAGE-----"}, .fault = "is still encrypted by GnuPG: use the output of `gpg -d`"},
    {{"Salted__", "U2FsdGVkX1"},
     .fault = "is still encrypted by OpenSSL: use the output of `openssl enc -d` with the options that encrypted it"},
};

static bool has_mark(const struct form *f, const char *mark, struct bytes text)
{
    const uint8_t *first = f->may_be_inside ? bytes_find(text, mark) : NULL;
    if (first != NULL)
        text = BYTES(first, text.len - (size_t)(first - text.p));
    return bytes_take_prefix(&text, mark) && (f->follows == NULL || f->follows(text));
}

/* A block scalar of YAML ends with a newline, and an editor may have added a byte order mark. */
static struct bytes trim(struct bytes text)
{
    (void)bytes_take_prefix(&text, "\xef\xbb\xbf");
    while (text.len > 0 && isspace(text.p[0]))
        text = BYTES(text.p + 1, text.len - 1);
    while (text.len > 0 && isspace(text.p[text.len - 1]))
        text.len--;
    return text;
}

static const char *find(const struct form *forms, size_t count, struct bytes text)
{
    text = trim(text);
    for (const struct form *f = forms; f < forms + count; f++)
        for (size_t i = 0; i < MARKS_MAX && f->marks[i] != NULL; i++)
            if (has_mark(f, f->marks[i], text))
                return f->fault;
    return NULL;
}

const char *foreign_find_in_value(struct bytes value)
{
    const char *fault = find(value_forms, COUNT_OF(value_forms), value);
    return fault != NULL ? fault : find(file_forms, COUNT_OF(file_forms), value);
}

const char *foreign_find_in_file(struct bytes text)
{
    if (text.len > 0 && text.p[0] == '\0' && bytes_start_with(BYTES(text.p + 1, text.len - 1), "GITCRYPT"))
        return "is still encrypted by git-crypt: run `git-crypt unlock` in its repository";
    return find(file_forms, COUNT_OF(file_forms), text);
}
