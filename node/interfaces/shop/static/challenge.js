// Solves the challenge for joining the queue, and posts the form again. A CAPTCHA service is contacted only after a
// click.

const element = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const form = /** @type {HTMLFormElement} */ (element("challenge"));
const { captcha, script, siteKey: sitekey, action } = form.dataset;

/** @param {string} value */
function answer(value) {
  Object.assign(element("answer"), { value });
  form.submit();
}

function fail() {
  element("failed").hidden = false;
  if (script) element("start").hidden = false;
}

function showWidget() {
  const service = Reflect.get(window, captcha?.startsWith("recaptcha") ? "grecaptcha" : String(captcha));
  if (captcha === "recaptcha-v3") {
    service.execute(sitekey, { action: action || "join" }).then(answer, fail);
  } else {
    const widget = document.createElement("div");
    element("widget").replaceChildren(widget);
    service.render(widget, {
      sitekey,
      size: "compact",
      callback: answer,
      "error-callback": fail,
      ...(action && { action }),
    });
  }
}

if (script) {
  Object.assign(window, { showWidget });
  element("start").addEventListener("click", () => {
    element("start").hidden = true;
    const query = new URLSearchParams({
      onload: "showWidget",
      render: captcha === "recaptcha-v3" ? String(sitekey) : "explicit",
    });
    document.head.append(Object.assign(document.createElement("script"), { src: `${script}?${query}`, onerror: fail }));
  });
} else {
  const worker = new Worker(new URL("./proof-of-work.js", import.meta.url), { type: "module" });
  worker.addEventListener("message", ({ data }) => answer(data));
  worker.addEventListener("error", fail);
  worker.postMessage({ ...form.dataset });
}

export {};
