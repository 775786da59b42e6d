"""A browser without a window, Debian's chromium, for the page of a node."""

import contextlib
import json
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
# pylint: disable=wrong-import-position
from selenium import webdriver  # noqa: E402
from selenium.webdriver.chrome.service import Service  # noqa: E402

DESKTOP = (1440, 900)
LAPTOP = (1366, 650)  # what a browser's bars leave of 768 pixels
PHONE = (360, 780)


class Browser:
    def __init__(self):
        options = webdriver.ChromeOptions()
        for argument in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars",
                         "--disable-background-networking", "--disable-component-update", "--no-first-run"):
            options.add_argument(argument)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        # The driver finds its own browser. Where Chromium is a snap, the driver cannot start one from outside the snap.
        self.driver = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
        self.look()

    def look(self, size=DESKTOP, is_dark=False):
        """As on a screen of that size, or, where it is a phone's, on a phone."""
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": size[0], "height": size[1], "deviceScaleFactor": 1, "mobile": size[0] < 600})
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {
            "features": [{"name": "prefers-color-scheme", "value": "dark" if is_dark else "light"}]})

    def open(self, node, login=""):
        self.driver.get(f"http://{login + '@' if login else ''}{node.host}:{node.http_port}/")

    def run(self, script, *arguments):
        return self.driver.execute_script(script, *arguments)

    def text(self, selector):
        return self.run("return document.querySelector(arguments[0])?.innerText ?? ''", selector)

    def texts(self, selector):
        return self.run("return [...document.querySelectorAll(arguments[0])].map((found) => found.textContent)", selector)

    def out_of_sight(self, selector):
        """The text of each match that is hidden, or needs scrolling."""
        return self.run("return [...document.querySelectorAll(arguments[0])].filter((found) => !found.checkVisibility() ||"
                        "found.getBoundingClientRect().bottom > innerHeight).map((found) => found.textContent)", selector)

    def complaints(self):
        return [json.dumps(entry) for entry in self.driver.get_log("browser")]

    def save(self, path):
        self.driver.save_screenshot(path)


@contextlib.contextmanager
def browser():
    opened = Browser()
    try:
        yield opened
    finally:
        opened.driver.quit()
