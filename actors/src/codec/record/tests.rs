//! Round-trip and golden tests of command records.
//!
//! A record's *level* is the version of the log format that it needs, and is stored with its flags in byte 3. Its
//! *principal* names the person who issued it, for the audit log.

use std::sync::Arc;

use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, OrderId, SeatRef, VisitorId};
use onsale_core::orders::{ChargeName, Money, PriceList};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{
    Audience, Fee, FeePer, Kind, Limits, List, PurchaseOptions, Rule, ShortString, Terms, TicketChoice,
};
use onsale_core::rules::SaleRules;
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan, Token};
use onsale_domain::command::Command;
use onsale_domain::holds::room::SetRoom;
use proptest::prelude::*;

use super::*;

fn request(command: Command<'_>) -> Request<'_> {
    Request {
        partner: PartnerId(7),
        channel: ChannelId(3),
        key: IdempotencyKey(0x0192_0000_0000_7000_8000_0000_0000_0001),
        hash: 0,
        command,
    }
}

fn encoded(request: &Request<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode(request, &mut bytes).expect("encodes");
    bytes
}

fn round_trip(command: Command<'_>) {
    let request = request(command);
    let mut bytes = encoded(&request);
    encode(&request, &mut bytes).expect("encodes");
    let mut records = Records::new(&bytes);
    for record in records.by_ref() {
        let mut scratch = Scratch::default();
        let decoded = decode(record, &mut scratch).expect("decodes");
        assert_eq!(Request { hash: 0, ..decoded }, request);
        if let Command::PlaceHold(hold) = &request.command
            && let [HoldLine::Seats { count: 1.. }, ..] = hold.lines
        {
            assert_eq!(chosen_seat(record), hold.seats.first().copied());
        }
    }
    assert!(records.rest().is_empty());
}

#[test]
fn default_ttl_changes_the_hold_but_not_its_hash() {
    let token = Token { ends_ms: 9, tickets: 2 };
    for (token, requested_ms) in [(None, 0), (Some(token), 0), (None, 60_000)] {
        let hold = PlaceHold {
            hold: HoldId(1),
            buyer: BuyerId(2),
            ttl_ms: requested_ms,
            lines: &[],
            seats: &[],
            sections: &[],
            token,
            options: None,
        };
        let plain = encoded(&request(Command::PlaceHold(hold)));
        let (header, body) = split(&plain).unwrap();
        let terms = hold_terms(header.kind, body);
        assert_eq!(terms, Some((BuyerId(2), requested_ms / 1_000)));
        let mut defaulted = plain.clone();
        set_default_ttl(&mut defaulted, 120);
        let (ttl_ms, level) = if requested_ms == 0 { (120_000, 2) } else { (requested_ms, 1) };
        let (mut left, mut right) = (Scratch::default(), Scratch::default());
        let expected = Request {
            command: Command::PlaceHold(PlaceHold { ttl_ms, ..hold }),
            ..decode(&plain, &mut left).expect("decodes")
        };
        assert_eq!(decode(&defaulted, &mut right), Ok(expected));
        assert_eq!(split(&defaulted).unwrap().0.level(), level);
    }
}

#[test]
fn principal_leaves_the_request_unchanged_and_needs_a_valid_length() {
    let plain = encoded(&request(Command::CancelOrder { order: OrderId(2) }));
    let mut record = with_principal(&plain, b"anna").expect("has room");
    // The length (two bytes), the command's kind, and the principal flag.
    assert_eq!(record[..4], [48, 0, 5, 128]);
    assert_eq!(&record[42..], b"anna\x04\0");
    assert_eq!(principal(&plain), b"");
    assert_eq!(principal(&record), b"anna");
    assert_eq!(split(&record).unwrap().0.level(), 2);
    let (mut left, mut right) = (Scratch::default(), Scratch::default());
    assert_eq!(decode(&record, &mut left), decode(&plain, &mut right));
    assert_eq!(with_principal(&record, b"bo"), None);
    assert_eq!(with_principal(&plain, &vec![0; 65_500]), None);
    // Claim a principal that is longer than the bytes after the header.
    record[46] = 21;
    assert_eq!(decode(&record, &mut left), Err(Malformed));
}

#[test]
fn every_command_round_trips() {
    let seats = [(1, 2), (3, 4)].map(|(section, seat)| SeatRef { section, seat });
    let lines = [
        HoldLine::Seats { count: 2 },
        HoldLine::BestAvailable {
            quantity: 4,
            category: CategoryChoice::AtMost(2),
            section_count: 2,
            accessible: false,
            split: true,
        },
        HoldLine::BestAvailable {
            quantity: 1,
            category: CategoryChoice::Any,
            section_count: 0,
            accessible: true,
            split: false,
        },
        HoldLine::General { section: 9, quantity: 5 },
    ];
    let place_hold = PlaceHold {
        token: None,
        options: None,
        hold: HoldId(1),
        buyer: BuyerId(2),
        ttl_ms: 60_000,
        lines: &lines,
        seats: &seats,
        sections: &[5, 6],
    };
    round_trip(Command::PlaceHold(place_hold));
    // Holds with purchase options, and with a waiting-room token.
    let word = |text| ShortString::new(text).expect("short");
    let choice = |kind, count| TicketChoice { kind: word(kind), count };
    let all_options = PurchaseOptions {
        trip: ShortString::new("Kiel").zip(ShortString::new("Basel")),
        tickets: vec![choice("Kind unter 14", 2), choice("", 1_000)],
        amounts: Vec::new(),
        codes: vec![word("FRIENDS")],
        member: word("gold"),
        total_max: Some(-1),
    };
    for options in [PurchaseOptions::default(), all_options] {
        round_trip(Command::PlaceHold(PlaceHold { options: Some(&options), ..place_hold }));
    }
    let token = Token { ends_ms: 1_700_000_000_000, tickets: 4 };
    let with_token = Command::PlaceHold(PlaceHold { token: Some(token), ..place_hold });
    round_trip(with_token.clone());
    // The gateway inserts the token into a hold that is already encoded.
    let (mut actual, mut expected) = (vec![9], vec![9]);
    encode(&request(Command::PlaceHold(place_hold)), &mut actual).expect("encodes");
    put_token(&mut actual, 1, token);
    encode(&request(with_token), &mut expected).expect("encodes");
    assert_eq!(actual, expected);
    // The rest of a purchase, and its payment.
    round_trip(Command::ExtendHold { hold: HoldId(1), ttl_ms: 5000 });
    round_trip(Command::ReleaseHold { hold: HoldId(u128::MAX) });
    for len in [1, 38, 39, 40, 41, 255] {
        let payment = PaymentReference::new(&vec![b'p'; len]).expect("short");
        round_trip(Command::ConfirmHold { hold: HoldId(1), order: OrderId(2), payment });
    }
    round_trip(Command::CancelOrder { order: OrderId(2) });
    round_trip(Command::ReissueTicket { order: OrderId(2), place: 3 });
    round_trip(Command::SetTicketSecret { secret: [9; 32] });
    let (order, reference) = (OrderId(2), PaymentReference::new(b"ch_1").expect("short"));
    round_trip(Command::StartPayment { hold: HoldId(1), order, provider: word("sandbox") });
    round_trip(Command::RecordCharge {
        order,
        charge: Box::new(ChargeName { provider: word("sandbox"), reference: reference.clone() }),
        money: Money::new("EUR", -1),
        is_open: true,
    });
    round_trip(Command::RecordRefund {
        order,
        charge: Box::new(ChargeName { provider: word("other"), reference: reference.clone() }),
        number: 7,
        is_done: true,
    });
    round_trip(Command::ClosePayment { order, provider: word("sandbox") });
    round_trip(Command::RefundCharge { order, reference });
    // Sale administration and the waiting room.
    round_trip(Command::BlockSeats { seats: &seats });
    round_trip(Command::UnblockSeats { seats: &[] });
    round_trip(Command::SetRules(Box::new(SaleRules { buyer_limit: 4, ..SaleRules::default() })));
    let lane = |channel, class| LaneRules { channel, class, weight: 7 };
    round_trip(Command::OpenRoom(Box::new(Plan {
        lobby_at_ms: 1_000,
        open_at_ms: 2_000,
        seed: Seed([9; 32]),
        waits_for_beacon: true,
        pass_ttl_ms: 600_000,
        pass_tickets: 4,
        ceilings: AdmissionLimits::default(),
        lanes: vec![lane(Some(ChannelId(3)), Some(1)), lane(None, None)],
    })));
    round_trip(Command::MoveRoom { lobby_at_ms: 5, open_at_ms: u64::MAX });
    round_trip(Command::SetRoom(SetRoom {
        is_paused: true,
        is_closed: false,
        ceilings: AdmissionLimits::default(),
        weights: &[1, 2, 500],
    }));
    round_trip(Command::SetRoom(SetRoom {
        is_paused: false,
        is_closed: true,
        ceilings: AdmissionLimits { per_minute: Some(0), max_active: Some(9), hold_ms: 1 },
        weights: &[],
    }));
    round_trip(Command::SetBeacon { beacon: [3; 32] });
    let visitor = VisitorId(77);
    for partner in [None, Some(PartnerId(0)), Some(PartnerId(7))] {
        round_trip(Command::RemoveVisitor { visitor, partner, reason: 3 });
    }
    for party in [1, 2, 255] {
        round_trip(Command::JoinRoom { visitor, class: 2, party });
    }
    round_trip(Command::LeaveRoom { visitor });
    let seats = [SeatRef::default()];
    round_trip(Command::BlockSeatsFor { purpose: "Kamerabühne", seats: &seats });
    round_trip(Command::UnblockPurpose { purpose: "p" });
    for note in ["", "Doors at 18:30.\nNo re-entry."] {
        round_trip(Command::SetNote { note });
    }
    round_trip(Command::SetPrices(Arc::new(PriceList {
        list: every_kind_of_rule(),
        source: "currency = \"EUR\"".into(),
    })));
    round_trip(Command::ReleaseVisitors { up_to: 1 << 40 });
    for command in [
        Command::OpenSale,
        Command::PauseSale,
        Command::ResumeSale,
        Command::CloseSale,
        Command::ReopenSale,
        Command::ExpireHolds,
    ] {
        round_trip(command);
    }
}

fn every_kind_of_rule() -> List {
    let kinds = [
        Kind::Percent { off_ppm: 125_000 },
        Kind::Amount { off: 1_000 },
        Kind::Cheapest { group: 3, take: 1, off_ppm: 1_000_000 },
        Kind::First { until_sold: 500, price: 3_000 },
        Kind::Bundle { of: vec![(0, 2)], price: 5_000 },
        Kind::Set { price: 0 },
    ];
    let buyers = Audience {
        uses_per_code: Some(2),
        channels: vec![7],
        members: vec!["gold".into()],
        codes: vec!["A".into(), "B".into()],
    };
    let limits = |at: usize| Limits {
        id: format!("rule {at}"),
        audience: buyers.clone(),
        budget: (at == 1).then_some(100_000),
        uses: (at == 2).then_some(5),
        uses_per_buyer: (at == 4).then_some(2),
        reopens: at != 3,
    };
    let rule = |kind| Rule {
        kind,
        types: vec![0],
        sections: vec![0, 7],
        misses_slot: true,
        add_on_slots: None,
        from_ms: 1,
        until_ms: 2,
        min_count: 3,
        min_total: 4,
        best_of: Some(0),
        gives_rest: true,
        tickets_per_use: None,
    };
    let mut list = List::plain(&[6_000, 4_000]);
    list.prices[1][0] = None;
    list.types[0].names = vec![("de".into(), "Erwachsene".into())];
    list.fees = vec![Fee {
        name: "Booking".into(),
        amount: 200,
        per: FeePer::Order,
        tax_ppm: 190_000,
        channels: vec![1, 2],
        share_ppm: 50_000,
        types: vec![0],
        on_free_tickets: true,
        by_post: true,
    }];
    list.limits = (0..kinds.len()).map(limits).collect();
    list.terms = Terms::new(5, 100, kinds.map(rule).into()).expect("valid");
    list
}

/// Replicas of the first release cannot read the newer fields, so accepting them at level 1 would cause divergence.
#[test]
fn level_1_record_cannot_carry_newer_fields() {
    let long = Command::ConfirmHold {
        hold: HoldId(1),
        order: OrderId(2),
        payment: PaymentReference::new(&[b'p'; 41]).expect("short"),
    };
    let options = PurchaseOptions::default();
    let with_options = Command::PlaceHold(PlaceHold {
        hold: HoldId(1),
        buyer: BuyerId(2),
        ttl_ms: 0,
        lines: &[HoldLine::General { section: 0, quantity: 1 }],
        seats: &[],
        sections: &[],
        token: None,
        options: Some(&options),
    });
    for command in [long, with_options] {
        let mut bytes = encoded(&request(command));
        let (header, _) = split(&bytes).unwrap();
        assert_eq!(header.level(), 2);
        bytes[3] = 0;
        assert!(decode(&bytes, &mut Scratch::default()).is_err());
    }
}

/// Old logs must stay readable, so the meaning of these bytes must never change.
#[test]
fn golden_confirm_hold() {
    let payment = PaymentReference::new(b"p").expect("short");
    let request = Request {
        partner: PartnerId(0x0102_0304),
        channel: ChannelId(0x0506),
        key: IdempotencyKey(0x0011_2233_4455_6677_8899_aabb_ccdd_eeff),
        hash: 0,
        command: Command::ConfirmHold { hold: HoldId(1), order: OrderId(2), payment },
    };
    let bytes = encoded(&request);
    let golden = "3c000400040302010605\
                  00112233445566778899aabbccddeeff\
                  00000000000000000000000000000001\
                  00000000000000000000000000000002\
                  0170";
    let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hex, golden);
}

proptest! {
    #[test]
    fn any_bytes_are_read_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
        for record in Records::new(&bytes) {
            let mut scratch = Scratch::default();
            let _ = decode(record, &mut scratch);
        }
    }

    #[test]
    fn any_body_is_read_without_panic(level in 0..4_u8, kind in proptest::sample::select(CommandKind::ALL), body in proptest::collection::vec(any::<u8>(), 0..200)) {
        let mut scratch = Scratch::default();
        let _ = decode_body(kind, level, &body, &mut scratch);
    }
}

#[test]
fn hash_of_a_referenced_hold_omits_only_its_attempt() {
    const KEY: u128 = 7 << 76;
    let hashes = |id, default_ttl_s| {
        let (hold, buyer) = (HoldId(id), BuyerId(1));
        let lines = [HoldLine::General { section: 1, quantity: 1 }];
        let commands = [
            Command::PlaceHold(PlaceHold {
                token: None,
                options: None,
                hold,
                buyer,
                ttl_ms: 0,
                lines: &lines,
                seats: &[],
                sections: &[],
            }),
            Command::from(Service::HoldRenewal { hold, buyer, code: 6, cart: Box::default() }),
            Command::from(Service::HoldAddOns {
                order: OrderId(4),
                hold,
                buyer,
                lines: lines.to_vec(),
                options: Box::default(),
            }),
        ];
        commands.map(|command| {
            let request =
                Request { partner: PartnerId(1), channel: ChannelId(1), key: IdempotencyKey(KEY), hash: 0, command };
            let mut record = Vec::new();
            encode(&request, &mut record).expect("valid");
            let mut record = with_reference(&record, "ORD-1").expect("short");
            set_default_ttl(&mut record, default_ttl_s);
            decode(&record, &mut Scratch::default()).expect("valid").hash
        })
    };
    assert_eq!(hashes(KEY + 1, 60), hashes(KEY + (1 << 47), 90));
    for (one, other) in hashes(1, 60).into_iter().zip(hashes(2, 60)) {
        assert_ne!(one, other);
    }
}
