//! Facts about the world that made a command fail. Each says what is in the way.
//!
//! A new rejection is a row in the table below and a name under the same number in
//! `onsale.channel.v1.RejectionReason`.

#[macro_use]
mod table;

pub mod packed;
mod pass_fault;

pub use packed::Packed;
pub use pass_fault::PassFault;
pub use table::{About, Class, Fact, Retry};

use crate::ids::SeatRef;

/// The phase a sale is in.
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

    /// Returns the number that stands for it in snapshots and answers.
    pub const fn number(self) -> u64 {
        self as u64
    }

    pub fn from_number(number: u64) -> Option<Phase> {
        Phase::ALL
            .into_iter()
            .find(|phase| phase.number() == number)
    }
}

// Numbers stand in snapshots, in answers and in partners' programs for ever.
rejections! {
    // number, name, what is in the way and where it is packed, class, a retry, for a person
    1  UnknownSection { section: u16 => section }
        Unusable Never "the event has no such section";
    2  UnknownSeat { seat: SeatRef => seat }
        Unusable Never "the section has no such seat";
    3  DuplicateSeat { seat: SeatRef => seat }
        Unusable WithOtherSeats "a seat is named twice";
    /// No line, or a line that asks for nothing.
    4  EmptyHold
        Unusable Never "nothing is asked for";
    5  TooManySeats { asked: u32 => a, max: u32 => b }
        Unusable Never "more seats than one request may name";
    /// Seats were asked for in a general-admission section, or a quantity in a seated one.
    6  WrongSectionKind { section: u16 => section }
        Unusable Never "seats were asked for in general admission, or a quantity among seats";
    7  HoldIdInUse
        Taken Never "another hold has this id";
    8  OrderIdInUse
        Taken Never "another order has this id";
    9  PhaseForbids { phase: Phase => a }
        Conflict Never "the event's phase does not allow it";
    10 OnlyInTestMode
        Conflict Never "only an event in test mode can be reopened";
    11 RulesInvalid
        Unusable Never "the rules contradict each other or the venue";
    12 NotOnSale { phase: Phase => a }
        Conflict Never "the event is not on sale";
    /// Seats of one line that are held or sold: the first of them, how many, and which. Bit n of `which`
    /// is the n-th seat behind the first, in the sequence they were asked for; it ends with the 63rd.
    13 SeatTaken { seat: SeatRef => seat, count: u16 => a, which: u64 => b }
        Conflict WithOtherSeats "seats are held or sold: the first of them and how many";
    /// As `SeatTaken`.
    14 SeatBlocked { seat: SeatRef => seat, count: u16 => a, which: u64 => b }
        Conflict WithOtherSeats "seats are blocked: the first of them and how many";
    /// Only for `BlockSeats` and `UnblockSeats`: the seat is not in the state that needs.
    15 SeatNotFree { seat: SeatRef => seat }
        Conflict Never "the seat is not free";
    16 SeatNotBlocked { seat: SeatRef => seat }
        Conflict Never "the seat is not blocked";
    /// Seats match and are free, but not so many side by side.
    17 NotEnoughAdjacent { longest: u16 => a, free: u32 => b }
        Conflict WithOtherSeats "enough seats are free, but not side by side";
    /// Fewer free than asked. `held` of the matching ones may come back, none before
    /// `next_deadline_ms`, when the next hold of the whole sale ends (0: none is held).
    18 SoldOut { free: u32 => low, held: u32 => high, next_deadline_ms: u64 => b }
        Conflict Never "fewer seats are free than asked for";
    19 LimitPerBuyer { limit: u32 => a, already: u32 => b }
        Conflict Never "the buyer would have more seats than one may";
    20 ChannelQuota { left: u32 => a }
        UsedUp Later "the channel's quota does not allow so many";
    21 UnknownHold
        Unknown Never "there is no such hold";
    22 HoldExpired
        Conflict Never "the hold's time was over";
    23 HoldReleased
        Conflict Never "the hold was released";
    24 HoldConfirmed
        Conflict Never "the hold is an order already";
    25 HoldOfAnotherPartner
        Forbidden Never "the hold is another partner's";
    26 ExtensionTooLong { latest_deadline_ms: u64 => a }
        Conflict Never "the hold may not live so long";
    27 UnknownOrder
        Unknown Never "there is no such order";
    28 OrderCancelled
        Conflict Never "the order is cancelled already";
    29 OrderOfAnotherPartner
        Forbidden Never "the order is another partner's";
    30 KeyReused
        Unusable Never "the idempotency key belongs to another request";
    31 KeyExpired
        Outdated Never "the idempotency key is older than what the sale remembers";
    32 KeyFromFuture
        Unusable Never "the idempotency key's time is ahead of the cluster's";
    /// No key was given.
    33 KeyMissing
        Unusable Never "an idempotency key is needed";
    /// The check half of the command panicked; nothing changed.
    34 Bug
        Fault Never "a fault of ours: the command was not carried out, nothing changed";
    /// The sale has a waiting room, and the buyer was not let in.
    35 QueueRequired
        Conflict Later "the event has a waiting room: show the pass of a visitor who was let in";
    36 NoRoom
        Conflict Never "the event has no waiting room";
    37 RoomExists
        Conflict Never "the event has a waiting room already";
    38 RoomPlanInvalid
        Unusable Never "no waiting room works like that";
    39 LobbyNotOpen { lobby_at_ms: u64 => a }
        Conflict Later "the lobby is not open yet";
    40 LobbyClosed
        Conflict Never "the lobby has closed";
    41 NoBeaconAwaited
        Conflict Never "no beacon is waited for, or not yet";
    42 UnknownVisitor
        Unknown Never "there is no such visitor";
    43 VisitorOfAnotherPartner
        Forbidden Never "the visitor came through another partner";
    /// A rule removed the visitor; `reason` is the number that the operator gave it.
    44 VisitorRemoved { reason: u32 => a }
        Forbidden Never "the visitor was taken out of the waiting room";
    45 PassExpired
        Conflict Never "the pass has run out";
    /// More tickets than the pass is still good for.
    46 PassSpent { left: u16 => a }
        Conflict Never "the pass is not good for so many tickets";
    47 RoomFull
        UsedUp Never "the waiting room is full";
    /// A pass that is none, or somebody else's.
    48 PassInvalid { fault: PassFault => a }
        Forbidden Never "the pass is not valid here";
    /// Takes nobody new.
    49 RoomClosed
        Conflict Never "the waiting room takes nobody any more";
    50 SeatNotHeld { seat: SeatRef => seat }
        Conflict Never "the hold does not have this seat, or not so many";
    51 SeveralVisitors
        Conflict Never "visitors of several partners have this key: name the partner";
    /// Taken, blocked or free: there is none. From log level 2 on; before it, `SoldOut`.
    52 NoSuchSeats
        Unusable Never "the event has no seats of this category, kind and section";
    /// `at` is the place in the request, counted from 0.
    53 UnknownTicketType { at: u16 => a }
        Unusable Never "the price list has no such ticket type";
    54 TicketTypesUneven { named: u32 => a, tickets: u32 => b }
        Unusable Never "ticket types are named for another number of seats than are asked for";
    /// Types are counted from 0 in the sequence of the price list.
    55 TicketTypeNotSoldHere { ticket_type: u16 => a, category: u16 => b }
        Conflict WithOtherSeats "tickets of this type are not sold in this category";
    56 TicketTypeNotOnSale { ticket_type: u16 => a }
        Conflict Never "tickets of this type are not on sale now";
    57 TicketTypeForOthers { ticket_type: u16 => a }
        Forbidden Never "tickets of this type are for certain channels, members or codes";
    58 TooManyOfTicketType { ticket_type: u16 => a, most: u16 => b }
        Conflict Never "more tickets of this type than one order may have";
    59 UnknownCode { at: u16 => a }
        Unusable Never "nothing in the price list is for this code";
    /// The amount is in minor units.
    60 PriceAboveMaximum { total: u64 => a }
        Conflict Never "it would cost more than was agreed to";
    61 NoPrices
        Conflict Never "the event has no price list";
    62 PricesInvalid
        Unusable Never "the price list contradicts itself, or has no prices for some categories or rules for sections that there are not";
    63 TooManyPriceLists
        UsedUp Never "the event has had so many price lists that no more can be kept";
    64 UnknownTicket
        Unknown Never "there is no such ticket";
    /// Nobody has asked for the code of a ticket yet.
    65 NoTicketSecret
        Conflict Later "the event has no tickets yet";
    66 AnotherCurrency
        Conflict Never "the event was sold in another currency before";
    67 PaymentOpen
        Conflict Later "the hold waits for money from a payment provider";
    68 TooManyPayments
        UsedUp Later "more payments wait for their provider or for a person than can be kept";
    69 UnknownPayment
        Unknown Never "there is no such payment";
    70 PaysForAnOrder
        Conflict Never "the money pays for an order: cancel the order, and it goes back";
    71 TicketReturned
        Conflict Never "the ticket was returned, exchanged or resold";
    72 TicketUsed
        Conflict Never "the ticket has entered";
    73 OrderDisputed
        Conflict Never "the order's payment is disputed";
    /// `until_ms` is when the last chance ended; 0: there never was one.
    74 NotReturnable { until_ms: u64 => a }
        Conflict Never "the event's policy does not take these tickets back, or not any more";
    75 RefundTooSmall { refund: u64 => a }
        Conflict Never "the event's policy refunds less than was asked for: ReturnTickets accepts that";
    76 ExchangeUneven { given: u32 => a, taken: u32 => b }
        Unusable Never "an exchange takes as many tickets as it gives; only with a hold may it take more";
    77 HandoverForbidden
        Conflict Never "the event's policy does not let the ticket change hands in this way";
    78 AmountNotAllowed { most: u64 => a }
        Unusable Never "the amount is beyond what is allowed, or finer than the price list's step";
    79 NotOnOffer
        Conflict Never "the ticket is not on offer, or not at this price";
    80 OfferTaken
        Conflict Later "a buyer is paying for the ticket";
    81 AlreadyNamed
        Conflict Never "the ticket has another holder, or the order another referral code";
    82 MediumInUse
        Taken Never "another ticket has this medium";
    83 UnknownReferral
        Unusable Never "the order's policy has no such referral code";
    84 UnknownVoucher
        Unusable Never "there is no such voucher, or it is used up";
    85 NoReminders
        Conflict Never "the event sends no reminders, or its sale has opened";
    86 EventCancelled
        Conflict Never "the event is cancelled";
    87 EntryRefused
        Conflict Never "the ticket does not open this gate now";
    88 NoPointOfSale
        Conflict Never "the event's policy does not name the partner as a point of sale";
    89 LeaseRunning { until_ms: u64 => a }
        Conflict Later "a box office may still sell these tickets";
    90 RiskNotAccepted { unreported: u32 => a }
        Conflict Never "the unreported tickets may have been sold, and their codes will die: name their number to accept that";
    91 ReferenceInUse
        Taken Never "another transfer has this reference";
    92 PeriodInvalid { closed_until_ms: u64 => a }
        Conflict Never "a period ends after the last closed one, and not in the future";
    93 UnknownDestination
        Unknown Never "the event's policy has no such destination";
    94 TooMuchToKeep { max: u32 => a }
        UsedUp Never "a text or a list would be longer than a sale keeps";
    95 TicketGivenAway
        Conflict Never "a ticket of the order was given away: name the tickets that are meant";
    /// `from_ms` is when its next batch for this channel begins; 0: there is none.
    96 SectionNotOnSale { section: u16 => section, from_ms: u64 => a }
        Conflict WithOtherSeats "the section is not on sale now, or not in this channel";
    97 NotWhole { section: u16 => section }
        Unusable WithOtherSeats "a table, a pass or a trip is taken and given up with all its places";
    98 AdditionAlone { section: u16 => section }
        Unusable Never "each addition needs a ticket that it goes with, in the same hold or order";
    99 TripInvalid
        Unusable Never "a trip is two stops of the event's line in the direction of travel, with places in its coaches";
    /// `stop` is the farthest that the party can reach without changing seats, counted from 0.
    100 NoSeatThroughout { stop: u16 => a }
        Conflict WithOtherSeats "every leg has room, but no seats are free for the whole trip: book it in parts";
    101 InventoryInUse
        Conflict Never "passes, additions, tables and coaches cannot change once places were held or sold";
    102 NotForGroups
        Unusable Never "only an order with tickets for groups and a buyer joins a group, and a group has a name";
    103 InGroupAlready
        Conflict Never "the order is in another group, or its buyer is in this one";
    104 GroupClosed
        Conflict Never "the group is complete, or the time has run out";
    105 GroupOpen
        Conflict Never "tickets that wait for a group are not exchanged, resold, leased, returned in part or sold for a season";
    106 UnknownGroup
        Unknown Never "there is no such group";
    107 SeasonUnderWay
        Conflict Later "a season ticket is being bought or cancelled at this moment";
    108 PartOfSeason { first_event_id: u64 => a }
        Conflict Never "the order is part of a season ticket, which is read and cancelled as one at its first event";
    109 SeasonSeatsDiffer
        Conflict Never "the hold has other seats than in the first event of the season ticket";
    110 SeasonTimedOut
        Conflict Never "an event of the season ticket did not answer in time, and nothing was changed in any";
    111 SeasonPriceDiffers
        Conflict Never "the hold has another price or currency than the payment of the season ticket names for it";
    112 NoMasterKey
        Conflict Never "the node cannot read its master key for personal data: its log says why";
    113 OtherMasterKey
        Conflict Never "the event's personal data is sealed under another master key than this node has";
    114 NotSealed
        Unusable Never "personal data is not sealed as it must be";
    115 DocumentNeeded
        Unusable Never "the event has real-name tickets: a holder needs a document number";
    116 TooManyGuesses { until_ms: u64 => a }
        Conflict Later "too many wrong document numbers were tried for this ticket";
}

impl Rejection {
    /// Returns whether it names a batch that has not begun.
    pub(crate) fn is_to_come(self) -> bool {
        matches!(self, Rejection::SectionNotOnSale { from_ms: 1.., .. })
    }

    pub fn retry(self) -> Retry {
        use Rejection::*;
        match self {
            NotOnSale {
                phase: Phase::Announced | Phase::Paused,
            } => Retry::Later,
            SectionNotOnSale { .. } if self.is_to_come() => Retry::Later,
            SoldOut { held, .. } if held > 0 => Retry::Later,
            // A smaller party may find room.
            SoldOut { free, .. } if free > 0 => Retry::WithOtherSeats,
            _ => self.about().retry,
        }
    }
}

#[cfg(test)]
mod tests;
