#!/usr/bin/python3
"""examples/shop in a browser: the network is cut, two people put things into one cart on both sides, and when it is whole
again both see everything. Only one of them gets the last first edition.

Usage: test_shop.py [--pictures FOLDER] [TEST...]     GRAMME names the binary
"""

import os
import re
import signal
import socket
import subprocess
import sys

from browser import Browser, die_with_parent, free_ports
from harness import BINARY, ROOT, run_tests, wait_until

SHOP = os.path.join(ROOT, "examples", "shop")
PORTS = 16  # four for the pages, and two for each node
PHONE = {"width": 375, "height": 812, "deviceScaleFactor": 2, "mobile": True}
TAB, ENTER = "\ue004", "\ue007"
GREETING = "With <b>love</b> & tea"
_pictures = None


class Stage:
    """The shop as `make shop` runs it, and a browser that shows both sides."""

    def __init__(self, ports: int = 0) -> None:
        ports = ports or free_ports(PORTS)
        self.process = subprocess.Popen(["node", "stage.js", "--port", str(ports), "--redis-port", str(ports + 4)], cwd=SHOP,
                                        stdout=subprocess.PIPE, text=True,
                                        env={**os.environ, "GRAMME": BINARY, "GRAMME_EXTRA_SILENCE_MS": "0"},
                                        preexec_fn=die_with_parent)
        assert self.process.stdout
        said = self.process.stdout.readline()
        assert said.endswith(f"http://127.0.0.1:{ports}/\n"), said
        self.addresses = re.findall(r"http://\S+", said + self.process.stdout.readline())
        self.browser = Browser()
        self.browser.open(self.addresses[0])
        self.until("document.querySelector('#story').textContent !== ''", "the page shows what there is")

    def __enter__(self) -> "Stage":
        return self

    def __exit__(self, *_: object) -> None:
        self.browser.__exit__()
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(120) == 0

    def until(self, expression: str, what: str) -> None:
        wait_until(lambda: self.browser.run(expression), what)

    def put(self, side: str, item: str) -> None:
        before = self.count(side, item)
        self.browser.click(f".side.{side} [data-put={item}]")
        wait_until(lambda: self.count(side, item) == before + 1, f"{side} shows one {item} more")

    def count(self, side: str, item: str) -> int:
        return int(self.browser.text(f".side.{side} [data-count={item}]"))

    def counts(self, item: str) -> tuple:
        return self.count("left", item), self.count("right", item)

    def buy(self, side: str, sale: str) -> None:
        """Presses the first edition's button, which buys or returns it."""
        self.browser.click(f".side.{side} .last button")
        self.until(f"document.querySelector('.side.{side} .last output').dataset.sale === '{sale}'", f"{side}: {sale}")

    def switch(self, phase: str) -> None:
        self.browser.click("#switch")
        self.until(f"document.body.dataset.phase === '{phase}'", f"the network is {phase}")

    def picture(self, name: str) -> None:
        if _pictures:
            self.until("document.getAnimations().every((each) => each.playState !== 'running')", "nothing moves")
            for scheme in ("light", "dark"):
                self.browser.emulate("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
                self.browser.screenshot(os.path.join(_pictures, f"{name}-{scheme}.png"))


def test_two_carts_become_one_and_the_last_copy_is_sold_once() -> None:
    with Stage() as stage:
        stage.until("parseInt(document.querySelector('#distance').textContent) >= 80", "the cities are far apart")
        stage.picture("begin")
        stage.put("left", "tea")
        wait_until(lambda: stage.counts("tea") == (1, 1), "the other side shows it too")
        stage.switch("cut")
        stage.put("left", "tea")
        stage.put("left", "tea")
        stage.browser.click(".side.left input[type=checkbox]")
        stage.until("document.querySelector('.side.left .said').textContent === 'HSET wishes:1 gift yes'", "it is a gift")
        stage.put("right", "tea")
        stage.put("right", "book")
        stage.browser.type(".side.right input[type=text]", GREETING + TAB)
        assert stage.counts("tea") == (3, 2) and stage.counts("book") == (0, 1), "neither side knows of the other"
        wait_until(lambda: stage.browser.text(".side.left .knows") == "3 changes behind",
                   "a teapot, a book and a card")
        stage.buy("left", "unavailable")
        stage.buy("right", "bought")
        stage.picture("cut")
        stage.switch("together")
        assert stage.counts("tea") == (4, 4) and stage.counts("book") == (1, 1)
        assert stage.browser.run("document.querySelector('.side.left input[type=text]').value") == GREETING
        row = stage.browser.text("#meeting tbody tr")
        assert row == "Teapot1+2+14", row
        assert GREETING in stage.browser.text("#meeting"), "what was typed stays text"
        stage.buy("left", "sold-out")
        stage.picture("met")
        stage.buy("right", "offered")
        stage.buy("left", "bought")
        stage.buy("right", "sold-out")
        assert stage.browser.complaints() == []


def test_by_keyboard_on_a_phone() -> None:
    with Stage() as stage:
        stage.browser.emulate("Emulation.setDeviceMetricsOverride", **PHONE)
        assert stage.browser.run("document.documentElement.scrollWidth <= innerWidth"), "nothing sticks out"
        stage.browser.press(TAB)
        assert stage.browser.run("document.activeElement.id") == "switch"
        stage.browser.press(ENTER)
        stage.until("document.body.dataset.phase === 'cut'", "the network is cut")
        stage.browser.press(TAB + ENTER)
        wait_until(lambda: stage.counts("tea") == (1, 0), "it is in the left cart alone")
        stage.picture("phone")
        for side in ("left", "right"):
            stage.put(side, "lamp")
        stage.switch("together")
        assert stage.counts("tea") == (1, 1) and stage.counts("lamp") == (2, 2)
        stage.picture("phone-met")


def test_two_browsers_and_one_cart() -> None:
    ports = free_ports(PORTS)
    # Another program, such as `make run`, has the first side's port.
    with socket.create_server(("127.0.0.1", ports + 1)), Stage(ports) as stage, Browser(560, 800) as other:
        assert stage.addresses[2] == f"http://127.0.0.1:{ports + 2}/"
        stage.browser.open(stage.addresses[1])
        other.open(stage.addresses[2])
        stage.browser.click("[data-put=mug]")
        wait_until(lambda: other.text("[data-count=mug]") == "1", "the other browser shows it")
        other.click(".wishes input[type=checkbox]")
        wait_until(lambda: stage.browser.run("document.querySelector('.wishes input').checked"), "a gift, here too")
        if _pictures:
            other.screenshot(os.path.join(_pictures, "alone.png"))


if __name__ == "__main__":
    if "--pictures" in sys.argv:
        at = sys.argv.index("--pictures")
        _pictures = os.path.abspath(sys.argv[at + 1])
        del sys.argv[at:at + 2]
    sys.exit(run_tests(globals()))
