//! The messages that actors send each other. They contain no personal data, so an erasure need not reach them.
//!
//! To *restate* is to send again what a restore may have lost. `orders::purchase` explains lenders and borrowers.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::stored;

use crate::administration::series::{Edit, SeriesDetails};
use crate::event::directory::DirectoryEntry;
use crate::money::gift_cards;
use crate::orders::purchase::ShareId;
use crate::packages::seasons::card::{Card, CardId};
use crate::promotions::shared_codes::{ToEvent, ToOrganiser};
use crate::protocol::{Serial, TransactionId, Update};
use crate::reconciliation::bank;
use crate::sale::Sale;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// From an organiser to an event of a series.
    SeriesUpdate {
        details: Arc<SeriesDetails>,
        edit: Option<Edit>,
        /// The event may have received the edit before.
        is_restated: bool,
        /// All events that carry out the edit, so that any of them can restate it.
        selected: Arc<BTreeSet<SaleId>>,
    },
    /// From an event to its organiser, after a loss of data.
    RestatedEdit {
        details: Arc<SeriesDetails>,
        received: crate::administration::series::inbox::ReceivedEdit,
    },
    /// From an event to its organiser: the outcome of an edit.
    SeriesReport {
        id: u128,
        report: Vec<u8>,
    },
    /// From an event to its organiser, after a loss of data.
    InheritedDetails {
        details: Arc<SeriesDetails>,
    },
    /// From the new event of a buyer's exchange to the old one.
    ExchangeRequest {
        exchange: Arc<crate::exchanges::between_events::Exchange>,
        email_changes: u32,
    },
    /// The reply if the exchange fails.
    ExchangeRefusal {
        order: OrderId,
        why: onsale_core::rejection::Rejection,
    },
    /// From an event that lacks an order, to the event of the order before it.
    WatchOrphan {
        id: crate::protocol::orphans::WatchId,
        plan: Arc<crate::protocol::Plan>,
    },
    /// The reply, to the orphan's old event, if the buyer has that order or its money.
    ReverseOrphan {
        id: TransactionId,
    },
    /// To the first event of a basket: the sender needs the money by this time.
    PayBy {
        order: OrderId,
        until_ms: u64,
    },
    /// From an organiser to an event: an order's share of the bank booking `id`.
    BankShare {
        id: u128,
        currency: [u8; 3],
        share: bank::Share,
        /// Days since 1970.
        booked_on: Option<u32>,
    },
    /// The reply if the order does not accept the share.
    BankShareRefused {
        id: u128,
        share: bank::Share,
    },
    /// From an organiser to an event: all undecided debits that concern an order, as positive amounts.
    OpenDebits {
        order: OrderId,
        debits: Vec<onsale_core::orders::Money>,
    },
    /// Asks an organiser for `OpenDebits`, after a loss of data.
    OpenDebitsRequest {
        order: OrderId,
    },
    /// From a lender to its borrower.
    ShareSuspension {
        id: ShareId,
        is_suspended: bool,
    },
    DirectoryEntry {
        entry: DirectoryEntry,
        test_mode: bool,
    },
    /// What is left of the sender's share of each season ticket's payment.
    SeasonShares {
        shares: Vec<(OrderId, i64)>,
    },
    /// From the first event of season tickets to their other `events`.
    SeasonKey {
        key: Option<u128>,
        events: BTreeSet<SaleId>,
    },
    SeasonCards {
        first: SaleId,
        cards: Vec<(CardId, Card)>,
    },
    /// From an event that sent invitations to renew, to the events of the new season.
    RevokeRenewalCodes {
        email_changes: Vec<(OrderId, u32)>,
    },
    /// From a borrower to its lender: what is left of its shares.
    ShareBalances {
        shares: Vec<(ShareId, crate::orders::purchase::Share)>,
    },
    /// From a lender to its borrower: what has happened to the source of a share.
    ShareClaim {
        id: ShareId,
        claim: crate::orders::purchase::Claim,
        /// The refunds of the share that a lost dispute has replaced.
        replaced: Vec<onsale_core::orders::Span>,
    },
    /// From the new event of an exchange to the old one: the tickets have ended in a cancelled event.
    RefundExchangeFee {
        order: OrderId,
        child: OrderId,
    },
    /// From the first event of a season ticket whose dispute is lost: how much of the receiver's refunds stands.
    SeasonRefunds {
        order: OrderId,
        amount: i64,
    },
    /// From an event without a part of a reversed season ticket. A receiver without one passes it on to the `rest`.
    LostSeasonPart {
        part: crate::packages::seasons::LostPart,
        rest: Vec<SaleId>,
    },
    SeasonDispute {
        order: OrderId,
        status: crate::orders::season_part::DisputeStatus,
    },
    Offer {
        offer: Serial,
        body: ToEvent,
    },
    ShareRefundDue {
        id: ShareId,
        due: i64,
    },
    Basket {
        basket: Arc<crate::orders::basket_part::Basket>,
        update: crate::packages::baskets::BasketUpdate,
    },
    /// From an event to its organiser.
    GiftCardReport {
        report: gift_cards::Report,
    },
    GiftCardReply {
        id: gift_cards::EntryId,
        reply: gift_cards::Reply,
    },
    /// Asks an event for a complete report, after a loss of data.
    GiftCardRecount,
    OfferUse {
        offer: Serial,
        body: ToOrganiser,
    },
    Transaction {
        id: TransactionId,
        update: Update,
    },
}

stored!(Message:
    1 Transaction { id update },
    20 SeriesUpdate { details edit is_restated [1 selected] },
    21 SeriesReport { id report },
    22 InheritedDetails { details },
    24 RestatedEdit { details received },
    23 DirectoryEntry { entry test_mode },
    10 SeasonShares { shares },
    120 SeasonKey { key events },
    121 SeasonCards { first cards },
    122 RevokeRenewalCodes { email_changes },
    11 SeasonDispute { order status },
    60 ShareBalances { shares },
    12 SeasonRefunds { order amount },
    13 LostSeasonPart { part rest },
    61 ShareClaim { id claim [1 replaced] },
    62 RefundExchangeFee { order child },
    30 Offer { offer body },
    31 OfferUse { offer body },
    155 GiftCardReport { report },
    156 GiftCardReply { id reply },
    157 GiftCardRecount,
    70 ExchangeRequest { exchange email_changes },
    71 ExchangeRefusal { order why },
    72 PayBy { order until_ms },
    73 WatchOrphan { id plan },
    74 ReverseOrphan { id },
    165 BankShare { id currency share [1 booked_on] },
    166 BankShareRefused { id share },
    167 OpenDebits { order debits },
    168 OpenDebitsRequest { order },
    169 ShareSuspension { id is_suspended },
    65 Basket { basket update },
    66 ShareRefundDue { id due },
);

impl Sale {
    /// Applies a message from the actor `from` to this one, `to`. A receiver cannot refuse, but it can reply.
    pub(crate) fn receive(&mut self, from: SaleId, to: SaleId, message: Message, changes: &mut Vec<Change>) {
        match message {
            Message::SeriesUpdate { details, edit, is_restated, selected } => {
                self.receive_series_update(from, details, edit, is_restated, selected)
            }
            Message::RestatedEdit { details, received } => self.receive_restated_edit(details, received),
            Message::SeriesReport { id, report } => self.receive_series_report(from, id, report),
            Message::InheritedDetails { details } => self.receive_inherited_details(from, details),
            Message::ShareRefundDue { id, due } => self.receive_refund_due(id, due),
            Message::Basket { basket, update } => {
                self.receive_basket_update(to, &basket, update, changes);
            }
            Message::BankShare { id, currency, share, booked_on } => {
                self.receive_bank_share(from, id, currency, share, booked_on, changes)
            }
            Message::BankShareRefused { id, share } => self.reopen_booking(id, &share),
            Message::OpenDebits { order, debits } => self.receive_open_debits(from, order, debits),
            Message::OpenDebitsRequest { order } => self.send_open_debits((from, order)),
            Message::ShareSuspension { id, is_suspended } => self.receive_share_suspension(id, is_suspended),
            Message::DirectoryEntry { .. } => {}
            Message::GiftCardReport { report } => self.receive_gift_report(from, &report),
            Message::GiftCardReply { id, reply } => self.receive_gift_reply(id, reply),
            Message::GiftCardRecount => self.recount_gift_cards(from),
            Message::ExchangeRequest { exchange, email_changes } => {
                self.receive_exchange_request(&exchange, email_changes, changes)
            }
            Message::ExchangeRefusal { order, why } => self.receive_exchange_refusal(from, order, why),
            Message::WatchOrphan { id, plan } => self.watch_orphan(id, plan),
            Message::ReverseOrphan { id } => self.reverse_orphan(id, changes),
            Message::PayBy { order, until_ms } => self.receive_pay_by(order, until_ms, changes),
            Message::SeasonShares { shares } => self.receive_season_shares(from, &shares),
            Message::SeasonRefunds { order, amount } => self.receive_season_refunds(order, from, to, amount),
            Message::LostSeasonPart { part, rest } => self.receive_lost_season_part(part, &rest),
            Message::SeasonDispute { order, status } => self.note_dispute(order, from, status),
            Message::SeasonKey { key, events } => self.receive_season_key(from, to, key, events),
            Message::SeasonCards { first, cards } => self.receive_season_cards(first, to, cards),
            Message::RevokeRenewalCodes { email_changes } => {
                self.receive_revoked_renewal_codes(&email_changes);
            }
            Message::ShareBalances { shares } => {
                for (id, share) in shares {
                    self.receive_share_balance(from, id, share, changes);
                }
            }
            Message::ShareClaim { id, claim, replaced } => self.receive_claim(id, claim, &replaced, changes),
            Message::RefundExchangeFee { order, child } => {
                self.refund_exchange_fee(order, (from, child));
            }
            Message::Offer { offer, body } => self.receive_offer((from, offer), to, body),
            Message::OfferUse { offer, body } => self.receive_offer_use(from, offer, body),
            Message::Transaction { id, update } => {
                self.receive_update(from, to, id, update, changes);
            }
        }
    }

    /// Sends again what peers know only from the messages of this actor, because either side may have lost some since
    /// `since_ms`. Every kind of message needs a line here.
    pub(crate) fn restate(&mut self, since_ms: u64, changes: &mut Vec<Change>) {
        self.retry_lost_trade_ins(changes);
        self.restate_orphans();
        self.restate_series();
        self.restate_inherited_details();
        self.send_directory_entry();
        self.restate_transactions(since_ms, changes);
        self.restate_seasons();
        self.restate_season_cards();
        self.restate_renewals();
        self.restate_purchases();
        self.restate_baskets();
        self.restate_shares();
        self.restate_offers();
        self.restate_gift_cards();
        self.restate_bookings(since_ms);
        self.restate_exchange_requests();
        self.send_basket_deadlines();
    }

    /// Ends everything that waits for a peer which does not exist.
    pub(crate) fn forget_peer(&mut self, peer: SaleId, changes: &mut Vec<Change>) {
        self.abandon_transactions(peer, changes);
        if let Some(series) = self.series_mut() {
            let _never_refused = series.leave_series(peer);
        }
        self.abandon_shares(peer);
        self.forget_card_peer(peer);
        self.forget_offer_event(peer);
        self.forget_gift_event(peer);
        self.abandon_exchange_requests(peer);
    }
}
