// Runs the rear camera while the page is visible, and reports the codes that it is pointed at.

import { Aim } from "./aim.js";
import { Reader } from "./reader.js";

/** @typedef {"on" | "insecure" | "denied" | "missing" | "busy" | "failed"} State Each has a text, `camera.STATE`. */

/** The pause between frames, which saves the battery. */
const PAUSE_MS = 80;
const CONSTRAINTS = { video: { facingMode: "environment", width: { ideal: 1280 }, height: { ideal: 720 } } };
/** @type {Record<string, State>} */
const PROBLEMS = {
  NotAllowedError: "denied",
  SecurityError: "denied",
  NotFoundError: "missing",
  NotReadableError: "busy",
};

/**
 * Starts the camera. No frame is read while `onCode` runs.
 * @param {HTMLVideoElement} video
 * @param {{ onCode: (text: string) => unknown, onState: (state: State) => unknown }} listeners
 */
export function watchCamera(video, { onCode, onState }) {
  const aim = new Aim();
  /**
   * Identifies the camera's current run, from `start` to `stop`. A run ends when it sees that this has changed.
   * @type {{ track?: MediaStreamTrack }}
   */
  let currentRun = {};

  /**
   * Returns when the run is stopped or the camera is lost.
   * @param {typeof currentRun} run
   * @param {Reader} reader
   */
  async function watch(run, reader) {
    const stream = await navigator.mediaDevices.getUserMedia(CONSTRAINTS);
    const track = (run.track = stream.getVideoTracks()[0]);
    if (run !== currentRun) return;
    Object.assign(video, { muted: true, playsInline: true, srcObject: stream });
    for (let wasMuted; run === currentRun && track.readyState === "live";) {
      // A phone call or another app mutes the track, and may pause the video.
      if (track.muted !== wasMuted) onState(track.muted ? "busy" : "on");
      wasMuted = track.muted;
      if (video.paused) video.play().catch(() => undefined);
      if (!track.muted && video.readyState >= video.HAVE_CURRENT_DATA && video.videoWidth) {
        const codes = await reader.read(video);
        const text = run === currentRun && aim.next(codes, performance.now());
        if (text) await Promise.resolve(text).then(onCode).catch(reportError);
      }
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }

  function stop() {
    document.removeEventListener("visibilitychange", start);
    currentRun.track?.stop();
    currentRun = {};
  }

  async function start() {
    stop();
    document.addEventListener("visibilitychange", start);
    if (document.hidden) return;
    const run = currentRun;
    const reader = new Reader();
    const problem = await watch(run, reader).catch((error) => (isSecureContext ? PROBLEMS[error.name] : "insecure"));
    run.track?.stop();
    reader.close();
    if (run === currentRun) onState(problem ?? "failed");
  }

  start();
  return {
    start,
    stop,
    hasTorch: () => Boolean(Reflect.get(currentRun.track?.getCapabilities?.() ?? {}, "torch")),
    /** @param {boolean} torch */
    torch: (torch) =>
      currentRun.track
        ?.applyConstraints({ advanced: [/** @type {MediaTrackConstraintSet} */ ({ torch })] })
        .catch(() => undefined),
  };
}
