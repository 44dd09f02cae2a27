//! Reads the facts for one email or SMS from a sale. Times are Unix milliseconds, and amounts are in minor units.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_api::prices::price_message;
use onsale_api::sets::set_of;
use onsale_core::ids::{OrderId, SaleId, SeatRef};
use onsale_core::inventory::StopTime;
use onsale_core::order::Order;
use onsale_core::outcome::SeatRuns;
use onsale_core::product::ProductKind;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::ticket::{Ticket, TicketNumber};
use onsale_domain::Sale;
use onsale_domain::event::policy::RefundTier;
use onsale_domain::orders::GroupStage;
use onsale_domain::orders::outbox::{CodeChange, OutboxEntry, OutboxTopic};
use onsale_domain::orders::purchase::SourceKind;
use onsale_domain::orders::ticket_numbers::NumberEnding;
use onsale_domain::orders::till::{Method, Purpose};
use onsale_domain::orders::vault::Envelope;
use onsale_domain::returns::contract::Contract;
use onsale_domain::sale::HoldLookup;
use onsale_domain::sale::after_sale::{EventStatus, Reversal};
use onsale_domain::tickets::description::Description;
use onsale_engine::privacy::Decryptor;
use onsale_post::IssueReason;
use onsale_units::visit::TicketTimes;

use super::goods::GoodsFacts;
use super::online::OnlineFacts;
use super::slow_payment::SlowPayment;

#[derive(Clone, Default)]
pub struct Facts {
    pub occasion: Occasion,
    pub at_ms: u64,
    /// The start in the sale's schedule. A node's copy of the cluster map may be older.
    pub starts_at_ms: Option<u64>,
    /// Sections with the times that apply to them in place of the event's start.
    pub own_starts_ms: BTreeSet<(u16, u64)>,
    /// Whether those times are time slots, which do not move when the event's start changes.
    pub has_slots: bool,
    /// `None` unless the recipient is the buyer.
    pub purchase: Option<Purchase>,
    /// `None` unless the message confirms a purchase to its buyer.
    pub contract: Option<Contract>,
    pub tickets: Vec<TicketFacts>,
    /// The places that a refund or a cancellation has taken out of the order, if the message is about them.
    pub returned: Vec<(SeatRef, Description)>,
    /// See `Sale::description_revision`.
    pub revision: u32,
    /// The departure of each section in which a trip with a timetable begins.
    pub departures: BTreeMap<u16, StopTime>,
    /// The stage of the group booking that the order belongs to, if any.
    pub group: Option<GroupStage>,
    pub is_rotating_only: bool,
    pub is_bank_transfer: bool,
    /// Whether a refund or a cancellation is due to cancelled sections, while the event goes ahead.
    pub is_section_cancelled: bool,
    pub season: SeasonFacts,
    pub online: OnlineFacts,
    /// The code and value of each ticket that is a gift card.
    pub gift_cards: BTreeMap<TicketNumber, (String, i64)>,
    /// The currency of those values, because a card's recipient has no `Bill`.
    pub gift_card_currency: String,
    /// The buyer, if the message brings a gift card to its recipient. The name is empty until `Facts::decrypt`.
    pub encrypted_card_giver: Option<Arc<Envelope>>,
    pub card_giver: String,
    /// Whether the order's voucher is a gift card, which can be spent in other events.
    pub uses_gift_card: bool,
    /// A donation has a receipt instead of tickets.
    pub is_donation: bool,
    /// Goods have a collection code instead of tickets.
    pub goods: Option<GoodsFacts>,
    /// The code of the card that was issued for the order's refunds.
    pub refund_card: Option<String>,
    /// Whether the order has moved to another hall.
    pub has_new_seats: bool,
    /// The deadline of a full refund, if the message concerns a ticket that was given away.
    pub gift_refund_until_ms: Option<u64>,
}

/// Empty unless the recipient is the buyer of a season ticket.
#[derive(Clone, Default)]
pub struct SeasonFacts {
    pub codes: BTreeMap<TicketNumber, String>,
    /// Its events and the provider's payment for all of them, if this is the first.
    pub event_ids: Vec<SaleId>,
    pub paid: Option<i64>,
}

#[derive(Clone, Default)]
pub enum Occasion {
    #[default]
    Confirmation,
    /// A new code from an earlier release, which did not record the ticket or the cause.
    Reissued,
    Issued(IssueReason),
    Given(TicketNumber),
    Offered(TicketNumber, i64),
    /// A refund from an earlier release, which did not record where the money went.
    Refund(i64),
    Reversal(Reversal, EventStatus),
    SlowPayment(Box<SlowPayment>),
    /// An invitation to accept a gift, with the giver's contact. The name is empty until `Facts::decrypt`.
    GiftOffered(TicketNumber, Option<Arc<Envelope>>, String),
    GiftCameBack(TicketNumber),
    /// The section of a ticket that was given to the recipient is cancelled.
    GiftCancelled,
    /// These days of the recipient's passes are cancelled, and the passes stay valid.
    PassShortened(BTreeSet<u16>),
    /// An invitation to renew a season ticket, with its renewal code.
    Renewal(Arc<onsale_domain::packages::seasons::renewal::Invitation>, u128),
    /// The buyer has withdrawn, and must bring their goods back.
    GoodsWithdrawn,
    /// A reminder to renew a membership card, with its last moment.
    MembershipEnding {
        ends_ms: u64,
    },
    /// The amount that is refunded, because an exchange of the order's tickets failed.
    ExchangeFailed(i64),
    WaitlistJoined,
    WaitlistReserved {
        until_ms: u64,
    },
    ResaleReserved {
        until_ms: u64,
    },
    Moved,
    Cancelled,
    Reminder {
        opens_at_ms: u64,
    },
    YourTurn {
        until_ms: u64,
    },
    WaitingList {
        until_ms: u64,
    },
}

/// The details of an order that only its buyer may see.
#[derive(Clone)]
pub struct Purchase {
    pub id: OrderId,
    /// Counted from 0.
    pub number: u32,
    pub bill: Option<Bill>,
    pub is_season: bool,
    pub is_refunded: bool,
    /// Some tickets were given away or are offered for resale.
    pub has_hidden_tickets: bool,
    /// The deadline of the full refund that is offered after the event was rescheduled.
    pub refund_until_ms: Option<u64>,
}

/// The price breakdown of an order.
#[derive(Clone, Default)]
pub struct Bill {
    pub currency: String,
    /// The number of tickets for each product, type and price.
    pub tickets: BTreeMap<(Sections, TypeNames, i64), i64>,
    pub fees: Vec<(String, i64)>,
    pub premium: i64,
    pub tax: i64,
    pub is_tax_added: bool,
    pub total: i64,
    pub by_voucher: i64,
    /// The amount that the buyer paid on top of the old tickets, including the exchange fee.
    pub for_exchange: i64,
}

/// The first and the last section of a ticket, which name its product. They differ only for a trip.
pub type Sections = (u16, u16);

/// A ticket type's names by language, followed by its ID.
pub type TypeNames = Vec<(String, String)>;

#[derive(Clone)]
pub struct TicketFacts {
    pub ticket: Ticket,
    pub number_ending: NumberEnding,
    pub terms: Arc<Terms>,
    pub price: Option<i64>,
    pub encrypted_holder: Option<Arc<Envelope>>,
    /// Empty until `Facts::decrypt`.
    pub holder: String,
}

/// The terms that an order's tickets of one type and section share.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Terms {
    pub names: TypeNames,
    /// The start of their slot or trip, or of an entry that begins after the event has.
    pub own_start_ms: Option<u64>,
    /// The periods in which the gates admit them. 0 is an open end.
    pub entry_ms: BTreeSet<(u64, u64)>,
    /// The deadline of each refund tier, and the tier.
    pub refunds: Vec<(u64, RefundTier)>,
    pub refunds_fees: bool,
    /// Whether `own_start_ms` is a time slot or a departure.
    pub is_timed: bool,
    pub is_undated: bool,
    pub last_entry_ms: u64,
    pub arrival: Option<StopTime>,
    pub has_id_by_end: bool,
}

impl TicketFacts {
    /// Returns `None` for a ticket that goes with the others, such as an add-on.
    pub fn times(&self) -> Option<TicketTimes> {
        (!self.terms.is_undated).then(|| TicketTimes {
            section: self.ticket.place.section.into(),
            own_start_ms: self.terms.own_start_ms.unwrap_or(0),
            is_timed: self.terms.is_timed,
            last_entry_ms: self.terms.last_entry_ms,
            arrives_ms: self.terms.arrival.as_ref().map_or(0, |stop| stop.at_ms),
            has_id_by_end: self.terms.has_id_by_end,
        })
    }

    pub fn sections(&self) -> Sections {
        (self.ticket.place.section, self.ticket.last_section)
    }
}

impl Terms {
    pub(crate) fn has_entry_times(&self) -> bool {
        self.entry_ms.first().is_some_and(|it| *it != (0, 0))
    }
}

impl Occasion {
    pub fn has_codes(&self) -> bool {
        matches!(self, Occasion::Confirmation | Occasion::Reissued | Occasion::Issued(_) | Occasion::Moved)
    }

    /// Returns the type of a message that only email carries.
    pub(crate) fn email_only_kind(&self) -> Option<&'static str> {
        match self {
            Occasion::GiftOffered(..) => Some("ticket.gift_offered"),
            Occasion::Issued(IssueReason::GiftCard) => Some("gift_card.sent"),
            Occasion::GiftCameBack(_) => Some("ticket.given_back"),
            Occasion::Renewal(..) => Some("season.renewal_offered"),
            Occasion::MembershipEnding { .. } => Some("membership.ending"),
            Occasion::GoodsWithdrawn => Some("order.goods_withdrawn"),
            Occasion::GiftCancelled => Some("order.returned"),
            Occasion::PassShortened(_) => Some("ticket.day_cancelled"),
            Occasion::WaitlistJoined => Some("visitor.waitlisted"),
            _ => None,
        }
    }

    pub(crate) fn is_purchase(&self) -> bool {
        use IssueReason::{Exchange, Resale, Season};
        matches!(self, Occasion::Confirmation | Occasion::Issued(Season | Exchange | Resale))
    }

    /// Returns whether the buyer has entered their details for this purchase. An exchange inherits them.
    pub(crate) fn is_checkout(&self) -> bool {
        self.is_purchase() && !matches!(self, Occasion::Issued(IssueReason::Exchange))
    }
}

/// Returns `None` unless one of the tickets is a valid pass with a cancelled day.
fn shortened_passes(sale: &Sale, tickets: impl IntoIterator<Item = Ticket>) -> Option<Occasion> {
    let sections = tickets.into_iter().map(|it| it.place.section);
    let days = set_of(sections.flat_map(|it| sale.cancelled_days(it)));
    (!days.is_empty()).then_some(Occasion::PassShortened(days))
}

impl Facts {
    /// Returns `None` if the entry needs no message, or if its message would no longer be true.
    pub fn read(sale: &Sale, entry: OutboxEntry, reversal: Option<Reversal>) -> Option<Facts> {
        let order = || sale.order(sale.nth_order(entry.subject)?);
        let status = sale.after_sale_header().status;
        // A slow payment is a bank transfer or direct debit. Until it arrives, the buyer has a hold but no order.
        let slow = sale.slow_payment_of(entry);
        let hold = match slow.map(|payment| sale.look_up_hold(payment.hold)) {
            Some(HoldLookup::Held(hold)) => Some(hold),
            // The buyer has paid in the meantime, perhaps in another way.
            Some(HoldLookup::Ordered(_)) => return None,
            _ => None,
        };
        let reservation = entry.topic.is_for_visitor().then(|| sale.waitlist_reservation(entry.subject)).flatten();
        let hold = hold.or_else(|| reservation.cloned());
        let ticket = |place| TicketNumber { order: entry.subject, place };
        // `place` is the position of the one ticket that the message concerns, or `None` for all.
        let (occasion, place) = match entry.topic {
            OutboxTopic::Addressed { .. } => (purchase_occasion(sale, &order()?), None),
            OutboxTopic::Reissued => (Occasion::Reissued, None),
            OutboxTopic::CodeChanged { place, cause } => {
                let occasion = match cause {
                    CodeChange::Replaced => Occasion::Issued(IssueReason::Replaced),
                    CodeChange::Withdrawn => Occasion::Issued(IssueReason::Withdrawn),
                    CodeChange::Given => Occasion::Given(ticket(place)),
                    CodeChange::Offered { price } => Occasion::Offered(ticket(place), price),
                };
                (occasion, Some(place))
            }
            OutboxTopic::Returned { amount, .. } if amount > 0 => (Occasion::Refund(amount), None),
            OutboxTopic::Reversed { .. } => (Occasion::Reversal(reversal?, status), None),
            OutboxTopic::GiftCancelled { place } if status != EventStatus::Cancelled => {
                let kept = shortened_passes(sale, sale.ticket(ticket(place)).ok());
                (kept.unwrap_or(Occasion::GiftCancelled), Some(place))
            }
            OutboxTopic::EventCancelled | OutboxTopic::GiftCancelled { .. } => (Occasion::Cancelled, None),
            OutboxTopic::SlowPayment { order, stage } => {
                let order = OrderId(u128::from_be_bytes(order));
                let held_until_ms = hold.as_ref().map(|hold| hold.deadline_ms);
                let payment = SlowPayment::new(sale, order, stage, entry.at_ms, held_until_ms);
                (Occasion::SlowPayment(Box::new(payment)), None)
            }
            OutboxTopic::RenewalInvited => {
                let invitation = sale.renewal_invitation(order()?.id, sale.now_ms())?;
                let code = invitation.period.code_after(order()?.id, sale.email_changes(order()?.id));
                (Occasion::Renewal(Arc::clone(invitation), code), None)
            }
            // A cancellation makes all the remaining topics obsolete.
            _ if status == EventStatus::Cancelled => return None,
            OutboxTopic::PassShortened => (shortened_passes(sale, sale.tickets(order()?.id).ok()?)?, None),
            OutboxTopic::MembershipEnding { place } => {
                let card = sale.card_to_renew(ticket(place))?;
                let (_, ends_ms) = sale.describe(&sale.ticket(card.number).ok()?).times.validity();
                (Occasion::MembershipEnding { ends_ms }, Some(place))
            }
            OutboxTopic::GoodsWithdrawn => (Occasion::GoodsWithdrawn, None),
            OutboxTopic::GiftCardSent { place } => (Occasion::Issued(IssueReason::GiftCard), Some(place)),
            OutboxTopic::TicketsChanged => (Occasion::Issued(IssueReason::Changed), None),
            OutboxTopic::GiftChanged { place } => (Occasion::Issued(IssueReason::Changed), Some(place)),
            OutboxTopic::ExchangeFailed { amount } => (Occasion::ExchangeFailed(amount), None),
            OutboxTopic::GroupComplete => (Occasion::Issued(IssueReason::GroupComplete), None),
            OutboxTopic::HolderNamed { place } => (Occasion::Issued(IssueReason::Named), Some(place)),
            OutboxTopic::GiftCameBack { place } => (Occasion::GiftCameBack(ticket(place)), Some(place)),
            OutboxTopic::Given { place, .. } if sale.invitee(ticket(place)).is_some() => {
                let giver = sale.contact(order()?.id).cloned();
                (Occasion::GiftOffered(ticket(place), giver, String::new()), Some(place))
            }
            OutboxTopic::GiftPassedOn { place, .. } => (Occasion::Given(ticket(place)), Some(place)),
            OutboxTopic::EventMoved => (Occasion::Moved, None),
            OutboxTopic::GiftMoved { place } => (Occasion::Moved, Some(place)),
            OutboxTopic::Given { place, .. } => (Occasion::Issued(IssueReason::Gift), Some(place)),
            OutboxTopic::Reminder if sale.phase() == Phase::Closed => return None,
            OutboxTopic::Reminder => {
                let opens_at_ms = sale.reminder_times().map_or(0, |(_, opens_ms)| opens_ms);
                (Occasion::Reminder { opens_at_ms }, None)
            }
            OutboxTopic::Admitted { until_ms } => (Occasion::YourTurn { until_ms }, None),
            OutboxTopic::ResaleReserved { until_ms } => (Occasion::ResaleReserved { until_ms }, None),
            OutboxTopic::WaitlistJoined => (Occasion::WaitlistJoined, None),
            OutboxTopic::AvailableAgain { until_ms } if reservation.is_some() => {
                (Occasion::WaitlistReserved { until_ms }, None)
            }
            OutboxTopic::AvailableAgain { until_ms } => (Occasion::WaitingList { until_ms }, None),
            _ => return None,
        };
        let mut facts = Facts {
            occasion,
            at_ms: entry.at_ms,
            revision: sale.description_revision(),
            starts_at_ms: sale.after_sale_header().schedule.and_then(|schedule| schedule.starts_at_ms),
            ..Facts::default()
        };
        if let Some(hold) = &hold {
            facts.own_starts_ms = ticket_starts_of(sale, &hold.seats);
            facts.has_slots = !sale.inventory().slots.is_empty() && !facts.own_starts_ms.is_empty();
        }
        // Slow payments, reminders and messages to waiting visitors have no order.
        let is_unpaid = matches!(entry.topic, OutboxTopic::SlowPayment { .. });
        if !is_unpaid && entry.topic != OutboxTopic::Reminder && !entry.topic.is_for_visitor() {
            facts.add_order(sale, entry, &order()?, place)?;
        }
        match facts.occasion {
            Occasion::SlowPayment(_) => facts.is_section_cancelled = status != EventStatus::Cancelled,
            Occasion::Issued(IssueReason::GiftCard) => facts.encrypted_card_giver = sale.contact(order()?.id).cloned(),
            Occasion::Reversal(..) | Occasion::GiftCancelled => {
                facts.add_reversal(sale, order()?.id, entry.at_ms);
            }
            Occasion::Cancelled if facts.tickets.is_empty() => {
                let heads = sale.primary_places(&order()?.seats);
                facts.returned = describe_places(sale, heads.as_slice().iter().map(|run| (run.section, run.first)));
            }
            _ => {}
        }
        let sections = facts.tickets.iter().map(|it| it.ticket.place.section);
        let sections = sections.chain(facts.own_starts_ms.iter().map(|(section, _)| *section));
        let sections = sections.chain(facts.returned.iter().map(|(place, _)| place.section));
        facts.departures = sections.filter_map(|section| Some((section, sale.departure(section)?))).collect();
        facts.online = OnlineFacts::read(sale, facts.tickets.iter().map(|it| it.ticket));
        if !facts.occasion.has_codes() {
            facts.online.joiner = None;
        }
        Some(facts)
    }

    /// Adds the places that a reversal took back, so that its message has their times instead of the remaining ones'.
    fn add_reversal(&mut self, sale: &Sale, order: OrderId, at_ms: u64) {
        let reversal = match &self.occasion {
            Occasion::Reversal(reversal, _) => Some(reversal),
            _ => sale.reversals(order).iter().rfind(|it| it.at_ms == at_ms),
        };
        if let Some(reversal) = reversal.filter(|it| it.tickets > 0) {
            self.is_section_cancelled = sale.is_section_refund(order, reversal);
            self.returned = describe_places(sale, reversal.seats.iter().copied());
        }
    }

    pub(crate) fn decrypt(&mut self, decryptor: &Decryptor) -> Result<(), Rejection> {
        if let Occasion::GiftOffered(_, contact, giver) = &mut self.occasion {
            let person = decryptor.decrypt(contact.as_ref())?;
            *giver = if person.name.is_empty() { person.mail } else { person.name };
        }
        if let Some(giver) = &self.encrypted_card_giver {
            self.card_giver = decryptor.decrypt(Some(giver))?.name;
        }
        for ticket in &mut self.tickets {
            ticket.holder = decryptor.decrypt(ticket.encrypted_holder.as_ref())?.name;
        }
        Ok(())
    }

    /// Adds the order, with all its tickets or the one at `place`.
    fn add_order(&mut self, sale: &Sale, entry: OutboxEntry, order: &Order, place: Option<u16>) -> Option<()> {
        let is_buyer = !entry.topic.is_for_guest();
        let mut tickets = tickets_of(sale, order.id);
        let bill = is_buyer.then(|| bill(sale, order, &tickets)).flatten();
        tickets.retain(|item| place.is_none_or(|place| place == item.ticket.number.place));
        let starts = tickets.iter().filter_map(|item| Some((item.ticket.place.section, item.terms.own_start_ms?)));
        self.own_starts_ms = starts.collect();
        if tickets.is_empty() {
            self.own_starts_ms = ticket_starts_of(sale, &order.seats);
        }
        let has_slot = |section: u16| sale.product(section).slot.is_some();
        self.has_slots = self.own_starts_ms.iter().any(|(section, _)| has_slot(*section));
        let card = |it: &TicketFacts| Some((it.ticket.number, sale.sold_gift_card(&it.ticket)?));
        self.gift_cards = tickets.iter().filter_map(card).collect();
        if !self.gift_cards.is_empty()
            && let Some(priced) = sale.price_of_order(order.id)
        {
            self.gift_card_currency.clone_from(&priced.price_list.list.currency);
        }
        self.uses_gift_card = sale.uses_gift_card(order.id);
        self.is_donation = sale.donation_terms().is_some();
        self.goods = GoodsFacts::read(sale, order.id);
        self.refund_card = sale.refund_gift_card(order.id).filter(|_| is_buyer).map(|(code, _)| code);
        let all_count = tickets.len();
        let refund_until_ms = match sale.after_sale_header().status {
            EventStatus::Postponed { answer_until_ms, .. } if sale.has_full_refund(order.id, entry.at_ms) => {
                Some(answer_until_ms)
            }
            _ => None,
        };
        let mut gifts = tickets.iter().filter_map(|it| sale.gift(it.ticket.number));
        self.gift_refund_until_ms = refund_until_ms.filter(|_| gifts.any(|gift| !gift.is_pending));
        if self.occasion.has_codes() {
            // Withhold the codes of tickets that are offered for resale, and do not show a buyer those they gave away.
            tickets.retain(|item| {
                let record = sale.ticket_record(item.ticket.number);
                record.is_none_or(|record| record.offer.is_none() && !(is_buyer && record.is_given))
            });
            // A message without codes is dropped, except that the buyer must hear of a move: any refund goes to them.
            let may_lack_codes = is_buyer && matches!(self.occasion, Occasion::Moved);
            if all_count == 0 || tickets.is_empty() && !may_lack_codes {
                return None;
            }
        }
        self.purchase = is_buyer.then(|| Purchase {
            id: order.id,
            number: entry.subject,
            bill,
            is_season: sale.season(order.id).is_some(),
            is_refunded: sale.after_sale_record(order.id).is_some_and(|after_sale| after_sale.returned > 0),
            has_hidden_tickets: tickets.len() < all_count,
            refund_until_ms,
        });
        self.contract = (is_buyer && self.occasion.is_purchase()).then(|| sale.contract(order.id)).flatten();
        self.group = sale.group_membership(order.id).map(|it| it.stage);
        if let Some(season) = sale.season(order.id).filter(|_| is_buyer) {
            let code = |it: &TicketFacts| Some((it.ticket.number, sale.shown_season_code(&it.ticket)?));
            let first = season.is_coordinator().then_some(&season.terms.first);
            self.season = SeasonFacts {
                codes: tickets.iter().filter_map(code).collect(),
                event_ids: season.others.iter().chain(first).copied().collect(),
                paid: sale.payment(order.id).map(|it| it.money.amount),
            };
        }
        self.is_rotating_only = sale.is_rotating_only(order.id);
        self.has_new_seats = sale.moved_ticket_numbers(order.id).is_some();
        self.is_bank_transfer = sale.is_paid_by_transfer(order.id);
        self.tickets = tickets;
        Some(())
    }
}

fn purchase_occasion(sale: &Sale, order: &Order) -> Occasion {
    // Only exchanges and resales set `chosen_at_ms`. An exchange inherits that time from the old order, so it precedes
    // the new order.
    match sale.after_sale_record(order.id).and_then(|record| record.chosen_at_ms) {
        Some(at_ms) if at_ms < order.placed_at_ms => Occasion::Issued(IssueReason::Exchange),
        Some(_) => Occasion::Issued(IssueReason::Resale),
        None if sale.season(order.id).is_some() => Occasion::Issued(IssueReason::Season),
        None if sale.exchanged_from(order.id).is_some() => Occasion::Issued(IssueReason::Exchange),
        None if rebooking_credit(sale, order.id).is_some() => Occasion::Issued(IssueReason::Exchange),
        None => Occasion::Confirmation,
    }
}

/// Returns the value of the old tickets if the order was paid for in an exchange from another event.
fn rebooking_credit(sale: &Sale, order: OrderId) -> Option<i64> {
    let record = sale.after_sale_record(order).filter(|it| it.chosen_at_ms.is_none())?;
    // Such an order's first till entry is the credit, with the method `Other`, unless there was no credit.
    let first = record.till.first()?;
    let credit = if first.tender.method == Method::Other && sale.purchase(order).is_none() { first.amount } else { 0 };
    (first.purpose == Purpose::Exchange && first.amount > 0).then_some(credit)
}

fn tickets_of(sale: &Sale, order: OrderId) -> Vec<TicketFacts> {
    let priced = sale.price_of_order(order);
    let (priced, mut cache) = (priced.as_ref(), BTreeMap::new());
    let tickets = sale.tickets(order).unwrap_or_default();
    Vec::from_iter(tickets.into_iter().enumerate().map(|(index, ticket)| {
        let (refunds, refunds_fees) = sale.refund_terms(&ticket);
        // An exchange can have ended some tiers for single tickets.
        let ends_ms = Vec::from_iter(refunds.iter().map(|(end_ms, _)| *end_ms));
        let Description { kind: product, section, times, holder } = sale.describe(&ticket);
        let key = (section, ticket.last_section, ticket.kind, ends_ms, times.validity());
        let terms = cache.entry(key).or_insert_with(|| {
            let kind = priced.and_then(|priced| priced.price_list.list.types.get(usize::from(ticket.kind?)));
            let mut names = kind.map(|kind| kind.names.clone()).unwrap_or_default();
            names.extend(kind.map(|kind| (String::new(), kind.id.clone())));
            Arc::new(Terms {
                is_timed: times.is_timed(),
                is_undated: times.is_undated,
                last_entry_ms: times.validity().1,
                names,
                // A membership card has a period, but is not an appointment.
                own_start_ms: times.starts_ms.filter(|_| product != ProductKind::Membership),
                entry_ms: times.periods,
                arrival: times.arrival,
                has_id_by_end: times.has_id_by_end,
                refunds,
                refunds_fees,
            })
        });
        TicketFacts {
            ticket,
            number_ending: sale.number_ending(ticket.number),
            terms: Arc::clone(terms),
            price: priced.and_then(|priced| Some(priced.price.tickets.get(index)?.price)),
            encrypted_holder: holder,
            holder: String::new(),
        }
    }))
}

/// Describes places, given as a section and a seat, that have no ticket any more.
fn describe_places(sale: &Sale, places: impl Iterator<Item = (u16, u32)>) -> Vec<(SeatRef, Description)> {
    places.map(|(section, seat)| (SeatRef { section, seat }, sale.describe_place(section, None))).collect()
}

/// Returns the start times of seats that have no tickets.
fn own_starts_of(sale: &Sale, seats: &SeatRuns) -> BTreeSet<(u16, u64)> {
    // Only the first leg of a trip has a start of its own.
    let first_legs = sale.inventory().line.as_ref().map(|_| sale.primary_places(seats));
    let runs = first_legs.as_ref().unwrap_or(seats).as_slice();
    let start = |section| Some((section, sale.product(section).starts_ms?));
    let sections = set_of(runs.iter().map(|run| run.section));
    sections.into_iter().filter_map(start).collect()
}

/// Returns the starts of the tickets that a hold's or an order's places make up. Beside other starts, 0 is the event's.
pub(super) fn ticket_starts_of(sale: &Sale, places: &SeatRuns) -> BTreeSet<(u16, u64)> {
    let heads = sale.primary_places(places);
    let mut starts = own_starts_of(sale, &heads);
    if !starts.is_empty() {
        for run in heads.as_slice() {
            let product = sale.product(run.section);
            if product.starts_ms.is_none() && !sale.is_undated(&product) {
                starts.insert((run.section, 0));
            }
        }
    }
    starts
}

fn bill(sale: &Sale, order: &Order, tickets: &[TicketFacts]) -> Option<Bill> {
    let priced = sale.price_of_order(order.id)?;
    let price = price_message(&priced, order.channel);
    let premium = sale.premium(order.id);
    let mut lines = BTreeMap::new();
    for item in tickets {
        *lines.entry((item.sections(), item.terms.names.clone(), item.price.unwrap_or(0))).or_default() += 1;
    }
    let vouchers = sale.funds(order.id).into_iter().filter(|fund| sale.source_kind(fund.source) == SourceKind::Voucher);
    let is_exchange = matches!(purchase_occasion(sale, order), Occasion::Issued(IssueReason::Exchange));
    let charged = match sale.payment(order.id) {
        Some(payment) => Some(payment.money.amount),
        // The partner's first cash flow is what it collected. A negative one is a refund, so nothing was charged.
        None => sale.after_sale_record(order.id).and_then(|record| {
            let (_, amount) = *record.at_partner.first()?;
            Some(amount.max(0))
        }),
    };
    let credit = rebooking_credit(sale, order.id).unwrap_or(0);
    Some(Bill {
        // In an exchange from another event, the amount collected includes the credit for the old tickets. With 80
        // collected and a credit of 50, the buyer paid 30.
        for_exchange: charged.filter(|_| is_exchange).map_or(0, |it| it - credit),
        currency: price.currency,
        tickets: lines,
        fees: Vec::from_iter(price.fees.into_iter().map(|fee| (fee.name, fee.amount))),
        premium,
        tax: price.tax,
        is_tax_added: !priced.price_list.list.taxes.included,
        total: price.total + premium,
        by_voucher: vouchers.map(|fund| fund.amount).sum(),
    })
}
