//! Checks the bookings of a bank's table against the balances in it, whichever way its rows are sorted.

use std::collections::BTreeMap;

use crate::formats::Context;
use crate::money;

const ACCOUNTS_MAX: usize = 256;

#[derive(Clone, Copy)]
pub struct Stated {
    pub amount: i64,
    pub line: u64,
}

#[derive(Default)]
pub struct Balances {
    pub opening: Vec<Stated>,
    pub closing: Vec<Stated>,
    /// By IBAN and currency.
    accounts: BTreeMap<(String, String), Account>,
}

#[derive(Default)]
struct Account {
    sum: i128,
    /// The latest balance, and the sum up to and including its row.
    latest: Option<(Stated, i128)>,
    oldest_first: Chain,
    newest_first: Chain,
}

/// The running balances, on one assumption about the order of the rows.
#[derive(Default)]
struct Chain {
    /// The balance at the top of the table, as the previous balance implies it.
    start: Option<i128>,
    break_count: u64,
    /// A stated balance and the expected one: the first pair that differs, or else the latest.
    comparison: Option<(Stated, i128)>,
}

impl Chain {
    fn add(&mut self, stated: Stated, change: i128) {
        let start = i128::from(stated.amount) - change;
        if let Some(earlier) = self.start.replace(start) {
            if self.break_count == 0 {
                self.comparison = Some((stated, earlier + change));
            }
            self.break_count += u64::from(earlier != start);
        }
    }
}

impl Balances {
    pub fn add(&mut self, account: &str, currency: &str, amount: i64, balance: Option<Stated>) {
        let key = (account.to_owned(), currency.to_owned());
        if self.accounts.len() >= ACCOUNTS_MAX && !self.accounts.contains_key(&key) {
            return;
        }
        let account = self.accounts.entry(key).or_default();
        let before = account.sum;
        account.sum += i128::from(amount);
        let Some(stated) = balance else { return };
        // Some banks repeat one balance on all rows of a batch or a day. It is true of the newest of them.
        let previous = account.latest.replace((stated, account.sum));
        if previous.is_none_or(|(earlier, _)| earlier.amount != stated.amount) {
            account.newest_first.add(stated, -before);
            if let Some((earlier, sum)) = previous {
                account.oldest_first.add(earlier, sum);
            }
        }
    }

    pub fn check(self, context: &mut Context<'_>) {
        let has_one_account = self.accounts.len() == 1;
        for ((_, currency), mut account) in self.accounts {
            // A difference is not an error, because people filter their exports.
            let mut check = |Stated { amount: stated, line }: Stated, sum| {
                if let Some([stated, sum]) = context.compare_balance(stated, sum, money::decimals(&currency)) {
                    context.reading.notes.push(onsale_units::message!("statement.balance", line, stated, sum));
                }
            };
            if let Some((stated, sum)) = account.latest {
                account.oldest_first.add(stated, sum);
            }
            let best = std::cmp::min_by_key(account.oldest_first, account.newest_first, |it| it.break_count);
            if let Some((stated, sum)) = best.comparison {
                check(stated, sum);
            }
            if has_one_account && let ([opening], [closing]) = (&self.opening[..], &self.closing[..]) {
                check(*closing, i128::from(opening.amount) + account.sum);
            }
        }
    }
}
