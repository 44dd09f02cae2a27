//! Fuzzes the packed calls of a session stream. Each call is either routed to its sale or refused, never both, and a
//! partner's client must be able to decode the refusals.

use std::sync::Arc;

use onsale_actors::codec::command::OPTIONS_LEVEL;
use onsale_actors::codec::record::{self, Records};
use onsale_domain::command::CallerKind;
use onsale_grpc::records::{NoPassKeys, Splitter, count};
use onsale_tools::load::call::{Call, Line};
use onsale_tools::load::packed::{Answers, CallHeader, Writer};

use super::partner_requests::STAMP;
use super::reader::Reader;

/// The input is a two-byte limit on calls, a two-byte length of the first message, and two messages.
pub fn run(data: &[u8]) {
    let mut reader = Reader::new(data);
    let capacity = usize::from(reader.u16() % 64);
    let first_len = usize::from(reader.u16());
    let mut splitter = Splitter::new(STAMP, Arc::new(NoPassKeys));
    let packed = reader.take(first_len);
    check_message(&mut splitter, packed, capacity);
    check_message(&mut splitter, reader.rest(), capacity);
}

fn check_message(splitter: &mut Splitter, packed: &[u8], capacity: usize) {
    let retry_after_ms = 50;
    let accepted = splitter.collect_packed(packed, capacity, retry_after_ms);
    let mut routed = 0;
    for sale in splitter.take_sales() {
        let mut records = Records::new(&sale.records);
        let mut record_count = 0;
        for record in records.by_ref() {
            record_count += 1;
            let (header, _) = record::split(record).expect("a header");
            assert_eq!(header.kind.about().asked_by, CallerKind::Partner);
            assert_eq!(header.partner, STAMP.partner);
            assert_eq!(header.channel, STAMP.channel);
            // Byte 3 holds the record's flags and log level. A partner can only raise the level, with options.
            assert!([0, OPTIONS_LEVEL].contains(&record[3]));
        }
        assert!(records.rest().is_empty());
        assert_eq!(record_count, sale.call_ids.len());
        routed += record_count;
    }
    assert!(routed <= capacity);
    if let Ok(accepted) = accepted {
        assert_eq!(accepted, routed);
    }
    let refused = splitter.take_refused().map_or(0, |(answers, count)| {
        let decoded = Answers::new(&answers).filter(Result::is_ok).count();
        assert_eq!(decoded, count as usize);
        decoded
    });
    assert!(routed + refused <= count(packed), "more results than calls");
}

pub fn corpus() -> Vec<Vec<u8>> {
    let mut writer = Writer::default();
    let id = |byte: u8| [byte; 16];
    let calls = [
        Call::PlaceHold { pass: "of.no.key".into(), hold: id(4), buyer: id(2), ttl_s: 60, lines: vec![Line::best(2)] },
        Call::PlaceHold {
            pass: String::new(),
            hold: id(1),
            buyer: id(2),
            ttl_s: 60,
            lines: vec![Line::best(2), Line::Seats(vec![(0, 1), (0, 2)]), Line::General { section: 1, quantity: 3 }],
        },
        Call::ExtendHold { hold: id(1), ttl_s: 90 },
        Call::ReleaseHold { hold: id(1) },
        Call::ConfirmHold { hold: id(1), order: id(3), payment: "pay".to_owned() },
        Call::CancelOrder { order: id(3) },
    ];
    for (call_id, call) in (0..).zip(&calls) {
        for event in 1..4 {
            let head = CallHeader { call_id, event, key: id(9) };
            writer.call(head, call);
        }
    }
    let packed = writer.take();
    let input = |capacity: u16, first_len: u16| {
        let mut input = capacity.to_le_bytes().to_vec();
        input.extend(first_len.to_le_bytes());
        input.extend_from_slice(&packed);
        input
    };
    vec![input(63, 0), input(63, u16::MAX), input(4, 0)]
}
