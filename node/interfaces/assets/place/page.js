// The visitor's page: loads the evidence that the link names, or a file, and shows what it proves.

import { Finding, read, verify } from "./evidence.js";
import { language, say } from "./texts.js";
import { prove, readLink } from "./visitor.js";

/** About two million visitors. */
const MEGABYTES_MAX = 200;
/** Findings that say nothing against the seller. */
const UNDECIDED = ["link", "noFile", "unreachable", "large", "unreadable", "early"];

const element = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
/** Counts checks: only the latest may write to the page. */
let checks = 0;

/**
 * @param {string} state
 * @param {string} headline
 * @param {import("./visitor.js").Line[]} lines
 */
function show(state, headline, detail = "", lines = []) {
  element("verdict").className = state;
  element("headline").textContent = headline;
  element("detail").textContent = detail;
  element("lines").replaceChildren(
    ...lines.map(({ text, values, isProven }) =>
      Object.assign(document.createElement("li"), {
        textContent: say(text, values),
        className: isProven ? "proven" : "",
      }),
    ),
  );
}

/** @param {ReadableStream<Uint8Array<ArrayBuffer>>} stream */
async function bytesOf(stream) {
  const reader = stream.getReader();
  const parts = /** @type {Uint8Array<ArrayBuffer>[]} */ ([]);
  for (let length = 0, part; (part = (await reader.read()).value); parts.push(part)) {
    if ((length += part.length) <= MEGABYTES_MAX * 1e6) continue;
    await reader.cancel();
    throw new Finding("large", { megabytes: MEGABYTES_MAX });
  }
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

/** @param {string | null} address */
async function download(address) {
  if (!address) throw new Finding("noFile");
  try {
    const { ok, body } = await fetch(address, { credentials: "omit", cache: "no-cache" });
    if (ok && body) return await bytesOf(body);
  } catch (error) {
    if (error instanceof Finding) throw error;
  }
  throw new Finding("unreachable", { address });
}

/** @param {File} [file] */
async function check(file) {
  const own = ++checks;
  /** @type {typeof show} */
  const report = (...what) => (own === checks ? show(...what) : undefined);
  try {
    const link = readLink(location.hash.slice(1));
    report("busy", say("loading"));
    const evidence = await read(await (file ? bytesOf(file.stream()) : download(link.evidence)));
    await verify(evidence.content, (share) => {
      report("busy", say("checking", { percent: Math.floor(100 * share) }));
      return new Promise((painted) => setTimeout(painted));
    });
    const { place, count, lines } = prove(link, evidence);
    report("yes", say("proven", { place, count }), say("provenMore"), lines);
  } catch (error) {
    if (!(error instanceof Finding)) return report("open", say("unknown"), String(error));
    if (UNDECIDED.includes(error.message)) report("open", say("unknown"), say(error.message, error.values));
    else report("no", say("untrue"), say(error.message, error.values), [{ text: "keep" }]);
  }
}

document.documentElement.lang = language;
document.title = say("title");
for (const id of ["title", "about", "choose", "note"]) element(id).textContent = say(id);
element("file").addEventListener("change", () => check(element("file").files?.[0]));
addEventListener("hashchange", () => check());
check();
