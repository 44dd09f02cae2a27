// What sells an event: its referral links and its buying groups.

import { problemBox } from "../ask.js";
import { groupsPanel } from "../promotion/groups.js";
import { referralsPanel } from "../promotion/referrals.js";

/** @param {Page} page */
export const open = (page) =>
  Promise.all(
    [referralsPanel, groupsPanel].map((panel) => panel(page).catch((error) => problemBox(error, page.reload))),
  );
