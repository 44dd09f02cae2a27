//! Closes, reopens and cancels sections of an event, such as the time slots of one day.

use onsale_api::operation::Answer;
use onsale_api::problem::Problem;
use onsale_api::section_status::{SectionStatusChange, SectionStatuses, SetSectionStatus};
use onsale_domain::command::Service;
use onsale_domain::ids::IdempotencyKey;
use onsale_domain::plan::SectionStatus;

use crate::Admin;

impl Admin {
    pub async fn section_statuses(&self, event_id: u64) -> Answer<SectionStatuses> {
        self.query(event_id, |sale, _| {
            let plan = &sale.extensions().plan;
            SectionStatuses {
                closed: plan.sections(SectionStatus::Closed).collect(),
                cancelled: plan.sections(SectionStatus::Cancelled).collect(),
                retired: plan.sections(SectionStatus::Retired).collect(),
                orders_to_refund: plan.to_refund.len(),
            }
        })
        .await
    }

    pub async fn set_section_status(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        request: SetSectionStatus,
    ) -> Answer<SectionStatusChange> {
        let replica = self.fresh_replica(event_id).await?;
        let map = self.seat_names(&replica).await?;
        let sections = request.indices(&map)?;
        let (status, keeps_passes, named) =
            (SectionStatus::from(request.status), request.keep_passes, sections.clone());
        let read = self.read(&replica, move |sale, _| {
            let currency = sale.price_list().map(|(_, it)| (it.list.currency.clone(), it.list.decimals));
            let is_final = named.iter().all(|it| sale.section_status(*it) == SectionStatus::Cancelled);
            (sale.preview_section_status(&named, status, keeps_passes), currency, is_final)
        });
        let (preview, currency, is_final) = read.await?;
        let preview = preview.map_err(Problem::rejected)?;
        if is_final && status == SectionStatus::Open {
            return Err(Problem::bad_request(
                "sections: a cancelled section cannot be reopened. Add a new one instead",
            )
            .into());
        }
        let passes = preview.changed.keys().filter(|it| sections.binary_search(it).is_err());
        let (currency, decimals) = currency.unwrap_or_default();
        let change = SectionStatusChange {
            applied: !request.preview,
            sections: preview.changed.keys().copied().collect(),
            passes: passes.filter_map(|it| Some(map.sections.get(usize::from(*it))?.name.clone())).collect(),
            orders: preview.orders.len(),
            tickets: preview.orders.iter().map(|it| u64::from(it.tickets)).sum(),
            holds: preview.holds.len(),
            refund: preview.orders.iter().map(|it| it.refund).sum(),
            decimals,
            currency,
        };
        if change.applied {
            self.run_service(event_id, key, Service::SetSectionStatus { sections, status, keeps_passes }).await?;
        }
        Ok(change)
    }
}
