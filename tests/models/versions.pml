/* versions: two commands of an owner work on one secret at the same time, while reseals are published late.
 *
 * The secret has the values 1 and 2, and may have a record with the number 3 that removes both or makes 1 current. The
 * two commands get the numbers 4 and 6. Each is a put, a conditional put, rm, restore, rollback or withdraw. It reserves
 * its number at a majority of three nodes, reads a majority, signs an envelope or a record, and publishes it. Any message
 * may be lost, and a command may stop at any moment. Whatever was signed may turn up at any later read, because nodes
 * copy from each other and anybody can replay it. So may a reseal, with the number 5 or 7, of any earlier value.
 *
 * At the end a workload reads a majority. It must get what the commands would have left if they had run one after the
 * other. An acknowledged command is part of that order, and one that failed may be. A command that had ended before the
 * other began comes first. A reseal and a withdrawal of older versions leave the current value as it is.
 *
 *   kept     the workload finds a value, unless such an order removes it
 *   newest   the value that it finds, or that restore would bring back, is that of such an order
 *   removed  it finds no value if every such order removes it
 *   reached  must break: both commands are acknowledged
 *
 * Findings, each of which is a MUT_ switch: every writer of a record needs a fence, and not only the conditional put. The
 * read must come from the nodes that granted the fence. A rollback must keep its own number when later records copy it.
 * A withdrawal may name a reseal whose number is above that of a put in progress, so it must fence values too, and name
 * the current value in case that put turns up.
 * Left out: nodes that lie or lose their disks, the policy role, and retries, which count as new commands.
 *
 * With DELETION, the file has a second model instead, which is described at its end. */
#ifndef DELETION
#define NODES 3
#define COUNT(set) ((set & 1) + (set >> 1 & 1) + (set >> 2 & 1))
#define HAS(set, i) ((set) >> (i) & 1)
#define NUMBER(command) (4 + 2 * (command))
#define FIRST_VALUES (1 << 1 | 1 << 2)
#define HIGHEST(set) (HAS(set, 6) -> 6 : (HAS(set, 4) -> 4 : 2))

mtype = { PUT, PUT_IF, RM, RESTORE, ROLLBACK, WITHDRAW };

typedef record {
    byte removed_below, withdrawn_below;
    byte current, as_of /* the value of a rollback, and its number */
};
record records[7]; /* by their numbers; 0 is the empty one */

byte reserved[NODES], record_fence[NODES], value_fence[NODES], values[NODES], held[NODES];
byte first_record, signed_values, signed_records;
byte needed_values, needed_reseal; /* what a withdrawal has seen at a majority; the reseal is its origin, with number 5 */
mtype kind[2];
bool is_signed[2], is_acknowledged[2], has_ended[2], is_in_sequence;
bool lost, replaced, brought_back;

#define IS_VALUE(c) (kind[c] == PUT || kind[c] == PUT_IF)
#define FIRST_CURRENT (records[first_record].as_of > 0 -> 1 : 2)

/* What a reader has seen, and what it concludes. These are used only within one atomic step. */
byte reseal, origin, cur, is_open;
hidden byte spec_cur, spec_removed, is_legal, order, step, who, may_open, may_close;
#define FORGET reseal = 0; origin = 0; cur = 0; is_open = 0; seen = 0; number = 0

/* Adds what may turn up, and decides as common/documents/secret_state.c does. */
inline conclude(seen, number, is_last)
{
    if
    :: HAS(signed_values, 4) -> seen = seen | 1 << 4
    :: true
    fi;
    if
    :: HAS(signed_values, 6) -> seen = seen | 1 << 6
    :: true
    fi;
    if
    :: HAS(signed_records, 4) && number < 4 -> number = 4
    :: HAS(signed_records, 6) -> number = 6
#ifdef MUT_REPLAY
    :: number = first_record
#endif
    :: true
    fi;
    if
    :: needed_reseal > 0 -> reseal = 5; origin = needed_reseal
    :: else ->
        if
        :: reseal = 0; origin = 2
        :: is_last || _pid == 1 ->
            if
            :: reseal = 5
            :: is_last -> reseal = 7
            fi;
            if
            :: origin = 1
            :: origin = 2
            :: HAS(signed_values, 4) -> origin = 4
            fi
        fi
    fi;
    cur = (origin > HIGHEST(seen) -> origin : HIGHEST(seen));
    cur = (records[number].as_of > cur -> records[number].current : cur);
#ifdef MUT_NO_ORIGIN
    cur = (reseal > HIGHEST(seen) && reseal > records[number].as_of -> origin : cur);
#endif
#ifdef MUT_REMOVES_GENERATIONS
    is_open = (cur == origin && reseal > 0 -> reseal : cur) >= records[number].removed_below;
#else
    is_open = cur >= records[number].removed_below;
#endif
    is_open = is_open && (cur == origin && reseal > 0 -> reseal : cur) >= records[number].withdrawn_below
}

/* The commands go through the nodes in opposite orders, and may skip any. */
#define LATER(i) (_pid == 0 -> asked < 1 << i : !(asked & ((2 << i) - 1)))
inline pick(is_wanted, among)
{
    if
    :: is_wanted && LATER(0) && HAS(among, 0) -> n = 0
    :: is_wanted && LATER(1) && HAS(among, 1) -> n = 1
    :: is_wanted && LATER(2) && HAS(among, 2) -> n = 2
    fi;
    asked = asked | 1 << n
}

#define OWN NUMBER(_pid)
#ifdef MUT_NO_RECORD_FENCE
#define FENCES_RECORDS (kind[_pid] == PUT_IF)
#else
#define FENCES_RECORDS (kind[_pid] != PUT)
#endif
#if defined(MUT_NO_VALUE_FENCE)
#define FENCES_VALUES (kind[_pid] == WITHDRAW)
#elif defined(MUT_WITHDRAW_UNFENCED)
#define FENCES_VALUES (kind[_pid] == PUT_IF)
#else
#define FENCES_VALUES (kind[_pid] == PUT_IF || kind[_pid] == WITHDRAW)
#endif
#ifdef MUT_ANY_MAJORITY
#define READABLE 7
#else
#define READABLE granted
#endif

inline sign_record()
{
    records[OWN].removed_below = records[number].removed_below;
    records[OWN].withdrawn_below = records[number].withdrawn_below;
    records[OWN].current = records[number].current;
#ifdef MUT_NO_AS_OF
    records[OWN].as_of = (records[number].as_of > HIGHEST(seen) -> OWN : 0);
#else
    records[OWN].as_of = records[number].as_of;
#endif
    signed_records = signed_records | 1 << OWN
}

/* A command whose condition is false signs nothing. */
inline decide()
{
    conclude(seen, number, false);
    is_signed[_pid] = true;
    if
    :: kind[_pid] == PUT || (kind[_pid] == PUT_IF && is_open && cur == FIRST_CURRENT) ->
        signed_values = signed_values | 1 << OWN
    :: kind[_pid] == RM ->
        sign_record();
#ifdef MUT_REMOVES_SEEN
        records[OWN].removed_below = HIGHEST(seen) + 1
#else
        records[OWN].removed_below = OWN
#endif
    :: kind[_pid] == RESTORE -> sign_record(); records[OWN].removed_below = 0
    :: kind[_pid] == ROLLBACK && records[number].removed_below <= 1 && records[number].withdrawn_below <= 1 ->
        sign_record(); records[OWN].current = 1; records[OWN].as_of = OWN
    :: kind[_pid] == WITHDRAW && is_open -> /* everything below the current version */
        sign_record();
#ifndef MUT_WITHDRAW_NAMES_NONE
        records[OWN].current = cur; records[OWN].as_of = OWN;
#endif
        needed_reseal = (cur == origin && reseal > 0 -> origin : 0);
        needed_values = needed_values | 1 << cur;
        records[OWN].withdrawn_below = (needed_reseal > 0 -> reseal : cur)
    :: else -> is_signed[_pid] = false
    fi
}

active [2] proctype command()
{
    byte n, asked, granted, seen, number;
    atomic {
        values[0] != 0 ->
        if
        :: kind[_pid] = PUT
        :: kind[_pid] = PUT_IF
        :: kind[_pid] = RM
        :: kind[_pid] = RESTORE
        :: kind[_pid] = ROLLBACK
        :: kind[_pid] = WITHDRAW
        fi;
        is_in_sequence = is_in_sequence || (_pid == 1 && has_ended[0])
    }
    /* A command that stops before it signs has no effect but a fence, which acts like a lost message. It just blocks. */
    do
    :: atomic {
        pick(COUNT(granted) < 2, (OWN > reserved[0]) | (OWN > reserved[1]) << 1 | (OWN > reserved[2]) << 2);
        reserved[n] = OWN;
        record_fence[n] = (FENCES_RECORDS -> OWN : record_fence[n]);
        value_fence[n] = (FENCES_VALUES -> OWN : value_fence[n]);
        granted = granted | 1 << n;
        n = 0
    }
    :: atomic { COUNT(granted) == 2 -> asked = 0; break }
    od;
    do
    :: atomic {
        pick(kind[_pid] != PUT && COUNT(asked) < 2, READABLE);
        seen = seen | values[n];
        number = (held[n] > number -> held[n] : number);
        n = 0
    }
    :: atomic { kind[_pid] == PUT || COUNT(asked) == 2 -> decide(); asked = 0; granted = 0; FORGET; break }
    od;
    do
    :: atomic {
        pick(is_signed[_pid] && COUNT(granted) < 2, 7);
        if
        :: IS_VALUE(_pid) && OWN >= value_fence[n] -> values[n] = values[n] | 1 << OWN; granted = granted | 1 << n
        :: !IS_VALUE(_pid) && OWN >= record_fence[n] && OWN > held[n] -> held[n] = OWN; granted = granted | 1 << n
        :: else
        fi;
        n = 0
    }
    :: atomic { is_acknowledged[_pid] = COUNT(granted) == 2; has_ended[_pid] = true; asked = 0; granted = 0; break }
    od
}

/* Runs the commands one after the other. Bits 0 and 1 of `order` say which take part, and bit 2 that 1 comes first. */
inline run_in_order()
{
    spec_cur = FIRST_CURRENT;
    spec_removed = (records[first_record].removed_below > 0 -> FIRST_VALUES : 0);
    is_legal = !(HAS(order, 2) && is_in_sequence);
    for (step : 0 .. 1) {
        who = step ^ HAS(order, 2);
        is_legal = is_legal && (HAS(order, who) -> is_signed[who] : !is_acknowledged[who]);
        if
        :: !HAS(order, who)
        :: else ->
            if
            :: kind[who] == PUT_IF -> is_legal = is_legal && spec_cur == FIRST_CURRENT && !HAS(spec_removed, spec_cur)
            :: kind[who] == RM -> spec_removed = FIRST_VALUES | 1 << spec_cur
            :: kind[who] == RESTORE -> spec_removed = 0
            :: kind[who] == ROLLBACK -> is_legal = is_legal && !HAS(spec_removed, 1); spec_cur = 1
            :: else
            fi;
            spec_cur = (IS_VALUE(who) -> NUMBER(who) : spec_cur)
        fi
    }
}

active proctype workload()
{
    byte seen, number, n;
    atomic {
        if
        :: first_record = 0
        :: first_record = 3; records[3].removed_below = 3
        :: first_record = 3; records[3].current = 1; records[3].as_of = 3
        fi;
        for (n : 0 .. NODES - 1) { values[n] = FIRST_VALUES; held[n] = first_record }
        n = 0
    }
    atomic {
        has_ended[0] && has_ended[1] ->
        select (n : 0 .. 2); /* the node that does not answer */
        seen = values[(n + 1) % NODES] | values[(n + 2) % NODES] | needed_values;
        number = (held[(n + 1) % NODES] > held[(n + 2) % NODES] -> held[(n + 1) % NODES] : held[(n + 2) % NODES]);
        conclude(seen, number, true);
        d_step {
            may_open = false; may_close = false;
            for (order : 0 .. 7) {
                run_in_order();
                may_open = may_open || (is_legal && spec_cur == cur && !HAS(spec_removed, cur));
                may_close = may_close || (is_legal && spec_cur == cur && HAS(spec_removed, cur))
            }
            replaced = !may_open && !may_close;
            lost = !is_open && may_open && !may_close;
            brought_back = is_open && may_close && !may_open;
            FORGET; n = 0
        }
    }
}

ltl kept { [] !lost }
ltl newest { [] !replaced }
ltl removed { [] !brought_back }
ltl rest { [] !(lost || replaced || brought_back) }
ltl reached { [] !(is_acknowledged[0] && is_acknowledged[1]) }

#else
/* Deletion and import: two nodes hold one version, and a backup has it too, with any of the records up to its time.
 *
 * The owner signs up to four records one after the other, which remove, restore or destroy the version. A node may get
 * them late or skip some. Each node deletes the closed version when its own recovery window has passed, and copies the
 * version from the other node. Its operator may import at any time.
 *
 *   removed   a node opens the version only if the newest record that it has ever had leaves it open
 *   gone      a node that has the destruction and has deleted the version never holds it again
 *   window    a node deletes a version that is not destroyed only a whole window after it was closed or imported there
 *   returns   an import is refused only if the version was destroyed
 *   settles   a node never copies a closed version that it has deleted
 *   reached   must break: both nodes had deleted the version, and it opens at the one that has imported nothing
 *
 * Left out: a record that reopens a destroyed version. `secret restore` signs none, because it finds no such version. */
#define RECORDS 4
#define IS_CLOSED(number) (kind[number] == REMOVE || kind[number] == DESTROY)

mtype = { PUT, REMOVE, RESTORE, DESTROY };

mtype kind[RECORDS + 1] = PUT;
byte newest, held[2], highest[2];                                /* numbers of records */
bool has_version[2] = true, was_deleted[2], was_destroyed[2];
bool is_due[2], has_waited[2]; /* the node's mark says that the window has passed; it really has */
bool was_lost, has_imported[2], came_back, deleted_early, refused, copied_back;

inline take_record(number)
{
    held[_pid] = number;
    highest[_pid] = (number > highest[_pid] -> number : highest[_pid]);
    was_destroyed[_pid] = was_destroyed[_pid] || kind[number] == DESTROY;
    is_due[_pid] = is_due[_pid] && IS_CLOSED(number);
    has_waited[_pid] = has_waited[_pid] && IS_CLOSED(number)
}

inline take_version()
{
    has_version[_pid] = true;
    has_waited[_pid] = false;
#ifndef MUT_OLD_WINDOW
    is_due[_pid] = false;
#endif
    came_back = came_back || was_destroyed[_pid]
}

#if defined(MUT_IMPORTS_DESTROYED)
#define IMPORT_REFUSES false
#elif defined(MUT_REFUSES_DELETED)
#define IMPORT_REFUSES (was_deleted[_pid] && IS_CLOSED(held[_pid]))
#else
#define IMPORT_REFUSES (was_destroyed[_pid] && IS_CLOSED(held[_pid]))
#endif
#ifdef MUT_IMPORTS_RECORD
#define IMPORT_REPLACES(number) true
#else
#define IMPORT_REPLACES(number) (number > held[_pid])
#endif
#ifdef MUT_COPIES_DELETED
#define COPY_REFUSES IMPORT_REFUSES
#else
#define COPY_REFUSES ((was_deleted[_pid] || was_destroyed[_pid]) && IS_CLOSED(held[_pid]))
#endif

active [2] proctype node()
{
    byte number;
end:
    do
    :: atomic { held[_pid] < newest -> select (number : held[_pid] + 1 .. newest); take_record(number); number = 0 }
    :: atomic { has_version[_pid] && IS_CLOSED(held[_pid]) -> is_due[_pid] = true; has_waited[_pid] = true }
    :: atomic {
        has_version[_pid] && IS_CLOSED(held[_pid]) && (is_due[_pid] || was_destroyed[_pid]) ->
        deleted_early = deleted_early || !(has_waited[_pid] || was_destroyed[_pid]);
        has_version[_pid] = false;
        was_deleted[_pid] = true;
        was_lost = was_lost || !has_version[1 - _pid]
    }
    :: atomic {
        !has_version[_pid] && has_version[1 - _pid] && !COPY_REFUSES ->
        copied_back = copied_back || IS_CLOSED(held[_pid]);
        take_version()
    }
    :: atomic { /* an import offers the backup's record first */
        !has_version[_pid] ->
        select (number : 0 .. newest);
        if
        :: IMPORT_REPLACES(number) -> take_record(number)
        :: else
        fi;
        number = 0;
        if
        :: IMPORT_REFUSES -> refused = refused || !was_destroyed[_pid]
        :: else -> has_imported[_pid] = true; take_version()
        fi
    }
    od
}

active proctype owner()
{
end:
    do
    :: atomic { newest < RECORDS && kind[newest] != DESTROY -> newest++; kind[newest] = REMOVE }
    :: atomic { newest < RECORDS && kind[newest] == REMOVE -> newest++; kind[newest] = RESTORE }
    :: atomic { newest < RECORDS && kind[newest] == REMOVE -> newest++; kind[newest] = DESTROY }
    od
}

#define OPENS(n) (has_version[n] && !IS_CLOSED(held[n]))
#define REOPENED ((OPENS(0) && IS_CLOSED(highest[0])) || (OPENS(1) && IS_CLOSED(highest[1])))

ltl removed { [] !REOPENED }
ltl gone { [] !came_back }
ltl window { [] !deleted_early }
ltl returns { [] !refused }
ltl settles { [] !copied_back }
ltl rest { [] !(REOPENED || came_back || deleted_early || refused || copied_back) }
ltl reached { [] !(was_lost && !has_imported[1] && OPENS(1)) }
#endif
