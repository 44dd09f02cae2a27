//! The demo's final report, as text and as JSON, and the checks that decide its exit status.

use std::collections::BTreeMap;

use onsale_api::responses::{Earned, Earnings};
use onsale_audit::verify::Verdict;
use onsale_proto::channel::v1::RejectionReason;
use serde::Serialize;

use super::after_sale::AfterSale;
use super::money::euros;
use super::takings::PaymentAudit;
use crate::audit::Findings;

/// All results. Only `summary` is included in the JSON.
#[derive(Clone, Debug, Default)]
pub struct Report {
    pub summary: Summary,
    pub venue: String,
    pub parties: u64,
    pub orders: u64,
    pub hold_max_ms: f64,
    pub holds: u64,
    pub released: u64,
    pub found_no_seats: u64,
    /// Orders for leftover places at the end of the sale.
    pub leftover_orders: u64,
    /// The number of rejections for each reason.
    pub refusals: BTreeMap<u16, u64>,
    pub duplicates: u64,
    /// Duplicate requests that got a different response.
    pub inconsistent: u64,
    pub retries: u64,
    pub unknown: u64,
    pub kills: u32,
    pub abandoned: u64,
    pub nodes: usize,
    pub findings: Findings,
    pub admissions: Admissions,
    /// Admitted visitors who never used their pass.
    pub no_shows: u64,
    /// Earnings by category, ticket type and channel.
    pub earned: Vec<Earned>,
    /// The result of verifying the exported audit log, as `onsale verify-audit` does.
    pub audit_log: Option<Result<Verdict, String>>,
}

/// The results of the financial audit.
pub(crate) struct Revenue {
    pub after_sale: AfterSale,
    pub takings: PaymentAudit,
    /// The expected revenue, in minor units.
    pub revenue: i64,
    /// The sum of all discrepancies between the expected revenue, the orders, the ledger and the provider.
    pub imbalance: i64,
    pub earnings: Earnings,
}

/// The results of the waiting room's audit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Admissions {
    /// Visitors whose join was acknowledged.
    pub visitors: u64,
    /// Visitors in the published list.
    pub listed: u64,
    pub admitted: u64,
    pub out_of_order: u64,
    /// Acknowledged visitors who are missing from the list, or are listed twice.
    pub join_lost: u64,
    /// Visitors with more tickets than their pass allowed.
    pub passes_spent_twice: u64,
    /// Whether the published evidence is valid.
    pub is_verified: bool,
}

/// The main results. The field names are the JSON keys.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Summary {
    pub seats_total: u64,
    pub seats_sold: u64,
    pub oversold: u64,
    pub lost_orders: u64,
    pub replicas_agree: bool,
    pub holds_expired: u64,
    pub split_groups: u64,
    pub orphan_seats: u64,
    pub hold_p50_ms: f64,
    pub hold_p99_ms: f64,
    pub sold_per_s: f64,
    /// 0 when no node was killed.
    pub failover_gap_ms: f64,
    pub duration_s: f64,
    pub visitors: u64,
    pub admitted: u64,
    #[serde(rename = "admitted_in_sequence")]
    pub admitted_out_of_order: u64,
    pub passes_spent_twice: u64,
    pub join_lost: u64,
    pub paid_orders: u64,
    /// The expected revenue according to the price list.
    pub revenue_minor: i64,
    pub currency: String,
    /// How far the replicas' orders and the event's earnings deviate from the expected revenue.
    pub ledger_imbalance: i64,
    pub tickets_issued: u64,
    /// Payments that arrived after their hold had expired. Most still get their seats, and the others are refunded.
    pub late_payments: u64,
    pub auto_refunds: u64,
    /// Payments that the provider kept although some replica has no order for them.
    pub paid_without_ticket: u64,
    pub ticket_without_payment: u64,
    /// The number of admissions as a fraction of the number that the rate limit allowed.
    pub utilisation: f64,
    #[serde(flatten)]
    pub after_sale: AfterSale,
    pub seed: u64,
}

impl Report {
    pub(crate) fn with_revenue(mut self, audit: Revenue) -> Report {
        let Revenue { takings, revenue, imbalance, earnings, after_sale } = audit;
        self.summary.after_sale = after_sale;
        self.summary.paid_orders = earnings.orders.into();
        self.summary.revenue_minor = revenue;
        self.summary.currency = earnings.currency;
        self.summary.ledger_imbalance = imbalance;
        self.summary.tickets_issued = takings.tickets_issued;
        self.summary.late_payments = takings.late_payments;
        self.summary.auto_refunds = takings.auto_refunds;
        self.summary.paid_without_ticket = takings.paid_without_ticket;
        self.summary.ticket_without_payment = takings.ticket_without_payment;
        self.earned = earnings.earned;
        self
    }

    /// Returns a message for each check that failed.
    pub fn failures(&self) -> Vec<String> {
        let summary = &self.summary;
        let after_sale = &summary.after_sale;
        let nonzero = |count: u64, text: &str| (count > 0).then(|| format!("{count} {text}"));
        let (sold, total) = (summary.seats_sold, summary.seats_total);
        let overtakers = summary.admitted_out_of_order;
        let (mismatches, missed) = (after_sale.recon_mismatches, after_sale.recon_overlooked);
        let log_error = self.audit_log.as_ref().and_then(|it| it.as_ref().err());
        let failures = [
            (sold != total).then(|| format!("only {sold} of {total} seats were sold")),
            nonzero(summary.oversold, "seats were sold more than once"),
            nonzero(summary.lost_orders, "confirmed orders were lost"),
            (!summary.replicas_agree || self.findings.replicas != self.nodes)
                .then(|| "the replicas do not agree".to_owned()),
            (overtakers > 0 || !self.admissions.is_verified).then(|| {
                let text = "visitors were admitted out of order, or the draw evidence is invalid";
                format!("{overtakers} {text}")
            }),
            nonzero(summary.passes_spent_twice, "queue passes were used beyond their ticket limit"),
            nonzero(summary.join_lost, "visitors lost their queue position"),
            (summary.ledger_imbalance != 0).then(|| {
                let amount = money(summary.ledger_imbalance);
                format!("the ledger is unbalanced by {amount} {}", summary.currency)
            }),
            nonzero(summary.paid_without_ticket, "buyers paid but received no ticket"),
            nonzero(summary.ticket_without_payment, "orders were not paid"),
            nonzero(self.inconsistent, "duplicate requests got a different response"),
            nonzero(after_sale.wrong_entries, "tickets were wrongly accepted or rejected at check-in"),
            (mismatches > 0).then(|| format!("the provider's statement has {mismatches} mismatches")),
            (missed > 0).then(|| format!("reconciliation missed {missed} injected errors")),
            log_error.map(|error| format!("the audit log failed verification: {error}")),
        ];
        failures.into_iter().flatten().collect()
    }

    pub fn json(&self) -> String {
        // Serializing plain numbers and strings cannot fail.
        serde_json::to_string_pretty(&self.summary).unwrap_or_default()
    }

    pub fn text(&self) -> String {
        let summary = &self.summary;
        let title = if summary.seats_sold == summary.seats_total { "SOLD OUT" } else { "NOT SOLD OUT" };
        let mut out = Text::default();
        out.heading(format!("{title}    {}", self.venue));
        self.write_sales(&mut out);
        self.write_failover(&mut out);
        self.write_revenue(&mut out);
        self.write_audit(&mut out);
        out.0
    }

    fn write_sales(&self, out: &mut Text) {
        let summary = &self.summary;
        let [sold, total, joined, admitted, no_shows] =
            [summary.seats_sold, summary.seats_total, summary.visitors, summary.admitted, self.no_shows]
                .map(format_count);
        let (seconds, rate) = (summary.duration_s, summary.sold_per_s);
        out.row("seats", format!("{sold} of {total} sold in {seconds:.1} s ({rate:.0} per second)"));
        out.row("waiting room", format!("{joined} joined, {admitted} admitted, of whom {no_shows} did not show up"));
        out.row("admission rate", format!("{:.0}% of the limit", summary.utilisation * 100.0));
        let [main, last] = [self.orders.saturating_sub(self.leftover_orders), self.leftover_orders].map(format_count);
        out.row("orders", format!("{main} in the main sale, {last} for the last single seats"));
        let [served, released, unpaid, unseated] =
            [self.parties, self.released, summary.holds_expired, self.found_no_seats].map(format_count);
        out.row(
            "buyers",
            format!("{served} served; {released} released their seats, {unpaid} never paid, {unseated} found no seats"),
        );
        out.row("holds", format!("{} placed", format_count(self.holds)));
        out.row("requests rejected", refusals(&self.refusals));
        out.row(
            "groups seated apart",
            match summary.split_groups {
                0 => "none".to_owned(),
                groups => format!("{}, all with the buyer's consent", format_count(groups)),
            },
        );
        out.row(
            "orphan seats",
            format!("{} single seats were left between groups", format_count(summary.orphan_seats)),
        );
        let (p50, p99, max) = (summary.hold_p50_ms, summary.hold_p99_ms, format_count(self.hold_max_ms.round() as u64));
        out.row("hold latency", format!("p50 {p50:.1} ms, p99 {p99:.1} ms, max {max} ms"));
    }

    fn write_failover(&self, out: &mut Text) {
        let summary = &self.summary;
        out.row(
            "nodes killed",
            match self.kills {
                0 => "none".to_owned(),
                kills => format!(
                    "{kills}; the longest pause in sales was {} ms",
                    format_count(summary.failover_gap_ms.round() as u64)
                ),
            },
        );
        let [retries, unknown] = [self.retries, self.unknown].map(format_count);
        out.row("requests retried", format!("{retries} after an error, {unknown} with an unknown outcome"));
        out.row(
            "duplicate requests",
            match self.inconsistent {
                0 => format!("{} sent, each got the original response", format_count(self.duplicates)),
                count => format!("{} sent, {count} GOT A DIFFERENT RESPONSE", format_count(self.duplicates)),
            },
        );
        if self.abandoned > 0 {
            out.row("requests abandoned", format_count(self.abandoned));
        }
    }

    fn write_revenue(&self, out: &mut Text) {
        let summary = &self.summary;
        let (revenue, orders) = (money(summary.revenue_minor), format_count(summary.paid_orders));
        out.heading(format!("Revenue: {revenue} {} from {orders} orders, including fees", summary.currency));
        let [issued, late, refunded] =
            [summary.tickets_issued, summary.late_payments, summary.auto_refunds].map(format_count);
        out.row("tickets issued", format!("{issued}; {late} payments arrived late, of which {refunded} were refunded"));
        for rows in self.earned.chunk_by(|a, b| a.category == b.category) {
            out.row(&rows[0].category, by_channel(rows));
        }
        let AfterSale { returned_tickets, exchanged, entered, refused_entries: refused, .. } = &summary.after_sale;
        out.row("after the sale", format!("{returned_tickets} tickets refunded, {exchanged} exchanged"));
        out.row("check-in at two gates", format!("{entered} admitted; {refused} duplicate or voided tickets rejected"));
    }

    fn write_audit(&self, out: &mut Text) {
        let (summary, after_sale) = (&self.summary, &self.summary.after_sale);
        let replicas = self.findings.replicas;
        out.heading(format!("Audit: {replicas} replicas compared with the confirmations that buyers received"));
        out.row("seats sold twice", format_count(summary.oversold));
        out.row("confirmed orders lost", format_count(summary.lost_orders));
        out.row(
            "replicas",
            if summary.replicas_agree {
                format!(
                    "agree at log index {}, digest {:016x}",
                    format_count(self.findings.applied_index),
                    self.findings.digest
                )
            } else {
                "DO NOT AGREE".to_owned()
            },
        );
        out.row("ledger imbalance", format!("{} {}", money(summary.ledger_imbalance), summary.currency));
        out.row("paid without a ticket", format_count(summary.paid_without_ticket));
        out.row("tickets without payment", format_count(summary.ticket_without_payment));
        out.row("check-in errors", format_count(after_sale.wrong_entries));
        out.row(
            "payment reconciliation",
            format!(
                "{} mismatches (self-test: {} errors injected, {} missed)",
                after_sale.recon_mismatches, after_sale.recon_planted, after_sale.recon_overlooked
            ),
        );
        out.row("queue positions lost", format_count(summary.join_lost));
        out.row("queue passes overspent", format_count(summary.passes_spent_twice));
        out.row(
            "admitted out of order",
            if self.admissions.is_verified {
                format!("{}, verified from the draw evidence", format_count(summary.admitted_out_of_order))
            } else {
                "THE DRAW EVIDENCE IS INVALID".to_owned()
            },
        );
        if let Some(audit_log) = &self.audit_log {
            out.row(
                "audit log",
                match audit_log {
                    Ok(verdict) => format!(
                        "{} records verified, {} of them against a checkpoint saved earlier",
                        format_count(verdict.records),
                        format_count(verdict.kept_records)
                    ),
                    Err(error) => format!("VERIFICATION FAILED: {error}"),
                },
            );
        }
        if self.findings.unconfirmed_orders > 0 {
            out.row(
                "unacknowledged orders",
                format!("{} (the buyers timed out before the response arrived)", self.findings.unconfirmed_orders),
            );
        }
        for error in &self.findings.faults {
            out.0 += &format!("    ! {error}\n");
        }
    }
}

#[derive(Default)]
struct Text(String);

impl Text {
    fn heading(&mut self, title: String) {
        self.0 += &format!("\n  {title}\n\n");
    }

    fn row(&mut self, label: &str, value: String) {
        self.0 += &format!("    {label:<26}{value}\n");
    }
}

/// Formats an amount in cents, with thousands separators.
fn money(amount: i64) -> String {
    let text = euros(amount);
    let (whole, part) = text.split_once('.').unwrap_or((&text, ""));
    format!("{}.{part}", format_count(whole.parse().unwrap_or(0)))
}

/// Formats each channel's sales in one category, summed over ticket types.
fn by_channel(earned: &[Earned]) -> String {
    let channels = earned.chunk_by(|a, b| a.channel == b.channel);
    let sold = channels.map(|rows| {
        let tickets: u64 = rows.iter().map(|row| u64::from(row.tickets)).sum();
        let amount = rows.iter().map(|row| row.amount).sum();
        let (tickets, amount) = (format_count(tickets), money(amount));
        format!("channel {}: {tickets} tickets, {amount}", rows[0].channel)
    });
    sold.collect::<Vec<_>>().join("; ")
}

/// Formats the number of rejections and their reasons, most frequent first.
fn refusals(by_reason: &BTreeMap<u16, u64>) -> String {
    let mut reasons: Vec<(u64, &str)> =
        by_reason.iter().map(|(reason, count)| (*count, reason_text(*reason))).collect();
    reasons.sort_by_key(|(count, _)| std::cmp::Reverse(*count));
    let total: u64 = reasons.iter().map(|(count, _)| count).sum();
    let reasons: Vec<String> =
        reasons.into_iter().map(|(count, words)| format!("{} {words}", format_count(count))).collect();
    if reasons.is_empty() { "none".to_owned() } else { format!("{}: {}", format_count(total), reasons.join(", ")) }
}

fn reason_text(reason: u16) -> &'static str {
    match RejectionReason::try_from(i32::from(reason)) {
        Ok(RejectionReason::SeatTaken) => "seat taken",
        Ok(RejectionReason::NotEnoughAdjacent) => "no adjacent seats",
        Ok(RejectionReason::SoldOut) => "category sold out",
        Ok(RejectionReason::NoSuchSeats) => "no matching seats",
        Ok(RejectionReason::HoldExpired) => "hold expired",
        Ok(RejectionReason::PassSpent) => "pass used up",
        Ok(reason) => reason.as_str_name().trim_start_matches("REJECTION_REASON_"),
        Err(_) => "for another reason",
    }
}

/// Formats 12345 as `12,345`.
pub(crate) fn format_count(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests;
