// Decodes frames away from the page's thread, so that typing and verdicts never wait for the camera.

import { decode } from "./decode.js";

addEventListener("message", ({ data: { frame, turn } }) => postMessage(decode(frame, turn)));
