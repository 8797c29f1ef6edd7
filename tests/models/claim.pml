/* claim: two signers apply conflicting changes, and at most one of the changes is published.
 *
 * A signer reserves a status version at a majority of three nodes, and reads the claims of a majority. It continues with
 * the change of the highest claim, or with its own if there is none. It stores its claim at a majority, asks a majority for
 * the same reservation again, and publishes. A signer may stop at any moment, and starts again with a higher number.
 * The nodes may hide the claims of a published change, which is then finished. So a signer syncs after it has read the
 * claims, and stops if it finds a finished change. Otherwise the signers never see the published documents, as if they
 * always worked on an old copy. Left out: changes of the roster, cancellations, and nodes that lie or lose their disk.
 *
 *   one       the two changes are never both published
 *   reached   must break: a change is published twice, which is how an interrupted apply is finished
 *
 * The MUT_ switches remove one defence each. */
#define NODES 3
#define VERSIONS 3
#define MAJORITY(set) (set == 3 || set >= 5)

byte reserved[NODES];
byte claim[NODES]; /* only the highest one matters: version * 2 + change */
byte last_version, published;
bool twice, finished;

inline pick()
{
    if
    :: !(asked & 1) -> n = 0
    :: !(asked & 2) -> n = 1
    :: !(asked & 4) -> n = 2
    fi;
    asked = asked | 1 << n
}

/* Asks a majority. A refusal ends the attempt. */
inline reserve()
{
    do
    :: atomic {
        !MAJORITY(asked) -> pick();
        if
        :: version >= reserved[n] -> reserved[n] = version; n = 0
        :: else -> goto stop
        fi
    }
    :: atomic { MAJORITY(asked) -> asked = 0; break }
    :: goto stop
    od
}

active [2] proctype signer()
{
    byte n, asked, version, highest, change;
end_again:
    atomic { last_version < VERSIONS -> last_version++; version = last_version };
    reserve();
    do
    :: atomic { !MAJORITY(asked) -> pick(); highest = (claim[n] > highest -> claim[n] : highest); n = 0 }
    :: atomic { !MAJORITY(asked) && published != 0 -> finished = true; pick(); n = 0 }
    :: atomic {
        MAJORITY(asked) -> asked = 0;
#ifdef MUT_NO_CLAIMS
        highest = 0;
#endif
        change = (highest > 0 -> highest & 1 : _pid); highest = 0;
        break
    }
    od;
#ifndef MUT_NO_SYNC
    if
    :: finished -> goto stop
    :: else
    fi;
#endif
    do
    :: atomic {
        !MAJORITY(asked) -> pick();
        claim[n] = (version * 2 + change > claim[n] -> version * 2 + change : claim[n]); n = 0
    }
    :: atomic { MAJORITY(asked) -> asked = 0; break }
    :: goto stop
    od;
#ifndef MUT_NO_SECOND_REQUEST
    reserve();
#endif
    atomic { twice = twice || (published & 1 << change); published = published | 1 << change };
stop:
    atomic { n = 0; asked = 0; version = 0; change = 0 }
    goto end_again
}

ltl one { [] (published != 3) }
ltl reached { [] !twice }
