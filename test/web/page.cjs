// Looks at the masters' page as a person does: page.cjs STEP URL DIRECTORY-FOR-PICTURES [ARGUMENT]
const { chromium } = require("playwright-core");
const assert = require("node:assert/strict");

const [, , step, url, pictures, argument] = process.argv;
const WAIT = 30000;

async function shown(page, selector, pattern) {
  const place = page.locator(selector);
  await place.filter({ hasText: pattern }).first().waitFor({ timeout: WAIT }).catch(async () => {
    throw new Error(`${selector} does not say ${pattern}, but: ${(await place.allInnerTexts()).join(" | ").slice(0, 2000)}`);
  });
}

const steps = {
  // Everything is well, and each part can be opened.
  async healthy(page) {
    await shown(page, "#health", /Healthy/);
    await shown(page, "main", /Cache hit ratio/);
    await page.locator(".chart canvas").first().waitFor({ timeout: WAIT });
    const parts = { Workers: /live/, Clients: /default\/hbase/, Mounts: /127\.0\.0\.1/, Loads: /complete/, Events: /started/ };
    for (const [name, pattern] of Object.entries(parts)) {
      await page.getByRole("link", { name, exact: true }).click();
      await shown(page, "main", pattern);
    }
    await page.screenshot({ path: `${pictures}/events.png` });
  },

  // A directory with a name that would be a script, if the page let it.
  async files(page) {
    await page.getByRole("link", { name: "Files", exact: true }).click();
    for (const name of argument.split("/")) {
      await page.getByRole("link", { name: `${name}/`, exact: true }).click();
    }
    await shown(page, "main", /100 %/);
    await page.screenshot({ path: `${pictures}/files.png` });
  },

  async slow(page) {
    await shown(page, "#health", /is throttled: its origin http.* rejected/);
    await shown(page, "main", /throttled/);
  },

  async lost(page) {
    await shown(page, "#health", /Worker .* is lost/);
  },
};

async function main() {
  const browser = await chromium.launch({ executablePath: process.env.CHROMIUM,
    args: ["--disable-gpu", "--disable-background-networking", "--disable-component-update", "--disable-sync"] });
  const faults = [];
  for (const [theme, width, height] of [["light", 1280, 1100], ["dark", 1280, 1100], ["light", 390, 844]]) {
    const context = await browser.newContext({ colorScheme: theme, viewport: { width, height }, locale: "en-GB" });
    const page = await context.newPage();
    page.on("pageerror", error => faults.push(String(error)));
    page.on("console", message => message.type() === "error" && faults.push(message.text()));
    page.on("request", request => request.url().startsWith(url) || request.url().startsWith("data:") || faults.push(`asks ${request.url()}`));
    await page.goto(url);
    await page.locator("#health").waitFor({ timeout: WAIT });
    if (width > 1000 && theme === "light") await steps[step](page);
    await page.goto(`${url}#overview`);
    await page.locator("#health").waitFor({ timeout: WAIT });
    await page.waitForTimeout(300); // the charts are drawn behind the text
    const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    assert.ok(wide <= 0, `the page is ${wide} pixels wider than its window of ${width}`);
    await page.screenshot({ path: `${pictures}/${step}-${theme}-${width}.png`, fullPage: width < 1000 });
    await context.close();
  }
  await browser.close();
  assert.deepEqual(faults, []);
}

main().catch(error => { console.error(String(error.stack || error)); process.exit(1); });
