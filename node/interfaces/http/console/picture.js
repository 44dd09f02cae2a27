// Uploads an event's picture. The browser shrinks it first, which also drops metadata such as a photo's location.

import { send, withQuery } from "./api.js";
import { t } from "./text.js";

const SIDE_MAX = 1400;
const BYTES_WANTED = 150_000;

/**
 * Returns a picture as a JPEG.
 * @param {File} file
 * @param {number} sideMax In pixels.
 * @param {number} bytesWanted
 */
export async function shrink(file, sideMax, bytesWanted) {
  const picture = await createImageBitmap(file).catch(() => Promise.reject(new Error(t("details.picture.unreadable"))));
  const scale = Math.min(1, sideMax / Math.max(picture.width, picture.height));
  const canvas = new OffscreenCanvas(Math.ceil(picture.width * scale), Math.ceil(picture.height * scale));
  const context = /** @type {OffscreenCanvasRenderingContext2D} */ (canvas.getContext("2d"));
  // JPEG has no transparency.
  context.fillStyle = "white";
  context.fillRect(0, 0, canvas.width, canvas.height);
  context.imageSmoothingQuality = "high";
  context.drawImage(picture, 0, 0, canvas.width, canvas.height);
  let jpeg = new Blob();
  for (const quality of [0.85, 0.7, 0.5]) {
    jpeg = await canvas.convertToBlob({ type: "image/jpeg", quality });
    if (jpeg.size <= bytesWanted) break;
  }
  return jpeg;
}

/**
 * @param {File} file
 * @param {string} organiser
 * @returns {Promise<string>} The upload's ID.
 */
export async function uploadPicture(file, organiser) {
  const jpeg = await shrink(file, SIDE_MAX, BYTES_WANTED);
  return (await send("POST", withQuery("/v1/uploads", { organiser, name: file.name }), jpeg)).upload_id;
}
