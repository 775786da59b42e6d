#!/usr/bin/python3
"""The runner of console examples accepts true examples, reports false ones, and leaves other processes alone."""

import pathlib
import subprocess
import sys

from console import check_page, matches, parse_page
from harness import ROOT, run_tests

TRUE_PAGE = r"""
```console
$ context=$(redis-cli --raw -p 7001 gramme.put cart apples)
$ redis-cli -p 7002 gramme.put cart pears \
    context "$context"
"..."
$ redis-cli -p 7003 gramme.get cart
1) "..."          # the context
2) "pears"
$ redis-cli -p 7001 eval '
>   return 42' 0
(integer) 42
```

```sh
$ this is not run
```

1. In a list:

   ```console
   $ redis-cli -p 7001 blpop jobs 0 &
   $ redis-cli -p 7002 rpush jobs one
   (integer) 1
   $ wait
   1) "jobs"
   2) "one"
   $ kill -9 "$(redis-cli -p 7003 info server | grep -oP 'process_id:\K\d+')"          # a comment
   $ redis-cli -p 7003 ping
   Could not connect to Redis at 127.0.0.1:7003: Connection refused
   $ build/release/gramme server --config data/node3/gramme.conf &    # a comment
   $ redis-cli -p 7003 get cart
   "pears"
   $ gramme cluster status
   ...127.0.0.1:7002...
   ```
"""

FALSE_PAGE = """```console
$ redis-cli -p 7001 set greeting hello
OK
$ redis-cli -p 7002 get greeting
"goodbye"
$ redis-cli -p 7002 get greeting
$ kill -9 BYSTANDER
$ redis-cli ping
PONG
$ pkill -0 -f data/node3
$ gramme cluster no-such-action
...
```
"""


def test_true_examples_pass():
    problems = check_page("page", TRUE_PAGE)
    assert not problems, "\n".join(problems)


def test_false_examples_are_reported_by_line_and_kill_no_other_process():
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as bystander:
        problems = check_page("page", FALSE_PAGE.replace("BYSTANDER", str(bystander.pid)))
        bystander.communicate(b"\n")
    assert bystander.returncode == 0
    lines = (4, 6, 7, 8, 10, 11)
    assert [problem.split(": ")[0] for problem in problems] == [f"page:{line}" for line in lines], problems
    assert '"goodbye"' in problems[0] and '"hello"' in problems[0]


def test_the_readme_and_the_guides_have_examples_for_both_apis():
    for pattern in "README.md", "docs/guide/*.md":
        pages = [path.read_text("utf-8") for path in pathlib.Path(ROOT).glob(pattern)]
        programs = {example.command.split()[0] for page in pages for example in parse_page(page)}
        assert {"redis-cli", "aws"} <= programs, pattern


def test_malformed_blocks_are_reported():
    assert "must start with a command" in check_page("page", "```console\nOK\n```")[0]
    assert "cannot parse" in check_page("page", "```console\n$ echo 'open\nopen\n```")[0]


def test_only_dots_and_spacing_are_flexible():
    assert matches("a  b\n...\nc", "a b\nc") and matches("a\n...", "a\nb\nc") and matches('"..."', '"x"')
    for expected, actual in [("a", "a\nb"), ("a\nb", "a"), ("a.c", "abc"), ("a\n...\nc", "a\nbc"), ("", "a"),
                             ("a", ""), ("ab", "a b"), ('1) "..."', "(error) ERR")]:
        assert not matches(expected, actual), (expected, actual)


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
