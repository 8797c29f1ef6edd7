/* names: the row beside one grant outlives every host, although one holder lies.
 *
 * Node 0 is the author, nodes 1 and 2 are honest mirrors, and the liar is a fourth holder. A row has names, which the entry
 * commits to, a key's input, which no entry announces, and other fields, which nothing verifies. The liar answers each
 * request with anything: false names, any part left out, altered other fields. Nodes ask their peers in any order.
 * A node stops after two whose copies have passed through different nodes. A reader stops after any two.
 * An honest node loses its disk whenever the others have finished copying, which is what status waits for. Node 2 may
 * erase or be revoked. A new node also fetches the log of a former member, whose key the liar has.
 * The ending beside a denial is copied and read like an input, and the model does not tell the two apart.
 * Signatures and hashes cannot be forged. Left out: pruning, full stores, operators, and the choice of three keepers.
 *
 *   truthful  no node stores false names, and no reader accepts them
 *   kept      a node that has finished copying has the whole row, and a reader gets all of it
 *   marked    altered other fields always carry the liar's name, also at a restored author
 *   erased    a node that has erased never has the row again
 *   revoked   a revoked node gets nothing
 *   backed    the confirmed part of a former log is never forged, and its end only if the liar's own log names it
 *   reached   must break: the row survives the loss of all three honest nodes
 *
 * The MUT_ switches remove one rule each. */
#define LIAR 3
#define NAMES 1
#define INPUT 2
#define FALSE 4   /* the names do not match the commitments */
#define ALTERED 8 /* the other fields */
#define MARKED 16 /* the holders include the liar */
#define DETAILS (NAMES | FALSE | ALTERED | MARKED)
#define WHOLE(r) (((r) & (NAMES | INPUT)) == (NAMES | INPUT))
#define SOURCES(h) (h -> h : 1) /* without holders, a copy has come straight from the author */

byte holders[3];         /* of each node's names; a bit for each node */
byte row[3] = {3, 0, 0}; /* the author has the names and the input */
bool is_done[3] = {1, 0, 0};
bool is_fresh = true; /* the author has never lost its disk */
bool has_erased, is_revoked, has_leaked, has_misled, has_hidden;
bool is_start_forged, is_end_unbacked;
byte lost; /* a bit for each node */

/* node/ledger/names_window.c and orchestrator/admin/ledger/row_finder.c; `me` is 4 for a reader. */
inline collect(me)
{
    asked = (me < 4 -> 1 << me : is_revoked << 2); answers = 0; is_settled = false;
    do
    :: asked != 15 && !is_settled ->
        if
        :: !(asked & 1) -> peer = 0
        :: (asked & 1) && !(asked & 2) -> peer = 1
        :: (asked & 1) && !(asked & 4) -> peer = 2
        :: (asked & 1) && !(asked & 8) -> peer = LIAR
        fi;
        asked = asked | 1 << peer;

        if
        :: peer == LIAR ->
            select (sent : 0 .. 15);
#ifndef MUT_UNMARKED
            sent = sent | MARKED
#endif
        :: else -> sent = row[peer]
        fi;
#ifndef MUT_SERVES_REVOKED
        sent = (me == 2 && is_revoked && peer != LIAR -> 0 : sent);
#endif
        has_leaked = has_leaked || (me == 2 && is_revoked && peer != LIAR && sent != 0);
#ifndef MUT_UNCHECKED
        sent = (sent & FALSE -> 0 : sent);
#endif
        sent_via = (peer == LIAR -> 1 << LIAR : (peer == 0 && holders[0] == 0 -> 0 : holders[peer] | 1 << peer));
        is_second = (got & sent & NAMES) && !(SOURCES(via) & SOURCES(sent_via));
        via = (got & NAMES || !(sent & NAMES) -> via : sent_via);
        got = (got & NAMES || !(sent & NAMES) -> got : got | (sent & DETAILS)) | (sent & INPUT);
        answers = answers + (sent & (NAMES | INPUT) -> 1 : 0);
#ifdef MUT_ONE_HOLDER
        is_settled = answers > 0
#elif defined(MUT_TWO_HOLDERS)
        is_settled = (got & NAMES) && answers > 1
#else
        is_settled = (got & NAMES) && ((me == 4 -> answers > 1 : is_second) || (peer == 0 && is_fresh))
#endif
    :: else -> break
    od
}

/* node/replication/former_logs.c. A log is a start and an end, each absent, true or forged. A quorum has cosigned only the
 * true start. In each phase, an honest peer and the liar answer in either order, and a copy is only ever extended. */
#define ABSENT 0
#define TRUE 1
#define FORGED 2
#if defined(MUT_UNBACKED)
#define IS_BACKED true
#elif defined(MUT_NO_PHASES)
#define IS_BACKED ((start == TRUE && end == ABSENT) || is_named)
#else
#define IS_BACKED (phase == 0 -> start == TRUE && end == ABSENT : is_named)
#endif

inline fetch_former_log()
{
    for (phase : 0 .. 1) {
        select (peer : 0 .. 1);
        for (asked : 0 .. 1) {
            if
            :: asked == peer -> start = TRUE; end = phase; is_named = true
            :: else -> select (start : TRUE .. FORGED); select (end : ABSENT .. FORGED); if :: is_named = true :: is_named = false fi
            fi;
            if
            :: IS_BACKED && (held_start == ABSENT || held_start == start) && held_end == ABSENT ->
                held_start = start; held_end = end;
                is_start_forged = is_start_forged || start == FORGED;
                is_end_unbacked = is_end_unbacked || (end != ABSENT && !is_named)
            :: else
            fi
        }
    }
    phase = 0; start = 0; end = 0; held_start = 0; held_end = 0; is_named = false
}

#ifdef MUT_REFETCHES
#define MAY_FETCH(i) true
#else
#define MAY_FETCH(i) (i != 2 || !has_erased)
#endif
#define IS_CAUGHT_UP(i) (is_done[i] || (i == 2 && (has_erased || is_revoked)))

active proctype network()
{
    byte i, peer, asked, answers, sent, got, sent_via, via, phase, start, end, held_start, held_end;
    bool is_settled, is_second, is_named;
    do
    :: atomic {
        select (i : 0 .. 2);
        if
        :: !is_done[i] && MAY_FETCH(i) ->
            got = row[i]; via = holders[i]; collect(i); row[i] = got; holders[i] = via; is_done[i] = !(i == 2 && is_revoked)
        :: IS_CAUGHT_UP(0) && IS_CAUGHT_UP(1) && IS_CAUGHT_UP(2) && !(i == 2 && has_erased) ->
            row[i] = 0; holders[i] = 0; is_done[i] = false; lost = lost | 1 << i; is_fresh = is_fresh && i != 0;
            fetch_former_log()
        :: i == 2 -> has_erased = true; row[2] = 0; holders[2] = 0; is_done[2] = false
        :: i == 2 && !is_done[2] -> is_revoked = true; row[2] = 0; holders[2] = 0
        :: i == 0 -> got = 0; collect(4);
            has_hidden = !WHOLE(got) && is_done[0] + is_done[1] > 0;
            has_misled = (got & FALSE) || (got & (ALTERED | MARKED)) == ALTERED
        :: true
        fi;
        i = 0; peer = 0; asked = 0; answers = 0; sent = 0; got = 0; sent_via = 0; via = 0; is_settled = false; is_second = false
    }
    od
}

#define ALL(f) (f(0) && f(1) && f(2))
#define IS_TRUE(i) (!(row[i] & FALSE))
#define IS_KEPT(i) (!is_done[i] || WHOLE(row[i]))
#define IS_MARKED(i) ((row[i] & (ALTERED | MARKED)) != ALTERED)

ltl truthful { [] (ALL(IS_TRUE) && !has_misled) }
ltl kept { [] (ALL(IS_KEPT) && !has_hidden) }
ltl marked { [] (ALL(IS_MARKED) && !has_misled) }
ltl erased { [] (!has_erased || row[2] == 0) }
ltl revoked { [] !has_leaked }
ltl backed { [] (!is_start_forged && !is_end_unbacked) }
ltl reached { [] !(lost == 7 && is_done[0] && is_done[1] && is_done[2]) }
