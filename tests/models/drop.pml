/* drop: the root role drops a revoked workload's row and its revocation, and its key stays refused.
 *
 * Inventory 1 has the row, and status 1 revokes it. Inventory 2 has the dropped key, and the baseline lacks the revocation.
 * A node that has status 1 receives the later documents in any order, or is restored from any mixture of them. A thief of the
 * status key writes statuses, and the inventory role later tries to remove the key. A policy admits guests and any workload.
 * Left out: parts, expiry, and an inventory role that signs a second inventory 2 for that thief.
 *
 *   refused   the node never serves the key
 *   reached   must break: the node works without the row and the revocation
 *
 * The MUT_ switches remove one defence each. */
#ifdef MUT_NAMES_OLD
#define BASELINE_NAMES 1
#else
#define BASELINE_NAMES 2
#endif

mtype = { ROW, DROPPED, ABSENT };
mtype key = ROW;
byte inventory = 1, named = 1;
bool revokes = true, has_baseline;

active proctype node()
{
    do
    :: d_step { inventory == 1 -> inventory = 2;
#ifdef MUT_FORGETS_KEY
                key = ABSENT
#else
                key = DROPPED
#endif
       }
    :: has_baseline = true
    :: d_step { has_baseline && named <= BASELINE_NAMES -> revokes = false; named = BASELINE_NAMES }
    :: d_step { named < 2 -> named = 2 }
#ifdef MUT_KEY_LEAVES
    :: d_step { inventory == 2 -> inventory = 3; key = ABSENT }
#endif
    :: d_step { /* a restore signs inventory 1 and the status again */
#ifndef MUT_RESTORES_OLD
                revokes ->
#endif
                key = ROW; inventory = 4; named = 4 }
    od
}

#define WORKS (inventory >= named)
ltl refused { [] (WORKS -> (key == DROPPED || (key == ROW && revokes))) }
ltl reached { [] !(WORKS && key == DROPPED && !revokes) }
ltl rest { [] (WORKS -> (key == DROPPED || (key == ROW && revokes))) }
