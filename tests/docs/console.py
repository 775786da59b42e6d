"""Runs the ```console blocks of a Markdown page, in order and in one bash session, against a new `gramme dev` cluster.

- A line that starts with `$ ` is a command. It continues on the next line after a backslash, or inside an open quote or
  here-document; such lines may start with `> `.
- The lines up to the next command are its output on a terminal. `...` matches any text, including line breaks. The
  amount of white space within a line does not matter, and two spaces followed by `# ` start a comment.
- A command that shows no output, or only `...`, must exit with status 0.
- The output of a command that ends in `&` belongs under the next `wait`. A `gramme server` that is started this way is
  the exception: its log is not compared, and the next command runs once the node is ready.
- The cluster keeps its data in ./data and listens on free ports. Ports 7001 to 7003, and the HTTP, DynamoDB,
  cluster-client and peer ports that go with them, are translated in both commands and output.
- A page that shows `gramme dev --regions 2` gets that cluster instead, with ports 7001 to 7006.
- `kill` takes the id of one process of the session. `pkill` and `killall` are refused (session.sh).
"""

import contextlib
import dataclasses
import os
import pty
import re
import select
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import tty

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "cluster"))

from harness import BINARY, DETECTING, PORT_OFFSETS, ROOT, ReplyError, Resp, eventually, free_ports  # noqa: E402

NODES = 3
START_CLUSTER = f"gramme dev --nodes {NODES} --data data"
START_REGIONS = "gramme dev --regions 2"
DOCUMENTED_PORT = 7001
TIMEOUT_SECONDS = 60
# Nothing shows that a background command has reached its node, so it gets the time that a person would need to type.
BACKGROUND_START_SECONDS = 0.5

# Without an address these programs would ask whatever listens on port 7001 or 6379 of this machine.
GRAMME_WRAPPER = """#!/bin/bash
shopt -s extglob
case " $* " in
    *" --port"* | *" --config"* | *" --socket"*) ;;
    " cluster "@(join|leave|remove|mark-down|replace|weight)" "*) set -- "$@" --port {port} ;;
    *" 127.0.0.1:"* | *" localhost:"*) ;;
    " cluster "* | " key "*) set -- "$@" --port {port} ;;
esac
exec {binary} "$@"
"""
REDIS_CLI_WRAPPER = """#!/bin/bash
exec {binary} -p {unused_port} "$@"
"""


@dataclasses.dataclass
class Example:
    line: int
    command: str
    output: list[str] = dataclasses.field(default_factory=list)


# --- reading a page ---------------------------------------------------------------------------------------------------

def is_complete(command):
    if command.endswith("\\"):
        return False
    check = subprocess.run(["bash", "-n"], input=command + "\n", capture_output=True, text=True, check=False)
    return not check.stderr


def parse_block(first_line, lines):
    examples = []
    is_open = False
    for number, line in enumerate(lines, first_line):
        if is_open:
            examples[-1].command += "\n" + line.removeprefix("> ")
        elif line.startswith("$ "):
            examples.append(Example(number, line[2:]))
        else:
            assert examples, f"line {number}: a console block must start with a command ('$ ...')"
            examples[-1].output.append(re.sub(r"\s{2,}# .*", "", line))
            continue
        is_open = not is_complete(examples[-1].command)
    assert not is_open, f"line {examples[-1].line}: bash cannot parse this command"
    return examples


def parse_page(text):
    examples = []
    for block in re.finditer(r"(?ms)^( *)```console *\n(.*?)^ *```", text):
        lines = [line.removeprefix(block[1]) for line in block[2].splitlines()]
        examples += parse_block(text.count("\n", 0, block.start(2)) + 1, lines)
    return examples


def normalize(text):
    return "\n".join(" ".join(line.split()) for line in text.splitlines() if line.strip())


def matches(expected, actual):
    """A `...` on a line of its own also matches no line at all."""
    pattern = "".join("(?:.*\n)?" if line == "..." else ".*".join(map(re.escape, line.split("..."))) + "\n"
                      for line in normalize(expected).split("\n"))
    return re.fullmatch(pattern, normalize(actual) + "\n", re.DOTALL) is not None


# --- running it -------------------------------------------------------------------------------------------------------

def translate(text, ports):
    return re.sub(r"(?<![\w.])\d+(?!\w)", lambda number: ports.get(number[0], number[0]), text)


class Terminal:
    """A pseudo-terminal, because redis-cli formats its replies for people only when it writes to one."""

    def __init__(self):
        self.reader, self.writer = pty.openpty()
        tty.setraw(self.writer)
        self.path = os.ttyname(self.writer)

    def read_until(self, pattern):
        """Returns the text that came before the pattern, and the match."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        data = b""
        while not (match := re.search(pattern, data)):
            left = deadline - time.monotonic()
            if left <= 0 or not select.select([self.reader], [], [], left)[0]:
                raise TimeoutError(f"the command has not finished after {TIMEOUT_SECONDS} s: {data[-500:]!r}")
            data += os.read(self.reader, 1 << 16)
        return data[:match.start()].decode(errors="replace"), match

    def close(self):
        os.close(self.reader)
        os.close(self.writer)


class Session:
    """A bash process in a temporary folder that looks like a built checkout, with a cluster running."""

    def __init__(self, has_regions):
        self.start_command, self.nodes = (START_REGIONS, 2 * NODES) if has_regions else (START_CLUSTER, NODES)
        self.base_port = free_ports(self.nodes + 1)
        self.real_ports = {str(DOCUMENTED_PORT + node + offset): str(self.base_port + node + offset)
                           for node in range(self.nodes) for offset in PORT_OFFSETS}
        self.documented_ports = {real: documented for documented, real in self.real_ports.items()}
        self.folder = tempfile.mkdtemp(prefix="gramme-docs-")
        programs = self.write_wrappers()
        os.symlink(os.path.join(ROOT, "examples"), os.path.join(self.folder, "examples"))
        self.foreground = Terminal()
        self.background = Terminal()
        environment = {"PATH": f"{programs}:{os.environ['PATH']}", "HOME": self.folder, "LANG": "C.UTF-8",
                       "TERM": "dumb", "GRAMME_EXTRA_SILENCE_MS": str(DETECTING.extra_silence_ms),
                       "AWS_EC2_METADATA_DISABLED": "true", "AWS_PAGER": ""}
        self.shell = subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=self.foreground.writer,
                                      stderr=self.foreground.writer, cwd=self.folder, env=environment, text=True,
                                      start_new_session=True)

    def write_wrappers(self):
        programs = os.path.join(self.folder, "build", "release")
        os.makedirs(programs)
        wrappers = {"gramme": GRAMME_WRAPPER.format(binary=shlex.quote(os.path.abspath(BINARY)), port=self.base_port),
                    "redis-cli": REDIS_CLI_WRAPPER.format(binary=shlex.quote(shutil.which("redis-cli")),
                                                          unused_port=self.base_port + self.nodes)}
        for name, text in wrappers.items():
            with open(os.path.join(programs, name), "w", encoding="utf-8") as file:
                file.write(text)
            os.chmod(file.name, 0o755)
        return programs

    def execute(self, command, redirection=""):
        """Returns the output and the exit status."""
        self.shell.stdin.write(f"{{ {command}\n}} </dev/null {redirection}\nprintf '\\036%d\\036' $?\n")
        self.shell.stdin.flush()
        output, end = self.foreground.read_until(rb"\x1e(\d+)\x1e")
        return output, int(end[1])

    def read_file(self, name):
        with open(os.path.join(self.folder, name), encoding="utf-8", errors="replace") as file:
            return file.read()

    def start_daemon(self, command, is_ready):
        """The job is disowned, so that a `wait` in an example does not wait for it."""
        self.execute(f"{command}\ndisown", ">daemon.log 2>&1")
        try:
            eventually(is_ready, TIMEOUT_SECONDS, f"ready after {command}")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.read_file('daemon.log')[-2000:]}") from None

    def start_cluster(self):
        self.execute(f"source {shlex.quote(os.path.join(HERE, 'session.sh'))}")
        self.start_daemon(f"{self.start_command} --base-port {self.base_port} &",
                          lambda: "\nready\n" in self.read_file("daemon.log"))

    def is_ready(self, node):
        try:
            with Resp(self.base_port + node - 1) as connection:
                return b"gramme_ready:1" in connection.command("INFO", "cluster")
        except (OSError, ReplyError):
            return False

    def run(self, command):
        """Runs a command as a page shows it. Returns the output and the exit status."""
        command = translate(command, self.real_ports)
        if re.search(r"(?<!&)&(\s+#.*)?\s*$", command):
            if server := re.search(r"gramme server .*data/node(\d)/", command):
                self.start_daemon(command, lambda: self.is_ready(int(server[1])))
            else:
                self.execute(command, f">{self.background.path} 2>&1")
                time.sleep(BACKGROUND_START_SECONDS)
            return "", 0
        output, status = self.execute(command)
        if command.split()[:1] == ["wait"]:
            os.write(self.background.writer, b"\x1e")
            output = self.background.read_until(rb"\x1e")[0] + output
        return output, status

    def close(self):
        """The shell stops the session when it exits, but here it may be stuck in a command."""
        for pid in (int(name) for name in os.listdir("/proc") if name.isdigit()):
            with contextlib.suppress(ProcessLookupError, PermissionError):
                if os.getsid(pid) == self.shell.pid:
                    os.kill(pid, signal.SIGKILL)
        self.shell.communicate()
        self.foreground.close()
        self.background.close()
        shutil.rmtree(self.folder, ignore_errors=True)


def check_example(session, example):
    expected = "\n".join(example.output)
    output, status = session.run(example.command)
    if not matches(translate(expected, session.real_ports), output):
        raise AssertionError(f"the page shows:\n{expected or '(no output)'}\nbut the command printed:\n"
                             f"{translate(output, session.documented_ports).rstrip() or '(no output)'}")
    assert status == 0 or expected.strip() not in ("", "..."), f"the command failed with exit status {status}"


def check_page(name, text):
    """Returns a message for each example that does not behave as the page shows."""
    try:
        examples = parse_page(text)
    except AssertionError as error:
        return [f"{name}: {error}"]
    problems = []
    with contextlib.closing(Session(START_REGIONS in text)) as session:
        session.start_cluster()
        for example in examples:
            try:
                check_example(session, example)
            except AssertionError as error:
                problems.append(f"{name}:{example.line}: $ {example.command}\n{error}")
            except TimeoutError as error:
                return [*problems, f"{name}:{example.line}: $ {example.command}\n{error}"]
    return problems
