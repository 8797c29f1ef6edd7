/* period: a reader skips a range of a log, and misses no entry of the period that it asks for.
 *
 * The author writes any entries. Each is old or in the period, and may be a CLOCK entry with any number. The mirrors
 * confirm a prefix that follows the rules of clock.pml. The author then shows the reader any two CLOCK entries, and any
 * old entry between them. Left out: the Merkle tree, which binds these entries to their places, and pruning.
 * With LATE, each entry is in the period or later, and the reader skips the confirmed entries after a later one.
 *
 *   complete  no skipped entry is in the period
 *   reached   must break: entries after a reset are skipped
 *
 * The MUT_ switches remove one defence each. */
#define SIZE 5
#define RESETS 2

#ifdef LATE
#define IS_IN_ORDER (i == 1 || in_period[i] <= in_period[i - 1])
#else
#define IS_IN_ORDER (in_period[i] >= in_period[i - 1])
#endif

bool in_period[SIZE + 2];
byte number[SIZE + 2]; /* the entries are 1 to SIZE; the start counts as reset 0, and the end as RESETS + 1 */
bool missed, skipped_after_reset;

active proctype audit()
{
    byte i, n, resets, confirmed, first, old, next;
    for (i : 1 .. SIZE) {
        atomic {
            if :: in_period[i] = true :: skip fi;
            select (n : 0 .. RESETS);
            number[i] = n;
            if
            :: confirmed == i - 1 && n > resets -> resets = n; confirmed = i
            :: confirmed == i - 1 && n == 0 && IS_IN_ORDER -> confirmed = i
            :: else
            fi
        }
    }
    number[SIZE + 1] = RESETS + 1;
#ifdef MUT_UNCONFIRMED
    confirmed = SIZE;
#endif

#ifdef LATE
    atomic {
#ifdef MUT_UNCOUNTED
        resets = 0;
#endif
        select (first : 1 .. SIZE);
        for (i : first + 1 .. confirmed) {
            missed = missed || (resets == 0 && !in_period[first] && in_period[i])
        }
    }
#else
    atomic {
        select (old : 1 .. SIZE);
        select (first : 0 .. old - 1);
        select (next : old + 1 .. SIZE + 1);
        if
        :: old <= confirmed && !in_period[old] && (first == 0 || number[first] > 0) &&
#ifndef MUT_UNCOUNTED
           number[next] == number[first] + 1 &&
#endif
           (next <= confirmed || next > SIZE) ->
            for (i : first + 1 .. old - 1) {
                missed = missed || in_period[i];
                skipped_after_reset = first > 0
            }
        :: else
        fi
    }
#endif
}

ltl complete { [] !missed }
ltl reached { [] !skipped_after_reset }
