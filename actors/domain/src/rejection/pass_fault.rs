//! The faults for which a pass or a token of a waiting room is refused.

/// Numbers stand in answers and in partners' programs for ever.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PassFault {
    /// Refused before log level 2, or for something that only a later version knows.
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
    /// Seats that come back must find what they were taken on.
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

    /// The same as in `onsale.channel.v1.PassFault`.
    pub const fn number(self) -> u64 {
        self as u64
    }

    pub fn from_number(number: u64) -> PassFault {
        let mut all = PassFault::ALL.into_iter();
        all.find(|fault| fault.number() == number)
            .unwrap_or_default()
    }

    /// Tells a person what is wrong.
    pub const fn sentence(self) -> &'static str {
        match self {
            PassFault::Unsaid => "no reason was given",
            PassFault::Missing => "a token is required",
            PassFault::Unreadable => "it is not a three-part JSON Web Token signed with EdDSA",
            PassFault::ClaimMissing => {
                "the claim evt, sub or exp is missing, or a claim has the wrong type"
            }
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
