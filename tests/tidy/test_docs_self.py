#!/usr/bin/python3
"""Plants each mistake that test_docs.py looks for in a small tree, and expects exactly that mistake to be reported."""

import contextlib
import io
import os
import sys
import tempfile

import test_docs
from report import Report
from test_self import write

LONG = "word " * 30
GUIDE = os.path.join("docs", "guide.md")
GONE = os.path.join("docs", "gone.md")
CLEAN_TREE = {
    ".gitignore": "/build/\n",
    "build/ignored.md": "[a link](gone.md)\n",
    "picture.png": "",
    "src/council.c": f"/* See {GUIDE}. */\n",
    GUIDE: "# Guide\n\n## `SET`, twice\n\n## `SET`, twice\n\n[up](../README.md) [here](#set-twice-1)\n",
    test_docs.GLOSSARY_PAGE: "# Concepts\n\n## Glossary\n\n### Old terms\n\nin reach\n\n## More\n",
    "README.md": f"[a]({GUIDE}#set-twice) [b](src/) <https://example.org/> [council.c](src/council.c)\n\n"
                 f"![{LONG}](picture.png)\n\n`[c](gone.md)`, `in reach`, recommend, a cut-off\n\n"
                 f"```text\n[d](gone.md) anew {LONG}\n```\n\n| a | b |\n|---|---|\n| `x\\|y` | {'z' * 120} |\n",
}
# The file that is appended to, what is appended, and a part of the expected message.
MISTAKES = [
    (GUIDE, "[a](gone.md)", "gone.md: no such file"),
    (GUIDE, "![a](gone.png)", "gone.png: no such file"),
    (GUIDE, '<img src="gone.png">', "gone.png: no such file"),
    (GUIDE, "[a]: gone.md", "gone.md: no such file"),
    (GUIDE, "[a](../build/ignored.md)", "ignored.md: no such file"),
    (GUIDE, "[`a`](#gone)", "#gone: no such heading"),
    (GUIDE, "[a](../GLOSSARY.md#guide)", "#guide: no such heading"),
    ("src/council.c", f"/* {GONE} */", "gone.md: no such file"),
    (GUIDE, LONG, "wrap it"),
    (GUIDE, f"| a |\n|---|\n| {LONG} |", "a cell has 149"),
    (GUIDE, "| a |\n|---|\n| `x|y` |", "the header has 1"),
    (GUIDE, "Out of\nreach.", "write 'unreachable'"),
    (GUIDE, "## Glossary\n\nin reach", "write 'reachable'"),
    (test_docs.GLOSSARY_PAGE, "in reach", "write 'reachable'"),
]


def problems_in(tree):
    out = io.StringIO()
    with tempfile.TemporaryDirectory() as root, contextlib.chdir(root):
        for path, text in tree.items():
            write(root, path, text)
        test_docs.check_pages(Report(out))
    return [line.strip() for line in out.getvalue().splitlines() if line.startswith(" ")]


def main():
    report = Report()
    report.check("a clean tree passes", problems_in(CLEAN_TREE))
    for path, text, message in MISTAKES:
        found = problems_in({**CLEAN_TREE, path: f"{CLEAN_TREE[path]}\n{text}\n"})
        is_reported = len(found) == 1 and found[0].startswith(f"{path}:") and message in found[0]
        report.check(f"{path}: {text[:30]!r}", [] if is_reported else [f"expected '{message}', got {found}"])
    with tempfile.TemporaryDirectory() as saved, tempfile.TemporaryDirectory() as generated:
        for folder in saved, generated:
            with open(os.path.join(folder, "page.md"), "w", encoding="utf-8") as page:
                page.write(folder)
        stale = test_docs.stale_pages(saved, generated)
    report.check("a stale reference", [] if stale and "make docs" in stale[0] else [f"got {stale}"])
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
