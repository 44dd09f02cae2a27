// The backup: its state, its destination and its recovery file.

import { get, send } from "../api.js";
import { action, form, formDialog, notify, submit } from "../ask.js";
import { callout, panel, saveFile, segmented } from "../components.js";
import { bar, button, check, figures, fill, h, input, mutedText, refill, values } from "../dom.js";
import { repeat } from "../live.js";
import { recoveryReport } from "../recovery_report.js";
import { browserZone, detail, t, timeElement } from "../text.js";

/** @type {Record<string, string>} */
const TONES = { off: "warn", starting: "info", working: "good", failing: "bad" };
const TEXT = { maxlength: 500, autocapitalize: "off", spellcheck: "false" };

/** @param {string | null | undefined} at */
const when = (at) => timeElement(at, browserZone) || t("backup.never");

/** @param {Api["BackupStatus"]} status */
const progress = (status) => [
  callout(TONES[status.state], t(`backup.state.${status.state}`)),
  status.is_on_data_disk && callout("warn", t("backup.same_disk")),
  status.is_unencrypted && callout("bad", t("backup.unencrypted")),
  status.state !== "off" && [
    h("code", { class: "secret" }, status.destination?.location),
    figures([
      [t("backup.complete"), when(status.complete_until)],
      [t("backup.drill"), when(status.last_drill_at)],
      [t("backup.failure"), when(status.last_failure_at)],
    ]),
  ],
  status.last_failure && h("p", { class: "sentence" }, detail(status.last_failure)),
];

/**
 * Returns the steps that the first real sale waits for.
 * @param {Api["BackupStatus"]} status
 * @param {Page} page
 */
function firstSalePanel({ state, is_on_data_disk, needs_recovery_file }, { may, reload }) {
  const hasPlace = state === "working" && !is_on_data_disk;
  const confirmWaiver = () =>
    formDialog(
      t("backup.waive"),
      mutedText(t("backup.waive.hint")),
      (_, key) => send("POST", "/v1/backup/waiver", undefined, key).then(reload),
      submit(t("backup.waive"), "danger"),
    );
  return panel(
    { title: t("backup.first"), icon: "alert", hint: t("backup.first.hint") },
    callout(hasPlace ? "good" : "warn", t("backup.first.place")),
    callout(hasPlace && !needs_recovery_file ? "good" : "warn", t("backup.first.file")),
    may("sales:dump") && bar(button(t("backup.waive"), confirmWaiver, "ghost danger")),
  );
}

/**
 * @param {Api["BackupStatus"]} status
 * @param {() => Promise<unknown>} reload
 */
function recoveryPanel({ needs_recovery_file: isNeeded }, reload) {
  /** @param {string} key */
  async function download(key) {
    const file = await send("POST", "/v1/backup/recovery-file", undefined, key);
    const content = new Blob([JSON.stringify(file, null, 2)], { type: "application/json" });
    saveFile(`onsale-recovery-${file.created_at.slice(0, 10)}.json`, content);
    await reload();
  }
  return panel(
    { title: t("backup.recovery"), icon: "key", hint: t("backup.recovery.hint") },
    isNeeded ? callout("bad", t("backup.recovery.needed")) : callout("good", t("backup.recovery.current")),
    bar(action(t("backup.recovery.download"), download, isNeeded ? "primary" : "")),
  );
}

/**
 * @param {Api["BackupStatus"]} status
 * @param {() => Promise<unknown>} reload
 */
function destinationPanel({ destination: old, state }, reload) {
  const isDirectory = Boolean(old?.location.startsWith("/"));
  const bucket = isDirectory ? null : old;
  /** @type {Record<string, Child>} */
  const fields = {
    bucket: [
      input(t("backup.bucket"), "location", {
        ...TEXT,
        required: true,
        value: bucket?.location,
        placeholder: "my-bucket/onsale",
      }),
      h(
        "div",
        { class: "pair" },
        input(
          t("field.endpoint"),
          "endpoint",
          { ...TEXT, value: bucket?.endpoint, inputmode: "url" },
          t("backup.endpoint.hint"),
        ),
        input(t("field.region"), "region", { ...TEXT, value: bucket?.region, placeholder: "us-east-1" }),
      ),
      h(
        "div",
        { class: "pair" },
        input(t("field.access_key_id"), "access_key_id", { ...TEXT, required: true, value: bucket?.access_key_id }),
        input(
          t("field.secret_access_key"),
          "secret_access_key",
          { type: "password", autocomplete: "new-password", required: !bucket },
          bucket ? t("backup.secret.kept") : undefined,
        ),
      ),
      check(t("backup.virtual_hosted"), "virtual_hosted", Boolean(bucket?.virtual_hosted)),
    ],
    directory: input(
      t("backup.directory"),
      "location",
      { ...TEXT, required: true, value: isDirectory ? old?.location : null, placeholder: "/mnt/backup/onsale" },
      t("backup.directory.hint"),
    ),
  };
  const first = isDirectory ? "directory" : "bucket";
  const chosen = h("div", { class: "form" }, fields[first]);
  const kinds = segmented(
    t("backup.kind"),
    "kind",
    Object.keys(fields).map((kind) => [kind, t(`backup.kind.${kind}`)]),
    first,
  );
  const confirmStop = () =>
    formDialog(
      t("backup.stop"),
      mutedText(t("backup.stop.hint")),
      (_, key) => send("DELETE", "/v1/backup", undefined, key).then(reload),
      submit(t("backup.stop"), "danger"),
    );
  const element = form(
    [
      kinds,
      chosen,
      input(
        t("backup.days"),
        "keep_days",
        { type: "number", min: 1, max: 36500, required: true, value: old?.keep_days ?? 14 },
        t("backup.days.hint"),
      ),
    ],
    [submit(t("backup.save")), state !== "off" && button(t("backup.stop"), confirmStop, "ghost danger")],
    async ({ kind, location, virtual_hosted, keep_days, ...account }, key) => {
      const destination = {
        ...account,
        location: kind === "bucket" && !location.includes("://") ? `s3://${location.trim()}` : location,
        virtual_hosted: Boolean(virtual_hosted),
        keep_days: Number(keep_days),
      };
      await send("PUT", "/v1/backup", destination, key);
      notify(t("saved"));
      await reload();
    },
  );
  kinds.onchange = () => fill(chosen, fields[values(element).kind]);
  return panel({ title: t("backup.destination"), icon: "server", hint: t("backup.destination.hint") }, element);
}

/** @param {Page} page */
export async function open(page) {
  const { may, signal, reload } = page;
  const status = await get("/v1/backup", signal);
  const [report, steps, live] = [h("div"), h("div"), h("div", { class: "stack" })];
  await repeat(signal, 2000, async () => {
    const now = await get("/v1/backup", signal);
    const { recovery } = await get("/v1/recovery", signal);
    report.hidden = !recovery;
    refill(report, recovery ?? {}, () => recovery && recoveryReport(recovery, page));
    refill(live, now, () => progress(now));
    steps.hidden = !now.blocks_sales;
    refill(steps, [now.state, now.is_on_data_disk, now.needs_recovery_file], () => firstSalePanel(now, page));
  });
  const [mayChange, isOn] = [may("sales:dump"), status.state !== "off"];
  const test = action(t("backup.test"), (key) =>
    send("POST", "/v1/backup/test", {}, key).then(() => notify(t("backup.tested"))),
  );
  return h(
    "div",
    { class: "narrow stack" },
    report,
    status.blocks_sales && steps,
    panel({ title: t("backup.status"), icon: "clock", actions: mayChange && isOn && test }, live),
    mayChange && isOn && recoveryPanel(status, reload),
    status.is_from_file
      ? callout("info", t("backup.from_file", { days: String(status.destination?.keep_days) }))
      : mayChange && destinationPanel(status, reload),
  );
}
