//! Faults planted in a copy of the provider's statement, to show that a reconciliation without differences means something.

use std::collections::BTreeMap;

use statements::DifferenceKind::{self, *};

/// Returns the statement with up to ten faults, and the kind and reference under which each has to be found.
pub fn plant(statement: &str) -> (String, Vec<(DifferenceKind, String)>) {
    let mut rows: Vec<Vec<String>> = statement
        .lines()
        .map(|line| line.split(',').map(String::from).collect())
        .collect();
    let mut of_payment: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (at, row) in rows.iter().enumerate().skip(1) {
        of_payment.entry(row[2].clone()).or_default().push(at);
    }
    let plain = of_payment
        .values()
        .filter(|rows| rows.len() == 1)
        .map(|rows| rows[0]);
    let kinds = [WithUsOnly, AtProviderOnly, Amount, Currency, Twice].repeat(2);
    let mut faults = Vec::new();
    for (kind, at) in kinds.into_iter().zip(plain) {
        let mut copy = rows[at].clone();
        match kind {
            WithUsOnly => rows[at].clear(),
            Amount => rows[at][4].push('0'),
            Currency => rows[at][5] = "USD".into(),
            Twice => rows.push(copy.clone()),
            _ => {
                (copy[2], copy[3]) = (format!("stranger-{at}"), format!("ch_stranger_{at}"));
                rows.push(copy.clone());
            }
        }
        faults.push((kind, copy.swap_remove(2)));
    }
    (
        rows.iter().map(|row| row.join(",") + "\n").collect(),
        faults,
    )
}
