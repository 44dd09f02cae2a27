//! What operators of waiting rooms do, what their visitors meet, and what becomes of money, by name: counted as faults are, so
//! that a set in which something of it never came to pass proves no more than it says.

use super::counts::{self, kinds};

kinds! {
    /// A kind of deed. Its name is what reports and counters say.
    Deed:
    Pause = "pause_room",
    Resume = "resume_room",
    Close = "close_room",
    Reopen = "reopen_room",
    Move = "move_room",
    Remove = "remove_visitor",
    Beacon = "make_beacon_known",
    RotateKey = "rotate_pass_key",
    // A pass of the key that came second was handed out.
    SecondKey = "pass_of_second_key",
    // A party for which too little was left was passed over.
    PassOver = "party_passed_over",
    // It was let in as soon as there was enough, while others behind it waited.
    ComeFirst = "passed_over_let_in_first",
    // Many came with one device.
    Suspect = "device_suspected",
    // What was asked for was brought, at this node or another.
    Prove = "challenge_met",
    // So many came with it that they wait among the slow.
    Slow = "device_slowed",
    // A buyer who mostly gives back what was held was asked as well.
    Hoard = "abandoned_holds_suspected",
    // A discount was given, and one was given away to the last order that it had.
    TakeOff = "discount_given",
    UseUp = "discount_used_up",
    // Money came and bought what it was for: while the hold waited, and after it had ended.
    Pay = "paid_at_provider",
    PayLate = "late_money_buys",
    // It came and bought nothing.
    ComeLate = "late_money_goes_back",
    PayAgain = "second_payment_goes_back",
    Mismatch = "money_unmatched",
    // It went back, and once more because the first time had failed after all.
    SendBack = "money_sent_back",
    SendAgain = "refund_failed_later",
    // What the provider tells nodes of it.
    NewsLost = "news_never_told",
    NewsAgain = "news_told_again",
    NewsLate = "news_late",
    // A node asks, and nobody answers.
    ProviderDown = "provider_down",
    RateLimit = "rate_limited",
    RefundOutside = "refunded_outside",
    SettleDispute = "dispute_settled_in_part",
    // A debit paid for the seats that were kept for it, or failed.
    PaySlowly = "debit_paid",
    Bounce = "debit_bounced",
    // A ticket of the theatre passed a gate, and was refused at another at the same time.
    Enter = "ticket_entered",
    TurnAway = "second_gate_refused",
    Upload = "offline_scan_uploaded",
    Return = "ticket_returned",
    // The provider sent a part of a charge back.
    RefundPart = "part_refunded",
    Exchange = "ticket_exchanged",
    // A ticket was refunded because its event was cancelled.
    Sweep = "ticket_swept",
    // The cluster did without a silent node, and counted on it again.
    GiveUp = "node_given_up",
    TakeBack = "node_taken_back",
    // An order of this kind exists in the end.
    SellPass = "multi_day_pass_sold",
    SellTrip = "trip_sold",
    SellSlot = "slot_sold",
    CloseSlot = "closed_slot_refused",
    // A forced takeover lost an order that was acknowledged after the moment that its operator accepted.
    LoseOrder = "order_lost_as_announced",
}

impl Deed {
    /// The deeds of every theatre, cancelled or not.
    pub const OF_TICKETS: [Deed; 6] = [
        Deed::Enter,
        Deed::TurnAway,
        Deed::Upload,
        Deed::Return,
        Deed::RefundPart,
        Deed::Exchange,
    ];

    /// All that may happen where tickets have prices.
    pub const OF_MONEY: [Deed; 18] = [
        Deed::TakeOff,
        Deed::UseUp,
        Deed::Pay,
        Deed::PayLate,
        Deed::ComeLate,
        Deed::PayAgain,
        Deed::Mismatch,
        Deed::SendBack,
        Deed::SendAgain,
        Deed::NewsLost,
        Deed::NewsAgain,
        Deed::NewsLate,
        Deed::ProviderDown,
        Deed::RateLimit,
        Deed::RefundOutside,
        Deed::SettleDispute,
        Deed::PaySlowly,
        Deed::Bounce,
    ];
}

/// How often each kind happened.
pub type Counts = counts::Counts<Deed>;
