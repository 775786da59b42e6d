#!/usr/bin/python3
"""Every `gramme` command in the manual uses only what its help describes.

This also covers the commands that test_examples.py cannot run, because they need other machines."""

import functools
import pathlib
import re
import subprocess
import sys

from console import BINARY, ROOT
from harness import run_tests
from test_examples import PAGES

COMMAND = re.compile(r"(?m)(?:^ *(?:\$ )?|`|&& )gramme ([a-z-]+)([^`|&#\n]*)")


@functools.cache
def help_of(command):
    done = subprocess.run([BINARY, "help", command], capture_output=True, text=True, check=False)
    return set(re.findall(r"[\w-]+", done.stdout)) | {"--help"} if done.returncode == 0 else set()


def unknown_words(text):
    for command, rest in COMMAND.findall(text):
        action = rest.split()[:1] if command in ("cluster", "cert", "key") else []
        options = re.findall(r"(?<!\S)--[\w-]+", rest)
        yield from (f"gramme {command}: {word}" for word in (command, *action, *options)
                    if word not in help_of(command))


def test_the_commands_of_the_manual_exist():
    pages = [path for pattern in (*PAGES, "CHANGELOG.md") for path in pathlib.Path(ROOT).glob(pattern)]
    problems = [f"{page.name}: {problem}" for page in pages for problem in unknown_words(page.read_text("utf-8"))]
    assert pages and not problems, problems


def test_mistakes_are_reported():
    page = "`gramme bakcup`\n$ gramme cluster stauts\n   gramme backup --to x --kepe 3\n"
    assert list(unknown_words(page)) == ["gramme bakcup: bakcup", "gramme cluster: stauts", "gramme backup: --kepe"]


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
