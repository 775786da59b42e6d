#!/usr/bin/python3
"""Checks the Markdown pages: links, line and table widths, vocabulary, and that the generated references are current.

Usage: test_docs.py [--build FOLDER] [PAGE...]

With PAGE arguments, only those pages are checked, and no build is needed.
"""

import argparse
import collections
import filecmp
import functools
import os
import re
import subprocess
import sys
import tempfile
import urllib.parse

from report import Report
from source import line_of, read_text

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

LINE_MAX = 120
CELL_MAX = 120
CHART = "docs/performance.svg"
REFERENCE = "docs/reference/"
GLOSSARY_PAGE = "GLOSSARY.md"

# Terms that the source code still uses, and what the manual says instead. Terms that also have an everyday meaning
# (floor, fence, exchange) are left to reviewers.
OLD_TERMS = {
    r"in reach": "reachable",
    r"out of reach": "unreachable",
    r"first owner": "coordinator",
    r"(a|the) cut(?![- ]off|-)": "a network partition",
    r"mend(s|ed|ing)?": "heal, repair or fix",
    r"hash trees?": "Merkle tree",
    r"(comes?|came|coming) home": "hinted handoff",
    r"uninformed": "catching up",
    r"reap(s|ed|ing)?": "purge",
    r"parcels?": "batch",
    r"farewells?": "partition handoff",
    r"councils?": "membership Paxos",
    r"rosters?": "membership log",
    r"lanes?": "peer channel",
    r"riders?": "batched write",
    r"forebears?": "ancestor page",
    r"journal volumes?": "WAL segment",
    r"census": "cluster-wide scan",
    r"anew": "again",
    r"and (its|their) like": "the names of the commands",
    r"in one piece": "atomically",
}

CODE_BLOCK = re.compile(r"(?ms)^ *(```+|~~~+).*?^ *\1 *$")
CODE_SPAN = re.compile(r"(?s)(?<!`)(`+)(?!`)(?:(?!\n\n).)+?(?<!`)\1(?!`)")
LINK = re.compile(r"""\]\(<?([^)>\s]+)>?(?:\s+"[^"]*")?\)|^\[[^\]^]+\]: +(\S+)|\b(?:src|href)="([^"]+)\"""", re.M)
HEADING = re.compile(r"(?m)^(#+) +(.*?) *$")
NAMED_PAGE = re.compile(r"(?<![\w-])docs/[\w/-]+\.md(?:#[\w-]+)?")


# --- reading Markdown -------------------------------------------------------------------------------------------------

def blank(pattern, text):
    """Replaces each match with filler of the same length, so that offsets and line numbers stay valid."""
    return pattern.sub(lambda match: re.sub(r"[^\n]", "\0", match[0]), text)


def without_blocks(page):
    return blank(CODE_BLOCK, read_text(page))


def without_code(page):
    return blank(CODE_SPAN, without_blocks(page))


def link_texts_only(text):
    return re.sub(r"!?\[([^\]]*)\]\([^)]*\)", r"\1", text)


def anchors(page):
    """The anchors that GitHub gives to a page's headings, and those written in HTML."""
    text = without_blocks(page)
    found = set(re.findall(r'<a (?:id|name)="([^"]+)"', text))
    seen = collections.Counter()
    for _, title in HEADING.findall(text):
        anchor = re.sub(r"[^\w\- ]", "", link_texts_only(title).lower()).replace(" ", "-")
        found.add(f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
        seen[anchor] += 1
    return found


def numbered_lines(page):
    return enumerate(without_blocks(page).split("\n"), 1)


def is_table_row(line):
    return line.lstrip().startswith("|")


def cells(row):
    return [cell.strip() for cell in re.split(r"(?<!\\)\|", row.strip().removesuffix("|"))[1:]]


# --- the checks: paths are relative to the root of the tree, which is the working directory ---------------------------

def project_files():
    """Lists the files that git does not ignore. Asking an empty repository makes this work in a tarball too."""
    with tempfile.TemporaryDirectory() as empty:
        subprocess.run(["git", "init", "--quiet", "--bare", empty], check=True)
        names = subprocess.check_output(["git", "--git-dir", empty, "--work-tree", ".", "ls-files", "-z", "--others",
                                         "--exclude-standard"], text=True)
    return [name for name in names.split("\0") if os.path.isfile(name)]


def target_problem(files, path, anchor):
    if path != "." and not any(name == path or name.startswith(path + "/") for name in files):
        return "no such file"
    if anchor and path.endswith(".md") and anchor not in anchors(path):
        return "no such heading"
    return None


def broken_links(files, page):
    text = without_code(page)
    for match in LINK.finditer(text):
        link = match[match.lastindex]
        if re.match(r"[a-z]+:", link):
            continue
        target, _, anchor = urllib.parse.unquote(link).partition("#")
        path = os.path.normpath(os.path.join(os.path.dirname(page), target)) if target else page
        if problem := target_problem(files, path, anchor):
            yield f"{page}:{line_of(text, match.start())}: {link}: {problem}"


def missing_pages(files, source):
    with open(source, encoding="utf-8", errors="replace") as file:
        text = file.read()
    for match in NAMED_PAGE.finditer(text):
        path, _, anchor = match[0].partition("#")
        if problem := target_problem(files, path, anchor):
            yield f"{source}:{line_of(text, match.start())}: {match[0]}: {problem}"


def long_lines(page):
    """A line that holds only one link or one word cannot be wrapped. Code blocks have been blanked into one word."""
    for number, line in numbered_lines(page):
        can_wrap = len(re.sub(r"\[[^\]]*\]\([^)]*\)|<[^>]*>", "link", line).lstrip(" -*>").split()) > 1
        if len(line) > LINE_MAX and can_wrap and not is_table_row(line):
            yield f"{page}:{number}: {len(line)} columns; wrap it at {LINE_MAX}"


def bad_tables(page):
    columns = None
    for number, line in numbered_lines(page):
        if not is_table_row(line):
            columns = None
            continue
        row = cells(line)
        columns = columns or len(row)
        if len(row) != columns:
            yield f"{page}:{number}: {len(row)} cells, but the header has {columns}; write a | in a cell as \\|"
        longest = max((len(link_texts_only(cell).replace("`", "")) for cell in row), default=0)
        if longest > CELL_MAX:
            yield f"{page}:{number}: a cell has {longest} characters, the limit is {CELL_MAX}; move text to a paragraph"


def old_terms(page):
    text = blank(LINK, without_code(page))
    if page == GLOSSARY_PAGE:
        text = blank(re.compile(r"(?msi)^(#+) +glossary *$.*?(?=^(?!\1#)#+ |\Z)"), text)
    for term, replacement in OLD_TERMS.items():
        words = re.sub(r" (?![^\[]*\])", r"\\s+", term)
        for match in re.finditer(rf"(?i)(?<![\w/])(?:{words})(?![\w/]|\.[ch]\b)", text):
            yield f"{page}:{line_of(text, match.start())}: '{' '.join(match[0].split())}': write '{replacement}'"


def stale_pages(saved, generated):
    names = sorted({*os.listdir(saved), *os.listdir(generated)})
    _, different, missing = filecmp.cmpfiles(saved, generated, names, shallow=False)
    return [f"{os.path.join(saved, name)} is not what the code gives; run 'make docs'" for name in different + missing]


def stale_references(binary):
    with tempfile.TemporaryDirectory() as generated:
        done = subprocess.run(["scripts/references", "--program", binary, "--to", generated], capture_output=True,
                              text=True, check=False)
        return stale_pages(REFERENCE, generated) if done.returncode == 0 else [done.stderr.strip()]


def stale_chart():
    printed = subprocess.run(["bench/chart"], capture_output=True, encoding="utf-8", check=False)
    if printed.returncode != 0 or printed.stdout != read_text(CHART):
        yield printed.stderr.strip() or f"{CHART} differs from the tables of its page; run 'make docs'"


def check_pages(report, chosen=()):
    files = project_files()
    pages = chosen or [name for name in files if name.endswith(".md")]
    for name, check, paths in [
        ("links, images and anchors exist", functools.partial(broken_links, files), pages),
        ("pages that are named in other files exist", functools.partial(missing_pages, files), chosen or files),
        (f"prose wraps at {LINE_MAX} columns", long_lines, pages),
        ("tables are well formed and have short cells", bad_tables, pages),
        ("pages use the standard terms", old_terms, pages),
    ]:
        report.check(name, [problem for path in paths for problem in check(path)])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     usage=argparse.SUPPRESS)
    parser.add_argument("--build", metavar="FOLDER", default=os.path.join(ROOT, "build", "release"),
                        help="where the gramme program is (default: build/release)")
    parser.add_argument("pages", nargs="*", help=argparse.SUPPRESS)
    options = parser.parse_args()
    binary = os.path.abspath(os.path.join(options.build, "gramme"))
    chosen = [os.path.relpath(page, ROOT) for page in options.pages]
    os.chdir(ROOT)
    report = Report()
    check_pages(report, chosen)
    if not chosen:
        report.check(f"the pages in {REFERENCE} are current", stale_references(binary))
        report.check(f"{CHART} is current", stale_chart())
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
