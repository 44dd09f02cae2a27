//! Turns the notice of one event into that of a whole season ticket.

use onsale_post::{Notice, NoticeKind, PriceLine};

use super::Writer;
use super::facts::Occasion;

impl Writer<'_> {
    /// Returns the season's name if the message's codes admit to all of its events.
    pub(super) fn season_name(&self) -> Option<&str> {
        let (performance, name) = (&self.context.performance, &self.context.season.name);
        let name = if name.is_empty() { performance.title(self.tag) } else { performance.translate(name, self.tag) };
        (self.facts.occasion.has_codes() && !self.facts.season.codes.is_empty()).then_some(name)
    }

    pub(super) fn for_season(&self, mut notice: Notice) -> Notice {
        let (facts, language, details) = (self.facts, self.language, &mut notice.details);
        let is_purchase = facts.occasion.is_purchase();
        if let Occasion::Renewal(invitation, code) = &facts.occasion {
            notice.event.clone_from(&invitation.season);
            (details.dates, details.short_date) = Default::default();
            details.remarks.clear();
            // Otherwise the link leads to the order, whose page offers the renewal.
            if !invitation.shop_url.is_empty() {
                details.link = format!("{}/e/{}/renew/{code:032x}", invitation.shop_url, invitation.event.0);
            }
        } else if let Some(name) = self.season_name() {
            details.remarks.insert(0, language.text("remark.season_code").to_owned());
            // A change of date or seat concerns only this event.
            if let NoticeKind::Issued { total, .. } = &mut notice.about
                && !matches!(facts.occasion, Occasion::Issued(onsale_post::IssueReason::Changed))
            {
                notice.event = name.to_owned();
                (details.dates, details.short_date) = (self.season_dates(), String::new());
                details.calendar = Default::default();
                let paid = facts.season.paid.filter(|_| is_purchase).map(|paid| self.amount(paid));
                *total = paid.clone().unwrap_or_default();
                details.price = Vec::from_iter(paid.map(|amount| PriceLine {
                    label: language.text("price.total").to_owned(),
                    amount,
                    is_total: true,
                }));
            }
        } else if is_purchase && facts.purchase.as_ref().is_some_and(|it| it.is_season) {
            details.remarks.insert(0, language.text("remark.season_part").to_owned());
        }
        notice
    }

    /// Only the first event knows which dates a season ticket has.
    fn season_dates(&self) -> Vec<String> {
        let dates = self.context.season.events.iter().filter(|it| self.facts.season.event_ids.contains(&it.event_id));
        Vec::from_iter(dates.filter_map(|event| {
            let date = self.date("date.short", event.starts_at_ms? as u64);
            Some(self.language.labelled(&date, event.title(self.tag)))
        }))
    }
}
