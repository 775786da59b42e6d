#!/usr/bin/python3
"""Plants errors in a small tree and checks that scripts/lint reports each of them, and nothing else."""

import re
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/cluster"))
from harness import run_tests  # noqa: E402

EXEMPT_LIST = "tests/lint/exempt.txt"

C_CLEAN = "int twice(int number) {\n    return 2 * number;\n}\n"
C_LINT_ERROR = "int twice(int number) {\n    if (number);\n        number *= 2;\n    return number;\n}\n"
C_TYPE_ERROR = "int *first(long *numbers) {\n    return numbers;\n}\n"
PYTHON_CLEAN = "def twice(number: int) -> int:\n    return 2 * number\n"
PYTHON_LINT_ERROR = "import os\n"
PYTHON_TYPE_ERROR = "def twice(number: int) -> str:\n    return 2 * number\n"
PYTHON_UNTYPED = "def twice(number):\n    return 2 * number\n"
JAVASCRIPT_CLEAN = ("import {Redis} from 'ioredis';\nimport {twice} from './old.js';\n"
                    "console.log(twice(process.pid), Redis.name);\n")
JAVASCRIPT_LINT_ERROR = "const unused = 1;\n"
JAVASCRIPT_TYPE_ERROR = "/** @type {string} */\nexport const count = 1;\n"
JAVASCRIPT_UNTYPED = "export function twice(number) {\n    return 2 * number;\n}\n"
SHELL_CLEAN = '#!/usr/bin/env bash\nls "$1"\n'
SHELL_LINT_ERROR = "#!/usr/bin/env bash\nls $1\n"

# For each new file: its text, and the tools that must report it.
NEW_FILES = {
    "src/clean.c": (C_CLEAN, set()),
    "src/lint.c": (C_LINT_ERROR, {"clang-tidy"}),
    "src/lint.h": (C_LINT_ERROR, {"clang-tidy"}),
    "src/types.c": (C_TYPE_ERROR, {"clang-tidy"}),
    "src/includes_old.c": ('#include "old.h"\n', set()),
    "tests/test_lint.c": (C_LINT_ERROR, {"clang-tidy"}),
    "src/clean.py": (PYTHON_CLEAN, set()),
    "src/lint.py": (PYTHON_LINT_ERROR, {"flake8"}),
    "src/mistyped.py": (PYTHON_TYPE_ERROR, {"mypy"}),
    "src/untyped.py": (PYTHON_UNTYPED, {"mypy"}),
    "src/no-suffix": ("#!/usr/bin/python3\n" + PYTHON_LINT_ERROR + "\n\n" + PYTHON_TYPE_ERROR, {"flake8", "mypy"}),
    "tests/test_lint.py": (PYTHON_LINT_ERROR, {"flake8"}),
    "tests/test_untyped.py": (PYTHON_UNTYPED, set()),
    "src/clean.js": (JAVASCRIPT_CLEAN, set()),
    "src/page/clean.js": ("document.title = 'Gramme';\n", set()),
    "src/lint.js": (JAVASCRIPT_LINT_ERROR, {"eslint"}),
    "src/mistyped.js": (JAVASCRIPT_TYPE_ERROR, {"tsc"}),
    "src/untyped.js": (JAVASCRIPT_UNTYPED, {"tsc"}),
    "tests/test_lint.js": (JAVASCRIPT_LINT_ERROR, {"eslint"}),
    "tests/page/test_untyped.js": (JAVASCRIPT_UNTYPED + "process.exit(0);\n", set()),
    "scripts/clean": (SHELL_CLEAN, set()),
    "scripts/unquoted": (SHELL_LINT_ERROR, {"shellcheck"}),
    "tests/test_lint.sh": (SHELL_LINT_ERROR, {"shellcheck"}),
}
EXEMPT_FILES = {"src/old.c": C_LINT_ERROR, "src/old.h": C_LINT_ERROR, "src/old.py": PYTHON_LINT_ERROR,
                "src/old.js": JAVASCRIPT_UNTYPED, "scripts/old": SHELL_LINT_ERROR}


def write(tree, files):
    for name, text in files.items():
        Path(tree, name).parent.mkdir(parents=True, exist_ok=True)
        Path(tree, name).write_text(text)


def lint(tree):
    """Returns the output of each check that failed."""
    done = subprocess.run([ROOT / "scripts/lint", "--root", tree], stdout=subprocess.PIPE, text=True, check=False)
    failures = dict(re.findall(r"(?ms)^FAIL ([^\n]+)\n(.*?)(?=^FAIL |^ok   |^\d+ passed, )", done.stdout))
    assert done.returncode == (1 if failures else 0) and done.stdout.endswith(f" {len(failures)} failed\n"), done
    return failures


def test_each_planted_error_is_reported_by_its_tool():
    with tempfile.TemporaryDirectory() as tree:
        write(tree, {name: text for name, (text, _) in NEW_FILES.items()})
        write(tree, {**EXEMPT_FILES, EXEMPT_LIST: "\n".join(EXEMPT_FILES)})
        failures = lint(tree)
    for name in [*NEW_FILES, *EXEMPT_FILES]:
        reporters = {tool for tool, output in failures.items() if re.search(rf"{re.escape(name)}[:(\n]", output)}
        assert reporters == NEW_FILES.get(name, ("", set()))[1], (name, reporters, failures)


def test_a_cached_result_does_not_hide_a_changed_header():
    with tempfile.TemporaryDirectory() as tree:
        write(tree, {"src/old.h": "typedef int count;\n", EXEMPT_LIST: "src/old.h\n",
                     "src/new.c": '#include "old.h"\nint *first(count *counts) {\n    return counts;\n}\n'})
        assert not lint(tree)
        write(tree, {"src/old.h": "typedef long count;\n"})
        assert list(lint(tree)) == ["clang-tidy"]
        assert list(lint(tree)) == ["clang-tidy"], "a failure is not cached as clean"


def test_since_skips_only_files_whose_inputs_are_unchanged():
    def output():
        return subprocess.run([ROOT / "scripts/lint", "--root", tree, "--since", "HEAD"], capture_output=True,
                              text=True, check=False).stdout

    with tempfile.TemporaryDirectory() as tree:
        write(tree, {EXEMPT_LIST: "", ".clang-tidy": "", "src/inner.h": "", "src/outer.h": '#include "inner.h"\n',
                     "src/includes.c": '#include "outer.h"\n' + C_LINT_ERROR, "src/alone.c": C_LINT_ERROR})
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        for words in (["init"], ["add", "."], [*identity, "commit", "--message=Release"]):
            subprocess.run(["git", *words], cwd=tree, capture_output=True, check=True)
        write(tree, {"src/inner.h": "typedef int count;\n"})
        assert set(re.findall(r"(\w+)\.c:", output())) == {"includes"}
        write(tree, {".clang-tidy": "# changed\n"})
        assert set(re.findall(r"(\w+)\.c:", output())) == {"includes", "alone"}


def test_the_exempt_list_may_only_shrink():
    def commit_list(text):
        write(tree, {EXEMPT_LIST: text})
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        for words in (["init"], ["add", "."], [*identity, "commit", "--message=List"]):
            subprocess.run(["git", *words], cwd=tree, capture_output=True, check=True)

    with tempfile.TemporaryDirectory() as tree:
        write(tree, {"one.sh": SHELL_CLEAN, "two.sh": SHELL_CLEAN})
        commit_list("one.sh\ntwo.sh\n")
        commit_list("one.sh\n")
        assert not lint(tree)
        Path(tree, "one.sh").rename(Path(tree, "moved.sh"))
        commit_list("moved.sh\n")
        assert not lint(tree)
        Path(tree, "moved.sh").unlink()
        assert "moved.sh no longer exists" in lint(tree)["the exempt list"]
        commit_list("two.sh\n")
        assert "two.sh was added" in lint(tree)["the exempt list"]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
