//! The outbox: notifications to deliver, and the delivery position of each destination.

use crate::ids::OrderId;

/// One thing that happened. The letter about it is written from the state at the time of sending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutboxEntry {
    pub at_ms: u64,
    /// The number of the order, the reminder or the posting, counted from 0.
    pub subject: u32,
    pub what: OutboxTopic,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutboxTopic {
    Placed,
    /// The buyer's addresses are known or have changed. The flags say which are new.
    Addressed {
        paper: bool,
        invoice: bool,
    },
    /// A ticket has another code.
    Reissued,
    /// Tickets went back for this amount, and for a credit towards others.
    Returned {
        amount: i64,
        credit: i64,
    },
    /// A refund or a dispute has moved on at the provider.
    PaymentChanged,
    EventMoved,
    EventCancelled,
    Reminder,
    Posting,
    /// Replaces `Returned` from log level 3 on. The number is an index into `Sale::reversals`.
    Reversed {
        number: u32,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Position {
    pub destination: String,
    /// The number of news that it has been through.
    pub next: u32,
    /// The sequence number of the last letter that it was sent. Letters count from 1.
    pub previous: u32,
    /// The sequence numbers of letters that it refused.
    pub set_aside: Vec<u32>,
}

/// An order that a person should look at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unusual {
    pub order: OrderId,
    pub at_ms: u64,
    pub why: Anomaly,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Anomaly {
    PaidSlowly { after_ms: u64 },
    ManyTries { tries: u32 },
    SharedAddress { orders: u32 },
}

stored!(OutboxEntry: at_ms subject what);
stored!(OutboxTopic: 1 Placed, 2 Addressed { paper invoice }, 3 Reissued, 4 Returned { amount credit }, 5 PaymentChanged, 6 EventMoved,
    7 EventCancelled, 8 Reminder, 9 Posting, 10 Reversed { number });
stored!(Position: destination next previous set_aside);
stored!(Unusual: order at_ms why);
stored!(Anomaly: 1 PaidSlowly { after_ms }, 2 ManyTries { tries }, 3 SharedAddress { orders });
