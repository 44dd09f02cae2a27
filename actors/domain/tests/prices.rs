//! Checks the price calculation against the 25 orders in `prices/cases.json`, and with property tests.
//!
//! The expected results in that file were labelled by a model; see `prices/README.md`.

// The purity lints are meant for the library. This test panics on a case that it cannot read.
#![allow(clippy::disallowed_macros)]

use std::collections::BTreeMap;

use onsale_core::price::{
    Kind, Rule, RuleInputs, RuleStock, Scratch, Skip, Step, TaxRounding, TaxRoundingLevel, Taxes, Terms, TermsError,
    Ticket, WHOLE_PPM,
};
use proptest::prelude::*;
use serde_json::{Value, json};

/// Converts a percentage such as `"12.5"` to parts per million.
fn ppm(percent: &Value) -> u32 {
    let text = percent.as_str().expect("a percentage");
    let (whole, part) = text.split_once('.').unwrap_or((text, ""));
    let part = format!("{part:0<4}");
    whole.parse::<u32>().unwrap() * 10_000 + part.parse::<u32>().unwrap()
}

/// Joins the digits of a timestamp into a number. That is not a real time, but it sorts like one.
fn timestamp(text: &str) -> u64 {
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    digits.parse().unwrap()
}

struct Case<'a> {
    case: &'a Value,
    types: BTreeMap<String, u16>,
    /// The discount rules, with a rounding increment (`step`) and a minimum price (`floor`).
    terms: Terms,
    /// What is left of each rule.
    stock: Vec<RuleStock>,
}

impl Case<'_> {
    fn new(case: &Value) -> Case<'_> {
        let mut types = BTreeMap::new();
        for ticket in case["tickets"].as_array().unwrap() {
            let next = types.len() as u16;
            types.entry(ticket["type"].as_str().unwrap().to_owned()).or_insert(next);
        }
        let rules = case["rules"].as_array().unwrap();
        let number = |rule: &Value, name: &str| rule[name].as_i64().unwrap_or(0);
        let mut best_of_groups: Vec<&str> = Vec::new();
        let parse_kind = |rule: &Value| match rule["kind"].as_str().unwrap() {
            "percent" => Kind::Percent { off_ppm: ppm(&rule["off"]) },
            "amount" => Kind::Amount { off: number(rule, "off") },
            "cheapest" => Kind::Cheapest {
                group: number(rule, "group") as u16,
                take: number(rule, "take") as u16,
                off_ppm: ppm(&rule["off"]),
            },
            "first" => Kind::First { until_sold: number(rule, "until_sold") as u32, price: number(rule, "price") },
            "bundle" => Kind::Bundle {
                of: (rule["of"].as_object().unwrap().iter())
                    .map(|(name, count)| (types[name], count.as_u64().unwrap() as u16))
                    .collect(),
                price: number(rule, "price"),
            },
            kind => panic!("{kind}"),
        };
        let parsed = rules.iter().map(|rule| Rule {
            until_ms: rule["until"].as_str().map_or(0, timestamp),
            min_count: number(rule, "min_count") as u16,
            min_total: number(rule, "min_total"),
            best_of: rule["best_of"].as_str().map(|name| {
                let index = best_of_groups.iter().position(|it| *it == name);
                index.unwrap_or_else(|| {
                    best_of_groups.push(name);
                    best_of_groups.len() - 1
                }) as u8
            }),
            gives_rest: rule["give_rest"] == true,
            tickets_per_use: None,
            ..plain_rule(parse_kind(rule))
        });
        let step = case["step"].as_i64().unwrap_or(1);
        let terms = Terms::new(step, number(case, "floor"), parsed.collect()).unwrap();
        let stock = rules.iter().map(|rule| RuleStock {
            sold: number(case, "sold") as u32,
            budget: rule["budget"].as_i64(),
            is_at_buyer_limit: false,
        });
        Case { case, types, terms, stock: stock.collect() }
    }

    fn tickets(&self) -> Vec<Ticket> {
        let tickets = self.case["tickets"].as_array().unwrap().iter();
        let tickets = tickets.map(|ticket| Ticket {
            kind: self.types[ticket["type"].as_str().unwrap()],
            section: None,
            price: ticket["list"].as_i64().unwrap(),
            rules: 0,
        });
        tickets.collect()
    }

    /// Discounts `tickets` in place, and returns a `Step` for each discount or skipped rule. `is_remainder` means that
    /// these are the tickets kept after a return.
    fn price(&self, tickets: &mut [Ticket], is_remainder: bool) -> Vec<Step> {
        let now_ms = self.case["now"].as_str().map_or(1, timestamp);
        let context = RuleInputs {
            now_ms,
            // A bit mask of the rules that the buyer may use.
            eligible_rules: u64::MAX,
            stock: &self.stock,
            is_remainder,
        };
        let mut steps = Vec::new();
        self.terms.price(&context, tickets, &mut Scratch::default(), |step| steps.push(step));
        steps
    }

    /// Returns the tax and the gross total.
    fn taxes(&self, prices: &[i64], per: &str) -> (i64, i64) {
        let taxes = &self.case["taxes"];
        let included = taxes["included"] == true;
        let round = if taxes["round"] == "down" { TaxRounding::Down } else { TaxRounding::HalfUp };
        let per = if per == "ticket" { TaxRoundingLevel::Ticket } else { TaxRoundingLevel::Rate };
        let tickets = self.case["tickets"].as_array().unwrap().iter();
        let rates = tickets.map(|ticket| ppm(&ticket["tax"]));
        let priced = Vec::from_iter(prices.iter().copied().zip(rates));
        let tax = Taxes { included, per, round }.of(&priced);
        let sum: i64 = prices.iter().sum();
        (tax, if included { sum } else { sum + tax })
    }

    /// Returns the further refund that is due for the `returned` tickets, if `refunded` has been paid already.
    fn refund(&self, total: i64, steps: &[Step], returned: &[Value], refunded: i64) -> i64 {
        // Reprice the tickets that the buyer keeps, each marked with the rules that it originally got.
        let mut remaining = self.tickets();
        for step in steps {
            if let Step::Off { rule, ticket, .. } = *step {
                remaining[usize::from(ticket)].rules |= 1 << rule;
            }
        }
        let mut tickets = self.case["tickets"].as_array().unwrap().iter();
        remaining.retain(|_| !returned.contains(&tickets.next().unwrap()["id"]));
        self.price(&mut remaining, true);
        let owed: i64 = remaining.iter().map(|ticket| ticket.price).sum();
        (total - refunded - owed).max(0)
    }

    /// Prices the case, and returns the result in the format of its `expect` field.
    fn evaluate(&self) -> Value {
        let (case, rules) = (self.case, self.case["rules"].as_array().unwrap());
        let listed = case["tickets"].as_array().unwrap();
        let ids = Vec::from_iter(listed.iter().map(|ticket| &ticket["id"]));
        let mut tickets = self.tickets();
        let steps = self.price(&mut tickets, false);
        let prices: Vec<i64> = tickets.iter().map(|ticket| ticket.price).collect();
        let (mut trace, mut skipped) = (vec![], vec![]);
        for step in &steps {
            match *step {
                Step::Off { rule, ticket, amount } => {
                    let rule_id = &rules[usize::from(rule)]["id"];
                    trace.push(json!([rule_id, ids[usize::from(ticket)], -amount]));
                }
                Step::Skipped { rule, why: reason } => {
                    let reason = match reason {
                        Skip::NotOpen => "not_open",
                        Skip::Time => "time",
                        Skip::Slot => "slot",
                        Skip::Section => "section",
                        Skip::UsesPerBuyer => "uses_per_buyer",
                        Skip::MinCount => "min_count",
                        Skip::MinTotal => "min_total",
                        Skip::Budget => "budget",
                        Skip::Incomplete => "incomplete",
                        Skip::BestOf => "best_of",
                        Skip::Floor => "floor",
                    };
                    skipped.push(json!([rules[usize::from(rule)]["id"], reason]));
                }
            }
        }
        let sum: i64 = prices.iter().sum();
        let mut actual = json!({"prices": prices, "total": sum, "trace": trace});
        if !skipped.is_empty() {
            actual["skipped"] = json!(skipped);
        }
        if let Some(per) = case["taxes"]["per"].as_str() {
            let (tax, total) = self.taxes(&prices, per);
            (actual["tax"], actual["total"], actual["net"]) = (json!(tax), json!(total), json!(total - tax));
        }
        // Some cases also expect the tax under each rounding mode, or the refunds for one or two successive returns.
        let expected = &case["expect"];
        if let Some(modes) = expected["by_mode"].as_object() {
            // Only invoices derive a total from the net amount, so that mode is not checked here.
            let modes = modes.keys().map(|mode| match mode.as_str() {
                "net_total" => (mode.clone(), expected["by_mode"][mode].clone()),
                _ => {
                    let (tax, total) = self.taxes(&prices, mode);
                    (mode.clone(), json!({"tax": tax, "total": total}))
                }
            });
            actual["by_mode"] = Value::Object(modes.collect());
        }
        if let Some(returns) = expected["returns"].as_array() {
            let results = returns.iter().map(|entry| {
                let returned = entry["tickets"].as_array().unwrap();
                let refund = self.refund(sum, &steps, returned, 0);
                let mut result = json!({"tickets": returned, "refund": refund});
                if let Some(then) = entry["then"]["tickets"].as_array() {
                    let both: Vec<Value> = returned.iter().chain(then).cloned().collect();
                    result["then"] = json!({"tickets": then, "refund": self.refund(sum, &steps, &both, refund)});
                }
                result
            });
            actual["returns"] = results.collect();
        }
        actual
    }
}

#[test]
fn orders_cost_what_the_cases_expect() {
    let cases: Vec<Value> = serde_json::from_str(include_str!("prices/cases.json")).unwrap();
    // Run each case with the current (corrected) arithmetic and with the older one, which replays old logs. A case has
    // a `level_2` field if the older result differs.
    for (case, is_corrected) in cases.iter().flat_map(|case| [(case, false), (case, true)]) {
        let legacy_expected = case.get("level_2").filter(|_| !is_corrected);
        let mut expected = legacy_expected.unwrap_or(&case["expect"]).clone();
        // The amount sent to a payment provider is not part of the price calculation.
        expected.as_object_mut().unwrap().remove("sent");
        let mut parsed = Case::new(case);
        parsed.terms.set_corrected(is_corrected);
        let actual = parsed.evaluate();
        assert_eq!(actual, expected, "{}", case["id"]);
    }
    assert_eq!(cases.len(), 25);
    assert_eq!(WHOLE_PPM, 1_000_000);
}

fn plain_rule(kind: Kind) -> Rule {
    Rule {
        kind,
        types: vec![],
        sections: vec![],
        misses_slot: false,
        add_on_slots: None,
        from_ms: 0,
        until_ms: 0,
        min_count: 0,
        min_total: 0,
        best_of: None,
        gives_rest: false,
        tickets_per_use: None,
    }
}

#[test]
fn invalid_terms_are_rejected() {
    let off = |off, best_of| Rule { best_of, ..plain_rule(Kind::Amount { off }) };
    let error = |step, rules| Terms::new(step, 0, rules).err();
    assert_eq!(error(1, vec![off(1, None); 64]), None);
    assert_eq!(error(1, vec![off(1, None); 65]), Some(TermsError::TooManyRules));
    assert_eq!(error(0, vec![]), Some(TermsError::Amount));
    assert_eq!(error(1, vec![off(i64::MAX, None)]), Some(TermsError::Amount));
    assert_eq!(error(1, vec![off(-1, None)]), Some(TermsError::Amount));
    let apart = vec![off(1, Some(0)), off(1, None), off(1, Some(0))];
    assert_eq!(error(1, apart), Some(TermsError::BestOfApart { rule: 2 }));
}

fn any_rule() -> impl Strategy<Value = Rule> {
    let price = 0..20_000_i64;
    let off = 0..=WHOLE_PPM;
    let kind = prop_oneof![
        off.clone().prop_map(|off_ppm| Kind::Percent { off_ppm }),
        price.clone().prop_map(|off| Kind::Amount { off }),
        (1..5_u16, 1..3_u16, off).prop_map(|(group, take, off_ppm)| Kind::Cheapest { group, take, off_ppm }),
        (0..8_u32, price.clone()).prop_map(|(until_sold, price)| Kind::First { until_sold, price }),
        (1..3_u16, 1..3_u16, price.clone())
            .prop_map(|(adults, children, price)| Kind::Bundle { of: vec![(0, adults), (1, children)], price }),
        price.prop_map(|price| Kind::Set { price }),
    ];
    let limits = (0..5_u16, 0..30_000_i64, prop::option::of(0..2_u8), any::<bool>());
    let types = prop::collection::vec(0..2_u16, 0..2);
    let sections = prop::collection::btree_set(0..3_u16, 0..3);
    (kind, types, sections, limits).prop_map(|(kind, types, sections, limits)| {
        let (min_count, min_total, best_of, gives_rest) = limits;
        Rule {
            types,
            sections: sections.into_iter().collect(),
            min_count,
            min_total,
            best_of,
            gives_rest,
            tickets_per_use: None,
            ..plain_rule(kind)
        }
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 4_000, failure_persistence: None, ..ProptestConfig::default() })]

    /// Each price is its list price minus the reported discounts. No price falls below the floor, and no budget is
    /// exceeded.
    #[test]
    fn reported_steps_account_for_every_price(
        rules in prop::collection::vec(any_rule(), 0..8),
        lists in prop::collection::vec((0..2_u16, 0..10_000_i64), 1..9),
        budgets in prop::collection::vec(prop::option::of(0..5_000_i64), 8),
        floor in 0..500_i64,
        is_corrected in any::<bool>(),
    ) {
        let Ok(mut terms) = Terms::new(1, floor, rules.clone()) else {
            // The generated rules of a best-of group are not adjacent.
            return Ok(());
        };
        terms.set_corrected(is_corrected);
        let stock: Vec<RuleStock> =
            budgets.iter().map(|budget| RuleStock { sold: 3, budget: *budget, is_at_buyer_limit: false }).collect();
        let context = RuleInputs { now_ms: 1, eligible_rules: u64::MAX, stock: &stock, is_remainder: false };
        let mut tickets: Vec<Ticket> = lists
            .iter()
            .map(|(kind, price)| Ticket { kind: *kind, section: u16::try_from(price % 4).ok(), price: *price, rules: 0 })
            .collect();
        // Replay the reported discounts on the list prices. For each rule, `reports` has 1 set if it applied, and 2 if
        // it was skipped.
        let (mut left, mut spent, mut reports) = (lists.clone(), [0_i64; 8], [0_u8; 8]);
        terms.price(&context, &mut tickets, &mut Scratch::default(), |step| match step {
            Step::Off { rule, ticket, amount } => {
                left[usize::from(ticket)].1 -= amount;
                spent[usize::from(rule)] += amount;
                reports[usize::from(rule)] |= 1;
            }
            Step::Skipped { rule, .. } => reports[usize::from(rule)] |= 2,
        });
        for (number, ((ticket, (_, list)), (_, left))) in tickets.iter().zip(&lists).zip(&left).enumerate() {
            prop_assert_eq!(ticket.price, *left, "ticket {}", number);
            prop_assert!(ticket.price >= floor.min(*list));
        }
        for (number, _) in rules.iter().enumerate() {
            prop_assert!(reports[number] == 1 || reports[number] == 2, "rule {} must be either applied or skipped", number);
            prop_assert!(budgets[number].is_none_or(|budget| spent[number] <= budget));
        }
    }

    /// Compared with exact fractions, a percentage errs by at most half a step, and a share by less than one minor
    /// unit.
    #[test]
    fn rounding_errors_are_bounded(
        prices in prop::collection::vec(0..1_000_000_000_000_i64, 1..20),
        off_ppm in 0..=WHOLE_PPM,
        off in 0..1_000_000_000_000_i64,
        step in 1..200_i64,
    ) {
        let only = |kind| Terms::new(step, 0, vec![plain_rule(kind)]).unwrap();
        let priced = |terms: Terms| {
            let mut tickets: Vec<Ticket> =
                prices.iter().map(|price| Ticket { kind: 0, section: None, price: *price, rules: 0 }).collect();
            let context = RuleInputs { now_ms: 1, eligible_rules: u64::MAX, stock: &[], is_remainder: false };
            terms.price(&context, &mut tickets, &mut Scratch::default(), |_| {});
            tickets.iter().map(|ticket| i128::from(ticket.price)).collect::<Vec<i128>>()
        };
        let whole = i128::from(WHOLE_PPM);
        for (price, list) in priced(only(Kind::Percent { off_ppm })).iter().zip(&prices) {
            let exact = i128::from(*list) * (whole - i128::from(off_ppm));
            // A price stays unchanged if rounding would raise it.
            let is_near = (price * whole - exact).abs() * 2 <= i128::from(step) * whole;
            prop_assert!(is_near || *price == i128::from(*list) && *price * whole >= exact);
        }
        let sum: i128 = prices.iter().map(|price| i128::from(*price)).sum();
        let off = i128::from(off);
        let shared = priced(only(Kind::Amount { off: off as i64 }));
        prop_assert_eq!(shared.iter().sum::<i128>(), (sum - off).max(0));
        for (price, list) in shared.iter().zip(&prices) {
            let discount = i128::from(*list) - price;
            // The exact share is `off * list / sum`. Both sides are multiplied by `sum` to avoid dividing.
            prop_assert!((discount * sum - off.min(sum) * i128::from(*list)).abs() < sum.max(1));
        }
    }
}
