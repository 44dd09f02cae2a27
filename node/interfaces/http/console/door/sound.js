// The sound and vibration of a verdict. Browsers allow both only after a tap or a key press.

/** @type {Record<string, {hertz: number[], seconds: number, vibration: number[]}>} */
const SIGNALS = {
  yes: { hertz: [1320], seconds: 0.12, vibration: [60] },
  out: { hertz: [990, 780], seconds: 0.08, vibration: [60, 60, 60] },
  no: { hertz: [330, 250], seconds: 0.25, vibration: [200, 100, 200] },
  unknown: { hertz: [660, 660, 660], seconds: 0.08, vibration: [60, 60, 60, 60, 60] },
};

/** @type {AudioContext | undefined} */
let audio;

export const hasSound = () => audio?.state === "running";

export function enableSound() {
  if (hasSound()) return;
  // An iPhone's silent switch mutes audio sessions unless their type is "playback".
  Object.assign(Reflect.get(navigator, "audioSession") ?? {}, { type: "playback" });
  audio ??= Object.assign(new AudioContext(), { onstatechange: () => dispatchEvent(new Event("changed")) });
  audio.resume().catch(() => {});
}

/** @param {string} tone */
export function play(tone) {
  if (!audio || !hasSound() || !SIGNALS[tone]) return;
  const { hertz, seconds, vibration } = SIGNALS[tone];
  if (navigator.userActivation?.hasBeenActive) navigator.vibrate?.(vibration);
  for (const [index, frequency] of hertz.entries()) {
    const note = new OscillatorNode(audio, { type: "square", frequency });
    const start = audio.currentTime + index * (seconds + 0.05);
    note.connect(new GainNode(audio, { gain: 0.2 })).connect(audio.destination);
    note.start(start);
    note.stop(start + seconds);
  }
}
