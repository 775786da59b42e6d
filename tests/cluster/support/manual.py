"""Commands as the manual prints them."""

import pathlib
import re
import shlex

from harness import ROOT


def user_command(page, name):
    """The words of the first ACL SETUSER for that user on a page of docs/operations."""
    text = pathlib.Path(ROOT, "docs", "operations", page).read_text()
    return shlex.split(re.search(rf"ACL SETUSER {name} on .*", text.replace("\\\n", ""))[0])
