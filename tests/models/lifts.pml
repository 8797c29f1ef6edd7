/* lifts: only a new lift by the root role drops a revocation that a node holds, and the root role can always make one.
 *
 * The root role has once signed a baseline, and its signatures stay valid. Later an honest key revokes a workload. The
 * status keys change twice, in any way. A thief has one of the three keys. While a root lists it, he signs statuses with any
 * version that name any root, a future one too, and he signs the old baseline again. Any of these may have expired. The node
 * may restart at any time, and then loads its baseline and its last status in the order of their versions.
 * In the end the root role removes the thief's key. It then signs a lift, or the signer signs an ordinary status.
 * Left out: several nodes, a node that receives a root late, and halts and withdrawals, which are kept like revocations.
 *
 *   kept      the node holds the revocation until the new lift
 *   undone    the node accepts the new lift
 *   carried   the node accepts the signer's status, even if no other node has its last one
 *   reached   must break: the lift replaces a status with the highest version that names a future root
 *
 * The MUT_ switches remove one defence each. */
#define THIEFS 1
#define OLD_VERSION 2
#define HIGHEST 5
#define ROOTS 4
#define FUTURE 9
#define MIN(a, b) (a < b -> a : b)

/* `lost_at` is the first root that does not list the key, or 0. */
typedef status { byte version; byte named; byte key; byte lost_at; bool revokes }

status last;
byte root = 1, keys = 3, old_key;
bool has_baseline = true, was_revoked, is_stuck, is_refused, has_undone_worst;

#define LAST_ROOT MIN(last.named, (last.lost_at != 0 -> last.lost_at - 1 : root))

#if defined(MUT_VERSION_ONLY)
#define IS_AFTER_LOSS(named_) false
#elif defined(MUT_NAMED_ROOT)
#define IS_AFTER_LOSS(named_) (last.lost_at != 0 && named_ > last.named)
#else
#define IS_AFTER_LOSS(named_) (last.lost_at != 0 && named_ >= last.lost_at)
#endif

/* Every root of this model changes the status role, so the numbering may start again at each. */
#ifdef MUT_ONE_NUMBERING
#define IS_NEWER(version_, named_) (IS_AFTER_LOSS(named_) || version_ > last.version)
#else
#define IS_NEWER(version_, named_) (IS_AFTER_LOSS(named_) || version_ > last.version && named_ >= LAST_ROOT)
#endif

#ifdef MUT_LOST_IS_MISSED
#define WAS_MISSED (last.lost_at != 0 || IS_NEWER(OLD_VERSION, 1))
#else
#define WAS_MISSED IS_NEWER(OLD_VERSION, 1)
#endif
#ifdef MUT_ANY_LIFT
#define LIFTS(version_, named_) (last.lost_at != 0 || version_ > last.version)
#else
#define LIFTS(version_, named_) IS_NEWER(version_, named_)
#endif
#ifdef MUT_ANY_RESTART
#define IS_AHEAD(version_, named_) (version_ > last.version || last.lost_at != 0)
#else
#define IS_AHEAD(version_, named_) (version_ > last.version || IS_AFTER_LOSS(named_))
#endif

#define FOLLOWS_BASELINE(version_) (has_baseline && OLD_VERSION < version_ && WAS_MISSED)
#define FOLLOWS_LAST(named_, revokes_) (named_ >= last.named && (revokes_ || !last.revokes))
#define ACCEPTS(version_, named_, revokes_) \
    (IS_AHEAD(version_, named_) && (FOLLOWS_BASELINE(version_) || FOLLOWS_LAST(named_, revokes_)))

inline take(version_, named_, key_, revokes_)
{
    last.version = version_;
    last.named = named_;
    last.key = key_;
    last.lost_at = 0;
    last.revokes = revokes_
}

inline change_keys(keys_)
{
    root++;
    keys = keys_;
    last.lost_at = (last.lost_at == 0 && !(keys & last.key) -> root : last.lost_at);
    has_baseline = has_baseline && (keys & old_key)
}

inline choose_honest_key()
{
    if
    :: keys & 2 -> key = 2
    :: keys & 4 -> key = 4
    fi
}

/* An honest key continues the numbering if the last status is still valid, and otherwise may start again. */
inline choose_version()
{
    if
    :: last.version < HIGHEST -> version = last.version + 1
    :: last.lost_at != 0 -> version = 1
    fi
}

inline sign_as_thief()
{
    select(version : 1 .. HIGHEST);
    select(named : 1 .. ROOTS + 1);
    named = (named > ROOTS -> FUTURE : named);
    if
    :: revokes = true
    :: revokes = false
    fi;
    if
    :: ACCEPTS(version, named, revokes) -> take(version, named, THIEFS, revokes)
#ifdef MUT_EXPIRED_IS_TRUSTED
    :: version > last.version -> take(version, named, THIEFS, revokes)
#endif
    :: else
    fi
}

inline finish()
{
    change_keys((last.key == 2 && last.version == HIGHEST -> 4 : 2));
    key = keys;
    if
    :: last.version == HIGHEST && last.lost_at == 0 -> change_keys(6 - key); key = keys
    :: else
    fi;
    choose_version();
    if
    :: is_stuck = !LIFTS(version, root);
       has_undone_worst = !is_stuck && last.version == HIGHEST && last.named == FUTURE
#ifdef MUT_MAJORITY_ONLY
    :: last.named <= root -> is_refused = !ACCEPTS(version, root, false)
#else
    :: last.named <= root -> is_refused = !ACCEPTS(version, root, last.revokes)
#endif
    fi
}

active proctype network()
{
    byte version, named, key;
    bool revokes;

    atomic {
        select(old_key : 1 .. 2);
        select(key : 1 .. 2);
        take(OLD_VERSION + 1, 1, key, false);
        key = 0
    }
end:
    do
    :: atomic {
           (keys & 6) && last.named <= root && (last.version < HIGHEST || last.lost_at != 0) ->
           choose_honest_key();
           choose_version();
           if
           :: ACCEPTS(version, root, true) -> take(version, root, key, true); was_revoked = true
           :: else
           fi;
           version = 0; key = 0
       }
    :: atomic { keys & THIEFS -> sign_as_thief(); version = 0; named = 0; revokes = false }
    :: d_step { (keys & THIEFS) && LIFTS(OLD_VERSION, 1) -> take(OLD_VERSION, 1, THIEFS, false) }
    :: atomic { root < ROOTS - 1 -> select(key : 1 .. 7); change_keys(key); key = 0 }
#ifdef MUT_RESTART_PREFERS_VALID
    :: d_step { has_baseline && last.lost_at != 0 -> take(OLD_VERSION, 1, old_key, false) }
#else
    :: d_step { has_baseline && IS_NEWER(OLD_VERSION, 1) -> take(OLD_VERSION, 1, old_key, false) }
#endif
    :: atomic { finish() }; break
    od
}

ltl kept { [] (!was_revoked || last.revokes) }
ltl undone { [] !is_stuck }
ltl carried { [] !is_refused }
ltl reached { [] !has_undone_worst }
ltl rest { [] ((!was_revoked || last.revokes) && !is_stuck && !is_refused) }
