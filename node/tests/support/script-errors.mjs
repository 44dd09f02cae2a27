// Finds bugs in a page's scripts even if the page catches them, by pausing Chromium's debugger at every exception.

const BUG = /^(TypeError|ReferenceError|RangeError|SyntaxError)/;
/** Leaving a page interrupts its requests. */
const INTERRUPTED = /^TypeError: Failed to fetch$/m;

/** Returns a list to which the stack trace of each bug is added. */
export async function scriptErrors(page) {
  const errors = [];
  const session = await page.context().newCDPSession(page);
  session.on("Debugger.paused", ({ data }) => {
    const trace = data?.description ?? "";
    if (BUG.test(trace) && !INTERRUPTED.test(trace)) errors.push(trace);
    // The page may be gone by now.
    session.send("Debugger.resume").catch(() => {});
  });
  await session.send("Debugger.enable");
  await session.send("Debugger.setPauseOnExceptions", { state: "all" });
  return errors;
}
