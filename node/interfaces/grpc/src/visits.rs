//! `ReportVisits`: passes a shop's counts to the organisers of its events. It touches no event.

use std::collections::BTreeMap;

use futures::future::join_all;
use onsale_core::ids::SaleId;
use onsale_domain::command::Service;
use onsale_domain::customers::visits::{REPORT_EVENTS_MAX, Visits};
use onsale_engine::customers::Customers;
use onsale_engine::input::Violations;
use onsale_engine::sellers::SellerRule;
use onsale_proto::channel::v1 as pb;
use tonic::{Request, Status};

use crate::{Port, status};

pub(crate) async fn report(
    port: &Port,
    request: Request<pb::ReportVisitsRequest>,
) -> Result<pb::ReportVisitsResponse, Status> {
    let partners = port.partners()?;
    let caller = partners.admit_report(&request)?;
    let (message, router, shop) = (request.into_inner(), &*partners.router, caller.partner);
    let mut violations = Violations::default();
    let report = violations.uuid("report_id", &message.report_id);
    if message.events.len() > REPORT_EVENTS_MAX {
        violations.add("events", "must have at most 200 entries");
    }
    violations.finish(()).map_err(status::bad_request)?;
    let (customers, cluster) = Customers::of(router).zip(router.cluster()).ok_or_else(status::no_leader)?;

    let (map, rule) = (cluster.map(), SellerRule::new(cluster.map(), partners.clock.now_ms()));
    let mut by_organiser = BTreeMap::<&str, Vec<_>>::new();
    for counted in &message.events {
        if let Some(event) = map.sales.get(&counted.event_id)
            && caller.organiser_scope().can_access(&event.organiser)
            && rule.admits(event, shop.0)
        {
            let visits = Visits {
                is_test: event.test_mode,
                event_views: counted.event_views.into(),
                picker_views: counted.picker_views.into(),
                baskets: counted.baskets.into(),
            };
            by_organiser.entry(event.organiser.as_str()).or_default().push((SaleId(event.sale_id), visits));
        }
    }
    let mut calls = Vec::new();
    for (organiser, events) in by_organiser {
        calls.push(customers.send_to(organiser, Service::CountVisits { shop, report, events }));
    }
    if join_all(calls).await.iter().any(Result::is_err) {
        return Err(status::no_leader());
    }
    Ok(pb::ReportVisitsResponse {})
}
