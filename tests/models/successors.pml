/* successors: who may take over a slot, over several repairs of two stages that are apart by operator.
 *
 * Each stage has one member: node 0 of operator A, and node 1 of operator B. The nodes 2 and 3 belong to operator C, and
 * node 4 to operator A. Operators consent to everything, and the coordinator asks for anything. The roster's signers remove
 * any node that holds no slot, bring it back, and name successors. A token keeps every share that it has ever had.
 * Left out: quorums and consent (records.pml), revocation, and nodes whose operator changes.
 *
 *   single    no node gets shares of both stages
 *   apart     no operator gets shares of both stages
 *   reserved  a node that the roster names as a successor gets no other slot while it could take that one
 *   reached   must break: both slots are repaired, after a former holder has left the roster
 *
 * With WITHHELD the coordinator hides records, and the successors help it. The two stages have no member in common, so
 * `single` and `apart` then hold only if the roster names every successor (NAMED). The MUT_ switches remove one rule each. */
#define NONE 5
#define HAS(set, i) ((set) >> (i) & 1)
#define OPERATOR(n) (n == 1 -> 2 : (n == 2 || n == 3 -> 12 : 17)) /* the set of that operator's nodes */

byte listed = 31;             /* the nodes of the roster */
byte holder[2];               /* according to the published records */
byte recorded[2], shares[2];  /* the nodes that those records show, and those that really have a share */
byte named[2], first = NONE;  /* the roster's successor for each holder, and the stage that was named first */
bool used_up;

/* common/admission/successor.c */
#ifdef MUT_PRESENT_ONLY
#define KNOWN(s) (1 << holder[s])
#elif defined(MUT_NO_PAST_ROSTERS)
#define KNOWN(s) (recorded[s] & listed)
#else
#define KNOWN(s) recorded[s]
#endif
#define IS_ELIGIBLE(s, n) (HAS(listed, n) && n != holder[s] && !HAS(recorded[1 - (s)], n) && (KNOWN(1 - (s)) & OPERATOR(n)) == 0)
#define IS_NAMED(s) (named[s] != NONE && IS_ELIGIBLE(s, named[s]))
#define YIELDS(s, n) (IS_NAMED(1 - s) && (named[s] != n || first != s))

active proctype network()
{
    byte s, n;
    atomic {
        holder[1] = 1; recorded[0] = 1; recorded[1] = 2; shares[0] = 1; shares[1] = 2; named[0] = NONE; named[1] = NONE
    }
end:
    do
    :: atomic {
        if :: s = 0 :: s = 1 fi;
        if :: n = 0 :: n = 1 :: n = 2 :: n = 3 :: n = 4 fi;
        if
        :: n != holder[0] && n != holder[1] && n != named[0] && n != named[1] -> listed = listed & ~(1 << n)
        :: !HAS(listed, n) && s == 0 -> listed = listed | 1 << n
        :: named[s] == NONE && HAS(listed, n) && n != holder[s] -> named[s] = n; first = (first == NONE -> s : first)
        :: (IS_ELIGIBLE(s, n)
#ifndef MUT_NO_RESERVATION
           && !(YIELDS(s, n) && HAS(OPERATOR(n), named[1 - s]))
#endif
#ifdef NAMED
           && named[s] == n
#endif
           ) -> shares[s] = shares[s] | 1 << n;
           used_up = used_up || (named[1 - s] == n && named[s] != n && IS_NAMED(1 - s));
           if
           :: recorded[s] = recorded[s] | 1 << n; holder[s] = n; named[s] = NONE;
              first = (named[1 - s] != NONE -> 1 - s : NONE)
#ifdef WITHHELD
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
ltl reserved { [] !used_up }
ltl rest { [] (SINGLE && APART && !used_up) }
ltl reached { [] !(holder[0] == 4 && holder[1] == 2 && !HAS(listed, 0)) }
