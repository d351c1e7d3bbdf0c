"""Drives the web console in headless Chromium, and finds things by the words that a user sees."""
import os
import shutil

from live import expect, wait_until

try:
    from selenium import webdriver
    from selenium.common.exceptions import StaleElementReferenceException
except ImportError:
    webdriver = None

IS_INSTALLED = webdriver is not None and all(map(shutil.which, ("chromium", "chromedriver")))
TAB, ENTER = "\ue004", "\ue007"  # WebDriver's codes for these keys
FLAGS = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--no-proxy-server", "--hide-scrollbars",
         "--ignore-certificate-errors")  # The console has signed its own certificate.


class Browser:
    """`with Browser(url) as browser:` opens the console. With SCREENSHOTS=DIR, screenshot() saves pictures there."""

    def __init__(self, url):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        for flag in (*FLAGS, *(("--no-sandbox",) if os.geteuid() == 0 else ())):
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        self.url = url
        self.driver = webdriver.Chrome(service=webdriver.chrome.service.Service(shutil.which("chromedriver")), options=options)
        self.set_window()
        self.driver.get(url)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.driver.quit()

    def set_window(self, width=1360, height=860, scheme="light"):
        self.window = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", self.window)
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def script(self, source, *arguments):
        return self.driver.execute_script(source, *arguments)

    def open(self, page):
        """Goes to an address such as `now?search=shop`, and returns when that page is drawn."""
        self.script("location.hash = arguments[0]; return new Promise((done) => setTimeout(done, 50))", f"#/{page}")

    def texts(self, selector):
        """Returns the visible text of each element that matches, with single spaces."""
        texts = self.script("return [...document.querySelectorAll(arguments[0])].map((node) => node.innerText)", selector)
        return [" ".join(text.split()) for text in texts]

    def text(self, selector="body"):
        return " ".join(self.texts(selector))

    def await_text(self, selector, *words, seconds=60):
        """Waits until one element that matches shows all the words, and returns its text."""
        found = []

        def is_shown():
            found[:] = [text for text in self.texts(selector) if all(word in text for word in words)]
            return found

        expect(wait_until(is_shown, seconds), f"no {selector} shows {words}. The page says: {self.text()[:1500]}")
        return found[0]

    def await_loaded(self):
        """Waits until each card has its data, or says why not."""
        expect(wait_until(lambda: not self.texts(".skeleton, [aria-busy=true]"), 90), f"still loading: {self.text()[:1500]}")

    def element(self, selector, word=""):
        self.await_text(selector, word)
        return self.script("return [...document.querySelectorAll(arguments[0])].find((node) => node.innerText.includes(arguments[1]))",
                           selector, word)

    def click(self, selector, word=""):
        def is_clicked():
            try:
                element = self.element(selector, word)
                self.script("arguments[0].scrollIntoView({block: 'center'})", element)
                element.click()
            except StaleElementReferenceException:
                return False
            return True

        expect(wait_until(is_clicked), f"cannot click {selector} {word}")

    def drag(self, selector, start, end):
        """Drags the mouse between two fractions of an element's width."""
        element = self.element(selector)
        self.script("arguments[0].scrollIntoView({block: 'center'})", element)
        width = element.size["width"]
        webdriver.ActionChains(self.driver).move_to_element_with_offset(element, int((start - 0.5) * width), 0).click_and_hold() \
            .move_by_offset(int((end - start) * width), 0).release().perform()

    def fill(self, selector, text):
        self.script("arguments[0].value = arguments[1]; arguments[0].dispatchEvent(new Event('input'))", self.element(selector), text)

    def press(self, *keys):
        self.driver.switch_to.active_element.send_keys(*keys)

    def log_in(self, user, password):
        self.fill("[name=user]", user)
        self.fill("[name=password]", password)
        self.click("button", "Log in")

    def errors(self):
        """Returns the exceptions and violations of the Content-Security-Policy since the last call. Chromium also logs
        each request that fails, which is no fault of the page."""
        return [entry["message"][:300] for entry in self.driver.get_log("browser")
                if entry["level"] == "SEVERE" and not (entry["source"] == "network" and "/api/" in entry["message"])]

    def screenshot(self, name):
        if directory := os.environ.get("SCREENSHOTS"):
            height = min(self.script("return document.documentElement.scrollHeight"), 2400)
            self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {**self.window, "height": height})
            self.driver.save_screenshot(os.path.join(directory, f"{name}.png"))
            self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", self.window)
