//! Tests of changes to the cluster map, and of its snapshot format.

use onsale_log::v1 as pb;
use onsale_log::v1::map_change::Change;
use prost::Message as _;

use super::*;

fn node(id: NodeId, state: pb::NodeState) -> Change {
    Change::PutNode(pb::PutNode {
        node_id: id,
        peer_address: format!("peer-{id}"),
        partner_address: format!("partner-{id}"),
        http_address: format!("http-{id}"),
        state: state as i32,
    })
}

fn group(group_id: GroupId, replicas: &[NodeId], expected_epoch: u64) -> Change {
    Change::PutGroup(pb::PutGroup { group_id, replicas: replicas.to_vec(), expected_epoch })
}

fn reserve(sale_id: u64, group_id: GroupId) -> Change {
    Change::ReserveSale(pb::ReserveSale {
        sale_id,
        group_id,
        name: "Night of the Proms".into(),
        venue: "Arena".into(),
        organiser: "Acme".into(),
        starts_at_ms: 1_800_000_000_000,
        test_mode: false,
        details: None,
    })
}

fn remove_sale(sale_id: u64) -> Change {
    Change::RemoveSale(pb::RemoveSale { sale_id, moves: 0 })
}

fn sale_state(sale_id: u64, state: pb::SaleState) -> Change {
    Change::SetSaleState(pb::SetSaleState { sale_id, state: state as i32 })
}

fn partner(partner_id: u32, channel: u32) -> Change {
    Change::PutPartner(pb::PutPartner { partner_id, name: "Web shop".into(), channel })
}

fn key(key_id: &str, partner_id: u32, hash: &'static [u8]) -> Change {
    Change::PutKey(pb::PutKey {
        key_id: key_id.into(),
        partner_id,
        salt: b"salt".as_slice().into(),
        hash: hash.into(),
        operator: false,
        access: None,
    })
}

fn revoke(key_id: &str) -> Change {
    Change::RevokeKey(pb::RevokeKey { key_id: key_id.into() })
}

/// Returns a map with active nodes 1 and 2, learner 3, groups 1 and 2 at epoch 1, the open sale 77, and partner 5 with
/// a key.
fn full_map() -> Map {
    let mut map = Map::default();
    let changes = [
        node(1, pb::NodeState::Active),
        node(2, pb::NodeState::Active),
        node(3, pb::NodeState::Learner),
        group(1, &[1, 2], 0),
        group(2, &[2, 1], 0),
        reserve(77, 1),
        sale_state(77, pb::SaleState::Opened),
        partner(5, 2),
        key("0a1b2c3d", 5, b"hash"),
    ];
    for change in &changes {
        map.apply(change).expect("applied");
    }
    map
}

#[test]
fn sale_keeps_its_kind() {
    let set = |sale_id, kind| Change::SetSaleKind(pb::SetSaleKind { sale_id, kind });
    let mut map = full_map();
    assert_eq!(map.apply(&set(78, 1)), Err(MapRejection::UnknownSale));
    assert_eq!(map.apply(&set(77, 99)), Err(MapRejection::BadValue));
    map.apply(&set(77, pb::SaleKind::GiftCards.into())).unwrap();
    map.apply(&reserve(77, 1)).expect("its creation can be retried");
    map.apply(&Change::DescribeSale(map.sales[&77].to_describe_change())).unwrap();
    map.apply(&Change::ScheduleSale(pb::ScheduleSale { sale_id: 77, ..Default::default() })).unwrap();
    let restored = Map::decode(map.encode()).unwrap();
    assert_eq!(restored.sales[&77].kind, pb::SaleKind::GiftCards);
}

#[test]
fn rejected_changes_change_nothing() {
    use MapRejection::*;
    let remove_node = |node_id| Change::RemoveNode(pb::RemoveNode { node_id });
    let cases = [
        (node(0, pb::NodeState::Active), BadValue),
        (node(4, pb::NodeState::Unspecified), BadValue),
        (node(1, pb::NodeState::Learner), NodeInUse),
        (remove_node(9), UnknownNode),
        (remove_node(1), NodeInUse),
        (group(0, &[1], 0), BadValue),
        (group(1, &[1, 2], 0), EpochMoved),
        (group(1, &[], 1), BadPlacement),
        (group(1, &[1, 1], 1), BadPlacement),
        (group(1, &[1, 9], 1), UnknownNode),
        (group(1, &[1, 3], 1), BadPlacement),
        (reserve(0, 1), BadValue),
        (reserve(78, 9), UnknownGroup),
        (reserve(77, 2), SaleExists),
        (sale_state(78, pb::SaleState::Opened), UnknownSale),
        (sale_state(77, pb::SaleState::Reserved), BadSaleState),
        (sale_state(77, pb::SaleState::Unspecified), BadValue),
        (partner(0, 1), BadValue),
        (partner(6, 70_000), BadValue),
        (key("ffff", 9, b"hash"), UnknownPartner),
        (key("0a1b2c3d", 5, b"other"), KeyExists),
        (key("", 5, b"hash"), BadValue),
        (revoke("ffff"), UnknownKey),
    ];
    for (change, rejection) in cases {
        let mut map = full_map();
        assert_eq!(map.apply(&change), Err(rejection), "{change:?}");
        assert_eq!(map, full_map(), "{change:?}");
    }
}

#[test]
fn sale_can_be_updated_and_removed() {
    let mut map = full_map();
    let mut sale = map.sales[&77].clone();
    sale.name = "Last Night of the Proms".into();
    sale.starts_at_ms += 86_400_000;
    let describe = Change::DescribeSale(sale.to_describe_change());
    assert_eq!(map.apply(&describe), Ok(()));
    assert_eq!(map.sales[&77], sale);
    assert_eq!(Map::decode(map.encode()).expect("decodes"), map);

    let trust = |sale_id| {
        Change::PutTrust(pb::PutTrust {
            sale_id,
            partner_id: 5,
            public_key: vec![7; 32].into(),
            purpose: pb::TrustPurpose::Room.into(),
        })
    };
    for sale_id in [76, 77] {
        map.apply(&trust(sale_id)).expect("applied");
    }
    let remove = remove_sale(77);
    assert_eq!(map.apply(&remove), Ok(()));
    assert!(map.sales.is_empty());
    assert!(map.trusts.keys().eq([&(76, 5)]));
    for change in [remove, describe] {
        assert_eq!(map.apply(&change), Err(MapRejection::UnknownSale));
    }
}

#[test]
fn listing_survives_a_snapshot_and_is_removed_with_its_sale() {
    let listing = |sale_id| Change::PutListing(pb::PutListing { sale_id, city: "Köln".into(), ..Default::default() });
    let mut map = full_map();
    assert_eq!(map.apply(&listing(1)), Err(MapRejection::UnknownSale));
    assert_eq!(map.apply(&listing(77)), Ok(()));
    let decoded = Map::decode(map.encode()).unwrap();
    assert_eq!(decoded.listings[&77].0.city, "Köln");
    assert_eq!(map.apply(&remove_sale(77)), Ok(()));
    assert!(map.listings.is_empty());
}

#[test]
fn changes_are_idempotent() {
    let mut map = full_map();
    for change in [
        reserve(77, 1),
        sale_state(77, pb::SaleState::Opened),
        partner(5, 2),
        key("0a1b2c3d", 5, b"hash"),
        node(2, pb::NodeState::Active),
    ] {
        assert_eq!(map.apply(&change), Ok(()), "{change:?}");
    }
    let unversioned = Map { version: full_map().version, ..map };
    assert_eq!(unversioned, full_map());
}

#[test]
fn draining_node_keeps_its_groups_but_gets_no_new_ones() {
    let mut map = full_map();
    map.apply(&node(2, pb::NodeState::Draining)).unwrap();
    assert_eq!(map.apply(&group(1, &[2, 1], 1)), Ok(()));
    assert_eq!(map.groups[&1].epoch, 2);
    assert_eq!(map.apply(&group(3, &[2], 0)), Err(MapRejection::BadPlacement));
}

#[test]
fn snapshot_round_trips() {
    let map = full_map();
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
    assert!(Map::decode(vec![0xff; 9].into()).is_err());
}

/// Replicas compare their maps, and one of them may have loaded its map from a snapshot.
#[test]
fn explicit_first_level_equals_an_omitted_one() {
    let snapshot = pb::MapSnapshot {
        log_level: Some(pb::LogLevel { level: crate::level::FIRST, release: String::new() }),
        ..Default::default()
    };
    let map = Map::decode(snapshot.encode_to_vec().into());
    assert_eq!(map.expect("readable"), Map::default());
}

/// Old snapshots must stay readable. `GOLDEN` is this map as the first version encoded it.
#[test]
fn first_versions_snapshot_is_readable() {
    let map = full_map();
    let hex = String::from_iter(map.encode().iter().map(|byte| format!("{byte:02x}")));
    assert_eq!(hex, GOLDEN);
    let golden: Vec<u8> =
        (0..GOLDEN.len() / 2).map(|at| u8::from_str_radix(&GOLDEN[2 * at..2 * at + 2], 16).expect("hex")).collect();
    assert_eq!(Map::decode(golden.into()).expect("readable"), map);
}

#[test]
fn two_newest_pass_keys_are_kept_and_invalid_ones_rejected() {
    let key = |byte: u8, made_at_ms| {
        Change::PutPassKey(pb::PutPassKey {
            key_id: format!("key-{byte}"),
            secret: vec![byte; 32].into(),
            public: vec![byte + 100; 32].into(),
            made_at_ms,
        })
    };
    let mut map = full_map();
    for byte in 1..=3 {
        assert_eq!(map.apply(&key(byte, 10 * u64::from(byte))), Ok(()));
    }
    let ids = Vec::from_iter(map.pass_keys.iter().map(|key| key.key_id.as_str()));
    assert_eq!(ids, ["key-2", "key-3"]);
    assert_eq!(map.apply(&key(3, 30)), Ok(()), "repeated");
    assert_eq!(map.apply(&key(3, 31)), Err(MapRejection::KeyExists));
    assert_eq!(map.apply(&key(4, 29)), Err(MapRejection::BadValue));
    let short = pb::PutPassKey {
        key_id: "short".into(),
        secret: vec![1; 31].into(),
        public: vec![1; 32].into(),
        made_at_ms: 99,
    };
    let result = map.apply(&Change::PutPassKey(short));
    assert_eq!(result, Err(MapRejection::BadValue));
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
}

#[test]
fn partner_key_is_trusted_for_one_purpose_until_revoked() {
    let trust_for = |purpose: i32, partner_id, key: &'static [u8]| {
        Change::PutTrust(pb::PutTrust { sale_id: 77, partner_id, public_key: key.into(), purpose })
    };
    let room = pb::TrustPurpose::Room as i32;
    let trust = |partner_id, key| trust_for(room, partner_id, key);
    let [room, enqueue] =
        [TrustPurpose::Room, TrustPurpose::Enqueue].map(|purpose| TrustedKey { key: [7; 32], purpose });
    let mut map = full_map();
    let partner = *map.partners.keys().next().expect("a partner");
    assert_eq!(map.apply(&trust(partner, &[7; 32])), Ok(()));
    assert_eq!(map.trusts[&(77, partner)], room);
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
    let other = map.apply(&Change::PutTrust(enqueue.to_proto(77, partner)));
    assert_eq!(other, Ok(()));
    assert_eq!(map.trusts[&(77, partner)], enqueue, "one at a time");
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
    let bad_purpose = map.apply(&trust_for(3, partner, &[7; 32]));
    assert_eq!(bad_purpose, Err(MapRejection::BadValue));
    // Older entries have no purpose.
    assert_eq!(map.apply(&trust_for(0, partner, &[7; 32])), Ok(()));
    assert_eq!(map.trusts[&(77, partner)], room);
    let short = map.apply(&trust(partner, &[7; 31]));
    assert_eq!(short, Err(MapRejection::BadValue));
    let unknown = map.apply(&trust(partner + 1, &[7; 32]));
    assert_eq!(unknown, Err(MapRejection::UnknownPartner));
    assert_eq!(map.apply(&Change::PutTrust(TrustedKey::revocation(77, partner))), Ok(()));
    assert!(map.trusts.is_empty());
}

#[test]
fn unmatched_payment_is_listed_until_it_is_refunded() {
    // A `stray` is a payment for an unknown event, such as 404 here.
    let payment = |sale_id, charge: &str| pb::PutStray {
        sale_id,
        order_id: vec![7; 16].into(),
        provider: "sandbox".into(),
        charge: charge.into(),
        currency: "EUR".into(),
        amount: 2_500,
        failed_refunds: 0,
        is_refunded: false,
    };
    let mut map = full_map();
    let sale_id = *map.sales.keys().next().expect("a sale");
    let result = map.apply(&Change::PutStray(payment(sale_id, "ch_1")));
    assert_eq!(result, Err(MapRejection::SaleExists));
    for _ in 0..2 {
        assert_eq!(map.apply(&Change::PutStray(payment(404, "ch_1"))), Ok(()));
    }
    assert_eq!(map.apply(&Change::PutStray(payment(404, "ch_2"))), Ok(()));
    assert_eq!(map.unmatched_payments.len(), 2);
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
    let refunded = pb::PutStray { is_refunded: true, ..payment(404, "ch_1") };
    assert_eq!(map.apply(&Change::PutStray(refunded)), Ok(()));
    let left: Vec<&str> = map.unmatched_payments.keys().map(|id| id.charge.as_str()).collect();
    assert_eq!(left, ["ch_2"]);
    let nameless = map.apply(&Change::PutStray(payment(404, "")));
    assert_eq!(nameless, Err(MapRejection::BadValue));

    // The snapshot stays readable if the event appears while its payment is still listed.
    let group = *map.groups.keys().next_back().expect("a group");
    assert_eq!(map.apply(&reserve(404, group)), Ok(()));
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
}

const GOLDEN: &str = "\
    0a1f08011206706565722d311a09706172746e65722d312206687474702d3128020a1f08021206706565722d\
    321a09706172746e65722d322206687474702d3228020a1f08031206706565722d331a09706172746e65722d\
    332206687474702d33280112080801120201021801120808021202020118011a300a2c084d10011a124e6967\
    6874206f66207468652050726f6d7322054172656e612a0441636d653080a0f1c2b1341002220e0805120857\
    65622073686f7018022a180a08306131623263336410051a0473616c742204686173683009";

/// Log level 3 gives events a default end time. An upgrade that jumps past level 3 leaves the open sale 77 without an
/// end, but not sale 78, which is only reserved. A `DescribeSale` that was built before the upgrade must not undo that.
#[test]
fn running_sale_stays_open_ended_unless_an_earlier_upgrade_gave_it_an_end() {
    for (levels, is_open_ended) in [(&[4][..], true), (&[2, 4], true), (&[3], false), (&[3, 4], false)] {
        let mut map = full_map();
        let stale = Change::DescribeSale(map.sales[&77].to_describe_change());
        map.apply(&reserve(78, 1)).unwrap();
        for raised in levels {
            map.apply(&Change::RaiseLevel(level::to_proto(*raised).unwrap())).unwrap();
        }
        map.apply(&stale).unwrap();
        assert_eq!(map.sales[&77].details.open_ended, is_open_ended);
        assert!(!map.sales[&78].details.open_ended);
    }
}
