//! Proposes price changes from a forecast: a step up if the sale will sell out long before it closes, a step down if
//! even the optimistic bound does not sell out, and nothing if the forecast is too uncertain. Prices never change
//! automatically. If an operator approves and the event has a price list, a new version of that list is created.

mod proposals;

use onsale_api::requests::PricedCategory;

use super::{PredictionInterval, SOLD_OUT, State};

pub use self::proposals::{Proposal, ProposalNotFound, Proposals};

/// A sale that will sell out within this fraction of its remaining time is underpriced.
const EARLY: f64 = 0.5;
/// The widest usable interval for the seats sold at closing, as a fraction of capacity.
const WIDTH_MAX: f64 = 0.25;
/// The highest usable ratio between the upper and lower bounds of the sell-out time.
const SELL_OUT_WIDTH_MAX: f64 = 3.0;

#[derive(Clone, Debug, PartialEq)]
pub struct Suggestion {
    pub category: PricedCategory,
    pub proposed: i64,
    /// A rise pays off if sales fall by less than this fraction, and a cut if they grow by more.
    pub break_even: f64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    SellsOutEarly,
    WillNotSellOut,
}

impl Reason {
    pub fn text(self) -> &'static str {
        match self {
            Reason::SellsOutEarly => "the event is forecast to sell out in less than half of the remaining time",
            Reason::WillNotSellOut => {
                "the event will not sell out before it closes, even on the most optimistic forecast"
            }
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoProposal {
    #[error("the sale has no forecast yet")]
    NoOutlook,
    #[error("the sale has no closing time within the forecast horizon. Set the event's start time")]
    NoClosing,
    #[error("the forecast is too uncertain")]
    TooUncertain,
    #[error("the sale is on course")]
    OnCourse,
    #[error("no category's price can move another step between its floor and its cap")]
    NoStepLeft,
    #[error("category {0}: the price must be between the floor and the cap, and the step and floor must be above 0")]
    Unusable(String),
}

/// Proposes prices for an operator to review.
pub trait Pricer: Send + Sync {
    fn propose(
        &self,
        inputs: &PricingInputs,
        categories: &[PricedCategory],
    ) -> Result<(Reason, Vec<Suggestion>), NoProposal>;
}

/// The parts of a forecast that a proposal is based on.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PricingInputs {
    pub capacity: f64,
    pub closes_in_s: f64,
    pub sell_out_s: PredictionInterval<Option<f64>>,
    pub sold_by_close: PredictionInterval<f64>,
}

impl PricingInputs {
    pub fn of(state: &State) -> Result<PricingInputs, NoProposal> {
        let outlook = state.outlook.as_ref().ok_or(NoProposal::NoOutlook)?;
        Ok(PricingInputs {
            capacity: f64::from(state.now.capacity),
            closes_in_s: state.closes_in_s.ok_or(NoProposal::NoClosing)?,
            sell_out_s: outlook.sell_out_s,
            sold_by_close: state.sold_by_close.ok_or(NoProposal::NoClosing)?,
        })
    }
}

/// Moves every category by one step, because the forecast does not distinguish categories.
#[derive(Clone, Copy, Debug, Default)]
pub struct OneStepPricer;

impl Pricer for OneStepPricer {
    fn propose(
        &self,
        inputs: &PricingInputs,
        categories: &[PricedCategory],
    ) -> Result<(Reason, Vec<Suggestion>), NoProposal> {
        if let Some(unusable) = categories.iter().find(|category| !is_usable(category)) {
            return Err(NoProposal::Unusable(unusable.name.clone()));
        }
        let reason = inputs.assess()?;
        let suggestions: Vec<Suggestion> = categories
            .iter()
            .map(|category| suggest(category, reason))
            .filter(|suggestion| suggestion.proposed != suggestion.category.price)
            .collect();
        if suggestions.is_empty() { Err(NoProposal::NoStepLeft) } else { Ok((reason, suggestions)) }
    }
}

impl PricingInputs {
    /// Decides whether prices should rise or fall.
    fn assess(&self) -> Result<Reason, NoProposal> {
        // Raise prices only if even the latest plausible sell-out is early. With 24 hours left, a sell-out in 2 to 5
        // hours qualifies, but one in 2 to 10 hours is too uncertain.
        let PredictionInterval { low, high, .. } = self.sell_out_s;
        if let (Some(low), Some(high)) = (low, high)
            && high <= EARLY * self.closes_in_s
        {
            return if high <= SELL_OUT_WIDTH_MAX * low {
                Ok(Reason::SellsOutEarly)
            } else {
                Err(NoProposal::TooUncertain)
            };
        }
        let width = (self.sold_by_close.high - self.sold_by_close.low) / self.capacity;
        if width.is_nan() || width > WIDTH_MAX {
            return Err(NoProposal::TooUncertain);
        }
        if self.sold_by_close.high < SOLD_OUT * self.capacity {
            Ok(Reason::WillNotSellOut)
        } else {
            Err(NoProposal::OnCourse)
        }
    }
}

fn is_usable(category: &PricedCategory) -> bool {
    let bounds = category.floor..=category.cap;
    category.floor > 0 && category.step > 0 && bounds.contains(&category.price)
}

fn suggest(category: &PricedCategory, reason: Reason) -> Suggestion {
    let proposed = match reason {
        Reason::SellsOutEarly => category.price.saturating_add(category.step),
        Reason::WillNotSellOut => category.price.saturating_sub(category.step),
    };
    let proposed = proposed.clamp(category.floor, category.cap);
    Suggestion {
        category: category.clone(),
        proposed,
        // Revenue is unchanged if the price rises from 80 to 100 and sales fall by 20 / 100.
        break_even: proposed.abs_diff(category.price) as f64 / proposed as f64,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn category(price: i64) -> PricedCategory {
        PricedCategory { name: "stalls".into(), price, floor: 4_000, cap: 12_000, step: 500 }
    }

    fn prospect(sell_out_s: [Option<f64>; 3], sold_by_close: [f64; 3]) -> PricingInputs {
        fn band<T: Copy>([low, likely, high]: [T; 3]) -> PredictionInterval<T> {
            PredictionInterval { low, likely, high }
        }
        PricingInputs {
            capacity: 1_000.0,
            closes_in_s: 86_400.0,
            sell_out_s: band(sell_out_s),
            sold_by_close: band(sold_by_close),
        }
    }

    #[test]
    fn a_sale_that_sells_out_early_costs_a_step_more() {
        let early = prospect([Some(500.0), Some(800.0), Some(1_200.0)], [1_000.0; 3]);
        let (reason, suggestions) = OneStepPricer.propose(&early, &[category(6_000), category(12_000)]).unwrap();
        assert_eq!((reason, suggestions.len()), (Reason::SellsOutEarly, 1));
        assert_eq!(suggestions[0].proposed, 6_500);
        assert!((suggestions[0].break_even - 500.0 / 6_500.0).abs() < 1e-9);
        let capped = OneStepPricer.propose(&early, &[category(12_000)]);
        assert_eq!(capped.unwrap_err(), NoProposal::NoStepLeft);
    }

    #[test]
    fn a_sale_that_will_not_sell_out_costs_a_step_less() {
        let slow = prospect([None; 3], [500.0, 550.0, 600.0]);
        let (reason, suggestions) = OneStepPricer.propose(&slow, &[category(4_200)]).unwrap();
        assert_eq!((reason, suggestions[0].proposed), (Reason::WillNotSellOut, 4_000));
    }

    #[test]
    fn uncertain_or_on_course_sale_gets_no_proposal() {
        let wide = prospect([Some(500.0), Some(900.0), Some(9_000.0)], [1_000.0; 3]);
        let error = |prospect: &PricingInputs| OneStepPricer.propose(prospect, &[category(6_000)]).unwrap_err();
        assert_eq!(error(&wide), NoProposal::TooUncertain);
        assert_eq!(error(&prospect([None; 3], [300.0, 500.0, 900.0])), NoProposal::TooUncertain);
        let on_course = prospect([Some(7e4), Some(8e4), Some(9e4)], [950.0, 990.0, 1_000.0]);
        assert_eq!(error(&on_course), NoProposal::OnCourse);
    }

    proptest! {
        #[test]
        fn a_price_keeps_its_bounds_and_moves_one_step(
            times in prop::array::uniform3(prop::option::of(0.0..1e6_f64)),
            sold in prop::array::uniform3(0.0..1_000.0_f64),
            price in any::<i64>(),
            floor in any::<i64>(),
            cap in any::<i64>(),
            step in any::<i64>(),
        ) {
            let category = PricedCategory { name: "any".into(), price, floor, cap, step };
            match OneStepPricer.propose(&prospect(times, sold), &[category]) {
                Ok((_, suggestions)) => for Suggestion { category, proposed, .. } in suggestions {
                    prop_assert!((floor..=cap).contains(&proposed));
                    prop_assert!(proposed != category.price);
                    prop_assert!(proposed.abs_diff(category.price) <= category.step.unsigned_abs());
                },
                Err(NoProposal::Unusable(_)) => {
                    prop_assert!(floor <= 0 || step <= 0 || price < floor || price > cap);
                }
                Err(_) => {}
            }
        }

        #[test]
        fn a_wide_band_never_makes_a_proposal(
            low in 0.0..600.0_f64,
            more in 300.0..400.0_f64,
            price in 4_000..12_000_i64,
        ) {
            let wide = prospect([Some(10.0), Some(40.0), None], [low, low, low + more]);
            let answer = OneStepPricer.propose(&wide, &[category(price)]);
            prop_assert_eq!(answer.unwrap_err(), NoProposal::TooUncertain);
        }
    }
}
