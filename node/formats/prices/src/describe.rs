//! Describes parsed fees and rules in English, so that an organiser can check that they mean what was intended.

use jiff::Timestamp;
use onsale_core::price::{Fee, FeePer, Kind, Limits, Rule};

use super::PriceList;
use super::slot::Slot;

/// Writes millionths as a percentage without its sign: `19` or `5.5`.
pub fn show_percent(ppm: u32) -> String {
    let text = format!("{}.{:04}", ppm / 10_000, ppm % 10_000);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

impl PriceList {
    /// Returns one line for each fee.
    pub fn describe_fees(&self) -> Vec<String> {
        self.list.fees.iter().map(|fee| self.describe_fee(fee)).collect()
    }

    /// Returns one line for each rule. Promo codes are counted, not shown.
    pub fn describe_rules(&self) -> Vec<String> {
        let rules = self.list.terms.rules().iter().zip(&self.list.limits);
        let describe = |((rule, limits), slot): ((&Rule, &Limits), &Option<Slot>)| {
            // The other rules of the same `best_of` group. Only the largest discount of a group applies.
            let alternatives = rules.clone().filter(|(other, its_limits)| {
                rule.best_of.is_some() && other.best_of == rule.best_of && its_limits.id != limits.id
            });
            let mut parts = vec![Some(self.describe_discount(rule, limits))];
            parts.push(slot.map(|slot| format!("for start times on {slot}")));
            parts.extend(self.conditions(rule));
            parts.extend(self.restrictions(rule, limits));
            let ids = alternatives.map(|(_, limits)| &limits.id);
            parts.push(labelled_list("not combined with", ids));
            join_clauses(parts)
        };
        rules.clone().zip(&self.slots).map(describe).collect()
    }

    fn describe_fee(&self, fee: &Fee) -> String {
        let (unit, free) = match fee.per {
            FeePer::Ticket => ("ticket", "free tickets"),
            FeePer::Order => ("order", "free orders"),
        };
        let amount = match fee.share_ppm {
            0 => self.money(fee.amount),
            share => format!("{}% of the discounted price", show_percent(share)),
        };
        let tax = if self.list.taxes.included { "including" } else { "plus" };
        let also = if self.list.charges_free_tickets(fee) { "also" } else { "not" };
        join_clauses([
            Some(format!("{amount} per {unit}")),
            (fee.tax_ppm > 0).then(|| format!("{tax} {}% tax", show_percent(fee.tax_ppm))),
            self.describe_types(&fee.types),
            labelled_list("in channels", &fee.channels),
            fee.by_post.then(|| "only for delivery by post".to_owned()),
            Some(format!("{also} on {free}")),
        ])
    }

    fn describe_discount(&self, rule: &Rule, limits: &Limits) -> String {
        match &rule.kind {
            Kind::Percent { off_ppm } => format!("{}% off each ticket", show_percent(*off_ppm)),
            Kind::Amount { off } if rule.is_repeatable() && !limits.is_restricted() => {
                let (off, count) = (self.money(*off), rule.min_count);
                format!("{off} off for every {count} tickets")
            }
            Kind::Amount { off } => format!("{} off, once per order", self.money(*off)),
            Kind::Cheapest { group, take, off_ppm } => {
                let off = show_percent(*off_ppm);
                format!("{off}% off the cheapest {take} of every {group} tickets")
            }
            Kind::First { until_sold, price } => {
                let price = self.money(*price);
                format!("{price} each for the first {until_sold} tickets")
            }
            Kind::Bundle { of, price } => {
                let parts = of.iter().map(|&(kind, count)| (self.type_id(kind), count));
                let parts = Vec::from_iter(parts.map(|(id, count)| format!("{count} {id}")));
                format!("{} for every {}", self.money(*price), parts.join(" + "))
            }
            Kind::Set { price } => format!("lowers each ticket to {}", self.money(*price)),
        }
    }

    /// Returns a clause for each condition that an order must meet. `None` stands for one that is not set.
    fn conditions(&self, rule: &Rule) -> Vec<Option<String>> {
        let sections = rule.sections.iter().filter_map(|at| self.sections.get(usize::from(*at)));
        let time = |word: &str, unix_ms: u64| {
            let at = Timestamp::from_millisecond(unix_ms as i64).ok()?;
            (unix_ms > 0).then(|| format!("bought {word} {at}"))
        };
        let floor = self.list.terms.floor();
        vec![
            self.describe_types(&rule.types),
            labelled_list("in sections", sections.map(|section| &section.name)),
            (rule.min_count > 1).then(|| format!("from {} tickets", rule.min_count)),
            (rule.min_total > 0).then(|| format!("from a total of {}", self.money(rule.min_total))),
            time("from", rule.from_ms),
            time("before", rule.until_ms),
            (floor > 0).then(|| format!("no ticket below {}", self.money(floor))),
        ]
    }

    /// Returns a clause for each limit on who may use the rule, and how often.
    fn restrictions(&self, rule: &Rule, limits: &Limits) -> Vec<Option<String>> {
        let audience = &limits.audience;
        let codes = match audience.codes.len() {
            0 if audience.needs_code() => "needs a generated or imported promo code".to_owned(),
            0 => "no promo code needed".to_owned(),
            1 => "needs its promo code".to_owned(),
            count => format!("needs one of {count} promo codes"),
        };
        let uses = |count: u32, scope: &str| format!("{count} use{} {scope}", if count == 1 { "" } else { "s" });
        vec![
            labelled_list("in channels", &audience.channels),
            labelled_list("for members of", &audience.members),
            Some(codes),
            limits.uses.map(|count| uses(count, "in total")),
            limits.uses_per_buyer.map(|count| uses(count, "per buyer")),
            audience.uses_per_code.filter(|count| *count < u32::MAX).map(|count| uses(count, "per code")),
            rule.tickets_per_use.map(|count| format!("for up to {count} of an order's tickets")),
            limits.budget.map(|budget| match budget {
                0 => "never applies, because its budget is zero".to_owned(),
                _ if rule.gives_rest => {
                    format!("a budget of {}, spent to the end", self.money(budget))
                }
                _ => format!("a budget of {}", self.money(budget)),
            }),
            (!limits.reopens).then(|| "returns do not restore its limits".to_owned()),
        ]
    }

    fn describe_types(&self, types: &[u16]) -> Option<String> {
        labelled_list("only for", types.iter().map(|kind| self.type_id(*kind)))
    }

    fn type_id(&self, kind: u16) -> &str {
        &self.list.types[usize::from(kind)].id
    }

    fn money(&self, amount: i64) -> String {
        let number = self.currency().format_amount(amount);
        format!("{number} {}", self.list.currency)
    }
}

fn labelled_list(label: &str, values: impl IntoIterator<Item = impl ToString>) -> Option<String> {
    let values: Vec<_> = values.into_iter().map(|value| value.to_string()).collect();
    (!values.is_empty()).then(|| format!("{label} {}", values.join(", ")))
}

fn join_clauses(parts: impl IntoIterator<Item = Option<String>>) -> String {
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}
