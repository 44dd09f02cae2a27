//! Injects errors into a copy of the provider's statement, to prove that reconciliation can detect them.

use std::collections::BTreeMap;

use onsale_statements::DifferenceKind::{self, *};

// Columns of the statement.
const PAYMENT: usize = 2;
const CHARGE: usize = 3;
const AMOUNT: usize = 4;
const CURRENCY: usize = 5;

/// Returns the statement with up to ten errors, and the kind and reference under which each must be reported.
pub fn inject(statement: &str) -> (String, Vec<(DifferenceKind, String)>) {
    let mut rows: Vec<Vec<String>> =
        statement.lines().map(|line| line.split(',').map(String::from).collect()).collect();
    let mut by_payment: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (at, row) in rows.iter().enumerate().skip(1) {
        by_payment.entry(row[PAYMENT].clone()).or_default().push(at);
    }
    let single_rows = by_payment.values().filter(|rows| rows.len() == 1).map(|rows| rows[0]);
    let kinds = [WithUsOnly, AtProviderOnly, Amount, Currency, Twice].repeat(2);
    let mut faults = Vec::new();
    for (kind, at) in kinds.into_iter().zip(single_rows) {
        let mut copy = rows[at].clone();
        match kind {
            WithUsOnly => rows[at].clear(),
            Amount => rows[at][AMOUNT].push('0'),
            Currency => rows[at][CURRENCY] = "USD".into(),
            Twice => rows.push(copy.clone()),
            _ => {
                (copy[PAYMENT], copy[CHARGE]) = (format!("stranger-{at}"), format!("ch_stranger_{at}"));
                rows.push(copy.clone());
            }
        }
        faults.push((kind, copy.swap_remove(PAYMENT)));
    }
    let text = rows.iter().map(|row| row.join(",") + "\n").collect();
    (text, faults)
}
