/* set_aside: a version that is set aside survives the replacement of its members, and a leaver gains no honest witness for a later one.
 *
 * Frank has left his team, and operates node 2. The nodes 0 to 2 have set aside GENUINE, whose stage has 0 and 1 as its members. Nodes 3 and
 * 4 are new, and have nothing. Frank has signed FORGED since his removal, with himself and node 0 as members, and with a `need` of 1 if
 * SINGLE is defined. The coordinator may carry either envelope to any node, and all operators consent. records.pml covers the records.
 * With IMPORT, honest operators also back up and import. A backup has what its own node stores, and what two nodes store.
 *
 *   agreed    an honest member agrees only to the repair of an envelope that it stores
 *   confined  no honest node stores FORGED. With SINGLE that breaks, but only at a node that has accepted a share of it:
 *   accepted  a node that lacked an envelope stores it only with a record that has its own proof. SINGLE with IMPORT breaks that,
 *             because Frank's successor is a second witness. FORGED then stays set aside everywhere, until an owner adopts it
 *   reached   must break: both members of GENUINE are replaced, and both successors store it */
#define GENUINE 0
#define FORGED 1
#define HAS(set, i) ((set) >> (i) & 1)
#define HONEST 27 /* all but node 2 */
#ifdef SINGLE
#define NEED(e) (e == FORGED -> 1 : 2)
#else
#define NEED(e) 2
#endif

byte stores[2] = {7, 4};
byte holders[2] = {3, 5};
byte has_accepted[2];
bool agrees_blindly;

#ifdef MUT_CARRIED
#define AGREES(e, n) HAS(holders[e], n)
#else
#define AGREES(e, n) (HAS(holders[e], n) && HAS(stores[e], n))
#endif
#define AGREEING(e) (AGREES(e, 0) + AGREES(e, 1) + AGREES(e, 2) + AGREES(e, 3) + AGREES(e, 4))

inline replace(e, old, new)
{
    AGREES(e, old) && AGREEING(e) >= NEED(e) && !HAS(holders[e] | has_accepted[e], new) ->
    agrees_blindly = agrees_blindly || !HAS(stores[e], old);
    holders[e] = holders[e] & ~(1 << old) | 1 << new;
    has_accepted[e] = has_accepted[e] | 1 << new
}

inline keep(e, n)
{
#ifdef MUT_LISTED
    HAS(holders[e], n) -> /* as the envelope's signer says */
#else
    HAS(has_accepted[e], n) ->
#endif
    stores[e] = stores[e] | 1 << n
}

#ifdef MUT_ONE_WITNESS
#define WITNESSES 1
#else
#define WITNESSES 2
#endif
#define STORING(e) (HAS(stores[e], 0) + HAS(stores[e], 1) + HAS(stores[e], 2) + HAS(stores[e], 3) + HAS(stores[e], 4))

inline import(e, n)
{
#ifdef MUT_REMOTE_IMPORT
    HAS(stores[e], 2) -> /* Frank sends it over the network */
#else
    (stores[e] & HONEST) != 0 || STORING(e) >= WITNESSES ->
#endif
    stores[e] = stores[e] | 1 << n
}

active [2] proctype coordinator()
{
end:
    do
    :: d_step { replace(_pid, 0, 3) }
    :: d_step { replace(_pid, 1, 4) }
    :: d_step { replace(_pid, 2, 4) }
    :: d_step { keep(_pid, 0) }
    :: d_step { keep(_pid, 3) }
    :: d_step { keep(_pid, 4) }
#ifdef IMPORT
    :: d_step { import(_pid, 0) }
    :: d_step { import(_pid, 3) }
#endif
    od
}

ltl agreed { [] !agrees_blindly }
ltl confined { [] ((stores[FORGED] & HONEST) == 0) }
ltl accepted { [] ((stores[FORGED] & HONEST & ~has_accepted[FORGED]) == 0) }
ltl rest { [] (!agrees_blindly && (stores[FORGED] & HONEST & ~has_accepted[FORGED]) == 0) }
ltl reached { [] !(holders[GENUINE] == 24 && (stores[GENUINE] & 24) == 24) }
