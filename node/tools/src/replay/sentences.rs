//! Writes the report's summaries: what happened in the real sale, and what would have been different in each scenario.
//!
//! A metric is mentioned only if it lies outside the range between the real value and the model's value for unchanged
//! settings, because that range is the model's own error.

use super::formatting::{count, duration, format_count, money, percent};
use super::study::{Scenario, Study};
use super::tally::Metrics;

/// Durations count as equal if they differ by less than one part in this number.
const TOLERANCE_ONE_IN: u64 = 50;

/// Summarises a scenario, where number 0 is the real sale. The first sentence is the headline.
pub fn summary(study: &Study, number: usize) -> Vec<String> {
    let (real, scenario) = (&study.scenarios[0].result.metrics, &study.scenarios[number]);
    if number == 0 {
        return real_summary(study, real);
    }
    let baseline = study.baseline.as_ref();
    let pair = Comparison {
        study,
        real,
        scenario: &scenario.result.metrics,
        model: baseline.filter(|_| scenario.guesses.simulated_from_ms.is_some()),
    };
    let mut lines = if study.lacks_demand && pair.scenario.all.seats_sold < real.all.seats_sold {
        pair.lower_bound()
    } else {
        [pair.selling_out(), pair.seats(scenario), pair.money(scenario)].concat()
    };
    let sold_out_ms = pair.scenario.sold_99_percent_ms;
    let both_sold_out = sold_out_ms.and(real.sold_99_percent_ms);
    if lines.is_empty() && scenario.settings.per_minute.is_some() && both_sold_out.is_some() {
        lines.push("It would have sold out about as fast, within the model's accuracy.".to_owned());
    }
    lines.extend([pair.buyers(), pair.channels(), pair.waits()].concat());
    if lines.is_empty() {
        let nothing = match pair.model {
            Some(_) => "No difference is larger than the model's own error.",
            None => "Nothing would have changed significantly.",
        };
        lines.push(nothing.to_owned());
    }
    let all = &pair.scenario.all;
    if all.seats_sold_assumed > 0 {
        lines.push(format!(
            "{} of the seats sold ({}) are assumed purchases.",
            percent(all.seats_sold_assumed, all.seats_sold),
            format_count(all.seats_sold_assumed)
        ));
    }
    lines
}

fn real_summary(study: &Study, real: &Metrics) -> Vec<String> {
    let (sold, all) = (real.all.seats_sold, real.seats_for_sale);
    let currency = study.scenarios[0].result.currency.as_deref();
    let revenue = currency.map(|code| money(real.all.money.unsigned_abs(), code));
    let revenue = revenue.map_or(String::new(), |revenue| format!(" for {revenue}"));
    let mut lines = Vec::new();
    lines.extend((real.sold_99_percent_ms).map(|ms| format!("It sold out after {}.", duration(ms))));
    lines.push(format!("{} of {} were sold{revenue}.", format_count(sold), count(all, "seat")));
    lines.push(format!("{} of {} expired.", format_count(real.holds_expired), count(real.holds, "hold")));
    if let Some(ms) = real.all.wait_median_ms.filter(|_| real.visitors > 0) {
        lines.push(format!(
            "{} of {} were admitted, half of them within {}.",
            format_count(real.admitted),
            count(real.visitors, "visitor"),
            duration(ms)
        ));
    }
    lines
}

/// Describes how closely the model reproduces the real sale when no setting is changed.
pub(crate) fn model_accuracy(study: &Study) -> Vec<String> {
    let mut lines = Vec::new();
    if study.scenarios.len() > 1 {
        lines.push(
            "With no settings changed, the model reproduces every result of the real \
             sale."
                .to_owned(),
        );
    }
    if let Some(model) = &study.baseline {
        let real = &study.scenarios[0].result.metrics;
        let after = |metrics: &Metrics| metrics.sold_99_percent_ms.map_or("never".into(), duration);
        lines.push(format!(
            "With no settings changed and admission simulated, it sells {} (real: {}) and \
             sells out after {} (real: {}). This is the model's error. The summaries omit \
             smaller differences, and mention the error where it matters.",
            count(model.all.seats_sold, "seat"),
            format_count(real.all.seats_sold),
            after(model),
            after(real)
        ));
    }
    lines
}

struct Comparison<'a> {
    study: &'a Study,
    real: &'a Metrics,
    scenario: &'a Metrics,
    /// The model's baseline: unchanged settings with simulated admission. Set if `scenario` simulates admission too.
    model: Option<&'a Metrics>,
}

/// A metric whose value in a scenario differs from the real one.
#[derive(Clone, Copy)]
struct Difference {
    real: u64,
    /// The value in the scenario.
    simulated: u64,
    /// The model's baseline value, if its error is at least a tenth of the difference.
    model: Option<u64>,
    /// The part of the difference that the model's error cannot explain.
    net: u64,
}

impl Difference {
    fn instead_of_real(self, show: impl Fn(u64) -> String) -> String {
        let model = self.model.map(|model| format!(" (model baseline: {})", show(model)));
        format!("instead of {}{}", show(self.real), model.unwrap_or_default())
    }
}

impl Comparison<'_> {
    /// Returns `None` unless the scenario's value lies clearly outside the range from the real value to the baseline.
    fn difference(&self, metric: impl Fn(&Metrics) -> u64) -> Option<Difference> {
        let (real, simulated) = (metric(self.real), metric(self.scenario));
        let model = self.model.map_or(real, &metric);
        // If the real value is 100 and the baseline 104, a scenario's 110 is a net difference of 6, and 102 is none.
        let net = simulated.abs_diff(simulated.clamp(real.min(model), real.max(model)));
        // Simulated admission changes who gets which seats, so differences of up to 0.5% are noise.
        let min = self.model.map_or(0, |_| (real / 200).max(2));
        (net > min).then(|| Difference {
            real,
            simulated,
            model: (model.abs_diff(real) * 10 >= simulated.abs_diff(real)).then_some(model),
            net,
        })
    }

    /// Compares a duration that exists in every run. The difference must survive rounding and exceed the tolerance.
    fn time_difference(&self, metric: impl Fn(&Metrics) -> Option<u64>) -> Option<Difference> {
        metric(self.scenario).and(metric(self.real)).and(metric(self.model.unwrap_or(self.real)))?;
        let diff = self.difference(|metrics| metric(metrics).unwrap_or(0))?;
        let is_visible = duration(diff.real) != duration(diff.simulated);
        (is_visible && diff.net * TOLERANCE_ONE_IN > diff.real).then_some(diff)
    }

    /// Describes a scenario that sells fewer seats, possibly only because some demand is missing from the log.
    fn lower_bound(&self) -> Vec<String> {
        let all = &self.scenario.all;
        let code = self.study.currency.as_deref();
        let revenue = code.map(|code| format!(", for at least {}", money(all.money.unsigned_abs(), code)));
        vec![
            format!("At least {} would have been sold{}.", count(all.seats_sold, "seat"), revenue.unwrap_or_default()),
            "It might still have sold out: the log does not record buyers who were rejected \
             as sold out."
                .to_owned(),
        ]
    }

    fn selling_out(&self) -> Vec<String> {
        let after = |metrics: &Metrics| metrics.sold_99_percent_ms;
        // Say nothing if the model is wrong about whether the real sale sold out.
        if after(self.model.unwrap_or(self.real)).is_some() != after(self.real).is_some() {
            return Vec::new();
        }
        let sentence = match (after(self.real), after(self.scenario)) {
            (Some(_), None) => Some("It would not have sold out.".to_owned()),
            (None, Some(ms)) => Some(format!("It would have sold out, after {}.", duration(ms))),
            _ => self.time_difference(after).map(|diff| {
                // Buyers who are missing from the log could have made it sell out sooner, so this is only an upper
                // bound.
                let is_bound = self.study.lacks_demand && diff.simulated > diff.real;
                let bound = if is_bound { " at the latest," } else { "" };
                format!(
                    "It would have sold out after {}{bound} {}.",
                    duration(diff.simulated),
                    diff.instead_of_real(duration)
                )
            }),
        };
        Vec::from_iter(sentence)
    }

    fn seats(&self, scenario: &Scenario) -> Vec<String> {
        let Some(diff) = self.difference(|metrics| metrics.all.seats_sold) else {
            return Vec::new();
        };
        let sold = count(diff.simulated, "seat");
        let mut lines = vec![format!("{sold} would have been sold {}.", diff.instead_of_real(format_count))];
        let free = u64::from(scenario.guesses.free_when_stopped);
        if diff.simulated < diff.real && free > 0 {
            lines.push(format!(
                "The operator stops the sale at the original time, with {} still available.",
                count(free, "seat")
            ));
        }
        lines
    }

    fn money(&self, scenario: &Scenario) -> Vec<String> {
        let revenue = self.difference(|metrics| metrics.all.money.unsigned_abs());
        let Some((diff, code)) = revenue.zip(self.study.currency.as_deref()) else {
            return Vec::new();
        };
        let Difference { real, simulated: other, net, .. } = diff;
        if real == 0 {
            return vec![format!("It would have earned {}, including fees and taxes.", money(other, code))];
        }
        let (direction, sign) = if other > real { ("more", '+') } else { ("less", '−') };
        let bound = if net < real.abs_diff(other) { "at least " } else { "" };
        let mut lines = vec![format!(
            "It would have earned {bound}{} {direction} ({sign}{}), including fees and taxes.",
            money(net, code),
            percent(net, real)
        )];
        if scenario.settings.prices.is_some() && other > real {
            lines.push(format!("The gain is lost if these prices leave {} of the seats unsold.", percent(net, other)));
        }
        lines
    }

    fn buyers(&self) -> Vec<String> {
        let mut lines = Vec::new();
        let mut add = |metric: fn(&Metrics) -> u64, subject: &str, outcome: &str| {
            lines.extend(self.difference(metric).map(|diff| {
                format!(
                    "{} would have {outcome}, {}.",
                    count(diff.simulated, subject),
                    diff.instead_of_real(format_count)
                )
            }));
        };
        add(|it| it.too_late_to_pay, "buyer", "missed the payment deadline");
        add(|it| it.holds_expired, "hold", "expired");
        let by_allotment = |it: &Metrics| it.turned_away_by_allotment;
        add(by_allotment, "buyer", "been turned away by a channel allocation");
        let by_prices = |it: &Metrics| it.turned_away_by_price_list;
        add(by_prices, "buyer", "requested tickets that the price list does not allow");
        let for_seats = |it: &Metrics| {
            let by_rules = it.turned_away_by_allotment + it.turned_away_by_price_list;
            it.all.turned_away - by_rules - it.turned_away_otherwise
        };
        add(for_seats, "buyer", "found no seats");
        lines
    }

    /// Names the channel that loses most and the one that gains most, if their sales change by more than 5%.
    fn channels(&self) -> Vec<String> {
        let channels = self.study.active_channels();
        let moved = channels.iter().filter_map(|channel| {
            let sold = |it: &Metrics| it.channels.get(channel).map_or(0, |it| it.seats_sold);
            let diff = self.difference(sold)?;
            (channels.len() > 1 && diff.net * 20 > diff.real).then_some((*channel, diff))
        });
        let moved: Vec<_> = moved.collect();
        let largest = |gains: bool| {
            let moved = moved.iter().filter(|(_, diff)| (diff.simulated > diff.real) == gains);
            moved.max_by_key(|(_, diff)| diff.net)
        };
        let extremes = largest(false).into_iter().chain(largest(true));
        let extremes = extremes.map(|(channel, diff)| {
            let name = self.study.channel_name(*channel);
            let sold = count(diff.simulated, "seat");
            format!("{name} would have sold {sold} {}.", diff.instead_of_real(format_count))
        });
        extremes.collect()
    }

    fn waits(&self) -> Vec<String> {
        let mut lines = Vec::new();
        let mut add = |metric: fn(&Metrics) -> Option<u64>, subject: &str| {
            lines.extend(self.time_difference(metric).map(|diff| {
                let (other, instead) = (duration(diff.simulated), diff.instead_of_real(duration));
                format!("{subject} who were admitted would have waited up to {other}, {instead}.")
            }));
        };
        add(|it| it.all.wait_median_ms, "Half of those");
        add(|it| it.all.wait_p90_ms, "Nine in ten");
        lines
    }
}
