/* proof: a proof without gaps lists every grant that an honest node released within the covered period.
 *
 * Node 0 has written one grant, which makes its log's size 2, and releases it once a quorum of the others has stored it. Any
 * node may lag or stop, and a log that the maker ends early looks the same. A FRONTIER entry is written at any time, names only
 * what has changed, and may be full. With LIAR, the last node cosigns without storing and names what it likes. The maker
 * chooses where a mirror's log begins, and whether its roster has node 0. It may omit that node's log or cut it. With that
 * node's key, it may forge an unconfirmed end, or let the log begin after a later reset of the clock that the other logs do not
 * reach. With RESET, the clocks were ahead and have been reset before the grant, and the trusted root counts that reset. The maker
 * may then end any logs before the reset, with a FRONTIER entry that is dated after the release.
 * The verifier has pinned the roster. The mirrors of another roster may confirm a forged beginning with a late date (postdated).
 *
 * Left out: signatures and Merkle trees, which bind confirmed entries to their places; policies and salts, which are hashed
 * in the entries; committees; and changes of the roster other than the one that adds or removes node 0.
 *
 *   complete  a proof without gaps whose covered period includes the release lists the grant
 *   reached   must break: such a proof exists although a mirror has never written a FRONTIER entry
 *
 * The MUT_ switches remove one rule each. Rejected: ending the period at each log's last entry, because a stopped node would
 * then make every later proof empty. Also rejected (MUT_NAMED_LATE): ignoring the FRONTIER entries after the covered period,
 * because the only honest mirror that has the grant may write its entry later than the others. A whole log is never disputed,
 * even if a mirror has named only its beginning, because that mirror may have stopped before the log's node left. */
#ifdef LIAR
#define NODES 5
#define LAST_TIME 1
#define LYING (NODES - 1)
#else
#define NODES 4
#define LAST_TIME 2
#define LYING NODES
#endif
#define QUORUM(w) (((w) + ((w) - 1) / 3) / 2 + 1)
#define NEVER 99

mtype = { whole, cut, omitted, forged, backdated, postdated };
mtype shown; /* the log of node 0 */
#define SIZE (shown == omitted -> 0 : (shown == cut -> 1 : 2))

byte held[NODES], listed[NODES], holders, now; /* the release is at the end of time 0 */

/* What the verifier has seen. */
byte frontier_at[NODES], last_named[NODES], exceeded_at = NEVER;
bool is_skipping, begins_late; /* the log of node 1, which stands for any */
byte stale; /* the logs below this one end before the reset */
bool missed, proven;

inline write_frontier(is_complete)
{
    if
    :: m == LYING -> if :: named = 2 :: skip fi
    :: m != LYING && (held[m] == listed[m] || !is_complete)
    :: m != LYING && held[m] != listed[m] -> named = held[m]; listed[m] = named
    fi;

    if
    :: m < stale
    :: m >= stale && m == 1 && is_skipping -> is_skipping = false; begins_late = true
    :: m >= stale && m == 1 && is_skipping
    :: else ->
#ifndef MUT_FULL
        frontier_at[m] = (is_complete -> now : frontier_at[m]);
#else
        frontier_at[m] = now;
#endif
        last_named[m] = (named > 0 -> named : last_named[m]);
        exceeded_at = (named > SIZE && exceeded_at == NEVER -> now : exceeded_at)
    fi;
    named = 0
}

inline verify(first)
{
#ifdef MUT_FEW
    need = QUORUM(NODES - first) - 1;
#else
    need = QUORUM(NODES - first);
#endif
    for (m : first .. NODES - 1) {
        later = 0;
        for (k : first .. NODES - 1) {
            later = later + (frontier_at[k] >= frontier_at[m])
        }
        until_at = (later >= need && frontier_at[m] > until_at -> frontier_at[m] : until_at)
    }

#ifdef MUT_NAMED_LATE
    has_gap = exceeded_at <= until_at;
#elif !defined(MUT_NAMED)
    has_gap = exceeded_at != NEVER;
#endif
#ifndef MUT_START
    has_gap = has_gap || begins_late;
#endif
    for (m : 1 .. NODES - 1) {
#ifndef MUT_BACKDATED
        has_gap = has_gap || (shown == backdated && last_named[m] == 2);
#endif
#ifndef MUT_DISPUTED
        until_at = ((shown == cut || shown == forged) && last_named[m] == 2 -> 0 : until_at);
#endif
#ifndef MUT_MIRRORS
        until_at = (shown == postdated && last_named[m] == 2 -> 0 : until_at);
#endif
        skip
    }

    if
    :: !has_gap && until_at > 0 -> missed = shown != whole; proven = shown == whole && frontier_at[1] == 0
    :: else
    fi
}

active proctype network()
{
    byte m, k, named, need, later, until_at;
    bool has_gap;
    if :: shown = whole :: shown = cut :: shown = omitted :: shown = forged :: shown = backdated :: shown = postdated fi;

    if :: is_skipping = true :: skip fi;
#ifdef RESET
    select (stale : 0 .. NODES);
    if :: stale > 0 && shown != omitted -> shown = cut :: else fi;
#ifdef MUT_RESET
    for (m : 0 .. NODES - 1) {
        frontier_at[m] = (m < stale -> LAST_TIME : 0)
    }
#endif
#endif

    do
    :: atomic {
        select (m : 0 .. NODES - 1);
        if
        :: m > 0 && held[m] == 0 -> held[m] = 2; holders++
        :: write_frontier(true)
        :: write_frontier(false)
        fi;
        m = 0
    }
    :: atomic { now < LAST_TIME && holders >= QUORUM(NODES - 1) -> now++ }
    :: atomic {
        now > 0 ->
        if
        :: verify(0)
        :: shown == omitted -> verify(1)
        fi
    }; break
    od
}

ltl complete { [] !missed }
ltl reached { [] !proven }
