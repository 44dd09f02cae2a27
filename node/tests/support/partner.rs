//! Builds and sends a partner's gRPC calls.

use std::sync::Arc;

use onsale_cluster::components::WallClock;
use onsale_proto::channel::v1 as pb;
use onsale_tools::load::call::{Call, Id, Line};
use onsale_tools::load::connect::MachineClock;
use onsale_tools::load::keys::IdGenerator;
use tokio::runtime::{Builder, Runtime};
use tonic::Status;
use tonic_types::StatusExt as _;

pub use pb::admission_service_client::AdmissionServiceClient as Admission;
pub use pb::after_sale_service_client::AfterSaleServiceClient as AfterSale;
pub use pb::basket_service_client::BasketServiceClient as Baskets;
pub use pb::catalogue_service_client::CatalogueServiceClient as Catalogue;
pub use pb::payments_service_client::PaymentsServiceClient as Payments;
pub use pb::prices_service_client::PricesServiceClient as Prices;
pub use pb::sales_service_client::SalesServiceClient as Sales;
pub use pb::season_service_client::SeasonServiceClient as Seasons;
pub use pb::seats_service_client::SeatsServiceClient as Seats;
pub use pb::tickets_service_client::TicketsServiceClient as Tickets;
pub use pb::webhook_service_client::WebhookServiceClient as Webhooks;

/// Calls an rpc with retries, through a fixture's fields `runtime` and `shop`. The error is the rejection's reason.
macro_rules! rpc {
    ($fixture:expr, $client:ident.$method:ident, $request:expr) => {
        $fixture.runtime.block_on($fixture.shop.call($request, |node, request| async move {
            $crate::support::partner::$client::new(node).$method(request).await
        }))
    };
}
pub(crate) use rpc;

/// Returns a runtime that runs on the calling thread.
pub fn new_runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}

/// Returns a generator of idempotency keys. Clients of one event need different seeds.
pub fn new_keys(seed: u64) -> IdGenerator {
    let clock: Arc<dyn WallClock> = Arc::new(MachineClock);
    IdGenerator::new(seed, &clock)
}

/// Builds a hold without a pass, whose ID also identifies its buyer. A `ttl_s` of 0 selects the event's default.
pub fn hold_call(hold: Id, ttl_s: u32, lines: Vec<Line>) -> Call {
    Call::PlaceHold { pass: String::new(), hold, buyer: hold, ttl_s, lines }
}

pub fn confirm_call(hold: Id, order: Id, payment: String) -> Call {
    Call::ConfirmHold { hold, order, payment }
}

/// Returns the reason in an error's details.
pub fn status_reason(status: &Status) -> String {
    let info = status.get_details_error_info();
    info.map_or_else(|| format!("none: {status:?}"), |info| info.reason)
}

/// Returns the reason of a call that must have failed.
#[track_caller]
pub fn error_reason<T: std::fmt::Debug>(result: Result<T, Status>) -> String {
    status_reason(&result.expect_err("the call fails"))
}
