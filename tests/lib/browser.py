"""A headless Chromium in the network of a lab, which trusts the cluster's CA and nothing more.

It is driven by the DevTools protocol over a pipe, which needs no port in the lab's namespace and
no driver: keys are real key events, and the page's Content-Security-Policy stays in force.
"""
import base64
import json
import os
import select
import shutil
import signal
import subprocess
import tempfile

import harness  # noqa: F401 - it puts dev/lab on the path
import lab as labs

ANSWER_S = 60
KEYS = {"Tab": (9, ""), "Enter": (13, "\r"), "Escape": (27, "")}
FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--no-proxy-server",
         "--disable-background-networking", "--disable-component-update", "--disable-sync",
         "--disable-dev-shm-usage", "--disable-extensions", "--hide-scrollbars",
         "--password-store=basic", "--remote-debugging-pipe",
         # These take half of the time of its start.
         "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI,"
         "PreloadTopChromeWebUI,SpareRendererForSitePerProcess,OptimizationHints,MediaRouter"]


def find_chromium():
    """Its path, or None. Importing the CA needs certutil as well."""
    return shutil.which("certutil") and shutil.which(os.environ.get("CHROMIUM", "chromium"))


class Browser:
    """One tab. `requests` and `complaints` grow with what it sends and what its console shows."""

    def __init__(self, lab=None, place=None, namespace=None, ca=None):
        """Without a lab its profile is in `place`, and its only network is that of `namespace`."""
        if lab:
            place, namespace, ca = lab.dir, f"{lab.prefix}-sw", lab.hactl("ca", check=True).stdout
        self.home = tempfile.mkdtemp(prefix="browser-", dir=place)
        self.requests, self.complaints = [], []
        self.unread, self.n_calls, self.session = b"", 0, None
        if ca:
            self.trust(ca)
        network = ["ip", "netns", "exec", namespace] if namespace else ["unshare", "--net"]
        # Chromium wants its pipes as descriptors 3 and 4.
        with open(f"{self.home}/chromium.log", "wb") as log:
            self.process = subprocess.Popen(
                [*network, "sh", "-c",
                 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", find_chromium(), *FLAGS,
                 *(["--no-sandbox"] if os.geteuid() == 0 else []),
                 f"--user-data-dir={self.home}/profile", "about:blank"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0,
                env={**os.environ, "HOME": self.home}, start_new_session=True)
        tab = labs.wait_for("a tab", lambda: [
            t for t in self.call("Target.getTargets")["targetInfos"] if t["type"] == "page"])[0]
        self.session = self.call("Target.attachToTarget", targetId=tab["targetId"],
                                 flatten=True)["sessionId"]
        for domain in ("Network", "Runtime", "Log"):
            self.call(f"{domain}.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.look()

    def trust(self, ca):
        store = f"{self.home}/.pki/nssdb"
        os.makedirs(store)
        labs.run("certutil", "-d", f"sql:{store}", "-N", "--empty-password")
        labs.run("certutil", "-d", f"sql:{store}", "-A", "-a", "-n", "hawser", "-t", "C,,",
                 input=ca)

    def close(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate()

    # ---- the protocol ----

    def receive(self):
        while b"\0" not in self.unread:
            is_ready = select.select([self.process.stdout], [], [], ANSWER_S * labs.stretch())[0]
            more = self.process.stdout.read(1 << 20) if is_ready else b""
            if not more:
                raise labs.LabError("Chromium does not answer: "
                                    + harness.read(f"{self.home}/chromium.log")[-1000:])
            self.unread += more
        message, _, self.unread = self.unread.partition(b"\0")
        return json.loads(message)

    def notice(self, method, params):
        if method == "Network.requestWillBeSent":
            self.requests.append(params["request"])
        elif method == "Runtime.exceptionThrown" or params.get("type") == "error" or (
                method == "Log.entryAdded" and params["entry"]["source"] == "security"):
            self.complaints.append(json.dumps(params)[:600])

    def call(self, method, **params):
        self.n_calls += 1
        message = {"id": self.n_calls, "method": method, "params": params,
                   **({"sessionId": self.session} if self.session else {})}
        self.process.stdin.write(json.dumps(message).encode() + b"\0")
        while (answer := self.receive()).get("id") != self.n_calls:
            self.notice(answer.get("method"), answer.get("params", {}))
        if "error" in answer:  # for example between two pages
            raise labs.NoAnswer(f"{method}: {answer['error']}")
        return answer["result"]

    # ---- what a user does and sees ----

    def open(self, url):
        # A lab's interfaces come and go, and Chromium drops its requests when it sees that.
        labs.wait_for(f"{url} to load", lambda: not self.call("Page.navigate", url=url).get(
            "errorText") and self.has_loaded(), every=0.5, saw=lambda: self.text("body"))

    def has_loaded(self):
        labs.wait_for("the page", lambda: self.js("document.readyState") == "complete")
        return "needs JavaScript" not in self.text("body")

    def look(self, width=1200, scheme="light"):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=640,
                  deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia",
                  features=[{"name": "prefers-color-scheme", "value": scheme}])

    def js(self, expression):
        said = self.call("Runtime.evaluate", expression=expression, returnByValue=True,
                         awaitPromise=True, allowUnsafeEvalBlockedByCSP=False)
        if "exceptionDetails" in said:
            raise labs.LabError(f"{expression}: {said['result'].get('description')}")
        return said["result"].get("value")

    def texts(self, selector):
        """Of each element that matches and is visible."""
        return self.js(f"[...document.querySelectorAll({json.dumps(selector)})]"
                       ".filter((e) => e.checkVisibility()).map((e) => e.innerText)")

    def text(self, selector):
        return "\n".join(self.texts(selector))

    def wait_text(self, selector, wanted, seconds=60):
        labs.wait_for(f"{wanted!r} in {selector}", lambda: wanted in self.text(selector), seconds,
                      saw=lambda: self.text("body"))

    def press(self, key):
        code, text = KEYS[key]
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, code=key,
                      windowsVirtualKeyCode=code, text=text if kind == "keyDown" else "")

    def type(self, text):
        self.call("Input.insertText", text=text)

    def focused(self):
        """What a screen reader would call the control that has the focus."""
        return self.js("(({ ariaLabel, innerText, tagName }) => tagName === 'BODY' ? '' : "
                       "ariaLabel ?? innerText)(document.activeElement)")

    def tab_to(self, name):
        def arrives():
            if self.focused() != name:
                self.press("Tab")
            return self.focused() == name
        labs.wait_for(f"the Tab key to reach {name!r}", arrives, 30, every=0.01,
                      saw=lambda: self.text("body"))

    def activate(self, name):
        self.tab_to(name)
        self.press("Enter")

    def screenshot(self, down_to="footer"):
        """A PNG of the page from its top to the end of an element."""
        width, height = self.js(f"[innerWidth, scrollY + document.querySelector('{down_to}')"
                                ".getBoundingClientRect().bottom]")
        clip = {"x": 0, "y": 0, "width": width, "height": int(height) + 20, "scale": 1}
        return base64.b64decode(
            self.call("Page.captureScreenshot", clip=clip, captureBeyondViewport=True)["data"])

    def save_picture(self, path, down_to="footer"):
        """pngquant, if it is installed, makes the file a third as large."""
        self.js("scrollTo(0, 0)")  # a dialog and its shade cover only what the window shows
        data = self.screenshot(down_to)
        if shutil.which("pngquant"):
            data = subprocess.run(["pngquant", "--nofs", "--strip", "-"], input=data,
                                  stdout=subprocess.PIPE, check=True).stdout
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as f:
            f.write(data)
