//! Voids and refunds orders at the counter. One command records the refund, its reason and its till entry.

use futures::future::BoxFuture;
use onsale_admin::LocalNode;
use onsale_admin::commands::{retry_with_same_key, seller};
use onsale_admin::routes::{Call, Routes};
use onsale_admin::season_parts::PartRefund;
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operations::money::refunds::{
    CounterQuote, CounterRefund, QuoteCounterRefund, RefundAtCounter, RefundTerms,
};
use onsale_api::operations::money::till::PaymentMethod;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_api::responses::Applied;
use onsale_auth::role::Right;
use onsale_core::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::box_office;
use onsale_domain::command::Service;
use onsale_domain::orders::till::{Purpose, Tender};
use onsale_units::{Message, message};

use crate::MoneyAdmin;
use crate::refunds::notes;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::quote_counter_refund);
    routes.add(MoneyAdmin::refund_at_counter);
}

pub fn check_override(caller: &Caller, is_overridden: bool, reason: &str) -> Result<(), Problem> {
    if is_overridden && !caller.role.may(Right::Refund) {
        let detail = "overriding the event policy requires the permission money:refund. Ask a manager";
        return Err(Problem::new(Reason::Forbidden, detail).with("right", Right::Refund));
    }
    if is_overridden { requests::require_text("reason", reason) } else { requests::validate_text("reason", reason) }
}

impl MoneyAdmin {
    pub async fn refund_tender(&self, caller: &Caller, event_id: SaleId, method: Option<PaymentMethod>) -> Tender {
        Tender {
            defers_refund: method.is_none(),
            ..self.current_tender(caller, event_id, method.unwrap_or_default().into()).await
        }
    }

    async fn refund_at_counter(
        &self,
        call: &Call,
        RefundAtCounter { event_id, order_id: order, body }: RefundAtCounter,
    ) -> Answer<Applied> {
        self.counter_refund(&call.caller, event_id, order, call.key, body).await
    }

    async fn quote_counter_refund(
        &self,
        _: &Call,
        QuoteCounterRefund { event_id, order_id: order, body: request }: QuoteCounterRefund,
    ) -> Answer<CounterQuote> {
        let places = requests::ticket_indexes("places", &request.places)?;
        let terms = request.terms;
        let others = other_parts(&request, &self.node, event_id, order, &places).await?;
        let quote = self.node.query(event_id, move |sale, now_ms| {
            let mut quote = sale.quote_counter_refund(order, &places, terms.into(), now_ms)?;
            for other in others {
                quote.refund += other.quote.refund;
                quote.at_counter += other.quote.at_counter;
                quote.kept += other.quote.kept;
            }
            let mut tickets = sale.tickets(order).unwrap_or_default();
            tickets.retain(|it| places.is_empty() || places.contains(&it.number.place));
            let codes = Vec::from_iter(tickets.iter().filter_map(|it| Some(sale.sold_gift_card(it)?.0)));
            Ok::<_, Rejection>((CounterQuote::new(sale, order, quote), codes))
        });
        let (quote, codes) = quote.await?.map_err(|reason| reword(Problem::rejected(reason), not_allowed(terms)))?;
        // Only the organiser knows whether a sold card is spent. The refund asks it again, under a reservation.
        for code in codes {
            if self.gift_card_for(event_id, &code).await?.is_some_and(|(_, card)| card.available() < card.issued) {
                return Err(Problem::rejected(Rejection::GiftCardSpent).into());
            }
        }
        Ok(quote)
    }

    async fn counter_refund(
        &self,
        caller: &Caller,
        event_id: SaleId,
        order: OrderId,
        key: IdempotencyKey,
        request: CounterRefund,
    ) -> Answer<Applied> {
        let node = &*self.node;
        check_override(caller, request.terms == RefundTerms::Full, &request.reason)?;
        let places = requests::ticket_indexes("places", &request.places)?;
        let note = notes::encrypt(node, event_id, &request.reason).await?;
        node.add_house_box_office(caller).await?;
        let others = other_parts(&request, node, event_id, order, &places).await?;
        let mut difference = request.difference;
        if request.whole_season || request.terms == RefundTerms::Void {
            // A retry must send the same command, however many events are left. So the total is checked here, unless
            // this event has been refunded already.
            let (places, terms) = (places.clone(), request.terms.into());
            let own = node.query(event_id, move |sale, now_ms| {
                sale.season(order).map(|_| sale.quote_counter_refund(order, &places, terms, now_ms))
            });
            if let Some(own) = own.await? {
                let expected = difference.take();
                if let Ok(mut total) = own {
                    total.refund += others.iter().map(|it| it.quote.refund).sum::<i64>();
                    total.check(expected).map_err(|reason| reword(Problem::rejected(reason), Message::default()))?;
                }
            }
        }
        let refund = Box::new(box_office::CounterRefund {
            order,
            places,
            terms: request.terms.into(),
            difference,
            note,
            tender: self.refund_tender(caller, event_id, request.method).await,
        });
        let command = Service::RefundAtCounter { params: refund.clone() }.into();
        let result = node.command_as(seller(caller), event_id, key, command).await;
        let result = result.map_err(|refusal| reword(refusal, not_allowed(request.terms)))?;
        for PartRefund { event_id, places, .. } in others {
            // The reason stays with the event that the request names.
            let part = Box::new(box_office::CounterRefund { places, note: None, ..(*refund).clone() });
            let sent = node.command_as(seller(caller), event_id, key, Service::RefundAtCounter { params: part }.into());
            sent.await.map_err(retry_with_same_key(key))?;
        }
        Ok(node.with_places(result).await)
    }

    /// Voids a recent counter sale, or cancels any other order on behalf of its partner.
    pub fn void_or_cancel<'a>(
        &'a self,
        caller: &'a Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        order: OrderId,
    ) -> BoxFuture<'a, Answer<Applied>> {
        Box::pin(async move {
            let node = &*self.node;
            let void_method = node.query(event_id, move |sale, now_ms| {
                // An order that is already voided counts too, because a retry has to send the same command again.
                let is_void = sale.till_entries(order).any(|entry| entry.purpose == Purpose::Void)
                    || sale.quote_counter_refund(order, &[], box_office::RefundTerms::Void, now_ms).is_ok();
                is_void.then(|| sale.counter_method(order).map(PaymentMethod::from))
            });
            let Some(method) = void_method.await? else {
                return node.cancel_order(event_id, key, order).await;
            };
            let void = CounterRefund { terms: RefundTerms::Void, method, ..CounterRefund::default() };
            self.counter_refund(caller, event_id, order, key, void).await
        })
    }
}

/// Rewords a sale's rejection for clerks. `not_allowed` explains why the refund terms do not apply.
pub fn reword(refusal: impl Into<Refusal>, not_allowed: Message) -> Refusal {
    let problem = match refusal.into() {
        Refusal::Problem(problem) => problem,
        redirect => return redirect,
    };
    let explanation = match problem.reason.as_str() {
        "AMOUNT_NOT_ALLOWED" => return Problem::new(Reason::Conflict, message!("refund.changed")).into(),
        "NOT_RETURNABLE" => not_allowed,
        "PART_OF_SEASON" => message!("refund.season"),
        "PAYMENT_OPEN" => message!("refund.unfinished"),
        "ANOTHER_CURRENCY" => {
            "the other event has no prices in this order's currency. Refund the tickets and sell new ones".into()
        }
        "EXCHANGE_UNEVEN" => "an exchange at the counter needs as many new tickets as old ones".into(),
        "NOT_FOR_GIFT_CARDS" => message!("refund.gift_card"),
        "TICKET_USED" => message!("refund.used"),
        _ => return problem.into(),
    };
    problem.with_explanation(explanation).into()
}

fn not_allowed(terms: RefundTerms) -> Message {
    if terms == RefundTerms::Void { message!("refund.void") } else { message!("refund.policy") }
}

/// Returns what the request takes back in the other events of a season ticket.
async fn other_parts(
    request: &CounterRefund,
    node: &LocalNode,
    event_id: SaleId,
    order: OrderId,
    places: &[u16],
) -> Answer<Vec<PartRefund>> {
    if !request.whole_season && request.terms != RefundTerms::Void {
        return Ok(Vec::new());
    }
    let parts = node.quote_other_parts(event_id, order, places, request.terms.into()).await;
    parts.map_err(|refusal| reword(refusal, not_allowed(request.terms)))
}
