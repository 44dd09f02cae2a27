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
   * The current use of the camera. A replaced one ends at its next step.
   * @type {{ track?: MediaStreamTrack }}
   */
  let current = {};

  /**
   * Returns when the use is replaced or the camera is lost.
   * @param {typeof current} use
   * @param {Reader} reader
   */
  async function watch(use, reader) {
    const stream = await navigator.mediaDevices.getUserMedia(CONSTRAINTS);
    const track = (use.track = stream.getVideoTracks()[0]);
    if (use !== current) return;
    Object.assign(video, { muted: true, playsInline: true, srcObject: stream });
    for (let wasMuted; use === current && track.readyState === "live";) {
      // A phone call or another app mutes the track, and may pause the video.
      if (track.muted !== wasMuted) onState(track.muted ? "busy" : "on");
      wasMuted = track.muted;
      if (video.paused) video.play().catch(() => undefined);
      if (!track.muted && video.readyState >= video.HAVE_CURRENT_DATA && video.videoWidth) {
        const codes = await reader.read(video);
        const text = use === current && aim.next(codes, performance.now());
        if (text) await Promise.resolve(text).then(onCode).catch(reportError);
      }
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }

  function stop() {
    document.removeEventListener("visibilitychange", start);
    current.track?.stop();
    current = {};
  }

  async function start() {
    stop();
    document.addEventListener("visibilitychange", start);
    if (document.hidden) return;
    const use = current;
    const reader = new Reader();
    const problem = await watch(use, reader).catch((error) => (isSecureContext ? PROBLEMS[error.name] : "insecure"));
    use.track?.stop();
    reader.close();
    if (use === current) onState(problem ?? "failed");
  }

  start();
  return {
    start,
    stop,
    hasTorch: () => Boolean(Reflect.get(current.track?.getCapabilities?.() ?? {}, "torch")),
    /** @param {boolean} torch */
    torch: (torch) =>
      current.track
        ?.applyConstraints({ advanced: [/** @type {MediaTrackConstraintSet} */ ({ torch })] })
        .catch(() => undefined),
  };
}
