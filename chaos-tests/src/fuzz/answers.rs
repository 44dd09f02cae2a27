//! Fuzzes *packed answers*, the compact binary responses to commands. Three decoders must agree: the codec, the
//! gateway's header scan and a partner's client.

use onsale_actors::codec::answer::{self, Answer, DecidedAt};
use onsale_core::ids::Revision;
use onsale_core::outcome::{Done, SeatRun, SeatRuns};
use onsale_core::rejection::{Packed, Rejection};
use onsale_engine::answers::iter_packed;
use onsale_proto::channel::v1::FailureReason;
use onsale_tools::load::packed::{Answers, Outcome};

/// The input is a sequence of packed answers.
pub fn run(data: &[u8]) {
    let decoded: Vec<(u32, Answer)> = answer::decode(data).map(|(call_id, answer, _)| (call_id, answer)).collect();
    let mut encoded = Vec::new();
    for (call_id, answer) in &decoded {
        answer::encode(*call_id, answer, &mut encoded);
    }
    let reread: Vec<(u32, Answer)> = answer::decode(&encoded).map(|(call_id, answer, _)| (call_id, answer)).collect();
    assert_eq!(reread, decoded);
    // The gateway reads only the headers, so it may continue past an answer that the codec rejects.
    let scanned: Vec<u32> = iter_packed(data).map(|head| head.call_id).collect();
    let call_ids: Vec<u32> = decoded.iter().map(|(call_id, _)| *call_id).collect();
    assert!(scanned.starts_with(&call_ids), "{scanned:?} but {call_ids:?}");
    // The client does not validate reason codes, so it may continue too.
    let client_answers = Answers::new(data).map_while(Result::ok);
    for (packed, (call_id, answer)) in client_answers.zip(&decoded) {
        assert_eq!(packed.call_id, *call_id);
        match (packed.outcome, answer) {
            (Outcome::Done { deadline_ms, runs }, Answer::Done { log_index, done }) => {
                assert_eq!(packed.log_index, *log_index);
                assert_eq!(packed.revision, done.revision.0);
                assert_eq!(deadline_ms, done.deadline_ms);
                assert_eq!(runs.iter().count(), done.seats.as_slice().len());
            }
            (Outcome::Rejected(_), Answer::Rejected { at, .. }) => {
                assert_eq!(packed.revision, at.revision.0);
            }
            (Outcome::Failed { retry_after_ms, .. }, Answer::Failed { retry_after_ms: expected, .. }) => {
                assert_eq!(retry_after_ms, *expected)
            }
            (Outcome::Unknown, Answer::Unknown) => {}
            (outcome, answer) => panic!("{answer:?} was decoded as {outcome:?}"),
        }
    }
}

pub fn corpus() -> Vec<Vec<u8>> {
    let run = |first| SeatRun { section: 1, count: 2, first };
    let done = |runs: &[SeatRun]| Answer::Done {
        log_index: 5,
        done: Done { revision: Revision(4), deadline_ms: 3, seats: SeatRuns::from_slice(runs) },
    };
    let mut answers = vec![
        done(&[]),
        done(&[run(0)]),
        done(&[run(0), run(7)]),
        Answer::Failed { reason: FailureReason::Busy, retry_after_ms: 50 },
        Answer::Unknown,
    ];
    let at = DecidedAt { revision: Revision(4), log_index: 5 };
    answers.extend(Rejection::NUMBERS.iter().filter_map(|reason| {
        let packed = Packed { reason: *reason, ..Packed::default() };
        Rejection::unpack(packed).map(|rejection| Answer::Rejected { at, rejection })
    }));
    let mut inputs = Vec::new();
    for (call_id, answer) in (0..).zip(&answers) {
        let mut bytes = Vec::new();
        answer::encode(call_id, answer, &mut bytes);
        inputs.push(bytes);
    }
    inputs.push(inputs.concat());
    inputs
}
