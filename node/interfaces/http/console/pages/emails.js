// An event's outgoing emails, and whether they are being sent.

import { get, withQuery } from "../api.js";
import { callout, empty } from "../components.js";
import { bar, card, h, link, mutedText } from "../dom.js";
import { table } from "../table.js";
import { t, timeElement } from "../text.js";

/** @param {Page} page */
export async function open({ path, href, params, signal, zone, may }) {
  const { has_server, is_sending, emails, before } = await get(
    withQuery(`${path}/emails`, { before: params.before }),
    signal,
  );
  const rows = emails.map(({ sequence, at, to, subject, order_id, attachments }) => {
    const address = `${path}/emails/${sequence}`;
    return [
      h("a", { href: address, target: "_blank" }, subject),
      order_id ? link(to, `${href}/orders/${order_id}`) : to,
      timeElement(at, zone),
      bar(
        attachments.map((attachment) =>
          h("a", { href: withQuery(address, { attachment }), download: attachment }, attachment),
        ),
      ),
    ];
  });
  const headings = [t("emails.subject"), t("emails.to"), t("curve.at"), t("emails.attachments")];
  return [
    !is_sending &&
      callout(
        "warn",
        has_server
          ? t("emails.off")
          : [t("emails.no_server"), " ", may("events:manage") && link(t("emails.set_up"), "#/settings/mail")],
      ),
    card(
      null,
      rows.length
        ? [mutedText(t("emails.hint")), table(t("page.emails"), headings, rows)]
        : empty("mail", t("emails.none"), t("emails.none.hint")),
      before ? link(t("emails.older"), withQuery(`${href}/emails`, { before })) : null,
    ),
  ];
}
