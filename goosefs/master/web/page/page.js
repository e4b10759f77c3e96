// The masters' page. It asks the JSON API (docs/reference/web-api.md) and draws what comes back; nothing is kept.
"use strict";

const OVERVIEW_MS = 3000, HISTORY_MS = 15000, HEIGHT = 200;
const RANGES = [["15 min", 900], ["1 h", 3600], ["8 h", 28800]];

let overview = null, past = null, range = 0, charts = [];
const files = { path: "/", entries: [], more: false, listed: true, error: "" };

// ---- elements: text is always text, whatever a file is called ----

function el(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes || {})) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (value !== false && value != null) element.setAttribute(name, value);
  }
  element.append(...children.flat(Infinity).filter(child => child != null && child !== false));
  return element;
}

const card = (...children) => el("section", { class: "card" }, ...children);
const number = value => el("td", { class: "number" }, value);

function table(titles, rows, none) {
  if (rows.length === 0) return el("p", { class: "quiet" }, none);
  const head = titles.map(title => title.startsWith("#")
    ? el("th", { class: "number", scope: "col" }, title.slice(1)) : el("th", { scope: "col" }, title));
  return el("div", { class: "table" }, el("table", {}, el("thead", {}, el("tr", {}, head)), el("tbody", {}, rows)));
}

// ---- numbers for people, in the units of the commands ----

function size(bytes) {
  const units = ["B", "KB", "MB", "GB", "TB", "PB"];
  let unit = 0;
  while (bytes >= 1000 && unit < units.length - 1) { bytes /= 1024; unit++; }
  return (unit === 0 || bytes >= 100 ? Math.round(bytes) : bytes.toFixed(1)) + " " + units[unit];
}
const speed = bytes => size(bytes) + "/s";
const percent = ratio => ratio < 0 ? "–" : (ratio > 0.995 && ratio < 1 ? "99.5" : Math.round(ratio * 100)) + " %";
const day = at => at.toLocaleTimeString([], { hour: "2-digit", minute: "2-digit" });
const ms = value => value === 0 ? "–" : value >= 1000 ? (value / 1000).toFixed(1) + " s" : value.toFixed(value < 10 ? 1 : 0) + " ms";

function time(seconds) {
  if (seconds < 90) return Math.round(seconds) + " s";
  if (seconds < 5400) return Math.round(seconds / 60) + " min";
  if (seconds < 172800) return Math.round(seconds / 3600) + " h";
  return Math.round(seconds / 86400) + " days";
}

function bar(part, whole) {
  const ratio = whole > 0 ? part / whole : 0;
  return el("span", { class: "state-bar" }, el("progress", { max: 1, value: ratio, "aria-label": percent(ratio) }), " " + percent(ratio));
}

const state = (kind, text) => el("span", { class: "state " + kind }, text);

// ---- charts ----

// One point for each step; the present one is not over yet.
function points(pick) {
  const n = past.cachedBytes.length - 1, first = Math.max(0, n - Math.ceil(range * 1000 / past.stepMs));
  const out = [];
  for (let i = first; i < n; i++) out.push(pick(i));
  return out;
}

// A value without neighbours has no line, so it gets a point.
function alone(plot, series) {
  const values = plot.data[series];
  return values.flatMap((value, i) => value != null && values[i - 1] == null && values[i + 1] == null ? [i] : []);
}

function drawChart(place, unit, lines) {
  const style = getComputedStyle(document.documentElement);
  const color = name => style.getPropertyValue(name).trim();
  const colors = ["--main", "--second", "--third", "--fourth"].map(color);
  const n = past.cachedBytes.length - 1, step = past.stepMs / 1000;
  const end = Math.floor(past.endMs / past.stepMs) * step;
  let at = n - Math.max(0, n - Math.ceil(range / step));
  const x = points(() => end - step * at--);
  const axis = { stroke: color("--quiet"), grid: { stroke: color("--line"), width: 1 }, ticks: { show: false } };
  const plot = new uPlot({
    width: Math.max(200, place.clientWidth), height: HEIGHT, legend: { show: false }, cursor: { y: false },
    scales: { x: { range: [end - range, end] }, y: { range: (u, low, high) => [0, high > 0 ? high * 1.1 : 1] } },
    axes: [Object.assign({ size: 30, values: (u, times) => times.map(at => day(new Date(at * 1000))) }, axis),
      Object.assign({ size: 70, values: (u, values) => values.map(value => value === 0 ? "0" : unit(value)),
        incrs: unit === speed ? Array.from({ length: 60 }, (none, i) => 2 ** i) : undefined }, axis)],
    series: [{}].concat(lines.map((line, i) => ({ stroke: colors[i % 4], width: 2, points: { size: 5, show: true, filter: alone } }))),
  }, [x].concat(lines.map(line => points(line.pick))), place);
  charts.push({ plot, place });
}

function chart(title, unit, lines) {
  const place = el("div", { class: "chart", role: "img", "aria-label": title });
  const legend = el("div", { class: "legend quiet" }, lines.map((line, i) =>
    el("span", {}, el("i", { class: "c" + i % 4 }), line.name)));
  if (past) queueMicrotask(() => place.isConnected && drawChart(place, unit, lines));
  return card(el("div", { class: "head" }, el("h2", {}, title), legend), place);
}

function historyCharts() {
  const perSecond = (...names) => i => names.reduce((sum, name) => sum + past[name][i], 0) / (past.stepMs / 1000);
  const mean = (ns, n) => n > 0 ? ns / n / 1e6 : null;
  const mounts = past ? past.mounts.slice(0, 4) : [];
  const nameOf = id => (overview.mounts.find(mount => mount.id === id) || { path: "removed mount" }).path;
  const ratio = i => {
    const cached = past.cachedBytes[i] + past.localBytes[i], all = cached + past.missedBytes[i];
    return all > 0 ? cached / all : null;
  };
  return el("div", { class: "charts" },
    chart("Throughput", speed, [
      { name: "cache hits", pick: perSecond("cachedBytes", "localBytes") },
      { name: "origin reads", pick: i => past.mounts.reduce((sum, mount) => sum + mount.bytes[i], 0) / (past.stepMs / 1000) },
      { name: "writes", pick: perSecond("writtenBytes") }]),
    chart("Cache hit ratio", percent, [{ name: "of bytes read", pick: ratio }]),
    chart("Read latency", ms, [{ name: "seen by applications", pick: i => mean(past.readNs[i], past.reads[i]) }]),
    chart("Origin latency", ms, mounts.length === 0 ? [] :
      mounts.map(mount => ({ name: nameOf(mount.id), pick: i => mean(mount.ns[i], mount.reads[i]) }))));
}

function ranges() {
  return el("div", { role: "group", "aria-label": "Time" }, RANGES.map(([name, seconds]) =>
    el("button", { type: "button", "aria-pressed": String(range === seconds), click: () => { range = seconds; draw(); } }, name)));
}

// ---- the parts of the page ----

function health() {
  const words = { ok: "Healthy", warning: "Degraded", error: "Unhealthy" };
  const all = overview.health;
  return el("section", { class: "card health " + all.state, id: "health" },
    el("h1", {}, el("span", {}, words[all.state])),
    all.findings.length === 0 ? el("p", {}, all.text) :
      el("ul", {}, all.findings.map(one => el("li", { class: one.state }, one.text, el("div", { class: "quiet" }, one.help)))));
}

function tiers() {
  const sum = { capacity: 0, used: 0 };
  for (const worker of overview.workers) {
    for (const tier of worker.live ? worker.tiers : []) { sum.capacity += tier.capacity; sum.used += tier.used; }
  }
  return sum;
}

function tile(title, value, more) {
  return card(el("span", { class: "quiet" }, title), el("b", {}, value), el("span", { class: "quiet" }, more));
}

function overviewPart() {
  const now = overview.perSecond, room = tiers();
  const live = overview.workers.filter(worker => worker.live).length;
  const lost = overview.workers.filter(worker => !worker.live && !worker.decommissioned).length;
  return [health(),
    el("div", { class: "tiles" },
      tile("Read throughput", speed(now.readBytes), speed(overview.mounts.reduce((sum, mount) => sum + mount.origin.bytes, 0)) + " from origins"),
      tile("Cache hit ratio", percent(now.hitRatio), "last minute"),
      tile("Read latency", ms(now.readMs), now.errors > 0 ? now.errors.toFixed(1) + " errors/s" : "no errors"),
      tile("Cache used", percent(room.capacity > 0 ? room.used / room.capacity : -1), size(room.used) + " of " + size(room.capacity)),
      tile("Workers", String(live), lost > 0 ? lost + " lost" : "none lost"),
      tile("Clients", String(overview.clients.all), "FUSE mounts")),
    el("div", { class: "head" }, el("h2", {}, "History"), ranges()), historyCharts(), mountsPart(), masters()];
}

function masters() {
  return card(el("h2", {}, "Masters"), table(["Address", "Role", "#Lag (entries)", "#Last contact"], overview.masters.map(master =>
    el("tr", {}, el("td", {}, master.rpcAddress), el("td", {}, master.role === "LEADER" ? state("ok", "leader") : "follower"),
      number(master.entriesBehind < 0 ? "–" : String(master.entriesBehind)),
      number(master.lastContactMs < 0 ? "–" : time(master.lastContactMs / 1000) + " ago"))), "No masters known."));
}

function workersPart() {
  return [card(el("h2", {}, "Workers"), table(["Worker", "State", "Cache", "#Read", "#Hit ratio", "#Evicted", "#Files"],
    overview.workers.map(worker => el("tr", {},
      el("td", {}, worker.host), el("td", {}, worker.decommissioned ? worker.live ? "decommissioned, running" : "decommissioned, stopped"
        : worker.live ? worker.failingMounts.length > 0 ? state("error", "origin reads fail")
        : state("ok", "live") : state("error", "lost for " + time(worker.lastHeartbeatMs / 1000))),
      el("td", {}, worker.tiers.map(tier => el("div", {}, tier.alias + " ", bar(tier.used, tier.capacity), " of " + size(tier.capacity)))),
      number(speed(worker.perSecond.cachedBytes + worker.perSecond.missedBytes)), number(percent(worker.perSecond.hitRatio)),
      number(speed(worker.perSecond.evictedBytes)), number(String(worker.cachedFiles)))), "No worker has registered yet."))];
}

function claim(mountpoint) {
  const found = /\/goosefs\/([^/]+)\/([^/]+)\/goosefs-fuse(\.second)?$/.exec(mountpoint);
  return found ? found[1] + "/" + found[2] : mountpoint;
}

function clientsPart() {
  const { all, busiest } = overview.clients;
  return [card(el("h2", {}, "Clients"), all > busiest.length && el("p", { class: "quiet" }, "The busiest " + busiest.length + " of " + all + "."),
    table(["Pod or host", "Claim or mount", "#Read", "#Written", "#Read latency", "#Errors"], busiest.map(client => el("tr", {},
      el("td", {}, client.host), el("td", { class: "wide" }, claim(client.mountpoint)), number(speed(client.perSecond.readBytes)),
      number(speed(client.perSecond.writtenBytes)), number(ms(client.perSecond.readMs)),
      number(client.perSecond.errors > 0 ? client.perSecond.errors.toFixed(1) + "/s" : "0"))), "No clients."))];
}

function originState(origin) {
  if (origin.silent) return state("error", "unreachable");
  if (origin.throttles) return state("warning", "throttled");
  if (origin.readMs >= 1000) return state("warning", "slow");
  return origin.reads > 0 ? state("ok", "reachable") : state("off", "idle");
}

function mountsPart() {
  return card(el("h2", {}, "Mounts"), table(["Path", "Origin", "State", "#Origin reads", "#Origin latency", "Cached"], overview.mounts.map(mount =>
    el("tr", {}, el("td", {}, el("a", { href: "#files" + encodeURI(mount.path) }, mount.path)),
      el("td", { class: "wide" }, mount.ufs, mount.readOnly ? "" : " (writable)"), el("td", {}, originState(mount.origin)),
      number(speed(mount.origin.bytes)), number(ms(mount.origin.readMs)),
      el("td", {}, mount.bytes === undefined ? "counting" : mount.bytes === 0 ? "–" : [bar(mount.cachedBytes, mount.bytes), " of " + size(mount.bytes)]))),
    "Nothing is mounted."));
}

function left(load) {
  const seconds = (overview.timeMs - load.startedMs) / 1000;
  if (load.state !== "RUNNING" || load.listing || load.bytesDone === 0) return "–";
  return time((load.bytes - load.bytesDone) * seconds / load.bytesDone);
}

function loadsPart() {
  const kinds = { RUNNING: ["ok", "running"], COMPLETE: ["off", "complete"], FAILED: ["error", "failed"], STOPPED: ["off", "stopped"] };
  const loads = overview.loads.slice().sort((a, b) => b.startedMs - a.startedMs);
  return [card(el("h2", {}, "Loads"), table(["Load", "Paths", "State", "Progress", "#Files", "#Time left", "Started"], loads.map(load => el("tr", {},
    el("td", {}, load.id), el("td", { class: "wide" }, load.paths.join(" "), load.error && el("div", { class: "quiet" }, load.error)),
    el("td", {}, state(...kinds[load.state]), load.filesMissing > 0 && el("div", {}, load.filesMissing + " files are missing")),
    el("td", {}, load.listing ? "listing" : [bar(load.bytesDone, load.bytes), " of " + size(load.bytes)]),
    number(load.filesDone + " of " + load.files), number(left(load)), el("td", {}, new Date(load.startedMs).toLocaleString()))),
  "No loads. Prefetch files with goosefs fs load PATH, or with a DataLoad."))];
}

function filesPart() {
  const names = files.path.split("/").filter(Boolean);
  const path = name => (files.path === "/" ? "" : files.path) + "/" + name;
  const crumbs = names.map((name, i) => [" / ", el("a", { href: "#files" + encodeURI("/" + names.slice(0, i + 1).join("/")) }, name)]);
  const rows = files.entries.map(entry => el("tr", {},
    el("td", { class: "wide" }, entry.directory ? el("a", { href: "#files" + path(entry.name).split("/").map(encodeURIComponent).join("/") }, entry.name + "/") : entry.name),
    number(entry.directory ? "" : size(entry.bytes)),
    el("td", {}, entry.directory ? "" : entry.bytes === 0 ? "–" : bar(entry.cachedBytes, entry.bytes), entry.written && " dirty"),
    el("td", {}, entry.modifiedMs > 0 ? new Date(entry.modifiedMs).toLocaleString() : "")));
  return [card(el("h2", {}, el("a", { href: "#files/" }, "all"), crumbs),
    files.error ? el("p", {}, files.error) : table(["Name", "#Size", "Cached", "Modified"], rows,
      files.listed ? "The directory is empty." : "This directory has not been listed at its origin yet."),
    files.more && el("button", { type: "button", click: () => loadFiles(true) }, "More"))];
}

function eventsPart() {
  const kinds = { info: "off", warning: "warning", error: "error" };
  return [card(el("h2", {}, "Leader's log"), table(["Time", "Level", "Message"], overview.events.map(event => el("tr", {},
    el("td", {}, new Date(event.time).toLocaleTimeString()), el("td", {}, state(kinds[event.level] || "off", event.level)),
    el("td", { class: "wide" }, event.text))), "No events."))];
}

const parts = {
  overview: ["Overview", overviewPart], workers: ["Workers", workersPart], clients: ["Clients", clientsPart],
  mounts: ["Mounts", () => [mountsPart()]], loads: ["Loads", loadsPart], files: ["Files", filesPart], events: ["Events", eventsPart],
};

// ---- drawing and asking ----

function part() {
  const name = location.hash.slice(1).split("/")[0];
  return Object.hasOwn(parts, name) ? name : "overview";
}

function draw() {
  if (!overview) return;
  const main = document.getElementById("main"), scrolled = [window.scrollX, window.scrollY];
  charts.forEach(({ plot }) => plot.destroy());
  charts = [];
  document.getElementById("nav").replaceChildren(...Object.entries(parts).map(([name, [title]]) =>
    el("a", { href: "#" + name, "aria-current": name === part() && "page" }, title)));
  main.replaceChildren(...parts[part()][1]());
  document.getElementById("footer").textContent = "Leader " + (overview.leader || "none") + " · up " +
    time((overview.timeMs - overview.startTimeMs) / 1000) + " · " + overview.paths + " files and directories · version " + overview.version;
  document.title = (overview.health.state === "ok" ? "" : "● ") + "GooseFS";
  window.scrollTo(...scrolled);
}

async function get(path) {
  const answer = await fetch(path, { signal: AbortSignal.timeout(10000) });
  if (!answer.ok && answer.status !== 404) throw new Error(answer.statusText);
  return answer.json();
}

async function loadFiles(more) {
  const after = more ? files.entries[files.entries.length - 1].name : "";
  const path = decodeURIComponent(location.hash.slice("#files".length)) || "/";
  const answer = await get("api/v1/files?path=" + encodeURIComponent(path) + "&after=" + encodeURIComponent(after));
  Object.assign(files, { path, error: answer.error || "", more: answer.more, listed: answer.listed,
    entries: (more ? files.entries : []).concat(answer.entries || []) });
  draw();
}

// Somebody who marks text, or uses the keyboard in a table, is not interrupted.
const busy = () => String(getSelection()) !== "" || document.getElementById("main").contains(document.activeElement);

async function refresh() {
  try {
    overview = await get("api/v1/overview");
    document.getElementById("away").hidden = true;
    if (!past || Date.now() - past.asked > HISTORY_MS) past = Object.assign(await get("api/v1/history"), { asked: Date.now() });
    range = range || (past.cachedBytes.length * past.stepMs < 1200000 ? 900 : 3600);
    if (!busy()) draw();
  } catch (error) {
    document.getElementById("away").hidden = false;
  }
}

async function keepFresh() {
  for (;;) {
    if (document.visibilityState === "visible") await refresh();
    await new Promise(done => setTimeout(done, OVERVIEW_MS));
  }
}

function setTheme(theme) {
  document.documentElement.dataset.theme = theme;
  try { localStorage.setItem("theme", theme); } catch (error) { /* a browser may forbid that */ }
  draw();
}

function firstTheme() {
  try { if (localStorage.getItem("theme")) return localStorage.getItem("theme"); } catch (error) { /* as above */ }
  return matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
}

document.documentElement.dataset.theme = firstTheme();
document.getElementById("theme").addEventListener("click", () =>
  setTheme(document.documentElement.dataset.theme === "dark" ? "light" : "dark"));
addEventListener("hashchange", () => part() === "files" ? loadFiles(false) : draw());
addEventListener("resize", () => charts.forEach(({ plot, place }) => plot.setSize({ width: place.clientWidth, height: HEIGHT })));
document.addEventListener("visibilitychange", () => document.visibilityState === "visible" && refresh());
if (part() === "files") loadFiles(false);
keepFresh();
