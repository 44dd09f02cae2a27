// The dialog of every import. The node checks the file after each choice, and nothing changes until it is confirmed.
//
// A *check* is a dry run on the server (the *node*). Its report counts the rows that would be `added`. The *query* has
// the user's choices, such as the sheet and the mapping of columns.

import { Problem, send, withQuery } from "../api.js";
import { dialog, isUnknownOutcome, notify, problemBox, showMessage } from "../ask.js";
import { callout, empty, saveFile } from "../components.js";
import { bar, button, fill, h, mutedText } from "../dom.js";
import { icon } from "../icons.js";
import { mappingStep } from "../mapping.js";
import { t, word } from "../text.js";
import { findings, options } from "./preview.js";

const BYTES_MAX = 16 << 20;
const RETRY_MS = 3000;

/** @typedef {import("./preview.js").Query} Query */

/**
 * @typedef {object} Job
 * @property {string} kind
 * @property {Query} [query] The options that the caller has chosen.
 * @property {Child} [warning]
 * @property {(file: File, query: Query) => Promise<Api["ImportReport"]>} check
 * @property {(file: File, query: Query) => Promise<Api["ImportReport"]>} [commit] Without it, nothing is stored.
 * @property {(report: Api["ImportReport"]) => unknown} done
 */

/**
 * Imports a file into the page's event.
 * @param {Page} page
 * @param {string} kind
 * @param {Query} [query]
 */
export function importDialog(page, kind, query) {
  /**
   * @param {`${Http.EventPath}/imports${"" | "/check"}`} path
   * @returns {Job["check"]}
   */
  const post = (path) => (file, chosen) => send("POST", withQuery(path, { kind, ...chosen }), file);
  // Leaving test mode discards what the other kinds import.
  const isTemporary = page.event.test_mode && !["house-seats", "promo-codes"].includes(kind);
  open({
    kind,
    query,
    warning: isTemporary && callout("warn", t("import.test_mode")),
    check: post(`${page.path}/imports/check`),
    commit: post(`${page.path}/imports`),
    done: () => page.signal.aborted || page.reload(),
  });
}

/**
 * @param {Page} page
 * @param {Api["MembershipPlan"]} plan
 */
export function importMembers(page, { event_id, test_mode }) {
  /** @type {(preview: boolean) => Job["check"]} */
  const post = (preview) => (file, chosen) =>
    send("POST", withQuery(`/v1/events/${event_id}/members/import`, { preview, ...chosen }), file);
  open({
    kind: "members",
    warning: test_mode && callout("warn", t("import.test_mode")),
    check: post(true),
    commit: post(false),
    done: () => page.signal.aborted || page.reload(),
  });
}

/**
 * Turns a list of seats into a plan.
 * @param {(plan: unknown) => unknown} use
 * @param {File} [chosen]
 */
export function importSeatList(use, chosen) {
  open(
    {
      kind: "seats",
      check: (file, query) =>
        send("POST", withQuery("/v1/plans/seat-list", { name: file.name.replace(/\.\w+$/, ""), ...query }), file),
      done: (report) => use(report.plan),
    },
    chosen,
  );
}

/**
 * @param {Job} job
 * @param {File} [first]
 */
function open(job, first) {
  const { kind } = job;
  const body = h("div", { class: "stack" });
  const outcome = h("div");
  const buttons = bar();
  const status = h("span", { role: "status", class: "quiet grow" });
  const picker = h("input", {
    type: "file",
    class: "unseen",
    accept: ".csv,.tsv,.txt,.xlsx,.xls,.ods",
    onchange: () => choose(picker.files?.[0]),
  });
  const caption = h("span", {}, h("strong", {}, t("import.choose")), h("small", {}, t("import.formats")));
  const example = button(
    [icon("download"), t("import.example")],
    // The byte order mark makes spreadsheets read the file as UTF-8.
    () => saveFile(`${kind}.csv`, new Blob([`\ufeff${t(`import.${kind}.example`)}\n`])),
    "ghost small",
  );
  const fields = h(
    "fieldset",
    { class: "stack" },
    mutedText(t(`import.${kind}.about`)),
    job.warning,
    h("label", { class: "import-file" }, icon("upload"), caption, picker),
    fill(body, bar(example)),
  );
  /** @param {DragEvent} event */
  const drop = (event) => {
    event.preventDefault();
    if (event.type === "drop" && !fields.disabled) choose(event.dataTransfer?.files[0]);
  };
  const root = h(
    "div",
    { class: "stack import", ondragover: drop, ondrop: drop },
    fields,
    outcome,
    h("div", { class: "bar import-foot" }, buttons, status),
  );
  const close = () => root.closest("dialog")?.close();
  const cancel = button(t("cancel"), close);
  /** @type {File} */
  let file;
  /** @type {Query} */
  let query = { ...job.query };
  /** @type {Api["ImportReport"] | undefined} */
  let shown;
  /** Counts the checks, so that a late answer is ignored. */
  let latestCheck = 0;
  const step = mappingStep({
    label: (name) => t(`import.field.${name}`),
    meaningLabel: (meaning) =>
      meaning.startsWith("type:")
        ? t("import.meaning.type", { name: meaning.slice(5) })
        : word("import.meaning", meaning),
    onChange: () => change({}),
  });

  /** @param {File} [chosen] */
  async function choose(chosen) {
    if (!chosen) return;
    latestCheck++;
    fill(buttons, cancel);
    try {
      if (chosen.size > BYTES_MAX) throw new Error(t("import.too_large"));
      // A browser refuses to send a file that was saved again after it was chosen.
      file = new File([await chosen.arrayBuffer()], chosen.name);
    } catch (error) {
      [body, status].forEach((part) => fill(part));
      fill(outcome, problemBox(error, null));
      return;
    } finally {
      picker.value = "";
    }
    fill(caption, h("strong", {}, file.name), h("small", {}, t("import.another")));
    fill(body);
    // A corrected file keeps the choices, as long as its headings are the same.
    const before = shown;
    const isMapped = ["sheet", "header_row", "mapping"].some((name) => query[name] != null);
    /** @param {Api["ImportReport"]} [report] */
    const headings = (report) => String(report?.columns.map((column) => column.heading));
    const thisCheck = latestCheck + 1;
    const after = await change({});
    if (isMapped && latestCheck === thisCheck && headings(after) !== headings(before)) {
      await change({ sheet: null, header_row: null });
    }
  }

  /**
   * Checks the file, once no import is in progress.
   * @param {() => boolean} isWanted
   */
  async function checked(isWanted) {
    for (;;) {
      try {
        return await job.check(file, query);
      } catch (error) {
        if (!(error instanceof Problem && error.reason === "IMPORT_UNDER_WAY" && root.isConnected && isWanted())) {
          throw error;
        }
        status.textContent = t("import.waiting");
        await new Promise((resume) => setTimeout(resume, RETRY_MS));
      }
    }
  }

  /**
   * Applies changed choices, checks the file again and shows the report.
   * @param {Query} changes
   */
  async function change(changes) {
    const thisCheck = ++latestCheck;
    if ("header_row" in changes) step.reset();
    query = { ...query, ...changes, mapping: step.query() ?? null };
    status.textContent = t("import.checking");
    fill(outcome);
    fill(buttons, h("button", { class: "primary", disabled: true }, t("import.go")), cancel);
    try {
      const report = await checked(() => thisCheck === latestCheck);
      if (thisCheck === latestCheck) show(report);
      return report;
    } catch (error) {
      if (thisCheck === latestCheck) fail(error, () => change({}));
    }
  }

  /**
   * @param {unknown} error
   * @param {() => unknown} retry
   */
  function fail(error, retry, isWrite = false) {
    fill(status);
    // A check changes nothing, so its outcome is never in doubt.
    const problem = isUnknownOutcome(error) && !isWrite ? new Problem({ reason: "NO_ANSWER", retry: "later" }) : error;
    fill(outcome, problemBox(problem, retry, isWrite)).scrollIntoView({ block: "center" });
  }

  /** @param {Api["ImportReport"]} report */
  function show(report) {
    const focused = body.contains(document.activeElement) && document.activeElement?.getAttribute("name");
    step.show(report.mapping);
    const [count, isBlocked] = [report.added, report.error_count > 0 || !step.isComplete()];
    const isReady = !isBlocked && Boolean(report.added || report.plan);
    step.element.open ||= isBlocked;
    shown = report;
    root.classList.add("wide");
    fill(body, findings(report, kind), options(report, kind, query, change), step.element);
    if (focused) /** @type {HTMLElement | null} */ (body.querySelector(`[name="${focused}"]`))?.focus();
    const label =
      isReady && count ? t("import.go.count", { what: t(`import.${kind}.count`, { count }) }) : t("import.go");
    fill(buttons, h("button", { class: "primary", disabled: !isReady, onclick: () => commit(report) }, label), cancel);
    status.textContent = t(isBlocked ? "import.blocked" : isReady ? "import.ready" : "import.nothing");
  }

  /** @param {Api["ImportReport"]} report */
  async function commit(report, isRetry = false) {
    if (!job.commit) {
      close();
      job.done(report);
      return;
    }
    fields.disabled = true;
    fill(outcome);
    fill(buttons, button(t("close"), close));
    status.textContent = t("import.running");
    try {
      if (isRetry) await checked(() => true);
      const result = await job.commit(file, query);
      // A retry counts only the remaining rows, so the total comes from the original check.
      finish(isRetry ? report : result);
    } catch (error) {
      if (!root.isConnected) return showMessage(t(`import.${kind}.title`), problemBox(error, null, true));
      // Another check shows how a long import ended, or which row now conflicts with a sale.
      // `isOpen`: rows may have been stored already. If none is left to add, the import succeeded.
      const isOpen = isRetry || isUnknownOutcome(error);
      const after = await checked(() => true).catch(() => null);
      if (isOpen && after && !after.added && !after.error_count) return finish(report);
      fields.disabled = false;
      show(after ?? report);
      if (after?.error_count) {
        status.textContent = t("import.overtaken");
        return root.scrollIntoView();
      }
      fail(
        isOpen ? new Problem({ reason: after ? "IMPORT_ABORTED" : "UNKNOWN_OUTCOME" }) : error,
        () => commit(report, isOpen),
        true,
      );
    }
  }

  /** @param {Api["ImportReport"]} report */
  function finish(report) {
    const what = t(`import.${kind}.count`, { count: report.added });
    const end = button(t("import.finish"), close, "primary");
    if (!root.isConnected) return notify(t("import.done", { what }));
    root.classList.remove("wide");
    fill(root, h("div", { role: "alert" }, empty("check", t("import.done", { what }), t(`import.${kind}.done`), end)));
    root.closest("dialog")?.addEventListener("close", () => job.done(report));
    end.focus();
  }

  fill(buttons, cancel);
  dialog(t(`import.${kind}.title`), () => root);
  choose(first);
}
