/* survey: the state of a whole network, as seen from this machine.
 *
 * A node counts as serving only if its port for workloads answers here and the node itself reports no obstacle. What
 * one node says about another never decides that, because the reporting node may be the one that is cut off. Margins
 * are computed here from the signed envelopes. The nodes say which mirrors cosign and which stages nobody can pass. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_SURVEY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_SURVEY_H

#include "common/admission/impact.h"
#include "common/documents/expiry.h"
#include "orchestrator/admin/analysis/access_findings.h"
#include "orchestrator/admin/change/change_pending.h"
#include "orchestrator/admin/remote/remote_consents.h"
#include "orchestrator/cli/cli.h"

#define SURVEY_FINDINGS_MAX 4096u
#define SURVEY_EXPIRIES_MAX 1024u
#define SURVEY_TEXT_MAX 512u

enum survey_state {
    SURVEY_OK,       /* a finding of this state is a note, which asks nobody to act */
    SURVEY_WARNING,  /* everything works, but somebody should act */
    SURVEY_DEGRADED, /* a node or a document is not in order */
    SURVEY_OUTAGE,   /* a secret that has not expired cannot be opened */
};

enum survey_node_state {
    SURVEY_SERVING,
    SURVEY_UNCONFIRMED, /* it serves only stages with `audit: local` */
    SURVEY_UNKNOWN,     /* its port answers, but it did not report its state */
    SURVEY_REFUSING,
    SURVEY_UNREACHABLE,
    SURVEY_REVOKED,
    SURVEY_EXCLUDED, /* by --without */
};

enum survey_documents {
    SURVEY_CURRENT,
    SURVEY_NOT_REPORTED,
    SURVEY_BEHIND,
    SURVEY_DIFFERENT, /* it has another text under the same version, or a newer one that does not verify here */
};

struct survey_node {
    const struct roster_node *entry;
    bool is_reachable;
    bool clocks_differ;  /* it is not reachable, because its certificate is not valid at this machine's time */
    bool is_too_old;     /* it is not reachable, because this release refuses the one that it runs */
    bool has_no_address; /* it is not reachable, because this machine could not look up its name */
    bool is_awaited;     /* it is not reachable, no peer has seen it, and it may have been added seconds ago */
    struct message *view, *status, *health, *audit, *endings, *exposures; /* NULL where it did not answer */
    struct message *payloads;                                             /* likewise; its lists are sorted */
    int first_error; /* of the first request that it did not answer, or 0 */
    bool ignores_payload_requests;
    enum survey_node_state state;
    char why[SURVEY_TEXT_MAX]; /* for a state other than SURVEY_SERVING */
    enum survey_documents documents;
    char difference[SURVEY_TEXT_MAX];
    unsigned mirror_count;      /* of its log */
    unsigned mirrors_connected; /* impact_node.have counts those of them that would cosign */
    unsigned mirrors_needed;    /* the largest quorum of them that a current policy asks for */
    const struct survey_node *unconnected[COMMITTEE_MAX]; /* its other mirrors */
    size_t unconnected_count;
};

struct survey_secret {
    struct document *envelope;
    const struct document *policy;          /* the current version, or NULL */
    const struct envelope_sharing *sharing; /* the template that tolerates the most failures */
    char name[SECRET_NAME_MAX + 1];         /* without a name of its own: its operation and id */
    char owner[NOTE_NAME_MAX + 1];
    const struct root_owner *team; /* its prefix, if that has a team; otherwise NULL */
    int margin;                    /* further node failures that it tolerates; negative if it cannot be opened */
    bool has_expired;              /* its margin is negative then, but its owner chose the date, so that is no outage */
    bool is_unadmitted;            /* no enrolled workload is admitted to it, which is no outage */
    bool has_spares_but_for_key;   /* its margin is 0 only because its token key is in one node */
    bool opens_for_former_operators; /* the shares of people who no longer operate any node are enough */
    size_t lost_count;
    bool is_large;                            /* the nodes store its value apart from the envelope */
    unsigned copy_count, intended_copy_count; /* of such a value */
    bool has_two_values;                      /* the nodes hold different envelopes under its current version */
    char why[SURVEY_TEXT_MAX];                /* what limits it */
    /* In a survey's list, the first secret that no roster, policy or root can tell from this one. It may be this one.
     * A costly question about rules or members is asked only for that. */
    const struct survey_secret *first_alike;
    size_t group; /* the number of those secrets' group, which is below secret_count */
};

struct survey_expiry {
    name_text type, name;
    uint64_t version, expires_ms;
    uint64_t issued_ms; /* 0 if it is not known */
    enum expiry_step step;
};

struct survey_finding {
    const char *name; /* for programs; see commands/status/finding_names.h */
    enum survey_state state;
    const char *node; /* or NULL */
    const char *text; /* printable ASCII */
    const char *line; /* for people: the text, shared with equal findings; NULL if an earlier line includes it */
    const char *subject, *cause; /* with equal causes, they share a line in the short report; subject may be NULL */
};

/* It borrows from the remote, which must not be synchronised while the survey is in use. */
struct survey {
    struct remote *remote;
    uint64_t now_ms;
    const struct document *roster, *status; /* status may be NULL */
    struct err sync_error;
    bool is_brief;       /* taken by survey_nodes_take_brief */
    bool is_development; /* made by `enfilade dev`, so it is not warned about people or backups */

    struct survey_node *nodes;  /* in the roster's order */
    struct impact_node *impact; /* likewise */
    size_t node_count;
    size_t hsm_count;             /* only `network status` sets it */
    char signer[SURVEY_TEXT_MAX]; /* who has the lease at a majority, or "" */

    struct survey_secret *secrets; /* the worst first, and the expired ones last */
    size_t secret_count;
    uint8_t secrets_digest[HASH_LEN]; /* changes with any current version */
    size_t withdrawn_count;           /* of further secrets, whose current version a status has withdrawn */
    size_t unadmitted_count;          /* of the secrets that enough nodes serve, but to no workload */
    struct err secrets_error;         /* the list may be incomplete */

    struct access_network network;
    struct access_findings access; /* what single people can do */

    struct remote_consents consents;
    struct change_pending changes;
    struct err changes_error;
    size_t waiting_record_count;    /* changes of single secrets that wait for the policy role */
    struct survey_expiry *expiries; /* the earliest first */
    size_t expiry_count;

    struct survey_finding *findings; /* the worst first; among equally bad ones, the causes first */
    size_t finding_count;
    enum survey_state state; /* of the worst finding */
    struct arena memory;
};

#endif
