// An event's checklist. For a performance of a series, it covers all of them.

import { get } from "../api.js";
import { checklist } from "../setup/checklist.js";
import { ofPage, ofSeries } from "../setup/performances.js";

/** @param {Page} page */
export async function open(page) {
  const { event, path, signal } = page;
  if (event.series_id) return checklist(page, await ofSeries(event.series_id, signal));
  // If the event has a waiting room, the room's opening time is when the sale opens.
  const room = event.has_waiting_room ? await get(`${path}/queue`, signal) : null;
  return checklist(page, [{ ...ofPage(page), sale_opens_at: room?.opens_at ?? event.sale_opens_at }]);
}
