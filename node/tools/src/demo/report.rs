//! The evening's report, for people and as JSON, and what it claims.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use onsale_api::responses::{Earned, Earnings};
use onsale_audit::verify::Verdict;
use proto::channel::v1::RejectionReason;
use serde::Serialize;

use super::audit::Findings;
use super::doors::Doors;
use super::money::euros;
use super::takings::Takings;

/// The figures; those of the JSON object are its first fields.
#[derive(Clone, Debug, Default)]
pub struct Report {
    pub figures: Figures,
    pub venue: String,
    pub parties: u64,
    pub orders: u64,
    pub hold_max_ms: f64,
    pub holds: u64,
    pub released: u64,
    pub went_home: u64,
    /// Orders of single places at the end.
    pub latecomers: u64,
    /// By reason.
    pub refusals: BTreeMap<u16, u64>,
    pub pressed_twice: u64,
    pub told_differently: u64,
    pub retries: u64,
    pub unknown: u64,
    pub kills: u32,
    pub given_up: u64,
    pub nodes: usize,
    pub findings: Findings,
    pub admissions: Admissions,
    /// Were let in and never came.
    pub no_shows: u64,
    /// By category, type and channel.
    pub earned: Vec<Earned>,
    /// What `onsale verify-audit` says of the night's export.
    pub trails: Option<Result<Verdict, String>>,
}

/// The evening's money: what the orders must have brought in, and what the event says.
pub struct Revenue {
    pub doors: Doors,
    pub takings: Takings,
    pub revenue: i64,
    /// By how much any two differ.
    pub imbalance: i64,
    pub earnings: Earnings,
}

/// What came of those who came to the waiting room.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Admissions {
    /// Were told that they are in the room.
    pub visitors: u64,
    /// Stand in the published list.
    pub listed: u64,
    pub admitted: u64,
    pub out_of_sequence: u64,
    /// Were told so and are not in the list, or are in it twice.
    pub join_lost: u64,
    /// Visitors with more tickets than their pass was good for.
    pub passes_spent_twice: u64,
    /// The published evidence holds.
    pub is_proved: bool,
}

/// The JSON object's keys are its fields.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Figures {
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
    /// Let in before somebody who stood ahead of them.
    pub admitted_in_sequence: u64,
    pub passes_spent_twice: u64,
    pub join_lost: u64,
    pub paid_orders: u64,
    /// What they must have brought in, by the plan's prices.
    pub revenue_minor: i64,
    pub currency: String,
    /// By how much the replicas' orders or the event's earnings say otherwise.
    pub ledger_imbalance: i64,
    pub tickets_issued: u64,
    /// Payments that came when their hold had ended. Most get their places all the same, the others go back.
    pub late_payments: u64,
    pub auto_refunds: u64,
    /// Money that the provider kept without an order on each disk, and orders without their money.
    pub paid_without_ticket: u64,
    pub ticket_without_payment: u64,
    /// Of the visitors that the room's ceiling allowed in the time of the sale, how many were let in.
    pub utilisation: f64,
    #[serde(flatten)]
    pub doors: Doors,
    pub seed: u64,
}

impl Report {
    /// Adds the evening's money.
    pub fn with(mut self, till: Revenue) -> Report {
        let Revenue {
            takings,
            revenue,
            imbalance,
            earnings,
            doors,
        } = till;
        self.figures.doors = doors;
        self.figures.paid_orders = earnings.orders.into();
        self.figures.revenue_minor = revenue;
        self.figures.currency = earnings.currency;
        self.figures.ledger_imbalance = imbalance;
        self.figures.tickets_issued = takings.tickets_issued;
        self.figures.late_payments = takings.late_payments;
        self.figures.auto_refunds = takings.auto_refunds;
        self.figures.paid_without_ticket = takings.paid_without_ticket;
        self.figures.ticket_without_payment = takings.ticket_without_payment;
        self.earned = earnings.earned;
        self
    }

    /// Everything claimed that does not hold.
    pub fn broken_claims(&self) -> Vec<String> {
        let figures = &self.figures;
        let mut broken = Vec::new();
        let mut claim = |holds: bool, text: String| {
            if !holds {
                broken.push(text);
            }
        };
        claim(
            figures.seats_sold == figures.seats_total,
            format!(
                "only {} of {} seats were sold",
                figures.seats_sold, figures.seats_total
            ),
        );
        claim(
            figures.oversold == 0,
            format!("{} seats were sold more than once", figures.oversold),
        );
        claim(
            figures.lost_orders == 0,
            format!("{} confirmed orders were lost", figures.lost_orders),
        );
        claim(
            figures.replicas_agree && self.findings.replicas == self.nodes,
            "the replicas do not agree".to_owned(),
        );
        claim(
            figures.admitted_in_sequence == 0 && self.admissions.is_proved,
            format!(
                "{} visitors were admitted out of order, or the draw evidence is invalid",
                figures.admitted_in_sequence
            ),
        );
        claim(
            figures.passes_spent_twice == 0,
            format!(
                "{} queue passes were used beyond their ticket limit",
                figures.passes_spent_twice
            ),
        );
        claim(
            figures.join_lost == 0,
            format!("{} visitors lost their queue position", figures.join_lost),
        );
        claim(
            figures.ledger_imbalance == 0,
            format!(
                "the ledger is unbalanced by {} {}",
                money(figures.ledger_imbalance),
                figures.currency
            ),
        );
        claim(
            figures.paid_without_ticket == 0,
            format!(
                "{} buyers paid but received no ticket",
                figures.paid_without_ticket
            ),
        );
        claim(
            figures.ticket_without_payment == 0,
            format!("{} orders were not paid", figures.ticket_without_payment),
        );
        claim(
            self.told_differently == 0,
            format!(
                "{} duplicate requests got a different response",
                self.told_differently
            ),
        );
        let doors = &figures.doors;
        claim(
            doors.wrong_entries == 0,
            format!(
                "{} tickets were wrongly accepted or rejected at check-in",
                doors.wrong_entries
            ),
        );
        claim(
            doors.recon_mismatches == 0,
            format!(
                "the provider's statement has {} mismatches",
                doors.recon_mismatches
            ),
        );
        claim(
            doors.recon_overlooked == 0,
            format!(
                "reconciliation missed {} injected errors",
                doors.recon_overlooked
            ),
        );
        if let Some(Err(fault)) = &self.trails {
            broken.push(format!("the audit log failed verification: {fault}"));
        }
        broken
    }

    pub fn json(&self) -> String {
        // Numbers of our own: nothing that JSON cannot say.
        serde_json::to_string_pretty(&self.figures).unwrap_or_default()
    }

    pub fn text(&self) -> String {
        let figures = &self.figures;
        let mut text = String::new();
        let title = match figures.seats_sold == figures.seats_total {
            true => "SOLD OUT",
            false => "NOT SOLD OUT",
        };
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
        line(
            "seats",
            format!(
                "{} of {} sold in {:.1} s ({:.0} per second)",
                grouped(figures.seats_sold),
                grouped(figures.seats_total),
                figures.duration_s,
                figures.sold_per_s
            ),
        );
        line(
            "waiting room",
            format!(
                "{} joined, {} admitted, of whom {} did not show up",
                grouped(figures.visitors),
                grouped(figures.admitted),
                grouped(self.no_shows)
            ),
        );
        line(
            "admission rate",
            format!("{:.0}% of the limit", figures.utilisation * 100.0),
        );
        let bought = self.orders.saturating_sub(self.latecomers);
        line(
            "orders",
            format!(
                "{} in the main sale, {} for the last single seats",
                grouped(bought),
                grouped(self.latecomers)
            ),
        );
        line(
            "buyers",
            format!(
                "{} served; {} released their seats, {} never paid, {} found no seats",
                grouped(self.parties),
                grouped(self.released),
                grouped(figures.holds_expired),
                grouped(self.went_home)
            ),
        );
        line("holds", format!("{} placed", grouped(self.holds)));
        line("requests rejected", refusals(&self.refusals));
        line(
            "groups seated apart",
            match figures.split_groups {
                0 => "none".to_owned(),
                groups => format!("{}, all with the buyer's consent", grouped(groups)),
            },
        );
        line(
            "orphan seats",
            format!(
                "{} single seats were left between groups",
                grouped(figures.orphan_seats)
            ),
        );
        line(
            "hold latency",
            format!(
                "p50 {:.1} ms, p99 {:.1} ms, max {} ms",
                figures.hold_p50_ms,
                figures.hold_p99_ms,
                grouped(self.hold_max_ms.round() as u64)
            ),
        );
        line(
            "nodes killed",
            match self.kills {
                0 => "none".to_owned(),
                kills => format!(
                    "{kills}; the longest pause in sales was {} ms",
                    grouped(figures.failover_gap_ms.round() as u64)
                ),
            },
        );
        line(
            "requests retried",
            format!(
                "{} after an error, {} with an unknown outcome",
                grouped(self.retries),
                grouped(self.unknown)
            ),
        );
        line(
            "duplicate requests",
            match self.told_differently {
                0 => format!(
                    "{} sent, each got the original response",
                    grouped(self.pressed_twice)
                ),
                differently => format!(
                    "{} sent, {differently} GOT A DIFFERENT RESPONSE",
                    grouped(self.pressed_twice)
                ),
            },
        );
        if self.given_up > 0 {
            line("requests abandoned", grouped(self.given_up));
        }
        let (revenue, orders) = (figures.revenue_minor, figures.paid_orders);
        line("", String::new());
        line(
            "",
            format!(
                "  Revenue: {} {} from {} orders, including fees",
                money(revenue),
                figures.currency,
                grouped(orders)
            ),
        );
        line("", String::new());
        line(
            "tickets issued",
            format!(
                "{}; {} payments arrived late, of which {} were refunded",
                grouped(figures.tickets_issued),
                grouped(figures.late_payments),
                grouped(figures.auto_refunds)
            ),
        );
        for of_category in self.earned.chunk_by(|a, b| a.category == b.category) {
            line(&of_category[0].category, by_channel(of_category));
        }
        let doors = &figures.doors;
        line(
            "after the sale",
            format!(
                "{} tickets refunded, {} exchanged",
                doors.returned_tickets, doors.exchanged
            ),
        );
        line(
            "check-in at two gates",
            format!(
                "{} admitted; {} duplicate or voided tickets rejected",
                doors.entered, doors.refused_entries
            ),
        );
        line("", String::new());
        line(
            "",
            format!(
                "  Audit: {} replicas compared with the confirmations that buyers received",
                self.findings.replicas
            ),
        );
        line("", String::new());
        line("seats sold twice", grouped(figures.oversold));
        line("confirmed orders lost", grouped(figures.lost_orders));
        line(
            "replicas",
            match figures.replicas_agree {
                true => format!(
                    "agree at log index {}, digest {:016x}",
                    grouped(self.findings.applied_index),
                    self.findings.digest
                ),
                false => "DO NOT AGREE".to_owned(),
            },
        );
        line(
            "ledger imbalance",
            format!("{} {}", money(figures.ledger_imbalance), figures.currency),
        );
        line(
            "paid without a ticket",
            grouped(figures.paid_without_ticket),
        );
        line(
            "tickets without payment",
            grouped(figures.ticket_without_payment),
        );
        line("check-in errors", grouped(doors.wrong_entries));
        line(
            "payment reconciliation",
            format!(
                "{} mismatches (self-test: {} errors injected, {} missed)",
                doors.recon_mismatches, doors.recon_planted, doors.recon_overlooked
            ),
        );
        line("queue positions lost", grouped(figures.join_lost));
        line(
            "queue passes overspent",
            grouped(figures.passes_spent_twice),
        );
        line(
            "admitted out of order",
            match self.admissions.is_proved {
                true => format!(
                    "{}, verified from the draw evidence",
                    grouped(figures.admitted_in_sequence)
                ),
                false => "THE DRAW EVIDENCE IS INVALID".to_owned(),
            },
        );
        if let Some(trails) = &self.trails {
            line(
                "audit log",
                match trails {
                    Ok(verdict) => format!(
                        "{} records verified, {} of them against a checkpoint saved earlier",
                        grouped(verdict.records),
                        grouped(verdict.kept_records)
                    ),
                    Err(fault) => format!("VERIFICATION FAILED: {fault}"),
                },
            );
        }
        if self.findings.untold_orders > 0 {
            line(
                "unacknowledged orders",
                format!(
                    "{} (the buyers timed out before the response arrived)",
                    self.findings.untold_orders
                ),
            );
        }
        for fault in &self.findings.faults {
            line("", format!("    ! {fault}"));
        }
        text
    }
}

/// Minor units with commas between thousands.
fn money(amount: i64) -> String {
    let text = euros(amount);
    let (whole, part) = text.split_once('.').unwrap_or((&text, ""));
    format!("{}.{part}", grouped(whole.parse().unwrap_or(0)))
}

/// What each channel has sold of one category. Types of tickets are added up.
fn by_channel(earned: &[Earned]) -> String {
    let channels = earned.chunk_by(|a, b| a.channel == b.channel);
    let sold = channels.map(|of_channel| {
        let tickets: u64 = of_channel.iter().map(|one| u64::from(one.tickets)).sum();
        let amount = of_channel.iter().map(|one| one.amount).sum();
        let (tickets, amount) = (grouped(tickets), money(amount));
        format!(
            "channel {}: {tickets} tickets, {amount}",
            of_channel[0].channel
        )
    });
    sold.collect::<Vec<_>>().join("; ")
}

/// How many, and why, the most frequent reason first.
fn refusals(by_reason: &BTreeMap<u16, u64>) -> String {
    let mut reasons: Vec<(u64, &str)> = by_reason
        .iter()
        .map(|(reason, count)| (*count, in_words(*reason)))
        .collect();
    reasons.sort_by_key(|(count, _)| std::cmp::Reverse(*count));
    let total: u64 = reasons.iter().map(|(count, _)| count).sum();
    let reasons: Vec<String> = reasons
        .into_iter()
        .map(|(count, words)| format!("{} {words}", grouped(count)))
        .collect();
    match reasons.is_empty() {
        true => "none".to_owned(),
        false => format!("{}: {}", grouped(total), reasons.join(", ")),
    }
}

fn in_words(reason: u16) -> &'static str {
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

/// 12345 as `12,345`.
pub fn grouped(number: u64) -> String {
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
