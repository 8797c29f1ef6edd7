/* turns: whose visit a node works on next, and who is told to come again. Pure: time is passed in.
 *
 *   Begin ──admit──> lane WORK ──> (Challenge, Attest) ──> lane WORK ──> lane TOKEN ──> lane LEDGER ──> entry, mirrors
 *             └── Busy
 *
 * The threads' queue and the token's socket serve in order of arrival, so whoever floods them makes all others wait.
 * Here each is a *lane* with hardly more places than it can serve at a time, and the rest wait by *party*: the owner of
 * the envelope. A place goes to the party that has the fewest, and among those to each in turn. Lanes LOOP and LEDGER
 * have room for all, and only crowds come there.
 *
 * Being next is not enough: at each of its steps a visit still waits for what a *crowd*, a party with many visits, has
 * under way. What helps depends on what is full.
 * - A slow token: the others' shares take lane SIDE, to a worker that no crowd gets (node/side.h).
 * - The processors: the others have the *right of way*. From their Begin to their entry a crowd's visits get no place,
 *   and take no step on the loop: they wait in lane LOOP, so that threads, token and ledger run empty. That costs
 *   throughput, so it is bounded. And while a crowd queues for the token its entries are gathered, in lane LEDGER: a
 *   commit and its signature cost as much as a visit, and between commits the ledger is free for the others.
 * - The mirrors: the others' entries do not wait for the round that is under way, as a crowd's do (node_log_hold).
 *
 * A party whose visits would wait longer than TURNS_WAIT_MS hears Busy before any of its signatures is checked. That is
 * well below the silence after which a workload asks a second member, and doubles the work. */
#ifndef ENFILADE_NODE_TURNS_H
#define ENFILADE_NODE_TURNS_H

#include "common/crypto/note.h"

#define TURNS_PARTIES 64u        /* with visits under way; those who come later share the last place */
#define TURNS_WAIT_MS 400u       /* so much work is admitted ... */
#define TURNS_ADMITTED_MIN 8u    /* ... but so many visits at least */
#define TURNS_ADMITTED_MAX 256u  /* ... and at most; shared by the parties */
#define TURNS_CHALLENGED_MS 250u /* a visit that owes its Attest counts so long: silence takes nobody's share */
#define TURNS_STALE_MS 2000u     /* who has waited longer for a place hears Busy after all */
#define TURNS_RETRY_MIN_MS 50u   /* of Busy */
#define TURNS_RETRY_MAX_MS 2000u
#define TURNS_TOKEN_PLACES_MAX 16u
#define TURNS_CROWD 4u          /* a party that comes with so many visits under way is a crowd ... */
#define TURNS_CROWD_MS 1000u    /* ... for so long */
#define TURNS_SIDE_MS 5000u     /* so long after visits have queued for a slow token, its spare workers are used */
#define TURNS_WAY_BEGIN_MS 5u   /* crowds yield so long after another's Begin: a near workload's Attest follows ... */
#define TURNS_WAY_MS 10u        /* ... and so long after its Attest, at most ... */
#define TURNS_WAY_PART 5u       /* ... and for one part of the time in so many ... */
#define TURNS_WAY_DEBT_MS 1000u /* ... taken over about so long */
#define TURNS_GATHERED 16u      /* entries of a crowd, for one commit */

enum turn_lane { LANE_LOOP, LANE_LEDGER, LANE_WORK, LANE_TOKEN, LANE_SIDE, LANE_COUNT };

enum turn_state {
    TURN_NONE,       /* not admitted, or over */
    TURN_ACTIVE,     /* under way, outside the lanes */
    TURN_WAITS,      /* for a place */
    TURN_SERVED,     /* it has one */
    TURN_CHALLENGED, /* the workload has the word */
    TURN_CONFIRMING, /* it waits for other nodes */
};

struct turn { /* of one visit; zero at first */
    enum turn_state state;
    enum turn_lane lane;
    struct turn_party *party;
    uint64_t since_ms;            /* in this state */
    bool has_way;                 /* it is one of the holders */
    unsigned company;             /* served in its lane when it began, itself too */
    struct turn *next, *previous; /* of its party, the oldest first */
};

struct turn_party {
    uint8_t owner[ED25519_PUBLIC_LEN];
    struct turn *first, *last; /* NULL: the place is free */
    unsigned waiting[LANE_COUNT], served[LANE_COUNT];
    bool is_gathered;              /* all that wait in LANE_LEDGER may go */
    uint64_t had_turn[LANE_COUNT]; /* the lane's `given` then */
    uint64_t crowd_until_ms;
};

struct lane_figures {
    unsigned served, waiting;
    uint64_t given, alone_at;          /* places so far; when one was last given in an empty lane */
    double alone_ms, mean_ms, company; /* moving averages: a turn in an empty lane; any turn; its company */
};

struct right_of_way {
    unsigned holders;
    bool was_in_force;            /* at the last turns_next */
    uint64_t until_ms, repaid_ms; /* crowds yield until then; by then they have had their parts for it */
};

struct turns {        /* zero at first */
    unsigned threads; /* that serve LANE_WORK */
    bool has_side;    /* LANE_SIDE is served */
    uint64_t booked_ms, side_until_ms;
    uint64_t crowd_until_ms; /* the latest of any party */
    struct right_of_way way;
    struct lane_figures lanes[LANE_COUNT];
    struct turn_party parties[TURNS_PARTIES]; /* the first: guests */
};

/* owner NULL: a guest. Those are one party, which has limits of its own and is always admitted.
 * False: Busy, with turns_retry_ms. */
bool turns_admit(struct turns *all, struct turn *t, const uint8_t *owner, uint64_t now_ms);
/* When one more who hears Busy should come again: after the work that is here, and those who were told before. */
uint64_t turns_retry_ms(struct turns *all, uint64_t now_ms);
/* Each of the four gives back the place that t has. Call turns_next afterwards. */
void turns_join(struct turns *all, struct turn *t, enum turn_lane lane, uint64_t now_ms);
/* lane: LOOP before a step, LEDGER before the one that writes the entry. False: t need not wait, and nothing is
 * changed. */
bool turns_defer(struct turns *all, struct turn *t, enum turn_lane lane, uint64_t now_ms);
/* state: not WAITS or SERVED. Nothing happens to a turn that was not admitted. */
void turns_set(struct turns *all, struct turn *t, enum turn_state state, uint64_t now_ms);
void turns_end(struct turns *all, struct turn *t);
/* One that waited and is SERVED now, or ACTIVE: it has waited too long. NULL: there is none. */
struct turn *turns_next(struct turns *all, uint64_t now_ms);
/* After so long call turns_next, though nothing has happened. 0: no need. */
uint64_t turns_rest_ms(const struct turns *all, uint64_t now_ms);
/* Is there a crowd, and t not of it? */
bool turns_is_beside_crowd(const struct turns *all, const struct turn *t, uint64_t now_ms);
/* Do visits wait for a token that is slow? */
bool turns_need_side(const struct turns *all, uint64_t now_ms);
unsigned turns_places(const struct turns *all, enum turn_lane lane);

#endif
