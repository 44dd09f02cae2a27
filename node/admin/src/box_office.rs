//! Sales at the counter, and what a clerk does with tickets. They are the commands that a partner would send.

use domain::command::{Command, PaymentReference, Service};
use domain::ids::{ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use domain::rejection::Rejection;
use domain::sale::HoldNow;
use domain::vault::Reading;
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::prices::price_message;
use onsale_api::privacy::Person;
use onsale_api::problem::Problem;
use onsale_api::responses::{Cart, CartPlace, PrintedOrder, PrintedTicket, Tariff, TariffType};
use onsale_api::text::{id_text, moment_text};
use onsale_engine::input::{Stamp, ToRecord as _};
use onsale_engine::seat_names::{place_name, ticket_place};
use proto::channel::v1::{PlaceHoldRequest, SeatMap};
use tickets::TicketId;

use crate::Admin;
use crate::after_sale::step;
use crate::commands::{NO_CHANNEL, OPERATOR};
use crate::ledger::apart;
use crate::seats::with_name;

/// Older versions know neither prices nor tickets.
const LEVEL: cluster::level::Level = 2;

fn seller(by: &Operator) -> (PartnerId, ChannelId) {
    by.sells_as.unwrap_or((OPERATOR, NO_CHANNEL))
}

/// Marks a failure behind a command that was carried out: the caller has to come again under the same key.
fn unknown<E>(key: IdempotencyKey) -> impl Fn(E) -> Problem {
    move |_| Problem::unknown_outcome().with("idempotency_key", id_text(key.0))
}

/// As `unknown`, unless the order has gone since the first call under this key: coming again would never help.
fn unknown_unless_gone(key: IdempotencyKey) -> impl Fn(Refusal) -> Problem {
    let gone = [Rejection::OrderCancelled, Rejection::UnknownOrder]
        .map(|why| Problem::rejected(why).reason);
    move |refusal| match refusal {
        Refusal::Problem(problem) if gone.contains(&problem.reason) => problem,
        other => unknown(key)(other),
    }
}

impl Admin {
    pub async fn tariff(&self, event_id: u64) -> Answer<Tariff> {
        let known = self
            .look(&self.replica(event_id)?, |sale, _| sale.price_list())
            .await?;
        let Some((_, known)) = known else {
            return Ok(Tariff {
                currency: String::new(),
                decimals: 0,
                types: Vec::new(),
                prices: Vec::new(),
            });
        };
        let list = &known.list;
        let types = list.types.iter().map(|kind| TariffType {
            ticket_type: kind.id.clone(),
            names: kind.names.iter().cloned().collect(),
            restricted: kind.who != Default::default(),
        });
        Ok(Tariff {
            currency: list.currency.clone(),
            decimals: list.decimals,
            types: types.collect(),
            prices: list.prices.clone(),
        })
    }

    pub async fn hold_at_counter(
        &self,
        by: &Operator,
        key: IdempotencyKey,
        request: PlaceHoldRequest,
        house_seats: bool,
    ) -> Answer<Cart> {
        let (event_id, (partner, channel), hold) = (request.event_id, seller(by), HoldId(key.0));
        let replica = self.leading_replica(event_id)?;
        self.must_have_reached(LEVEL)?;
        if self
            .look(&replica, move |sale, _| {
                sale.policy().is_rotating_only_for(partner)
            })
            .await?
        {
            let why = "this partner cannot print tickets, because the event accepts only rotating codes. \
                       Make it a point of sale in the event's policy";
            return Err(Problem::bad_request(why).into());
        }
        let mut record = Vec::new();
        request
            .to_record(Stamp { partner, channel }, &mut record)
            .map_err(|faults| {
                let faults: Vec<_> = faults
                    .iter()
                    .map(|fault| format!("{}: {}", fault.field, fault.description))
                    .collect();
                Problem::bad_request(faults.join("; "))
            })?;
        if house_seats {
            record = self.allow_house_seats(by, event_id, &record).await?;
        }
        self.add_house_box_office(by).await?;
        let map = self.seat_names(&replica).await?;
        self.decide(event_id, key, record.into())
            .await
            .map_err(|problem| with_name(problem, &map))?;
        let held = self.look(&replica, move |sale, now_ms| {
            let mut now = sale.hold_now(hold);
            // The cart has a line for each ticket, and asks for these again when it changes.
            if let HoldNow::Held(held) = &mut now {
                held.seats = sale.heads(&held.seats);
            }
            (now, sale.price_of_hold(hold), now_ms)
        });
        match held.await.map_err(unknown(key))? {
            (HoldNow::Held(held), priced, now_ms) => {
                let price = priced.map(|priced| price_message(&priced, channel));
                let unused = price.iter().flat_map(|price| &price.unused_codes);
                Ok(Cart {
                    hold_id: id_text(hold.0),
                    deadline: moment_text(held.deadline_ms),
                    left_ms: held.deadline_ms.saturating_sub(now_ms),
                    places: cart_places(&map, held.seats.as_slice()),
                    unused_codes: unused.cloned().map(Into::into).collect(),
                    price: price.map(Into::into),
                })
            }
            (HoldNow::Ordered(_), ..) => Err(Problem::rejected(Rejection::HoldConfirmed).into()),
            (HoldNow::Gone(why), ..) => Err(Problem::rejected(why).into()),
        }
    }

    pub async fn sell_at_counter(
        &self,
        by: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        (hold, payment, contact): (HoldId, PaymentReference, Person),
    ) -> Answer<PrintedOrder> {
        // First what could refuse the tickets, so that nothing is sold without them.
        self.must_have_reached(LEVEL)?;
        self.venue(&self.leading_replica(event_id)?, key).await?;
        let contact = if contact == Person::default() {
            None
        } else {
            Some(self.seal(event_id, seller(by).0, &contact).await?)
        };
        let order = OrderId(key.0);
        self.command_as(
            seller(by),
            event_id,
            key,
            Command::ConfirmHold {
                hold,
                order,
                payment,
            },
        )
        .await?;
        if contact.is_some() {
            let describe = Service::DescribeOrder {
                order,
                contact,
                referral: String::new(),
            };
            self.command_as(seller(by), event_id, step(key, 4), describe.into())
                .await
                .map_err(unknown_unless_gone(key))?;
        }
        Ok(self
            .print_order(event_id, key, order)
            .await
            .map_err(unknown_unless_gone(key))?)
    }

    pub async fn name_holder(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        (order, place): (OrderId, u16),
        holder: Person,
    ) -> Answer<PrintedOrder> {
        let partner = self.whole_order(event_id, order).await?.order.partner;
        let describe = Service::DescribeTicket {
            order,
            place,
            holder: Some(self.seal(event_id, partner, &holder).await?),
            medium: None,
            by_staff: true,
        };
        self.change_ticket(event_id, key, order, describe.into())
            .await
    }

    /// Has the sale decide a command about a ticket in the name of the partner that sold it.
    pub async fn change_ticket(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        order: OrderId,
        command: Command<'_>,
    ) -> Answer<PrintedOrder> {
        let sold = self.whole_order(event_id, order).await?.order;
        self.command_as((sold.partner, sold.channel), event_id, key, command)
            .await?;
        Ok(self
            .print_order(event_id, key, order)
            .await
            .map_err(unknown_unless_gone(key))?)
    }

    pub async fn print_order(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        order: OrderId,
    ) -> Answer<PrintedOrder> {
        let mut whole = self.whole_order(event_id, order).await?;
        if whole
            .open_holders(&self.sight(event_id))
            .map_err(Problem::rejected)?
        {
            self.note_reading(event_id, Reading::Order).await?;
        }
        let first = whole
            .tickets
            .first()
            .ok_or_else(|| Problem::rejected(Rejection::OrderCancelled))?;
        let number = first.ticket.number.order + 1;
        let venue = self.venue(&self.leading_replica(event_id)?, key).await?;
        let print = move || {
            let tickets = whole.tickets.iter().map(|one| {
                let code = one.is_printable().then(|| one.code(&venue.key));
                PrintedTicket {
                    number: TicketId::short(one.ticket.number),
                    typed_number: TicketId::typed(event_id, one.ticket.number),
                    ticket_type: one.listed.kind.clone(),
                    place: ticket_place(&venue.map, one.ticket.place, one.ticket.last_section),
                    holder: one.listed.holder.clone(),
                    drawn: code.as_deref().and_then(tickets::svg),
                    code,
                }
            });
            PrintedOrder {
                order_id: id_text(order.0),
                number,
                price: whole
                    .priced
                    .as_ref()
                    .map(|priced| price_message(priced, whole.order.channel).into()),
                tickets: tickets.collect(),
            }
        };
        Ok(apart(print).await?)
    }
}

fn cart_places(map: &SeatMap, runs: &[domain::outcome::SeatRun]) -> Vec<CartPlace> {
    let places = runs.iter().flat_map(|run| {
        let is_seated = map
            .sections
            .get(usize::from(run.section))
            .is_some_and(|section| !section.rows.is_empty());
        (0..u32::from(run.count)).map(move |at| SeatRef {
            section: run.section,
            seat: if is_seated { run.first + at } else { 0 },
        })
    });
    places
        .map(|place| CartPlace {
            section: place.section,
            seat: place.seat,
            name: place_name(map, place),
        })
        .collect()
}
