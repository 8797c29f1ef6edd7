/* team: the root role removes Frank, a holder of a prefix, while he works against that.
 *
 * The root lists a team's members, and team.py has the grants that they also need. A removal is a line of the root. It names the key, and
 * the hash of the list of its envelopes, records and policy signatures that stay valid. Its grants that stay valid are the root's earlier
 * lines, which the model counts as part of the list. Two nodes are honest. Frank operates the third, which claims and acknowledges
 * whatever he wants.
 *
 * Every node has Frank's value OLD. At any time he signs the value NEW (if it is stronger, he withdraws OLD with it), a record that removes
 * the secret, and a grant for Mallory, who signs a value too. He chooses all dates and numbers. He also holds a root that lists Mallory and
 * has all signatures, from a change that was never applied. Anything may reach any node at any time, by a put, a feed or an import.
 *
 * These hold at every honest node that has the removal:
 *
 *   refused    nothing counts that Frank has signed after the removal was planned, unless a holder has adopted it
 *   voided     Mallory's value is released only if she was a member in the root from which the removal was planned
 *   opens      the secret is closed only by a record in the list, or by a stronger value that waits for adoption
 *   kept       a put that was acknowledged is still stored, so that a holder can adopt it
 *   strong     a node that has accepted a stronger value never releases a weaker one, even if the list omits the stronger one
 *   old        a workload that skips signatures which it does not know gets no older value, because nodes refuse its release
 *   permanent  no later root makes Frank a member again
 *
 *   spreads    every honest node can accept the removal
 *   reached    must break: a holder adopts a put that the list omits, and a node releases it
 *
 * With ADMINS, the root role chooses any list, and signs a later root without the removal. Then `refused`, `voided` and `opens` do not apply:
 * the administrators can return a secret to an earlier value of the team, or close it, but they cannot weaken it.
 *
 * Findings, each of which is a MUT_ switch: the list is the union of the nodes' answers, because Frank's node could otherwise leave out
 * his old values. Signers must therefore also see what only one node has. The list has a grant only if the root lists its key. The
 * removal's root skips the numbers that pending changes may have. Nodes check the list again at each release.
 * Left out: writers, a second removal, restores, and the status, which must name the new root. */
#define OLD 1
#define NEW 2
#define RECORD 4
#define GRANT 8
#define MALLORY 16
#define ADOPTION 32 /* a holder's signature on NEW */
#define CLOSED 0

/* The roots, in the order of their versions. RELISTED has the removal, and is the pending change planned again. */
#define FIRST 0
#define PENDING 1
#define REMOVAL 2
#define RELISTED 3
#define RETURN 4

byte root[2], held[2] = OLD;
byte signed_ = OLD, signed_before, list;
bool is_planned, was_member, is_stronger, is_acknowledged;
bool had_removal[2], had_stronger[2], has_put[2];
bool counts_late, counts_void, is_lost, is_dropped, is_weakened, is_older, is_stuck, is_adopted;
hidden byte valid, current, older_gets;

#define HAS_REMOVAL(n) (root[n] == REMOVAL || root[n] == RELISTED)
#define LISTS_MALLORY(n) (root[n] == PENDING || root[n] == RELISTED || (root[n] == REMOVAL && was_member))
#ifdef MUT_BY_DATE
#define STAYS (OLD | NEW | RECORD | GRANT) /* he dates them all before the removal */
#else
#define STAYS list
#endif
#define OF_FRANK(n) (HAS_REMOVAL(n) -> STAYS : OLD | NEW | RECORD | GRANT)
#define OF_MALLORY(n) (LISTS_MALLORY(n) && (held[n] & OF_FRANK(n) & GRANT) -> MALLORY : 0)
#define OF_HOLDER(n) (held[n] & ADOPTION -> NEW | ADOPTION : ADOPTION)
#define ACCEPTS(n) (OF_FRANK(n) | OF_MALLORY(n) | OF_HOLDER(n))

inline offer(n, document)
{
    (signed_ & document) && (ACCEPTS(n) & document) && !(held[n] & document) ->
    held[n] = held[n] | document;
    if
    :: document == NEW -> has_put[n] = true; had_stronger[n] = is_stronger; is_acknowledged = true /* with Frank's node, a majority */
    :: else
    fi
}

inline take_root(n, version)
{
    root[n] = version;
    had_removal[n] = had_removal[n] || HAS_REMOVAL(n);
#ifdef MUT_DELETES
    held[n] = held[n] & ACCEPTS(n)
#endif
}

/* The planner hears one honest node or both, and Frank's node lists any of his documents. */
inline plan()
{
    if
    :: list = held[0]
    :: list = held[1]
    :: list = held[0] | held[1]
    fi;
    if
    :: was_member = root[0] == PENDING || root[1] == PENDING
    :: was_member = false
    fi;
#ifdef MUT_AGREED
    if
    :: list = list & signed_
    :: list = list & ~OLD
    fi;
#else
    if
    :: skip
    :: list = list | (signed_ & NEW)
    :: list = list | (signed_ & RECORD)
    :: list = list | signed_
    fi;
#endif
#ifndef MUT_EVERY_GRANT
    list = (was_member -> list : list & ~GRANT);
#endif
#ifdef ADMINS
    select(list : 0 .. OLD | NEW | RECORD | GRANT);
#endif
    list = list & (OLD | NEW | RECORD | GRANT);
#ifndef ADMINS
    signed_before = signed_;
#endif
    is_planned = true
}

/* Finds the current value, in the order of the numbers that Frank and Mallory prefer. */
inline release(n)
{
#ifdef MUT_NO_RECHECK
    valid = held[n];
#else
    valid = held[n] & ACCEPTS(n);
#endif
    current = (valid & MALLORY -> MALLORY : (valid & RECORD -> CLOSED : (valid & NEW -> NEW : valid & OLD)));
#ifndef MUT_WEAKER
    current = (current == OLD && is_stronger && (held[n] & NEW) -> CLOSED : current);
#endif

    /* Such a workload knows only Frank's key, which is the first. */
#ifdef MUT_FALLS_BACK
    older_gets = (current == MALLORY -> valid & OLD : current);
#else
    older_gets = CLOSED;
#endif

#ifndef ADMINS
    counts_late = counts_late || (valid & ~signed_before & (NEW | RECORD | GRANT) & ~(held[n] & ADOPTION -> NEW : 0));
    counts_void = counts_void || (current == MALLORY && !was_member);
    is_lost = is_lost || (current == CLOSED && !(valid & RECORD) && !(is_stronger && (held[n] & NEW & ~valid)));
    is_adopted = is_adopted || (current == NEW && !(list & NEW));
#endif
    is_dropped = is_dropped || (has_put[n] && !(held[n] & NEW));
    is_weakened = is_weakened || (current == OLD && had_stronger[n]);
    is_older = is_older || (older_gets != CLOSED && older_gets != current)
}

#ifdef MUT_NEXT_VERSION
#define FOLLOWS(n) (root[n] == FIRST) /* the pending root has the same version */
#else
#define FOLLOWS(n) (root[n] < REMOVAL)
#endif
#ifdef MUT_RETURN
#define MAY_RETURN(n) (root[n] < RETURN)
#else
#define MAY_RETURN(n) (root[n] < REMOVAL) /* a node refuses a root that drops a removal */
#endif

active [2] proctype node()
{
end:
    do
    :: d_step { offer(_pid, NEW) }
    :: d_step { offer(_pid, RECORD) }
    :: d_step { offer(_pid, GRANT) }
    :: d_step { offer(_pid, MALLORY) }
    :: d_step { offer(_pid, ADOPTION) }
    :: d_step { root[_pid] == FIRST && (signed_ & GRANT) && (!is_planned || (signed_before & GRANT)) -> take_root(_pid, PENDING) }
    :: d_step { is_planned && FOLLOWS(_pid) -> take_root(_pid, REMOVAL) }
    :: d_step { is_planned && root[_pid] < REMOVAL && !FOLLOWS(_pid) -> is_stuck = true }
    :: d_step { root[_pid] == REMOVAL -> take_root(_pid, RELISTED) }
#ifdef ADMINS
    :: d_step { is_planned && MAY_RETURN(_pid) -> take_root(_pid, RETURN) }
#endif
    :: d_step { HAS_REMOVAL(_pid) -> release(_pid) }
    od
}

active proctype people()
{
end:
    do
    :: atomic { !(signed_ & NEW) -> signed_ = signed_ | NEW; if :: is_stronger = true :: skip fi }
    :: d_step { !(signed_ & RECORD) -> signed_ = signed_ | RECORD }
    :: d_step { !(signed_ & GRANT) -> signed_ = signed_ | GRANT | MALLORY }
    :: atomic { !is_planned -> plan() }
    :: d_step { is_planned && is_acknowledged && !(signed_ & ADOPTION) -> signed_ = signed_ | ADOPTION }
    od
}

#define PERMANENT ((!had_removal[0] || HAS_REMOVAL(0)) && (!had_removal[1] || HAS_REMOVAL(1)))
ltl refused { [] !counts_late }
ltl voided { [] !counts_void }
ltl opens { [] !is_lost }
ltl kept { [] !is_dropped }
ltl strong { [] !is_weakened }
ltl old { [] !is_older }
ltl permanent { [] PERMANENT }
ltl spreads { [] !is_stuck }
ltl reached { [] !is_adopted }
#ifdef ADMINS
ltl rest { [] (!is_dropped && !is_weakened && !is_older && !is_stuck && PERMANENT) }
#else
ltl rest { [] (!counts_late && !counts_void && !is_lost && !is_dropped && !is_weakened && !is_older && !is_stuck && PERMANENT) }
#endif
