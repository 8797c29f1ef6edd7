/* caller: who sent a request, and the signature of the functions in the request table (node/operator/requests.c). */
#ifndef ENFILADE_NODE_CALLER_H
#define ENFILADE_NODE_CALLER_H

#include "common/documents/login.h"
#include "node/base/node.h"

/* Further bits beside enum login_right. LoggedIn never shows them. */
constexpr unsigned CALLER_INTRODUCED = 0x100; /* it knows the hash of a root, or has logged in */
constexpr unsigned CALLER_MEMBER = 0x200;     /* its TLS certificate belongs to an unrevoked node of the roster */
constexpr unsigned CALLER_LOCAL = 0x400;      /* it uses the control socket */
constexpr unsigned CALLER_WORKLOAD = 0x800;   /* it may begin a visit: an unrevoked device, or an admitted guest */
constexpr unsigned CALLER_GUEST = 0x1000;     /* it is a workload with a self-signed certificate */
#define CALLER_LOGIN_RIGHTS 0xffu

struct caller {
    unsigned rights; /* computed from the current documents for this request */
    bool has_key;    /* it has logged in with `key`; false for a node's operator */
    uint8_t key[ED25519_PUBLIC_LEN];
    name_text member;    /* with CALLER_MEMBER: that node's name */
    uint8_t address[16]; /* IPv4 as ::ffff:a.b.c.d; zero on the control socket */
    char address_text[64];
};

/* Exactly one of answer and err is set, and both are borrowed. For an error, the caller receives Deny with its code. */
typedef void (*caller_reply)(void *arg, const struct message *answer, const struct err *err);

/* Runs on the loop, for a caller that has one of the rights in the table's row. If it returns an error, the caller
 * receives Deny with that code, and reply is not called. If it returns 0, it calls reply exactly once on the loop,
 * either before it returns or later. It must do so even when the node stops or the connection has closed. `who` and
 * `m` are valid until reply is called. A connection has one request at a time. */
typedef int (*caller_handler)(struct node *n, const struct caller *who, const struct message *m, caller_reply reply,
                              void *arg);

#endif
