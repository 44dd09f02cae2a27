//! Tests editing, merging and previewing an event's price list, policy and sales window.

use std::sync::Arc;

use onsale_prices::policy::PolicyContext;
use serde_json::{Value, json};

use super::*;
use crate::time_zone::Zone;
use crate::timestamp;

const PRICES: &str = include_str!("../../../../../config/prices/theatre.toml");
const POLICY: &str = include_str!("../../../../../config/policies/theatre.toml");
const START: &str = "2083-03-26T19:30:00+01:00";

fn saved(prices: &str, policy: &str) -> Saved {
    let map = onsale_plan::read(onsale_plan::THEATRE, &onsale_plan::Options::default()).unwrap().seat_map;
    let starts_at_ms = timestamp::parse(START).unwrap();
    Saved {
        prices: prices.into(),
        policy: Arc::new(onsale_domain::event::policy::Policy { source: policy.into(), ..Default::default() }),
        known: PolicyContext {
            sections: map.sections.iter().map(|it| it.name.clone()).collect(),
            starts_at_ms: starts_at_ms as u64,
            ..PolicyContext::default()
        },
        map: Arc::new(map),
        zone: Zone::find("Europe/Berlin").unwrap(),
        starts_at_ms,
        ..Saved::default()
    }
}

/// Edits the values of the price list and the policy as a form does.
fn edit(saved: &Saved, change: impl FnOnce(&mut Value, &mut Value)) -> ChangeTerms {
    let Terms { mut prices, mut policy, .. } = saved.terms();
    change(&mut prices.values, &mut policy.values);
    let [prices, policy] = [prices, policy]
        .map(|file| Some(FileEdit { base: file.text, text: None, values: file.values.as_object().cloned() }));
    ChangeTerms { prices, policy, ..ChangeTerms::default() }
}

fn rows(list: &mut Value) -> &mut Vec<Value> {
    list.as_array_mut().unwrap()
}

fn paths(draft: &Draft) -> Vec<String> {
    let errors = draft.errors.iter().map(|it| &it.path);
    let conflicts = draft.conflicts.iter().map(|it| &it.path);
    errors.chain(conflicts).map(|path| path.join(".")).collect()
}

#[test]
fn edit_changes_only_its_own_bytes() {
    for prices in [PRICES.to_owned(), PRICES.replace('\n', "\r\n")] {
        let saved = saved(&prices, POLICY);
        let untouched = saved.draft(&edit(&saved, |_, _| ())).unwrap();
        assert!(!untouched.sets_prices && !untouched.sets_policy);
        let change = edit(&saved, |prices, policy| {
            prices["prices"]["Stalls"]["child"] = json!("29,50");
            prices["tax"]["rate"] = json!("20");
            prices["rule"][0]["until"] = json!("2083-07-01T12:00");
            policy["returns"]["refund_tiers"][1]["percent"] = json!("50");
        });
        let draft = saved.draft(&change).unwrap();
        let expected = prices.replace("child = 31", "child = \"29,50\"").replace("tax = 7", "tax = 20");
        assert_eq!(draft.prices.text, expected.replace("01-15T00:00:00+01", "07-01T12:00:00+02"));
        assert_eq!(draft.policy.text, POLICY.replace("80", "50"));
        draft.check().unwrap();
    }
}

#[test]
fn every_notation_takes_edits_and_keeps_its_comments() {
    let others = "Boxes = 5, Balcony = 5, 'stalls front' = 5";
    let lines = others.replace(", ", "\n");
    // The notations: the example files, inline tables, dotted keys, and table headers.
    for (prices, policy) in [
        (PRICES.to_owned(), POLICY),
        (
            format!("Currency = 'EUR' # a\ntype = {{ id = 'adult' }} # b\nprices = {{ STALLS = 9.50, {others} }}"),
            "# c\ntransfer = 'none'\nreturns.refund_tiers.before = '1d'",
        ),
        (
            format!("currency = 'EUR'\n# a\ntype.id = 'adult'\ntax.rate = 1\n[prices]\nStalls.Adult = 9 # b\n{lines}"),
            "# c\n[returns.exchange]\nbefore = '1d'",
        ),
        (
            format!("currency = 'EUR'\n# a\n[type]\nid = 'adult'\n[prices]\n{lines}\n[prices.Stalls]\nadult = 9 # b"),
            "[[returns]] # c\nnever = 'ADULT'",
        ),
    ] {
        let saved = saved(&prices, policy);
        let change = edit(&saved, |prices, policy| {
            rows(&mut prices["type"]).push(json!({ "id": "学生", "name": "\"Student\" # 1", "codes": ["007"] }));
            prices["prices"]["Stalls"] = json!({});
            prices["prices"]["Boxes"]["学生"] = json!("4");
            prices["tax"] = json!({ "rate": "8.875", "included": false });
            prices["rule"] = json!([{ "id": "new", "kind": "percent", "off": "5" }]);
            *policy = json!({ "transfer": "free", "returns": {}, "entry": [{ "times": "any" }] });
        });
        let draft = saved.draft(&change).unwrap();
        assert_eq!(draft.errors, [], "{}\n{}", draft.prices.text, draft.policy.text);
        for (file, edit) in [(draft.prices, change.prices.unwrap()), (draft.policy, change.policy.unwrap())] {
            assert_eq!(file.values.as_object(), edit.values.as_ref());
            let lines = edit.base.lines();
            for comment in lines.filter_map(|line| Some(&line[line.find('#')?..])) {
                assert!(file.text.contains(comment), "{comment} in {}", file.text);
            }
        }
    }
}

#[test]
fn errors_name_their_fields() {
    let saved = saved(PRICES, POLICY);
    let change = edit(&saved, |prices, _| {
        prices["prices"]["Boxes"] = json!({ "adult": "55 €", "child": "abc" });
        rows(&mut prices["fee"]).push(json!({ "name": "Postage" }));
        prices["rule"][0]["off"] = json!("150");
    });
    assert_eq!(
        paths(&saved.draft(&change).unwrap()),
        ["prices.prices.Boxes.child", "prices.fee.1.amount", "prices.rule.0.off"]
    );
    let without_press = edit(&saved, |prices, _| {
        rows(&mut prices["type"]).pop();
        prices["prices"]["Stalls"]["press"].take();
        prices["prices"]["Stalls front"]["press"].take();
    });
    assert_eq!(paths(&saved.draft(&without_press).unwrap()), ["policy.entry.1.types.0", "policy.returns.never.0"]);
}

#[test]
fn concurrent_edits_merge_and_conflicts_need_a_choice() {
    // We change the adult price in the stalls from 62 to 64, and a rule's price from 150 to 140.
    let mut change = edit(&saved(PRICES, POLICY), |prices, _| {
        prices["prices"]["Stalls"]["adult"] = json!("64");
        prices["rule"][2]["price"] = json!("140");
    });
    // Meanwhile, Ben saves another child price and a new rule. Both edits survive.
    let theirs = format!("{}\n# Ben\n[[rule]]\nid = 'ben'\nkind = 'set'\nprice = 9\n", PRICES.replace("= 31", "= 33"));
    let both = theirs.replace("= 62", "= 64").replace("= 150", "= 140");
    let draft = saved(&theirs, POLICY).draft(&change).unwrap();
    assert_eq!((draft.prices.text, draft.conflicts), (both.clone(), vec![]));
    assert!(!saved(&both, POLICY).draft(&change).unwrap().sets_prices);

    // If he also changed the adult price, the edits conflict.
    let clashing = saved(&theirs.replace("= 62", "= 70"), POLICY);
    let draft = clashing.draft(&change).unwrap();
    assert_eq!(paths(&draft), ["prices.prices.Stalls.adult"]);
    assert_eq!(draft.check().unwrap_err().status, 409);
    for (choice, price) in [(OnConflict::Keep, "= 70"), (OnConflict::Overwrite, "= 64")] {
        change.on_conflict = Some(choice);
        assert_eq!(clashing.draft(&change).unwrap().prices.text, both.replace("= 64", price));
    }

    // Editing the text itself keeps the comments of both sides.
    change.prices.as_mut().unwrap().text = Some(format!("# Ada\n{PRICES}"));
    let text = clashing.draft(&change).unwrap().prices.text;
    for part in ["# Ada", "# Ben", "= 33", "= 64", "\"ben\""] {
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn renamed_fee_is_never_charged_twice() {
    let versions = [("Booking fee", "Service"), ("Booking fee", "Handling"), ("amount = 2", "amount = 3")]
        .map(|(old, new)| PRICES.replace(old, new));
    // Indices into `versions`: both sides rename the fee, or one renames it while the other changes its amount.
    for (mine, theirs) in [(0, 1), (0, 2), (2, 0)] {
        for choice in [OnConflict::Keep, OnConflict::Overwrite] {
            let prices = Some(FileEdit { base: PRICES.into(), text: Some(versions[mine].clone()), values: None });
            let change = ChangeTerms { prices, on_conflict: Some(choice), ..ChangeTerms::default() };
            let mut draft = saved(&versions[theirs], "").draft(&change).unwrap();
            assert_eq!(rows(&mut draft.prices.values["fee"]).len(), 1);
        }
    }
}

#[test]
fn times_move_to_another_performance() {
    let mut other = saved(PRICES, "");
    let mut change = edit(&other, |_, policy| policy["entry"] = json!([{ "from": "2083-03-26T18:30" }]));
    let values =
        SalesWindow { sale_opens_at: Some("2083-01-10T10:00".into()), sale_closes_at: Some("2083-03-26T19:00".into()) };
    change.window = Some(WindowEdit { values, base: SalesWindow::default() });
    change.written_for = Some(START.into());
    // The other performance starts three days later and five hours earlier in the day, after summer time has begun.
    other.starts_at_ms = timestamp::parse("2083-03-29T14:30+02:00").unwrap();
    for (is_fixed, opens_at) in [(true, "2083-01-10T10:00"), (false, "2083-01-13T05:00")] {
        change.fixed_sale_dates = is_fixed;
        let draft = other.draft(&change).unwrap();
        assert_eq!(draft.policy.text, "[[entry]]\nfrom = 2083-03-29T13:30:00+02:00\n");
        assert_eq!(draft.window.sale_opens_at.as_deref(), Some(opens_at));
        assert_eq!(draft.window.sale_closes_at.as_deref(), Some("2083-03-29T14:00"));
        assert!(!draft.sets_prices);
    }
}

#[test]
fn example_follows_the_unsaved_terms() {
    let saved = saved(PRICES, POLICY);
    let change = edit(&saved, |prices, policy| {
        prices["prices"]["Stalls"]["adult"] = json!("50");
        policy["entry"][0]["from"] = json!("2083-03-26T18:30");
        policy["entry"][0]["until"] = json!("2083-03-26T22:00");
    });
    let order = ExampleOrder {
        category: "Stalls".into(),
        tickets: vec!["adult".into(); 2],
        code: Some("friends".into()),
        at: Some("2083-02-01".into()),
        counter: false,
    };
    let draft = saved.draft(&change).unwrap();
    let examples = draft.prepare_example(&saved, &order, 0).unwrap().finish(None);
    // Two tickets at 50.00, less the code's discount, plus fees.
    assert_eq!(examples.quote.unwrap().total, 9_400);
    let refunds = examples.refunds.iter().map(|it| (it.until.as_deref().unwrap(), it.amount));
    assert_eq!(Vec::from_iter(refunds), [("2083-02-24T18:30:00Z", 9_000), ("2083-03-24T18:30:00Z", 6_900)]);
    let results = Vec::from_iter(examples.scans.iter().map(|it| it.result));
    assert_eq!(results, ["early", "admitted", "admitted", "inside", "admitted"]);
    assert_eq!(examples.sale_closes_at.as_deref(), Some("2083-03-27T18:30:00Z"));
}
