//! Warnings about settings that are valid but probably not what was meant.

use std::sync::Arc;

use onsale_api::call::Answer;
use onsale_api::responses::Applied;
use onsale_api::timestamp;
use onsale_core::ids::SaleId;
use onsale_prices::lint;
use onsale_prices::lint::Times;
use onsale_units::{Message, message};

use crate::EventAdmin;

impl EventAdmin {
    /// Checks both the price list and the policy, because the policy decides when the event ends.
    pub(crate) async fn with_file_warnings(&self, mut applied: Applied) -> Applied {
        // The change has been applied, so a failed check must not look like a refusal.
        let warnings = self.file_warnings(SaleId(applied.event_id)).await;
        applied.warnings.extend(warnings.unwrap_or_default());
        applied
    }

    /// Names the tickets that cannot be sold because no gate would admit them.
    pub(crate) async fn entry_warnings(&self, event_id: SaleId) -> Answer<Vec<Message>> {
        const NAMED_MAX: usize = 5;
        let now_ms = self.node.now_ms();
        let replica = self.node.replica(event_id)?;
        let read = self.node.read(&replica, move |sale, _| {
            (sale.tickets_without_entry(), sale.has_entry_only_after_event(), sale.entry_misses_event(now_ms))
        });
        let (gaps, is_late, is_missed) = read.await?;
        if is_missed {
            let warning = "no entry rule applies during the event, so no ticket can be sold. Correct `from`, `until` and \
                           `weekdays` in the policy, or the event's dates";
            return Ok(vec![warning.into()]);
        }
        let late = is_late.then(|| {
            "gates admit some tickets only after the event. Check `from` and `weekdays` in the policy's entry rules, \
             or set a later end for the event"
                .into()
        });
        if gaps.is_empty() {
            return Ok(Vec::from_iter(late));
        }
        let map = self.node.read_layout(event_id).await?.map;
        // Each gap is a ticket type, and the sections in which no entry rule admits it.
        let warning = |(ticket_type, sections): (String, Vec<u16>)| {
            let affected = sections.iter().filter_map(|at| map.sections.get(usize::from(*at)));
            let mut section_names =
                Vec::from_iter(affected.take(NAMED_MAX).map(|it| format!("{:?}", it.name))).join(", ");
            if sections.len() == map.sections.len() {
                section_names = "any section".into();
            } else if sections.len() > NAMED_MAX {
                section_names += &format!(" and {} more", sections.len() - NAMED_MAX);
            }
            let tickets =
                if ticket_type.is_empty() { "tickets".into() } else { message!("terms.gap.type", ticket_type) };
            message!("terms.gap", tickets, section_names)
        };
        Ok(gaps.into_iter().map(warning).chain(late).collect())
    }

    /// Lints the price list and the policy. This also stores their time zone, so the caller holds the event's lock.
    pub(crate) async fn file_warnings(&self, event_id: SaleId) -> Answer<Vec<Message>> {
        let zone_warnings = self.sync_zone(event_id).await.unwrap_or_default();
        let now_ms = self.node.now_ms();
        let replica = self.node.replica(event_id)?;
        let read = self.node.read(&replica, move |sale, _| {
            let times = Times { now_ms, starts_ms: sale.event_starts_ms(), ends_ms: sale.event_ends_ms() };
            (sale.price_list(), Arc::clone(sale.policy()), times)
        });
        let (prices, policy, times) = read.await?;
        let mut all = match &prices {
            Some((_, list)) => self.unused_rule_warnings(event_id, list.source.clone()).await.unwrap_or_default(),
            None => Vec::new(),
        };
        all.extend(self.entry_warnings(event_id).await.unwrap_or_default());
        all.extend(zone_warnings.into_iter().map(Message::from));
        let check = move || {
            let list = prices.iter().map(|(_, list)| ("price list", &list.source));
            for (file, source) in list.chain([("policy", &policy.source)]) {
                let warnings = lint::warnings(source, times, timestamp::parse);
                all.extend(
                    warnings.iter().map(|warning| Message::quoting(format!("{file}, {warning}"), warning.ids())),
                );
            }
            all
        };
        Ok(self.node.parse(event_id, check).await?)
    }
}
