//! Lists the issues that need the staff's attention, in all events that are not finished.

use std::collections::BTreeMap;

use onsale_actors::sale::ReadFailure;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::platform::catalogue::ListAttention;
use onsale_api::responses::{Attention, Matter};
use onsale_auth::role::Right;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::attention::{Counts, KINDS, counts};
use onsale_engine::query::{Gathered, Query, Share};
use serde::{Deserialize, Serialize};

use crate::PlatformAdmin;

const ISSUES_MAX: usize = 100;
const BOOKING_URGENCY: usize = 2;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::attention);
    routes.add_query(PlatformAdmin::count_issues);
}

#[derive(Serialize, Deserialize)]
struct CountIssues {}

#[derive(Default, Serialize, Deserialize)]
struct Issues {
    totals: Counts,
    awaited: u64,
    disowned: u64,
    /// Whether the event's group has no majority. The node that asks sets it.
    #[serde(skip)]
    is_stopped: bool,
}

impl Query for CountIssues {
    const NAME: &'static str = "platform.count_issues";
    /// It omits the events without issues.
    type Part = Vec<(u64, Issues)>;
}

impl PlatformAdmin {
    async fn count_issues(&self, _: &CountIssues, share: &Share) -> Answer<Vec<(u64, Issues)>> {
        let mut found = Vec::new();
        for replica in &share.events {
            let if_archived = |note: &ArchiveSummary| Some(Issues { totals: note.attention, ..Issues::default() });
            let read = |sale: &Sale, now_ms| Issues {
                totals: counts(sale, now_ms),
                awaited: u64::from(sale.awaited_places_at_cap()),
                disowned: sale.disowned_orders().count() as u64,
                is_stopped: false,
            };
            let issues = match replica.read_or_cached(read, if_archived).await {
                Ok(issues) => issues,
                // The first and most urgent kind is a frozen sale.
                Err(ReadFailure::Frozen) => {
                    Issues { totals: std::array::from_fn(|kind| u64::from(kind == 0)), ..Issues::default() }
                }
                Err(_) => {
                    share.skip(replica.id());
                    continue;
                }
            };
            if issues.totals.iter().chain([&issues.awaited, &issues.disowned]).any(|count| *count > 0) {
                found.push((replica.id().0, issues));
            }
        }
        Ok(found)
    }

    async fn attention(&self, call: &Call, _: ListAttention) -> Answer<Attention> {
        let caller = &call.caller;
        let events = self.node.current_event_ids(caller).await;
        let (groups, map) = (self.stopped_groups(), self.node.map());
        let is_stopped = |id: &u64| map.sales.get(id).is_some_and(|event| groups.contains(&event.group));
        let stopped = Vec::from_iter(events.iter().map(|id| id.0).filter(is_stopped));
        let Gathered { parts, missing } = self.node.page_queries().ask(CountIssues {}, events).await?;
        let mut by_event = BTreeMap::from_iter(parts.into_iter().flatten());
        let without_font = self.node.only_visible(caller, Vec::from_iter(self.events_without_font()));
        for event_id in &without_font {
            by_event.entry(event_id.0).or_default();
        }
        for event_id in stopped {
            by_event.entry(event_id).or_default().is_stopped = true;
        }
        let mut issues = Vec::new();
        for (event_id, Issues { totals, awaited, disowned, is_stopped }) in by_event.into_iter().rev() {
            let Some(event) = map.sales.get(&event_id) else { continue };
            // The kinds are in order of urgency.
            let first = std::iter::once((("sales_stopped", Right::ReadEvents), u64::from(is_stopped)));
            let kinds = first.chain(KINDS.into_iter().zip(totals)).chain([
                (("awaited_at_cap", Right::ReadOrders), awaited),
                (("disowned_orders", Right::ReadOrders), disowned),
                (("font_missing", Right::ManageEvents), u64::from(without_font.contains(&SaleId(event_id)))),
            ]);
            for (urgency, ((kind, right), count)) in kinds.enumerate() {
                if count > 0 && caller.role.may(right) {
                    let issue = Matter {
                        what: kind,
                        count,
                        event_id,
                        name: event.name.clone(),
                        starts_at: self.node.view(event).starts_at_local,
                    };
                    issues.push((urgency, issue));
                }
            }
        }
        let bookings = self.money.open_bookings(caller).await;
        issues.extend(bookings.into_iter().map(|issue| (BOOKING_URGENCY, issue)));
        let paused = self.messages.paused_mailings(caller).await;
        issues.extend(paused.into_iter().map(|issue| (KINDS.len() + 1, issue)));
        issues.sort_by_key(|(urgency, _)| *urgency);
        let reads_problems = caller.organiser.is_none() && caller.role.may(Right::ReadNodes);
        Ok(Attention {
            problems: if reads_problems { self.list_problems("").problems } else { Vec::new() },
            matters_in_all: issues.len(),
            matters: Vec::from_iter(issues.into_iter().take(ISSUES_MAX).map(|(_, it)| it)),
            events_elsewhere: missing.events.len(),
        })
    }
}
