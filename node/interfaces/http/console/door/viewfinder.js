// The camera's picture, with its torch and its problems.

import { watchCamera } from "../camera/camera.js";
import { button, fill, h, mutedText } from "../dom.js";
import { t } from "../text.js";

/**
 * @param {(text: string) => Promise<void>} onCode
 * @param {AbortSignal} signal Stops the camera.
 */
export function viewfinder(onCode, signal) {
  const video = h("video", { id: "camera", hidden: true, "aria-hidden": "true" });
  const controls = h("div", { class: "stack" });
  const torch = button(t("camera.torch"), () => {
    const isOn = torch.getAttribute("aria-pressed") !== "true";
    torch.setAttribute("aria-pressed", String(isOn));
    camera.torch(isOn);
  });
  /** @param {string} state */
  function onState(state) {
    video.hidden = state !== "on";
    torch.setAttribute("aria-pressed", "false");
    fill(
      controls,
      state === "on"
        ? camera.hasTorch() && torch
        : [mutedText(t(`camera.${state}`)), button(t("camera.retry"), () => camera.start())],
    );
  }
  const camera = watchCamera(video, { onCode, onState });
  signal.addEventListener("abort", () => camera.stop());
  return [video, controls];
}
