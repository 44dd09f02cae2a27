//! Describes fees and rules as they were understood, so that an organiser can compare them with what was meant.

use domain::price::{Fee, FeePer, Kind, Limits, Rule};
use jiff::Timestamp;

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
        self.list
            .fees
            .iter()
            .map(|fee| self.describe_fee(fee))
            .collect()
    }

    /// Returns one line for each rule. Promo codes are counted, not shown.
    pub fn describe_rules(&self) -> Vec<String> {
        let rules = self.list.terms.rules().iter().zip(&self.list.limits);
        let describe = |((rule, limits), slot): ((&Rule, &Limits), &Option<Slot>)| {
            let rivals = rules.clone().filter(|(other, named)| {
                rule.best_of.is_some() && other.best_of == rule.best_of && named.id != limits.id
            });
            let mut parts = vec![Some(self.effect(rule, limits))];
            parts.push(slot.map(|slot| format!("for start times on {slot}")));
            parts.extend(self.conditions(rule));
            parts.extend(self.restrictions(rule, limits));
            parts.push(listed(
                "not combined with",
                rivals.map(|(_, named)| &named.id),
            ));
            joined(parts)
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
        let tax = if self.list.taxes.included {
            "including"
        } else {
            "plus"
        };
        let also = if self.list.charges_free_tickets(fee) {
            "also"
        } else {
            "not"
        };
        joined([
            Some(format!("{amount} per {unit}")),
            (fee.tax_ppm > 0).then(|| format!("{tax} {}% tax", show_percent(fee.tax_ppm))),
            self.types(&fee.types),
            listed("in channels", &fee.channels),
            fee.by_post.then(|| "only for delivery by post".to_owned()),
            Some(format!("{also} on {free}")),
        ])
    }

    fn effect(&self, rule: &Rule, limits: &Limits) -> String {
        match &rule.kind {
            Kind::Percent { off_ppm } => format!("{}% off each ticket", show_percent(*off_ppm)),
            Kind::Amount { off } if rule.is_repeatable() && !limits.is_restricted() => {
                format!(
                    "{} off for every {} tickets",
                    self.money(*off),
                    rule.min_count
                )
            }
            Kind::Amount { off } => format!("{} off, once per order", self.money(*off)),
            Kind::Cheapest {
                group,
                take,
                off_ppm,
            } => {
                format!(
                    "{}% off the cheapest {take} of every {group} tickets",
                    show_percent(*off_ppm)
                )
            }
            Kind::First { until_sold, price } => {
                format!(
                    "{} each for the first {until_sold} tickets",
                    self.money(*price)
                )
            }
            Kind::Bundle { of, price } => {
                let of: Vec<_> = of
                    .iter()
                    .map(|(kind, count)| format!("{count} {}", self.type_id(*kind)))
                    .collect();
                format!("{} for every {}", self.money(*price), of.join(" + "))
            }
            Kind::Set { price } => format!("lowers each ticket to {}", self.money(*price)),
        }
    }

    fn conditions(&self, rule: &Rule) -> Vec<Option<String>> {
        let sections = rule
            .sections
            .iter()
            .filter_map(|at| self.sections.get(usize::from(*at)));
        let time = |word: &str, unix_ms: u64| {
            let at = Timestamp::from_millisecond(unix_ms as i64).ok()?;
            (unix_ms > 0).then(|| format!("bought {word} {at}"))
        };
        let floor = self.list.terms.floor();
        vec![
            self.types(&rule.types),
            listed("in sections", sections.map(|section| &section.name)),
            (rule.min_count > 1).then(|| format!("from {} tickets", rule.min_count)),
            (rule.min_total > 0).then(|| format!("from a total of {}", self.money(rule.min_total))),
            time("from", rule.from_ms),
            time("before", rule.until_ms),
            (floor > 0).then(|| format!("no ticket below {}", self.money(floor))),
        ]
    }

    fn restrictions(&self, rule: &Rule, limits: &Limits) -> Vec<Option<String>> {
        let who = &limits.who;
        let codes = match who.codes.len() {
            0 if who.needs_code() => "needs a generated or imported promo code".to_owned(),
            0 => "no promo code needed".to_owned(),
            1 => "needs its promo code".to_owned(),
            count => format!("needs one of {count} promo codes"),
        };
        let uses =
            |count: u32, of: &str| format!("{count} use{} {of}", if count == 1 { "" } else { "s" });
        vec![
            listed("in channels", &who.channels),
            listed("for members of", &who.members),
            Some(codes),
            limits.uses.map(|count| uses(count, "in total")),
            limits.uses_per_buyer.map(|count| uses(count, "per buyer")),
            who.uses_per_code
                .filter(|count| *count < u32::MAX)
                .map(|count| uses(count, "per code")),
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

    fn types(&self, types: &[u16]) -> Option<String> {
        listed("only for", types.iter().map(|kind| self.type_id(*kind)))
    }

    fn type_id(&self, kind: u16) -> &str {
        &self.list.types[usize::from(kind)].id
    }

    fn money(&self, amount: i64) -> String {
        format!("{} {}", self.currency().show(amount), self.list.currency)
    }
}

fn listed(label: &str, values: impl IntoIterator<Item = impl ToString>) -> Option<String> {
    let values: Vec<_> = values.into_iter().map(|value| value.to_string()).collect();
    (!values.is_empty()).then(|| format!("{label} {}", values.join(", ")))
}

fn joined(parts: impl IntoIterator<Item = Option<String>>) -> String {
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}
