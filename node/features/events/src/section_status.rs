//! Closes, reopens and cancels sections of an event, such as the time slots of one day.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::events::section_status::{ListSectionStatuses, SetSectionStatus};
use onsale_api::problem::{Problem, Reason};
use onsale_api::section_status::{NewSectionStatus, SectionStatusChange, SectionStatuses};
use onsale_auth::role::Right;
use onsale_domain::command::Service;
use onsale_domain::event::sections::SectionStatus;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::list_section_statuses);
    routes.add(EventAdmin::set_section_status);
}

impl EventAdmin {
    async fn list_section_statuses(
        &self,
        _: &Call,
        ListSectionStatuses { event_id }: ListSectionStatuses,
    ) -> Answer<SectionStatuses> {
        let read = self.node.query(event_id, |sale, _| {
            let plan = &sale.extensions().plan;
            SectionStatuses {
                closed: plan.sections(SectionStatus::Closed).collect(),
                cancelled: plan.sections(SectionStatus::Cancelled).collect(),
                retired: plan.sections(SectionStatus::Retired).collect(),
                orders_to_refund: plan.to_refund.len(),
            }
        });
        read.await
    }

    async fn set_section_status(
        &self,
        call: &Call,
        SetSectionStatus { event_id, body: request }: SetSectionStatus,
    ) -> Answer<SectionStatusChange> {
        if request.status == NewSectionStatus::Cancelled && !call.caller.role.may(Right::Refund) {
            let detail = "cancelling sections requires the permission money:refund. Ask a manager";
            return Err(Problem::new(Reason::Forbidden, detail).with("right", Right::Refund).into());
        }
        let replica = self.node.fresh_replica(event_id).await?;
        let map = self.node.seat_names(&replica).await?;
        let sections = request.indices(&map)?;
        let (status, choice, selected) = (SectionStatus::from(request.status), request.keep_passes, sections.clone());
        let keeps_passes = choice == Some(true);
        let read = self.node.read(&replica, move |sale, _| {
            let currency = sale.price_list().map(|(_, it)| (it.list.currency.clone(), it.list.decimals));
            let all_cancelled = selected.iter().all(|it| sale.section_status(*it) == SectionStatus::Cancelled);
            let preview = |keeps_passes| sale.preview_section_status(&selected, status, keeps_passes);
            let if_kept = (choice.is_none() && status == SectionStatus::Cancelled).then(|| preview(true));
            (preview(keeps_passes), if_kept, currency, all_cancelled)
        });
        let (preview, if_kept, currency, all_cancelled) = read.await?;
        let preview = preview.map_err(Problem::rejected)?;
        // Require `keep_passes` if it changes which tickets and holds end, because a refund cannot be undone.
        if let Some(Ok(if_kept)) = if_kept
            && let [ended, ended_if_kept] = [&preview, &if_kept]
                .map(|it| (it.orders.iter().map(|order| order.tickets).sum::<u32>(), it.holds.len()))
            && ended != ended_if_kept
        {
            return Err(Problem::bad_request(onsale_units::message!("sections.passes").prefixed("keep_passes")).into());
        }
        if all_cancelled && status == SectionStatus::Open {
            let reason = "sections: a cancelled section cannot be reopened. Add a new one instead";
            return Err(Problem::bad_request(reason).into());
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
            self.node
                .run_service(event_id, call.key, Service::SetSectionStatus { sections, status, keeps_passes })
                .await?;
        }
        Ok(change)
    }
}
