/* layouts: the guard judges one envelope of each layout, and still finds every version that a change would close.
 *
 * Envelopes 0 and 1 have a layout that closes, and envelope 2 has one that does not. Two honest nodes store any of them,
 * and list the first of each layout. The third node lists what it likes, and may remove repair records from what it
 * sends, so that a layout seems to stay open. The guard hears from any majority. Envelope 0 may be deleted between the
 * list and the download.
 * Left out: pages, and the reading of every version, which is assumed to find what an honest node of the majority has.
 *
 *   found     if an honest node that answered stores envelope 1, the guard reads every version
 *   reached   must break: the guard is satisfied with the samples
 *
 * The MUT_ switches remove one defence each. */
#define CLOSING 3
#define SAMPLES(stored) ((stored) & 1 -> (stored) & ~2 : (stored))

byte first, second, liar, listed, received;
bool reads_all, is_done;

init {
    select(first : 0 .. 7);
    select(second : 0 .. 7);
    select(liar : 0 .. 7);
    if
    :: second = first /* the second node does not answer */
    :: liar = SAMPLES(first) /* the liar does not answer */
    :: skip
    fi;

#ifdef MUT_ONE_LIST
    listed = liar;
#else
    listed = SAMPLES(first) | SAMPLES(second) | liar;
    reads_all = listed != (SAMPLES(first) & SAMPLES(second) & liar);
#endif

    if
    :: received = listed
    :: received = listed & ~1
    fi;
#ifndef MUT_SKIPS_MISSING
    reads_all = reads_all || received != listed;
#endif

    if
    :: reads_all = reads_all || (received & CLOSING) != 0
#ifdef MUT_ANY_RECORDS
    :: skip
#endif
    fi;
    is_done = true
}

ltl found { [] (is_done && ((first | second) & 2) != 0 -> reads_all) }
ltl reached { [] !(is_done && listed != 0 && !reads_all) }
