//! Voids and refunds orders at the counter. One command records the refund, its reason and its till entry.

use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_api::responses::Applied;
use onsale_auth::role::Right;
use onsale_domain::Sale;
use onsale_domain::command::{self, Service};
use onsale_domain::ids::{IdempotencyKey, OrderId};
use onsale_domain::rejection::Rejection;
use onsale_domain::till::{Purpose, Tender};
use onsale_units::{Message, message};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::money::refunds::notes;
use crate::money::till::{self, PaymentMethod};
use crate::season_parts::PartRefund;
use crate::{Admin, retry_with_same_key, seller};

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CounterRefund {
    /// `policy` (the default) applies the order's refund terms. `void` undoes a whole sale at a counter within 30
    /// minutes. `full` overrides the policy, and requires `money:refund` and a reason.
    terms: RefundTerms,
    /// The positions of the tickets in the order, starting at 1. Empty means all tickets.
    places: Vec<u16>,
    /// Also refunds these tickets in the other events of their season ticket that have not started. A void always
    /// covers all events.
    whole_season: bool,
    /// The quote's `difference`. The request is refused if it has changed.
    difference: Option<i64>,
    /// How the counter pays the buyer. Without it, the refund stays owed until the buyer collects it.
    method: Option<PaymentMethod>,
    /// Stored encrypted, and shown only to staff.
    reason: String,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum RefundTerms {
    Void,
    #[default]
    Policy,
    Full,
}

/// The money of a refund or an exchange, in minor units.
#[derive(Serialize, JsonSchema)]
pub struct CounterQuote {
    /// `due` less `refund`.
    difference: i64,
    /// What the buyer pays at the counter.
    due: i64,
    /// What the old tickets contribute to the new ones.
    credit: i64,
    refund: i64,
    /// The part of the refund that the counter pays. The rest goes to the payment provider or the voucher.
    at_counter: i64,
    /// What was paid for the old tickets and is neither credited nor refunded.
    kept: i64,
    /// How the buyer last paid for the order at a counter.
    method: Option<PaymentMethod>,
}

impl From<RefundTerms> for command::RefundTerms {
    fn from(terms: RefundTerms) -> Self {
        match terms {
            RefundTerms::Void => Self::Void,
            RefundTerms::Policy => Self::Policy,
            RefundTerms::Full => Self::Full,
        }
    }
}

impl CounterQuote {
    pub(crate) fn new(sale: &Sale, order: OrderId, quote: onsale_domain::sale::CounterQuote) -> CounterQuote {
        CounterQuote {
            difference: quote.difference(),
            due: quote.due,
            credit: quote.credit,
            refund: quote.refund,
            at_counter: quote.at_counter,
            kept: quote.kept,
            method: sale.counter_method(order).map(Into::into),
        }
    }
}

pub(crate) fn check_override(caller: &Operator, is_overridden: bool, reason: &str) -> Result<(), Problem> {
    if is_overridden && !caller.role.may(Right::Refund) {
        let detail = "overriding the event policy requires the permission money:refund. Ask a manager";
        return Err(Problem::new(Reason::Forbidden, detail).with("right", Right::Refund));
    }
    requests::validate_text("reason", reason, is_overridden)
}

pub(crate) async fn tender(admin: &Admin, caller: &Operator, event_id: u64, method: Option<PaymentMethod>) -> Tender {
    Tender {
        defers_refund: method.is_none(),
        ..till::current_tender(admin, caller, event_id, method.unwrap_or_default().into()).await
    }
}

/// Rewords a sale's rejection for clerks. `not_allowed` explains why the refund terms do not apply.
pub(crate) fn reword(refusal: impl Into<Refusal>, not_allowed: Message) -> Refusal {
    let problem = match refusal.into() {
        Refusal::Problem(problem) => problem,
        redirect => return redirect,
    };
    let explanation = match problem.reason.as_str() {
        "AMOUNT_NOT_ALLOWED" => {
            let reason = message!("refund.changed");
            return Problem::new(Reason::Conflict, reason).into();
        }
        "NOT_RETURNABLE" => not_allowed,
        "PART_OF_SEASON" => message!("refund.season"),
        "PAYMENT_OPEN" => message!("refund.unfinished"),
        "ANOTHER_CURRENCY" => {
            "the other event has no prices in this order's currency. Refund the tickets and sell new ones".into()
        }
        "EXCHANGE_UNEVEN" => "an exchange at the counter needs as many new tickets as old ones".into(),
        "TICKET_USED" => message!("refund.used"),
        _ => return problem.into(),
    };
    problem.with_explanation(explanation).into()
}

impl RefundTerms {
    fn not_allowed(self) -> Message {
        if self == RefundTerms::Void { message!("refund.void") } else { message!("refund.policy") }
    }
}

impl CounterRefund {
    /// Returns what the request takes back in the other events of a season ticket.
    async fn other_parts(&self, admin: &Admin, order: (u64, OrderId), places: &[u16]) -> Answer<Vec<PartRefund>> {
        if !self.whole_season && self.terms != RefundTerms::Void {
            return Ok(Vec::new());
        }
        let parts = Box::pin(admin.quote_other_parts(order, places, self.terms.into())).await;
        parts.map_err(|refusal| reword(refusal, self.terms.not_allowed()))
    }
}

pub async fn quote(admin: &Admin, event_id: u64, order: OrderId, request: CounterRefund) -> Answer<CounterQuote> {
    let places = requests::ticket_indexes("places", &request.places)?;
    let terms = request.terms;
    let others = request.other_parts(admin, (event_id, order), &places).await?;
    let quote = admin.query(event_id, move |sale, now_ms| {
        let mut quote = sale.quote_counter_refund(order, &places, terms.into(), now_ms)?;
        for other in others {
            quote.refund += other.quote.refund;
            quote.at_counter += other.quote.at_counter;
            quote.kept += other.quote.kept;
        }
        Ok::<_, Rejection>(CounterQuote::new(sale, order, quote))
    });
    quote.await?.map_err(|reason| reword(Problem::rejected(reason), terms.not_allowed()))
}

pub async fn refund(
    admin: &Admin,
    caller: &Operator,
    (event_id, order): (u64, OrderId),
    key: IdempotencyKey,
    request: CounterRefund,
) -> Answer<Applied> {
    check_override(caller, request.terms == RefundTerms::Full, &request.reason)?;
    let places = requests::ticket_indexes("places", &request.places)?;
    let note = notes::encrypt(admin, event_id, &request.reason).await?;
    admin.add_house_box_office(caller).await?;
    let others = request.other_parts(admin, (event_id, order), &places).await?;
    let mut difference = request.difference;
    if request.whole_season || request.terms == RefundTerms::Void {
        // A retry must send the same command, however many events are left. So the total is checked here, unless this
        // event has been refunded already.
        let (places, terms) = (places.clone(), request.terms.into());
        let own = admin.query(event_id, move |sale, now_ms| {
            sale.season(order).map(|_| sale.quote_counter_refund(order, &places, terms, now_ms))
        });
        if let Some(own) = own.await?
            && let (expected, Ok(mut total)) = (difference.take(), own)
        {
            total.refund += others.iter().map(|it| it.quote.refund).sum::<i64>();
            total.check(expected).map_err(|reason| reword(Problem::rejected(reason), Message::default()))?;
        }
    }
    let refund = Box::new(command::CounterRefund {
        order,
        places,
        terms: request.terms.into(),
        difference,
        note,
        tender: tender(admin, caller, event_id, request.method).await,
    });
    let command = Service::RefundAtCounter { ask: refund.clone() }.into();
    let result = admin.command_as(seller(caller), event_id, key, command).await;
    let result = result.map_err(|refusal| reword(refusal, request.terms.not_allowed()))?;
    for PartRefund { event_id, places, .. } in others {
        // The reason stays with the event that the request names.
        let note = None;
        let ask = Box::new(command::CounterRefund { places, note, ..(*refund).clone() });
        let sent = admin.command_as(seller(caller), event_id, key, Service::RefundAtCounter { ask }.into());
        sent.await.map_err(retry_with_same_key(key))?;
    }
    Ok(admin.with_places(result).await)
}

/// Voids a recent counter sale, or cancels any other order on behalf of its partner.
pub async fn cancel(
    admin: &Admin,
    caller: &Operator,
    event_id: u64,
    key: IdempotencyKey,
    order: OrderId,
) -> Answer<Applied> {
    let void_method = admin.query(event_id, move |sale, now_ms| {
        // An order that is already voided counts too, because a retry has to send the same command again.
        let is_void = sale.till_entries(order).any(|entry| entry.purpose == Purpose::Void)
            || sale.quote_counter_refund(order, &[], command::RefundTerms::Void, now_ms).is_ok();
        is_void.then(|| sale.counter_method(order).map(PaymentMethod::from))
    });
    let Some(method) = void_method.await? else {
        return admin.cancel_order(event_id, key, order).await;
    };
    let void = CounterRefund { terms: RefundTerms::Void, method, ..CounterRefund::default() };
    refund(admin, caller, (event_id, order), key, void).await
}
