//! Asks a node for one call of each class beside the load, and notes when which is shed.
//!
//! The calls are empty: a class is shed before its message is read, and else such a call is refused at no cost.

use std::convert::Infallible;
use std::time::Duration;

use proto::channel::v1 as pb;
use proto::channel::v1::admission_service_client::AdmissionServiceClient;
use proto::channel::v1::catalogue_service_client::CatalogueServiceClient;
use proto::channel::v1::payments_service_client::PaymentsServiceClient;
use proto::channel::v1::sales_service_client::SalesServiceClient;
use proto::channel::v1::seats_service_client::SeatsServiceClient;
use tokio::time::{Instant, sleep};
use tonic::service::interceptor::InterceptedService;
use tonic_types::StatusExt as _;

use super::setup::Scene;
use crate::load::connect::connect;
use crate::load::nodes::Keyed;

const ASK_EVERY: Duration = Duration::from_millis(50);
const CLASSES: [&str; 6] = [
    "browsing", "watching", "polls", "holds", "payments", "critical",
];

/// The probes of each class: how many were shed, and the time of the first of those.
#[derive(Default)]
pub struct Probes {
    rounds: u32,
    shed: [(u32, Option<Duration>); CLASSES.len()],
}

impl Probes {
    /// Probes the node of the load's first connection until it is dropped.
    pub async fn run(&mut self, scene: &Scene) -> anyhow::Result<Infallible> {
        let channel = connect(&scene.net, &scene.connections[0].address).await?;
        let (node, begun) = (
            InterceptedService::new(channel, scene.key.clone()),
            Instant::now(),
        );
        loop {
            let found = ask(&node).await;
            self.rounds += 1;
            for ((count, first), _) in self.shed.iter_mut().zip(found).filter(|(_, is)| *is) {
                *count += 1;
                first.get_or_insert(begun.elapsed());
            }
            sleep(ASK_EVERY).await;
        }
    }

    pub fn text(&self) -> String {
        let lines = CLASSES
            .iter()
            .zip(self.shed)
            .map(|(class, (count, first))| {
                let said = first.map_or_else(
                    || "never".to_owned(),
                    |first| format!("first after {:.1} s", first.as_secs_f64()),
                );
                format!("  {class:<12}{said}, {count} of {} probes\n", self.rounds)
            });
        format!(
            "requests shed during the overload:\n{}",
            lines.collect::<String>()
        )
    }
}

/// Returns for each class whether its call was shed.
async fn ask(node: &Keyed) -> [bool; CLASSES.len()] {
    macro_rules! is_shed {
        ($client:ident.$rpc:ident($request:ident)) => {
            async {
                let told = $client::new(node.clone())
                    .$rpc(pb::$request::default())
                    .await;
                let info = told
                    .err()
                    .and_then(|status| status.get_details_error_info());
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
