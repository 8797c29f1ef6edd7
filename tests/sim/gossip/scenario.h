/* scenario: the stories that gossip_sim tells: each makes worlds, judges them and prints what it counted. */
#ifndef ENFILADE_SIM_GOSSIP_SCENARIO_H
#define ENFILADE_SIM_GOSSIP_SCENARIO_H

#include "tests/sim/gossip/world.h"

struct order {
    uint64_t seed, count;
    uint32_t nodes; /* 0: as the scenario likes */
    uint32_t loss;  /* of 10,000 */
    bool is_json, is_long;
    FILE *trace;
};
/* Each: 0, or 1 when something was not as it must be; the seed is printed. */
int scenario_convergence(const struct order *o);
int scenario_rollbacks(const struct order *o);
int scenario_forks(const struct order *o);
int scenario_liars(const struct order *o);
int scenario_partitions(const struct order *o);
int scenario_outages(const struct order *o);
int scenario_peers(const struct order *o);
int scenario_rosters(const struct order *o);
int scenario_chaos(const struct order *o);
int scenario_broken(const struct order *o);
int scenario_cost(const struct order *o);

/* ---- what they share */
#define READY_MS 20000u
#define SETTLE_MS 60000u
struct settings settings_of(uint64_t seed, uint32_t nodes, const struct order *o);
void start_all(struct world *w);
uint64_t run_until(struct world *w, bool (*what)(struct world *w), uint64_t ms); /* ret: how long it took, at most ms */
bool is_ready(struct world *w);
bool newest_confirmed(struct world *w); /* every author's newest head is */
/* Nothing more is written; everything gets everywhere; judged. ret: how long it took. */
uint64_t finish(struct world *w);
int judge(struct world *w, const char *what); /* 1, and says which seed, when a property was violated */

#endif
