//! Reads what every report needs to know about its event, such as the name, start and time zone.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_actors::SaleHandle;
use onsale_api::call::Answer;
use onsale_api::table::Provenance;
use onsale_api::text::time_text;
use onsale_core::ids::SaleId;
use onsale_reports::EventFacts;

use crate::LocalNode;

pub const PAGE_SIZE: u32 = 500;

impl LocalNode {
    pub fn report_header(&self, report: &str, event: Option<&EventFacts>) -> Provenance {
        let start = event.and_then(EventFacts::start);
        Provenance {
            report: report.into(),
            event: event.map(|event| event.name.clone()).unwrap_or_default(),
            zone: event.map(|it| it.zone.name().into()).unwrap_or_default(),
            starts_at: start.map(|start| start.to_string()).unwrap_or_default(),
            revision: event.map(|event| event.revision),
            made_at: time_text(self.now_ms()),
            ..Provenance::default()
        }
    }

    /// Returns an event's facts without its seating plan, which is costly to unpack.
    pub fn event_facts(&self, event_id: SaleId) -> BoxFuture<'_, Answer<(SaleHandle, EventFacts)>> {
        Box::pin(async move {
            let replica = self.replica(event_id)?;
            let entry = self.event_entry(event_id)?;
            let map = self.map();
            let partner_names = map.partners.values().map(|it| (it.id, it.name.clone())).collect();
            let facts = EventFacts {
                event_id,
                name: entry.name,
                starts_at_ms: entry.starts_at_ms,
                zone: self.zone(event_id),
                partners: Arc::new(partner_names),
                ..EventFacts::default()
            };
            let event = self.read(&replica, |sale, _| facts.with_sale(sale)).await?;
            Ok((replica, event))
        })
    }

    pub async fn with_plan(&self, replica: &SaleHandle, event: EventFacts) -> Answer<EventFacts> {
        let map = self.seat_names(replica).await?;
        Ok(EventFacts { map, ..event })
    }
}
