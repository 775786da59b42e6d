"""A headless Chromium, driven by chromedriver's own protocol (W3C WebDriver)."""

import base64
import json
import os
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
from harness import die_with_parent, eventually, free_ports  # noqa: E402

ELEMENT = "element-6066-11e4-a52e-4f735466cecf"
ANSWER_S = 120
# Chromium's sandbox needs what containers and root don't have; it only sees pages of this machine here.
ARGUMENTS = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars"]
# Chromium's own start page loads slowly, and chromedriver can take the end of that for the end of the first navigation.
BLANK_START = {"session": {"restore_on_startup": 4, "startup_urls": ["about:blank"]}}


class Browser:
    def __init__(self, width: int = 1200, height: int = 900) -> None:
        self.profile = tempfile.TemporaryDirectory(prefix="gramme-browser-", ignore_cleanup_errors=True)
        port = free_ports(1)
        self.base = f"http://127.0.0.1:{port}"
        self.driver = subprocess.Popen(["chromedriver", f"--port={port}", "--allowed-ips=127.0.0.1"], stdout=subprocess.DEVNULL,
                                       stderr=subprocess.DEVNULL, preexec_fn=die_with_parent)
        eventually(self._is_ready, ANSWER_S, "chromedriver answers")
        options = {"args": [*ARGUMENTS, f"--window-size={width},{height}", f"--user-data-dir={self.profile.name}"],
                   "prefs": BLANK_START}
        asked = {"capabilities": {"alwaysMatch": {"browserName": "chrome", "goog:chromeOptions": options,
                                                  "goog:loggingPrefs": {"browser": "ALL"}}}}
        self.base += f"/session/{self._ask('POST', '/session', asked)['sessionId']}"

    def __enter__(self) -> "Browser":
        return self

    def __exit__(self, *_: object) -> None:
        self._ask("DELETE", "")
        self.driver.kill()
        self.driver.wait()
        self.profile.cleanup()

    def _ask(self, method: str, path: str, body: object = None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.base + path, data, {"Content-Type": "application/json"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=ANSWER_S) as answer:
                return json.load(answer)["value"]
        except urllib.error.HTTPError as error:
            raise AssertionError(json.load(error)["value"]["message"].splitlines()[0]) from None

    def _is_ready(self) -> bool:
        try:
            return self._ask("GET", "/status")["ready"]
        except OSError:
            return False

    def open(self, address: str) -> None:
        def arrives() -> bool:
            self._ask("POST", "/url", {"url": address})
            return self.run("location.href === arguments[0] && document.readyState === 'complete'", address)

        eventually(arrives, ANSWER_S, f"the browser shows {address}")

    def run(self, script: str, *arguments: object):
        """The value of a JavaScript expression; `arguments` are there by that name."""
        return self._ask("POST", "/execute/sync", {"script": f"return {script}", "args": arguments})

    def find(self, selector: str) -> str:
        return self._ask("POST", "/element", {"using": "css selector", "value": selector})[ELEMENT]

    def click(self, selector: str) -> None:
        """As with a mouse: fails when something lies above it."""
        self._ask("POST", f"/element/{self.find(selector)}/click", {})

    def type(self, selector: str, text: str) -> None:
        self._ask("POST", f"/element/{self.find(selector)}/value", {"text": text})

    def press(self, keys: str) -> None:
        """Of the keyboard, wherever the focus is."""
        actions = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self._ask("POST", "/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]})

    def text(self, selector: str) -> str:
        return self.run("document.querySelector(arguments[0]).textContent", selector)

    def emulate(self, command: str, **parameters: object) -> None:
        """A command of the Chrome DevTools Protocol."""
        self._ask("POST", "/goog/cdp/execute", {"cmd": command, "params": parameters})

    def complaints(self) -> list:
        """What the console has got since it was last asked: errors of scripts, files that are missing, broken policies."""
        messages = [entry["message"] for entry in self._ask("POST", "/se/log", {"type": "browser"})]
        # Chromium's own start page complains when the machine is offline.
        return [message for message in messages if not message.startswith("chrome://")]

    def screenshot(self, path: str) -> None:
        """Of the whole page."""
        taken = self._ask("POST", "/goog/cdp/execute", {"cmd": "Page.captureScreenshot",
                                                        "params": {"captureBeyondViewport": True}})
        with open(path, "wb") as file:
            file.write(base64.b64decode(taken["data"]))
