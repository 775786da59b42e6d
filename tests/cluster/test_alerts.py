#!/usr/bin/python3
"""The shipped alerts page when no node is left to report a finding, and notice lasting trouble of linearizable keys."""

import json
import sys
import tempfile
from pathlib import Path

from harness import ROOT, run_tests
from test_metrics import promtool

# The values of `up` and of `gramme_loading`, one for each minute.
SERVING = ("1x30", "0x30")
DOWN = ("1 0x29", "0 stale")
UNLISTED = ("1 stale", "0 stale")
LOADING = ("1x30", "1x30")


def case(nodes, pages):
    series = [{"series": f'{metric}{{job="gramme",instance="{index}"}}', "values": values}
              for index, node in enumerate(nodes) for metric, values in zip(("up", "gramme_loading"), node)]
    query = {"expr": 'count(ALERTS{alertstate="firing",severity="page"})', "eval_time": "30m",
             "exp_samples": [{"labels": "{}", "value": 1}] if pages else []}
    return {"interval": "1m", "input_series": series, "promql_expr_test": [query]}


def check(cases: list[dict[str, object]]) -> None:
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "test.yml")
        path.write_text(json.dumps({"rule_files": [f"{ROOT}/examples/monitoring/alerts.yml"], "tests": cases}))
        code, output = promtool("test", "rules", path)
    assert code == 0, output


def test_an_outage_pages():
    cases = [case([DOWN] * 3, pages=True), case([UNLISTED] * 3, pages=True), case([DOWN, LOADING], pages=True),
             case([SERVING, SERVING, DOWN], pages=False), case([SERVING, SERVING, LOADING], pages=False)]
    check(cases)


def alert_case(alert: str, metric: str, nodes: list[str], fires: bool) -> dict[str, object]:
    """`nodes` has the metric's values at each node, one for each minute."""
    series = [{"series": f'{metric}{{job="gramme",instance="{index}"}}', "values": values}
              for index, values in enumerate(nodes)]
    query = {"expr": f'count(ALERTS{{alertstate="firing",alertname="{alert}"}})', "eval_time": "15m",
             "exp_samples": [{"labels": "{}", "value": 1}] if fires else []}
    return {"interval": "1m", "input_series": series, "promql_expr_test": [query]}


def test_linearizable_keys_alert_only_on_lasting_trouble() -> None:
    stuck = ("GrammeTransactionsStuck", "gramme_stuck_transactions")
    elections = ("GrammeElectionsFailing", "gramme_failed_elections_total")
    switching = ("GrammeKeyspaceSwitching", "gramme_keyspaces_switching")
    check([alert_case(*stuck, ["0x9 1x5", "0x15"], fires=True),
           alert_case(*stuck, ["0x9 1x2 0x2", "0x12 1x2"], fires=True),  # another leader has inherited it
           alert_case(*stuck, ["0x13 1 0"], fires=False),
           alert_case(*elections, ["0+5x15", "0x15"], fires=True),
           alert_case(*elections, ["0x2 300x12"], fires=False),
           alert_case(*elections, ["0x12 300+300x2"], fires=False),
           alert_case(*switching, ["0x9 1x5"] * 3, fires=True),
           alert_case(*switching, ["0x13 1x1"] * 3, fires=False)])


def test_an_index_backlog_alerts_only_if_it_stays() -> None:
    backlog = ("GrammeIndexBacklog", "gramme_dynamodb_index_backlog")
    check([alert_case(*backlog, ["0x2 600x12", "0x2 600x12"], fires=True),
           alert_case(*backlog, ["20x15"] * 3, fires=False),
           alert_case(*backlog, ["0x10 90000x4"], fires=False)])


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
