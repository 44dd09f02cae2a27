//! Exports of a small history, forged in every way; the bytes of leaves; searches.

use std::sync::Arc;
use std::time::Instant;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use domain::audit_log::{AuditLog as SaleLog, DELETION, Record};
use domain::command::CommandKind;
use domain::ids::{OrderId, PartnerId};
use domain::ledger::{Account, Cause, Leg, Posting};
use domain::price::Word;
use domain::rejection::Rejection;
use domain::stored::Stored as _;
use domain::waiting_room::merkle::leaf_hash;
use onsale_auth::role::Role;
use prost::Message as _;
use proto::log::v1::map_change::Change;
use proto::log::v1::{AuditRecord, Byline, ExtendTrail, MapChange, Seal};

use crate::export::{self, Lines, Signed};
use crate::log::AuditLog;
use crate::note::Signer;
use crate::search::{Kind, Query, Search};
use crate::trees::Trees;
use crate::verify::{Fault, Kept, Verdict, verify};

/// 2026-01-01.
const START_MS: u64 = 1_767_225_600_000;
const CHANGES: &str = "event/7/changes/1767225600000";
const MONEY: &str = "event/7/money/1767225600000";

fn byline(actor: &str) -> Vec<u8> {
    let byline = Byline {
        actor: actor.into(),
        role: "organiser".into(),
        route: "POST /v1/events/{event_id}/pause".into(),
        right: "sales:pause".into(),
        object: "/v1/events/7/pause".into(),
        event_id: 7,
        call: vec![1; 16].into(),
        body_sha256: vec![0xab; 32].into(),
        is_outcome_unknown: false,
        organiser: String::new(),
    };
    byline.encode_to_vec()
}

fn record(at_ms: u64, actor: &str) -> Record {
    Record {
        at_ms,
        kind: CommandKind::PauseSale as u8,
        rejection: 0,
        byline: Arc::new(byline(actor)),
    }
}

/// A cluster with event 7.
#[derive(Clone, Default)]
struct History {
    cluster: cluster::map::Trail,
    records: Vec<Record>,
    postings: Vec<Posting>,
    trial: Option<u32>,
}

impl History {
    /// Adds a change and a posting for each actor, two to a millisecond.
    fn act(&mut self, actors: &[&str]) {
        for actor in actors {
            let at_ms = START_MS + self.records.len() as u64 / 2;
            self.records.push(record(at_ms, actor));
            let leg = |account, amount| Leg {
                account,
                currency: *b"EUR",
                amount,
            };
            self.postings.push(Posting {
                at_ms,
                cause: Cause::Sale,
                order: OrderId(5),
                legs: Arc::new([
                    leg(Account::Provider { provider: 0 }, 2500),
                    leg(Account::Organiser, -2500),
                ]),
            });
        }
    }

    fn of_event(&self) -> Vec<AuditLog> {
        let providers = vec![Word::new("stripe").unwrap()];
        let stored = (
            (self.records.clone(), self.trial),
            (providers, self.postings.clone()),
        );
        let trails = SaleLog::from_bytes(&stored.to_bytes()).unwrap();
        AuditLog::of_event(7, &Arc::new(trails)).collect()
    }

    fn trails(&self) -> Vec<AuditLog> {
        let mut trails = self.of_event();
        trails.push(AuditLog::of_cluster(self.cluster.clone()));
        trails
    }

    fn change_map(&mut self, record: Option<AuditRecord>, change: Option<Change>) {
        let change = MapChange {
            at_ms: START_MS,
            record,
            change,
            ..MapChange::default()
        };
        self.cluster.apply(change, Ok(()));
    }

    fn checkpoint(&mut self, signer: &Signer) -> Signed {
        let seals = Trees::default().seals(1, &self.of_event(), &self.cluster);
        self.change_map(None, Some(Change::ExtendTrail(ExtendTrail { seals })));
        let size = self.cluster.len() as u64;
        let root = Trees::default().root(&AuditLog::of_cluster(self.cluster.clone()));
        Signed {
            checkpoint: signer.checkpoint(size, root),
            key: signer.key.to_string(),
            size,
        }
    }

    /// Exports in pages of three records.
    fn export(&mut self, signer: &Signer) -> String {
        self.export_with(signer, self.of_event())
    }

    fn export_with(&mut self, signer: &Signer, mut trails: Vec<AuditLog>) -> String {
        let (signed, mut file) = (self.checkpoint(signer), Vec::new());
        trails.push(AuditLog::of_cluster(self.cluster.clone()));
        let get = |path: &str| {
            let asked: Lines = serde_urlencoded::from_str(path.split_once('?').unwrap().1)?;
            let trail = trails
                .iter()
                .find(|trail| asked.trail.as_ref() == Some(&trail.name));
            let wanted = (asked.after..asked.through.unwrap()).take(3);
            let lines = wanted.filter_map(|at| Some(trail?.line(at as usize)?.exported()));
            Ok(lines.collect::<String>().into_bytes())
        };
        export::write(&signed, &get, &mut file).unwrap();
        String::from_utf8(file).unwrap()
    }
}

fn signer() -> Signer {
    Signer::new(&[1; 32])
}

/// Returns a history, and the checkpoint that was kept after two of its four changes.
fn night(first: &str) -> (History, Kept) {
    let mut history = History::default();
    let made = AuditRecord {
        byline: byline("root").into(),
        change: "put_key".into(),
        subject: "key anna".into(),
        ..AuditRecord::default()
    };
    history.change_map(Some(made), None);
    history.act(&[first, "bo"]);
    let note = history.checkpoint(&signer()).checkpoint;
    history.act(&["anna", "cem"]);
    (
        history,
        Kept {
            name: "noon".into(),
            note,
        },
    )
}

fn check(file: &str) -> Result<Verdict, Fault> {
    verify(file.as_bytes(), &[night("anna").1], Some(&signer().key))
}

fn export() -> String {
    night("anna").0.export(&signer())
}

/// Returns what is said of the export after `forge` has changed its lines; that gets the place of the event's first change.
fn forged(forge: impl FnOnce(&mut Vec<String>, usize)) -> String {
    let mut lines: Vec<String> = export().lines().map(str::to_owned).collect();
    let heading = lines
        .iter()
        .position(|line| *line == format!("trail {CHANGES}"));
    forge(&mut lines, heading.unwrap() + 1);
    check(&(lines.join("\n") + "\n")).unwrap_err().to_string()
}

/// Changes a record and computes its hash anew.
fn rewritten(line: &str, from: &str, to: &str) -> String {
    let json = line.split_once(' ').unwrap().1.replace(from, to);
    format!("{} {json}", STANDARD.encode(leaf_hash(json.as_bytes())))
}

#[test]
fn the_bytes_of_leaves_never_change() {
    let (mut history, _) = night("anna");
    history.records[0].rejection = Rejection::UnknownOrder.about().number;
    let trails = history.trails();
    let text = |trail: usize, at| trails[trail].line(at).unwrap().text();
    let call = |actor: &str| {
        format!(
            r#""at":"2026-01-01T00:00:00Z","event_id":7,"change":{{"actor":"{actor}","role":"organiser","route":"POST /v1/events/{{event_id}}/pause","object":"/v1/events/7/pause","call":"01010101-0101-0101-0101-010101010101","body_sha256":"{}""#,
            "ab".repeat(32)
        )
    };
    let (anna, root) = (call("anna"), call("root"));
    assert_eq!(
        text(0, 0),
        format!(
            r#"{{"trail":"{CHANGES}","number":1,{anna},"command":"pause_sale","outcome":"UNKNOWN_ORDER"}}}}"#
        )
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
    let seal = format!(
        r#"{{"trail":"cluster","number":3,"at":"2026-01-01T00:00:00Z","seal":{{"trail":"{MONEY}","group":1,"size":2,"root":""#
    );
    assert!(text(2, 2).starts_with(&seal), "{}", text(2, 2));
}

#[test]
fn the_bytes_of_seals_calls_and_deletions_never_change() {
    let mut history = History::default();
    let seals = vec![Seal {
        trail: MONEY.into(),
        group_id: 1,
        size: 2,
        root: vec![0; 32].into(),
    }];
    history.change_map(None, Some(Change::ExtendTrail(ExtendTrail { seals })));
    let call = Byline {
        actor: "anna".into(),
        is_outcome_unknown: true,
        ..Byline::default()
    };
    let call = AuditRecord {
        byline: call.encode_to_vec().into(),
        ..AuditRecord::default()
    };
    history.change_map(Some(call), None);
    history.records.push(Record {
        kind: DELETION,
        byline: Arc::default(),
        ..record(START_MS + 1, "")
    });
    let trails = history.trails();
    let text = |trail: usize, at| trails[trail].line(at).unwrap().text();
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

/// Reports use the same names, and could be tempted to improve them.
#[test]
fn the_names_of_accounts_and_causes_in_leaves_never_change() {
    use Account::*;
    let provider = 0;
    #[rustfmt::skip] // A table.
    let accounts = [
        (Provider { provider }, "provider:stripe"), (Disputed { provider }, "disputed:stripe"),
        (RefundsDue { provider }, "refunds_due:stripe"), (Unmatched { provider }, "unmatched:stripe"),
        (Partner { partner: PartnerId(3) }, "partner:3"), (Tax { rate_ppm: 81_000 }, "tax:8.1"),
        (Tax { rate_ppm: 190_000 }, "tax:19"), (Bank, "bank"), (Organiser, "organiser"), (Vouchers, "vouchers"),
        (Seasons, "seasons"), (ResaleProfit, "resale_profit"), (FeeIncome, "fee_income"),
        (ProviderCost, "provider_cost"), (PromotionCost, "promotion_cost"),
    ];
    #[rustfmt::skip] // A table.
    let causes = [
        (Cause::Sale, "sale"), (Cause::Return, "return"), (Cause::Exchange, "exchange"), (Cause::Resale, "resale"),
        (Cause::Referral, "referral"), (Cause::Stray, "stray"), (Cause::Refund, "refund"),
        (Cause::Dispute, "dispute"), (Cause::Transfer, "transfer"), (Cause::Opening, "opening"),
    ];
    for ((account, account_name), (cause, cause_name)) in
        accounts.into_iter().zip(causes.into_iter().cycle())
    {
        let mut history = History::default();
        history.act(&["anna"]);
        history.postings[0].cause = cause;
        Arc::make_mut(&mut history.postings[0].legs)[0].account = account;
        let money = history.of_event()[1].line(0).unwrap().money.unwrap();
        assert_eq!(
            (&*money.legs[0].account, &*money.cause),
            (account_name, cause_name)
        );
    }
}

#[test]
fn a_true_export_is_true_however_it_was_saved_and_says_what_is_proven() {
    let file = export();
    let verdict = check(&file).unwrap();
    assert_eq!(
        (verdict.trails, verdict.records, verdict.kept_records),
        (3, 13, 7)
    );
    let saved = format!("\u{feff}{}\r\n", file.replace('\n', "\r\n"));
    assert_eq!(check(&saved).unwrap(), verdict);
    assert_eq!(check(file.trim_end()).unwrap(), verdict);
    let utf16: Vec<u8> = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert!(matches!(verify(&utf16[..], &[], None), Err(Fault::Utf16)));

    let said = |key| verify(file.as_bytes(), &[], key).unwrap().to_string();
    assert!(
        said(None).starts_with("consistent:")
            && said(None).contains("only that the file is internally consistent")
    );
    assert!(said(Some(&signer().key)).contains("could have rewritten all records"));
}

#[test]
fn each_changed_byte_is_found_and_its_record_named() {
    let (file, mut start) = (export(), 0);
    for line in file.split_inclusive('\n') {
        let record = line
            .split_once(' ')
            .and_then(|(_, json)| serde_json::from_str(json).ok());
        let record: Option<crate::line::Line> = record;
        for at in start..start + line.len() {
            let mut bytes = file.clone().into_bytes();
            bytes[at] ^= 1 << (at % 8);
            let fault = verify(&bytes[..], &[], None).expect_err(&format!("byte {at}"));
            if let Some(record) = &record {
                let named = format!("record {} of {:?} was changed", record.number, record.trail);
                assert!(fault.to_string().starts_with(&named), "byte {at}: {fault}");
            }
        }
        start += line.len();
    }
}

#[test]
fn records_that_were_removed_inserted_swapped_or_cut_off_are_named() {
    let names = |said: String, number: u32, what: &str| {
        let named = format!("record {number} of {CHANGES:?} {what}");
        assert!(said.starts_with(&named), "{said}");
    };
    names(
        forged(|lines, at| drop(lines.remove(at + 1))),
        2,
        "was removed or moved",
    );
    names(
        forged(|lines, at| lines.swap(at + 1, at + 2)),
        2,
        "was removed or moved",
    );
    names(
        forged(|lines, at| lines.insert(at + 2, lines[at].clone())),
        3,
        "was removed or moved",
    );
    names(
        forged(|lines, at| drop(lines.remove(at + 3))),
        4,
        "is missing",
    );
    let fifth = |line: &str| rewritten(line, r#""number":4"#, r#""number":5"#);
    names(
        forged(|lines, at| lines.insert(at + 4, fifth(&lines[at + 3]))),
        5,
        "was added",
    );
    let cut = forged(|lines, at| drop(lines.remove(at - 2)));
    assert!(
        cut.starts_with(r#"record 5 of "cluster" is missing"#),
        "{cut}"
    );
}

#[test]
fn a_record_with_a_new_hash_is_found_between_two_seals() {
    let said = forged(|lines, at| lines[at + 2] = rewritten(&lines[at + 2], "anna", "eve"));
    let named =
        format!("records 3 to 4 of {CHANGES:?} do not match the tree head in cluster record 4");
    assert!(said.starts_with(&named), "{said}");
}

#[test]
fn real_books_may_never_go() {
    let dropped = |name: &str| format!("the audit log {name:?} was signed but is missing");
    assert_eq!(
        forged(|lines, at| drop(lines.drain(at - 1..at + 4))),
        dropped(CHANGES)
    );
    assert_eq!(forged(|lines, at| lines.truncate(at + 4)), dropped(MONEY));

    // The key's holder appends a reopening.
    let (mut history, _) = night("anna");
    history.records.push(reopening(START_MS + 9));
    history.postings.clear();
    let said = check(&history.export(&signer())).unwrap_err().to_string();
    assert_eq!(said, dropped(MONEY));
}

fn reopening(at_ms: u64) -> Record {
    Record {
        kind: CommandKind::ReopenSale as u8,
        ..record(at_ms, "anna")
    }
}

#[test]
fn a_trials_books_may_go_only_with_a_reopening_in_their_own_life() {
    let check = |file: &str| verify(file.as_bytes(), &[], None);
    // Trial 3 follows reopenings that have no record. In life 0 the books begin before the first change.
    for (trial, began_ms, life) in [
        (0, START_MS + 5, START_MS),
        (3, START_MS + 5, START_MS),
        (0, START_MS, 0),
    ] {
        let mut history = History {
            trial: Some(trial),
            ..History::default()
        };
        history.act(&["anna"]);
        history.postings[0].at_ms = began_ms;
        history.checkpoint(&signer());
        let ended = format!("event/7/trial-{trial}/{life}/{began_ms}");

        let mut other_life = history.clone();
        other_life.postings.clear();
        let mut trails = other_life.of_event();
        other_life.records = vec![record(START_MS - 1, "eve"), reopening(START_MS + 9)];
        trails.extend(other_life.of_event());
        let file = other_life.export_with(&signer(), trails);
        assert!(matches!(check(&file), Err(Fault::Dropped(name)) if name == ended));

        history.records.push(reopening(START_MS + 9));
        history.postings[0].at_ms = START_MS + 9;
        history.trial = Some(trial + 1);
        let file = history.export(&signer());
        let verdict = check(&file).unwrap();
        assert_eq!(verdict.ended_trials, [ended].into());
        assert!(verdict.to_string().contains("Not checked"));
        let present = format!("event/7/trial-{}", trial + 1);
        let (without_the_present, _) = file.split_once(&format!("trail {present}")).unwrap();
        assert!(
            matches!(check(without_the_present), Err(Fault::Dropped(name)) if name.starts_with(&present))
        );
    }
}

#[test]
fn another_signer_is_found_by_the_key_or_by_a_kept_checkpoint() {
    let (mut history, kept) = night("anna");
    let file = history.export(&Signer::new(&[2; 32]));
    assert!(matches!(check(&file), Err(Fault::AnotherSigner { .. })));
    let said = verify(file.as_bytes(), &[kept], None)
        .unwrap_err()
        .to_string();
    assert!(
        said.starts_with("the saved checkpoint noon is not signed by"),
        "{said}"
    );
}

#[test]
fn history_that_the_keys_holder_wrote_anew_is_found_only_by_a_kept_checkpoint() {
    let file = night("eve").0.export(&signer());
    assert!(verify(file.as_bytes(), &[], Some(&signer().key)).is_ok());
    let said = check(&file).unwrap_err().to_string();
    let named = r#"records 1 to 3 of "cluster" do not match the saved checkpoint noon"#;
    assert!(said.starts_with(named), "{said}");

    let mut shorter = History::default();
    shorter.act(&["anna"]);
    assert!(matches!(
        check(&shorter.export(&signer())),
        Err(Fault::Behind { .. })
    ));
}

#[test]
fn a_tree_that_was_kept_gives_the_root_of_a_new_one() {
    let (mut history, mut trees) = (History::default(), Trees::default());
    history.act(&["anna"; 5]);
    let older = history.of_event();
    history.act(&["bo"; 6]);
    for trails in [&older, &history.of_event(), &older] {
        assert_eq!(trees.root(&trails[0]), Trees::default().root(&trails[0]));
    }
}

/// Returns all that a search finds, page by page, with each trail in a group of its own.
fn found(trails: &[AuditLog], role: Role, mut query: Query) -> Vec<(String, u64)> {
    let mut found = Vec::new();
    loop {
        let search = Search::new(query.clone(), role, None).unwrap();
        let page = search.merge(trails.chunks(1).map(|group| search.run(group)).collect());
        assert_eq!(page, search.run(trails));
        found.extend(
            page.records
                .into_iter()
                .map(|line| (line.trail, line.number)),
        );
        query.page = page.next_page;
        if query.page.is_none() {
            return found;
        }
    }
}

#[test]
fn pages_of_any_size_bring_each_record_once() {
    let trails = night("anna").0.trails();
    let all = found(&trails, Role::Auditor, Query::default());
    assert_eq!((all.len(), &all[0]), (9, &(MONEY.to_owned(), 4)));
    for page_size in (1..10).map(Some) {
        assert_eq!(
            found(
                &trails,
                Role::Auditor,
                Query {
                    page_size,
                    ..Query::default()
                }
            ),
            all
        );
    }
}

#[test]
fn a_search_keeps_to_its_filters_and_to_the_role() {
    let trails = night("anna").0.trails();
    let count =
        |role, query: &str| found(&trails, role, serde_urlencoded::from_str(query).unwrap()).len();
    for (query, wanted) in [
        ("actor=anna", 2),
        ("route=/pause", 5),
        ("route=/prices", 0),
        ("kind=money", 4),
        ("from=2026-01-01T00:00:00.001Z", 4),
        ("until=2026-01-01T00:00:00.001Z&kind=changes", 3),
    ] {
        assert_eq!(count(Role::Auditor, query), wanted, "{query}");
    }
    assert_eq!(count(Role::Sre, ""), 5, "no money");
    for wrong in ["from=soon", "page=x", "page_size=0", "page_size=1001"] {
        let query = serde_urlencoded::from_str(wrong).unwrap();
        assert!(Search::new(query, Role::Auditor, None).is_err(), "{wrong}");
    }
}

#[test]
#[ignore = "slow: searches a million records"]
fn a_year_of_records_is_searched() {
    const EVENTS: u64 = 1_000;
    const EACH: u64 = 1_000;
    let of_event = |event_id: u64| {
        let actor = |number| {
            if (event_id, number) == (500, 0) {
                "rare"
            } else {
                "anna"
            }
        };
        let records = (0..EACH).map(|number| {
            record(
                START_MS + (number * EVENTS + event_id) * 31_536,
                actor(number),
            )
        });
        AuditLog::of_event(event_id, &Arc::new(SaleLog::new(records.collect())))
    };
    let trails: Vec<AuditLog> = (1..=EVENTS).flat_map(of_event).collect();
    for (query, wanted) in [
        ("", 100),
        ("until=2026-07-01", 100),
        ("actor=rare", 1),
        ("route=/refund", 0),
    ] {
        let query = Query {
            kind: Some(Kind::Changes),
            ..serde_urlencoded::from_str(query).unwrap()
        };
        let name = serde_urlencoded::to_string(&query).unwrap();
        let begun = Instant::now();
        let page = Search::new(query, Role::Auditor, None)
            .unwrap()
            .run(&trails);
        println!("{} records, {name}: {:?}", EVENTS * EACH, begun.elapsed());
        assert_eq!(page.records.len(), wanted);
    }
}
