//! Parses the settings of a policy that belong to `EventOptions`.

use onsale_domain::event::options::{CheckoutLimits, EventOptions};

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
            let max_ms = onsale_domain::event::options::RESERVE_MS_MAX;
            return self.duration_up_to(fields, "reserve_for", max_ms, "7 days").map(Some);
        }
        if let Some(value) = fields.get("reserve_for") {
            self.error(value.span(), "a list that only notifies reserves nothing. Remove `notify_only` or this key");
        }
        Some(None)
    }

    pub(super) fn options(&mut self, fields: &mut Fields<'_, '_>) -> EventOptions {
        EventOptions {
            questions: self.questions(fields.get("question")),
            limits: self.checkout_limits(fields),
            awaits_mail_server: false,
            opening_needs_prices: (fields.get("open_without_prices").and_then(|it| self.reader.flag(it)))
                .map_or(self.cx.defaults.opening_needs_prices, |is_allowed| !is_allowed),
            hides_given_codes: (fields.get("giver_sees_codes").and_then(|it| self.reader.flag(it)))
                .map_or(self.cx.defaults.hides_given_codes, |sees| !sees),
            shows_season_code: fields
                .get("season_code")
                .and_then(|it| self.reader.flag(it))
                .unwrap_or(self.cx.defaults.shows_season_code),
            reminder_ms: self.table(fields.get("event_reminder"), |parser, fields| {
                let max_ms = onsale_domain::event::options::REMINDER_MS_MAX;
                parser.duration_up_to(fields, "before", max_ms, "30 days")
            }),
            waitlist_reserve_ms: self
                .table(fields.get("waiting_list"), Self::waitlist_reserve_ms)
                .unwrap_or(self.cx.defaults.waitlist_reserve_ms),
        }
    }
}
