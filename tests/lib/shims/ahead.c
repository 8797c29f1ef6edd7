/* ahead: preloaded into a node, makes it name a document only in its links, as if it had come after the Challenge. */
#include <dlfcn.h>
#include <protobuf-c/protobuf-c.h>
#include <stdlib.h>
#include <string.h>

static void change(const ProtobufCMessage *m, const char *type, const char *name, uint64_t value)
{
    const ProtobufCMessageDescriptor *d = m->descriptor;
    for (unsigned i = 0; strcmp(d->short_name, type) == 0 && i < d->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &d->fields[i];
        unsigned offset = f->label == PROTOBUF_C_LABEL_REPEATED ? f->quantifier_offset : f->offset;
        if (strcmp(f->name, name) == 0)
            memcpy((char *)(uintptr_t)m + offset, &value, sizeof(value));
    }
}

/* Every message is measured before it is written. ENFILADE_AHEAD=N: links name a roster of that version, which nobody
 * has. */
size_t protobuf_c_message_get_packed_size(const ProtobufCMessage *m)
{
    static size_t (*measure)(const ProtobufCMessage *m);
    const char *version = getenv("ENFILADE_AHEAD");
    if (measure == NULL)
        *(void **)&measure = dlsym(RTLD_NEXT, "protobuf_c_message_get_packed_size");
    change(m, "Challenge", "versions", 0);
    if (version != NULL)
        change(m, "LinkBody", "roster_version", strtoull(version, NULL, 10));
    return measure(m);
}
