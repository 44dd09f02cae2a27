//! The reasons for which a sale rejects a command, each with the details that the caller needs.
//!
//! To add one, add a row to the table below and a value with the same number to `onsale.channel.v1.RejectionReason`.

pub mod packed;
mod pass_fault;
#[macro_use]
mod table;
#[cfg(test)]
mod tests;

pub use packed::Packed;
pub use pass_fault::PassFault;
pub use table::{Class, DetailValue, RejectionInfo, Retry};

use crate::ids::SeatRef;
use crate::waiting_room::Refusal;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Phase {
    /// Created, not yet open.
    #[default]
    Announced,
    Open,
    Paused,
    Closed,
}

impl Phase {
    const ALL: [Phase; 4] = [Phase::Announced, Phase::Open, Phase::Paused, Phase::Closed];

    /// Returns the number that represents the phase in snapshots and responses.
    pub const fn number(self) -> u64 {
        self as u64
    }

    pub fn from_number(number: u64) -> Option<Phase> {
        Phase::ALL.into_iter().find(|phase| phase.number() == number)
    }
}

// The numbers must never change: snapshots, responses and partners' programs depend on them.
rejections! {
    // Columns: number, name, { detail: type => slot in `Packed` }, class, retry advice, message.
    1  UnknownSection { section: u16 => section }
        Unusable Never "the event has no such section";
    2  UnknownSeat { seat: SeatRef => seat }
        Unusable Never "the section has no such seat";
    3  DuplicateSeat { seat: SeatRef => seat }
        Unusable WithOtherSeats "a seat is listed twice";
    4  EmptyHold
        Unusable Never "the request, or one of its lines, contains no seats";
    5  TooManySeats { asked: u32 => a, max: u32 => b }
        Unusable Never "the request contains too many seats";
    /// Seats were asked for in a general-admission section, or a quantity in a seated one.
    6  WrongSectionKind { section: u16 => section }
        Unusable Never "a general admission section needs a quantity, and a seated section needs seats";
    7  HoldIdInUse
        Taken Never "this hold ID is already in use";
    8  OrderIdInUse
        Taken Never "this order ID is already in use";
    9  PhaseForbids { phase: Phase => a }
        Conflict Never "this is not allowed in the current phase of the sale";
    10 OnlyInTestMode
        Conflict Never "this is possible only for an event in test mode";
    11 RulesInvalid
        Unusable Never "the rules conflict with each other or with the seating plan";
    12 NotOnSale { phase: Phase => a }
        Conflict Never "the event is not on sale";
    /// Some seats of one line are held or sold. `seat` is the first of them and `count` is their number. Bit n of
    /// `which` is set if the nth requested seat after `seat` is taken, up to the 63rd.
    13 SeatTaken { seat: SeatRef => seat, count: u16 => a, which: u64 => b }
        Conflict WithOtherSeats "some of the seats are already held or sold";
    /// Has the same details as `SeatTaken`.
    14 SeatBlocked { seat: SeatRef => seat, count: u16 => a, which: u64 => b }
        Conflict WithOtherSeats "some of the seats are blocked";
    /// This and the next are returned only by `BlockSeats` and `UnblockSeats`.
    15 SeatNotFree { seat: SeatRef => seat }
        Conflict Never "the seat is not available";
    16 SeatNotBlocked { seat: SeatRef => seat }
        Conflict Never "the seat is not blocked";
    17 NotEnoughAdjacent { longest: u16 => a, free: u32 => b }
        Conflict WithOtherSeats "enough seats are available, but not side by side";
    /// `held` matching seats may become available again. `next_deadline_ms` is the earliest deadline of any hold in the
    /// sale, or 0 if nothing is held.
    18 SoldOut { free: u32 => low, held: u32 => high, next_deadline_ms: u64 => b }
        Conflict Never "fewer seats are available than were requested";
    19 LimitPerBuyer { limit: u32 => a, already: u32 => b }
        Conflict Never "the buyer would exceed the ticket limit per buyer";
    20 ChannelQuota { left: u32 => a }
        UsedUp Later "the request exceeds the channel's quota";
    21 UnknownHold
        Unknown Never "there is no such hold";
    22 HoldExpired
        Conflict Never "the hold has expired";
    23 HoldReleased
        Conflict Never "the hold was released";
    24 HoldConfirmed
        Conflict Never "the hold has already been confirmed as an order";
    25 HoldOfAnotherPartner
        Forbidden Never "the hold belongs to another partner";
    26 ExtensionTooLong { latest_deadline_ms: u64 => a }
        Conflict Never "the hold would exceed its maximum lifetime";
    27 UnknownOrder
        Unknown Never "there is no such order";
    28 OrderCancelled
        Conflict Never "the order is already cancelled";
    29 OrderOfAnotherPartner
        Forbidden Never "the order belongs to another partner";
    30 KeyReused
        Unusable Never "the idempotency key or reference was already used for a different request";
    31 KeyExpired
        Outdated Never "the idempotency key is too old to check whether it was already used";
    32 KeyFromFuture
        Unusable Never "the idempotency key's timestamp is in the future: check the caller's clock";
    33 KeyMissing
        Unusable Never "an idempotency key is required";
    /// The command panicked during its checks, before it changed anything.
    34 Bug
        Fault Never "internal error: the request failed and no changes were made";
    35 QueueRequired
        Conflict Later "the event has a waiting room: the buyer needs a pass from it";
    36 NoRoom
        Conflict Never "the event has no waiting room";
    37 RoomExists
        Conflict Never "the event already has a waiting room";
    38 RoomPlanInvalid
        Unusable Never "the waiting room settings are not valid: check the times, passes and lanes";
    39 LobbyNotOpen { lobby_at_ms: u64 => a }
        Conflict Later "the lobby is not open yet";
    40 LobbyClosed
        Conflict Never "the lobby has closed";
    41 NoBeaconAwaited
        Conflict Never "the waiting room is not waiting for a beacon value at this time";
    42 UnknownVisitor
        Unknown Never "there is no such visitor";
    43 VisitorOfAnotherPartner
        Forbidden Never "the visitor joined through another partner";
    /// A rule removed the visitor; `reason` is the number that the operator gave it.
    44 VisitorRemoved { reason: u32 => a }
        Forbidden Never "the visitor was removed from the waiting room";
    45 PassExpired
        Conflict Never "the pass has expired";
    46 PassSpent { left: u16 => a }
        Conflict Never "the pass does not cover this many tickets";
    47 RoomFull
        UsedUp Never "the waiting room is full";
    48 PassInvalid { fault: PassFault => a }
        Forbidden Never "the pass is not valid here";
    49 RoomClosed
        Conflict Never "the waiting room is closed to new visitors";
    50 SeatNotHeld { seat: SeatRef => seat }
        Conflict Never "the hold does not contain these seats";
    51 SeveralVisitors
        Conflict Never "visitors of several partners have this key: specify the partner";
    /// No seat matches, whatever its state. Before log level 2, this case is `SoldOut`.
    52 NoSuchSeats
        Unusable Never "the event has no seats that match this category, seat type and section";
    /// `at` is the zero-based index in the request.
    53 UnknownTicketType { at: u16 => a }
        Unusable Never "the price list has no such ticket type";
    54 TicketTypesUneven { named: u32 => a, tickets: u32 => b }
        Unusable Never "the ticket types do not add up to the number of seats requested";
    /// `ticket_type` is the zero-based index in the price list.
    55 TicketTypeNotSoldHere { ticket_type: u16 => a, category: u16 => b }
        Conflict WithOtherSeats "tickets of this type are not sold in this category";
    56 TicketTypeNotOnSale { ticket_type: u16 => a }
        Conflict Never "tickets of this type are not on sale now";
    57 TicketTypeForOthers { ticket_type: u16 => a }
        Forbidden Never "tickets of this type are restricted to certain channels, members or promo codes";
    58 TooManyOfTicketType { ticket_type: u16 => a, most: u16 => b }
        Conflict Never "the order exceeds the limit for this ticket type";
    59 UnknownCode { at: u16 => a }
        Unusable Never "the promo code is not valid for this event";
    /// The amount is in minor units.
    60 PriceAboveMaximum { total: u64 => a }
        Conflict Never "the total is higher than the agreed maximum";
    61 NoPrices
        Conflict Never "the event has no price list";
    62 PricesInvalid
        Unusable Never "the price list is inconsistent, omits a category, or has rules for sections that \
             do not exist";
    63 TooManyPriceLists
        UsedUp Never "the event has reached its storage limit for price list versions";
    64 UnknownTicket
        Unknown Never "there is no such ticket";
    /// The secret is created when the first ticket code is requested.
    65 NoTicketSecret
        Conflict Later "the event has no tickets yet";
    66 AnotherCurrency
        Conflict Never "the currency cannot change, because the event already has sales or payouts in \
             another currency";
    67 PaymentOpen
        Conflict Later "a payment for the hold is in progress";
    68 TooManyPayments
        UsedUp Later "too many payments are waiting for their provider or for review";
    69 UnknownPayment
        Unknown Never "there is no such payment";
    70 PaysForAnOrder
        Conflict Never "the payment belongs to an order: cancel the order to refund it";
    71 TicketReturned
        Conflict Never "the ticket was returned, exchanged or resold";
    72 TicketUsed
        Conflict Never "the ticket has already been checked in";
    73 OrderDisputed
        Conflict Never "the order's payment is disputed";
    /// `until_ms` is the deadline that passed, or 0 if returns were never allowed.
    74 NotReturnable { until_ms: u64 => a }
        Conflict Never "the event's policy does not allow returning these tickets, or the deadline has \
             passed";
    75 RefundTooSmall { refund: u64 => a }
        Conflict Never "the event's policy allows a smaller refund than was requested: return the tickets \
             for that amount instead, or ask the organiser if they are part of a season ticket";
    76 ExchangeUneven { given: u32 => a, taken: u32 => b }
        Unusable Never "an exchange needs as many new tickets as old ones; more are allowed only with a \
             hold";
    77 HandoverForbidden
        Conflict Never "the event's policy does not allow this kind of ticket transfer";
    78 AmountNotAllowed { most: u64 => a }
        Unusable Never "the amount is out of range, or is not a multiple of the price list's step";
    79 NotOnOffer
        Conflict Never "the ticket is not offered for resale at this price";
    80 OfferTaken
        Conflict Later "a buyer is paying for the ticket, or it is reserved for somebody who waits";
    81 AlreadyNamed
        Conflict Never "the ticket already has another holder, or the order already has another referral \
             code";
    82 MediumInUse
        Taken Never "this wristband or card is already linked to another ticket";
    83 UnknownReferral
        Unusable Never "the order's policy has no such referral code";
    84 UnknownVoucher
        Unusable Never "there is no such voucher, or it is used up";
    85 NoReminders
        Conflict Never "the event sends no reminders, or its sale has opened";
    86 EventCancelled
        Conflict Never "the event is cancelled";
    87 EntryRefused
        Conflict Never "the ticket is not valid at this gate at this time";
    88 NoPointOfSale
        Conflict Never "the event's policy does not name the partner as a point of sale";
    89 LeaseRunning { until_ms: u64 => a }
        Conflict Later "the tickets are leased to a box office that may still sell them";
    90 RiskNotAccepted { unreported: u32 => a }
        Conflict Never "the unreported tickets may have been sold, and their barcodes will stop working: \
             confirm their count to continue";
    91 ReferenceInUse
        Taken Never "this reference was already used for a different ledger entry";
    92 PeriodInvalid { closed_until_ms: u64 => a }
        Conflict Never "a period must end after the last closed period, and not in the future";
    93 UnknownDestination
        Unknown Never "the event's policy has no such destination";
    94 TooMuchToKeep { max: u32 => a }
        UsedUp Never "a text or list would exceed the event's storage limit";
    95 TicketGivenAway
        Conflict Never "a ticket in the order was transferred or offered to someone else: specify which tickets you \
             mean, or recall the gift";
    /// `from_ms` is when the section's next batch goes on sale in this channel, or 0 if there is none.
    96 SectionNotOnSale { section: u16 => section, from_ms: u64 => a }
        Conflict WithOtherSeats "the section is not on sale now, or not in this channel";
    97 NotWhole { section: u16 => section }
        Unusable WithOtherSeats "a table, pass or trip must be held or released with all its places";
    98 AdditionAlone { section: u16 => section }
        Unusable Never "each add-on needs a matching ticket, in its own order or in the one that it was bought for";
    99 TripInvalid
        Unusable Never "a trip needs two stops of the event's line, in the direction of travel, and seats \
             in its coaches";
    /// `stop` is the farthest that the party can reach without changing seats, counted from 0.
    100 NoSeatThroughout { stop: u16 => a }
        Conflict WithOtherSeats "every leg has seats, but none is available for the whole trip: book it in parts";
    101 InventoryInUse
        Conflict Never "the change would take away held or sold places, or change what their tickets include";
    102 NotForGroups
        Unusable Never "joining a group needs a group name and an order with a buyer and a group ticket";
    103 InGroupAlready
        Conflict Never "the order is already in another group, or its buyer is already in this one";
    104 GroupClosed
        Conflict Never "the group is complete, or its deadline has passed";
    105 GroupOpen
        Conflict Never "tickets that are waiting for a group cannot be exchanged, resold, leased, partly \
             returned or sold as season tickets";
    106 UnknownGroup
        Unknown Never "there is no such group";
    107 SeasonUnderWay
        Conflict Later "a purchase, exchange or cancellation that spans events is in progress";
    108 PartOfSeason { first_event_id: u64 => a }
        Conflict Never "the order is part of a season ticket: view or cancel the whole season ticket at \
             its first event, or ask the organiser to refund this part";
    109 SeasonSeatsDiffer
        Conflict Never "the hold's seats differ from those in the season ticket's first event";
    110 SeasonTimedOut
        Conflict Never "one of the season ticket's events did not respond in time; no changes were made";
    111 SeasonPriceDiffers
        Conflict Never "the hold's price or currency differs from the one given for the season ticket \
             payment";
    112 NoMasterKey
        Conflict Never "the node cannot read its master key for personal data: see the node's log";
    113 OtherMasterKey
        Conflict Never "the event's personal data is encrypted with a different master key from this \
             node's";
    114 NotSealed
        Unusable Never "the personal data is not encrypted as required";
    115 DocumentNeeded
        Unusable Never "the event has real-name tickets: enter the holder's document number";
    116 TooManyGuesses { until_ms: u64 => a }
        Conflict Later "too many wrong document numbers were tried for this ticket";
    117 EntryEnded { until_ms: u64 => a }
        Conflict WithOtherSeats "the event is over, or entry for these tickets has ended";
    118 CodeUsedUp { at: u16 => a }
        Conflict Never "the promo code for this ticket type is used up, or is in use by another hold";
    119 NoEntry
        Conflict WithOtherSeats "no gate would admit these tickets: the event's policy needs an entry rule \
             for their type and section";
    120 DocumentInUse { place: u16 => a }
        Conflict Never "this identity document already has a ticket for the event: name another holder";
    121 VisitorsJoined
        Conflict Never "high demand can be switched on only before the first visitor joins the waiting room";
    /// `at` is the holder's zero-based index.
    122 DocumentQueued { at: u16 => a }
        Conflict Never "this ID document is in the waiting room already. Each person can enter only once";
    123 NamesDiffer
        Conflict Never "the visitor joined with other names. To change them, leave and join again";
    124 ImportUnderWay
        Conflict Later "an import is in progress for this event";
    125 ImportAborted
        Conflict Never "nothing was imported, because seats were taken meanwhile or a node did not respond";
    126 BankTransferNotOffered
        Conflict Never "this purchase cannot be paid by bank transfer: the event does not offer it or starts too \
             soon, or it is a season ticket, an exchange or a resale. Choose another payment method";
    /// Unless `wait_ms` is 0, the organiser has that long to answer, and the same request can still succeed.
    127 CodeUnconfirmed { wait_ms: u64 => a }
        Conflict Later "the code is shared with other events, and cannot be checked right now. Try again \
             shortly, or continue without it";
    128 AddressUnverified
        Conflict Never "the buyer must verify this email address before they can continue";
    129 UnpaidOrders
        Conflict Later "unpaid orders with this email address use up a limit per buyer. Pay for or replace them";
    130 DiscountUsed
        Conflict Never "the buyer has used up a discount. Read the hold's new price, and start the payment again";
    /// `max` is the limit per buyer, or 0 if the event's limit is reached.
    131 TransferLimit { max: u32 => a }
        Conflict Later "too many tickets would await a bank transfer. Choose another payment method";
    132 PlanChanged
        Conflict Never "the event's plan, prices or policy changed in the meantime. Review the change again";
    133 MemberLimit { left: u32 => a }
        Conflict Never "the membership does not cover this many member tickets for the event. Choose fewer";
    134 GiftCardSpent
        Conflict Never "the gift card has been used, or is reserved for an order, so its purchase cannot be refunded";
    135 NotForGiftCards
        Conflict Never "this is not possible with a gift card. Cards carry no tax, cannot buy other cards, and are \
             refunded only by staff, each in full. A refund to a card needs a payment in the same event";
    136 PartnerNotAdmitted
        Conflict Never "the organiser does not let this partner sell the event. Ask the organiser for an invitation";
}

impl Rejection {
    /// Returns whether the rejection refers to a batch of tickets that goes on sale later.
    pub(crate) fn is_future_batch(self) -> bool {
        matches!(self, Rejection::SectionNotOnSale { from_ms: 1.., .. })
    }

    pub fn retry(self) -> Retry {
        use Rejection::*;
        match self {
            NotOnSale { phase: Phase::Announced | Phase::Paused } => Retry::Later,
            SectionNotOnSale { .. } if self.is_future_batch() => Retry::Later,
            SoldOut { held, .. } if held > 0 => Retry::Later,
            // A smaller party may find room.
            SoldOut { free, .. } if free > 0 => Retry::WithOtherSeats,
            _ => self.about().retry,
        }
    }

    /// Returns whether the command waits for a reservation, and should be sent again with the same idempotency key.
    #[inline]
    pub fn is_pending(self) -> bool {
        matches!(self, Rejection::CodeUnconfirmed { wait_ms: 1.. })
    }
}

impl From<Refusal> for Rejection {
    fn from(refusal: Refusal) -> Rejection {
        match refusal {
            Refusal::PlanInvalid => Rejection::RoomPlanInvalid,
            Refusal::LobbyNotOpen { lobby_at_ms } => Rejection::LobbyNotOpen { lobby_at_ms },
            Refusal::LobbyClosed => Rejection::LobbyClosed,
            Refusal::NoBeaconAwaited => Rejection::NoBeaconAwaited,
            Refusal::UnknownVisitor => Rejection::UnknownVisitor,
            Refusal::SeveralVisitors => Rejection::SeveralVisitors,
            Refusal::ElsewhereAlready => Rejection::VisitorOfAnotherPartner,
            Refusal::Removed { reason } => Rejection::VisitorRemoved { reason },
            Refusal::NotAdmitted => Rejection::QueueRequired,
            Refusal::PassExpired => Rejection::PassExpired,
            Refusal::PassSpent { left } => Rejection::PassSpent { left },
            Refusal::PassInvalid(fault) => Rejection::PassInvalid { fault },
            Refusal::Full => Rejection::RoomFull,
            Refusal::Closed => Rejection::RoomClosed,
        }
    }
}
