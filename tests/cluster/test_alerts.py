#!/usr/bin/python3
"""The shipped alerts page when no node is left to report a finding."""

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


def test_an_outage_pages():
    cases = [case([DOWN] * 3, pages=True), case([UNLISTED] * 3, pages=True), case([DOWN, LOADING], pages=True),
             case([SERVING, SERVING, DOWN], pages=False), case([SERVING, SERVING, LOADING], pages=False)]
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "test.yml")
        path.write_text(json.dumps({"rule_files": [f"{ROOT}/examples/monitoring/alerts.yml"], "tests": cases}))
        code, output = promtool("test", "rules", path)
    assert code == 0, output


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
