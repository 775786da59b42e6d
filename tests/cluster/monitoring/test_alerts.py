"""The shipped alerts page when no node is left to report a finding, notice lasting trouble, and keep their names."""

import json
import re
import sys
import tempfile
from pathlib import Path
from typing import Any

import yaml
from harness import ROOT, run_tests
from monitoring.test_metrics import promtool

ALERTS = Path(ROOT, "examples/monitoring/alerts.yml")

# Operators' routes and silences use these names, so none of them may disappear. Add the names of each new release.
RELEASED_NAMES = {"GrammeBackupOverdue", "GrammeClientsAffected", "GrammeClusterDown", "GrammeDataLost",
                  "GrammeDiskFilling", "GrammeElectionsFailing", "GrammeIndexBacklog", "GrammeKeyspaceSwitching",
                  "GrammeNodeDown", "GrammeNodeNotReady", "GrammeRegionBehind", "GrammeTransactionsStuck",
                  "GrammeTrouble", "GrammeWritesInDoubt"}
# Findings that have no rule of their own.
GENERAL_FINDINGS = ("catch-up-slow", "certificate-expiring", "change-stuck", "clients-full", "disk-slow", "hints-old",
                    "no-read-quorum", "no-write-quorum", "overloaded", "purge-stuck", "requests-slow", "unreachable",
                    "users-differ")
# The rule of alerts.yml that reports the findings of each severity.
GENERAL_ALERTS = {"critical": "GrammeClientsAffected", "warning": "GrammeTrouble"}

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
        path.write_text(json.dumps({"rule_files": [str(ALERTS)], "tests": cases}))
        code, output = promtool("test", "rules", path)
    assert code == 0, output


def test_an_outage_pages():
    cases = [case([DOWN] * 3, pages=True), case([UNLISTED] * 3, pages=True), case([DOWN, LOADING], pages=True),
             case([SERVING, SERVING, DOWN], pages=False), case([SERVING, SERVING, LOADING], pages=False)]
    check(cases)


def alert_case(alert: str, metric: str, nodes: list[str], fires: bool, minute: int = 15) -> dict[str, object]:
    """`nodes` has the metric's values at each node, one for each minute."""
    series = [{"series": f'{metric}{{job="gramme",instance="{index}"}}', "values": values}
              for index, values in enumerate(nodes)]
    query = {"expr": f'count(ALERTS{{alertstate="firing",alertname="{alert}"}})', "eval_time": f"{minute}m",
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


def test_a_filling_disk_alerts_hours_ahead() -> None:
    def room(at_minute) -> tuple[str, str, list[str]]:
        return "GrammeDiskFilling", "gramme_disk_room_bytes", [" ".join(str(at_minute(each)) for each in range(91))]

    steady = room(lambda minute: 400 - minute)
    compacting = room(lambda minute: 400 - minute - 3 * (minute % 7))
    level = room(lambda minute: 100 - 10 * (minute % 7))
    one_drop = room(lambda minute: (600 if minute < 40 else 200) - minute / 1000)
    check([alert_case(*steady, fires=False, minute=50), alert_case(*steady, fires=True, minute=65),
           alert_case(*compacting, fires=True, minute=90), alert_case(*level, fires=False, minute=90),
           *(alert_case(*one_drop, fires=False, minute=minute) for minute in (65, 75))])


def rules_of(file: Path) -> dict[str, dict[str, Any]]:
    return {rule["alert"]: rule for group in yaml.safe_load(file.read_text("utf-8"))["groups"]
            for rule in group["rules"]}


def severity_of(finding: str) -> str:
    match = re.search(rf'"{finding}",\s+SEVERITY_(\w+)', Path(ROOT, "src/wire/health/finding.c").read_text("utf-8"))
    assert match, f"there is no finding {finding}"
    return match[1].lower()


def test_no_released_name_disappears() -> None:
    missing = RELEASED_NAMES - rules_of(ALERTS).keys()
    assert not missing, missing


def finding_case(alerts: dict[str, str]) -> dict[str, object]:
    """`alerts` maps findings that last for 15 minutes to the only alert that may fire for each of them."""
    series = [{"series": f'gramme_finding{{job="gramme",name="{finding}",severity="{severity_of(finding)}"}}',
               "values": "1+0x15"} for finding in alerts]
    query = {"expr": 'count by (alertname, name) (max_over_time(ALERTS{alertstate="firing"}[15m]))', "eval_time": "15m",
             "exp_samples": [{"labels": f'{{alertname="{alert}",name="{finding}"}}', "value": 1}
                             for finding, alert in alerts.items()]}
    return {"interval": "1m", "input_series": series, "promql_expr_test": [query]}


def test_a_finding_fires_under_one_name() -> None:
    general = {finding: GENERAL_ALERTS[severity_of(finding)] for finding in GENERAL_FINDINGS}
    general["backup-overdue"] = "GrammeBackupOverdue"
    check([finding_case(general)])


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
