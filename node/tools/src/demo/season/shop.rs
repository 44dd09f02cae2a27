//! A shop that sells season tickets: it turns a buyer's calls for the first event into calls for all events.

use std::time::Duration;

use onsale_proto::channel::v1 as pb;

use crate::buyer::{COLLECTED, Checkout, Failure, LibraryShop, Outcome, Shop};
use crate::load::call::Id;
use crate::load::unary::{self, bytes, runs};
use crate::load::{Call, Run, payments};
use crate::local::LocalCluster;

const ATTEMPT_MAX: Duration = Duration::from_secs(6);
const CALL_MAX: Duration = Duration::from_secs(60);

/// Each buyer has a clone.
#[derive(Clone)]
pub struct SeasonShop {
    pub events: Vec<u64>,
    /// Makes the calls that concern one event.
    pub single: LibraryShop,
    /// The buyer's latest hold, with its prices.
    pub quote: pb::HoldSeasonResponse,
}

impl SeasonShop {
    pub fn new(local: &LocalCluster, key: &str, events: Vec<u64>) -> anyhow::Result<SeasonShop> {
        let client = local.partner_client(key)?.round_robin(true).batching(false).timeout(CALL_MAX);
        let single = LibraryShop::new(client.attempt_timeout(ATTEMPT_MAX).build()?);
        Ok(SeasonShop { events, single, quote: pb::HoldSeasonResponse::default() })
    }

    /// Returns a season ticket's codes for one event.
    pub async fn codes(&self, event_id: u64, order: Id) -> anyhow::Result<Vec<String>> {
        let request = pb::GetTicketsRequest { event_id, order_id: bytes(&order), ..Default::default() };
        Ok(self.single.client.call(request).await?.tickets.into_iter().map(|it| it.code).collect())
    }
}

impl Shop for SeasonShop {
    async fn send(&mut self, event_id: u64, key: Id, call: Call) -> Outcome<Vec<Run>> {
        let (client, idempotency_key, other_event_ids) = (&self.single.client, bytes(&key), self.events[1..].to_vec());
        match call {
            // The IDs of the hold and of the order default to their keys.
            Call::PlaceHold { pass, buyer, ttl_s, lines, .. } => {
                let hold = Some(pb::PlaceHoldRequest {
                    event_id,
                    idempotency_key,
                    buyer: bytes(&buyer),
                    pass_token: pass,
                    ttl_s,
                    lines: lines.iter().map(unary::line).collect(),
                    member: "season".into(),
                    ..Default::default()
                });
                self.quote = client.call(pb::HoldSeasonRequest { hold, other_event_ids, ..Default::default() }).await?;
                Ok(runs(&self.quote.seats))
            }
            Call::ConfirmHold { hold, order, .. } => {
                let request = pb::ConfirmSeasonRequest {
                    event_id,
                    idempotency_key,
                    hold_id: bytes(&hold),
                    other_event_ids,
                    payment_reference: COLLECTED.into(),
                    ..Default::default()
                };
                let bought = client.call(request).await?;
                if bought.order_id != bytes(&order) {
                    return Err(Failure::Inconsistent(format!("another order was confirmed: {bought:?}")));
                }
                Ok(runs(&bought.seats))
            }
            Call::ReleaseHold { hold } => {
                let hold_id = bytes(&hold);
                let request = pb::ReleaseSeasonRequest {
                    event_id,
                    idempotency_key,
                    hold_id,
                    other_event_ids,
                    ..Default::default()
                };
                client.call(request).await?;
                Ok(Vec::new())
            }
            Call::CancelOrder { order } => {
                let order_id = bytes(&order);
                client
                    .call(pb::CancelSeasonRequest { event_id, idempotency_key, order_id, ..Default::default() })
                    .await?;
                Ok(Vec::new())
            }
            Call::ExtendHold { .. } => Err(Failure::NotApplied("this shop does not extend holds".to_owned())),
        }
    }
}

impl Checkout for SeasonShop {
    async fn start_payment(&mut self, event: u64, hold: Id, order: Id) -> Outcome<pb::Payment> {
        let request = pb::StartSeasonPaymentRequest {
            payment: Some(payments::start_request(event, &order, &hold, &order)),
            other_event_ids: self.events[1..].to_vec(),
            totals: self.quote.prices.iter().flat_map(|it| &it.price).map(|price| price.total).collect(),
        };
        Ok(self.single.client.call(request).await?.payment.unwrap_or_default())
    }
}
