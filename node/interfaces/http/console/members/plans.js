// Reads the membership plans that matter for an event.

import { anySignal, get } from "../api.js";

/**
 * Returns the plans of the event's organiser, or none if they cannot be read: the event's pages work without them.
 * @param {Page} page
 */
export async function plansFor({ event, signal }) {
  const { plans } = await get("/v1/membership-plans", anySignal([signal, AbortSignal.timeout(3000)])).catch(() => ({
    plans: [],
  }));
  return plans.filter(({ organiser }) => organiser === event.organiser);
}

/**
 * Returns the plan that the event itself sells, if any. A plan has no date.
 * @param {Page} page
 */
export async function ownPlan(page) {
  const plans = page.event.starts_at ? [] : await plansFor(page);
  return plans.find(({ event_id }) => event_id === page.event.event_id);
}
