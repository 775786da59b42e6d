#!/usr/bin/python3
"""Runs the console examples of the manual against real clusters. console.py describes how to write an example.

Usage: test_examples.py [PAGE...]   (default: the README and the manual)
"""

import glob
import os
import sys

from console import ROOT, check_page

PAGES = ["README.md", "docs/*.md", "docs/guide/*.md", "docs/operations/*.md"]


def main():
    if {"-h", "--help"} & set(sys.argv):
        print(__doc__, end="")
        return 0
    paths = sys.argv[1:] or [path for pattern in PAGES for path in sorted(glob.glob(os.path.join(ROOT, pattern)))]
    passed = failed = 0
    for path in paths:
        name = os.path.relpath(path)
        with open(path, encoding="utf-8") as file:
            text = file.read()
        if "```console" not in text:
            continue
        problems = check_page(name, text)
        print(f"{'FAIL' if problems else 'ok  '} {name}", *problems, sep="\n\n", flush=True)
        passed += not problems
        failed += bool(problems)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
