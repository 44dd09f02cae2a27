//! Tests that forged exports are detected, that the bytes of leaves never change, and that searches filter correctly.
//!
//! A *leaf* is one record as hashed in a Merkle tree. The format calls an audit log a *trail*, a tree head a *seal*,
//! and a run in test mode a *trial*. *Reopening* an event discards its test ledger.

use std::sync::Arc;
use std::time::Instant;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_api::audit::{Kind, Lines, Query, SignedCheckpoint};
use onsale_auth::role::Role;
use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;
use onsale_core::waiting_room::merkle::leaf_hash;
use onsale_domain::command::CommandKind;
use onsale_domain::money::ledger::{Account, Cause, Leg, Posting};
use onsale_domain::sale::audit_log::{AuditLog as SaleLog, DELETION, Record};
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{AuditRecord, Byline, ExtendTrail, MapChange, Seal};
use prost::Message as _;

use crate::export;
use crate::log::AuditLog;
use crate::note::Signer;
use crate::search::Search;
use crate::trees::MerkleTrees;
use crate::verify::{SavedCheckpoint, Verdict, VerifyError, verify};

/// 2026-01-01.
const START_MS: u64 = 1_767_225_600_000;
const CHANGES: &str = "event/7/changes/1767225600000";
const MONEY: &str = "event/7/money/1767225600000";

fn encoded_caller(actor: &str) -> Vec<u8> {
    let caller = Byline {
        actor: actor.into(),
        role: "organiser".into(),
        route: "POST /v1/events/{event_id}/pause".into(),
        right: "sales:pause".into(),
        object: "/v1/events/7/pause".into(),
        event_id: 7,
        call: vec![1; 16].into(),
        body_sha256: vec![0xab; 32].into(),
        ..Byline::default()
    };
    caller.encode_to_vec()
}

fn record(at_ms: u64, actor: &str) -> Record {
    Record { at_ms, kind: CommandKind::PauseSale as u8, rejection: 0, principal: Arc::new(encoded_caller(actor)) }
}

/// The audit history of a cluster with one event, whose ID is 7.
#[derive(Clone, Default)]
struct History {
    cluster: onsale_map::RootAuditLog,
    records: Vec<Record>,
    postings: Vec<Posting>,
    test_run: Option<u32>,
}

impl History {
    /// Adds a change and a posting for each actor. Every two actors share a millisecond.
    fn add_changes(&mut self, actors: &[&str]) {
        for actor in actors {
            let at_ms = START_MS + self.records.len() as u64 / 2;
            self.records.push(record(at_ms, actor));
            let leg = |account, amount| Leg { account, currency: *b"EUR", amount };
            self.postings.push(Posting {
                at_ms,
                cause: Cause::Sale,
                order: OrderId(5),
                legs: Arc::new([leg(Account::Held { custodian: 0 }, 2500), leg(Account::Organiser, -2500)]),
            });
        }
    }

    fn event_logs(&self) -> Vec<AuditLog> {
        let providers = vec![ShortString::new("stripe").unwrap()];
        let stored = ((self.records.clone(), self.test_run), (providers, self.postings.clone()));
        let log = SaleLog::from_bytes(&stored.to_bytes()).unwrap();
        AuditLog::of_event(SaleId(7), &Arc::new(log)).collect()
    }

    /// Returns the event's changes, its ledger if it has postings, and the cluster's log, in that order.
    fn logs(&self) -> Vec<AuditLog> {
        let mut logs = self.event_logs();
        logs.push(AuditLog::of_cluster(self.cluster.clone()));
        logs
    }

    fn change_map(&mut self, record: Option<AuditRecord>, change: Option<Change>) {
        let change = MapChange { at_ms: START_MS, record, change, ..MapChange::default() };
        self.cluster.apply(change, Ok(()));
    }

    fn checkpoint(&mut self, signer: &Signer) -> SignedCheckpoint {
        let tree_heads = MerkleTrees::default().new_tree_heads(1, &self.event_logs(), &self.cluster);
        self.change_map(None, Some(Change::ExtendTrail(ExtendTrail { tree_heads })));
        let size = self.cluster.len() as u64;
        let root = MerkleTrees::default().root(&AuditLog::of_cluster(self.cluster.clone()));
        SignedCheckpoint { checkpoint: signer.checkpoint(size, root), key: signer.key.to_string(), size }
    }

    /// Exports in pages of three records.
    fn export(&mut self, signer: &Signer) -> String {
        self.export_with(signer, self.event_logs())
    }

    fn export_with(&mut self, signer: &Signer, mut logs: Vec<AuditLog>) -> String {
        let (signed, mut file) = (self.checkpoint(signer), Vec::new());
        logs.push(AuditLog::of_cluster(self.cluster.clone()));
        let get = |path: &str| {
            let query: Lines = serde_urlencoded::from_str(path.split_once('?').unwrap().1)?;
            let log = logs.iter().find(|log| query.trail.as_ref() == Some(&log.name));
            let indices = (query.after..query.through.unwrap()).take(3);
            let lines = indices.filter_map(|at| Some(log?.line(at as usize)?.exported()));
            Ok(lines.collect::<String>().into_bytes())
        };
        export::write(&signed, &get, &mut file).unwrap();
        String::from_utf8(file).unwrap()
    }
}

fn signer() -> Signer {
    Signer::new(&[1; 32])
}

/// Returns a history of four changes, and a checkpoint that was saved after the second.
fn fixture(first_actor: &str) -> (History, SavedCheckpoint) {
    let mut history = History::default();
    let key_created = AuditRecord {
        principal: encoded_caller("root").into(),
        change: "put_key".into(),
        subject: "key anna".into(),
        ..AuditRecord::default()
    };
    history.change_map(Some(key_created), None);
    history.add_changes(&[first_actor, "bo"]);
    let note = history.checkpoint(&signer()).checkpoint;
    history.add_changes(&["anna", "cem"]);
    let name = "noon".into();
    (history, SavedCheckpoint { name, note })
}

fn check(file: &str) -> Result<Verdict, VerifyError> {
    verify(file.as_bytes(), &[fixture("anna").1], Some(&signer().key))
}

fn export() -> String {
    fixture("anna").0.export(&signer())
}

/// Returns the verification error after `forge` has edited the export. `forge` gets the lines, and the index of the
/// event's first change.
fn forged(forge: impl FnOnce(&mut Vec<String>, usize)) -> String {
    let mut lines: Vec<String> = export().lines().map(str::to_owned).collect();
    let heading = lines.iter().position(|line| *line == format!("trail {CHANGES}"));
    forge(&mut lines, heading.unwrap() + 1);
    check(&(lines.join("\n") + "\n")).unwrap_err().to_string()
}

/// Edits a record and recomputes its hash.
fn rewritten(line: &str, from: &str, to: &str) -> String {
    let json = line.split_once(' ').unwrap().1.replace(from, to);
    format!("{} {json}", STANDARD.encode(leaf_hash(json.as_bytes())))
}

#[test]
fn leaf_bytes_never_change() {
    let (mut history, _) = fixture("anna");
    history.records[0].rejection = Rejection::UnknownOrder.about().number;
    let logs = history.logs();
    // Log 0 is the event's changes, 1 its ledger, and 2 the cluster's log.
    let text = |log: usize, at| logs[log].line(at).unwrap().text();
    let call = |actor: &str| {
        format!(
            r#""at":"2026-01-01T00:00:00Z","event_id":7,"change":{{"actor":"{actor}","role":"organiser","route":"POST /v1/events/{{event_id}}/pause","object":"/v1/events/7/pause","call":"01010101-0101-0101-0101-010101010101","body_sha256":"{}""#,
            "ab".repeat(32)
        )
    };
    let (anna, root) = (call("anna"), call("root"));
    assert_eq!(
        text(0, 0),
        format!(r#"{{"trail":"{CHANGES}","number":1,{anna},"command":"pause_sale","outcome":"UNKNOWN_ORDER"}}}}"#)
    );
    assert_eq!(
        text(1, 0),
        r#"{"trail":"event/7/money/1767225600000","number":1,"at":"2026-01-01T00:00:00Z","event_id":7,"money":{"cause":"sale","order_id":"00000000-0000-0000-0000-000000000005","legs":[{"account":"provider:stripe","currency":"EUR","amount":2500},{"account":"organiser","currency":"EUR","amount":-2500}]}}"#
    );
    assert_eq!(
        text(2, 0),
        format!(
            r#"{{"trail":"cluster","number":1,{root},"command":"put_key","subject":"key anna","outcome":"done"}}}}"#
        )
    );
    let head = format!(
        r#"{{"trail":"cluster","number":3,"at":"2026-01-01T00:00:00Z","seal":{{"trail":"{MONEY}","group":1,"size":2,"root":""#
    );
    assert!(text(2, 2).starts_with(&head), "{}", text(2, 2));
}

#[test]
fn leaf_bytes_of_tree_heads_calls_and_deletions_never_change() {
    let mut history = History::default();
    let tree_heads = vec![Seal { log_name: MONEY.into(), group_id: 1, size: 2, root: vec![0; 32].into() }];
    history.change_map(None, Some(Change::ExtendTrail(ExtendTrail { tree_heads })));
    let call = Byline { actor: "anna".into(), is_outcome_unknown: true, ..Byline::default() };
    let call = AuditRecord { principal: call.encode_to_vec().into(), ..AuditRecord::default() };
    history.change_map(Some(call), None);
    history.records.push(Record { kind: DELETION, principal: Arc::default(), ..record(START_MS + 1, "") });
    let logs = history.logs();
    // Log 0 is the event's changes, and 1 the cluster's log.
    let text = |log: usize, at| logs[log].line(at).unwrap().text();
    assert_eq!(
        text(1, 0),
        r#"{"trail":"cluster","number":1,"at":"2026-01-01T00:00:00Z","seal":{"trail":"event/7/money/1767225600000","group":1,"size":2,"root":"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="}}"#
    );
    assert_eq!(
        text(1, 1),
        r#"{"trail":"cluster","number":2,"at":"2026-01-01T00:00:00Z","change":{"actor":"anna","role":"","route":"","object":"","call":"","outcome":"unknown"}}"#
    );
    assert_eq!(
        text(0, 0),
        r#"{"trail":"event/7/changes/1767225600001","number":1,"at":"2026-01-01T00:00:00.001Z","event_id":7,"change":{"actor":"","role":"","route":"","object":"","call":"","command":"delete_sale","outcome":"done"}}"#
    );
}

/// Reports use the same names, so a change that is meant for a report could break signatures.
#[test]
fn account_and_cause_names_never_change() {
    use Account::*;
    let provider = 0;
    #[rustfmt::skip] // A table.
    let accounts = [
        (Held { custodian: provider }, "provider:stripe"), (Disputed { provider }, "disputed:stripe"),
        (RefundsDue { provider }, "refunds_due:stripe"), (Unmatched { provider }, "unmatched:stripe"),
        (Partner { partner: PartnerId(3) }, "partner:3"), (Tax { rate_ppm: 81_000 }, "tax:8.1"),
        (Tax { rate_ppm: 190_000 }, "tax:19"), (Bank, "bank"), (Organiser, "organiser"), (Vouchers, "vouchers"),
        (Clearing, "seasons"), (ResaleProfit, "resale_profit"), (FeeIncome, "fee_income"),
        (ProviderCost, "provider_cost"), (PromotionCost, "promotion_cost"),
    ];
    #[rustfmt::skip] // A table.
    let causes = [
        (Cause::Sale, "sale"), (Cause::Return, "return"), (Cause::Exchange, "exchange"), (Cause::Resale, "resale"),
        (Cause::Referral, "referral"), (Cause::Stray, "stray"), (Cause::Refund, "refund"),
        (Cause::Dispute, "dispute"), (Cause::Transfer, "transfer"), (Cause::Opening, "opening"),
    ];
    for ((account, account_name), (cause, cause_name)) in accounts.into_iter().zip(causes.into_iter().cycle()) {
        let mut history = History::default();
        history.add_changes(&["anna"]);
        history.postings[0].cause = cause;
        Arc::make_mut(&mut history.postings[0].legs)[0].account = account;
        let money = history.event_logs()[1].line(0).unwrap().money.unwrap();
        assert_eq!((&*money.legs[0].account, &*money.cause), (account_name, cause_name));
    }
}

#[test]
fn genuine_export_verifies_and_reports_what_is_proven() {
    let file = export();
    let verdict = check(&file).unwrap();
    // Four changes, four postings and five cluster records, of which the saved checkpoint covers 2 + 2 + 3.
    assert_eq!((verdict.trails, verdict.records, verdict.kept_records), (3, 13, 7));
    let saved = format!("\u{feff}{}\r\n", file.replace('\n', "\r\n"));
    assert_eq!(check(&saved).unwrap(), verdict);
    assert_eq!(check(file.trim_end()).unwrap(), verdict);
    let utf16: Vec<u8> = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert!(matches!(verify(&utf16[..], &[], None), Err(VerifyError::Utf16)));

    let message = |key| verify(file.as_bytes(), &[], key).unwrap().to_string();
    assert!(
        message(None).starts_with("consistent:")
            && message(None).contains("only that the file is internally consistent")
    );
    assert!(message(Some(&signer().key)).contains("could have rewritten all records"));
}

#[test]
fn any_changed_byte_is_traced_to_its_record() {
    let (file, mut start) = (export(), 0);
    for line in file.split_inclusive('\n') {
        let record = line.split_once(' ').and_then(|(_, json)| serde_json::from_str(json).ok());
        let record: Option<onsale_api::audit::line::Line> = record;
        for at in start..start + line.len() {
            let mut bytes = file.clone().into_bytes();
            bytes[at] ^= 1 << (at % 8);
            let error = verify(&bytes[..], &[], None).expect_err(&format!("byte {at}"));
            if let Some(record) = &record {
                let expected = format!("record {} of {:?} was changed", record.number, record.trail);
                assert!(error.to_string().starts_with(&expected), "byte {at}: {error}");
            }
        }
        start += line.len();
    }
}

#[test]
fn removed_inserted_swapped_and_truncated_records_are_identified() {
    let assert_error = |error: String, number: u32, cause: &str| {
        let expected = format!("record {number} of {CHANGES:?} {cause}");
        assert!(error.starts_with(&expected), "{error}");
    };
    let removed = forged(|lines, at| drop(lines.remove(at + 1)));
    assert_error(removed, 2, "was removed or moved");
    let swapped = forged(|lines, at| lines.swap(at + 1, at + 2));
    assert_error(swapped, 2, "was removed or moved");
    let inserted = forged(|lines, at| lines.insert(at + 2, lines[at].clone()));
    assert_error(inserted, 3, "was removed or moved");
    let truncated = forged(|lines, at| drop(lines.remove(at + 3)));
    assert_error(truncated, 4, "is missing");
    let fifth = |line: &str| rewritten(line, r#""number":4"#, r#""number":5"#);
    let appended = forged(|lines, at| lines.insert(at + 4, fifth(&lines[at + 3])));
    assert_error(appended, 5, "was added");
    let cut = forged(|lines, at| drop(lines.remove(at - 2)));
    assert!(cut.starts_with(r#"record 5 of "cluster" is missing"#), "{cut}");
}

#[test]
fn rehashed_record_is_located_between_two_tree_heads() {
    let message = forged(|lines, at| lines[at + 2] = rewritten(&lines[at + 2], "anna", "eve"));
    let expected = format!("records 3 to 4 of {CHANGES:?} do not match the tree head in cluster record 4");
    assert!(message.starts_with(&expected), "{message}");
}

#[test]
fn real_ledger_must_not_be_dropped() {
    let dropped = |name: &str| format!("the audit log {name:?} was signed but is missing");
    assert_eq!(forged(|lines, at| drop(lines.drain(at - 1..at + 4))), dropped(CHANGES));
    assert_eq!(forged(|lines, at| lines.truncate(at + 4)), dropped(MONEY));

    // Appending a reopening does not let the key holder drop the ledger.
    let (mut history, _) = fixture("anna");
    history.records.push(reopening(START_MS + 9));
    history.postings.clear();
    let message = check(&history.export(&signer())).unwrap_err().to_string();
    assert_eq!(message, dropped(MONEY));
}

fn reopening(at_ms: u64) -> Record {
    Record { kind: CommandKind::ReopenSale as u8, ..record(at_ms, "anna") }
}

#[test]
fn test_ledger_may_be_dropped_only_after_its_incarnation_was_reopened() {
    let check = |file: &str| verify(file.as_bytes(), &[], None);
    // Test run 3 follows reopenings that have no record. In the last case, the ledger predates the first change.
    for (run, began_ms, created_ms) in [(0, START_MS + 5, START_MS), (3, START_MS + 5, START_MS), (0, START_MS, 0)] {
        let mut history = History { test_run: Some(run), ..History::default() };
        history.add_changes(&["anna"]);
        history.postings[0].at_ms = began_ms;
        history.checkpoint(&signer());
        let ended = format!("event/7/trial-{run}/{created_ms}/{began_ms}");

        // Reopening another event with the same ID does not excuse the missing ledger.
        let mut recreated = history.clone();
        recreated.postings.clear();
        let mut logs = recreated.event_logs();
        recreated.records = vec![record(START_MS - 1, "eve"), reopening(START_MS + 9)];
        logs.extend(recreated.event_logs());
        let file = recreated.export_with(&signer(), logs);
        assert!(matches!(check(&file), Err(VerifyError::Dropped(name)) if name == ended));

        // Reopening the event itself does, but the ledger of the next test run is required.
        history.records.push(reopening(START_MS + 9));
        history.postings[0].at_ms = START_MS + 9;
        history.test_run = Some(run + 1);
        let file = history.export(&signer());
        let verdict = check(&file).unwrap();
        assert_eq!(verdict.ended_trials, [ended].into());
        assert!(verdict.to_string().contains("Not checked"));
        let current = format!("event/7/trial-{}", run + 1);
        let (truncated, _) = file.split_once(&format!("trail {current}")).unwrap();
        assert!(matches!(check(truncated), Err(VerifyError::Dropped(name)) if name.starts_with(&current)));
    }
}

#[test]
fn wrong_signer_is_detected_by_key_or_saved_checkpoint() {
    let (mut history, saved) = fixture("anna");
    let file = history.export(&Signer::new(&[2; 32]));
    assert!(matches!(check(&file), Err(VerifyError::AnotherSigner { .. })));
    let message = verify(file.as_bytes(), &[saved], None).unwrap_err().to_string();
    assert!(message.starts_with("the saved checkpoint noon is not signed by"), "{message}");
}

#[test]
fn rewrite_by_key_holder_is_detected_only_by_saved_checkpoint() {
    let file = fixture("eve").0.export(&signer());
    assert!(verify(file.as_bytes(), &[], Some(&signer().key)).is_ok());
    let message = check(&file).unwrap_err().to_string();
    let expected = r#"records 1 to 3 of "cluster" do not match the saved checkpoint noon"#;
    assert!(message.starts_with(expected), "{message}");

    let mut shorter = History::default();
    shorter.add_changes(&["anna"]);
    assert!(matches!(check(&shorter.export(&signer())), Err(VerifyError::Behind { .. })));
}

#[test]
fn cached_tree_has_same_root_as_new_tree() {
    let (mut history, mut trees) = (History::default(), MerkleTrees::default());
    history.add_changes(&["anna"; 5]);
    let older = history.event_logs();
    history.add_changes(&["bo"; 6]);
    for logs in [&older, &history.event_logs(), &older] {
        assert_eq!(trees.root(&logs[0]), MerkleTrees::default().root(&logs[0]));
    }
}

/// Collects all pages of a search, as if each log were in a separate group.
fn search_all(logs: &[AuditLog], role: Role, mut query: Query) -> Vec<(String, u64)> {
    let mut found = Vec::new();
    loop {
        let search = Search::new(query.clone(), role, None).unwrap();
        let page = search.merge(logs.chunks(1).map(|group| search.run(group)).collect());
        // The limit applies to each group, so it ends the pages at different records.
        if query.max_scan.is_none() {
            assert_eq!(page, search.run(logs));
        }
        found.extend(page.records.into_iter().map(|it| (it.trail, it.number)));
        query.page = page.next_page;
        if query.page.is_none() {
            return found;
        }
    }
}

#[test]
fn every_page_size_returns_each_record_once() {
    let logs = fixture("anna").0.logs();
    let all = search_all(&logs, Role::Auditor, Query::default());
    assert_eq!((all.len(), &all[0]), (9, &(MONEY.to_owned(), 4)));
    for page_size in (1..10).map(Some) {
        let query = Query { page_size, ..Query::default() };
        assert_eq!(search_all(&logs, Role::Auditor, query), all);
    }
}

#[test]
fn limited_scan_stops_early_and_misses_nothing() {
    let logs = fixture("anna").0.logs();
    let query = |text: &str| serde_urlencoded::from_str::<Query>(text).unwrap();
    let search = Search::new(query("actor=nobody&max_scan=2"), Role::Auditor, None);
    let page = search.unwrap().run(&logs);
    assert!(page.records.is_empty() && page.next_page.is_some());
    for filter in ["actor=anna", "page_size=1", "page_size=3"] {
        let all = search_all(&logs, Role::Auditor, query(filter));
        for max in 0..6 {
            let limited = query(&format!("{filter}&max_scan={max}"));
            assert_eq!(search_all(&logs, Role::Auditor, limited), all);
        }
    }
}

#[test]
fn page_loads_only_a_few_archived_events() {
    let events = Vec::from_iter((1..=50).map(|id| {
        let records = [0, 15].map(|ms| record(START_MS + id * 10 + ms, "anna"));
        (SaleId(id), Arc::new(SaleLog::new(records.into())))
    }));
    let periods = Vec::from_iter(events.iter().map(|(id, log)| (*id, log.period_ms())));
    let (mut query, mut times) = (Query::default(), Vec::new());
    while times.is_empty() || query.page.is_some() {
        let mut search = Search::new(query.clone(), Role::Auditor, None).unwrap();
        let skipped = search.skip_archived(&periods);
        assert!(skipped.len() >= 40);
        let loaded = events.iter().filter(|(id, _)| !skipped.contains(id));
        let logs = Vec::from_iter(loaded.flat_map(|(id, log)| AuditLog::of_event(*id, log)));
        let page = search.merge(vec![search.run(&logs)]);
        assert!(!page.records.is_empty());
        times.extend(page.records.iter().map(|it| onsale_api::timestamp::parse(&it.at)));
        query.page = page.next_page;
    }
    assert_eq!(times.len(), 100);
    assert!(times.is_sorted_by(|a, b| a > b));
}

#[test]
fn search_respects_filters_and_role() {
    let logs = fixture("anna").0.logs();
    let count = |role, query: &str| search_all(&logs, role, serde_urlencoded::from_str(query).unwrap()).len();
    for (query, expected) in [
        ("actor=anna", 2),
        ("actor=+Anna", 2),
        ("destinations=true", 0),
        ("route=/pause", 5),
        ("route=/prices", 0),
        ("kind=money", 4),
        ("from=2026-01-01T00:00:00.001Z", 4),
        ("until=2026-01-01T00:00:00.001Z&kind=changes", 3),
    ] {
        assert_eq!(count(Role::Auditor, query), expected, "{query}");
    }
    assert_eq!(count(Role::Sre, ""), 5, "postings must be hidden");
    for invalid in ["from=soon", "page=x", "page_size=0", "page_size=1001"] {
        let query = serde_urlencoded::from_str(invalid).unwrap();
        assert!(Search::new(query, Role::Auditor, None).is_err(), "{invalid}");
    }
}

#[test]
fn record_of_a_former_route_is_unchanged_and_matches_the_current_one() {
    let route = "POST /v1/events/{event_id}/books/close";
    let caller = Byline { route: route.into(), ..Byline::decode(&*encoded_caller("anna")).unwrap() };
    let stored = Record { principal: Arc::new(caller.encode_to_vec()), ..record(START_MS, "anna") };
    let logs = Vec::from_iter(AuditLog::of_event(SaleId(7), &Arc::new(SaleLog::new(vec![stored]))));
    assert_eq!(logs[0].line(0).unwrap().change.unwrap().route, route);
    for (part, expected) in [
        ("/books/close", 1),
        ("/ledger/close", 1),
        ("POST /v1/events/{event_id}/ledger", 1),
        ("GET /v1/events/{event_id}/ledger", 0),
        ("/ledger/transfers", 0),
    ] {
        let query = Query { route: Some(part.into()), ..Query::default() };
        assert_eq!(search_all(&logs, Role::Auditor, query).len(), expected, "{part}");
    }
}

#[test]
#[ignore = "slow: searches a million records"]
fn search_handles_a_year_of_records() {
    const EVENTS: u64 = 1_000;
    const PER_EVENT: u64 = 1_000;
    let event_logs = |event_id: SaleId| {
        let actor = |number| {
            if (event_id, number) == (SaleId(500), 0) { "rare" } else { "anna" }
        };
        let records = (0..PER_EVENT).map(|number| {
            // This step spreads a million records over 365 days.
            let at_ms = START_MS + (number * EVENTS + event_id.0) * 31_536;
            record(at_ms, actor(number))
        });
        AuditLog::of_event(event_id, &Arc::new(SaleLog::new(records.collect())))
    };
    let logs: Vec<AuditLog> = (1..=EVENTS).map(SaleId).flat_map(event_logs).collect();
    for (query, expected) in [("", 100), ("until=2026-07-01", 100), ("actor=rare", 1), ("route=/refund", 0)] {
        let query = Query { kind: Some(Kind::Changes), ..serde_urlencoded::from_str(query).unwrap() };
        let name = serde_urlencoded::to_string(&query).unwrap();
        let start = Instant::now();
        let page = Search::new(query, Role::Auditor, None).unwrap().run(&logs);
        println!("{} records, {name}: {:?}", EVENTS * PER_EVENT, start.elapsed());
        assert_eq!(page.records.len(), expected);
    }
}
