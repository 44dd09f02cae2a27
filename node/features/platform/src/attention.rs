//! Lists the issues that need the staff's attention, in all events of which this node has a replica.

use onsale_actors::sale::ReadFailure;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::platform::catalogue::ListAttention;
use onsale_api::responses::{Attention, Matter};
use onsale_auth::role::Right;
use onsale_core::ids::SaleId;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::attention::{KINDS, counts};

use crate::PlatformAdmin;

const ISSUES_MAX: usize = 100;
const BOOKING_URGENCY: usize = 1;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::attention);
}

impl PlatformAdmin {
    async fn attention(&self, call: &Call, _: ListAttention) -> Answer<Attention> {
        let caller = &call.caller;
        let (mut issues, mut events_elsewhere) = (Vec::new(), 0);
        let without_font = self.events_without_font();
        let events = self.node.select_events(caller, |index, own| {
            let mut ids = without_font.clone();
            ids.extend(index.current(own));
            Vec::from_iter(ids)
        });
        for event in events {
            let event_id = SaleId(event.sale_id);
            let totals = match self.node.replica(event_id) {
                Ok(replica) => {
                    let if_archived = |note: &ArchiveSummary| Some((note.attention, [0, 0]));
                    let read = |sale: &onsale_domain::Sale, now_ms| {
                        let awaited = u64::from(sale.awaited_places_at_cap());
                        let disowned = sale.disowned_orders().count() as u64;
                        (counts(sale, now_ms), [awaited, disowned])
                    };
                    replica.read_or_cached(read, if_archived).await
                }
                Err(_) => Err(ReadFailure::Stopped),
            };
            let (totals, [awaited, disowned]) = match totals {
                Ok(totals) => totals,
                // The first and most urgent kind is a frozen sale.
                Err(ReadFailure::Frozen) => (std::array::from_fn(|kind| u64::from(kind == 0)), [0; 2]),
                Err(_) => {
                    events_elsewhere += 1;
                    continue;
                }
            };
            // The kinds are in order of urgency.
            let kinds = KINDS.into_iter().zip(totals).chain([
                (("awaited_at_cap", Right::ReadOrders), awaited),
                (("disowned_orders", Right::ReadOrders), disowned),
                (("font_missing", Right::ManageEvents), u64::from(without_font.contains(&event_id))),
            ]);
            for (urgency, ((kind, right), count)) in kinds.enumerate() {
                if count > 0 && caller.role.may(right) {
                    let issue = Matter {
                        what: kind,
                        count,
                        event_id: event_id.0,
                        name: event.name.clone(),
                        starts_at: self.node.view(&event).starts_at_local,
                    };
                    issues.push((urgency, issue));
                }
            }
        }
        let bookings = self.money.open_bookings(caller).await;
        issues.extend(bookings.into_iter().map(|issue| (BOOKING_URGENCY, issue)));
        let paused = self.messages.paused_mailings(caller).await;
        issues.extend(paused.into_iter().map(|issue| (KINDS.len(), issue)));
        issues.sort_by_key(|(urgency, _)| *urgency);
        let reads_problems = caller.organiser.is_none() && caller.role.may(Right::ReadNodes);
        Ok(Attention {
            problems: if reads_problems { self.list_problems("").problems } else { Vec::new() },
            matters_in_all: issues.len(),
            matters: Vec::from_iter(issues.into_iter().take(ISSUES_MAX).map(|(_, it)| it)),
            events_elsewhere,
        })
    }
}
