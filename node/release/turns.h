/* turns: whose visit a node works on next, and who is told to come again. Pure: time is passed in.
 *
 *   Begin ──admit──> lane WORK ──> (Challenge, Attest) ──> lane WORK ──> lane TOKEN ──> entry, mirrors
 *             └── Busy
 *
 * The threads' queue and the token's socket serve in order of arrival, so whoever floods them makes all others wait.
 * Here each is a *lane* with hardly more places than it can serve at a time, and the rest wait by *party*: the owner of
 * the envelope. A place goes to the party that has the fewest, and among those to each in turn. The ledger and the
 * mirrors are no lane: they take all that waits in one group. Rejected: a place that is kept free for other owners,
 * which costs half of a token with two workers.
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

enum turn_lane { LANE_WORK, LANE_TOKEN, LANE_COUNT };

enum turn_state {
    TURN_NONE,       /* not admitted, or over */
    TURN_ACTIVE,     /* under way, outside the lanes */
    TURN_WAITS,      /* for a place */
    TURN_SERVED,     /* it has one */
    TURN_CHALLENGED, /* the workload has the word */
};

struct turn { /* of one visit; zero at first */
    enum turn_state state;
    enum turn_lane lane;
    struct turn_party *party;
    uint64_t since_ms;            /* in this state */
    unsigned company;             /* served in its lane when it began, itself too */
    struct turn *next, *previous; /* of its party, the oldest first */
};

struct turn_party {
    uint8_t owner[ED25519_PUBLIC_LEN];
    struct turn *first, *last; /* NULL: the place is free */
    unsigned waiting[LANE_COUNT], served[LANE_COUNT];
    uint64_t had_turn[LANE_COUNT]; /* the lane's `given` then */
};

struct lane_figures {
    unsigned served, waiting;
    uint64_t given, alone_at;          /* places so far; when one was last given in an empty lane */
    double alone_ms, mean_ms, company; /* moving averages: a turn in an empty lane; any turn; its company */
};

struct turns {        /* zero at first */
    unsigned threads; /* that serve LANE_WORK */
    uint64_t booked_ms;
    struct lane_figures lanes[LANE_COUNT];
    struct turn_party parties[TURNS_PARTIES]; /* the first: guests */
};

/* owner NULL: a guest. Those are one party, which has limits of its own and is always admitted.
 * False: Busy, with turns_retry_ms. */
bool turns_admit(struct turns *all, struct turn *t, const uint8_t *owner, uint64_t now_ms);
/* When one more who hears Busy should come again: after the work that is here, and those who were told before. */
uint64_t turns_retry_ms(struct turns *all, uint64_t now_ms);
/* Each of the three gives back the place that t has. Call turns_next afterwards. */
void turns_join(struct turns *all, struct turn *t, enum turn_lane lane, uint64_t now_ms);
/* state: ACTIVE or CHALLENGED. Nothing happens to a turn that was not admitted. */
void turns_set(struct turns *all, struct turn *t, enum turn_state state, uint64_t now_ms);
void turns_end(struct turns *all, struct turn *t);
/* One that waited and is SERVED now, or ACTIVE: it has waited too long. NULL: there is none. */
struct turn *turns_next(struct turns *all, uint64_t now_ms);
unsigned turns_places(const struct turns *all, enum turn_lane lane);

#endif
