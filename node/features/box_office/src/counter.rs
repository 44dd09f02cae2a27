//! Holds and sells tickets at the box office's counter.
//!
//! A clerk first holds the seats of a cart (`hold_cart`), and then takes payment and prints the tickets (`sell_cart`).

use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record;
use onsale_admin::LocalNode;
use onsale_admin::commands::{retry_unless_gone, retry_with_same_key, seller, step};
use onsale_admin::order_scope::Subject;
use onsale_admin::places::with_seat_name;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operations::box_office::counter::{GetVoucherBalance, HoldCart, SellCart};
use onsale_api::operations::box_office::search::{CancelOrder, ReleaseHold};
use onsale_api::operations::money::till::PaymentMethod;
use onsale_api::prices::price_message;
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{self, VoucherCode};
use onsale_api::responses::{Applied, Cart, CartPlace, PrintedOrder, VoucherBalance};
use onsale_api::text::{id_text, time_text};
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId, SeatRef};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::PriceWithList;
use onsale_domain::holds::cart::CounterCart;
use onsale_domain::money::gift_cards::{CARDS_PER_ORDER_MAX, CardView};
use onsale_domain::orders::till::{Method, Tender};
use onsale_domain::sale::HoldLookup;
use onsale_engine::input::{CallerIdentity, ToRecord as _};
use onsale_engine::seat_names::ticket_seat_name;
use onsale_proto::channel::v1::SeatMap;
use onsale_units::message;

use crate::BoxOfficeAdmin;
use crate::order_products::stops_of;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::hold_cart);
    routes.add(BoxOfficeAdmin::sell_cart);
    routes.add(BoxOfficeAdmin::get_voucher_balance);
    routes.add(BoxOfficeAdmin::release_hold);
    routes.add(BoxOfficeAdmin::cancel_order);
}

impl BoxOfficeAdmin {
    /// Holds the seats of a clerk's cart, optionally replacing the cart's earlier hold.
    async fn hold_cart(&self, call: &Call, HoldCart { event_id, body: mut request }: HoldCart) -> Answer<Cart> {
        let (caller, key) = (&call.caller, call.key);
        let ((partner, channel), hold) = (seller(caller), HoldId(key.0));
        let (takes_house_seats, is_complimentary) = (request.house_seats, request.complimentary);
        let replaces = request.replaces.as_deref().map(|id| requests::id("replaces", id).map(HoldId)).transpose()?;
        let for_order =
            request.for_order.as_deref().map(|id| requests::id("for_order", id).map(OrderId)).transpose()?;
        // A changed cart keeps its trip, if that has several legs.
        if let Some(old) = replaces.filter(|_| request.trip.is_none()) {
            let trip = self.node.query(event_id, move |sale, _| {
                let trip = sale.hold_details(sale.hold(old)?).trip;
                stops_of(sale, trip.filter(|it| it.to - it.from > 1)?)
            });
            request.trip = trip.await?;
        }
        let member = request.member.take();
        // Validate the cart by encoding it as a partner's `PlaceHold`.
        let mut record = Vec::new();
        request.into_request(event_id, key)?.to_record(CallerIdentity { partner, channel }, &mut record).map_err(
            |errors| {
                let errors = errors.iter().map(|error| format!("{}: {}", error.field, error.description));
                Problem::bad_request(Vec::from_iter(errors).join("; "))
            },
        )?;

        // Check that this clerk may sell the cart.
        let replica = self.node.leading_replica(event_id)?;
        let check = move |sale: &Sale, _| check_printable(sale, partner).map(|()| sale.room().is_some());
        let has_waiting_room = self.node.read(&replica, check).await??;
        let is_in_house = is_in_house(&self.node, caller, event_id).await?;
        if is_complimentary
            && !caller.role.may(onsale_auth::role::Right::Refund)
            && self.node.read(&replica, |sale, _| sale.sells_gift_cards()).await?
        {
            return Err(Problem::new(Reason::Forbidden, message!("sell.free_gift_card")).into());
        }
        if self.node.agent_of(caller).is_some()
            && (member.is_some() || self.node.read(&replica, |sale, _| sale.sells_gift_cards()).await?)
        {
            return Err(not_for_agents().into());
        }
        // House seats are kept off public sale. Only the venue's own staff may sell them or give free tickets.
        let needs_in_house = takes_house_seats || is_complimentary;
        if needs_in_house && !is_in_house {
            return Err(in_house_only_error());
        }
        if let Some(old) = replaces {
            self.node.check_in_scope(caller, event_id, Subject::Hold(old)).await?;
        }
        if let Some(order) = for_order {
            self.node.check_in_scope(caller, event_id, Subject::Order(order)).await?;
        }
        self.node.add_house_box_office(caller).await?;
        let map = self.node.seat_names(&replica).await?;

        self.customers.attach_counter_member(caller, event_id, hold, replaces, member).await?;

        // Only the counter command can take house seats, give free tickets, sell without a waiting-room pass or to a
        // latecomer, or change an existing hold. An ordinary `PlaceHold` serves all other carts.
        let is_late = self.node.read(&replica, serves_latecomers).await?;
        let cart = decode_cart(&record)?;
        let result = if needs_in_house || for_order.is_some() || has_waiting_room || is_late || replaces.is_some() {
            let cart = Box::new(CounterCart { replaces, takes_house_seats, is_complimentary, is_in_house, ..cart });
            let command = Command::from(match for_order {
                Some(order) => Service::HoldForOrder { order, hold, cart },
                None => Service::HoldAtCounter { hold, cart },
            });
            self.node.command_as(seller(caller), event_id, key, command).await
        } else {
            self.node.run_encoded(event_id, key, record.into()).await.map_err(Refusal::from)
        };
        result.map_err(|refusal| name_seat(refusal, &map))?;

        // Read the hold back for the response.
        let held = self.node.read(&replica, move |sale, now_ms| {
            // A replaced hold keeps its ID. The new ID is used only if a new hold was placed.
            let id = replaces.filter(|_| sale.hold(hold).is_none()).unwrap_or(hold);
            match sale.look_up_hold(id) {
                HoldLookup::Held(held) => Ok(HoldView::new(sale, &held, now_ms)),
                HoldLookup::Ordered(_) => Err(Rejection::HoldConfirmed),
                HoldLookup::Gone(reason) => Err(reason),
            }
        });
        Ok(held.await.map_err(retry_with_same_key(key))?.map_err(Problem::rejected)?.cart(&map))
    }

    /// Turns a hold into a paid order, and returns its tickets for printing.
    async fn sell_cart(&self, call: &Call, SellCart { event_id, body: request }: SellCart) -> Answer<PrintedOrder> {
        let (caller, key) = (&call.caller, call.key);
        let method: Method = PaymentMethod::of_reference(&request.payment_reference).into();
        let (expected_total, tendered) = (request.total, request.tendered);
        let (code, further_codes) = (request.voucher.clone(), request.further_gift_cards.clone());
        if !further_codes.is_empty() && (code.is_none() || further_codes.len() >= CARDS_PER_ORDER_MAX) {
            return Err(Problem::bad_request(message!("sell.several_cards", CARDS_PER_ORDER_MAX)).into());
        }
        if code.is_some() && self.node.agent_of(caller).is_some() {
            return Err(not_for_agents().into());
        }
        let answers = request.answers.clone();
        let last_answered = answers.iter().map(|it| u32::from(it.place)).max();
        let answered = onsale_api::privacy::answers::answered(&answers);
        let (hold, payment, contact) = request.into_domain()?;
        let (partner, order) = (seller(caller).0, OrderId(key.0));
        if tendered.is_some() && !matches!(method, Method::Cash) {
            return Err(Problem::bad_request("tendered: applies only to cash. Leave it out").into());
        }
        // Check first that the tickets can be issued, so that no order is sold without them.
        let replica = self.node.leading_replica(event_id)?;
        self.venue(&replica, key).await?;
        self.node.check_in_scope(caller, event_id, Subject::Hold(hold)).await?;
        let mut gift_cards = Vec::new();
        let voucher = match (code, expected_total) {
            (None, _) => None,
            (Some(_), None) => {
                let reason = "total: is required with a voucher. Give the amount that is left to pay";
                return Err(Problem::bad_request(reason).into());
            }
            (Some(code), Some(left_to_pay)) => {
                gift_cards = Box::pin(self.paying_cards(event_id, &code, &further_codes)).await?;
                let voucher = self.node.read(&replica, move |sale, _| onsale_api::voucher::key_in(sale, &code));
                Some((voucher.await?, left_to_pay))
            }
        };
        let cards = gift_cards.clone();
        // On a retry the hold is gone. The checks are skipped, and the sale repeats its first answer.
        let check = move |sale: &Sale, _| {
            sale.hold(hold).map_or(Ok(Vec::new()), |held| {
                if last_answered.is_some_and(|it| it > sale.primary_places(&held.seats).seats()) {
                    return Err(Problem::rejected(Rejection::UnknownTicket));
                }
                check_printable(sale, partner)?;
                check_group(sale, held)?;
                crate::answers::check_required(sale, hold, &answered)?;
                let total = sale.price_of_hold(hold).map_or(0, |it| it.price.total);
                let (mut left, mut amounts) = (total, Vec::<(u128, i64)>::new());
                if cards.is_empty() {
                    left -= voucher.map_or(0, |(key, _)| sale.spendable(key).min(total));
                }
                for (_, card) in &cards {
                    let amount = card_balance(sale, event_id, card, Some(hold)).min(left);
                    amounts.push((card.key, amount));
                    left -= amount;
                }
                check_amounts(left, expected_total, tendered).map(|()| amounts)
            })
        };
        let amounts = self.node.read(&replica, check).await??;
        self.node.add_house_box_office(caller).await?;
        let contact = if contact == Person::default() {
            None
        } else {
            Some(self.node.encrypt_person(event_id, partner, &contact).await?)
        };

        let mut set_answers = None;
        if !answers.is_empty() {
            let command = crate::answers::command(&self.node, event_id, order, partner, &answers);
            match Box::pin(command).await {
                Ok(command) => set_answers = Some(command),
                // A retry must report its sale, even if the questions have changed since.
                Err(Refusal::Problem(problem))
                    if problem.status == 400 && self.whole_order(event_id, order).await.is_ok() => {}
                Err(refusal) => return Err(refusal),
            }
        }

        if let (Some(&(organiser, _)), Some((&(card, amount_max), further))) =
            (gift_cards.first(), amounts.split_first())
        {
            let reserve =
                Service::ReserveGiftCard { hold, order, organiser, card, amount_max, further: further.to_vec() };
            self.node.command_as(seller(caller), event_id, key, reserve.into()).await?;
        }
        let tender =
            Tender { tendered: tendered.unwrap_or(0), ..self.money.current_tender(caller, event_id, method).await };
        let sell = Service::SellAtCounter { hold, order, payment, contact, tender, voucher };
        self.node.command_as(seller(caller), event_id, key, sell.into()).await?;
        if let Some(command) = set_answers {
            let stored = self.node.command_as(seller(caller), event_id, step(key, 0x40), command.into());
            match stored.await {
                // An earlier attempt has stored them, and they or their questions have changed since.
                Err(Refusal::Problem(problem)) if problem.reason == "KEY_REUSED" => {}
                result => drop(result.map_err(retry_unless_gone(key))?),
            }
        }
        Ok(self.print_order(event_id, key, order).await.map_err(retry_unless_gone(key))?)
    }

    /// Finds a sale's gift cards, each once and with its organiser. A single code may be a voucher instead.
    async fn paying_cards(&self, event_id: SaleId, first: &str, further: &[String]) -> Answer<Vec<(SaleId, CardView)>> {
        let mut cards = Vec::from_iter(self.money.gift_card_for(event_id, first).await?);
        let refusal = || Problem::bad_request(message!("sell.several_cards", CARDS_PER_ORDER_MAX));
        for code in further {
            self.node.require_level(Feature::SeveralGiftCards.level())?;
            let found = self.money.gift_card_for(event_id, code).await?;
            let (organiser, card) = found.filter(|_| !cards.is_empty()).ok_or_else(refusal)?;
            if cards.iter().all(|(_, earlier)| earlier.key != card.key) {
                cards.push((organiser, card));
            }
        }
        Ok(cards)
    }

    async fn get_voucher_balance(
        &self,
        _: &Call,
        GetVoucherBalance { event_id, body: VoucherCode { code } }: GetVoucherBalance,
    ) -> Answer<VoucherBalance> {
        let gift_card = self.money.gift_card_for(event_id, &code).await?;
        let read = self.node.query(event_id, move |sale, _| VoucherBalance {
            balance: match &gift_card {
                Some((_, card)) => card_balance(sale, event_id, card, None),
                None => sale.spendable(onsale_api::voucher::key_in(sale, &code)),
            },
        });
        read.await
    }

    /// Releases a hold on behalf of the partner that placed it.
    async fn release_hold(&self, call: &Call, ReleaseHold { event_id, hold_id: hold }: ReleaseHold) -> Answer<Applied> {
        let held = self.node.leading_replica(event_id)?.hold(hold).await;
        let partner = match held.map_err(|failure| self.node.read_failed(failure))? {
            HoldLookup::Held(held) => (held.partner, held.channel),
            HoldLookup::Ordered(_) => return Err(Problem::rejected(Rejection::HoldConfirmed).into()),
            // This may be a retry. The sale stores the first answer under the partner's ID.
            HoldLookup::Gone(reason) => self.placed_by(hold).await.ok_or_else(|| Problem::rejected(reason))?,
        };
        let release = Command::ReleaseHold { hold };
        let released = self.node.command_as(partner, event_id, call.key, release).await?;
        Ok(self.node.with_places(released).await)
    }

    async fn cancel_order(&self, call: &Call, CancelOrder { event_id, order_id }: CancelOrder) -> Answer<Applied> {
        self.money.void_or_cancel(&call.caller, event_id, call.key, order_id).await
    }
}

pub(crate) fn name_seat(refusal: Refusal, map: &SeatMap) -> Refusal {
    match refusal {
        Refusal::Problem(problem) => with_seat_name(problem, map).into(),
        redirect => redirect,
    }
}

/// Returns whether the caller works for the venue, and not for an outside point of sale.
pub(crate) async fn is_in_house(node: &LocalNode, caller: &Caller, event_id: SaleId) -> Answer<bool> {
    Ok(node.confined_to(node.order_scope(caller), Some(event_id)).await?.is_none())
}

pub(crate) fn in_house_only_error() -> Refusal {
    Problem::new(Reason::Forbidden, message!("sell.outside")).into()
}

pub fn not_for_agents() -> Problem {
    Problem::new(Reason::Forbidden, message!("agents.forbidden"))
}

pub(crate) fn check_printable(sale: &Sale, seller: PartnerId) -> Result<(), Problem> {
    if sale.policy().is_rotating_only_for(seller) {
        let reason = "this partner cannot print tickets, because the event accepts only rotating codes. \
                   Make it a point of sale in the event's policy";
        return Err(Problem::bad_request(reason));
    }
    Ok(())
}

/// Returns whether the counter may sell tickets that shops no longer do. It looks ahead, because the hold is decided
/// a moment later.
fn serves_latecomers(sale: &Sale, now_ms: u64) -> bool {
    let soon_ms = now_ms + 60_000;
    let mut sections = (0..=u16::MAX).take(sale.venue().sections.len());
    sale.online_phase_at(soon_ms) != sale.phase_at(soon_ms)
        || sale.inventory().line.is_some()
            && sections.any(|it| sale.departs_ms(it).is_some_and(|at_ms| at_ms <= soon_ms))
}

/// Converts an encoded `PlaceHold` command into a cart. Its lines were validated when it was encoded.
pub(crate) fn decode_cart(hold: &[u8]) -> Result<CounterCart, Problem> {
    let mut scratch = Scratch::default();
    let command = record::decode(hold, &mut scratch).map(|request| request.command);
    let Ok(Command::PlaceHold(hold)) = command else {
        return Err(internal("the hold could not be encoded"));
    };
    Ok(CounterCart {
        lines: hold.lines.to_vec(),
        seats: hold.seats.to_vec(),
        sections: hold.sections.to_vec(),
        options: hold.options.cloned().unwrap_or_default(),
        ..CounterCart::default()
    })
}

/// Refuses group-buying tickets that would never admit anyone.
fn check_group(sale: &Sale, hold: &Hold) -> Result<(), Problem> {
    match sale.group_in_cart(hold) {
        Some((people, needed)) if people < needed => Err(Problem::bad_request(message!("sell.group", needed))),
        _ => Ok(()),
    }
}

/// Returns the most that a gift card can pay, rounded down like a voucher's balance.
fn card_balance(sale: &Sale, event_id: SaleId, card: &CardView, hold: Option<HoldId>) -> i64 {
    let balance = card.spendable(sale, event_id, hold);
    balance - balance % sale.price_step(None).max(1)
}

pub(crate) fn check_amounts(total: i64, expected: Option<i64>, tendered: Option<i64>) -> Result<(), Problem> {
    if expected.is_some_and(|expected| expected != total) {
        return Err(Problem::new(Reason::Conflict, message!("sell.changed")));
    }
    if tendered.is_some_and(|tendered| tendered < total) {
        return Err(Problem::bad_request(format!(
            "tendered: must be at least the total, which is {total} in minor units"
        )));
    }
    Ok(())
}

/// A copy of a hold, taken on the sale's actor so that its seats can be named without blocking the actor.
pub(crate) struct HoldView {
    hold: Hold,
    /// Each ticket's first place, which the cart asks for again when it changes, and its last section.
    tickets: Vec<(SeatRef, u16)>,
    priced: Option<PriceWithList>,
    pub(super) collect_by_ms: u64,
    now_ms: u64,
}

impl HoldView {
    pub(crate) fn new(sale: &Sale, hold: &Hold, now_ms: u64) -> HoldView {
        let tickets = sale.hold_details(hold).tickets;
        let collect_by_ms = if sale.reservation_contact(hold.id).is_some() {
            hold.deadline_ms
        } else {
            crate::collection::default_deadline_ms(sale, tickets.iter().map(|it| it.place.section), now_ms)
        };
        HoldView {
            collect_by_ms,
            hold: hold.clone(),
            tickets: tickets.iter().map(|it| (it.place, it.last_section)).collect(),
            priced: sale.price_of_hold(hold.id),
            now_ms,
        }
    }

    /// Returns the promo codes that the hold's price depends on.
    pub(crate) fn codes(&self) -> Vec<String> {
        let counted = self.priced.iter().flat_map(|it| it.price.codes.all()).filter(|code| code.is_counted());
        let mut codes = Vec::from_iter(counted.map(|code| code.code.clone()));
        codes.sort_unstable();
        codes.dedup();
        codes
    }

    pub(crate) fn cart(&self, map: &SeatMap) -> Cart {
        let HoldView { hold, priced, .. } = self;
        let places = self.tickets.iter().map(|&(place, last_section)| CartPlace {
            section: place.section,
            seat: place.seat,
            name: ticket_seat_name(map, place, last_section),
        });
        let price = priced.as_ref().map(|it| price_message(it, hold.channel));
        let unused = price.iter().flat_map(|price| &price.unused_codes);
        Cart {
            hold_id: id_text(hold.id.0),
            deadline: time_text(hold.deadline_ms),
            left_ms: hold.deadline_ms.saturating_sub(self.now_ms),
            collect_by: time_text(self.collect_by_ms),
            places: places.collect(),
            unused_codes: unused.cloned().map(Into::into).collect(),
            price: price.map(Into::into),
        }
    }
}
