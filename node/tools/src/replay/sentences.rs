//! Says in plain sentences what happened on the real night, and what would have been different on the others.
//!
//! A figure is mentioned only if it lies beyond both the real night's and that of the model on the unchanged night.

use super::study::{Column, Study};
use super::tally::Figures;
use super::words::{count, duration, grouped, money, percent};

/// Times that differ by less than one part in so many are alike.
const ALIKE_ONE_IN: u64 = 50;

/// The first sentence is the night's headline.
pub fn of_night(study: &Study, number: usize) -> Vec<String> {
    let (real, column) = (&study.nights[0].night.figures, &study.nights[number]);
    if number == 0 {
        return of_real_night(study, real);
    }
    let steered = study.steered_unchanged.as_ref();
    let pair = Pair {
        study,
        real,
        other: &column.night.figures,
        model: steered.filter(|_| column.guesses.steered_from_ms.is_some()),
    };
    let mut says = if study.lacks_demand && pair.other.all.seats_sold < real.all.seats_sold {
        pair.at_least()
    } else {
        [pair.selling_out(), pair.seats(column), pair.money(column)].concat()
    };
    if says.is_empty()
        && column.settings.per_minute.is_some()
        && pair
            .other
            .sold_99_percent_ms
            .and(real.sold_99_percent_ms)
            .is_some()
    {
        says.push("It would have sold out about as fast, within the model's accuracy.".to_owned());
    }
    says.extend([pair.buyers(), pair.channels(), pair.waits()].concat());
    if says.is_empty() {
        let nothing = match pair.model {
            Some(_) => "No difference is larger than the model's own error.",
            None => "Nothing would have changed significantly.",
        };
        says.push(nothing.to_owned());
    }
    let all = &pair.other.all;
    if all.seats_sold_assumed > 0 {
        says.push(format!(
            "{} of the seats sold ({}) are assumed purchases.",
            percent(all.seats_sold_assumed, all.seats_sold),
            grouped(all.seats_sold_assumed)
        ));
    }
    says
}

fn of_real_night(study: &Study, real: &Figures) -> Vec<String> {
    let (sold, all) = (real.all.seats_sold, real.seats_for_sale);
    let currency = study.nights[0].night.currency.as_deref();
    let taken = currency.map(|code| money(real.all.money.unsigned_abs(), code));
    let taken = taken.map_or(String::new(), |taken| format!(" for {taken}"));
    let mut says = Vec::new();
    says.extend((real.sold_99_percent_ms).map(|ms| format!("It sold out after {}.", duration(ms))));
    says.push(format!(
        "{} of {} were sold{taken}.",
        grouped(sold),
        count(all, "seat")
    ));
    says.push(format!(
        "{} of {} expired.",
        grouped(real.holds_lapsed),
        count(real.holds, "hold")
    ));
    if let Some(ms) = real.all.wait_median_ms.filter(|_| real.visitors > 0) {
        says.push(format!(
            "{} of {} were admitted, half of them within {}.",
            grouped(real.let_in),
            count(real.visitors, "visitor"),
            duration(ms)
        ));
    }
    says
}

/// Tells how the model did on the unchanged night.
pub fn of_model(study: &Study) -> Vec<String> {
    let mut says = Vec::new();
    if study.nights.len() > 1 {
        says.push(
            "With no settings changed, the model reproduces every result of the real \
             sale."
                .to_owned(),
        );
    }
    if let Some(model) = &study.steered_unchanged {
        let real = &study.nights[0].night.figures;
        let after = |figures: &Figures| figures.sold_99_percent_ms.map_or("never".into(), duration);
        says.push(format!(
            "With no settings changed and admission simulated, it sells {} (real: {}) and \
             sells out after {} (real: {}). This is the model's error. The summaries omit \
             smaller differences, and mention the error where it matters.",
            count(model.all.seats_sold, "seat"),
            grouped(real.all.seats_sold),
            after(model),
            after(real)
        ));
    }
    says
}

struct Pair<'a> {
    study: &'a Study,
    real: &'a Figures,
    other: &'a Figures,
    /// The unchanged night with computed admission, if the other night has that too.
    model: Option<&'a Figures>,
}

/// One figure that is different on the other night.
#[derive(Clone, Copy)]
struct Difference {
    real: u64,
    other: u64,
    /// The model's figure for the unchanged night, if its error is a tenth of the difference or more.
    model: Option<u64>,
    /// The part of the difference that the model's error cannot explain.
    sure: u64,
}

impl Difference {
    fn instead(self, show: impl Fn(u64) -> String) -> String {
        let model = self
            .model
            .map(|model| format!(" (model baseline: {})", show(model)));
        format!(
            "instead of {}{}",
            show(self.real),
            model.unwrap_or_default()
        )
    }
}

impl Pair<'_> {
    fn differ(&self, of: impl Fn(&Figures) -> u64) -> Option<Difference> {
        let (real, other) = (of(self.real), of(self.other));
        let model = self.model.map_or(real, &of);
        let sure = other.abs_diff(other.clamp(real.min(model), real.max(model)));
        // Computed admission shuffles who gets what, which moves any figure a little.
        let least = self.model.map_or(0, |_| (real / 200).max(2));
        (sure > least).then(|| Difference {
            real,
            other,
            model: (model.abs_diff(real) * 10 >= other.abs_diff(real)).then_some(model),
            sure,
        })
    }

    fn times_differ(&self, of: impl Fn(&Figures) -> Option<u64>) -> Option<Difference> {
        of(self.other)
            .and(of(self.real))
            .and(of(self.model.unwrap_or(self.real)))?;
        let found = self.differ(|figures| of(figures).unwrap_or(0))?;
        let is_visible = duration(found.real) != duration(found.other);
        (is_visible && found.sure * ALIKE_ONE_IN > found.real).then_some(found)
    }

    /// Tells of a night that sells fewer seats, perhaps only because the log lacks their buyers.
    fn at_least(&self) -> Vec<String> {
        let all = &self.other.all;
        let code = self.study.currency.as_deref();
        let taken =
            code.map(|code| format!(", for at least {}", money(all.money.unsigned_abs(), code)));
        vec![
            format!(
                "At least {} would have been sold{}.",
                count(all.seats_sold, "seat"),
                taken.unwrap_or_default()
            ),
            "It might still have sold out: the log does not record buyers who were rejected \
             as sold out."
                .to_owned(),
        ]
    }

    fn selling_out(&self) -> Vec<String> {
        let after = |figures: &Figures| figures.sold_99_percent_ms;
        if after(self.model.unwrap_or(self.real)).is_some() != after(self.real).is_some() {
            return Vec::new();
        }
        let said = match (after(self.real), after(self.other)) {
            (Some(_), None) => Some("It would not have sold out.".to_owned()),
            (None, Some(ms)) => Some(format!("It would have sold out, after {}.", duration(ms))),
            _ => self.times_differ(after).map(|found| {
                let is_bound = self.study.lacks_demand && found.other > found.real;
                let bound = if is_bound { " at the latest," } else { "" };
                format!(
                    "It would have sold out after {}{bound} {}.",
                    duration(found.other),
                    found.instead(duration)
                )
            }),
        };
        Vec::from_iter(said)
    }

    fn seats(&self, column: &Column) -> Vec<String> {
        let Some(found) = self.differ(|figures| figures.all.seats_sold) else {
            return Vec::new();
        };
        let sold = count(found.other, "seat");
        let mut says = vec![format!(
            "{sold} would have been sold {}.",
            found.instead(grouped)
        )];
        let free = u64::from(column.guesses.free_when_stopped);
        if found.other < found.real && free > 0 {
            says.push(format!(
                "The operator stops the sale at the original time, with {} still available.",
                count(free, "seat")
            ));
        }
        says
    }

    fn money(&self, column: &Column) -> Vec<String> {
        let taken = self.differ(|figures| figures.all.money.unsigned_abs());
        let Some((found, code)) = taken.zip(self.study.currency.as_deref()) else {
            return Vec::new();
        };
        let Difference {
            real, other, sure, ..
        } = found;
        if real == 0 {
            return vec![format!(
                "It would have earned {}, including fees and taxes.",
                money(other, code)
            )];
        }
        let (way, sign) = if other > real {
            ("more", '+')
        } else {
            ("less", '−')
        };
        let bound = if sure < real.abs_diff(other) {
            "at least "
        } else {
            ""
        };
        let mut says = vec![format!(
            "It would have earned {bound}{} {way} ({sign}{}), including fees and taxes.",
            money(sure, code),
            percent(sure, real)
        )];
        if column.settings.prices.is_some() && other > real {
            says.push(format!(
                "The gain is lost if these prices leave {} of the seats unsold.",
                percent(sure, other)
            ));
        }
        says
    }

    fn buyers(&self) -> Vec<String> {
        let mut says = Vec::new();
        let mut tell = |of: fn(&Figures) -> u64, who: &str, what: &str| {
            says.extend(self.differ(of).map(|found| {
                format!(
                    "{} would have {what}, {}.",
                    count(found.other, who),
                    found.instead(grouped)
                )
            }));
        };
        tell(
            |of| of.too_late_to_pay,
            "buyer",
            "missed the payment deadline",
        );
        tell(|of| of.holds_lapsed, "hold", "expired");
        let by_allotment = |of: &Figures| of.turned_away_by_allotment;
        tell(
            by_allotment,
            "buyer",
            "been turned away by a channel allocation",
        );
        let by_prices = |of: &Figures| of.turned_away_by_price_list;
        tell(
            by_prices,
            "buyer",
            "requested tickets that the price list does not allow",
        );
        let for_seats = |of: &Figures| {
            let by_rules = of.turned_away_by_allotment + of.turned_away_by_price_list;
            of.all.turned_away - by_rules - of.turned_away_otherwise
        };
        tell(for_seats, "buyer", "found no seats");
        says
    }

    /// Names the channel that loses most and the one that gains most.
    fn channels(&self) -> Vec<String> {
        let channels = self.study.busy_channels();
        let moved = channels.iter().filter_map(|channel| {
            let sold = |of: &Figures| of.channels.get(channel).map_or(0, |it| it.seats_sold);
            let found = self.differ(sold)?;
            (channels.len() > 1 && found.sure * 20 > found.real).then_some((*channel, found))
        });
        let moved: Vec<_> = moved.collect();
        let most = |gains: bool| {
            let moved = moved
                .iter()
                .filter(|(_, found)| (found.other > found.real) == gains);
            moved.max_by_key(|(_, found)| found.sure)
        };
        let told = most(false).into_iter().chain(most(true));
        let told = told.map(|(channel, found)| {
            let (name, sold) = (
                self.study.channel_name(*channel),
                count(found.other, "seat"),
            );
            format!("{name} would have sold {sold} {}.", found.instead(grouped))
        });
        told.collect()
    }

    fn waits(&self) -> Vec<String> {
        let mut says = Vec::new();
        let mut tell = |of: fn(&Figures) -> Option<u64>, who: &str| {
            says.extend(self.times_differ(of).map(|found| {
                let (other, instead) = (duration(found.other), found.instead(duration));
                format!("{who} who were admitted would have waited up to {other}, {instead}.")
            }));
        };
        tell(|of| of.all.wait_median_ms, "Half of those");
        tell(|of| of.all.wait_p90_ms, "Nine in ten");
        says
    }
}
