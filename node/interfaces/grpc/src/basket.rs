//! `BasketService`: holds in several events that are bought with one payment. Each event's hold is a *part* of the
//! basket, and the first part's event takes the money.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::try_join_all;
use onsale_actors::codec::answer::AnswerDetail;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::orders::{Money, Payment};
use onsale_core::price::{AMOUNT_MAX, ShortString};
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::orders::basket_part::{Basket, BasketPart};
use onsale_domain::packages::baskets::EVENTS_MAX;
use onsale_engine::input::{EncryptedCommand, Violations};
use onsale_engine::routing::peer::is_rejected_with;
use onsale_proto::channel::v1 as pb;
use tokio::time::{sleep, timeout_at};
use tonic::{Request, Status};

use crate::call::Call;
use crate::gift_cards::Tendered;
use crate::payment_page::Page;
use crate::payments::Payments;
use crate::reads::{self, Consistency, Location};
use crate::sales::{execute_command, id_or_key, parse_id};
use crate::season::view::with_event_id;
use crate::seat_maps::SeatMaps;
use crate::{CallCategory, Partners, Port, contacts, offer, peer, references, status};

const POLL_PAUSE: Duration = Duration::from_millis(25);

pub(crate) struct Baskets {
    port: Port,
    seat_maps: SeatMaps,
}

impl Baskets {
    pub async fn start_basket_payment(
        &self,
        mut request: Request<pb::StartBasketPaymentRequest>,
    ) -> Result<pb::StartBasketPaymentResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let call = Call::new(&request);
        let parts = request.get_ref().parts.iter();
        let gift_cards = Vec::from_iter(parts.map(cards_of));
        let (basket, payments) = parse_basket(request.into_inner(), reader.partner)?;
        let started = timeout_at(deadline, self.start(&call, basket, payments, &gift_cards)).await;
        let payment = Some(started.map_err(|_| status::unknown_outcome())??);
        Ok(pb::StartBasketPaymentResponse { payment })
    }

    pub async fn get_basket(&self, request: Request<pb::GetBasketRequest>) -> Result<pb::GetBasketResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let message = request.into_inner();
        let (event, order) = (SaleId(message.event_id), OrderId(parse_id("order_id", &message.order_id)?));
        match reads::find_replica(&self.port, reader, event, Consistency::Leader, deadline).await? {
            Location::Remote(channel) => peer::forward(channel, message, reader, deadline).await,
            Location::Local(replica) => {
                reads::prove_leadership(&replica, deadline).await?;
                let read = replica.read(move |sale| {
                    let basket = sale.basket(order).filter(|it| it.partner == reader.partner)?;
                    Some(onsale_actors::codec::payment::basket(sale, basket))
                });
                let basket = reads::await_local(deadline, read).await?;
                basket.ok_or_else(|| status::refused(Rejection::UnknownOrder))
            }
        }
    }
}

impl Baskets {
    pub fn new(port: Port) -> Baskets {
        Baskets { port, seat_maps: SeatMaps::default() }
    }

    /// `payments` and `gift_cards` have one item for each of the basket's parts.
    async fn start(
        &self,
        call: &Call,
        mut basket: Basket,
        mut payments: Vec<pb::StartPaymentRequest>,
        gift_cards: &[Vec<Tendered>],
    ) -> Result<pb::Payment, Status> {
        let partners = self.port.partners()?;
        let offers = Vec::from_iter(basket.parts.iter().map(|part| self.offer(call, part.event)));
        let offers = try_join_all(offers).await?;
        let (event, offer) = &offers[0];
        (basket.is_test, basket.currency) = (event.test_mode, Money::new(&offer.currency, 0).currency);
        let (page, provider) = if basket.total().amount > 0 {
            let page = Page::new(&mut payments[0], partners).map_err(status::bad_request)?;
            page.check_available()?;
            (Some(page.for_basket(offers.len() - 1)), payments[0].provider.clone())
        } else {
            (None, String::new())
        };
        check_events(partners, &offers, &provider)?;
        for payment in &mut payments {
            payment.provider.clone_from(&provider);
        }

        for (payment, cards) in payments.iter().zip(gift_cards) {
            if !cards.is_empty() {
                let reserved = crate::gift_cards::reserve(&self.port, call, payment, cards);
                reserved.await.map_err(|error| with_event_id(SaleId(payment.event_id), error))?;
            }
        }
        // The first event comes last, so that a payment starts only if every part can be sold.
        let basket = Arc::new(basket);
        let others = payments.iter().enumerate().skip(1);
        try_join_all(Vec::from_iter(others.map(|(index, it)| self.submit(call, &basket, index, it)))).await?;
        match (self.submit(call, &basket, 0, &payments[0]).await?, page) {
            (_, None) => self.await_free_order(call, &payments[0]).await,
            (Some(AnswerDetail::Payment(payment)), Some(page)) => page.open(partners, *payment).await,
            _ => Err(status::payment_forgotten()),
        }
    }

    async fn offer(&self, call: &Call, event_id: SaleId) -> Result<(pb::Event, pb::SaleOffer), Status> {
        let request = call.new_request(pb::GetOfferRequest {
            event_id: event_id.0,
            slot_day: Some(String::new()),
            ..Default::default()
        });
        let response = offer::get(&self.port, &self.seat_maps, request).await;
        let response = response.map_err(|error| with_event_id(event_id, error))?;
        Ok((response.event.unwrap_or_default(), response.offer.unwrap_or_default()))
    }

    /// Stores the contact and holders of one part, and sends the basket to its event.
    async fn submit(
        &self,
        call: &Call,
        basket: &Arc<Basket>,
        index: usize,
        payment: &pb::StartPaymentRequest,
    ) -> Result<Option<AnswerDetail>, Status> {
        let (event_id, prefix) = (SaleId(payment.event_id), format!("parts[{index}].payment."));
        let request = call.new_request(payment.clone());
        let holds = Vec::from_iter(basket.parts.iter().map(|it| it.hold));
        let stored = contacts::store_for_payment(&self.port, &request, &prefix, payment, holds).await;
        stored.map_err(|error| with_event_id(event_id, error))?;
        let command = EncryptedCommand {
            event_id,
            key: Some(payment.idempotency_key.to_vec()),
            service: Service::PayBasket {
                event: event_id,
                basket: Arc::clone(basket),
                provider: ShortString::new(&payment.provider).unwrap_or_default(),
            },
        };
        let result = execute_command(&self.port, call, command).await;
        Ok(result.map_err(|error| with_event_id(event_id, error))?.detail)
    }

    /// Polls until the events have decided. A free basket that was refused leaves no payment behind.
    async fn await_free_order(&self, call: &Call, first: &pb::StartPaymentRequest) -> Result<pb::Payment, Status> {
        loop {
            let (event_id, order_id) = (first.event_id, first.order_id.clone());
            let request = call.new_request(pb::GetPaymentRequest { event_id, order_id });
            let response = Payments::new(self.port.clone()).get_payment(request).boxed().await;
            match response.map(|it| it.payment.unwrap_or_default()) {
                Ok(payment) if payment.state() != pb::PaymentState::Closing => return Ok(payment),
                Err(error) if is_rejected_with(&error, Rejection::UnknownPayment) => {
                    return Ok(pb::Payment {
                        order_id: first.order_id.clone(),
                        hold_id: first.hold_id.clone(),
                        state: pb::PaymentState::Over.into(),
                        ..Default::default()
                    });
                }
                _ => sleep(POLL_PAUSE).await,
            }
        }
    }
}

/// Returns the basket, still without its currency and mode, and each part's request with the fields that they share.
fn parse_basket(
    request: pb::StartBasketPaymentRequest,
    partner: PartnerId,
) -> Result<(Basket, Vec<pb::StartPaymentRequest>), Status> {
    let (mut violations, len) = (Violations::default(), request.parts.len());
    if !(2..=EVENTS_MAX).contains(&len) {
        violations.add("parts", format!("must have 2 to {EVENTS_MAX} entries, but has {len}"));
    }
    let first = request.parts.first().and_then(|it| it.payment.clone()).unwrap_or_default();
    violations.uuid("parts[0].payment.idempotency_key", &first.idempotency_key);
    let order_id = id_or_key(first.order_id.clone(), first.idempotency_key.clone());
    let mut basket = Basket {
        order: OrderId(violations.uuid("parts[0].payment.order_id", &order_id)),
        partner,
        currency: [0; 3],
        is_test: false,
        parts: Vec::new(),
    };
    let mail = |it: &pb::StartPaymentRequest| it.contact.as_ref().map(|it| it.mail.clone());
    let mut payments = Vec::new();
    for (index, part) in request.parts.into_iter().enumerate().take(EVENTS_MAX) {
        let (mut payment, total) = (part.payment.unwrap_or_default(), part.total);
        let event = SaleId(payment.event_id);
        let field = |name: &str| format!("parts[{index}].{name}");
        if basket.parts.iter().any(|it| it.event == event) {
            violations.add(&field("payment.event_id"), "is listed twice. Put an event's tickets into one hold");
        }
        if !(0..=AMOUNT_MAX).contains(&total) {
            violations.add(&field("total"), format!("must be between 0 and {AMOUNT_MAX}"));
        }
        if payment.group_number > 0 {
            violations.add(&field("payment.group_number"), "must be 0, because a basket cannot join a group");
        }
        if payment.contact.is_none() {
            payment.contact.clone_from(&first.contact);
            // The answers are to the first event's questions, and the recipients are those of its cards.
            if let Some(contact) = &mut payment.contact {
                contact.answers.clear();
                contact.gift_card_recipients.clear();
            }
        } else if mail(&payment) != mail(&first) {
            violations.add(&field("payment.contact.mail"), "must be the same in all parts");
        }
        let hold = HoldId(violations.uuid(&field("payment.hold_id"), &payment.hold_id));
        if !(0..=total.max(0)).contains(&part.gift_card_amount) {
            violations.add(&field("gift_card_amount"), "must be between 0 and the part's total");
        }
        let mut total = total.saturating_sub(part.gift_card_amount);
        for card in &part.further_gift_cards {
            if !(0..=total.max(0)).contains(&card.amount) {
                violations.add(&field("further_gift_cards"), "must pay between 0 and the rest of the part's total");
            }
            total = total.saturating_sub(card.amount);
        }
        basket.parts.push(BasketPart { event, hold, total });
        (payment.idempotency_key, payment.order_id) = (first.idempotency_key.clone(), order_id.clone());
        payments.push(payment);
    }
    violations.finish((basket, payments)).map_err(status::bad_request)
}

/// Returns the gift cards that pay something of a part.
fn cards_of(part: &pb::BasketPart) -> Vec<Tendered> {
    let further = part.further_gift_cards.iter().map(|it| (&it.code, it.amount));
    let all = std::iter::once((&part.gift_card, part.gift_card_amount)).chain(further);
    let paying = all.filter(|(code, amount)| *amount > 0 && !code.is_empty());
    Vec::from_iter(paying.map(|(code, amount)| Tendered { code: code.clone(), amount: Some(amount) }))
}

/// Checks that the first event may take the money of the others.
fn check_events(partners: &Partners, offers: &[(pb::Event, pb::SaleOffer)], provider: &str) -> Result<(), Status> {
    let has_account = |event: &pb::Event| {
        let providers = partners.config.providers.of_event(SaleId(event.event_id));
        providers.iter().any(|it| it.name.is(provider))
    };
    let ((first, first_offer), mut violations) = (&offers[0], Violations::default());
    for (index, (event, offer)) in offers.iter().enumerate().skip(1) {
        let difference = if event.organiser != first.organiser {
            "organiser"
        } else if event.test_mode != first.test_mode {
            "test mode setting"
        } else if (&offer.currency, offer.decimals) != (&first_offer.currency, first_offer.decimals) {
            "currency"
        } else if has_account(event) != has_account(first) {
            "payment account"
        } else if provider == Payment::BANK_TRANSFER && offer.transfer_terms_id != first_offer.transfer_terms_id {
            "account and time limits for bank transfers"
        } else {
            continue;
        };
        violations.add(
            &format!("parts[{index}].payment.event_id"),
            format!("must have the same {difference} as the first event. Pay for it separately"),
        );
    }
    violations.finish(()).map_err(status::bad_request)
}
