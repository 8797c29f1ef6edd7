/* gossip_sim: the product's gossip cores, by the dozen or by the thousand, in virtual time.
 *
 *   gossip_sim SCENARIO [--nodes N] [--count N] [--seed N] [--trace] [--json] [--long]
 *
 * SCENARIO: convergence, rollbacks, forks, liars, partitions, outages, peers, rosters, chaos, broken, cost. --trace:
 * one world, all that it records, signs, confirms and appends, on stdout (check_trace reads it). */
#include "tests/sim/gossip/scenario.h"
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *name;
    int (*run)(const struct order *o);
} scenarios[] = {
    {"convergence", scenario_convergence},
    {"rollbacks", scenario_rollbacks},
    {"forks", scenario_forks},
    {"liars", scenario_liars},
    {"partitions", scenario_partitions},
    {"outages", scenario_outages},
    {"peers", scenario_peers},
    {"rosters", scenario_rosters},
    {"chaos", scenario_chaos},
    {"broken", scenario_broken},
    {"cost", scenario_cost},
};

static bool parse(int argc, char **argv, struct order *o)
{
    for (int i = 2; i < argc; i++) {
        bool more = i + 1 < argc;
        if (strcmp(argv[i], "--trace") == 0) {
            o->trace = stdout;
            o->count = 1;
        } else if (strcmp(argv[i], "--json") == 0)
            o->is_json = true;
        else if (strcmp(argv[i], "--long") == 0)
            o->is_long = true;
        else if (strcmp(argv[i], "--count") == 0 && more)
            o->count = strtoull(argv[++i], NULL, 10);
        else if (strcmp(argv[i], "--seed") == 0 && more)
            o->seed = strtoull(argv[++i], NULL, 10);
        else if (strcmp(argv[i], "--nodes") == 0 && more)
            o->nodes = (uint32_t)strtoul(argv[++i], NULL, 10);
        else
            return false;
    }
    return true;
}

int main(int argc, char **argv)
{
    struct order o = {.seed = 1};
    for (size_t i = 0; argc > 1 && i < sizeof(scenarios) / sizeof(*scenarios); i++)
        if (strcmp(argv[1], scenarios[i].name) == 0 && parse(argc, argv, &o))
            return scenarios[i].run(&o);
    (void)fprintf(
        stderr,
        "usage: gossip_sim convergence|rollbacks|forks|liars|partitions|outages|peers|rosters|chaos|broken|cost "
        "[--nodes N] [--count N] [--seed N] [--trace] [--json] [--long]\n");
    return 2;
}
