//! What each change does to the map, and the bytes of its snapshot.

use std::sync::Arc;

use prost::Message as _;
use proto::log::v1 as pb;
use proto::log::v1::map_change::Change;

use super::*;
use crate::level::Reached;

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
    Change::PutGroup(pb::PutGroup {
        group_id,
        replicas: replicas.to_vec(),
        expected_epoch,
    })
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

fn sale_state(sale_id: u64, state: pb::SaleState) -> Change {
    Change::SetSaleState(pb::SetSaleState {
        sale_id,
        state: state as i32,
    })
}

fn partner(partner_id: u32, channel: u32) -> Change {
    Change::PutPartner(pb::PutPartner {
        partner_id,
        name: "Web shop".into(),
        channel,
    })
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
    Change::RevokeKey(pb::RevokeKey {
        key_id: key_id.into(),
    })
}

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
fn rejected_changes_change_nothing() {
    use MapRejection as No;
    let cases = [
        (node(0, pb::NodeState::Active), No::BadValue),
        (node(4, pb::NodeState::Unspecified), No::BadValue),
        (node(1, pb::NodeState::Learner), No::NodeInUse),
        (
            Change::RemoveNode(pb::RemoveNode { node_id: 9 }),
            No::UnknownNode,
        ),
        (
            Change::RemoveNode(pb::RemoveNode { node_id: 1 }),
            No::NodeInUse,
        ),
        (group(0, &[1], 0), No::BadValue),
        (group(1, &[1, 2], 0), No::EpochMoved),
        (group(1, &[], 1), No::BadPlacement),
        (group(1, &[1, 1], 1), No::BadPlacement),
        (group(1, &[1, 9], 1), No::UnknownNode),
        (group(1, &[1, 3], 1), No::BadPlacement),
        (reserve(0, 1), No::BadValue),
        (reserve(78, 9), No::UnknownGroup),
        (reserve(77, 2), No::SaleExists),
        (sale_state(78, pb::SaleState::Opened), No::UnknownSale),
        (sale_state(77, pb::SaleState::Reserved), No::BadSaleState),
        (sale_state(77, pb::SaleState::Unspecified), No::BadValue),
        (partner(0, 1), No::BadValue),
        (partner(6, 70_000), No::BadValue),
        (key("ffff", 9, b"hash"), No::UnknownPartner),
        (key("0a1b2c3d", 5, b"other"), No::KeyExists),
        (key("", 5, b"hash"), No::BadValue),
        (revoke("ffff"), No::UnknownKey),
    ];
    for (change, rejection) in cases {
        let mut map = full_map();
        assert_eq!(map.apply(&change), Err(rejection), "{change:?}");
        assert_eq!(map, full_map(), "{change:?}");
    }
}

#[test]
fn a_sale_is_described_anew_and_removed() {
    let mut map = full_map();
    let mut sale = map.sales[&77].clone();
    sale.name = "Last Night of the Proms".into();
    sale.starts_at_ms += 86_400_000;
    let describe = Change::DescribeSale(sale.describe());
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
    let remove = Change::RemoveSale(pb::RemoveSale {
        sale_id: 77,
        moves: 0,
    });
    assert_eq!(map.apply(&remove), Ok(()));
    assert!(map.sales.is_empty());
    assert!(map.trusts.keys().eq([&(76, 5)]));
    for change in [remove, describe] {
        assert_eq!(map.apply(&change), Err(MapRejection::UnknownSale));
    }
}

#[test]
fn a_listing_is_in_the_snapshot_and_ends_with_its_sale() {
    let listing = |sale_id| {
        Change::PutListing(pb::PutListing {
            sale_id,
            city: "Köln".into(),
            ..Default::default()
        })
    };
    let mut map = full_map();
    assert_eq!(map.apply(&listing(1)), Err(MapRejection::UnknownSale));
    assert_eq!(map.apply(&listing(77)), Ok(()));
    assert_eq!(
        Map::decode(map.encode()).expect("is read").listings[&77]
            .0
            .city,
        "Köln"
    );
    assert_eq!(
        map.apply(&Change::RemoveSale(pb::RemoveSale {
            sale_id: 77,
            moves: 0
        })),
        Ok(())
    );
    assert!(map.listings.is_empty());
}

#[test]
fn steps_may_be_repeated() {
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
    let unversioned = Map {
        version: full_map().version,
        ..map
    };
    assert_eq!(unversioned, full_map());
}

#[test]
fn a_draining_node_stays_in_its_groups_and_enters_no_other() {
    let mut map = full_map();
    map.apply(&node(2, pb::NodeState::Draining))
        .expect("drained");
    assert_eq!(map.apply(&group(1, &[2, 1], 1)), Ok(()));
    assert_eq!(map.groups[&1].epoch, 2);
    assert_eq!(
        map.apply(&group(3, &[2], 0)),
        Err(MapRejection::BadPlacement)
    );
}

#[test]
fn a_snapshot_is_read_back_whole() {
    let map = full_map();
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
    assert!(Map::decode(vec![0xff; 9].into()).is_err());
}

/// Replicas compare their maps, and one may have it from a snapshot.
#[test]
fn the_first_level_is_the_same_written_or_not() {
    let snapshot = pb::MapSnapshot {
        log_level: Some(pb::LogLevel {
            level: crate::level::FIRST,
            release: String::new(),
        }),
        ..Default::default()
    };
    let map = Map::decode(snapshot.encode_to_vec().into());
    assert_eq!(map.expect("readable"), Map::default());
}

/// The bytes of the past are readable for ever: this map as the first version wrote it.
#[test]
fn the_snapshot_of_the_first_version_is_readable() {
    let map = full_map();
    let hex: String = map
        .encode()
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    assert_eq!(hex, GOLDEN);
    let past: Vec<u8> = (0..GOLDEN.len() / 2)
        .map(|at| u8::from_str_radix(&GOLDEN[2 * at..2 * at + 2], 16).expect("hex"))
        .collect();
    assert_eq!(Map::decode(past.into()).expect("readable"), map);
}

/// The two newest stay, in a snapshot too; a key under a known id is another one's or the same.
#[test]
fn the_two_newest_pass_keys_are_kept() {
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
    let ids: Vec<&str> = map
        .pass_keys
        .iter()
        .map(|key| key.key_id.as_str())
        .collect();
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
    let refused = map.apply(&Change::PutPassKey(short));
    assert_eq!(refused, Err(MapRejection::BadValue));
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
}

/// Of a partner that is known, for one event, until it is taken back.
#[test]
fn a_partners_key_is_trusted_for_what_was_said_until_it_is_not() {
    let trust_for = |purpose: i32, partner_id, key: &'static [u8]| {
        Change::PutTrust(pb::PutTrust {
            sale_id: 77,
            partner_id,
            public_key: key.into(),
            purpose,
        })
    };
    let room = pb::TrustPurpose::Room as i32;
    let trust = |partner_id, key| trust_for(room, partner_id, key);
    let [room, enqueue] = [TrustPurpose::Room, TrustPurpose::Enqueue].map(|purpose| Trust {
        key: [7; 32],
        purpose,
    });
    let mut map = full_map();
    let known = *map.partners.keys().next().expect("a partner");
    assert_eq!(map.apply(&trust(known, &[7; 32])), Ok(()));
    assert_eq!(map.trusts[&(77, known)], room);
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
    let other = map.apply(&Change::PutTrust(enqueue.put(77, known)));
    assert_eq!(other, Ok(()));
    assert_eq!(map.trusts[&(77, known)], enqueue, "one at a time");
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
    let nothing_known = map.apply(&trust_for(3, known, &[7; 32]));
    assert_eq!(nothing_known, Err(MapRejection::BadValue));
    // As it was written before there were two.
    assert_eq!(map.apply(&trust_for(0, known, &[7; 32])), Ok(()));
    assert_eq!(map.trusts[&(77, known)], room);
    let short = map.apply(&trust(known, &[7; 31]));
    assert_eq!(short, Err(MapRejection::BadValue));
    let unknown = map.apply(&trust(known + 1, &[7; 32]));
    assert_eq!(unknown, Err(MapRejection::UnknownPartner));
    assert_eq!(map.apply(&Change::PutTrust(Trust::end(77, known))), Ok(()));
    assert!(map.trusts.is_empty());
}

/// Money for an event that there is not stands in the map until it has gone back.
#[test]
fn stray_money_is_listed_until_it_is_refunded() {
    let stray = |sale_id, charge: &str| pb::PutStray {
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
    let known = *map.sales.keys().next().expect("a sale");
    let refused = map.apply(&Change::PutStray(stray(known, "ch_1")));
    assert_eq!(
        refused,
        Err(MapRejection::SaleExists),
        "its sale knows better"
    );
    for _ in 0..2 {
        assert_eq!(map.apply(&Change::PutStray(stray(404, "ch_1"))), Ok(()));
    }
    assert_eq!(map.apply(&Change::PutStray(stray(404, "ch_2"))), Ok(()));
    assert_eq!(map.strays.len(), 2);
    assert_eq!(Map::decode(map.encode()).expect("decoded"), map);
    let refunded = pb::PutStray {
        is_refunded: true,
        ..stray(404, "ch_1")
    };
    assert_eq!(map.apply(&Change::PutStray(refunded)), Ok(()));
    let left: Vec<&str> = map.strays.keys().map(|id| id.charge.as_str()).collect();
    assert_eq!(left, ["ch_2"]);
    let nameless = map.apply(&Change::PutStray(stray(404, "")));
    assert_eq!(nameless, Err(MapRejection::BadValue));
}

const GOLDEN: &str = "\
    0a1f08011206706565722d311a09706172746e65722d312206687474702d3128020a1f08021206706565722d\
    321a09706172746e65722d322206687474702d3228020a1f08031206706565722d331a09706172746e65722d\
    332206687474702d33280112080801120201021801120808021202020118011a300a2c084d10011a124e6967\
    6874206f66207468652050726f6d7322054172656e612a0441636d653080a0f1c2b1341002220e0805120857\
    65622073686f7018022a180a08306131623263336410051a0473616c742204686173683009";

/// A replica of the root group that is given one entry.
async fn deliver(payload: Vec<u8>) -> (Arc<Map>, Result<(), crate::machine::MachineFault>) {
    use crate::machine::Machine as _;
    let published = machine::Published::new(Reached::default());
    let machine = machine::RootMachine::new(published.clone());
    let delivered = machine.deliver(crate::machine::Committed {
        group: crate::types::ROOT_GROUP,
        term: 1,
        index: 7,
        payload: payload.into(),
    });
    let delivered = delivered.await;
    (published.map(), delivered)
}

fn entry(change: Option<Change>) -> Vec<u8> {
    let changes = vec![pb::MapChange {
        proposer: 3,
        proposal: 4,
        at_ms: 5,
        record: None,
        change,
    }];
    pb::MapEntry { changes }.encode_to_vec()
}

#[tokio::test]
async fn a_change_of_a_later_version_stops_the_replica() {
    let known = entry(Some(node(1, pb::NodeState::Active)));
    let (map, delivered) = deliver(known.clone()).await;
    assert!(delivered.is_ok() && map.nodes.len() == 1);

    // The same, saying in a field of the node what this version does not know.
    let mut said_more = known;
    said_more.extend_from_slice(&[0xa0, 0x06, 0x01]);
    // A change of a kind that is not known: its field, 2047, is all that it says.
    let unknown_change: [u8; 5] = [0x0a, 0x03, 0xfa, 0x7f, 0x00];
    for later in [said_more, unknown_change.to_vec()] {
        let (map, delivered) = deliver(later).await;
        let fault = delivered.expect_err("it went on without the change");
        assert!(fault.to_string().contains("later version"), "{fault}");
        assert_eq!(*map, Map::default(), "nothing of the entry was carried out");
    }

    let (_, delivered) = deliver(entry(None)).await;
    assert!(delivered.is_ok(), "an empty change is rejected and no more");
}

#[test]
fn running_sale_stays_open_ended_unless_an_earlier_upgrade_gave_it_an_end() {
    for (levels, is_open_ended) in [
        (&[4][..], true),
        (&[2, 4], true),
        (&[3], false),
        (&[3, 4], false),
    ] {
        let mut map = full_map();
        let stale = Change::DescribeSale(map.sales[&77].describe());
        map.apply(&reserve(78, 1)).unwrap();
        for raised in levels {
            map.apply(&Change::RaiseLevel(level::write(*raised).unwrap()))
                .unwrap();
        }
        map.apply(&stale).unwrap();
        assert_eq!(
            [77, 78].map(|id| map.sales[&id].details.open_ended),
            [is_open_ended, false]
        );
    }
}
