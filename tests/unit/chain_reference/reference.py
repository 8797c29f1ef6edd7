# reference: generates random networks, and finds their admissible chains by brute force. Written from the manual's rules for chains.
import itertools

TRAITS = ("region", "operator", "vendor")


class Network:
    """nodes: {name: traits}; templates: the policy's; sealed: {template: [(need, [node])]}; out: revoked or halted nodes"""

    def __init__(self, dice, names):
        spread = {trait: dice.randint(2, 6) for trait in TRAITS}
        self.nodes = {name: {trait: f"{trait[0]}{dice.randrange(spread[trait])}" for trait in TRAITS} for name in names}
        self.out = {name for name in names if dice.random() < 0.05}
        plain = dice.random() < 0.45
        self.templates = {name: self.template(dice) for name in ([""] if plain else [f"t{i}" for i in range(dice.randint(1, 3))])}
        self.classes = {} if plain else {name: dice.sample(list(self.templates), dice.randint(1, len(self.templates))) for name in "ab"}
        self.sealed = {name: self.sharing(dice, self.templates[name]) for name in list(self.templates)[dice.randrange(len(self.templates)):]}

    def template(self, dice):
        stages = []
        for _ in range(dice.randint(1, 3)):
            stage = {"need": dice.choice((1, 1, 2, 2, 3)), "in_turn": dice.random() < 0.2}
            stage["least"] = {trait: dice.randint(1, stage["need"]) for trait in TRAITS if dice.random() < 0.3}
            stage["only"] = {trait: sorted({node[trait] for node in dice.sample(list(self.nodes.values()), 6)})
                             for trait in TRAITS if dice.random() < 0.1}
            stages.append(stage)
        return {"stages": stages, "distinct": [trait for trait in TRAITS if dice.random() < 0.1],
                "apart": [(a, b, dice.choice(TRAITS)) for a, b in itertools.permutations(range(len(stages)), 2) if dice.random() < 0.2]}

    def sharing(self, dice, template):
        """Mostly each node in one stage, as people seal."""
        left, stages = dice.sample(list(self.nodes), len(self.nodes)), []
        for stage in template["stages"]:
            need = stage["need"] + (dice.random() < 0.1)
            count = need + dice.randint(0, 2)
            apart = len(left) >= count and dice.random() < 0.8
            stages.append((need, [left.pop() for _ in range(count)] if apart else dice.sample(list(self.nodes), count)))
        return stages

    def variety(self, names, trait):
        return len({self.nodes[name][trait] for name in names})

    def is_usable(self, stage, name):
        return name not in self.out and all(self.nodes[name][trait] in only for trait, only in stage["only"].items())

    def is_diverse(self, template, stage, names):
        rule = self.templates[template]
        return (all(self.variety(names, trait) >= least for trait, least in rule["stages"][stage]["least"].items())
                and all(self.variety(names, trait) == len(names) for trait in rule["distinct"]))

    def admits(self, template, lineup):
        """lineup: for each stage the names of `need` members"""
        rule, everybody = self.templates[template], sum(lineup, ())
        return (len(set(everybody)) == len(everybody)
                and all(self.is_usable(stage, name) for stage, names in zip(rule["stages"], lineup) for name in names)
                and all(self.is_diverse(template, i, names) for i, names in enumerate(lineup))
                and all(self.variety(everybody, trait) == len(everybody) for trait in rule["distinct"])
                and not any(self.nodes[x][trait] == self.nodes[y][trait] for a, b, trait in rule["apart"] for x in lineup[a] for y in lineup[b]))

    def latency(self, template, lineup, hints):
        stages = self.templates[template]["stages"]
        return sum((sum if stage["in_turn"] else max)(hints.get(name) or 0 for name in names) for stage, names in zip(stages, lineup))

    def meets(self, template, lineup, needs, hints):
        """hints: {node: latency, or None when it is down}"""
        everybody = sum(lineup, ())
        regions = {self.nodes[name]["region"] for name in everybody}
        return (("class" not in needs or template in self.classes.get(needs["class"], ()))
                and regions <= set(needs.get("regions", regions)) and not regions & set(needs.get("avoid_regions", ()))
                and all(self.variety(everybody, trait) >= needs.get(f"min_{trait}s", 0) for trait in TRAITS)
                and ("latency_ms" not in needs or (is_up(lineup, hints) and self.latency(template, lineup, hints) <= needs["latency_ms"])))

    def ways(self):
        """Every admissible (template, lineup)."""
        return [(template, lineup) for template, stages in self.sealed.items() for lineup in lineups(stages) if self.admits(template, lineup)]

    def admits_chain(self, template, listed, judged):
        """listed: [(need, [node])], members of the envelope"""
        everybody = [name for _, names in listed for name in names]
        stages = self.templates[template]["stages"]
        if len(set(everybody)) != len(everybody) or not all(self.is_usable(s, name) for s, (_, names) in zip(stages, listed) for name in names):
            return False
        if judged:
            need, names = listed[-1]
            return all(self.is_diverse(template, len(listed) - 1, some) for some in itertools.combinations(names, need))
        return all(self.admits(template, lineup) for lineup in lineups(listed))


def lineups(stages):
    return itertools.product(*(itertools.combinations(names, need) for need, names in stages))


def is_up(lineup, hints):
    return all(hints.get(name, 0) is not None for names in lineup for name in names)
