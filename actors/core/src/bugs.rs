//! Deliberate bugs, for proving that the tests would find them.
//!
//! Code calls `planted` at the point where a bug would occur. Without the `bugs` feature, it is the constant `false`,
//! so no bug is compiled into a node. With the feature, each thread can enable one bug at a time.

macro_rules! bugs {
    ($($group:ident { $($(#[$doc:meta])* $bug:ident => $name:literal,)* })*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Bug { $($($(#[$doc])* $bug,)*)* }

        #[cfg(feature = "bugs")]
        impl Bug {
            $(pub const $group: &[Bug] = &[$(Bug::$bug,)*];)*

            pub fn name(self) -> &'static str {
                match self { $($(Bug::$bug => $name,)*)* }
            }
        }
    };
}

bugs! {
    OF_SALES {
        /// The idempotency key of a successful command is not recorded, so a retry runs again.
        KeyForgotten => "a success is not remembered",
        /// Snapshots omit the idempotency keys.
        KeysNotInSnapshot => "snapshots forget the keys",
        /// A different request with a used idempotency key gets the old response.
        BodyNotCompared => "another request under a used key is answered",
        /// Evicting a key does not raise the watermark, so a retry a day later creates a second order.
        WatermarkForgotten => "a key a day old is carried out again",
        /// A rejected second line leaves the seats of the first taken.
        HalfAHold => "a hold over two sections is not atomic",
        /// The leader's timestamp is used as is, so log time can go backwards.
        StampIsTime => "a leader's clock is taken for log time",
        /// Holds expire only in the periodic sweep, so a late payment still gets the seats.
        OnlySweepsExpire => "a hold not swept yet is confirmed late",
        /// Overdue holds expire in table order, which differs after a restore.
        TableOrder => "holds expire in the order of a hash table",
        /// A hold expires one millisecond after its reported deadline.
        DeadlineOffByOne => "a hold lives one tick too long",
        ReleaseKeepsLimit => "a released hold still counts for the limit",
        CancelForgetsSeats => "a cancelled order keeps its seats",
        /// The second cancellation frees seats that may belong to another buyer by then.
        CancelTwice => "an order is cancelled twice",
        /// A hold may be extended for ever.
        ExtensionPastCap => "an extension goes past the longest life",
        /// Seats that are guaranteed to other channels are sold to any caller.
        FloorIgnored => "a channel's floor is ignored",
        StandingOversold => "a standing area is oversold by one",
        /// Any partner that knows a hold's ID may confirm it.
        HoldOfAnybody => "a hold of another partner is confirmed",
        BudgetOverspent => "a discount gives away more than its budget",
        /// A hold that ends unpaid keeps its reservation of discount budgets.
        BudgetLost => "a lapsed hold keeps its part of a budget",
    }
    OF_MONEY {
        /// A repeated webhook is recorded as a second charge.
        ChargeCountedTwice => "a payment that is told twice counts twice",
        AmountNotCompared => "any amount pays for an order",
        SecondPaymentKept => "a second payment of one order is kept",
        RefundForgotten => "a cancelled order is not refunded",
        /// A payment that arrives after its hold has ended yields neither tickets nor a refund.
        LateMoneyForgotten => "money that comes late is forgotten",
        PaidTwoWays => "a hold is confirmed while its payment is open",
        /// A refund that fails after it was confirmed is not retried.
        RefundFailureIgnored => "a refund that fails later stays undone",
        /// An order that regains its seats after a late payment does not use up discount budgets.
        LateOrderUncounted => "a late order does not count for its discounts",
        OrderBeforeMoney => "an order is placed before it is paid",
    }
    OF_SERVICE {
        EntersTwice => "a ticket enters twice",
        UploadCountsTwice => "a scan that is sent twice counts twice",
        OldCodeLives => "the code of a ticket that was given away still enters",
        DisputedEnters => "a ticket enters while its payment is disputed",
        UsedTicketReturned => "a ticket is refunded after it has entered",
        TicketsRenumbered => "the code of a returned ticket opens the gate for its neighbour",
        KeptFeeRefundedLater => "a fee that was kept goes back with the next ticket",
        PolicyNotLocked => "an order is refunded by a later policy",
        StaleDealClosed => "an exchange is carried out after its credit has shrunk",
        SweepSkipsOne => "a cancelled event leaves an order out",
        LeaseEndedEarly => "leased seats go on sale while the box office sells them",
        EarlierReportForgotten => "a box office's earlier report is forgotten",
    }
    OF_PROTOCOL {
        DuplicateDelivered => "a repeated message takes effect again",
        AcknowledgesTooMuch => "an acknowledgement drops later messages too",
        RefusalCountsAsVote => "the coordinator commits despite a refusal",
        FirstVoteDecides => "the coordinator does not wait for all votes",
        ParticipantTimesOut => "a prepared participant aborts by itself",
        OnlyCoordinatorRecaps => "the resolver trusts the coordinator's log alone",
        LostPartIgnored => "the resolver marks a lost part as committed",
    }
    OF_ROOMS {
        /// The gateway verifies a pass, but the sale does not record its use.
        PassAtTheEdge => "a pass is checked only at the edge",
        /// The same bug, for a token from a partner's own waiting room.
        TokenUnspent => "what was bought with a partner's token is not kept",
        /// A restored lane derives the next queue position from the last waiting visitor.
        PlacesRepeated => "places are repeated after a failover",
        /// Each replica picks its own shuffle seed when the lobby closes.
        SeedOfReplica => "each replica draws the lobby's seed",
        /// A visitor who leaves or is removed is missing from the published evidence.
        RemovalUnrecorded => "a removal is not in the evidence",
        /// Later visitors are admitted before a party, and no reason is recorded.
        PassedOverUnrecorded => "a party is passed over without a word",
        /// A restored replica admits visitors while the others are paused.
        PauseNotInSnapshot => "snapshots forget that a room is paused",
        /// A party has to wait although exactly enough tickets are left.
        PassedOverNeedlessly => "a party is passed over without need",
    }
}

#[cfg(feature = "bugs")]
pub(crate) mod switch {
    use core::cell::Cell;

    use super::Bug;

    thread_local! {
        static PLANTED: Cell<Option<Bug>> = const { Cell::new(None) };
        static COUNTER: Cell<u64> = const { Cell::new(0) };
    }

    /// Enables a bug in this thread. `None` disables it.
    pub fn plant(bug: Option<Bug>) {
        PLANTED.set(bug);
    }

    pub fn planted(bug: Bug) -> bool {
        PLANTED.get() == Some(bug)
    }

    /// Returns a different value on each call in this thread.
    pub fn draw() -> [u8; 32] {
        COUNTER.set(COUNTER.get().wrapping_add(1));
        let mut value = [0; 32];
        value[..8].copy_from_slice(&COUNTER.get().to_le_bytes());
        value
    }
}

#[cfg(feature = "bugs")]
pub use switch::{draw, plant, planted};

#[cfg(not(feature = "bugs"))]
#[inline(always)]
pub const fn planted(_: Bug) -> bool {
    false
}
