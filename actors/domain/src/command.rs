//! What can be asked of a sale. Each command has its file, in two halves: the first checks and may refuse, the
//! second changes and cannot fail.
//!
//! A new command is a file, a row in the table below, and an arm wherever the compiler asks for one. Its layout in
//! the log is in `actors/src/codec/command.rs`.

#[macro_use]
mod kind;

mod add_codes;
mod ask_reminder;
mod block_seats;
mod block_seats_for;
mod buy_season;
mod cancel_event;
mod cancel_order;
mod cancel_season;
mod change_hold;
mod check_out;
mod close_payment;
mod close_period;
mod close_sale;
mod confirm_hold;
mod decide_season;
mod delay_refund;
mod describe_checkout;
mod describe_order;
mod describe_ticket;
mod describe_visitor;
mod drop_checkouts;
mod end_lease;
mod end_turn;
mod erase_envelopes;
mod exchange_at_counter;
mod expire_envelopes;
mod expire_holds;
mod extend_hold;
mod finish_season;
mod give_ticket;
mod hold_at_counter;
mod import;
mod join_group;
mod join_room;
mod join_waitlist;
mod join_with_names;
mod lease_seats;
mod leave_room;
mod leave_test_mode;
mod make_deal;
mod move_room;
mod note_dispute;
mod note_payment;
mod note_reading;
mod note_reversal;
mod note_share;
mod offer_ticket;
mod open_room;
mod open_sale;
mod pause_sale;
mod pay_out;
mod pay_season;
mod pin_season;
mod place_composed_hold;
mod place_hold;
mod postpone_event;
mod rebook;
mod record_attempts;
mod record_booking;
mod record_charge;
mod record_check;
mod record_delivery;
mod record_dispute;
mod record_manual_refund;
mod record_outside_refund;
mod record_receipt;
mod record_refund;
mod record_scan;
mod record_transfer;
mod refund_amount;
mod refund_at_counter;
mod refund_charge;
mod refund_share;
mod reissue_ticket;
mod release_hold;
mod release_seats;
mod release_visitors;
mod remove_codes;
mod remove_visitor;
mod reopen_sale;
mod report_lease;
mod resend_order;
mod reserve_hold;
mod resolve_messages;
mod resume_sale;
mod retry_refund;
mod return_tickets;
mod review_unusual;
mod rewind_post;
mod sell_at_counter;
mod send_ticket;
mod service;
mod set_beacon;
mod set_default_email;
mod set_note;
mod set_policy;
mod set_prices;
mod set_privacy;
mod set_room;
mod set_room_options;
mod set_rules;
mod set_schedule;
mod set_ticket_secret;
mod settle_debts;
mod settle_season;
mod start_payment;
mod stop_refund;
mod sweep_orders;
mod take_back;
mod ticket_actions;
mod unblock_purpose;
mod unblock_seats;
mod undo_scan;
mod void_tickets;

pub use crate::hold_request::{CategoryChoice, HoldLine, PlaceHold};
pub use crate::payment_reference::PaymentReference;
pub use change_hold::ChangeHold;
pub use exchange_at_counter::CounterExchange;
pub use hold_at_counter::CounterCart;
pub use kind::{About, AskedBy, Load, Retry, Seats};
pub use make_deal::{DealQuote, MakeDeal, Payer, ResaleQuote};
pub use note_payment::PaymentNote;
pub use rebook::RebookStep;
pub use record_attempts::Attempts;
pub use record_delivery::Delivery;
pub use record_transfer::Transfer;
pub use refund_at_counter::{CounterRefund, RefundTerms};
pub use resolve_messages::Resolution;
pub use service::Service;
pub use set_room::SetRoom;
pub use ticket_actions::TicketActions;

use std::sync::Arc;

use crate::change::Change;
use crate::ids::{ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef, VisitorId};
use crate::orders::{ChargeName, Money, PriceList};
use crate::outcome::{Done, SeatRuns};
use crate::price::Word;
use crate::rejection::Rejection;
use crate::rules::SaleRules;
use crate::sale::Sale;
use crate::waiting_room::Plan;
use crate::waiting_room::merkle::Hash;

// Numbers stand in logs for ever.
commands! {
    // number, kind, name, who asks, seats, a retry is, counted as, from level
    1  PlaceHold          "place_hold"       Partner  Takes   Remembered Hold     1;
    2  ExtendHold         "extend_hold"      Partner  Neither Remembered Other    1;
    3  ReleaseHold        "release_hold"     Partner  Frees   Remembered Other    1;
    4  ConfirmHold        "confirm_hold"     Partner  Neither Remembered Checkout 1;
    5  CancelOrder        "cancel_order"     Partner  Frees   Remembered Other    1;
    // `PlaceHold` of a buyer whose pass was checked by the node that made the record.
    6  PlaceHoldWithPass  "place_hold"       Partner  Takes   Remembered Hold     1;
    // `PlaceHold` behind what a token of the partner's own waiting room says.
    7  PlaceHoldWithToken "place_hold"       Partner  Takes   Remembered Hold     1;
    8  ReleaseSeats       "release_seats"    Partner  Frees   Remembered Other    2;
    9  ReissueTicket      "reissue_ticket"   Partner  Neither Remembered Other    2;
    10 StartPayment       "start_payment"    Partner  Neither Remembered Checkout 2;
    11 ReturnTickets      "return_tickets"   Partner  Frees   Remembered Other    2;
    12 MakeDeal           "make_deal"        Partner  Frees   Remembered Other    2;
    13 GiveTicket         "give_ticket"      Partner  Neither Remembered Other    2;
    14 OfferTicket        "offer_ticket"     Partner  Neither Remembered Other    2;
    15 DescribeTicket     "describe_ticket"  Partner  Neither Remembered Other    2;
    16 DescribeOrder      "describe_order"   Partner  Neither Remembered Other    2;
    17 AskReminder        "ask_reminder"     Partner  Neither Repeated   Other    2;
    18 ChangeHold         "change_hold"      Partner  Frees   Remembered Other    3;
    30 JoinGroup          "join_group"       Partner  Neither Remembered Other    2;
    32 OpenSale           "open_sale"        Operator Frees   Remembered Other    1;
    33 PauseSale          "pause_sale"       Operator Neither Remembered Other    1;
    34 ResumeSale         "resume_sale"      Operator Frees   Remembered Other    1;
    35 CloseSale          "close_sale"       Operator Neither Remembered Other    1;
    36 ReopenSale         "reopen_sale"      Operator Frees   Remembered Other    1;
    37 BlockSeats         "block_seats"      Operator Neither Remembered Other    1;
    38 UnblockSeats       "unblock_seats"    Operator Frees   Remembered Other    1;
    39 SetRules           "set_rules"        Operator Frees   Remembered Other    1;
    40 OpenRoom           "open_room"        Operator Frees   Remembered Other    1;
    41 MoveRoom           "move_room"        Operator Frees   Remembered Other    1;
    42 SetRoom            "set_room"         Operator Neither Remembered Other    1;
    43 SetBeacon          "set_beacon"       Operator Frees   Remembered Other    1;
    44 RemoveVisitor      "remove_visitor"   Operator Neither Remembered Other    1;
    45 BlockSeatsFor      "block_seats_for"  Operator Neither Remembered Other    2;
    46 UnblockPurpose     "unblock_purpose"  Operator Frees   Remembered Other    2;
    47 SetNote            "set_note"         Operator Neither Remembered Other    2;
    // `RemoveVisitor` of a partner that is named.
    48 RemoveVisitorOf    "remove_visitor"   Operator Neither Remembered Other    2;
    49 SetPrices          "set_prices"       Operator Frees   Remembered Other    2;
    // Asked for by the node of whoever wants the event's first ticket.
    50 SetTicketSecret    "set_ticket_secret" Operator Neither Remembered Other   2;
    51 RefundCharge       "refund_charge"    Operator Neither Remembered Other    2;
    60 JoinRoom           "join_room"        Partner  Neither Repeated   Join     1;
    61 LeaveRoom          "leave_room"       Partner  Neither Repeated   Other    1;
    62 ReleaseVisitors    "release_visitors" Leader   Neither Repeated   Other    1;
    63 ExpireHolds        "expire_holds"     Leader   Frees   Repeated   Other    1;
    // Sent by any node when a payment provider tells it something.
    64 RecordCharge       "record_charge"    Provider Neither Repeated   Checkout 2;
    65 RecordRefund       "record_refund"    Provider Frees   Repeated   Other    2;
    66 ClosePayment       "close_payment"    Provider Neither Repeated   Other    2;
    70 SetPolicy          "set_policy"       Operator Frees   Remembered Other    2;
    71 TakeBack           "take_back"        Operator Frees   Remembered Other    2;
    72 CancelEvent        "cancel_event"     Operator Neither Remembered Other    2;
    73 PostponeEvent      "postpone_event"   Operator Neither Remembered Other    2;
    74 LeaseSeats         "lease_seats"      Operator Neither Remembered Other    2;
    75 ReportLease        "report_lease"     Operator Frees   Repeated   Other    2;
    76 EndLease           "end_lease"        Operator Frees   Remembered Other    2;
    77 RecordTransfer     "record_transfer"  Operator Neither Repeated   Other    2;
    78 ClosePeriod        "close_period"     Operator Neither Remembered Other    2;
    79 ReviewUnusual      "review_unusual"   Operator Neither Repeated   Other    2;
    80 RewindPost         "rewind_post"      Operator Neither Remembered Other    2;
    81 RecordReceipt      "record_receipt"   Operator Neither Repeated   Other    2;
    82 RecordScan         "record_scan"      Operator Neither Repeated   Other    2;
    83 RecordDispute      "record_dispute"   Provider Frees   Repeated   Other    2;
    84 RecordDelivery     "record_delivery"  Leader   Neither Repeated   Other    2;
    85 SweepOrders        "sweep_orders"     Leader   Frees   Repeated   Other    2;
    86 BuySeason          "buy_season"       Partner  Neither Remembered Checkout 2;
    87 CancelSeason       "cancel_season"    Partner  Neither Remembered Other    2;
    // Sent by the leader of a season ticket's first event, to that event and to the others.
    88 PinSeason          "pin_season"       Leader   Neither Repeated   Other    2;
    89 DecideSeason       "decide_season"    Leader   Frees   Repeated   Other    2;
    90 SettleSeason       "settle_season"    Leader   Frees   Repeated   Other    2;
    91 FinishSeason       "finish_season"    Leader   Frees   Repeated   Other    2;
    92 PaySeason          "pay_season"       Partner  Neither Remembered Checkout 2;
    // Sent by the leader of an event whose part of a season ticket has gone back, to the first event and to its own.
    93 RefundShare        "refund_share"     Leader   Neither Repeated   Other    2;
    94 NoteShare          "note_share"       Leader   Neither Repeated   Other    2;
    95 SetPrivacy         "set_privacy"      Operator Neither Remembered Other    2;
    // A node also sends these two for a partner, after it has found the partner's own envelopes.
    96 EraseEnvelopes     "erase_envelopes"  Operator Neither Repeated   Other    2;
    97 NoteReading        "note_reading"     Operator Neither Repeated   Other    2;
    98 ExpireEnvelopes    "expire_envelopes" Leader   Neither Repeated   Other    2;
    99 RecordCheck        "record_check"     Operator Neither Repeated   Other    2;
    100 RefundAmount      "refund_amount"    Operator Neither Remembered Other    3;
    101 VoidTickets       "void_tickets"     Operator Frees   Remembered Other    3;
    102 SettleDebts       "settle_debts"     Operator Neither Remembered Other    3;
    103 NoteReversal      "note_reversal"    Operator Neither Remembered Other    3;
    104 HoldAtCounter     "hold_at_counter"  Operator Frees   Remembered Other    3;
    105 SetSchedule       "set_schedule"     Leader   Neither Repeated   Other    3;
    106 NoteDispute       "note_dispute"     Leader   Neither Repeated   Other    3;
    107 LeaveTestMode     "leave_test_mode"  Operator Frees   Remembered Other    3;
    108 ReserveHold       "reserve_hold"     Operator Frees   Remembered Other    3;
    109 SellAtCounter     "sell_at_counter"  Operator Neither Remembered Other    3;
    110 AddCodes          "add_codes"        Operator Neither Remembered Other    3;
    111 RemoveCodes       "remove_codes"     Operator Neither Remembered Other    3;
    112 SetRoomOptions    "set_room_options" Operator Neither Remembered Other    3;
    113 JoinWithNames     "join_with_names"  Partner  Neither Repeated   Join     3;
    114 JoinWaitlist      "join_waitlist"    Partner  Neither Repeated   Other    3;
    115 EndTurn           "end_turn"         Partner  Neither Repeated   Other    3;
    117 DescribeCheckout  "describe_checkout" Partner Neither Remembered Other    3;
    118 SendTicket        "send_ticket"      Partner  Neither Remembered Other    3;
    119 DescribeVisitor   "describe_visitor" Partner  Neither Repeated   Other    3;
    120 DropCheckouts     "drop_checkouts"   Leader   Neither Repeated   Other    3;
    121 SetDefaultEmail   "set_default_email" Leader  Neither Repeated   Other    3;
    122 RecordAttempts    "record_attempts"  Leader   Neither Repeated   Other    3;
    123 ResolveMessages   "resolve_messages" Operator Neither Remembered Other    3;
    124 ResendOrder       "resend_order"     Operator Neither Remembered Other    3;
    130 Import            "import"           Operator Frees   Repeated   Other    3;
    145 PayOut            "pay_out"          Operator Neither Remembered Other    3;
    150 UndoScan          "undo_scan"        Operator Neither Remembered Other    3;
    151 CheckOut          "check_out"        Operator Neither Repeated   Other    3;
    160 RefundAtCounter   "refund_at_counter" Operator Frees  Remembered Other    3;
    161 ExchangeAtCounter "exchange_at_counter" Operator Frees Remembered Other   3;
    162 Rebook            "rebook"           Operator Frees   Repeated   Other    3;
    170 NotePayment       "note_payment"     Provider Neither Repeated   Other    3;
    171 RecordOutsideRefund "record_outside_refund" Provider Frees Repeated Other 3;
    172 StopRefund        "stop_refund"      Provider Neither Repeated   Other    3;
    173 DelayRefund       "delay_refund"     Provider Neither Repeated   Other    3;
    174 RetryRefund       "retry_refund"     Operator Neither Remembered Other    3;
    175 RecordManualRefund "record_manual_refund" Operator Frees Remembered Other 3;
}

/// One command with who asks and the key that makes a retry safe.
#[derive(Clone, Debug, PartialEq)]
pub struct Request<'a> {
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// Zero for what the leader proposes by itself, which is never remembered.
    pub key: IdempotencyKey,
    /// Hash over kind and body as they were sent: tells a retry from another request.
    pub hash: u64,
    pub command: Command<'a>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Command<'a> {
    OpenSale,
    PauseSale,
    ResumeSale,
    CloseSale,
    /// Only in test mode: everything sold is free again and its orders are forgotten; holds stay.
    ReopenSale,
    SetRules(Box<SaleRules>),
    BlockSeats {
        seats: &'a [SeatRef],
    },
    UnblockSeats {
        seats: &'a [SeatRef],
    },
    /// Blocks seats and says what they are kept for. From log level 2 on.
    BlockSeatsFor {
        purpose: &'a str,
        seats: &'a [SeatRef],
    },
    /// All seats that are kept for the purpose. From log level 2 on.
    UnblockPurpose {
        purpose: &'a str,
    },
    /// What the box office is to know of the event; empty: nothing. From log level 2 on.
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
    /// Some seats of a hold. From log level 2 on.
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
    /// A ticket of an order, by its place there, gets another code. From log level 2 on.
    ReissueTicket {
        order: OrderId,
        place: u16,
    },
    /// Sets the secret of all tickets' codes, if there is none yet; from log level 2 on.
    SetTicketSecret {
        secret: [u8; 32],
    },
    /// The order waits for money from a provider; from log level 2 on.
    StartPayment {
        hold: HoldId,
        order: OrderId,
        provider: Word,
    },
    /// A provider has taken money; from log level 2 on.
    RecordCharge {
        order: OrderId,
        charge: Box<ChargeName>,
        money: Money,
        /// It may take more for the same order.
        is_open: bool,
    },
    /// How a refund of a charge went; from log level 2 on.
    RecordRefund {
        order: OrderId,
        charge: Box<ChargeName>,
        number: u16,
        is_done: bool,
    },
    /// A provider takes no money for the order, and has taken none; from log level 2 on.
    ClosePayment {
        order: OrderId,
        provider: Word,
    },
    /// Sends money back that fits no order; from log level 2 on.
    RefundCharge {
        order: OrderId,
        reference: PaymentReference,
    },
    /// Everything that follows a purchase.
    Service(Box<Service>),
    /// Proposed by the leader when something is due; it only moves the sale's `now`.
    ExpireHolds,

    /// Gives an announced sale a waiting room, which opens the sale when it opens.
    OpenRoom(Box<Plan>),
    MoveRoom {
        lobby_at_ms: u64,
        open_at_ms: u64,
    },
    /// What an operator sets in a room that is there; all of it at once.
    SetRoom(SetRoom<'a>),
    SetBeacon {
        beacon: Hash,
    },
    /// Takes a visitor out by a rule, whose number they are told. With a partner from log level 2 on.
    RemoveVisitor {
        visitor: VisitorId,
        /// Needed where visitors of several partners have the key.
        partner: Option<PartnerId>,
        reason: u32,
    },
    /// Who comes is one and the same person as a buyer with this id. Never remembered under its
    /// key: who is there keeps their place.
    JoinRoom {
        visitor: VisitorId,
        class: u8,
        /// Tickets wanted together, at least 1.
        party: u8,
    },
    LeaveRoom {
        visitor: VisitorId,
    },
    /// Proposed by the leader: visitors are let in until so many were over all time.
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
                Service::JoinWithNames {
                    visitor, holders, ..
                } => Some((*visitor, holders.len() as u8)),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the log level from which on a group's log may hold the command as it is: some have learned to say more
    /// than their kind could at first.
    pub fn level(&self) -> u32 {
        let said_later = match self {
            Command::SetPrices(prices) => return prices.list.level(),
            Command::PlaceHold(ask) => ask.wishes.is_some(),
            Command::ConfirmHold { payment, .. } => payment.is_long(),
            Command::Service(service) if service.is_quoted_deal() => return 3,
            _ => false,
        };
        self.kind()
            .about()
            .level
            .max(if said_later { 2 } else { 1 })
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
            Command::RemoveVisitor {
                partner: Some(_), ..
            } => CommandKind::RemoveVisitorOf,
            Command::RemoveVisitor { .. } => CommandKind::RemoveVisitor,
            Command::JoinRoom { .. } => CommandKind::JoinRoom,
            Command::LeaveRoom { .. } => CommandKind::LeaveRoom,
            Command::ReleaseVisitors { .. } => CommandKind::ReleaseVisitors,
        }
    }
}

impl Sale {
    /// Carries a command out, or says why not.
    pub(crate) fn decide(
        &mut self,
        request: &Request<'_>,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        match &request.command {
            Command::OpenSale => self.open_sale(changes),
            Command::PauseSale => self.pause_sale(changes),
            Command::ResumeSale => self.resume_sale(changes),
            Command::CloseSale => self.close_sale(changes),
            Command::ReopenSale => self.reopen_sale(changes),
            Command::SetRules(rules) => self.set_rules(rules, changes),
            Command::BlockSeats { seats } => self.block_seats(seats, changes),
            Command::UnblockSeats { seats } => self.unblock_seats(seats, changes),
            Command::BlockSeatsFor { purpose, seats } => {
                self.block_seats_for(purpose, seats, changes)
            }
            Command::UnblockPurpose { purpose } => self.unblock_purpose(purpose, changes),
            Command::SetNote { note } => self.set_note(note),
            Command::SetPrices(list) => self.set_prices(list),
            Command::PlaceHold(ask) => self.place_hold(request, ask, changes),
            Command::ChangeHold(change) => self.change_hold(request, change, changes),
            Command::ExtendHold { hold, ttl_ms } => {
                self.extend_hold(request, *hold, *ttl_ms, changes)
            }
            Command::ReleaseHold { hold } => self.release_hold(request, *hold, changes),
            Command::ReleaseSeats { hold, seats } => {
                self.release_seats(request, *hold, seats.as_slice(), changes)
            }
            Command::ConfirmHold {
                hold,
                order,
                payment,
            } => self.confirm_hold(request, *hold, *order, payment, changes),
            Command::CancelOrder { order } => self.cancel_order(request, *order, changes),
            Command::ReissueTicket { order, place } => self.reissue_ticket(request, *order, *place),
            Command::SetTicketSecret { secret } => self.set_ticket_secret(*secret),
            Command::StartPayment {
                hold,
                order,
                provider,
            } => self.start_payment(request, (*hold, *order), *provider, changes),
            Command::RecordCharge {
                order,
                charge,
                money,
                is_open,
            } => self.record_charge(*order, (charge, *money), *is_open, changes),
            Command::RecordRefund {
                order,
                charge,
                number,
                is_done,
            } => self.record_refund(*order, charge, *number, *is_done, changes),
            Command::ClosePayment { order, provider } => {
                self.close_payment(*order, *provider, changes)
            }
            Command::RefundCharge { order, reference } => self.refund_charge(*order, reference),
            Command::Service(service) => self.serve(request, service, changes),
            Command::ExpireHolds => Ok(self.done(0, SeatRuns::default())),
            Command::OpenRoom(plan) => self.open_room(plan),
            Command::MoveRoom {
                lobby_at_ms,
                open_at_ms,
            } => self.move_room(*lobby_at_ms, *open_at_ms),
            Command::SetRoom(set) => self.set_room(set),
            Command::SetBeacon { beacon } => self.set_beacon(*beacon, changes),
            Command::RemoveVisitor {
                visitor,
                partner,
                reason,
            } => self.remove_visitor(*visitor, *partner, *reason),
            Command::JoinRoom {
                visitor,
                class,
                party,
            } => self.join_room(request, *visitor, *class, *party),
            Command::LeaveRoom { visitor } => self.leave_room(request, *visitor),
            Command::ReleaseVisitors { up_to } => self.release_visitors(*up_to),
        }
    }
}
