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
        let (status, choice, named) = (SectionStatus::from(request.status), request.keep_passes, sections.clone());
        let keeps_passes = choice == Some(true);
        let read = self.read(&replica, move |sale, _| {
            let currency = sale.price_list().map(|(_, it)| (it.list.currency.clone(), it.list.decimals));
            let is_final = named.iter().all(|it| sale.section_status(*it) == SectionStatus::Cancelled);
            let preview = |keeps_passes| sale.preview_section_status(&named, status, keeps_passes);
            let if_kept = (choice.is_none() && status == SectionStatus::Cancelled).then(|| preview(true));
            (preview(keeps_passes), if_kept, currency, is_final)
        });
        let (preview, if_kept, currency, is_final) = read.await?;
        let preview = preview.map_err(Problem::rejected)?;
        // Omitting the choice must not make a refund that cannot be undone.
        let [ended, ended_if_kept] = [Some(&preview), if_kept.as_ref().and_then(|it| it.as_ref().ok())]
            .map(|it| it.map(|it| (it.orders.iter().map(|it| it.tickets).sum::<u32>(), it.holds.len())));
        if ended_if_kept.is_some() && ended_if_kept != ended {
            return Err(Problem::bad_request(onsale_units::message!("sections.passes").prefixed("keep_passes")).into());
        }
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
