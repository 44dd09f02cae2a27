//! Tests which edits an organiser can make to a price list while the platform funds its discount rule `bank`.

use super::*;

const LIST: &str = r#"currency = "EUR"
floor = 5
tax = 7
type = [{ id = "full" }, { id = "student", members = "campus" }]
prices = { Hall = { full = 40, student = 20 } }
rule = [
  { id = "early", kind = "percent", off = 15 },
  { id = "bank", kind = "percent", off = 25, types = "student", codes = "CARD", budget = 300 },
  { id = "late", kind = "amount", off = 2 },
]
"#;

fn list(source: &str) -> List {
    let event = onsale_prices::Event { categories: &["Hall"], ..onsale_prices::Event::default() };
    price_list::read(source).unwrap().for_event(&event, &[]).0
}

fn is_allowed(old: &str, new: &str) -> bool {
    assert_ne!(old, new);
    check_funded_rules(&["BANK".into()], Some(&list(old)), &list(new)).is_ok()
}

/// Applies each `(from, to)` replacement. `expected` says whether it is allowed if `bank` has a budget, and if it has
/// none.
#[track_caller]
fn check(expected: [bool; 2], edits: &[(&str, &str)]) {
    for (from, to) in edits {
        let lists = [LIST.to_owned(), LIST.replace(", budget = 300", "")];
        let allowed = lists.map(|old| is_allowed(&old, &old.replace(from, to)));
        assert_eq!(allowed, expected, "{to}");
    }
}

#[test]
fn unrelated_edits_are_allowed() {
    check(
        [true, true],
        &[
            ("full = 40", "full = 90"),
            ("student = 20", "student = 18"),
            ("type = [", "type = [{ id = 'child' }, "),
            ("rule = [", "rule = [{ id = 'own', kind = 'amount', off = 1 },"),
            ("off = 2 }", "off = 3 }"),
            ("tax = 7", "tax = 19"),
        ],
    );
}

#[test]
fn funded_rule_is_fixed() {
    check(
        [false, false],
        &[
            ("off = 25", "off = 26"),
            ("\"CARD\"", "['CARD', 'MORE']"),
            ("types = \"student\"", "types = 'full'"),
            ("EUR", "GBP"),
            ("tax = 7", "tax = { rate = 7, included = false }"),
        ],
    );
    assert!(!is_allowed(LIST, &LIST.replace("300", "301")));
}

/// Without a budget to cap the platform's cost, nothing that could enlarge the discount may change.
#[test]
fn rule_without_budget_also_fixes_its_base() {
    check(
        [true, false],
        &[
            ("student = 20", "student = 21"),
            ("floor = 5", "floor = 0"),
            ("floor = 5", "floor = 5\nstep = 1"),
            ("off = 15", "off = 1"),
            (", members = \"campus\"", ""),
        ],
    );
}

#[test]
fn removed_rule_cannot_be_added_again() {
    let without = LIST.replace("bank", "own");
    assert!(is_allowed(LIST, &without));
    assert!(!is_allowed(&without, LIST));
    assert!(!is_allowed(&without, &LIST.replace("bank", "Bank")));
}
