//! Compares the random walk's own record of payments with everything that the node and the provider report.
//!
//! *Kept* money is the part of a cancelled ticket's price that the organiser retained. In the ledger, assets are
//! positive and amounts owed or earned are negative. Partner 1 is the shop, and partner 2 earns commission.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::Walk;
use super::site::{EVENT_NAME, decimal, eventually};
use crate::support::program::{as_operator, output_of};

/// What the sandbox provider charges for a dispute.
const DISPUTE_FEE: i64 = 2_000;

/// Accounts with a balance other than zero.
type Balances = BTreeMap<String, i64>;

fn balance(balances: &Balances, account: &str) -> i64 {
    balances.get(account).copied().unwrap_or(0)
}

impl Walk<'_> {
    /// Adds up a list of accounts over both events.
    fn accounts(&self, route: &str, list: &str, amount: fn(&Value) -> i64) -> Balances {
        let mut sums = Balances::new();
        for event in self.events {
            for row in self.site.get(event, route)[list].as_array().unwrap() {
                let account = row["account"].as_str().unwrap();
                *sums.entry(account.into()).or_default() += amount(row);
            }
        }
        sums.retain(|_, sum| *sum != 0);
        sums
    }

    fn ledger(&self) -> Balances {
        self.accounts("ledger", "balances", |row| row["amount"].as_i64().unwrap())
    }

    fn dispute_fees(&self) -> i64 {
        DISPUTE_FEE * self.disputed.len() as i64
    }

    /// Waits until no money is in flight and the ledger agrees with the provider's statement. `disputed` is the amount
    /// that open disputes are expected to withhold.
    pub fn await_provider(&self, disputed: i64) -> Balances {
        let prefixes = self.events.map(|event| format!("{event}-"));
        eventually(|| {
            let (ledger, mut rows) = (self.ledger(), self.site.provider.statement()?);
            if balance(&ledger, "refunds_due:bank_transfer") != 0 {
                self.pay_bank_refunds();
            }
            rows.retain(|row| prefixes.iter().any(|it| row.payment.starts_with(it)));
            let stated = rows.iter().map(|row| row.amount).sum::<i64>() - self.dispute_fees();
            let accounts = [
                "provider:sandbox",
                "disputed:sandbox",
                "refunds_due:sandbox",
                "seasons",
                "refunds_due:bank_transfer",
                "provider:bank_transfer",
            ];
            let posted = accounts.map(|account| balance(&ledger, account));
            ensure!(
                posted == [stated, disputed, 0, 0, 0, self.bank.get()],
                "the provider has {stated}, the ledger {ledger:?}"
            );
            Ok(ledger)
        })
    }

    fn report_total(&self, event: u64, name: &str, heading: &str) -> i64 {
        let report = self.site.get(event, &format!("reports/{name}"));
        let columns = report["columns"].as_array().unwrap();
        let column = columns.iter().position(|it| it["name"] == heading).unwrap();
        let cents = |row: &Value| {
            let digits = row[column].as_str().unwrap().replace('.', "");
            digits.parse::<i64>().unwrap()
        };
        report["rows"].as_array().unwrap().iter().map(cents).sum()
    }

    /// Checks all amounts. Returns the valid tickets of each order, and each buyer's payments net of refunds.
    fn compare(&self) -> Result<(Vec<Vec<u32>>, Vec<i64>)> {
        let ledger = self.await_provider(0);
        let (mut net, mut order_totals) = (self.paid.clone(), vec![0; self.paid.len()]);
        let (mut premiums, mut kept) = (0, 0);
        let (mut cash, mut profit, mut valid) = (self.cash, 0, Vec::new());
        // Add up what the node reports for each order, and check that the expected tickets are valid.
        for order in &self.orders {
            let (case, price) = (self.site.case(order), self.site.price(order));
            ensure!(
                case.returned % self.price_step == 0,
                "the refund of {} is not a multiple of the price step: {case:?}",
                order.route()
            );
            net[order.buyer] -= case.returned;
            order_totals[order.buyer] += price.total;
            cash -= case.returned_by_partner;
            profit += case.resale_profit;
            let details = self.site.get(order.event, &order.route());
            kept += details["kept"].as_i64().unwrap();
            // A resale's premium over face value is in the order's total, but not in the sales reports.
            premiums += details["resale_premium"].as_i64().unwrap().min(price.total);
            let tickets = self.site.tickets(order);
            let places = Vec::from_iter(tickets.iter().map(|(position, _)| *position));
            // `order.places` is `None` if the walk has no expectation of which tickets are valid.
            ensure!(order.places.iter().all(|expected| *expected == places), "{} has {places:?}", order.route());
            valid.push(places);
        }
        // A buyer's orders may be worth less than was paid, because of kept money, but never more.
        for (buyer, (net, total)) in net.iter().zip(&order_totals).enumerate() {
            ensure!(total <= net, "buyer {buyer} has paid {net}, and the orders show {total}");
        }
        // A refund can cost a related order its discount. Money withheld for that is kept according to the order, but
        // the reports count it as sales.
        let reported = self.events.map(|event| self.report_total(event, "refunds", "kept"));
        let withheld = kept - reported.iter().sum::<i64>();
        ensure!(withheld >= 0);
        for name in ["sales", "channels"] {
            let totals = self.events.map(|it| self.report_total(it, name, "total"));
            let total: i64 = totals.iter().sum();
            ensure!(total + premiums == order_totals.iter().sum::<i64>() + withheld);
        }
        // Net payments must equal the money at the provider and the bank, the voucher value spent and the shop's cash.
        let by_card = balance(&ledger, "provider:sandbox") + self.dispute_fees();
        let by_voucher = self.vouchers_sold - self.vouchers_paid_out + balance(&ledger, "vouchers");
        ensure!(by_card + self.bank.get() + by_voucher + cash == net.iter().sum::<i64>());
        ensure!(balance(&ledger, "partner:1") == cash);
        ensure!(balance(&ledger, "resale_profit") == -profit);
        ensure!(ledger.values().sum::<i64>() == 0);
        let settled = self.accounts("ledger/settlement", "accounts", |row| -row["owed"].as_i64().unwrap());
        ensure!(settled == ledger, "the settlement has {settled:?}, the ledger {ledger:?}");
        let revenue = net.iter().sum::<i64>() - profit;
        self.compare_revenue(&ledger, revenue, valid.concat().len())?;
        Ok((valid, net))
    }

    /// Checks the daily revenue reports against the ledger. Their tax rates are in parts per million.
    fn compare_revenue(&self, ledger: &Balances, paid: i64, tickets: usize) -> Result<()> {
        let events = self.events.map(|event| self.site.get(event, "revenue"));
        let sum = |field: &str| -> i64 {
            let days = events.iter().flat_map(|event| event["days"].as_array().unwrap());
            days.filter_map(|day| day["revenue"].pointer(field)?.as_i64()).sum()
        };
        ensure!(sum("/sales") + sum("/refunds") == paid, "buyers paid {paid}: {events:?}");
        ensure!(sum("/tickets") == tickets as i64);
        ensure!(sum("/provider_fees") == self.dispute_fees());
        for (field, account) in [
            ("/tax/70000", "tax:7"),
            ("/tax/190000", "tax:19"),
            ("/ticket_income", "organiser"),
            ("/fee_income", "fee_income"),
            ("/commission", "partner:2"),
            ("/platform_discounts", "promotion_cost"),
            ("/voucher_change", "vouchers"),
        ] {
            ensure!(sum(field) == -balance(ledger, account), "{account} in {ledger:?}: {events:?}");
        }
        Ok(())
    }

    /// Waits until all amounts agree. Returns each buyer's payments net of refunds.
    pub fn audit(&mut self) -> Vec<i64> {
        let (valid, net) = eventually(|| self.compare());
        for (order, places) in self.orders.iter_mut().zip(valid) {
            order.places = Some(places);
        }
        net
    }

    /// Checks that `ctl money reconcile` accepts the provider's statement.
    pub fn reconcile(&self) {
        self.await_provider(0);
        let (local, [first, second]) = (&self.site.local, self.events);
        let file = local.directory().join("statement.csv");
        std::fs::write(&file, self.site.provider.statement_file().unwrap()).unwrap();
        let arguments = format!("ctl money reconcile {first},{second}");
        output_of(as_operator(local, 0, &arguments).arg(file)).unwrap();
    }

    /// Cancels both events, refunds what was kept and pays all debts. Then nobody may have gained or lost anything.
    pub fn cancel_and_settle(&mut self) {
        let site = self.site;
        for event in self.events {
            site.post(event, "cancel", json!({ "name": EVENT_NAME })).unwrap();
        }
        self.orders.iter_mut().for_each(|order| order.places = Some(Vec::new()));
        self.audit();
        for order in &self.orders {
            if let kept @ 1.. = site.refundable(order) {
                site.goodwill(order, kept).unwrap();
            }
        }
        for event in self.events {
            for debt in site.get(event, "debts")["debts"].as_array().unwrap() {
                let id = debt["debt_id"].as_str().unwrap();
                let amount = debt["amount"].as_i64().unwrap();
                let body = json!({ "kind": debt["kind"], "amount": decimal(amount) });
                site.post(event, &format!("debts/{id}/paid"), body).unwrap();
                if debt["kind"] == "voucher" {
                    self.vouchers_paid_out += amount;
                }
            }
            assert_eq!(site.get(event, "debts")["count"], 0);
        }
        assert_eq!(self.vouchers_paid_out, self.vouchers_sold);
        assert_eq!(self.audit(), vec![0; self.paid.len()]);
        self.reconcile();
        let fees = self.dispute_fees();
        let mut expected = Balances::from([("provider:sandbox".into(), -fees), ("provider_cost".into(), fees)]);
        expected.retain(|_, amount| *amount != 0);
        assert_eq!(self.ledger(), expected);
    }
}
