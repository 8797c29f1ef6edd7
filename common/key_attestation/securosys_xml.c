/* securosys_xml: collects the text of a few elements from Expat's events. */
#include "common/key_attestation/securosys_xml.h"
#include <expat.h>
#include <string.h>

static const char *const names[SECUROSYS_FIELDS] = {
    [SECUROSYS_PUBLIC_KEY] = "public_key",
    [SECUROSYS_SENSITIVE] = "sensitive",
    [SECUROSYS_ALWAYS_SENSITIVE] = "always_sensitive",
    [SECUROSYS_EXTRACTABLE] = "extractable",
    [SECUROSYS_NEVER_EXTRACTABLE] = "never_extractable",
};

struct reading {
    struct securosys_key key;
    unsigned depth, seen; /* seen: bits 1 << field */
    bool is_in_attributes, is_refused;
    char *value; /* of the open element, or NULL */
};

static void on_start(void *arg, const char *name, const char **attributes)
{
    struct reading *r = arg;
    r->depth++;
    r->is_refused |= r->value != NULL || (r->depth == 1 && !str_equal(name, "private_key"));

    for (; r->depth == 1 && attributes[0] != NULL; attributes += 2)
        r->key.is_generated |= str_equal(attributes[0], "creation") && str_equal(attributes[1], "generated");
    if (r->depth == 2)
        r->is_in_attributes = str_equal(name, "attributes");

    for (unsigned field = 0; field < SECUROSYS_FIELDS; field++) {
        bool is_in_place = field == SECUROSYS_PUBLIC_KEY ? r->depth == 2 : r->depth == 3 && r->is_in_attributes;
        if (!is_in_place || !str_equal(name, names[field]))
            continue;
        r->is_refused |= (r->seen & 1u << field) != 0;
        r->seen |= 1u << field;
        r->value = r->key.values[field];
    }
}

static void on_end(void *arg, const char *)
{
    struct reading *r = arg;
    r->depth--;
    r->value = NULL;
}

static void on_text(void *arg, const char *text, int len)
{
    struct reading *r = arg;
    if (r->value == NULL)
        return;

    size_t used = strlen(r->value);
    for (int i = 0; i < len && !r->is_refused; i++) {
        r->is_refused = used == SECUROSYS_VALUE_MAX;
        if (!r->is_refused && strchr(" \t\r\n", text[i]) == NULL)
            r->value[used++] = text[i];
    }
}

/* Looks for "<!", and for "<?" anywhere but at the beginning, where the XML declaration is. A NUL means UTF-16, in
 * which this search would miss them. */
static bool has_other_markup(struct bytes xml)
{
    for (size_t i = 0; i + 1 < xml.len; i++)
        if (xml.p[i] == '\0' || (xml.p[i] == '<' && (xml.p[i + 1] == '!' || (xml.p[i + 1] == '?' && i > 0))))
            return true;
    return false;
}

int securosys_xml_read(struct bytes xml, struct securosys_key *ret, struct err *err)
{
    struct reading r = {.is_refused = has_other_markup(xml)};
    XML_Parser parser = XML_ParserCreate("UTF-8");
    if (parser == NULL)
        return err_nomem(err);

    XML_SetUserData(parser, &r);
    XML_SetElementHandler(parser, on_start, on_end);
    XML_SetCharacterDataHandler(parser, on_text);
    bool is_read = !r.is_refused && XML_Parse(parser, (const char *)xml.p, (int)xml.len, 1) == XML_STATUS_OK;
    XML_ParserFree(parser);

    if (!is_read || r.is_refused)
        return err_set(err, ERR_FORMAT, "its XML is not the plain description of one private key");
    *ret = r.key;
    return 0;
}
