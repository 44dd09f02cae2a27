//! Reads the headers of packed answers, and writes the failures that the gateway itself returns. The binary layout is
//! documented at `onsale.channel.v1.SessionResponse`.

use bytes::Bytes;
use onsale_actors::calls::CallIds;
use onsale_actors::codec::answer;
use onsale_proto::channel::v1::{FailureReason, RejectionReason};

const STATUS_REJECTED: u8 = 1;
const STATUS_FAILED: u8 = 2;
const STATUS_UNKNOWN: u8 = 3;
const HEADER_LEN: usize = 24;

/// The outcome of a call, in enough detail to decide whether to retry it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallOutcome {
    Done,
    /// Rejected by the sale.
    Rejected,
    /// Rejected because the idempotency key has expired. An earlier attempt may still have succeeded.
    KeyExpired,
    /// Failed without any effect. Holds a `FailureReason`.
    Failed(u16),
    /// The command may still be applied.
    Unknown,
}

pub const NO_LEADER: u16 = FailureReason::NoLeader as u16;
pub const BUSY: u16 = FailureReason::Busy as u16;

#[derive(Clone, Copy, Debug)]
pub struct PackedAnswer<'a> {
    pub call_id: u32,
    pub ending: CallOutcome,
    pub bytes: &'a [u8],
}

impl PackedAnswer<'_> {
    /// Returns whether a rejected command only waits for a shared promo code.
    pub(crate) fn is_pending(&self) -> bool {
        let reason = (RejectionReason::CodeUnconfirmed as u16).to_le_bytes();
        self.bytes.get(HEADER_LEN..HEADER_LEN + 2) == Some(&reason[..])
            && answer::decode(self.bytes)
                .any(|(_, it, _)| matches!(it, answer::Answer::Rejected { rejection, .. } if rejection.is_pending()))
    }
}

/// Iterates over packed answers, stopping at the first truncated one.
pub fn iter_packed(packed: &[u8]) -> impl Iterator<Item = PackedAnswer<'_>> {
    let mut rest = packed;
    std::iter::from_fn(move || {
        let len = usize::from(u16::from_le_bytes(*rest.first_chunk()?));
        let (bytes, after) = rest.split_at_checked(len)?;
        rest = after;
        let header = bytes.first_chunk::<HEADER_LEN>()?;
        let reason = || Some(u16::from_le_bytes(*bytes[HEADER_LEN..].first_chunk()?));
        let ending = match header[2] {
            STATUS_REJECTED if reason()? == RejectionReason::KeyExpired as u16 => CallOutcome::KeyExpired,
            STATUS_REJECTED => CallOutcome::Rejected,
            STATUS_FAILED => CallOutcome::Failed(reason()?),
            STATUS_UNKNOWN => CallOutcome::Unknown,
            _ => CallOutcome::Done,
        };
        Some(PackedAnswer { call_id: u32::from_le_bytes([header[4], header[5], header[6], header[7]]), ending, bytes })
    })
}

/// Packs the same failure for every call. Also returns the number of answers.
pub(crate) fn pack_failures(call_ids: &CallIds, reason: FailureReason, retry_after_ms: u32) -> (Bytes, u32) {
    let mut packed = Vec::with_capacity(call_ids.len() * (HEADER_LEN + 6));
    for call_id in call_ids.iter() {
        answer::put_failed(call_id, reason, retry_after_ms, &mut packed);
    }
    (packed.into(), call_ids.len() as u32)
}

/// Packs an "outcome unknown" answer for every call. Also returns the number of answers.
pub(crate) fn pack_unknown(call_ids: &CallIds) -> (Bytes, u32) {
    let mut packed = Vec::with_capacity(call_ids.len() * HEADER_LEN);
    for call_id in call_ids.iter() {
        answer::put_unknown(call_id, &mut packed);
    }
    (packed.into(), call_ids.len() as u32)
}

#[cfg(test)]
mod tests {
    use onsale_actors::codec::answer::{Answer, DecidedAt};
    use onsale_core::outcome::Done;
    use onsale_core::rejection::Rejection;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn parsed_headers_match_the_codec() {
        let at = DecidedAt::default();
        let rejected = |rejection| Answer::Rejected { at, rejection };
        let failed = |reason| Answer::Failed { reason, retry_after_ms: 9 };
        let done = Answer::Done { log_index: 1, done: Done::default() };
        let cases = [
            (done, CallOutcome::Done),
            (rejected(Rejection::UnknownHold), CallOutcome::Rejected),
            (rejected(Rejection::KeyExpired), CallOutcome::KeyExpired),
            (failed(FailureReason::NoLeader), CallOutcome::Failed(NO_LEADER)),
            (failed(FailureReason::Busy), CallOutcome::Failed(BUSY)),
            (Answer::Unknown, CallOutcome::Unknown),
        ];
        let mut packed = Vec::new();
        for (call_id, (answer, _)) in cases.iter().enumerate() {
            answer::encode(call_id as u32, answer, &mut packed);
        }
        let parsed: Vec<_> = iter_packed(&packed).map(|head| (head.call_id, head.ending)).collect();
        let expected: Vec<_> = (0..).zip(cases.iter().map(|(_, ending)| *ending)).collect();
        assert_eq!(parsed, expected);
        let parsed_bytes: usize = iter_packed(&packed).map(|it| it.bytes.len()).sum();
        assert_eq!(parsed_bytes, packed.len());
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            iter_packed(&bytes).for_each(drop);
        }
    }
}
