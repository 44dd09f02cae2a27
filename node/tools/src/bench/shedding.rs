//! Probes a loaded node with one call of each request class, and records when each class is shed.
//!
//! The calls are empty. Shedding happens before the message is read, and a call that is not shed is rejected cheaply.

use std::convert::Infallible;
use std::time::Duration;

use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use onsale_proto::channel::v1::payments_service_client::PaymentsServiceClient;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use tokio::time::{Instant, sleep};
use tonic::service::interceptor::InterceptedService;
use tonic_types::StatusExt as _;

use super::setup::Fixture;
use crate::load::connect::AuthenticatedChannel;
use crate::load::connect::connect;

const PROBE_INTERVAL: Duration = Duration::from_millis(50);
const CLASSES: [&str; 6] = ["browsing", "watching", "polls", "holds", "payments", "critical"];

#[derive(Default)]
pub(crate) struct Probes {
    rounds: u32,
    /// For each class, the number of probes that were shed and the time of the first.
    shed: [(u32, Option<Duration>); CLASSES.len()],
}

impl Probes {
    /// Probes the node of the first connection until the future is dropped.
    pub async fn run(&mut self, fixture: &Fixture) -> anyhow::Result<Infallible> {
        let channel = connect(&fixture.net, &fixture.connections[0].address).await?;
        let node = InterceptedService::new(channel, fixture.key.clone());
        let start = Instant::now();
        loop {
            let results = probe(&node).await;
            self.rounds += 1;
            for ((count, first), _) in self.shed.iter_mut().zip(results).filter(|(_, shed)| *shed) {
                *count += 1;
                first.get_or_insert(start.elapsed());
            }
            sleep(PROBE_INTERVAL).await;
        }
    }

    pub fn text(&self) -> String {
        let mut text = "requests shed during the overload:\n".to_owned();
        for (class, (count, first)) in CLASSES.iter().zip(self.shed) {
            let onset = match first {
                Some(first) => format!("first after {:.1} s", first.as_secs_f64()),
                None => "never".to_owned(),
            };
            text += &format!("  {class:<12}{onset}, {count} of {} probes\n", self.rounds);
        }
        text
    }
}

/// Returns for each class whether its call was shed.
async fn probe(node: &AuthenticatedChannel) -> [bool; CLASSES.len()] {
    macro_rules! is_shed {
        ($client:ident.$rpc:ident($request:ident)) => {
            async {
                let mut client = $client::new(node.clone());
                let error = client.$rpc(pb::$request::default()).await.err();
                let info = error.and_then(|status| status.get_details_error_info());
                info.is_some_and(|info| info.metadata.contains_key("shed"))
            }
        };
    }
    tokio::join!(
        is_shed!(CatalogueServiceClient.get_event(GetEventRequest)),
        is_shed!(SeatsServiceClient.watch_seats(WatchSeatsRequest)),
        is_shed!(AdmissionServiceClient.status(StatusRequest)),
        is_shed!(SalesServiceClient.place_hold(PlaceHoldRequest)),
        is_shed!(PaymentsServiceClient.start_payment(StartPaymentRequest)),
        is_shed!(SalesServiceClient.confirm_hold(ConfirmHoldRequest)),
    )
    .into()
}
