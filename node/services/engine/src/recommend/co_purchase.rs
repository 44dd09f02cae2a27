//! The default recommender. It ranks events with shared buyers by the log-likelihood ratio (Dunning 1993), which does
//! not mistake popularity for similarity. Pairs are counted on demand, so only each buyer's events are stored.

use std::collections::HashMap;

use onsale_core::ids::SaleId;

use super::{Pseudonym, Recommendation, Recommender};

/// Further buyers are ignored.
const BUYERS_MAX: usize = 200_000;
/// The most events stored for a buyer. An account that buys more is unlikely to be one person.
const EVENTS_MAX: usize = 32;
/// The fewest shared buyers for a recommendation, so that it reveals nothing about an individual.
const SUPPORT_MIN: u64 = 5;
/// The significance threshold: p = 0.01 for chi-squared with one degree of freedom.
const RATIO_MIN: f64 = 6.63;

#[derive(Debug, Default)]
pub(crate) struct CoPurchases {
    buyers: HashMap<Pseudonym, Vec<SaleId>>,
}

impl Recommender for CoPurchases {
    fn learn(&mut self, buyer: Pseudonym, event: SaleId) {
        if self.buyers.len() >= BUYERS_MAX && !self.buyers.contains_key(&buyer) {
            return;
        }
        let events = self.buyers.entry(buyer).or_default();
        if events.len() < EVENTS_MAX && !events.contains(&event) {
            events.push(event);
        }
    }

    fn recommend(&self, event: SaleId, limit: usize) -> Vec<Recommendation> {
        // For each other event: all its buyers, and those who also bought `event`.
        let mut counts: HashMap<SaleId, (u64, u64)> = HashMap::new();
        let mut event_buyers = 0;
        for events in self.buyers.values() {
            let bought = events.contains(&event);
            event_buyers += u64::from(bought);
            for other in events.iter().filter(|other| **other != event) {
                let (all, both) = counts.entry(*other).or_default();
                *all += 1;
                *both += u64::from(bought);
            }
        }
        let total = self.buyers.len() as u64;
        let mut ranked: Vec<(f64, Recommendation)> = counts
            .into_iter()
            .filter(|(_, (_, both))| *both >= SUPPORT_MIN)
            // Keep pairs that occur more often than by chance. If 100 and 200 of 1,000 buyers bought the two events,
            // chance alone gives 20 shared buyers.
            .filter(|(_, (all, both))| both * total > all * event_buyers)
            .map(|(other, (all, both))| {
                // This cosine similarity, from 0 to 1, is only reported. It does not affect the ranking.
                let likeness = both as f64 / ((all * event_buyers) as f64).sqrt();
                let recommendation = Recommendation { event: other, likeness: (likeness * 100.0).round() / 100.0 };
                (log_likelihood_ratio(total, event_buyers, all, both), recommendation)
            })
            .filter(|(ratio, _)| *ratio >= RATIO_MIN)
            .collect();
        ranked.sort_by(|a, b| b.0.total_cmp(&a.0).then(a.1.event.cmp(&b.1.event)));
        ranked.into_iter().take(limit).map(|(_, recommendation)| recommendation).collect()
    }
}

/// Returns twice the log-likelihood ratio of a 2×2 contingency table.
fn log_likelihood_ratio(total: u64, first: u64, second: u64, both: u64) -> f64 {
    let neither = (total + both).saturating_sub(first + second);
    let cells = [both, first - both, second - both, neither];
    let rows = [first, total - first];
    let columns = [second, total - second];
    let log_likelihood = |counts: &[u64]| -> f64 {
        let all: u64 = counts.iter().sum();
        let parts = counts.iter().filter(|count| **count > 0);
        parts.map(|count| *count as f64 * (*count as f64 / all as f64).ln()).sum()
    };
    2.0 * (log_likelihood(&cells) - log_likelihood(&rows) - log_likelihood(&columns))
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    fn events(found: &[Recommendation]) -> Vec<u64> {
        found.iter().map(|found| found.event.0).collect()
    }

    /// Two audiences buy events 1–3 and 4–6. Both buy event 7, and four buyers of event 1 also buy event 8.
    fn trained() -> CoPurchases {
        let mut rng = StdRng::seed_from_u64(7);
        let mut model = CoPurchases::default();
        for buyer in 0..4_000_u64 {
            let taste = if buyer % 2 == 0 { [1, 2, 3] } else { [4, 5, 6] };
            for event in taste {
                if rng.random_bool(0.3) {
                    model.learn(Pseudonym(buyer), SaleId(event));
                }
            }
            if rng.random_bool(0.7) {
                model.learn(Pseudonym(buyer), SaleId(7));
            }
        }
        for buyer in 10_000..10_004 {
            model.learn(Pseudonym(buyer), SaleId(1));
            model.learn(Pseudonym(buyer), SaleId(8));
        }
        model
    }

    #[test]
    fn related_events_are_recommended_but_merely_popular_ones_are_not() {
        let model = trained();
        let mut related = events(&model.recommend(SaleId(1), 9));
        related.sort_unstable();
        assert_eq!(related, [2, 3]);
        let best = model.recommend(SaleId(5), 1);
        assert_eq!(best.len(), 1);
        assert!([4, 6].contains(&best[0].event.0));
        assert!((0.2..0.5).contains(&best[0].likeness), "{best:?}");
        assert!(model.recommend(SaleId(99), 9).is_empty());
    }

    #[test]
    fn recommendation_needs_five_shared_buyers() {
        let mut model = trained();
        assert!(!events(&model.recommend(SaleId(8), 9)).contains(&1));
        model.learn(Pseudonym(10_004), SaleId(1));
        model.learn(Pseudonym(10_004), SaleId(8));
        assert!(events(&model.recommend(SaleId(8), 9)).contains(&1));
    }

    #[test]
    fn memory_is_bounded() {
        let mut purchases = CoPurchases::default();
        for event in 0..1_000 {
            purchases.learn(Pseudonym(1), SaleId(event));
        }
        assert_eq!(purchases.buyers[&Pseudonym(1)].len(), EVENTS_MAX);
        for buyer in 0..BUYERS_MAX as u64 + 10 {
            purchases.learn(Pseudonym(buyer), SaleId(1));
        }
        assert_eq!(purchases.buyers.len(), BUYERS_MAX);
    }

    #[test]
    fn ratio_matches_the_textbook_formula() {
        // Independent: 20 of 100 in both rows.
        assert!(log_likelihood_ratio(200, 100, 40, 20).abs() < 1e-9);
        // Of 100 buyers, 10 bought both events, 10 each bought only one, and 70 bought neither.
        let by_hand = 2.0
            * (10.0 * f64::ln(10.0 * 100.0 / 400.0)
                + 20.0 * f64::ln(10.0 * 100.0 / 1_600.0)
                + 70.0 * f64::ln(70.0 * 100.0 / 6_400.0));
        assert!((log_likelihood_ratio(100, 20, 20, 10) - by_hand).abs() < 1e-9);
    }
}
