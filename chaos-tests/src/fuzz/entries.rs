//! Fuzzes log entries. A sale group's entries must survive a round trip, and create only valid sales. The cluster map's
//! entries are applied to a map, which must then survive a round trip through its snapshot.

use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record::Records;
use onsale_actors::codec::{document, rules, venue};
use onsale_domain::Sale;
use onsale_domain::sale::invariants;
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_map::Map;
use prost::Message;

use super::commands::assert_restores;
use super::partner_requests::tagged;
use super::samples::{self, START_MS};

/// The first byte selects the message type.
pub fn run(data: &[u8]) {
    let Some((kind, bytes)) = data.split_first() else {
        return;
    };
    match kind % 3 {
        0 => check_entry(bytes),
        1 => check_map_entry(bytes),
        _ => check_map_snapshot(bytes),
    }
}

fn check_entry(bytes: &[u8]) {
    let Ok(entry) = log::Entry::decode(bytes) else {
        return;
    };
    // Proposals are merged by concatenating their bytes.
    let twice = log::Entry::decode(&[bytes, bytes].concat()[..]).expect("merges");
    let parts = [&entry.parts[..], &entry.parts[..]].concat();
    assert_eq!(twice.parts, parts);
    let decoded = log::Entry::decode(&entry.encode_to_vec()[..]);
    assert_eq!(decoded.as_ref(), Ok(&entry));
    for part in entry.parts {
        match part.body {
            Some(log::part::Body::Commands(commands)) => {
                Records::new(&commands.records).for_each(drop);
            }
            Some(log::part::Body::CreateSale(create)) => check_create_sale(&create),
            Some(log::part::Body::Document(document)) => {
                // Decoding must not panic. The `commands` target checks the commands themselves.
                let _read = document::from_proto(&document, &mut Scratch::default()).is_ok();
            }
            Some(
                log::part::Body::ReleaseSale(_)
                | log::part::Body::RaiseLevel(_)
                | log::part::Body::DeleteSale(_)
                | log::part::Body::MoveStep(_),
            )
            | None => {}
        }
    }
}

/// Asserts that the entry is rejected or creates a valid sale.
fn check_create_sale(create: &log::CreateSale) {
    let Some(plan) = create.venue.as_ref().and_then(venue::from_proto) else {
        return;
    };
    let Some(sale_rules) = create.rules.as_ref().and_then(rules::from_proto) else {
        return;
    };
    let decoded = venue::from_proto(&venue::to_proto(&plan));
    assert_eq!(decoded.as_ref(), Some(&plan));
    let decoded = rules::from_proto(&rules::to_proto(&sale_rules));
    assert_eq!(decoded.as_ref(), Some(&sale_rules));
    if let Ok(sale) = Sale::new(&plan, sale_rules, create.hash_seed, onsale_core::bounds::FIRST_LEVEL) {
        assert_eq!(invariants::check(&sale), []);
        assert_restores(&sale);
    }
}

fn check_map_entry(bytes: &[u8]) {
    let mut map = Map::default();
    if let Ok(entry) = log::MapEntry::decode(bytes) {
        apply(&mut map, &entry);
    }
}

/// Restores a map from a snapshot, and applies the sample changes to it.
fn check_map_snapshot(bytes: &[u8]) {
    let Ok(mut map) = Map::decode(bytes.to_vec().into()) else {
        return;
    };
    assert_round_trip(&map);
    let entry = log::MapEntry { changes: changes().into_iter().map(proposal).collect() };
    apply(&mut map, &entry);
}

/// A rejected change must leave the map untouched, and an accepted one must increment its version.
fn apply(map: &mut Map, entry: &log::MapEntry) {
    for change in entry.changes.iter().filter_map(|it| it.change.as_ref()) {
        let before = map.clone();
        match map.apply(change) {
            Ok(()) => assert_eq!(map.version, before.version.saturating_add(1)),
            Err(_) => assert_eq!(*map, before, "a rejected change modified the map"),
        }
    }
    assert_round_trip(map);
}

fn assert_round_trip(map: &Map) {
    let decoded = Map::decode(map.encode()).expect("our own snapshot");
    assert_eq!(decoded, *map);
}

fn proposal(change: Change) -> log::MapChange {
    log::MapChange { proposer: 1, proposal: 2, at_ms: START_MS, record: None, change: Some(change) }
}

/// Returns sample changes, which add and remove nodes, groups, a sale, keys and settings.
fn changes() -> Vec<Change> {
    let node = |node_id, state: log::NodeState| {
        Change::PutNode(log::PutNode {
            node_id,
            peer_address: format!("n{node_id}:7300"),
            partner_address: format!("n{node_id}:7100"),
            http_address: format!("n{node_id}:7200"),
            state: state.into(),
        })
    };
    let group = |replicas: &[u64], expected_epoch| {
        Change::PutGroup(log::PutGroup { group_id: 1, replicas: replicas.to_vec(), expected_epoch })
    };
    vec![
        node(1, log::NodeState::Active),
        node(2, log::NodeState::Active),
        node(3, log::NodeState::Learner),
        group(&[1, 2], 0),
        group(&[1], 1),
        Change::ReserveSale(log::ReserveSale {
            sale_id: 9,
            group_id: 1,
            name: "Concert".to_owned(),
            venue: "Hall".to_owned(),
            organiser: "us".to_owned(),
            starts_at_ms: 5,
            details: None,
            test_mode: true,
        }),
        Change::SetSaleState(log::SetSaleState { sale_id: 9, state: log::SaleState::Opened.into() }),
        Change::DescribeSale(log::DescribeSale {
            sale_id: 9,
            name: "Concert, postponed".to_owned(),
            venue: "Hall".to_owned(),
            organiser: "us".to_owned(),
            starts_at_ms: 7,
            details: None,
        }),
        Change::PutPartner(log::PutPartner { partner_id: 1, name: "shop".to_owned(), channel: 2 }),
        Change::PutKey(log::PutKey {
            key_id: "00010203".to_owned(),
            partner_id: 1,
            salt: vec![1; 16].into(),
            hash: vec![2; 32].into(),
            operator: false,
            access: Some(log::Access {
                role: log::Role::Partner.into(),
                organiser: "us".to_owned(),
                from_ms: 1,
                until_ms: 2,
                holder: "anna".to_owned(),
                ..log::Access::default()
            }),
        }),
        Change::SetIbanHolder(log::SetIbanHolder { iban: "DE89370400440532013000".to_owned(), is_platform: true }),
        Change::PutComparison(log::ProviderComparison { account: "own".into(), revision: 1, ..Default::default() }),
        Change::PutBackup(log::PutBackup {
            revision: 1,
            is_on: true,
            location: "s3://tickets/onsale".into(),
            ..Default::default()
        }),
        Change::PutRolloutLock(log::RolloutLock { id: "a".into(), until_ms: 9, ..Default::default() }),
        Change::PutRecovery(log::Recovery { revision: 2, step: log::RecoveryStep::Done.into(), ..Default::default() }),
        Change::PutKeyring(log::PutKeyring {
            keyring: Some(log::Keyring { revision: 1, key_ids: vec![3, 5], ..Default::default() }),
            shop_key: None,
        }),
        Change::ReplaceSecret(log::ReplaceSecret { old_salt: vec![1; 32].into(), encrypted: vec![2; 50].into() }),
        Change::PutIdentityProvider(log::PutIdentityProvider {
            issuer: "https://login.example".to_owned(),
            client_id: "console".to_owned(),
            ..Default::default()
        }),
        Change::ChangeSellers(log::ChangeSellers {
            organiser: "us".to_owned(),
            partner_id: 40_000,
            action: Some(log::change_sellers::Action::AddAgent("Kiosk".to_owned())),
        }),
        Change::SetReplicas(5),
        Change::SetReferenceSalt(vec![7; 16].into()),
        Change::RequireSecondFactor(log::RequireSecondFactor { organiser: "us".to_owned(), is_required: true }),
        Change::DropKeptDefault(log::KeptDefault::OpenMetrics.into()),
        Change::SaveRecoveryFile(log::SavedRecoveryFile { key_id: 1, settings_digest: 2 }),
        Change::ClearSales(log::SalesClearance::Waived.into()),
        Change::RevokeTokens(log::RevokeTokens {
            now_ms: 1,
            revocations: vec![log::TokenRevocation {
                kind: log::TokenKind::BuyerSession.into(),
                partner_id: Some(1),
                token: Some(log::RevokedToken { issued_at_ms: 1, nonce: 2, expires_at_ms: 3, claim: 4 }),
            }],
        }),
        Change::RevokeKey(log::RevokeKey { key_id: "00010203".to_owned() }),
        node(2, log::NodeState::Draining),
        Change::RemoveNode(log::RemoveNode { node_id: 2 }),
        Change::RemoveSale(log::RemoveSale { sale_id: 9, moves: 0 }),
        Change::PutStray(log::PutStray {
            sale_id: 9,
            order_id: vec![3; 16].into(),
            provider: "sandbox".to_owned(),
            charge: "ch_1".to_owned(),
            currency: "EUR".to_owned(),
            amount: 2_500,
            failed_refunds: 1,
            is_refunded: false,
        }),
        Change::PutInvitation(log::PutInvitation {
            id: "00ff".to_owned(),
            sealed: vec![7; 40].into(),
            made_at_ms: 1,
            until_ms: 2,
        }),
        Change::PutListing(log::PutListing {
            sale_id: 9,
            zone: "Europe/Berlin".to_owned(),
            texts: vec![log::ListedText::default()],
            ..log::PutListing::default()
        }),
        Change::AppendToTill(log::Till {
            id: "01".to_owned(),
            steps: vec![log::TillStep { action: log::TillAction::Open.into(), ..log::TillStep::default() }],
            ..log::Till::default()
        }),
        Change::PutHall(log::PutHall { id: "01".to_owned(), version: 1, ..log::PutHall::default() }),
        Change::RemoveHall(log::RemoveHall { id: "01".to_owned(), organiser: String::new() }),
        Change::PutUpload(log::PutUpload {
            id: "01".to_owned(),
            content: vec![7; 40].into(),
            ..log::PutUpload::default()
        }),
        Change::OfferLanguages(log::OfferLanguages { organiser: String::new(), languages: vec!["de".to_owned()] }),
        Change::PutProfile(log::PutProfile { logo_id: "01".to_owned(), ..log::PutProfile::default() }),
        Change::PutPaymentAccount(log::PutPaymentAccount {
            name: "opera".to_owned(),
            kind: "stripe".to_owned(),
            revision: 1,
            ..log::PutPaymentAccount::default()
        }),
        Change::BindPaymentAccounts(log::BindPaymentAccounts { sale_id: 9, names: vec!["opera".to_owned()] }),
        Change::PutMailServer(log::PutMailServer { host: "mail.example".to_owned(), ..log::PutMailServer::default() }),
        Change::ScheduleSale(log::ScheduleSale { sale_id: 9, starts_at_ms: 16, ..log::ScheduleSale::default() }),
        Change::ChangeOwnerEmails(log::ChangeOwnerEmails {
            step: Some(log::change_owner_emails::Step::Prepare(Default::default())),
        }),
        Change::PutWebhook(log::PartnerWebhook::default()),
        Change::PutWebhookProgress(log::WebhookProgress::default()),
        Change::RemoveWebhook(String::new()),
        Change::PutRehearsal(log::PutRehearsal {
            sale_id: 1,
            steps: vec![log::RehearsalStep::default()],
            ..log::PutRehearsal::default()
        }),
        Change::SetTestMode(log::SetTestMode { sale_id: 9, test_mode: false }),
        Change::SetSaleKind(log::SetSaleKind { sale_id: 9, kind: log::SaleKind::GiftCards.into() }),
        Change::PutUploadSettings(log::UploadSettings::default()),
        Change::PinUploads(log::PinUploads::default()),
        Change::FreeUploads(log::FreeUploads { now_ms: 1 }),
        Change::RemoveUpload(log::RemoveUpload { id: "01".to_owned() }),
        Change::TakeInvitation(log::TakeInvitation { id: "00ff".to_owned() }),
    ]
}

pub fn corpus() -> Vec<Vec<u8>> {
    let part = |body| log::Part { sale_id: 9, at_ms: START_MS, proposer: 1, proposal: 2, body: Some(body) };
    let create = log::CreateSale {
        layout: vec![1, 2, 3].into(),
        venue: Some(venue::to_proto(&samples::venue())),
        rules: Some(rules::to_proto(&samples::rules())),
        hash_seed: 7,
    };
    let commands = log::Commands { count: 18, records: samples::records().into() };
    let entry = log::Entry {
        parts: vec![
            part(log::part::Body::CreateSale(create)),
            part(log::part::Body::Commands(commands)),
            part(log::part::Body::ReleaseSale(log::ReleaseSale {})),
            part(log::part::Body::DeleteSale(log::DeleteSale::default())),
        ],
    };
    let map_entry = log::MapEntry { changes: changes().into_iter().map(proposal).collect() };
    let mut map = Map::default();
    for change in changes().iter().take(10) {
        // Rejected changes are simply left out of the sample.
        let _ = map.apply(change);
    }
    let mut snapshot = vec![2];
    snapshot.extend_from_slice(&map.encode());
    vec![tagged(0, &entry), tagged(1, &map_entry), snapshot]
}
