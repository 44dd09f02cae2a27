//! Tests that valid packed calls become the right records, regardless of what else is in the message.
//!
//! `collect_packed(bytes, 100, 50)` accepts up to 100 calls, and refuses the rest with a retry delay of 50 ms.

use onsale_actors::codec::answer::{self, Answer};
use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::command::place_hold::BODY_LENS;
use onsale_actors::codec::record::Records;
use onsale_auth::pass::NoPassKeys;
use onsale_core::ids::{ChannelId, HoldId, IdempotencyKey, PartnerId};
use onsale_domain::command::Command;
use proptest::prelude::*;

use super::*;

const STAMP: CallerIdentity = CallerIdentity { partner: PartnerId(7), channel: ChannelId(3) };

/// Packs a call: length, kind, a reserved byte, call ID, event ID, idempotency key and body.
fn call(kind: CommandKind, call_id: u32, sale: u64, body: &[u8]) -> Vec<u8> {
    let mut call = Vec::new();
    call.extend(((CALL_HEADER_LEN + body.len()) as u16).to_le_bytes());
    call.extend([kind as u8, 0]);
    call.extend(call_id.to_le_bytes());
    call.extend(sale.to_le_bytes());
    call.extend([call_id as u8; 16]);
    call.extend(body);
    call
}

/// Packs a valid `ReleaseHold`, which is 48 bytes long.
fn release(call_id: u32, sale: u64) -> Vec<u8> {
    call(CommandKind::ReleaseHold, call_id, sale, &[9; 16])
}

fn refusals(splitter: &mut Splitter) -> Vec<(u32, FailureReason)> {
    let Some((packed, count)) = splitter.take_refused() else {
        return vec![];
    };
    let refusals: Vec<_> = answer::decode(&packed)
        .map(|(call_id, answer, _)| match answer {
            Answer::Failed { reason, .. } => (call_id, reason),
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(refusals.len(), count as usize);
    refusals
}

#[test]
fn calls_are_grouped_by_sale_in_order() {
    let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
    for round in 0..3 {
        let sales = 1 + round * LINEAR_MAX as u64;
        let packed: Vec<u8> = (0..60).flat_map(|call_id| release(call_id, u64::from(call_id) % sales)).collect();
        assert_eq!(splitter.collect_packed(&packed, 100, 50), Ok(60));
        assert_eq!(refusals(&mut splitter), []);
        let mut count = 0;
        for SaleBatch { sale, records, call_ids } in splitter.take_sales() {
            assert!(call_ids.iter().is_sorted());
            let mut scratch = Scratch::default();
            let mut all = Records::new(&records);
            for call_id in call_ids.iter() {
                assert_eq!(u64::from(call_id) % sales, sale.0);
                let request = record::decode(all.next().unwrap(), &mut scratch).expect("a record");
                assert_eq!((request.partner, request.channel), (STAMP.partner, STAMP.channel));
                let key = u128::from_be_bytes([call_id as u8; 16]);
                assert_eq!(request.key, IdempotencyKey(key));
                let hold = HoldId(u128::from_be_bytes([9; 16]));
                assert_eq!(request.command, Command::ReleaseHold { hold });
                count += 1;
            }
            assert!(all.next().is_none() && all.rest().is_empty());
        }
        assert_eq!(count, 60);
    }
}

#[test]
fn scattered_messages_merge_except_a_truncated_one() {
    let message = |sales: u32| -> Vec<u8> { (0..sales).flat_map(|sale| release(sale, sale.into())).collect() };
    let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
    for sales in [20, 20, 30] {
        splitter.collect_packed(&message(sales), 100, 50).unwrap();
        assert!(splitter.is_scattered());
    }
    // Drop the third message, which leaves two calls for each of 20 sales.
    splitter.truncate(40);
    let counts = |it: &SaleBatch| (it.call_ids.len(), Records::new(&it.records).count());
    let accepted: Vec<_> = splitter.take_sales().iter().map(counts).collect();
    assert_eq!(accepted, [(2, 2); 20]);
    for message in [message(1).repeat(100), message(20)] {
        splitter.collect_packed(&message, 100, 50).unwrap();
        assert!(!splitter.is_scattered(), "one sale has a batch already");
    }
}

#[test]
fn malformed_call_is_refused_without_affecting_others() {
    let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
    let mut reserved = release(3, 1);
    reserved[3] = 1;
    let mut unknown = release(8, 1);
    unknown[2] = 0;
    // Calls 2 to 8 have a forbidden or unknown kind, a nonzero reserved byte, or an invalid body.
    let packed = [
        release(1, 1),
        call(CommandKind::OpenSale, 2, 1, &[]),
        reserved,
        call(CommandKind::ReleaseHold, 4, 1, &[9; 15]),
        call(CommandKind::PlaceHold, 5, 1, &[9; 36]),
        call(CommandKind::ConfirmHold, 6, 1, &[0; 33]),
        call(CommandKind::ExpireHolds, 7, 1, &[]),
        unknown,
        release(9, 1),
    ]
    .concat();
    assert_eq!(splitter.collect_packed(&packed, 100, 50), Ok(2));
    let expected: Vec<_> = (2..=8).map(|id| (id, FailureReason::BadRequest)).collect();
    assert_eq!(refusals(&mut splitter), expected);
    let sales = splitter.take_sales();
    assert_eq!(sales.len(), 1);
    assert!(sales[0].call_ids.iter().eq([1, 9]));
}

#[test]
fn oversized_hold_is_refused_before_it_is_queued() {
    let pass = |len: u16, body: Vec<u8>| [&len.to_le_bytes()[..], &body].concat();
    for (body, is_refused) in [
        (vec![0; *BODY_LENS.end()], false),
        (vec![0; *BODY_LENS.end() + 1], true),
        (vec![0; 65_000], true),
        (vec![0; *BODY_LENS.start() - 1], true),
    ] {
        let len = body.len();
        for (kind, body) in [(CommandKind::PlaceHold, body.clone()), (CommandKind::PlaceHoldWithPass, pass(0, body))] {
            let hold = call(kind, 1, 1, &body);
            assert_eq!(valid_kind(&hold).is_none(), is_refused, "{kind:?} {len}");
        }
    }
    let longer_than_the_call = call(CommandKind::PlaceHoldWithPass, 1, 1, &pass(60, vec![0; 50]));
    assert_eq!(valid_kind(&longer_than_the_call), None);
}

#[test]
fn undecodable_call_never_reaches_a_sale() {
    let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
    // The hold has one line, of an unknown kind.
    let mut body = vec![9; *BODY_LENS.start()];
    body[36] = 1;
    let packed = [call(CommandKind::PlaceHold, 1, 1, &body), release(2, 1)].concat();
    assert_eq!(splitter.collect_packed(&packed, 100, 50), Ok(1));
    assert_eq!(refusals(&mut splitter), [(1, FailureReason::BadRequest)]);
    assert!(splitter.take_sales()[0].call_ids.iter().eq([2]));
}

#[test]
fn invalid_length_is_refused_and_ends_the_message() {
    for length in [0_u16, 31, 49, u16::MAX] {
        let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
        let mut packed = [release(1, 1), release(2, 1)].concat();
        // Overwrite the length of the second call.
        packed[48..50].copy_from_slice(&length.to_le_bytes());
        assert_eq!(splitter.collect_packed(&packed, 100, 50), Ok(1));
        assert_eq!(refusals(&mut splitter), [(2, FailureReason::BadRequest)]);
    }
    let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
    assert_eq!(splitter.collect_packed(&release(1, 1)[..7], 100, 50), Err(TruncatedCall));
}

#[test]
fn join_that_would_need_a_captcha_gets_the_slow_class() {
    let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
    splitter.slow_joins(|sale| sale == SaleId(2));
    let packed = [1, 2].map(|sale| call(CommandKind::JoinRoom, 1, sale, &[1; 17])).concat();
    assert_eq!(splitter.collect_packed(&packed, 100, 50), Ok(2));
    let sales = splitter.take_sales();
    let classes = sales.iter().map(|it| match record::decode(&it.records, &mut Scratch::default()).unwrap().command {
        Command::JoinRoom { class, .. } => class,
        other => panic!("{other:?}"),
    });
    assert!(classes.eq([1, SLOW_CLASS]));
}

#[test]
fn calls_beyond_capacity_are_busy() {
    let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
    let packed: Vec<u8> = (0..5).flat_map(|call_id| release(call_id, 1)).collect();
    assert_eq!(splitter.collect_packed(&packed, 3, 50), Ok(3));
    assert_eq!(refusals(&mut splitter), [(3, FailureReason::Busy), (4, FailureReason::Busy)]);
}

proptest! {
    #[test]
    fn any_bytes_are_split_without_panic(
        bytes in proptest::collection::vec(any::<u8>(), 0..400),
        capacity in 0..8_usize,
    ) {
        let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
        let accepted = splitter.collect_packed(&bytes, capacity, 50).unwrap_or(0);
        prop_assert!(accepted <= capacity);
        let is_intact = splitter.take_sales().iter().all(|split| {
            Records::new(&split.records).count() == split.call_ids.len()
        });
        prop_assert!(is_intact);
    }

    /// Corrupts one byte of valid calls. Every resulting record is intact, and every call is either accepted or
    /// refused, unless the byte was part of a length.
    #[test]
    fn a_changed_byte_never_breaks_a_record(at in 0..(48 * 4_usize), to in any::<u8>()) {
        let mut packed: Vec<u8> = (0..4).flat_map(|call_id| release(call_id, 1)).collect();
        packed[at] = to;
        let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
        let Ok(accepted) = splitter.collect_packed(&packed, 100, 50) else { return Ok(()) };
        let records: usize = splitter
            .take_sales()
            .iter()
            .map(|split| {
                assert_eq!(Records::new(&split.records).count(), split.call_ids.len());
                split.call_ids.len()
            })
            .sum();
        prop_assert_eq!(records, accepted);
        let refusals = splitter.take_refused().map_or(0, |(_, count)| count as usize);
        prop_assert!(at % 48 < 2 || accepted + refusals == 4);
    }
}
