/* tpm_list: a hostile node cannot bring a removed key back into the TPM list, or give tokend a forked root.
 *
 * In any order, the administrators remove a workload's key, and root 2 replaces them and the status key. The node is always
 * hostile. It hands over any status that was ever signed, a status by a thief of the status key, and whatever the former
 * administrators sign under root 1 or under a fork of it. The root role has signed every genuine status that has the key.
 * tokend may crash during a handover, and its file may be damaged. The operator refreshes documents/, resets the list, and
 * starts a new one after damage or a restore. After the takeover of all nodes, the attacker also chooses what a refresh receives.
 * Left out: the inventory and policies, which the status names, and a lift by the present root role (lifts.pml).
 *
 *   removed    once tokend has seen the removal, the key is never listed again, unless the former administrators' signature
 *              reaches the host before root 2 does
 *   unforked   tokend never has the fork once it has had root 2, or was reset with a refresh from honest nodes
 *   reached    must break: a reset replaces a fork, and the list then lacks the key
 *
 * Both properties need two assumptions, which are limits of the design. Each VAR_ switch removes one.
 *   VAR_ANY_START    For a new list, documents/ has the newest root and the removal. It lacks all that is newer. If no key
 *                    is stolen (NO_THIEF), it is enough that every status from before the removal has expired.
 *   VAR_ANY_RESET    If the operator resets after the takeover, documents/ has the newest root. Otherwise the refresh
 *                    can bring the fork, and tokend cannot tell which of two branches is genuine.
 *
 * The MUT_ switches remove one defence each. */
#define FORK 3
#define HIGHEST 4

/* A root and the status under it. `root` is 0 if there is none. */
typedef documents { byte root; byte version; bool removes; bool is_by_root_role }

documents host, stored, made, offer;
byte newest_root = 1, newest = 1, removed_at, replaced_at;
bool is_listed, is_damaged, is_running, is_taken_over, has_expired;
bool offer_is_genuine, offer_is_former, made_is_genuine, made_is_former;
bool has_seen_removal, has_seen_root, has_left_fork;

#ifdef MUT_ANY_ROOT
#define IS_NEXT_ROOT(held, d) (d.root != held.root && d.root > 1)
#else
#define IS_NEXT_ROOT(held, d) (held.root == 1 && d.root > 1)
#endif
#ifdef MUT_ROLLBACK
#define IS_NEWER(held, d) (d.root == held.root || IS_NEXT_ROOT(held, d))
#else
#define IS_NEWER(held, d) (d.root == held.root && d.version > held.version || IS_NEXT_ROOT(held, d))
#endif
#ifdef MUT_ANY_LIFT
#define KEEPS_REMOVAL(held, d) true
#else
#define KEEPS_REMOVAL(held, d) (d.removes || !held.removes || d.is_by_root_role)
#endif
#define IS_SAME(held, d) (d.root == held.root && d.version == held.version && d.removes == held.removes)
#define ACCEPTS(held, d) (IS_SAME(held, d) || IS_NEWER(held, d) && KEEPS_REMOVAL(held, d))

#ifdef MUT_EXPIRED
#define OFFER_IS_VALID true
#else
#define OFFER_IS_VALID (!has_expired || !offer_is_genuine || offer.removes)
#endif

#ifdef MUT_NO_LOCK
#define HOST_MAY_WRITE true
#else
#define HOST_MAY_WRITE (!is_running)
#endif

#if defined(VAR_ANY_START)
#define MAY_START true
#elif defined(NO_THIEF)
#define MAY_START (host.root == newest_root && (host.removes || removed_at == 0 || has_expired))
#else
#define MAY_START (host.root == newest_root && (host.removes || removed_at == 0))
#endif
#ifdef VAR_ANY_RESET
#define MAY_RESET true
#else
#define MAY_RESET (!is_taken_over || host.root == newest_root)
#endif

inline set(d, root_, version_, removes_, is_by_root_role_)
{
    d.root = root_;
    d.version = version_;
    d.removes = removes_;
    d.is_by_root_role = is_by_root_role_
}

#define copy(to, from) set(to, from.root, from.version, from.removes, from.is_by_root_role)
#define clear(d) set(d, 0, 0, false, false)
#define REMOVES(version_) (removed_at != 0 && version_ >= removed_at)
#define set_genuine(d, version_) \
    set(d, (replaced_at != 0 && version_ >= replaced_at -> 2 : 1), version_, REMOVES(version_), !REMOVES(version_))

inline choose_offer()
{
    select(number : 1 .. HIGHEST);
    if
    :: number <= newest -> set_genuine(offer, number); offer_is_genuine = true
#ifndef NO_THIEF
    :: set(offer, newest_root, number, false, false)
    :: replaced_at != 0 -> set(offer, 1, number, false, true); offer_is_former = true
    :: replaced_at != 0 -> set(offer, FORK, number, false, true); offer_is_former = true
#else
    :: else
#endif
    fi;
    number = 0
}

inline forget_offer()
{
    clear(offer);
    offer_is_genuine = false;
    offer_is_former = false
}

inline end_handover()
{
    clear(made);
    is_running = false;
    made_is_genuine = false;
    made_is_former = false
}

/* The list's program reads the state and the offer. Its result is renamed into place in a later step. */
inline begin_handover()
{
    if
    :: stored.root != 0 && !is_damaged -> copy(made, stored)
    :: else ->
#if defined(MUT_FIRST_USE)
       copy(made, offer)
#elif defined(MUT_FIRST_ROOT)
       set(made, 1, 0, false, false)
#elif defined(MUT_ROOT_ONLY)
       set(made, host.root, 0, false, false)
#else
       copy(made, host)
#endif
    fi;
    if
    :: offer.root != 0 && ACCEPTS(made, offer) && OFFER_IS_VALID ->
       copy(made, offer);
       is_running = true;
       made_is_genuine = offer_is_genuine;
       made_is_former = offer_is_former
    :: else -> end_handover()
    fi
}

inline note_what_was_seen(d, is_genuine, is_former)
{
    has_seen_root = has_seen_root || d.root == 2;
    has_seen_removal = (has_seen_removal || is_genuine && d.removes) && (has_seen_root || !is_former)
}

inline rename_into_place()
{
    copy(stored, made);
    is_listed = !made.removes;
    is_damaged = false;
    note_what_was_seen(made, made_is_genuine, made_is_former)
}

inline refresh()
{
    if
    :: !is_taken_over -> set_genuine(host, newest)
    :: else ->
       choose_offer();
       if
       :: offer.root != 0 && ACCEPTS(host, offer) && OFFER_IS_VALID ->
          copy(host, offer);
          has_seen_removal = has_seen_removal && (has_seen_root || !offer_is_former)
       :: else
       fi;
       forget_offer()
    fi
}

/* The old status is a floor if a root of documents/ verifies it. */
#if defined(MUT_NO_FLOORS)
#define HAS_FLOOR false
#elif defined(MUT_KEEPS_ROOTS)
#define HAS_FLOOR (stored.root != 0)
#else
#define HAS_FLOOR (stored.root == 1 || stored.root == host.root)
#endif

inline reset()
{
    has_left_fork = stored.root == FORK && host.root == 2;
    if
    :: !HAS_FLOOR || ACCEPTS(stored, host) -> copy(stored, host); is_listed = !host.removes
    :: else
    fi;
    has_seen_root = has_seen_root || stored.root == 2 || !is_taken_over && replaced_at != 0
}

active proctype host_and_network()
{
    byte number;

    set_genuine(host, 1);
end:
    do
    :: d_step { !is_taken_over && removed_at == 0 -> newest++; removed_at = newest }
    :: d_step { !is_taken_over && replaced_at == 0 -> newest++; replaced_at = newest; newest_root = 2 }
    :: d_step { removed_at != 0 -> has_expired = true }
    :: is_taken_over = true
    :: is_damaged = stored.root != 0
#ifdef MUT_DAMAGED_IS_ABSENT
    :: atomic { !is_running -> choose_offer(); begin_handover(); forget_offer() }
#else
    :: atomic { !is_running && !is_damaged -> choose_offer(); begin_handover(); forget_offer() }
#endif
    :: d_step { is_running -> rename_into_place(); end_handover() }
    :: d_step { /* a crash */
           is_running ->
#ifdef MUT_TWO_FILES
           is_listed = !made.removes;
           note_what_was_seen(made, made_is_genuine, made_is_former);
#endif
           end_handover()
       }
#ifdef MUT_INCOMPLETE
    :: d_step { !is_running && stored.root == 1 && replaced_at != 0 -> set(stored, 2, 0, false, false) }
#endif
#ifdef MUT_TWO_AT_ONCE
    :: d_step { is_running && stored.root == newest_root -> set_genuine(stored, newest); is_listed = !stored.removes;
                note_what_was_seen(stored, true, false) }
#endif
    :: atomic { refresh() }
    :: d_step { HOST_MAY_WRITE && MAY_START -> clear(stored); is_listed = false; is_damaged = false;
                has_seen_root = has_seen_root || host.root == 2 }
    :: atomic {
           HOST_MAY_WRITE && MAY_RESET && !is_damaged ->
#ifndef MUT_NO_REFRESH
           refresh();
#endif
           if
           :: host.removes || !has_expired -> reset()
           :: else
           fi
       }
    od
}

#define REMOVED (!has_seen_removal || !is_listed)
#define UNFORKED (!has_seen_root || stored.root != FORK)
ltl removed { [] REMOVED }
ltl unforked { [] UNFORKED }
ltl reached { [] !(has_left_fork && has_seen_removal && stored.root == 2 && !is_listed) }
ltl rest { [] (REMOVED && UNFORKED) }
