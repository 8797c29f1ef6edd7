/* variable_name: knows the prefixes under which a variable can make a program load code or trust somebody else. */
#include "orchestrator/cli/run/variable_name.h"
#include "common/base/macros.h"
#include <ctype.h>
#include <string.h>
#include <strings.h>

/* The list catches mistakes and cannot be complete. Case is ignored, because some of these programs ignore it. */
static const char *const reserved_words[] = {
    /* the loader, the C library, the desktop and the service manager */
    "LD", "GLIBC", "GCONV", "MALLOC", "LC", "RES", "RESOLV", "XDG", "DBUS", "GIO", "GTK", "QT", "SYSTEMD", "LISTEN",
    "NOTIFY", "CREDENTIALS",
    /* shells and tools */
    "BASH", "PROMPT", "GIT", "SSH", "SUDO", "TAR", "ENFILADE",
    /* languages and their package managers */
    "NODE", "NPM", "YARN", "BUN", "DENO", "PYTHON", "PIP", "UV", "PERL", "PERL5", "RUBY", "GEM", "BUNDLE", "JAVA",
    "JDK", "JVM", "MAVEN", "GRADLE", "DOTNET", "CORECLR", "COMPLUS", "PHP", "LUA", "ERL", "ELIXIR", "R", "CARGO",
    /* TLS, Kerberos and proxies */
    "OPENSSL", "SSL", "GNUTLS", "NSS", "KRB5", "SASL", "CURL", "REQUESTS", "HTTP", "HTTPS", "FTP", "ALL", "NO"};

bool variable_name_join(struct bytes prefix, struct bytes rest, variable_name ret)
{
    size_t len = prefix.len + rest.len;
    if (rest.len == 0 || len > VARIABLE_NAME_MAX)
        return false;

    for (size_t i = 0; i < len; i++) {
        uint8_t c = i < prefix.len ? prefix.p[i] : rest.p[i - prefix.len];
        if (c > 'z' || !(isalpha(c) || c == '_' || (isdigit(c) && i > 0)))
            return false;
        ret[i] = (char)c;
    }
    ret[len] = '\0';
    return true;
}

bool variable_name_of_file(struct bytes name, variable_name ret)
{
    if (name.len == 0 || name.len > VARIABLE_NAME_MAX)
        return false;

    for (size_t i = 0; i < name.len; i++) {
        if (name.p[i] < ' ' || name.p[i] == '/')
            return false;
        ret[i] = (char)name.p[i];
    }
    ret[name.len] = '\0';
    return !str_equal(ret, ".") && strncmp(ret, "..", 2) != 0;
}

/* Without the final '_', the prefix P and the field ATH would set PATH. */
int variable_name_check_prefix(const char *prefix, struct err *err)
{
    size_t word_len = strcspn(prefix, "_");
    if (word_len == 0 || prefix[strlen(prefix) - 1] != '_')
        return err_set(err, ERR_USAGE, "the prefix must begin with a letter and end with _, as APP_ does");

    for (size_t i = 0; i < COUNT_OF(reserved_words); i++)
        if (strlen(reserved_words[i]) == word_len && strncasecmp(prefix, reserved_words[i], word_len) == 0)
            return err_set(err, ERR_USAGE,
                           "variables that begin with %s_ control other software, so whoever stores the secret must "
                           "not choose them: use another prefix, or list the fields as NAME#FIELD,FIELD",
                           reserved_words[i]);
    return 0;
}
