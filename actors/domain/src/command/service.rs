//! The commands that follow a purchase. All are rare and from log level 2 on, so they share one boxed variant of `Command`.
//!
//! Places are those of tickets in their order, counted from 0.

mod dispatch;
mod envelopes;

use std::sync::Arc;

use super::{Attempts, CommandKind, Delivery, MakeDeal, PaymentReference, Resolution, Transfer};
use crate::after_sale::Creditor;
use crate::after_sale::TEXT_MAX;
use crate::check_in::Scan;
use crate::ids::{HoldId, OrderId, SaleId, VisitorId};
use crate::orders::{ChargeName, Dispute, Money};
use crate::outcome::{SeatRun, SeatRuns};
use crate::policy::Policy;
use crate::price::Word;
use crate::promo_codes::{Codes, Target};
use crate::rejection::Rejection;
use crate::schedule::Schedule;
use crate::season::{DisputeStatus, Refusal, Terms};
use crate::ticket::TicketNumber;
use crate::till::Tender;
use crate::vault::{Envelope, Reading, Terms as Privacy};

/// Each is described in its own file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Service {
    ReturnTickets {
        order: OrderId,
        places: Vec<u16>,
        refund_least: i64,
    },
    MakeDeal {
        ask: MakeDeal,
    },
    GiveTicket {
        order: OrderId,
        place: u16,
        holder: Option<Arc<Envelope>>,
    },
    OfferTicket {
        order: OrderId,
        place: u16,
        price: Option<i64>,
    },
    DescribeTicket {
        order: OrderId,
        place: u16,
        holder: Option<Arc<Envelope>>,
        medium: Option<String>,
        by_staff: bool,
    },
    DescribeOrder {
        order: OrderId,
        contact: Option<Arc<Envelope>>,
        referral: String,
    },
    AskReminder {
        contact: Arc<Envelope>,
    },
    JoinGroup {
        order: OrderId,
        name: String,
    },
    SetPolicy {
        policy: Arc<Policy>,
    },
    TakeBack {
        order: OrderId,
        places: Vec<u16>,
    },
    SetSchedule {
        schedule: Schedule,
    },
    CancelEvent,
    LeaveTestMode {
        /// Replaces the secret of the test tickets.
        secret: [u8; 32],
    },
    PostponeEvent {
        starts_at_ms: u64,
        answer_until_ms: u64,
    },
    LeaseSeats {
        order: OrderId,
        seats: Vec<SeatRun>,
        until_ms: u64,
    },
    HoldAtCounter {
        hold: HoldId,
        cart: Box<super::CounterCart>,
    },
    ReserveHold {
        hold: HoldId,
        until_ms: u64,
        contact: Arc<Envelope>,
    },
    SellAtCounter {
        hold: HoldId,
        order: OrderId,
        payment: PaymentReference,
        contact: Option<Arc<Envelope>>,
        tender: crate::till::Tender,
        /// The key of a voucher, and the most that may be left to pay.
        voucher: Option<(u128, i64)>,
    },
    ReportLease {
        order: OrderId,
        sold: Vec<u16>,
        is_last: bool,
    },
    EndLease {
        order: OrderId,
        unreported: u32,
    },
    RecordTransfer {
        reference: String,
        transfer: Transfer,
        amount: i64,
    },
    ClosePeriod {
        until_ms: u64,
    },
    ReviewUnusual {
        up_to: u32,
    },
    RewindPost {
        destination: String,
        next: u32,
    },
    RecordReceipt {
        order: OrderId,
        destination: String,
        text: String,
    },
    RecordScan {
        ticket: TicketNumber,
        generation: u16,
        scan: Scan,
    },
    UndoScan {
        ticket: TicketNumber,
        /// The scan's ID and gate, or `None` for the last scan.
        scan: Option<(u64, String)>,
    },
    CheckOut {
        tickets: Vec<TicketNumber>,
    },
    RecordDispute {
        order: OrderId,
        charge: ChargeName,
        dispute: Dispute,
    },
    RecordOutsideRefund {
        order: OrderId,
        charge: ChargeName,
        refund: crate::orders::OutsideRefund,
    },
    StopRefund {
        order: OrderId,
        charge: ChargeName,
        number: u16,
        reason: String,
        request_id: String,
    },
    DelayRefund {
        order: OrderId,
        charge: ChargeName,
        number: u16,
        reason: String,
        request_id: String,
    },
    RetryRefund {
        order: OrderId,
        charge: ChargeName,
    },
    RecordManualRefund {
        order: OrderId,
        charge: ChargeName,
        amount: i64,
        reference: String,
        at_provider: bool,
        force: bool,
    },
    RecordDelivery {
        delivery: Delivery,
    },
    SetDefaultEmail {
        destination: String,
    },
    RecordAttempts {
        attempts: Attempts,
    },
    ResendOrder {
        order: OrderId,
    },
    ResolveMessages {
        resolution: Resolution,
    },
    SweepOrders,
    BuySeason {
        hold: HoldId,
        order: OrderId,
        events: Vec<SaleId>,
        payment: PaymentReference,
    },
    CancelSeason {
        order: OrderId,
    },
    PinSeason {
        order: OrderId,
        round: u32,
        terms: Terms,
        seats: Vec<SeatRun>,
        paid: Option<(SaleId, Money)>,
    },
    DecideSeason {
        order: OrderId,
        round: u32,
        refusal: Option<Refusal>,
    },
    SettleSeason {
        order: OrderId,
        round: u32,
        terms: Terms,
        is_agreed: bool,
    },
    FinishSeason {
        order: OrderId,
        round: u32,
    },
    PaySeason {
        hold: HoldId,
        order: OrderId,
        parts: Vec<(SaleId, i64)>,
        provider: Word,
    },
    RefundShare {
        order: OrderId,
        event: SaleId,
        left: i64,
    },
    NoteDispute {
        order: OrderId,
        first: SaleId,
        status: DisputeStatus,
    },
    NoteShare {
        order: OrderId,
        left: i64,
    },
    SetPrivacy {
        terms: Arc<Privacy>,
    },
    EraseEnvelopes {
        numbers: Vec<u32>,
    },
    ExpireEnvelopes {
        starts_at_ms: u64,
    },
    NoteReading {
        reading: Reading,
        numbers: Vec<u32>,
    },
    RecordCheck {
        envelope: u32,
        is_match: bool,
    },
    RefundAmount {
        order: OrderId,
        amount: i64,
    },
    VoidTickets {
        order: OrderId,
        places: Vec<u16>,
    },
    NoteReversal {
        order: OrderId,
        /// An index into `Sale::reversals`.
        index: Option<u32>,
        note: Option<Arc<Envelope>>,
    },
    RefundAtCounter {
        ask: Box<super::CounterRefund>,
    },
    ExchangeAtCounter {
        ask: Box<super::CounterExchange>,
    },
    Rebook {
        step: Box<super::RebookStep>,
    },
    SettleDebts {
        debts: Vec<(Creditor, i64)>,
    },
    PayOut {
        order: OrderId,
        amount: i64,
        tender: Tender,
    },
    AddCodes {
        target: Target,
        codes: Codes,
    },
    RemoveCodes {
        target: Target,
        keys: Option<Vec<String>>,
    },
    DescribeCheckout {
        order: OrderId,
        /// `None` for a deal without a hold.
        hold: Option<HoldId>,
        contact: Option<Arc<Envelope>>,
        holders: Vec<(u16, Arc<Envelope>)>,
        /// See `Origin::Checkout`.
        group: u64,
    },
    /// `GiveTicket` with the contact of the recipient.
    SendTicket {
        order: OrderId,
        place: u16,
        holder: Option<Arc<Envelope>>,
        recipient: Arc<Envelope>,
    },
    SetRoomOptions {
        high_demand: Option<bool>,
        message: Option<Vec<(String, String)>>,
        /// Used only if this switches high demand on.
        alias_secret: [u8; 32],
    },
    EndTurn {
        visitor: VisitorId,
    },
    JoinWithNames {
        visitor: VisitorId,
        class: u8,
        holders: Vec<Arc<Envelope>>,
    },
    JoinWaitlist {
        contact: Arc<Envelope>,
        party: u8,
    },
    DescribeVisitor {
        visitor: VisitorId,
        contact: Arc<Envelope>,
    },
    Import {
        id: u128,
        step: crate::import::Step,
    },
    NotePayment {
        order: OrderId,
        provider: Word,
        note: super::PaymentNote,
    },
    DropCheckouts {
        orders: Vec<OrderId>,
    },
}

macro_rules! services {
    ($( $number:literal $kind:ident $({ $( $field:ident )+ })?, )+) => {
        stored!(Service: $( $number $kind $({ $( $field )+ })? ),+);
        $( const _: () = assert!(CommandKind::$kind as u8 == $number); )+

        impl Service {
            pub fn kind(&self) -> CommandKind {
                match self {
                    $( Service::$kind { .. } => CommandKind::$kind, )+
                }
            }
        }

        /// A pattern that matches the kind of every `Service`. `CommandKind` has to be in scope.
        #[macro_export]
        macro_rules! service_kinds {
            () => { $( CommandKind::$kind )|+ };
        }
    };
}

services! {
    11 ReturnTickets { order places refund_least },
    12 MakeDeal { ask },
    13 GiveTicket { order place holder },
    14 OfferTicket { order place price },
    15 DescribeTicket { order place holder medium by_staff },
    16 DescribeOrder { order contact referral },
    17 AskReminder { contact },
    30 JoinGroup { order name },
    70 SetPolicy { policy },
    71 TakeBack { order places },
    72 CancelEvent,
    73 PostponeEvent { starts_at_ms answer_until_ms },
    74 LeaseSeats { order seats until_ms },
    75 ReportLease { order sold is_last },
    76 EndLease { order unreported },
    77 RecordTransfer { reference transfer amount },
    78 ClosePeriod { until_ms },
    79 ReviewUnusual { up_to },
    80 RewindPost { destination next },
    81 RecordReceipt { order destination text },
    82 RecordScan { ticket generation scan },
    83 RecordDispute { order charge dispute },
    84 RecordDelivery { delivery },
    85 SweepOrders,
    86 BuySeason { hold order events payment },
    87 CancelSeason { order },
    88 PinSeason { order round terms seats paid },
    89 DecideSeason { order round refusal },
    90 SettleSeason { order round terms is_agreed },
    91 FinishSeason { order round },
    92 PaySeason { hold order parts provider },
    93 RefundShare { order event left },
    94 NoteShare { order left },
    95 SetPrivacy { terms },
    96 EraseEnvelopes { numbers },
    97 NoteReading { reading numbers },
    98 ExpireEnvelopes { starts_at_ms },
    99 RecordCheck { envelope is_match },
    100 RefundAmount { order amount },
    101 VoidTickets { order places },
    102 SettleDebts { debts },
    103 NoteReversal { order index note },
    104 HoldAtCounter { hold cart },
    105 SetSchedule { schedule },
    106 NoteDispute { order first status },
    107 LeaveTestMode { secret },
    108 ReserveHold { hold until_ms contact },
    109 SellAtCounter { hold order payment contact tender voucher },
    110 AddCodes { target codes },
    111 RemoveCodes { target keys },
    112 SetRoomOptions { high_demand message alias_secret },
    113 JoinWithNames { visitor class holders },
    114 JoinWaitlist { contact party },
    115 EndTurn { visitor },
    117 DescribeCheckout { order hold contact holders group },
    118 SendTicket { order place holder recipient },
    119 DescribeVisitor { visitor contact },
    120 DropCheckouts { orders },
    121 SetDefaultEmail { destination },
    122 RecordAttempts { attempts },
    123 ResolveMessages { resolution },
    124 ResendOrder { order },
    130 Import { id step },
    145 PayOut { order amount tender },
    150 UndoScan { ticket scan },
    151 CheckOut { tickets },
    160 RefundAtCounter { ask },
    161 ExchangeAtCounter { ask },
    162 Rebook { step },
    170 NotePayment { order provider note },
    171 RecordOutsideRefund { order charge refund },
    172 StopRefund { order charge number reason request_id },
    173 DelayRefund { order charge number reason request_id },
    174 RetryRefund { order charge },
    175 RecordManualRefund { order charge amount reference at_provider force },
}

impl Service {
    pub(super) fn is_quoted_deal(&self) -> bool {
        matches!(self, Service::MakeDeal { ask } if matches!(ask.payer, super::Payer::Quoted { .. }))
    }
}

impl From<Service> for super::Command<'static> {
    fn from(service: Service) -> Self {
        super::Command::Service(Box::new(service))
    }
}

/// The seats that a service has freed or sold.
pub(super) type Served = Result<SeatRuns, Rejection>;

/// The answer of a service that moves no seats.
pub(super) fn served() -> Served {
    Ok(SeatRuns::default())
}

/// Refuses a text or a list that is longer than a sale keeps.
pub(super) fn at_most(len: usize, max: usize) -> Result<(), Rejection> {
    if len > max {
        return Err(Rejection::TooMuchToKeep { max: max as u32 });
    }
    Ok(())
}

pub(super) fn short<'a>(texts: impl IntoIterator<Item = &'a String>) -> Result<(), Rejection> {
    texts
        .into_iter()
        .try_for_each(|text| at_most(text.len(), TEXT_MAX))
}
