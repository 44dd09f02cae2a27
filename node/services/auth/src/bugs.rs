//! Deliberate bugs in the gateway and the partner API, which prove that the simulation would detect them. As with
//! `onsale_cluster::bugs`, they are compiled only with the `bugs` feature. The string is the name by which tests select a bug.

onsale_bugs::deliberate_bugs! {
    /// A retry gets a new idempotency key.
    SentAgainUnderNewKey => "the gateway sends again under a new key",
    /// Calls that were sent on a stream that then broke are reported as unsent.
    SentIsNeverSent => "what a broken link had sent is reported as never sent",
    /// A retry's failure is reported although the first attempt may still be applied.
    DoubtForgotten => "a failed second attempt hides the first",
    /// An order is looked up without proof of leadership.
    OrderUnproved => "an order is read from a leader that is none any more",
    /// A queue position is read without the proof of leadership that the caller requested.
    PlaceUnproved => "a proved place is told without proof",
    /// A pass is denied without proof of leadership.
    ClaimUnproved => "a pass is denied by a leader that is none any more",
    /// Any solution to a challenge is accepted.
    AnswerUnchecked => "any answer meets a challenge",
    /// One node's challenge is not valid on the others.
    ChallengeOfNode => "each node asks for a challenge of its own",
    /// Repeated joins from one device count as new devices.
    DevicesUncounted => "joins with one device are not counted",
    /// Risk scoring ignores a visitor's abandoned holds.
    HoldsUnminded => "abandoned holds are not minded",
    /// Visitors who should be deprioritised as bots queue with everyone else.
    SlowIsWelcome => "who comes like a bot waits with everybody",
}
