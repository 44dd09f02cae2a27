//! The commands of a sale, and their dispatch.
//!
//! Each command has its own file and a row in `table.rs`. It runs in two phases: the first validates and may reject,
//! and the second, which starts at `self.changing = true`, mutates the sale and cannot fail.

#[macro_use]
mod declare;
mod kind;
#[macro_use]
mod organiser_table;
mod table;

mod abort_import;
mod accept_gift;
mod acknowledge_messages;
mod add_buyer_email;
mod add_codes;
mod admit_lost_hold;
mod adopt_records;
mod advance_seasons;
mod append_to_till;
mod ask_reminder;
mod attach_member;
mod attach_referral;
mod begin_exchange;
mod block_gift_card;
mod block_seats;
mod block_seats_for;
mod buy_season;
mod cancel_event;
mod cancel_mailing;
mod cancel_order;
mod cancel_season;
mod change_hold;
mod change_memberships;
mod change_offer_codes;
mod change_series;
mod change_tags;
mod change_waitlist_place;
mod check_mailing;
mod check_out;
mod close_payment;
mod close_period;
mod close_sale;
mod commit_import;
mod confirm_consent;
mod confirm_hold;
mod correct_contact;
mod count_visits;
mod create_mailing;
mod delay_refund;
mod deliver_messages;
mod describe_buyer;
mod describe_checkout;
mod describe_order;
mod describe_ticket;
mod describe_visitor;
mod dismiss_discrepancy;
mod disown_order;
mod drop_checkouts;
mod drop_used_discounts;
mod end_gift;
mod end_lease;
mod end_offer;
mod end_turn;
mod erase_consents;
mod erase_customers;
mod erase_envelopes;
mod exchange_at_counter;
mod expire_envelopes;
mod expire_holds;
mod expire_invoices;
mod expire_texts;
mod expire_transactions;
mod extend_hold;
mod file_invoices;
mod finish_series_update;
mod give_ticket;
mod hold_add_ons;
mod hold_at_counter;
mod hold_for_order;
mod hold_renewal;
mod honour_gift_card;
mod import;
mod invite_renewals;
mod issue_gift_cards;
mod join_group;
mod join_room;
mod join_waitlist;
mod join_with_names;
mod keep_passes;
mod lease_seats;
mod leave_room;
mod leave_series;
mod leave_test_mode;
mod list_membership_plan;
mod list_offer_events;
mod make_deal;
mod merge_customers;
mod move_room;
mod note_payment;
mod note_reading;
mod note_reversal;
mod offer_gift;
mod offer_renewals;
mod offer_ticket;
mod open_room;
mod open_sale;
mod pause_sale;
mod pay_basket;
mod pay_out;
mod pay_season;
mod place_composed_hold;
mod place_hold;
mod postpone_event;
mod put_hall;
mod rebook;
mod record_attempts;
mod record_booking;
mod record_charge;
mod record_check;
mod record_delivery;
mod record_dispute;
mod record_holders;
mod record_invoices;
mod record_lost_refund;
mod record_mailing;
mod record_manual_refund;
mod record_outside_refund;
mod record_platform_fee;
mod record_receipt;
mod record_refund;
mod record_scan;
mod record_transfer;
mod record_visit;
mod refund_amount;
mod refund_at_counter;
mod refund_charge;
mod refund_to_gift_card;
mod reissue_ticket;
mod release_hold;
mod release_seats;
mod release_visitors;
mod remove_codes;
mod remove_hall;
mod remove_visitor;
mod reopen_sale;
mod reopen_transfer;
mod report_lease;
mod request_exchange;
mod reschedule;
mod resend_order;
mod reserve_gift_card;
mod reserve_hold;
mod resolve;
mod resolve_messages;
mod resolve_takeover;
mod resume_mailing;
mod resume_sale;
mod retry_refund;
mod return_tickets;
mod review_unusual;
mod revise_plan;
mod rewind_post;
mod rewrap_envelopes;
mod save_mapping;
mod sell_at_counter;
mod sell_season_at_counter;
mod send_ticket;
mod separate_customer;
mod service;
mod set_answers;
mod set_beacon;
mod set_clock_offset;
mod set_default_email;
mod set_note;
mod set_policy;
mod set_policy_with_options;
mod set_prices;
mod set_privacy;
mod set_room;
mod set_room_fairness;
mod set_room_options;
mod set_rules;
mod set_schedule;
mod set_section_status;
mod set_sellers;
mod set_ticket_secret;
mod set_zero_rate_reason;
mod settle_debts;
mod share_offer;
mod skip_gap;
mod stage_exchange;
mod start_payment;
mod stop_refund;
mod suppress_addresses;
mod sweep_orders;
mod take_back;
mod ticket_actions;
mod unblock_purpose;
mod unblock_seats;
mod undo_import;
mod undo_scan;
mod update_customers;
mod void_tickets;
mod wait_for_tickets;
mod withdraw_consents;
mod write_bookings;

pub use crate::hold_request::{CategoryChoice, HoldLine, PlaceHold};
pub use crate::payment_reference::PaymentReference;
pub use change_hold::ChangeHold;
pub use correct_contact::Correction;
pub use exchange_at_counter::CounterExchange;
pub use expire_texts::TextTerm;
pub use hold_at_counter::CounterCart;
pub use kind::{CallerKind, CommandInfo, MetricCategory, Retry, SeatEffect};
pub use make_deal::{DealQuote, MakeDeal, Payer, ResaleQuote};
pub use note_payment::PaymentNote;
pub use rebook::RebookStep;
pub use record_attempts::Attempts;
pub use record_delivery::Delivery;
pub use record_transfer::Transfer;
pub use refund_at_counter::{CounterRefund, RefundTerms};
pub use resolve_messages::Resolution;
pub use set_room::SetRoom;
pub use table::{CommandKind, Service};
pub use ticket_actions::TicketActions;

use std::sync::Arc;

use crate::change::Change;
use crate::features::Feature;
use crate::ids::{ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef, VisitorId};
use crate::orders::{ChargeName, Money, PriceList};
use crate::outcome::{Done, SeatRuns};
use crate::price::ShortString;
use crate::rejection::Rejection;
use crate::rules::SaleRules;
use crate::sale::Sale;
use crate::waiting_room::Plan;
use crate::waiting_room::merkle::Hash;

/// A command with its caller and its idempotency key.
#[derive(Clone, Debug, PartialEq)]
pub struct Request<'a> {
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// Zero for commands that the leader proposes itself, which are never deduplicated.
    pub key: IdempotencyKey,
    /// The hash of the kind and the body as sent. It distinguishes a retry from a different request with the same key.
    pub hash: u64,
    pub command: Command<'a>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Command<'a> {
    OpenSale,
    PauseSale,
    ResumeSale,
    CloseSale,
    /// Test mode only: deletes all orders and makes their seats available. Holds stay.
    ReopenSale,
    SetRules(Box<SaleRules>),
    BlockSeats {
        seats: &'a [SeatRef],
    },
    UnblockSeats {
        seats: &'a [SeatRef],
    },
    /// Blocks seats for a named purpose. From log level 2 on.
    BlockSeatsFor {
        purpose: &'a str,
        seats: &'a [SeatRef],
    },
    /// Unblocks all seats that are blocked for the purpose. From log level 2 on.
    UnblockPurpose {
        purpose: &'a str,
    },
    /// Sets the event's note for the box office. An empty note clears it. From log level 2 on.
    SetNote {
        note: &'a str,
    },
    /// Sells by this price list from now on; from log level 2 on.
    SetPrices(Arc<PriceList>),
    PlaceHold(PlaceHold<'a>),
    ChangeHold(ChangeHold<'a>),
    ExtendHold {
        hold: HoldId,
        ttl_ms: u32,
    },
    ReleaseHold {
        hold: HoldId,
    },
    /// Releases some seats of a hold. From log level 2 on.
    ReleaseSeats {
        hold: HoldId,
        seats: SeatRuns,
    },
    ConfirmHold {
        hold: HoldId,
        order: OrderId,
        payment: PaymentReference,
    },
    CancelOrder {
        order: OrderId,
    },
    /// Issues a new code for the ticket at index `place` of an order. From log level 2 on.
    ReissueTicket {
        order: OrderId,
        place: u16,
    },
    /// Sets the secret of all tickets' codes, if there is none yet; from log level 2 on.
    SetTicketSecret {
        secret: [u8; 32],
    },
    /// Makes an order await payment through a provider; from log level 2 on.
    StartPayment {
        hold: HoldId,
        order: OrderId,
        provider: ShortString,
    },
    /// Records money that a provider has collected; from log level 2 on.
    RecordCharge {
        order: OrderId,
        charge: Box<ChargeName>,
        money: Money,
        /// Whether the provider may still collect more for this order.
        is_open: bool,
    },
    /// Records the result of a refund; from log level 2 on.
    RecordRefund {
        order: OrderId,
        charge: Box<ChargeName>,
        number: u16,
        is_done: bool,
    },
    /// Records that a provider has closed a payment without collecting anything; from log level 2 on.
    ClosePayment {
        order: OrderId,
        provider: ShortString,
    },
    /// Refunds a charge that matches no order; from log level 2 on.
    RefundCharge {
        order: OrderId,
        reference: PaymentReference,
    },
    /// A command outside the purchase path. `table.rs` lists them.
    Service(Box<Service>),
    /// Proposed by the leader when something is due; it only moves the sale's `now`.
    ExpireHolds,

    /// Adds a waiting room to an announced sale. The sale opens when the room does.
    OpenRoom(Box<Plan>),
    MoveRoom {
        lobby_at_ms: u64,
        open_at_ms: u64,
    },
    /// Changes the settings of an existing waiting room, atomically.
    SetRoom(SetRoom<'a>),
    SetBeacon {
        beacon: Hash,
    },
    /// Removes a visitor, who is shown the reason code. `partner` needs log level 2.
    RemoveVisitor {
        visitor: VisitorId,
        /// Needed if several partners have a visitor with this ID.
        partner: Option<PartnerId>,
        reason: u32,
    },
    /// Adds a visitor, whose ID is also their buyer ID. The idempotency key is not recorded, because a visitor who
    /// joins again simply keeps their position.
    JoinRoom {
        visitor: VisitorId,
        class: u8,
        /// Tickets wanted together, at least 1.
        party: u8,
    },
    LeaveRoom {
        visitor: VisitorId,
    },
    /// Proposed by the leader: admits visitors until the total number admitted reaches `up_to`.
    ReleaseVisitors {
        up_to: u64,
    },
}

impl Command<'_> {
    /// Returns the visitor and the party size, if the command joins the waiting room.
    pub fn arrival(&self) -> Option<(VisitorId, u8)> {
        match self {
            Command::JoinRoom { visitor, party, .. } => Some((*visitor, *party)),
            Command::Service(service) => match &**service {
                Service::JoinWithNames { visitor, holders, .. } => Some((*visitor, holders.len() as u8)),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the first log level that can store the command with these values, which may be later than its kind's.
    pub fn level(&self) -> u32 {
        match self {
            Command::SetPrices(prices) => prices.list.level(),
            Command::PlaceHold(hold) if hold.options.is_some() => Feature::PurchaseOptions.level(),
            Command::ConfirmHold { payment, .. } if payment.is_long() => Feature::PurchaseOptions.level(),
            Command::Service(service) => service.level(),
            _ => self.kind().about().level,
        }
    }

    #[inline]
    pub fn kind(&self) -> CommandKind {
        match self {
            Command::OpenSale => CommandKind::OpenSale,
            Command::PauseSale => CommandKind::PauseSale,
            Command::ResumeSale => CommandKind::ResumeSale,
            Command::CloseSale => CommandKind::CloseSale,
            Command::ReopenSale => CommandKind::ReopenSale,
            Command::SetRules(_) => CommandKind::SetRules,
            Command::BlockSeats { .. } => CommandKind::BlockSeats,
            Command::UnblockSeats { .. } => CommandKind::UnblockSeats,
            Command::BlockSeatsFor { .. } => CommandKind::BlockSeatsFor,
            Command::UnblockPurpose { .. } => CommandKind::UnblockPurpose,
            Command::SetNote { .. } => CommandKind::SetNote,
            Command::SetPrices(_) => CommandKind::SetPrices,
            Command::PlaceHold(PlaceHold { token: Some(_), .. }) => CommandKind::PlaceHoldWithToken,
            Command::PlaceHold(_) => CommandKind::PlaceHold,
            Command::ChangeHold(_) => CommandKind::ChangeHold,
            Command::ExtendHold { .. } => CommandKind::ExtendHold,
            Command::ReleaseHold { .. } => CommandKind::ReleaseHold,
            Command::ReleaseSeats { .. } => CommandKind::ReleaseSeats,
            Command::ConfirmHold { .. } => CommandKind::ConfirmHold,
            Command::CancelOrder { .. } => CommandKind::CancelOrder,
            Command::ReissueTicket { .. } => CommandKind::ReissueTicket,
            Command::SetTicketSecret { .. } => CommandKind::SetTicketSecret,
            Command::StartPayment { .. } => CommandKind::StartPayment,
            Command::RecordCharge { .. } => CommandKind::RecordCharge,
            Command::RecordRefund { .. } => CommandKind::RecordRefund,
            Command::ClosePayment { .. } => CommandKind::ClosePayment,
            Command::RefundCharge { .. } => CommandKind::RefundCharge,
            Command::Service(service) => service.kind(),
            Command::ExpireHolds => CommandKind::ExpireHolds,
            Command::OpenRoom(_) => CommandKind::OpenRoom,
            Command::MoveRoom { .. } => CommandKind::MoveRoom,
            Command::SetRoom(_) => CommandKind::SetRoom,
            Command::SetBeacon { .. } => CommandKind::SetBeacon,
            Command::RemoveVisitor { partner: Some(_), .. } => CommandKind::RemoveVisitorOf,
            Command::RemoveVisitor { .. } => CommandKind::RemoveVisitor,
            Command::JoinRoom { .. } => CommandKind::JoinRoom,
            Command::LeaveRoom { .. } => CommandKind::LeaveRoom,
            Command::ReleaseVisitors { .. } => CommandKind::ReleaseVisitors,
        }
    }
}

impl Sale {
    /// Executes or rejects a command.
    pub(crate) fn decide(&mut self, request: &Request<'_>, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        if !request.command.kind().is_for_organisers() && self.organiser().is_some() {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        if self.extensions.sellers.is_some() {
            self.check_new_business(request)?;
        }
        match &request.command {
            Command::OpenSale => self.open_sale(changes),
            Command::PauseSale => self.pause_sale(changes),
            Command::ResumeSale => self.resume_sale(changes),
            Command::CloseSale => self.close_sale(changes),
            Command::ReopenSale => self.reopen_sale(changes),
            Command::SetRules(rules) => self.set_rules(rules, changes),
            Command::BlockSeats { seats } => self.block_seats(seats, changes),
            Command::UnblockSeats { seats } => self.unblock_seats(seats, changes),
            Command::BlockSeatsFor { purpose, seats } => self.block_seats_for(purpose, seats, changes),
            Command::UnblockPurpose { purpose } => self.unblock_purpose(purpose, changes),
            Command::SetNote { note } => self.set_note(note),
            Command::SetPrices(list) => self.set_prices(list),
            Command::PlaceHold(hold) => self.place_hold(request, hold, changes),
            Command::ChangeHold(change) => self.change_hold(request, change, changes),
            Command::ExtendHold { hold, ttl_ms } => self.extend_hold(request, *hold, *ttl_ms, changes),
            Command::ReleaseHold { hold } => self.release_hold(request, *hold, changes),
            Command::ReleaseSeats { hold, seats } => self.release_seats(request, *hold, seats.as_slice(), changes),
            Command::ConfirmHold { hold, order, payment } => {
                self.confirm_hold(request, *hold, *order, payment, changes)
            }
            Command::CancelOrder { order } => self.cancel_order(request, *order, changes),
            Command::ReissueTicket { order, place } => self.reissue_ticket(request, *order, *place),
            Command::SetTicketSecret { secret } => self.set_ticket_secret(*secret),
            Command::StartPayment { hold, order, provider } => {
                self.start_payment(request, *hold, *order, *provider, changes)
            }
            Command::RecordCharge { order, charge, money, is_open } => {
                self.record_charge(*order, (charge, *money), *is_open, changes)
            }
            Command::RecordRefund { order, charge, number, is_done } => {
                self.record_refund(*order, charge, *number, *is_done, changes)
            }
            Command::ClosePayment { order, provider } => self.close_payment(*order, *provider, changes),
            Command::RefundCharge { order, reference } => self.refund_charge(*order, reference),
            Command::Service(service) => self.apply_service(request, service, changes),
            Command::ExpireHolds => Ok(self.done(0, SeatRuns::default())),
            Command::OpenRoom(plan) => self.open_room(plan),
            Command::MoveRoom { lobby_at_ms, open_at_ms } => self.move_room(*lobby_at_ms, *open_at_ms),
            Command::SetRoom(settings) => self.set_room(settings),
            Command::SetBeacon { beacon } => self.set_beacon(*beacon, changes),
            Command::RemoveVisitor { visitor, partner, reason } => self.remove_visitor(*visitor, *partner, *reason),
            Command::JoinRoom { visitor, class, party } => self.join_room(request, *visitor, *class, *party),
            Command::LeaveRoom { visitor } => self.leave_room(request, *visitor),
            Command::ReleaseVisitors { up_to } => self.release_visitors(*up_to),
        }
    }
}
