//! The table of commands. One row declares a command; the file named in the row carries it out.
//! The rows of an organiser's own commands are in `organiser_table`, and the leader's other ones in `leader_table`.
//!
//! A row begins with the number, the kind and the columns of `CommandInfo`: the name, who sends it, whether it can take
//! or free seats, whether a retry gets the `Remembered` result or is safely `Repeated`, its category in metrics, and
//! the log level that introduced it. After `=>` follow:
//!
//! - the fields of its `Service` variant, in their stored order. A place is a ticket's index in its order.
//! - optionally, fields added after its release, each with a number and a feature: `[1 note: String => ScanNotes]`.
//! - `seasons`: the check that rejects it if it conflicts with any work that spans events; see `command::guard`.
//! - `apply`: the call that carries it out.
//!
//! Released numbers and fields never change. Rows without `=>` are the variants of `Command`, which
//! `actors/src/codec/command.rs` packs by hand. A new command needs that only if every buyer in a rush sends it.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::check_in::Scan;
use onsale_core::ids::{BuyerId, HoldId, OrderId, PartnerId, SaleId, VisitorId};
use onsale_core::orders::{ChargeName, Dispute, Money, OutsideRefund};
use onsale_core::outcome::SeatRun;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_core::promo_codes::{Codes, Target};
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use onsale_core::ticket::TicketNumber;

use super::service::CommandResult;
use super::{CallerKind, CommandInfo, MetricCategory, Request, Retry, SeatEffect};
use crate::administration::halls::Hall;
use crate::administration::import::{Manifest, Step};
use crate::box_office::tills::Session;
use crate::box_office::{CounterRefund, CounterSale};
use crate::customers;
use crate::event::policy::Policy;
use crate::event::schedule::Schedule;
use crate::exchanges::between_events::Exchange;
use crate::exchanges::make_deal::{CounterExchange, MakeDeal};
use crate::exchanges::{AddOnHold, ExchangeBuyer, RebookStep};
use crate::holds::BuyerCheckout;
use crate::holds::buyer_limits::{BuyerCheck, EmailTags};
use crate::holds::cart::CounterCart;
use crate::money::Creditor;
use crate::orders::outbox::{Attempts, Delivery};
use crate::orders::saved_passes::PassId;
use crate::orders::season_part::{DisputeStatus, Terms};
use crate::orders::till::Tender;
use crate::orders::vault::{DisclosureKind, Envelope, Terms as Privacy};
use crate::packages::seasons::renewal;
use crate::payments::PaymentNote;
use crate::payments::slow::Transfer;
use crate::promotions::memberships;
use crate::protocol::{Batch, Refusal, Serial};
use crate::reconciliation::bank;
use crate::returns::ManualRefund;
use crate::sale::Sale;
use crate::tickets::{Resolution, TicketDetails};

with_leader_commands! {
    |sale, request, partner, now_ms, changes|

    1 PlaceHold "place_hold" Partner Takes Remembered Hold 1;
    2 ExtendHold "extend_hold" Partner Neither Remembered Other 1;
    3 ReleaseHold "release_hold" Partner Frees Remembered Other 1;
    4 ConfirmHold "confirm_hold" Partner Neither Remembered Checkout 1;
    5 CancelOrder "cancel_order" Partner Frees Remembered Other 1;
    // `PlaceHold` with a waiting-room pass, which the submitting node has verified.
    6 PlaceHoldWithPass "place_hold" Partner Takes Remembered Hold 1;
    // `PlaceHold` with the claims of a token from the partner's own waiting room.
    7 PlaceHoldWithToken "place_hold" Partner Takes Remembered Hold 1;
    8 ReleaseSeats "release_seats" Partner Frees Remembered Other 2;
    9 ReissueTicket "reissue_ticket" Partner Neither Remembered Other 2;
    10 StartPayment "start_payment" Partner Neither Remembered Checkout 2;
    11 ReturnTickets "return_tickets" Partner Frees Remembered Other 2 =>
        { order: OrderId, places: Vec<u16>, refund_least: i64 }
        seasons: sale.check_returnable_alone(*order, partner, sale.now_ms),
        apply: sale.return_tickets(partner, *order, places, *refund_least, changes);
    12 MakeDeal "make_deal" Partner Frees Remembered Other 2 =>
        { params: MakeDeal }
        seasons: sale.guard_deal(params, partner), apply: sale.make_deal(request, params, changes);
    13 GiveTicket "give_ticket" Partner Neither Remembered Other 2 =>
        { order: OrderId, place: u16, holder: Option<Arc<Envelope>> }
        // A transfer could invalidate a pending season cancellation that this event has already agreed to.
        seasons: sale.commitments().check_unpinned_order(*order), apply: sale.give_ticket(partner, *order, *place, holder.as_ref());
    14 OfferTicket "offer_ticket" Partner Neither Remembered Other 2 =>
        { order: OrderId, place: u16, price: Option<i64> }
        seasons: sale.check_standalone(*order, partner), apply: sale.offer_ticket(partner, *order, *place, *price);
    15 DescribeTicket "describe_ticket" Partner Neither Remembered Other 2 =>
        { order: OrderId, place: u16, holder: Option<Arc<Envelope>>, medium: Option<String>, by_staff: bool }
        seasons: Ok(()),
        apply: sale.describe_and_resend(partner, *order, *place,
            TicketDetails { holder: holder.as_ref(), medium: medium.as_ref(), by_staff: *by_staff });
    16 DescribeOrder "describe_order" Partner Neither Remembered Other 2 =>
        { order: OrderId, contact: Option<Arc<Envelope>>, referral: String }
        seasons: Ok(()), apply: sale.describe_order(partner, *order, contact.as_ref(), referral);
    17 AskReminder "ask_reminder" Partner Neither Repeated Other 2 =>
        { contact: Arc<Envelope> }
        seasons: Ok(()), apply: sale.ask_reminder(partner, contact);
    18 ChangeHold "change_hold" Partner Frees Remembered Other 3;
    30 JoinGroup "join_group" Partner Neither Remembered Other 2 =>
        { order: OrderId, name: String }
        seasons: Ok(()), apply: sale.join_group(partner, *order, name);
    32 OpenSale "open_sale" Operator Frees Remembered Other 1;
    33 PauseSale "pause_sale" Operator Neither Remembered Other 1;
    34 ResumeSale "resume_sale" Operator Frees Remembered Other 1;
    35 CloseSale "close_sale" Operator Neither Remembered Other 1;
    36 ReopenSale "reopen_sale" Operator Frees Remembered Other 1;
    37 BlockSeats "block_seats" Operator Neither Remembered Other 1;
    38 UnblockSeats "unblock_seats" Operator Frees Remembered Other 1;
    39 SetRules "set_rules" Operator Frees Remembered Other 1;
    40 OpenRoom "open_room" Operator Frees Remembered Other 1;
    41 MoveRoom "move_room" Operator Frees Remembered Other 1;
    42 SetRoom "set_room" Operator Neither Remembered Other 1;
    43 SetBeacon "set_beacon" Operator Frees Remembered Other 1;
    44 RemoveVisitor "remove_visitor" Operator Neither Remembered Other 1;
    45 BlockSeatsFor "block_seats_for" Operator Neither Remembered Other 2;
    46 UnblockPurpose "unblock_purpose" Operator Frees Remembered Other 2;
    47 SetNote "set_note" Operator Neither Remembered Other 2;
    // `RemoveVisitor` with an explicit partner.
    48 RemoveVisitorOf "remove_visitor" Operator Neither Remembered Other 2;
    49 SetPrices "set_prices" Operator Frees Remembered Other 2;
    // Sent by the node that issues the event's first ticket.
    50 SetTicketSecret "set_ticket_secret" Operator Neither Remembered Other 2;
    51 RefundCharge "refund_charge" Operator Neither Remembered Other 2;
    60 JoinRoom "join_room" Partner Neither Repeated Join 1;
    61 LeaveRoom "leave_room" Partner Neither Repeated Other 1;
    // Sent by any node that receives an update from a payment provider.
    64 RecordCharge "record_charge" Provider Neither Repeated Checkout 2;
    65 RecordRefund "record_refund" Provider Frees Repeated Other 2;
    66 ClosePayment "close_payment" Provider Neither Repeated Other 2;
    70 SetPolicy "set_policy" Operator Frees Remembered Other 2 =>
        { policy: Arc<Policy> }
        seasons: Ok(()), apply: sale.set_policy_with_options(policy, &Arc::default());
    71 TakeBack "take_back" Operator Frees Remembered Other 2 =>
        { order: OrderId, places: Vec<u16> }
        seasons: Ok(()), apply: sale.take_back_tickets(*order, places, changes);
    72 CancelEvent "cancel_event" Operator Neither Remembered Other 2 =>
        seasons: Ok(()), apply: sale.cancel_event(changes);
    73 PostponeEvent "postpone_event" Operator Neither Remembered Other 2 =>
        { starts_at_ms: u64, answer_until_ms: u64 }
        seasons: Ok(()), apply: sale.postpone_event(*starts_at_ms, *answer_until_ms, changes);
    74 LeaseSeats "lease_seats" Operator Neither Remembered Other 2 =>
        { order: OrderId, seats: Vec<SeatRun>, until_ms: u64 }
        seasons: sale.check_unclaimed(*order), apply: sale.lease_seats(request, *order, seats, *until_ms, changes);
    75 ReportLease "report_lease" Operator Frees Repeated Other 2 =>
        { order: OrderId, sold: Vec<u16>, is_last: bool }
        seasons: Ok(()), apply: sale.report_lease(*order, sold, *is_last, changes);
    76 EndLease "end_lease" Operator Frees Remembered Other 2 =>
        { order: OrderId, unreported: u32 }
        seasons: Ok(()), apply: sale.end_lease(*order, *unreported, changes);
    77 RecordTransfer "record_transfer" Operator Neither Repeated Other 2 =>
        { reference: String, transfer: Transfer, amount: i64 }
        seasons: Ok(()), apply: sale.record_transfer(reference, *transfer, *amount);
    78 ClosePeriod "close_period" Operator Neither Remembered Other 2 =>
        { until_ms: u64 }
        seasons: Ok(()), apply: sale.close_period(*until_ms);
    79 ReviewUnusual "review_unusual" Operator Neither Repeated Other 2 =>
        { up_to: u32 }
        seasons: Ok(()), apply: sale.review_unusual(*up_to);
    80 RewindPost "rewind_post" Operator Neither Remembered Other 2 =>
        { destination: String, next: u32 }
        seasons: Ok(()), apply: sale.rewind_post(destination, *next);
    81 RecordReceipt "record_receipt" Operator Neither Repeated Other 2 =>
        { order: OrderId, destination: String, text: String }
        seasons: Ok(()), apply: sale.record_receipt(*order, destination, text);
    82 RecordScan "record_scan" Operator Neither Repeated Other 2 =>
        { ticket: TicketNumber, generation: u16, scan: Scan }
        seasons: sale.commitments().check_unpinned_scan(*ticket, scan), apply: sale.record_scan(*ticket, *generation, scan);
    83 RecordDispute "record_dispute" Provider Frees Repeated Other 2 =>
        { order: OrderId, charge: ChargeName, dispute: Dispute }
        seasons: Ok(()), apply: sale.record_dispute(*order, charge, *dispute, changes);
    86 BuySeason "buy_season" Partner Neither Remembered Checkout 2 =>
        { hold: HoldId, order: OrderId, events: Vec<SaleId>, payment: PaymentReference }
        seasons: Ok(()), apply: sale.buy_season(partner, *hold, *order, events, payment, changes);
    87 CancelSeason "cancel_season" Partner Neither Remembered Other 2 =>
        { order: OrderId } [1 by_tiers: bool => SeasonReturns]
        seasons: Ok(()), apply: sale.cancel_season(partner, *order, *by_tiers);
    92 PaySeason "pay_season" Partner Neither Remembered Checkout 2 =>
        { hold: HoldId, order: OrderId, parts: Vec<(SaleId, i64)>, provider: ShortString }
        seasons: Ok(()), apply: sale.pay_season(partner, *hold, *order, parts, *provider);
    95 SetPrivacy "set_privacy" Operator Neither Remembered Other 2 =>
        { terms: Arc<Privacy> }
        seasons: Ok(()), apply: sale.set_privacy(terms);
    // A node also sends these two for a partner, after it has found the partner's own envelopes.
    96 EraseEnvelopes "erase_envelopes" Operator Neither Repeated Other 2 =>
        { numbers: Vec<u32> }
        seasons: Ok(()), apply: sale.erase_envelopes(numbers);
    97 NoteReading "note_reading" Operator Neither Repeated Other 2 =>
        { reading: DisclosureKind, numbers: Vec<u32> }
        seasons: Ok(()), apply: sale.vault_mut().note_reading(numbers);
    99 RecordCheck "record_check" Operator Neither Repeated Other 2 =>
        { envelope: u32, is_match: bool }
        seasons: Ok(()), apply: sale.vault_mut().record_check(*envelope, *is_match, now_ms);
    100 RefundAmount "refund_amount" Operator Neither Remembered Other 3 =>
        { order: OrderId, amount: i64 } [1 refuses_repeat: bool => RepeatedGoodwill]
        seasons: Ok(()), apply: sale.refund_amount(*order, *amount, *refuses_repeat);
    101 VoidTickets "void_tickets" Operator Frees Remembered Other 3 =>
        { order: OrderId, places: Vec<u16> }
        seasons: Ok(()), apply: sale.void_tickets(*order, places, changes);
    102 SettleDebts "settle_debts" Operator Neither Remembered Other 3 =>
        { debts: Vec<(Creditor, i64)> }
        seasons: Ok(()), apply: sale.settle_debts(debts);
    103 NoteReversal "note_reversal" Operator Neither Remembered Other 3 =>
        {
            order: OrderId,
            /// An index into `Sale::reversals`.
            index: Option<u32>,
            note: Option<Arc<Envelope>>,
        }
        seasons: Ok(()), apply: sale.note_reversal(*order, *index, note.as_ref());
    104 HoldAtCounter "hold_at_counter" Operator Frees Remembered Other 3 =>
        { hold: HoldId, cart: Box<CounterCart> }
        seasons: Ok(()), apply: sale.hold_at_counter(request, *hold, cart, changes);
    107 LeaveTestMode "leave_test_mode" Operator Frees Remembered Other 3 =>
        {
            /// Replaces the secret of the test tickets.
            secret: [u8; 32],
        }
        seasons: sale.check_seasons_idle(), apply: sale.leave_test_mode(request, *secret, changes);
    108 ReserveHold "reserve_hold" Operator Frees Remembered Other 3 =>
        { hold: HoldId, until_ms: u64, contact: Arc<Envelope> }
        seasons: Ok(()), apply: sale.reserve_hold(partner, *hold, *until_ms, contact, changes);
    109 SellAtCounter "sell_at_counter" Operator Neither Remembered Other 3 =>
        {
            hold: HoldId,
            order: OrderId,
            payment: PaymentReference,
            contact: Option<Arc<Envelope>>,
            tender: Tender,
            /// The key of a voucher, and the most that may be left to pay.
            voucher: Option<(u128, i64)>,
        }
        seasons: sale.check_unpinned_checkout(*hold, *order, partner),
        apply: sale.sell_at_counter(request, CounterSale { hold: *hold, order: *order, payment, tender },
            *voucher, contact.as_ref(), changes);
    110 AddCodes "add_codes" Operator Neither Remembered Other 3 =>
        { target: Target, codes: Codes }
        seasons: Ok(()), apply: sale.add_codes(target, codes);
    111 RemoveCodes "remove_codes" Operator Neither Remembered Other 3 =>
        { target: Target, keys: Option<Vec<String>> }
        seasons: Ok(()), apply: sale.remove_codes(target, keys.as_deref());
    112 SetRoomOptions "set_room_options" Operator Neither Remembered Other 3 =>
        {
            high_demand: Option<bool>,
            message: Option<Vec<(String, String)>>,
            /// Used only if this switches high demand on.
            alias_secret: [u8; 32],
        }
        seasons: Ok(()), apply: sale.set_room_options(*high_demand, message.as_deref(), *alias_secret, changes);
    227 SetRoomFairness "set_room_fairness" Operator Neither Remembered Other 5 =>
        {
            is_fair: bool,
            /// See `RoomOptions::scarce_pass_tickets`.
            scarce_pass_tickets: Option<u16>,
            /// Used only if the room has neither aliases nor visitors.
            alias_secret: [u8; 32],
        }
        seasons: Ok(()), apply: sale.set_room_fairness(*is_fair, *scarce_pass_tickets, *alias_secret);
    113 JoinWithNames "join_with_names" Partner Neither Repeated Join 3 =>
        { visitor: VisitorId, class: u8, holders: Vec<Arc<Envelope>> }
        seasons: Ok(()), apply: sale.join_with_names(request, *visitor, *class, holders);
    114 JoinWaitlist "join_waitlist" Partner Neither Repeated Other 3 =>
        { contact: Arc<Envelope>, party: u8 }
        seasons: Ok(()), apply: sale.join_waitlist(request, contact, *party);
    115 EndTurn "end_turn" Partner Neither Repeated Other 3 =>
        { visitor: VisitorId }
        seasons: Ok(()), apply: sale.end_turn(request, *visitor);
    117 DescribeCheckout "describe_checkout" Partner Neither Remembered Other 3 =>
        {
            order: OrderId,
            /// `None` for a deal without a hold.
            hold: Option<HoldId>,
            contact: Option<Arc<Envelope>>,
            holders: Vec<(u16, Arc<Envelope>)>,
            /// See `Origin::Checkout`.
            group: u64,
        }
        seasons: sale.check_unclaimed(*order),
        apply: sale.describe_checkout(partner, *order, *hold, contact.as_ref(), holders, *group);
    // `GiveTicket` with the contact of the recipient.
    118 SendTicket "send_ticket" Partner Neither Remembered Other 3 =>
        { order: OrderId, place: u16, holder: Option<Arc<Envelope>>, recipient: Arc<Envelope> }
        seasons: sale.commitments().check_unpinned_order(*order),
        apply: sale.send_ticket(partner, *order, *place, holder.as_ref(), recipient);
    119 DescribeVisitor "describe_visitor" Partner Neither Repeated Other 3 =>
        { visitor: VisitorId, contact: Arc<Envelope> }
        seasons: Ok(()), apply: sale.describe_visitor(partner, *visitor, contact);
    123 ResolveMessages "resolve_messages" Operator Neither Remembered Other 3 =>
        { resolution: Resolution }
        seasons: Ok(()), apply: sale.resolve_messages(resolution);
    124 ResendOrder "resend_order" Operator Neither Remembered Other 3 =>
        { order: OrderId }
        seasons: Ok(()), apply: sale.resend_order(partner, *order);
    125 RevisePlan "revise_plan" Operator Frees Remembered Other 4 =>
        { revision: Arc<crate::administration::plan::PlanRevision> }
        // The command itself refuses to change the places of a pinned hold.
        seasons: Ok(()), apply: sale.revise_plan(revision, changes);
    126 SetSectionStatus "set_section_status" Operator Frees Remembered Other 4 =>
        { sections: Vec<u16>, status: crate::event::sections::SectionStatus, keeps_passes: bool }
        seasons: Ok(()), apply: sale.set_section_status(sections, *status, *keeps_passes, changes);
    239 SetOnlineAccess "set_online_access" Operator Neither Remembered Other 5 =>
        { change: Option<Box<crate::event::online::OnlineChange>> }
        seasons: Ok(()), apply: sale.set_online_access(change.as_deref(), changes);
    130 Import "import" Operator Frees Repeated Other 3 =>
        { id: u128, step: Step }
        seasons: Ok(()), apply: sale.import(*id, step, changes);
    133 CorrectContact "correct_contact" Partner Neither Repeated Other 4 =>
        { correction: customers::Correction }
        seasons: Ok(()), apply: sale.correct_order_contact(correction);
    134 DisownOrder "disown_order" Partner Neither Repeated Other 4 =>
        { order: OrderId, contact: u128, is_disowned: bool }
        seasons: Ok(()), apply: sale.disown_order(*order, *contact, *is_disowned);
    138 RequestExchange "request_exchange" Partner Frees Repeated Other 4 =>
        { exchange: Arc<Exchange>, provider: ShortString, email_changes: u32, contact: Option<Arc<Envelope>>,
          check: Option<BuyerCheck>, holders: Vec<Option<Arc<Envelope>>> }
        seasons: sale.guard_exchange_request(exchange, partner),
        apply: sale.request_exchange(request, exchange, *provider,
            ExchangeBuyer { contact: contact.as_ref(), holders, email_changes: *email_changes, check: *check },
            changes);
    139 HoldAddOns "hold_add_ons" Partner Neither Remembered Other 4 =>
        { order: OrderId, hold: HoldId, buyer: BuyerId, lines: Vec<onsale_core::hold_request::HoldLine>,
          options: Box<onsale_core::price::PurchaseOptions> }
        seasons: Ok(()),
        apply: sale.hold_add_ons(request, *order, AddOnHold { hold: *hold, buyer: *buyer, lines, options }, changes);
    140 HoldForOrder "hold_for_order" Operator Frees Remembered Other 4 =>
        { order: OrderId, hold: HoldId, cart: Box<CounterCart> }
        seasons: Ok(()), apply: sale.hold_for_order(request, *order, *hold, cart, changes);
    141 DescribeBuyer "describe_buyer" Partner Frees Remembered Other 4 =>
        {
            order: OrderId,
            /// `None` for a resale.
            hold: Option<HoldId>,
            contact: Arc<Envelope>,
            holders: Vec<(u16, Arc<Envelope>)>,
            group: u64,
            check: BuyerCheck,
            is_transfer: bool,
        }
        seasons: sale.check_unclaimed(*order),
        apply: sale.describe_buyer(request,
            BuyerCheckout { order: *order, hold: *hold, group: *group, check: *check, is_transfer: *is_transfer },
            contact, holders, changes);
    142 DropUsedDiscounts "drop_used_discounts" Partner Frees Repeated Other 4 =>
        { hold: HoldId, email: EmailTags } [1 used_elsewhere: Vec<u8> => BuyersAcrossEvents]
        seasons: sale.commitments().check_unpinned_hold(*hold, partner),
        apply: sale.drop_used_discounts(partner, *hold, *email, used_elsewhere);
    145 PayOut "pay_out" Operator Neither Remembered Other 3 =>
        { order: OrderId, amount: i64, tender: Tender }
        seasons: Ok(()), apply: sale.pay_out(*order, *amount, tender);
    146 SetPolicyWithOptions "set_policy_with_options" Operator Frees Remembered Other 4 =>
        { policy: Arc<Policy>, options: Arc<crate::event::options::EventOptions> }
        seasons: Ok(()), apply: sale.replace_policy(policy, options);
    147 SetAnswers "set_answers" Partner Neither Remembered Other 4 =>
        { order: OrderId, answers: Vec<(u16, Arc<Envelope>)> }
        seasons: Ok(()), apply: sale.set_answers(partner, *order, answers);
    150 UndoScan "undo_scan" Operator Neither Remembered Other 3 =>
        {
            ticket: TicketNumber,
            /// The scan's ID and gate, or `None` for the last scan.
            scan: Option<(u64, String)>,
        }
        seasons: Ok(()), apply: sale.undo_scan(*ticket, scan.as_ref());
    151 CheckOut "check_out" Operator Neither Repeated Other 3 =>
        { tickets: Vec<TicketNumber> }
        seasons: Ok(()), apply: sale.check_out(tickets);
    152 OfferGift "offer_gift" Partner Neither Remembered Other 4 =>
        { order: OrderId, place: u16, recipient: Arc<Envelope> }
        seasons: sale.commitments().check_unpinned_order(*order), apply: sale.offer_gift(partner, *order, *place, recipient);
    153 AcceptGift "accept_gift" Partner Neither Remembered Other 4 =>
        { order: OrderId, place: u16, gift: u32, holder: Option<Arc<Envelope>>, recipient: Option<Arc<Envelope>> }
        seasons: sale.commitments().check_unpinned_order(*order),
        apply: sale.accept_gift(partner, *order, *place, *gift, holder.as_ref(), recipient.as_ref());
    154 EndGift "end_gift" Partner Neither Remembered Other 4 =>
        { order: OrderId, place: u16, gift: u32, by_giver: bool }
        seasons: sale.commitments().check_unpinned_order(*order), apply: sale.end_gift(partner, *order, *place, *gift, *by_giver);
    // A node sends these two, after it has checked that the caller holds the pass.
    250 SavePass "save_pass" Operator Neither Repeated Other 5 =>
        { pass: PassId, push_token: String, language: String }
        seasons: Ok(()), apply: sale.save_pass(*pass, push_token, language);
    251 ForgetPass "forget_pass" Operator Neither Repeated Other 5 =>
        { pass: PassId }
        seasons: Ok(()), apply: sale.forget_pass(*pass);
    155 WaitForTickets "wait_for_tickets" Partner Frees Repeated Other 4 =>
        {
            hold: HoldId, buyer: BuyerId, contact: Arc<Envelope>, is_verified: bool,
            wanted: crate::exchanges::waitlist::Wanted,
        }
        seasons: Ok(()), apply: sale.wait_for_tickets(request, *hold, *buyer, contact, *is_verified, wanted);
    156 ChangeWaitlistPlace "change_waitlist_place" Partner Frees Repeated Other 4 =>
        { hold: HoldId, tickets: u8, new_hold: Option<HoldId> }
        seasons: Ok(()),
        apply: match new_hold {
            Some(new) => sale.move_reservation(partner, *hold, *new, changes),
            None => sale.change_waitlist_place(partner, *hold, *tickets),
        };
    157 ChangeMemberships "change_memberships" Operator Neither Repeated Other 4 =>
        { change: memberships::MembershipChange }
        seasons: Ok(()), apply: sale.change_memberships(change);
    158 AttachMember "attach_member" Partner Neither Repeated Other 4 =>
        { hold: HoldId, member: Option<Box<memberships::Member>> }
        seasons: Ok(()), apply: sale.attach_member(partner, *hold, member.as_deref());
    159 RecordVisit "record_visit" Operator Neither Repeated Other 4 =>
        { card: u64, visit: memberships::Visit } [1 needs_place: bool => CardPlaces]
        seasons: Ok(()), apply: sale.record_visit(*card, *visit, *needs_place, changes);
    160 RefundAtCounter "refund_at_counter" Operator Frees Remembered Other 3 =>
        { params: Box<CounterRefund> }
        // The command runs the season checks itself, because its quote needs them too.
        seasons: Ok(()), apply: sale.refund_at_counter(params, changes);
    161 ExchangeAtCounter "exchange_at_counter" Operator Frees Remembered Other 3 =>
        { params: Box<CounterExchange> }
        seasons: sale.check_unclaimed(params.new_order), apply: sale.exchange_at_counter(params, changes);
    162 Rebook "rebook" Operator Frees Repeated Other 3 =>
        { step: Box<RebookStep> }
        // The command runs the season checks itself, because its quote needs them too.
        seasons: Ok(()), apply: sale.rebook(partner, step, changes);
    163 SellSeasonAtCounter "sell_season_at_counter" Operator Neither Remembered Other 4 =>
        { hold: HoldId, order: OrderId, events: Vec<SaleId>, payment: PaymentReference, tender: Tender }
        [1 prices: Vec<i64> => LostSeasonParts]
        seasons: Ok(()),
        apply: sale.sell_season_at_counter(partner, CounterSale { hold: *hold, order: *order, payment, tender },
            events, prices, changes);
    164 OfferRenewals "offer_renewals" Operator Frees Repeated Other 4 =>
        { period: renewal::Period, offers: Vec<renewal::Offer> }
        seasons: Ok(()), apply: sale.offer_renewals(period, offers, changes);
    165 InviteRenewals "invite_renewals" Operator Neither Repeated Other 4 =>
        { invitation: Arc<renewal::Invitation>, orders: Vec<OrderId> }
        seasons: Ok(()), apply: sale.invite_renewals(invitation, orders);
    166 HoldRenewal "hold_renewal" Partner Frees Remembered Other 4 =>
        { hold: HoldId, buyer: BuyerId, code: u128, cart: Box<CounterCart> }
        seasons: Ok(()), apply: sale.hold_renewal(request, *hold, *buyer, *code, cart, changes);
    167 ReserveGiftCard "reserve_gift_card" Partner Neither Repeated Other 4 =>
        { hold: HoldId, order: OrderId, organiser: SaleId, card: u128, amount_max: i64 }
        [1 further: Vec<(u128, i64)> => SeveralGiftCards]
        // The command runs the season checks itself, because a retry must pass.
        seasons: Ok(()),
        apply: sale.reserve_gift_card(partner, *hold, *organiser, *order, (*card, *amount_max), further);
    168 IssueGiftCards "issue_gift_cards" Operator Neither Repeated Other 4 =>
        { organiser: SaleId, secret: [u8; 32], issue: crate::money::gift_cards::Issue }
        seasons: Ok(()), apply: sale.issue_gift_cards(*organiser, *secret, issue);
    246 SetDonationTerms "set_donation_terms" Operator Neither Repeated Other 5 =>
        { terms: Arc<crate::event::donations::DonationTerms> }
        seasons: Ok(()), apply: sale.set_donation_terms(terms);
    253 SetGoodsTerms "set_goods_terms" Operator Neither Repeated Other 5 =>
        { terms: Arc<crate::event::goods::GoodsTerms> }
        seasons: Ok(()), apply: sale.set_goods_terms(terms);
    249 CollectGoods "collect_goods" Operator Neither Remembered Other 5 =>
        { order: OrderId, places: Vec<u16> }
        seasons: Ok(()), apply: sale.collect_goods(*order, places);
    169 RefundToGiftCard "refund_to_gift_card" Operator Frees Remembered Other 4 =>
        { order: OrderId, places: Vec<u16> }
        seasons: sale.commitments().check_unpinned_order(*order), apply: sale.refund_to_gift_card(*order, places, changes);
    245 WithdrawOrder "withdraw_order" Partner Frees Repeated Other 5 =>
        { order: OrderId, until_ms: u64, balances: Vec<(u128, i64)>, refund_least: i64 }
        seasons: sale.commitments().check_unpinned_order(*order),
        apply: sale.withdraw_order(partner, *order, *until_ms, balances, *refund_least, changes);
    170 NotePayment "note_payment" Provider Neither Repeated Other 3 =>
        { order: OrderId, provider: ShortString, note: PaymentNote }
        seasons: Ok(()), apply: sale.note_payment(*order, *provider, note, changes);
    171 RecordOutsideRefund "record_outside_refund" Provider Frees Repeated Other 3 =>
        { order: OrderId, charge: ChargeName, refund: OutsideRefund }
        seasons: Ok(()), apply: sale.record_outside_refund(*order, charge, refund, changes);
    177 RecordLostRefund "record_lost_refund" Provider Frees Repeated Other 5 =>
        { order: OrderId, charge: ChargeName, number: u16, amount: i64 }
        seasons: Ok(()), apply: sale.record_lost_refund(*order, charge, *number, *amount, changes);
    178 RecordPlatformFee "record_platform_fee" Provider Neither Repeated Other 5 =>
        { order: OrderId, charge: ChargeName, amount: i64 }
        seasons: Ok(()), apply: sale.record_platform_fee(*order, charge, *amount);
    172 StopRefund "stop_refund" Provider Neither Repeated Other 3 =>
        { order: OrderId, charge: ChargeName, number: u16, reason: String, request_id: String }
        seasons: Ok(()), apply: sale.stop_refund(*order, charge, *number, reason, request_id, false);
    173 DelayRefund "delay_refund" Provider Neither Repeated Other 3 =>
        { order: OrderId, charge: ChargeName, number: u16, reason: String, request_id: String }
        seasons: Ok(()), apply: sale.delay_refund(*order, charge, *number, reason, request_id);
    174 RetryRefund "retry_refund" Operator Neither Remembered Other 3 =>
        { order: OrderId, charge: ChargeName }
        seasons: Ok(()), apply: sale.retry_refund(*order, charge);
    175 RecordManualRefund "record_manual_refund" Operator Frees Remembered Other 3 =>
        { order: OrderId, charge: ChargeName, amount: i64, reference: String, at_provider: bool, force: bool }
        seasons: Ok(()),
        apply: sale.record_manual_refund(*order, charge,
            ManualRefund { amount: *amount, reference, at_provider: *at_provider, force: *force }, changes);
    185 DismissDiscrepancy "dismiss_discrepancy" Operator Neither Repeated Other 4 =>
        { serial: Serial }
        seasons: Ok(()), apply: sale.protocol_mut().dismiss_discrepancy(*serial);
    203 Reschedule "reschedule" Operator Frees Repeated Other 4 =>
        { new: Box<crate::event::directory::NewSchedule> }
        seasons: Ok(()), apply: sale.reschedule(new, changes);
    220 StageExchange "stage_exchange" Operator Neither Repeated Other 4 =>
        { exchange: Box<Exchange>, contact: Option<Arc<Envelope>>, holders: Vec<Option<Arc<Envelope>>> }
        seasons: Ok(()), apply: sale.stage_exchange(exchange, contact.as_ref(), holders);
    221 BeginExchange "begin_exchange" Operator Neither Repeated Other 4 =>
        { exchange: Box<Exchange>, note: Option<Arc<Envelope>> }
        seasons: Ok(()), apply: sale.begin_exchange(exchange, note.as_ref(), changes);
    176 UndoImport "undo_import" Operator Frees Repeated Other 4 =>
        { id: u128, event: SaleId, deleted: Vec<SaleId> }
        seasons: Ok(()), apply: sale.undo_import(*id, *event, deleted, changes);
    231 PayBasket "pay_basket" Partner Neither Remembered Checkout 4 =>
        { event: SaleId, basket: Arc<crate::orders::basket_part::Basket>, provider: ShortString }
        seasons: Ok(()), apply: sale.pay_basket(partner, *event, basket, *provider, changes);
    233 ReopenTransfer "reopen_transfer" Operator Neither Repeated Other 5 =>
        { order: OrderId, bookings: Vec<(u32, i64)> }
        seasons: Ok(()), apply: sale.reopen_transfer(*order, bookings, changes);
    235 AttachReferral "attach_referral" Partner Neither Repeated Other 4 =>
        { hold: HoldId, code: String }
        seasons: Ok(()), apply: sale.attach_referral(partner, *hold, code);
}
