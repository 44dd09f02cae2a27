//! The demo's final report, as text and as JSON, and the checks that decide its exit status.

use std::collections::BTreeMap;
use std::fmt::Write as _;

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
        let mut text = String::new();
        let title = if summary.seats_sold == summary.seats_total { "SOLD OUT" } else { "NOT SOLD OUT" };
        // Writes a labelled row, or an unindented line if the label is empty.
        let mut line = |label: &str, value: String| {
            // Writing to a string does not fail.
            let _ = match label {
                "" => writeln!(text, "{value}"),
                label => writeln!(text, "    {label:<26}{value}"),
            };
        };
        line("", String::new());
        line("", format!("  {title}    {}", self.venue));
        line("", String::new());
        self.write_sales(&mut line);
        self.write_failover(&mut line);
        self.write_revenue(&mut line);
        self.write_audit(&mut line);
        text
    }

    fn write_sales(&self, line: &mut impl FnMut(&str, String)) {
        let summary = &self.summary;
        line(
            "seats",
            format!(
                "{} of {} sold in {:.1} s ({:.0} per second)",
                format_count(summary.seats_sold),
                format_count(summary.seats_total),
                summary.duration_s,
                summary.sold_per_s
            ),
        );
        line(
            "waiting room",
            format!(
                "{} joined, {} admitted, of whom {} did not show up",
                format_count(summary.visitors),
                format_count(summary.admitted),
                format_count(self.no_shows)
            ),
        );
        line("admission rate", format!("{:.0}% of the limit", summary.utilisation * 100.0));
        let bought = self.orders.saturating_sub(self.leftover_orders);
        line(
            "orders",
            format!(
                "{} in the main sale, {} for the last single seats",
                format_count(bought),
                format_count(self.leftover_orders)
            ),
        );
        line(
            "buyers",
            format!(
                "{} served; {} released their seats, {} never paid, {} found no seats",
                format_count(self.parties),
                format_count(self.released),
                format_count(summary.holds_expired),
                format_count(self.found_no_seats)
            ),
        );
        line("holds", format!("{} placed", format_count(self.holds)));
        line("requests rejected", refusals(&self.refusals));
        line(
            "groups seated apart",
            match summary.split_groups {
                0 => "none".to_owned(),
                groups => format!("{}, all with the buyer's consent", format_count(groups)),
            },
        );
        line("orphan seats", format!("{} single seats were left between groups", format_count(summary.orphan_seats)));
        line(
            "hold latency",
            format!(
                "p50 {:.1} ms, p99 {:.1} ms, max {} ms",
                summary.hold_p50_ms,
                summary.hold_p99_ms,
                format_count(self.hold_max_ms.round() as u64)
            ),
        );
    }

    fn write_failover(&self, line: &mut impl FnMut(&str, String)) {
        let summary = &self.summary;
        line(
            "nodes killed",
            match self.kills {
                0 => "none".to_owned(),
                kills => format!(
                    "{kills}; the longest pause in sales was {} ms",
                    format_count(summary.failover_gap_ms.round() as u64)
                ),
            },
        );
        line(
            "requests retried",
            format!(
                "{} after an error, {} with an unknown outcome",
                format_count(self.retries),
                format_count(self.unknown)
            ),
        );
        line(
            "duplicate requests",
            match self.inconsistent {
                0 => format!("{} sent, each got the original response", format_count(self.duplicates)),
                count => format!("{} sent, {count} GOT A DIFFERENT RESPONSE", format_count(self.duplicates)),
            },
        );
        if self.abandoned > 0 {
            line("requests abandoned", format_count(self.abandoned));
        }
    }

    fn write_revenue(&self, line: &mut impl FnMut(&str, String)) {
        let summary = &self.summary;
        let (revenue, orders) = (summary.revenue_minor, summary.paid_orders);
        line("", String::new());
        line(
            "",
            format!(
                "  Revenue: {} {} from {} orders, including fees",
                money(revenue),
                summary.currency,
                format_count(orders)
            ),
        );
        line("", String::new());
        line(
            "tickets issued",
            format!(
                "{}; {} payments arrived late, of which {} were refunded",
                format_count(summary.tickets_issued),
                format_count(summary.late_payments),
                format_count(summary.auto_refunds)
            ),
        );
        for rows in self.earned.chunk_by(|a, b| a.category == b.category) {
            line(&rows[0].category, by_channel(rows));
        }
        let after_sale = &summary.after_sale;
        line(
            "after the sale",
            format!("{} tickets refunded, {} exchanged", after_sale.returned_tickets, after_sale.exchanged),
        );
        line(
            "check-in at two gates",
            format!(
                "{} admitted; {} duplicate or voided tickets rejected",
                after_sale.entered, after_sale.refused_entries
            ),
        );
    }

    fn write_audit(&self, line: &mut impl FnMut(&str, String)) {
        let (summary, after_sale) = (&self.summary, &self.summary.after_sale);
        line("", String::new());
        line(
            "",
            format!(
                "  Audit: {} replicas compared with the confirmations that buyers received",
                self.findings.replicas
            ),
        );
        line("", String::new());
        line("seats sold twice", format_count(summary.oversold));
        line("confirmed orders lost", format_count(summary.lost_orders));
        line(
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
        line("ledger imbalance", format!("{} {}", money(summary.ledger_imbalance), summary.currency));
        line("paid without a ticket", format_count(summary.paid_without_ticket));
        line("tickets without payment", format_count(summary.ticket_without_payment));
        line("check-in errors", format_count(after_sale.wrong_entries));
        line(
            "payment reconciliation",
            format!(
                "{} mismatches (self-test: {} errors injected, {} missed)",
                after_sale.recon_mismatches, after_sale.recon_planted, after_sale.recon_overlooked
            ),
        );
        line("queue positions lost", format_count(summary.join_lost));
        line("queue passes overspent", format_count(summary.passes_spent_twice));
        line(
            "admitted out of order",
            if self.admissions.is_verified {
                format!("{}, verified from the draw evidence", format_count(summary.admitted_out_of_order))
            } else {
                "THE DRAW EVIDENCE IS INVALID".to_owned()
            },
        );
        if let Some(audit_log) = &self.audit_log {
            line(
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
            line(
                "unacknowledged orders",
                format!("{} (the buyers timed out before the response arrived)", self.findings.unconfirmed_orders),
            );
        }
        for error in &self.findings.faults {
            line("", format!("    ! {error}"));
        }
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
