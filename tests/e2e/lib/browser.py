"""Chromium without a window, for the programs beside this file: opens pages, asks them, takes pictures. It is told what
to do through two pipes (the DevTools protocol), so that nothing but itself is needed."""

import base64
import contextlib
import json
import os
import select
import shutil
import subprocess
import tempfile
import time

CHROMIUM = shutil.which("chromium")
ANSWERS_WITHIN = 120.0


class Page:
    """The browser's one page. `errors` are what its scripts did wrong, and what they were forbidden."""

    def __init__(self, reading, writing):
        self.reading, self.writing = reading, writing
        self.session = None
        self.last = 0
        self.pending = b""
        self.errors = []
        target = self.tell("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.tell("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log"):
            self.tell(f"{domain}.enable")

    def tell(self, method, **parameters):
        self.last += 1
        message = {"id": self.last, "method": method, "params": parameters}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.writing, json.dumps(message).encode() + b"\0")
        deadline = time.monotonic() + ANSWERS_WITHIN
        while True:
            answer = self.next_message(deadline, method)
            if answer.get("id") == self.last:
                assert "error" not in answer, (method, answer)
                return answer["result"]
            self.note(answer)

    def next_message(self, deadline, method):
        while b"\0" not in self.pending:
            assert select.select([self.reading], [], [], max(0, deadline - time.monotonic()))[0], f"no answer to {method}"
            more = os.read(self.reading, 1 << 20)
            assert more, f"the browser ended before it answered {method}"
            self.pending += more
        message, _, self.pending = self.pending.partition(b"\0")
        return json.loads(message)

    def note(self, event):
        if event["method"] == "Runtime.exceptionThrown":
            self.errors.append(event["params"]["exceptionDetails"])
        elif event["method"] == "Log.entryAdded":
            entry = event["params"]["entry"]
            if entry["level"] == "error" and entry["source"] != "network":
                self.errors.append(entry)

    def open(self, url):
        self.tell("Page.navigate", url=url)

    def run(self, script):
        """What the script's last expression is."""
        return self.tell("Runtime.evaluate", expression=script, returnByValue=True)["result"].get("value")

    def fetch(self, url, headers, method="GET"):
        """The status and the headers of the answer, as far as the page may read them."""
        script = f"fetch({json.dumps(url)}, {json.dumps({'headers': headers, 'method': method})}).then((r) => [r.status, Object.fromEntries(r.headers)])"
        told = self.tell("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in told, (url, self.errors)
        return told["result"]["value"]

    def enter(self, field, text):
        """Into the input with this id."""
        self.run(f"{{const field = document.getElementById('{field}'); field.value = '{text}'; field.dispatchEvent(new Event('input'))}}")

    def type_into(self, field, text):
        """Replaces the text of the input with this id, and leaves the focus there."""
        self.run(f"{{const field = document.getElementById('{field}'); field.focus(); field.select()}}")
        self.tell("Input.insertText", text=text)

    def press_enter(self):
        self.tell("Input.dispatchKeyEvent", type="keyDown", key="Enter", windowsVirtualKeyCode=13, text="\r")
        self.tell("Input.dispatchKeyEvent", type="keyUp", key="Enter", windowsVirtualKeyCode=13)

    def click(self, selector):
        assert self.run(f"document.querySelector({json.dumps(selector)}).click(); true"), f"the page has no {selector}"

    def fits(self, width=390):
        """Checks that nothing is wider than a phone's screen, and then returns to a large one."""
        self.look(width, 844)
        wide = self.run("[document.documentElement, ...document.querySelectorAll('.limit > div, section')]"
                        f".filter((box) => box.scrollWidth > Math.min(box.clientWidth, {width})).map((box) => box.innerText)")
        assert wide == [], wide
        self.look(1280, 900)

    def text(self):
        """As it is shown: nothing that is hidden."""
        script = "document.body ? document.body.innerText : ''"
        try:
            shown = self.run(script)
        except AssertionError as error:
            if "navigated" not in str(error):
                raise
            shown = self.run(script)  # the page reloaded itself while it was read
        return " ".join((shown or "").split())

    def shows(self, *words, within=ANSWERS_WITHIN):
        deadline = time.monotonic() + within
        while any(word not in self.text() for word in words):
            assert time.monotonic() < deadline, f"not shown within {within:g} s: {words}\n{self.text()}"
            time.sleep(0.1)

    def look(self, width, height, dark=False):
        """As on a screen of this size."""
        self.tell("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=width < 600)
        self.tell("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}])

    def picture(self, file):
        with open(file, "wb") as image:
            image.write(base64.b64decode(self.tell("Page.captureScreenshot")["data"]))


@contextlib.contextmanager
def browser():
    commands, answers = os.pipe(), os.pipe()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        # It reads its third and writes its fourth file.
        shell = f'exec "$0" "$@" 3<&{commands[0]} 4>&{answers[1]}'
        process = subprocess.Popen(
            ["bash", "-c", shell, CHROMIUM, "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
             "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
             "--remote-debugging-pipe", f"--user-data-dir={profile}"],
            pass_fds=(commands[0], answers[1]), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        os.close(commands[0])
        os.close(answers[1])
        try:
            yield Page(answers[0], commands[1])
        finally:
            process.terminate()
            process.wait(timeout=ANSWERS_WITHIN)
            os.close(commands[1])
            os.close(answers[0])
