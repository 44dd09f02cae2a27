//! Names the activities that the workloads are meant to exercise. They are counted like faults, so that a set of seeds
//! fails if an enabled activity never occurs.

use super::counts::{self, kinds};

kinds! {
    /// An operator action or a noteworthy outcome, with the name that reports use for it.
    Activity:
    // The operator's actions on a waiting room. `Move` changes its opening time, and `Beacon` publishes the public
    // random value for its shuffle.
    Pause = "pause_room",
    Resume = "resume_room",
    Close = "close_room",
    Reopen = "reopen_room",
    Move = "move_room",
    Remove = "remove_visitor",
    Beacon = "make_beacon_known",
    RotateKey = "rotate_pass_key",
    // A pass signed with the rotated key was issued.
    SecondKey = "pass_of_second_key",
    // A party was skipped because too few tickets were left.
    SkipParty = "party_passed_over",
    // A skipped party was admitted ahead of those behind it once there were enough.
    AdmitSkipped = "passed_over_let_in_first",
    // Many visitors joined from one device.
    SuspectDevice = "device_suspected",
    // A proof of work was accepted, by the challenging node or another.
    SolveChallenge = "challenge_met",
    // A heavily shared device was sent to the slow lane.
    SlowLane = "device_slowed",
    // A buyer who abandons most holds was challenged.
    SuspectHoarder = "abandoned_holds_suspected",
    // A discount was applied, or reached its limit.
    Discount = "discount_given",
    DiscountUsedUp = "discount_used_up",
    // A charge paid for its order, before or after the hold ended.
    Pay = "paid_at_provider",
    PayLate = "late_money_buys",
    // A charge did not pay for an order.
    PayTooLate = "late_money_goes_back",
    PayAgain = "second_payment_goes_back",
    Mismatch = "money_unmatched",
    // A refund succeeded, or failed later and was owed again.
    Refund = "money_sent_back",
    RefundFailed = "refund_failed_later",
    WebhookLost = "news_never_told",
    WebhookRepeated = "news_told_again",
    WebhookLate = "news_late",
    // A node called the provider during an outage.
    ProviderDown = "provider_down",
    RateLimit = "rate_limited",
    RefundOutside = "refunded_outside",
    SettleDispute = "dispute_settled_in_part",
    // A debit paid for the seats that were kept for it, or failed.
    PayByDebit = "debit_paid",
    Bounce = "debit_bounced",
    // A ticket passed one gate, and was refused at another at the same time.
    Enter = "ticket_entered",
    RefuseEntry = "second_gate_refused",
    Upload = "offline_scan_uploaded",
    Return = "ticket_returned",
    RefundPart = "part_refunded",
    Exchange = "ticket_exchanged",
    // A ticket was refunded because its event was cancelled.
    Sweep = "ticket_swept",
    // Automatic repair declared an unresponsive node absent, or present again.
    NodeAbsent = "node_given_up",
    NodePresent = "node_taken_back",
    // An order of this kind exists at the end of the run.
    SellPass = "multi_day_pass_sold",
    SellTrip = "trip_sold",
    SellSlot = "slot_sold",
    CloseSlot = "closed_slot_refused",
    // A forced takeover lost an acknowledged order within the period that the operator accepted.
    LoseOrder = "order_lost_as_announced",
    // The comparison with the provider recorded what the sale lacked.
    FindPayment = "lost_payment_recorded",
    FindRefund = "lost_refund_recorded",
    FindDispute = "lost_dispute_recorded",
    // A lost partial refund ended some of its order's tickets.
    FindReturn = "lost_return_repeated",
    // After a forced takeover, a node of the old site ran on its own, and had stopped selling for this reason.
    FindFence = "old_node_fenced",
    LoseLease = "old_node_without_lease",
    // A transaction between actors ended.
    CommitExchange = "exchange_committed",
    AbortExchange = "exchange_aborted",
    CommitSeason = "season_ticket_committed",
    AbortSeason = "season_ticket_aborted",
    CommitImport = "import_committed",
    AbortImport = "import_aborted",
    // The groups were restored from logs that end at different times, and what the resolver then did.
    Restore = "restored_from_uneven_logs",
    Redo = "part_redone",
    Compensate = "part_compensated",
    Report = "difference_reported",
}

impl Activity {
    /// The repairs after a loss of data.
    pub const LOST_MONEY: [Activity; 3] = [Activity::FindPayment, Activity::FindRefund, Activity::FindDispute];

    /// The outcomes of work that spans actors.
    pub const ACROSS_ACTORS: [Activity; 9] = [
        Activity::CommitExchange,
        Activity::AbortExchange,
        Activity::CommitSeason,
        Activity::AbortSeason,
        Activity::CommitImport,
        Activity::AbortImport,
        Activity::Redo,
        Activity::Compensate,
        Activity::Report,
    ];

    /// The activities of the after-sale workload, whether or not its event is cancelled.
    pub const AFTER_SALE: [Activity; 6] = [
        Activity::Enter,
        Activity::RefuseEntry,
        Activity::Upload,
        Activity::Return,
        Activity::RefundPart,
        Activity::Exchange,
    ];

    /// The activities of the payment workload.
    pub const PAYMENTS: [Activity; 18] = [
        Activity::Discount,
        Activity::DiscountUsedUp,
        Activity::Pay,
        Activity::PayLate,
        Activity::PayTooLate,
        Activity::PayAgain,
        Activity::Mismatch,
        Activity::Refund,
        Activity::RefundFailed,
        Activity::WebhookLost,
        Activity::WebhookRepeated,
        Activity::WebhookLate,
        Activity::ProviderDown,
        Activity::RateLimit,
        Activity::RefundOutside,
        Activity::SettleDispute,
        Activity::PayByDebit,
        Activity::Bounce,
    ];
}

pub type Counts = counts::Counts<Activity>;
