//! `WithdrawOrder`: the statutory right of withdrawal. The cluster map decides whether it exists, the organiser knows
//! what is left on gift cards, and the event refunds.

use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::money::gift_cards::FindCards;
use onsale_domain::returns::contract::Contract;
use onsale_domain::returns::withdraw_order::{QuoteWithdrawal, WithdrawalQuote};
use onsale_engine::customers::Customers;
use onsale_engine::duties::Duties;
use onsale_engine::exchanges;
use onsale_engine::performance::Performance;
use onsale_engine::profile::terms::TermsHistory;
use onsale_engine::routing::Router;
use onsale_map::Map;
use onsale_proto::channel::v1 as pb;
use tonic::{Request, Status};

use crate::privacy::SubjectCall;
use crate::sales::parse_id;
use crate::{Port, status};

/// The time that a buyer has to withdraw.
#[derive(Clone, Copy)]
pub(super) struct Period {
    pub days: u32,
    /// `None` while goods await collection, because the days have not begun.
    pub until_ms: Option<u64>,
}

impl Period {
    pub(super) fn of(map: &Map, event: SaleId, contract: &Contract) -> Option<Period> {
        let performance = Performance::in_map(map, event)?;
        let duties = Duties::of(contract, &TermsHistory::of(map, &performance.organiser));
        let until_ms = match contract.received_at_ms {
            Some(at_ms) => Some(duties.withdraw_until_ms(at_ms, &performance.zone)?),
            None => None,
        };
        Some(Period { days: duties.withdrawal_days?, until_ms })
    }

    pub(super) fn last_ms(self) -> u64 {
        self.until_ms.unwrap_or(u64::MAX)
    }
}

pub(crate) async fn withdraw(
    port: &Port,
    request: Request<pb::WithdrawOrderRequest>,
) -> Result<pb::WithdrawOrderResponse, Status> {
    let partners = port.partners()?;
    let call = SubjectCall::admit(partners, &request)?;
    let (message, router) = (request.into_inner(), &*partners.router);
    let (event, partner) = (SaleId(message.event_id), call.caller.partner);
    partners.check_visible(&call.caller, event)?;
    let order = OrderId(parse_id("order_id", &message.order_id)?);
    let map = router.cluster().map(onsale_cluster::Cluster::map).ok_or_else(status::no_leader)?;
    if !Feature::Withdrawals.is_active_at(map.log_level()) {
        return Err(status::upgrade_unfinished(Feature::Withdrawals.level()));
    }
    let query = |balances| QuoteWithdrawal { order, partner, balances };

    let mut quote = read(router, event, query(Vec::new())).await?;
    if quote.withdrawn_at_ms.is_none() {
        let until_ms = Period::of(&map, event, &quote.contract).map_or(0, Period::last_ms);
        if partners.clock.now_ms() > until_ms {
            return Err(status::refused(Rejection::NotReturnable { until_ms }));
        }
        let balances = card_balances(router, event, &quote.cards).await?;
        if !message.dry_run {
            let refund_least = message.refund_least;
            let command = Service::WithdrawOrder { order, until_ms, balances: balances.clone(), refund_least };
            call.send(vec![(event, command)]).await?;
        }
        quote = read(router, event, query(balances)).await?;
    }
    Ok(pb::WithdrawOrderResponse { refund: quote.refund, kept: quote.kept, withdrawn_at_ms: quote.withdrawn_at_ms })
}

async fn read(router: &dyn Router, event: SaleId, query: QuoteWithdrawal) -> Result<WithdrawalQuote, Status> {
    let answer = exchanges::read(router, event, query).await.map_err(|reason| status::failed(reason, 0))?;
    answer.map_err(status::refused)
}

/// Leaves out a card that the organiser has not heard of yet, which cannot have been spent.
async fn card_balances(router: &dyn Router, event: SaleId, keys: &[u128]) -> Result<Vec<(u128, i64)>, Status> {
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let entry = router.event(event).ok_or_else(status::unknown_event)?;
    let customers = Customers::of(router).ok_or_else(status::no_leader)?;
    let query = FindCards { is_test: entry.test_mode, keys: keys.to_vec() };
    let cards = Box::pin(customers.query(&entry.organiser, &query)).await.map_err(status::unavailable)?;
    Ok(keys.iter().zip(cards).filter_map(|(key, card)| Some((*key, card?.unspent()))).collect())
}
