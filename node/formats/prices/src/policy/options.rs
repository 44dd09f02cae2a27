//! Parses the settings of a policy that belong to `EventOptions`.

use onsale_domain::event::options::{CheckoutLimits, EventOptions, REMINDER_MS_MAX, RESERVE_MS_MAX};

use super::Parser;
use crate::fields::Fields;

impl Parser<'_> {
    fn checkout_limits(&mut self, fields: &mut Fields<'_, '_>) -> CheckoutLimits {
        let mut count = |key, allowed| self.reader.count(fields.get(key)?, allowed);
        CheckoutLimits {
            awaited_per_buyer: count("awaited_per_buyer", 1..10_001),
            awaited_percent: count("awaited_percent", 1..101),
            post_cutoff_days: count("post_cutoff_days", 0..61),
        }
    }

    /// Reads `[waiting_list]`. The inner value is `None` for a list that only notifies.
    fn waitlist_reserve_ms(&mut self, fields: &mut Fields<'_, '_>) -> Option<Option<u64>> {
        if !self.flag(fields.get("notify_only")) {
            return self.duration_up_to(fields, "reserve_for", RESERVE_MS_MAX, "7 days").map(Some);
        }
        if let Some(value) = fields.get("reserve_for") {
            self.error(value.span(), "a list that only notifies reserves nothing. Remove `notify_only` or this key");
        }
        Some(None)
    }

    pub(super) fn options(&mut self, fields: &mut Fields<'_, '_>) -> EventOptions {
        let defaults = &self.cx.defaults;
        EventOptions {
            questions: self.questions(fields.get("question")),
            limits: self.checkout_limits(fields),
            awaits_mail_server: false,
            opening_needs_prices: self
                .reader
                .flag(fields.get("open_without_prices"))
                .map_or(defaults.opening_needs_prices, |is_allowed| !is_allowed),
            hides_given_codes: self
                .reader
                .flag(fields.get("giver_sees_codes"))
                .map_or(defaults.hides_given_codes, |sees| !sees),
            shows_season_code: self.reader.flag(fields.get("season_code")).unwrap_or(defaults.shows_season_code),
            reminder_ms: self.table(fields.get("event_reminder"), |parser, fields| {
                parser.duration_up_to(fields, "before", REMINDER_MS_MAX, "30 days")
            }),
            waitlist_reserve_ms: self
                .table(fields.get("waiting_list"), Self::waitlist_reserve_ms)
                .unwrap_or(defaults.waitlist_reserve_ms),
        }
    }
}
