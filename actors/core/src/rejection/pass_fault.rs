//! The reasons for which a waiting-room pass or token is rejected.

/// The order of the variants must never change: responses and partners' programs depend on their numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PassFault {
    /// Unspecified: the rejection predates log level 2, or only a later version knows the reason.
    #[default]
    Unsaid,
    Missing,
    Unreadable,
    ClaimMissing,
    UnknownKey,
    NoKeyTrusted,
    BadSignature,
    AnotherEvent,
    AnotherVisitor,
    AnotherPartner,
    AnotherChannel,
    NotYet,
    Ended,
    LivesTooLong,
    /// A visitor can use only one pass, so that released seats are credited to the pass that they were held with.
    AnotherPassUsed,
}

impl PassFault {
    pub const ALL: [PassFault; 15] = [
        PassFault::Unsaid,
        PassFault::Missing,
        PassFault::Unreadable,
        PassFault::ClaimMissing,
        PassFault::UnknownKey,
        PassFault::NoKeyTrusted,
        PassFault::BadSignature,
        PassFault::AnotherEvent,
        PassFault::AnotherVisitor,
        PassFault::AnotherPartner,
        PassFault::AnotherChannel,
        PassFault::NotYet,
        PassFault::Ended,
        PassFault::LivesTooLong,
        PassFault::AnotherPassUsed,
    ];

    /// Returns the variant's number in `onsale.channel.v1.PassFault`.
    pub const fn number(self) -> u64 {
        self as u64
    }

    pub fn from_number(number: u64) -> PassFault {
        let mut all = PassFault::ALL.into_iter();
        all.find(|fault| fault.number() == number).unwrap_or_default()
    }

    /// Returns a human-readable explanation.
    pub const fn description(self) -> &'static str {
        match self {
            PassFault::Unsaid => "no reason was given",
            PassFault::Missing => "a token is required",
            PassFault::Unreadable => "it is not a three-part JSON Web Token signed with EdDSA",
            PassFault::ClaimMissing => "the claim evt, sub or exp is missing, or a claim has the wrong type",
            PassFault::UnknownKey => "it was signed with an unknown key",
            PassFault::NoKeyTrusted => "the partner has no trusted key for signing tokens",
            PassFault::BadSignature => "its signature is not valid",
            PassFault::AnotherEvent => "it is for another event",
            PassFault::AnotherVisitor => "it belongs to another visitor",
            PassFault::AnotherPartner => "it belongs to another partner",
            PassFault::AnotherChannel => "it was issued for another channel",
            PassFault::NotYet => "it is not valid yet",
            PassFault::Ended => "it has expired",
            PassFault::LivesTooLong => "its lifetime exceeds the maximum for a token",
            PassFault::AnotherPassUsed => "the visitor has used another pass for this event",
        }
    }
}
