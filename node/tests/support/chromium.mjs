// Starts Chromium for tests and benchmarks.

import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";

/** Loads a package of `node/interfaces/package.json`. */
export const require = createRequire(new URL("../../interfaces/", import.meta.url));

/** No public name resolves, so the browser's own services cannot reach the network either. */
const RESOLVER_RULES = "MAP *.localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1";

const DISABLED_FEATURES = [
  // Each window would spend over a second of CPU time on its address bar.
  "InitialWebUI,WebUIOmniboxAimPopup,WebUIOmniboxPopup",
  // This list replaces Playwright's, so it repeats those.
  "AimEnabled,AvoidCorsURLLoaderRestartOnRedirect,AvoidUnnecessaryBeforeUnloadCheckSync,DestroyProfileOnBrowserClose",
  "HttpsFirstBalancedModeAutoEnable,HttpsUpgrades,LensOverlay,MediaRouter,NetworkTimeServiceQuerying,OptimizationHints",
  "PaintHolding,PreconnectToSearch,SuppressFullscreenFromUnfocusedView,ThirdPartyStoragePartitioning",
];

export function launch(...flags) {
  const executablePath = process.env.CHROMIUM ?? execFileSync("which", ["chromium"], { encoding: "utf8" }).trim();
  const args = ["--disable-gpu", "--disable-quic", `--host-resolver-rules=${RESOLVER_RULES}`, ...flags];
  args.push(`--disable-features=${DISABLED_FEATURES.join(",")}`);
  return require("playwright-core").chromium.launch({ executablePath, args });
}
