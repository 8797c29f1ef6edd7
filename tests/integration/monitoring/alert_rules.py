# alert_rules: evaluates the alert rules and the dashboard's queries on a node's metrics, with promtool.
import json
import re

import yaml
from world import TOP, execute

FOLDER = TOP / "deploy/monitoring"
RULES = yaml.safe_load((FOLDER / "alerts.yml").read_text())["groups"][0]["rules"]
PANELS = json.loads((FOLDER / "dashboard.json").read_text())["panels"]
MINUTES = 20


def promtool(*arguments, stdin=None):
    done = execute(["promtool", *arguments], stdin=stdin)
    assert done.code == 0, f"promtool {arguments}: {done.out}{done.err}"


def held(page, before=None):
    """{series: promtool's values}: gauges stay; counters gain each minute what they did since before."""
    def gain(series):
        is_counter = re.match(r"\w+_(total|bucket|sum|count)\b", series)
        return page[series] - before[series] if before and is_counter else 0
    return {series: f"{value:f}+{gain(series):f}x{MINUTES}" for series, value in page.items()}


def scraped(series):
    """The name under which Prometheus stores it."""
    name, _, labels = series.rstrip("}").partition("{")
    return ("" if name == "up" else "enfilade_") + name + '{job="enfilade",instance="n1",' + labels + "}"


class Replays:
    def __init__(self):
        self.tests, self.fired = [], set()

    def add(self, values, expected):
        """expected: {query: the labels of its results, each of value 1}"""
        self.tests.append({
            "interval": "1m",
            "input_series": [{"series": scraped(series), "values": text} for series, text in values.items()],
            "promql_expr_test": [{"expr": query, "eval_time": f"{MINUTES}m",
                                  "exp_samples": [{"labels": one, "value": 1} for one in labels]}
                                 for query, labels in expected.items()]})

    def fires(self, values, *alerts):
        names = [f"Enfilade{alert}" for alert in alerts]
        self.fired.update(names)
        self.add(values, {f'group(ALERTS{{alertname="{name}",alertstate="firing",instance="n1"}})': ["{}"]
                          for name in names})

    def says(self, values, alert, summary):
        """The alert fires with this summary. It must have no other label than its severity."""
        [rule] = [rule for rule in RULES if rule["alert"] == f"Enfilade{alert}"]
        expected = {"exp_labels": {"job": "enfilade", "instance": "n1", **rule["labels"]},
                    "exp_annotations": rule["annotations"] | {"summary": summary}}
        self.add(values, {})
        self.tests[-1]["alert_rule_test"] = [{"eval_time": f"{MINUTES}m", "alertname": rule["alert"], "exp_alerts": [expected]}]

    def is_quiet(self, values):
        self.add(values, {f'count_over_time(ALERTS{{alertstate="firing"}}[{MINUTES}m])': []})

    def fills_dashboard(self, values):
        queries = [target["expr"].replace("$node", "n1").replace("$__rate_interval", "5m")
                   for panel in PANELS for target in panel["targets"]]
        self.add(values, {f"group({query})": ["{}"] for query in queries})

    def check(self, path):
        path.write_text(yaml.dump({"rule_files": [str(FOLDER / "alerts.yml")], "tests": self.tests},
                                  Dumper=yaml.CSafeDumper))
        promtool("test", "rules", path)
