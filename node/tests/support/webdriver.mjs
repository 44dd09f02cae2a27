// Drives the installed WebKitGTK and Firefox through WebDriver. Playwright works only with its own builds of them.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";

import { freeAddresses, temporaryDirectory } from "./node.mjs";
import { Program, responds, until } from "./program.mjs";

export const [ENTER, RIGHT] = ["\uE007", "\uE014"];

const FIREFOX_SERVICES = `app.normandy.enabled app.update.auto browser.region.update.enabled
  browser.safebrowsing.malware.enabled browser.safebrowsing.phishing.enabled datareporting.healthreport.uploadEnabled
  datareporting.policy.dataSubmissionEnabled dom.push.connection.enabled extensions.systemAddon.update.enabled
  extensions.update.enabled media.gmp-manager.updateEnabled network.captive-portal-service.enabled
  network.connectivity-service.enabled toolkit.telemetry.enabled toolkit.telemetry.unified`.split(/\s+/);

export const ENGINES = {
  // MiniBrowser has no background services.
  WebKit: {
    driver: "WebKitWebDriver",
    capabilities: { "webkitgtk:browserOptions": { binary: process.env.MINIBROWSER, args: ["--automation"] } },
  },
  Firefox: {
    driver: "geckodriver",
    capabilities: {
      "moz:firefoxOptions": {
        binary: process.env.FIREFOX,
        args: ["-headless"],
        prefs: {
          ...Object.fromEntries(FIREFOX_SERVICES.map((name) => [name, false])),
          // No name resolves, so the remaining services cannot reach the network either.
          "network.dns.disabled": true,
          "network.proxy.type": 0,
          "network.trr.mode": 5,
        },
      },
    },
  },
};

/** Runs in the page. Errors are kept in the tab's storage, which outlasts a navigation. */
function watchErrors() {
  if (window.isWatched) return;
  window.isWatched = true;
  for (const type of ["error", "unhandledrejection", "securitypolicyviolation"]) {
    addEventListener(type, (event) => {
      // WebKit asks for this by itself on a page without an icon, such as the sandbox provider's.
      if (event.blockedURI === `${location.origin}/favicon.ico`) return;
      const violation = `${event.violatedDirective} blocks ${event.blockedURI}`;
      sessionStorage.setItem("test-error", event.message ?? event.reason ?? violation);
    });
  }
}

/** Runs in the page. Returns the first visible match, away from sticky bars. */
function findVisible(selector, text) {
  if (document.readyState !== "complete") return null;
  const found = [...document.querySelectorAll(selector)].find(
    (element) => element.getClientRects().length && element.textContent.includes(text),
  );
  found?.scrollIntoView({ block: "center", behavior: "instant" });
  return found;
}

export class Browser {
  /** Starts a browser with an empty profile, which ends with the test. */
  static async start(t, { driver, capabilities }) {
    const [[address], home] = [await freeAddresses(1), temporaryDirectory()];
    const browser = Object.assign(new Browser(), { url: `http://${address}/session` });
    const args = ["--host=127.0.0.1", `--port=${address.split(":")[1]}`];
    const program = new Program(home, args, responds(`http://${address}/status`), {
      path: driver,
      env: { HOME: home, LANG: "en_GB.UTF-8" },
    });
    await program.start();
    t.after(async () => {
      await browser.call("DELETE", "").finally(() => program.kill());
      rmSync(home, { recursive: true, maxRetries: 5 });
    });
    browser.url += `/${(await browser.call("POST", "", { capabilities: { alwaysMatch: capabilities } })).sessionId}`;
    return browser;
  }

  async call(method, path, body) {
    const headers = { "content-type": "application/json" };
    const response = await fetch(this.url + path, { method, headers, body: JSON.stringify(body) });
    const { value } = await response.json();
    assert.ok(response.ok, `${method} ${path}: ${value?.error}: ${value?.message}`);
    return value;
  }

  goto(url) {
    return this.call("POST", "/url", { url });
  }

  evaluate(script, ...args) {
    return this.call("POST", "/execute/sync", { script: `(${watchErrors})(); return (${script})(...arguments)`, args });
  }

  /** Waits for a visible element that contains a text, and returns its path. Fails if a script has failed so far. */
  async find(selector, text = "") {
    // A call fails while the next page loads.
    const probe = () => this.evaluate(findVisible, selector, text).catch(() => null);
    const element = await until(`${selector} ${text}`, probe).catch(async ({ message }) =>
      assert.fail(`${message}\n${await this.evaluate(() => document.body.innerText)}`),
    );
    assert.equal(await this.evaluate(() => sessionStorage.getItem("test-error")), null);
    return `/element/${Object.values(element)[0]}`;
  }

  async click(selector, text) {
    await this.call("POST", `${await this.find(selector, text)}/click`, {});
  }

  async type(selector, text) {
    await this.call("POST", `${await this.find(selector)}/value`, { text });
  }
}
