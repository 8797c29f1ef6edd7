/* away: a node misses versions of the inventory and of the root, and then gets the newest ones together with the inventory's baseline.
 *
 * The inventory has one workload's name, which belongs to one device or to none. The root role signs the version that drops the device, and
 * may sign any other. The newest version that it has signed is the baseline. The root role's keys can be replaced, and nobody signs the
 * baseline again. A thief has the inventory key, and the keys of each root role that the node knows to be replaced.
 *
 *   serves     the node accepts the newest inventory, whatever it has missed
 *   own        the node never gives a name that has a device to the thief's device
 *   reached    must break: the node accepts a reused name and a new root role at once
 *
 * A root role that the node still takes for the current one can deceive it in any case, by signing another root.
 * Left out: expiry, revocations (drop.pml), and the order in which the documents arrive. */
#define NONE 0
#define FIRST 1
#define SECOND 2
#define THIEFS 3
#define STEPS 5

/* `signer` is the version of the root whose root role has signed it, or 0. */
typedef inventory { byte version; byte device; byte signer }

inventory newest, baseline, held;
byte root = 1, held_root = 1, steps;
bool is_stuck, is_deceived, has_missed_both;

#ifdef MUT_NO_GAP
#define AFTER_GAP(version_, from_version) false
#else
#define AFTER_GAP(version_, from_version) (version_ > from_version + 1)
#endif
#ifdef MUT_NEWEST_ROOT
#define COUNTS(signer_) (signer_ >= root)
#elif defined(MUT_ANY_ROOT)
#define COUNTS(signer_) (signer_ >= 1)
#else
#define COUNTS(signer_) (signer_ >= held_root)
#endif
#ifdef MUT_GAP_UNSIGNED
#define MAY_CROSS(signer_) true
#else
#define MAY_CROSS(signer_) COUNTS(signer_)
#endif
#define FOLLOWS(version_, device_, signer_) \
    (held.device == NONE || held.device == device_ || (device_ == NONE && COUNTS(signer_)) || \
     (device_ != NONE && AFTER_GAP(version_, held.version) && MAY_CROSS(signer_)))

inline copy(to, from)
{
    to.version = from.version;
    to.device = from.device;
    to.signer = from.signer
}

inline publish(device_, signer_)
{
    steps++;
    newest.version++;
    newest.device = device_;
    newest.signer = signer_;
    if
    :: newest.signer != 0 -> copy(baseline, newest)
    :: else
    fi
}

inline offer(d)
{
    if
    :: d.version > held.version && FOLLOWS(d.version, d.device, d.signer) -> copy(held, d)
    :: else
    fi
}

inline replace_root_role()
{
    steps++;
    root++;
#ifdef MUT_DROPS_BASELINE
    baseline.version = 0
#endif
}

inline catch_up()
{
    has_missed_both = has_missed_both || (held.device == FIRST && newest.device == SECOND && held_root < root);
    offer(baseline);
    offer(newest);
    held_root = root;
    is_stuck = is_stuck || held.version < newest.version
}

active proctype network()
{
    d_step { newest.version = 1; newest.device = FIRST; copy(held, newest) }
end:
    do
    :: d_step { steps < STEPS -> publish(newest.device, 0) }
    :: d_step { steps < STEPS -> publish(newest.device, root) }
    :: d_step { steps < STEPS && newest.device == FIRST -> publish(NONE, root) }
    :: d_step { steps < STEPS && newest.device == NONE -> publish(SECOND, 0) }
    :: d_step { steps < STEPS && newest.device == NONE -> publish(SECOND, root) }
    :: d_step { steps < STEPS -> replace_root_role() }
    :: d_step { catch_up() }
    :: d_step { held.device != NONE && FOLLOWS((held.version + 2), THIEFS, (held_root - 1)) -> is_deceived = true }
    od
}

ltl serves { [] !is_stuck }
ltl own { [] !is_deceived }
ltl reached { [] !has_missed_both }
ltl rest { [] (!is_stuck && !is_deceived) }
