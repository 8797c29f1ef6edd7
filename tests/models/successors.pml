/* successors: who may take over a slot, over several repairs of two stages that are apart by operator.
 *
 * Each stage has one member: node 0 of operator A, and node 1 of operator B. The nodes 2 and 3 belong to operator C, and
 * node 4 to operator A. Operators consent to everything. The coordinator asks for anything and withholds any record, and the
 * successors help it. The roster's signers remove node 0 once it is replaced, and add up to LINES lines that name successors.
 * A token keeps every share that it has ever had.
 * Left out: quorums and consent (records.pml), nodes whose operator changes, and rosters that drop a line.
 *
 *   single    no node gets shares of both stages
 *   apart     no operator gets shares of both stages
 *   reached   must break: both slots are repaired, one by a successor without a line, and node 0 has left the roster
 *
 * With NO_LINES the roster has no lines, and the properties hold only if every record is PUBLISHED.
 * The MUT_ switches remove one rule each. */
#define LINES 3
#define HAS(set, i) ((set) >> (i) & 1)
#define OPERATOR(n) (n == 1 -> 2 : (n == 2 || n == 3 -> 12 : 17)) /* the set of that operator's nodes */

byte listed = 31;             /* the nodes of the roster */
byte revoked;                 /* by the status key; this is one node at most */
byte holder[2];               /* according to the published records */
byte recorded[2], shares[2];  /* the nodes that those records show, and those that really have a share */
byte count, stage[LINES], replaced[LINES], successor[LINES]; /* the roster's lines, in their order */

/* common/admission/successor.c */
#ifdef MUT_PRESENT_ONLY
#define KNOWN(s) (1 << holder[s])
#elif defined(MUT_NO_PAST_ROSTERS)
#define KNOWN(s) (recorded[s] & listed)
#else
#define KNOWN(s) recorded[s]
#endif
#define IS_ELIGIBLE(s, n) (!HAS(recorded[1 - (s)], n) && (KNOWN(1 - (s)) & OPERATOR(n)) == 0)
#define NAMES(i) (i < count && stage[i] == s && replaced[i] == holder[s] && successor[i] == n)
#ifdef MUT_NO_RESERVATION
#define COUNTS(i) false
#elif defined(MUT_LINE_ENDS_WITH_REPAIR)
#define COUNTS(i) (replaced[i] == holder[stage[i]])
#elif defined(MUT_LINE_ENDS_WITH_REVOCATION)
#define COUNTS(i) (!HAS(revoked, successor[i]))
#else
#define COUNTS(i) true
#endif
#define BLOCKS(i) (i < count && stage[i] != s && COUNTS(i) && IS_ELIGIBLE(1 - s, successor[i]) && HAS(OPERATOR(n), successor[i]))
#if defined(NO_LINES) || defined(MUT_NO_LINE_NEEDED)
#define NEEDS_NO_LINE true
#else
#define NEEDS_NO_LINE HAS(OPERATOR(holder[s]), n)
#endif
#define IS_ALLOWED (NAMES(0) || !BLOCKS(0) && (NAMES(1) || !BLOCKS(1) && (NAMES(2) || !BLOCKS(2) && NEEDS_NO_LINE)))

active proctype network()
{
    byte s, n;
    atomic { holder[1] = 1; recorded[0] = 1; recorded[1] = 2; shares[0] = 1; shares[1] = 2 }
end:
    do
    :: holder[0] != 0 -> listed = 30
#ifdef MUT_LINE_ENDS_WITH_REVOCATION /* otherwise a revocation only prevents repairs */
    :: revoked = 4
#endif
    :: atomic {
        if :: s = 0 :: s = 1 fi;
        if :: n = 2 :: n = 3 :: n = 4 fi;
        if
#ifndef NO_LINES
        :: count < LINES && n != holder[s] -> stage[count] = s; replaced[count] = holder[s]; successor[count] = n; count++
#endif
        :: n != holder[s] && !HAS(revoked, n) && IS_ELIGIBLE(s, n) && IS_ALLOWED ->
           shares[s] = shares[s] | 1 << n;
           if
           :: recorded[s] = recorded[s] | 1 << n; holder[s] = n
#ifndef PUBLISHED
           :: skip
#endif
           fi
        :: else
        fi;
        s = 0; n = 0
    }
    od
}

#define SHARED_BY(nodes) ((shares[0] & nodes) != 0 && (shares[1] & nodes) != 0)
#define SINGLE ((shares[0] & shares[1]) == 0)
#define APART (!SHARED_BY(17) && !SHARED_BY(2) && !SHARED_BY(12))

ltl single { [] SINGLE }
ltl apart { [] APART }
ltl rest { [] (SINGLE && APART) }
ltl reached { [] !(holder[0] == 4 && holder[1] == 2 && count <= 1 && !HAS(listed, 0)) }
