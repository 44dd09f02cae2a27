//! Backtests the forecasters: partway through a simulated sale, each predicts the sell-out time, which is compared with
//! the actual one. The seeded scenarios are a waiting room with the real admission controller, a rush without one, and
//! slow sales over several days. `cargo test --workspace backtest -- --nocapture` prints the scores.

use std::collections::{BTreeMap, VecDeque};

use onsale_core::waiting_room::pace::{AdmissionLimits, AdmissionPacer as Controller, LoadSample};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::curve::{SOLD_OUT, Sample};
use super::{Curve, Forecaster, Model, Outlook, RecentRateForecaster, Smoothing};

const SALES_PER_SCENARIO: u64 = 12;
/// The percentages of seats taken at which a forecast is made.
const CHECKPOINTS: [u32; 3] = [25, 50, 75];
const PASS_TTL_S: u64 = 600;
/// The test fails if a sale takes longer to sell out.
const SECONDS_MAX: u64 = 3_000_000;

struct Random(StdRng);

impl Random {
    fn new(seed: u64) -> Random {
        Random(StdRng::seed_from_u64(seed))
    }

    fn party_size(&mut self) -> u64 {
        self.0.random_range(1..=4)
    }

    /// Returns a number in [0, 1).
    fn uniform(&mut self) -> f64 {
        self.0.random()
    }

    fn between(&mut self, low: f64, high: f64) -> f64 {
        low + (high - low) * self.uniform()
    }

    fn poisson(&mut self, mean: f64) -> u64 {
        if mean > 60.0 {
            // A fast normal approximation: the sum of twelve uniform samples is nearly normal.
            let normal: f64 = (0..12).map(|_| self.uniform()).sum::<f64>() - 6.0;
            return (mean + normal * mean.sqrt()).round().max(0.0) as u64;
        }
        // Knuth's method: count how many uniform samples can be multiplied before the product falls to e^-mean.
        let (limit, mut product, mut count) = ((-mean).exp(), self.uniform(), 0);
        while product > limit {
            product *= self.uniform();
            count += 1;
        }
        count
    }
}

/// Simulated inventory. Each party holds seats, then either pays or lets the hold expire.
struct Hall {
    capacity: u64,
    free: u64,
    sold: u64,
    /// The fraction of parties that pay.
    conversion: f64,
    pay_s: f64,
    hold_ttl_s: u64,
    /// For each future second, the numbers of held seats that are then sold and released.
    due: BTreeMap<u64, (u64, u64)>,
}

impl Hall {
    fn new(rng: &mut Random) -> Hall {
        let capacity = rng.between(2_000.0, 60_000.0) as u64;
        Hall {
            capacity,
            free: capacity,
            sold: 0,
            conversion: rng.between(0.8, 0.97),
            pay_s: rng.between(30.0, 90.0),
            hold_ttl_s: rng.between(120.0, 600.0) as u64,
            due: BTreeMap::new(),
        }
    }

    /// Holds seats for one party, and returns their number.
    fn place_hold(&mut self, now_s: u64, rng: &mut Random) -> u64 {
        let seats = rng.party_size().min(self.free);
        if seats == 0 {
            return 0;
        }
        self.free -= seats;
        if rng.uniform() < self.conversion {
            let paid_s = (rng.between(0.3, 1.7) * self.pay_s) as u64;
            self.due.entry(now_s + paid_s).or_default().0 += seats;
        } else {
            self.due.entry(now_s + self.hold_ttl_s).or_default().1 += seats;
        }
        seats
    }

    fn advance_to(&mut self, now_s: u64) {
        while let Some(first) = self.due.first_entry()
            && *first.key() <= now_s
        {
            let (sold, free) = first.remove();
            self.sold += sold;
            self.free += free;
        }
    }
}

/// One sample for each second of a sale, until it first counts as sold out.
type Replay = Vec<Sample>;

fn replay(rng: &mut Random, mut serve: impl FnMut(u64, &mut Hall, &mut Random)) -> Replay {
    let mut hall = Hall::new(rng);
    let mut samples = Vec::new();
    for now_s in 0..SECONDS_MAX {
        hall.advance_to(now_s);
        let taken = hall.capacity - hall.free;
        samples.push(Sample {
            at_ms: now_s * 1000,
            sold: hall.sold as u32,
            taken: taken as u32,
            capacity: hall.capacity as u32,
        });
        if taken as f64 >= SOLD_OUT * hall.capacity as f64 {
            return samples;
        }
        serve(now_s, &mut hall, rng);
    }
    panic!("never sold out");
}

/// A waiting room admits visitors, some of whom never show up. The sale has a fixed throughput.
fn with_waiting_room(seed: u64) -> Replay {
    let mut rng = Random::new(seed);
    let throughput = rng.between(5.0, 60.0);
    let shows_up = rng.between(0.3, 0.95);
    let mut controller = Controller::new(AdmissionLimits::default());
    // For each second: the admission times of the visitors who arrive, and the number of unused passes that expire.
    let mut arrivals: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
    let mut expiries: BTreeMap<u64, u64> = BTreeMap::new();
    let (mut queue, mut used) = (VecDeque::new(), Vec::new());
    // The controller's input. `active` counts admitted visitors who have not used their pass yet, and `released` all
    // who were ever admitted.
    let mut load = LoadSample { waiting: u64::from(u32::MAX), ..LoadSample::default() };
    replay(&mut rng, move |now_s, hall, rng| {
        queue.extend(arrivals.remove(&now_s).unwrap_or_default());
        load.active -= expiries.remove(&now_s).unwrap_or(0);
        used.clear();
        let mut served = 0;
        while served < throughput as u64
            && let Some(since_ms) = queue.pop_front()
        {
            served += 1;
            load.active -= 1;
            let seats = hall.place_hold(now_s, rng);
            if seats > 0 {
                load.uses += 1;
                load.tickets += seats;
                used.push(since_ms);
            }
        }
        // Ask the controller how many to admit. `busy` is the utilisation in thousandths.
        let released = controller.sample(&LoadSample {
            at_ms: now_s * 1000,
            free: hall.free,
            busy: (1000.0 * served as f64 / throughput).min(1000.0) as u64,
            hold_p99_ms: 50,
            used: &used,
            ..load
        });
        let admitted = released - load.released;
        for _ in 0..admitted {
            if rng.uniform() < shows_up {
                let at_s = now_s + 2 + (rng.uniform() * 8.0) as u64;
                arrivals.entry(at_s).or_default().push(now_s * 1000);
            } else {
                *expiries.entry(now_s + PASS_TTL_S).or_default() += 1;
            }
        }
        load.released = released;
        load.waiting -= admitted;
        load.active += admitted;
    })
}

/// Demand starts at its peak and decays. Buyers whom the sale cannot serve yet try again.
fn rush(seed: u64) -> Replay {
    let mut rng = Random::new(seed);
    let throughput = rng.between(20.0, 300.0);
    let half_life_s = rng.between(60.0, 600.0);
    let crowd = rng.between(1.5, 6.0);
    let mut waiting = 0_u64;
    replay(&mut rng, move |now_s, hall, rng| {
        // `crowd` is the demand relative to the capacity, and a party takes 2.5 seats on average.
        let peak = crowd * hall.capacity as f64 / 2.5 / half_life_s;
        // A small constant demand remains.
        let rate = peak * 0.5_f64.powf(now_s as f64 / half_life_s) + peak / 50.0;
        waiting += rng.poisson(rate);
        let served = waiting.min(rng.poisson(throughput));
        waiting -= served;
        for _ in 0..served {
            hall.place_hold(now_s, rng);
        }
    })
}

/// Demand lasts several days, dips at night, and declines each day.
fn trickle(seed: u64) -> Replay {
    const DAY_S: f64 = 86_400.0;
    let mut rng = Random::new(seed);
    let days = rng.between(2.0, 8.0);
    let decay = rng.between(0.0, 0.1);
    replay(&mut rng, move |now_s, hall, rng| {
        let day = now_s as f64 / DAY_S;
        let daily_cycle = 1.0 - 0.85 * (std::f64::consts::TAU * day).cos();
        let rate = hall.capacity as f64 / 2.2 / days / DAY_S * daily_cycle * (1.0 - decay).powf(day);
        for _ in 0..rng.poisson(rate) {
            hall.place_hold(now_s, rng);
        }
    })
}

/// A forecast with the actual outcome.
struct Prediction {
    /// Seconds until the sale sold out.
    actual_s: f64,
    outlook: Outlook,
}

fn predict(forecaster: &dyn Forecaster, sale: &Replay, percent: u32) -> Option<Prediction> {
    let mut curve = Curve::default();
    let checkpoint = sale.iter().position(|sample| sample.taken * 100 >= sample.capacity * percent)?;
    for (at_s, sample) in sale.iter().enumerate().take(checkpoint + 1) {
        // Sample every two seconds, as a real node does.
        if at_s % 2 == 0 || at_s == checkpoint {
            curve.add_sample(*sample);
        }
    }
    Some(Prediction { actual_s: (sale.len() - 1 - checkpoint) as f64, outlook: forecaster.forecast(&curve, &[])? })
}

#[derive(Debug)]
struct Score {
    /// The median relative error of the sell-out time.
    error: f64,
    /// The fraction of prediction intervals that contain the actual time.
    covered: f64,
    /// The fraction of forecasts that used smoothing, rather than falling back to the recent rate.
    smoothed: f64,
}

fn score(forecaster: &dyn Forecaster, sales: &[Replay], percent: u32) -> Score {
    let cases: Vec<Prediction> = sales.iter().filter_map(|sale| predict(forecaster, sale, percent)).collect();
    let mut errors: Vec<f64> = cases
        .iter()
        .map(|case| match case.outlook.sell_out_s.likely {
            Some(likely) => (likely - case.actual_s).abs() / case.actual_s.max(1.0),
            None => f64::INFINITY,
        })
        .collect();
    errors.sort_by(f64::total_cmp);
    let share = |test: &dyn Fn(&Prediction) -> bool| {
        cases.iter().filter(|case| test(case)).count() as f64 / cases.len().max(1) as f64
    };
    Score {
        error: errors.get(errors.len() / 2).copied().unwrap_or(f64::NAN),
        covered: share(&|case| {
            let band = case.outlook.sell_out_s;
            band.low.is_some_and(|low| low <= case.actual_s) && band.high.is_none_or(|high| case.actual_s <= high)
        }),
        smoothed: share(&|case| case.outlook.model == Model::Smoothing),
    }
}

type Scenario = (&'static str, fn(u64) -> Replay);

const SCENARIOS: [Scenario; 3] = [("behind a room", with_waiting_room), ("a rush", rush), ("days of trickle", trickle)];

const FORECASTERS: [(&str, &dyn Forecaster); 3] = [
    ("smoothing", &Smoothing::DEFAULT),
    ("pace", &RecentRateForecaster::DEFAULT),
    // Extrapolates the rate of the last step.
    ("last rate", &RecentRateForecaster { part: usize::MAX }),
];

#[test]
fn forecasts_of_simulated_sales_are_accurate() {
    println!("sale             forecaster  taken  error  in band  smoothed");
    let mut scores = BTreeMap::new();
    for (kind, simulate) in SCENARIOS {
        let sales: Vec<Replay> = (0..SALES_PER_SCENARIO).map(simulate).collect();
        for (name, forecaster) in FORECASTERS {
            for percent in CHECKPOINTS {
                let score = score(forecaster, &sales, percent);
                println!(
                    "{kind:<16} {name:<10} {percent:>5} % {:>4.0} % {:>6.0} % {:>7.0} %",
                    100.0 * score.error,
                    100.0 * score.covered,
                    100.0 * score.smoothed,
                );
                scores.insert((kind, name, percent), score);
            }
        }
    }
    // Only smoothing is held to a standard. Its error may be at most 10 percentage points above that of simply
    // extrapolating the last rate. For slow sales, where the daily cycle makes that rate misleading, it must be 30%
    // lower.
    for ((kind, name, percent), score) in &scores {
        if *name != "smoothing" {
            continue;
        }
        let case = format!("{kind} at {percent} %: {score:?}");
        let is_trickle = *kind == "days of trickle";
        assert!(score.error < if is_trickle { 0.35 } else { 0.2 }, "{case}");
        assert!(score.covered >= 0.5 && score.smoothed >= 0.7, "{case}");
        let naive = &scores[&(*kind, "last rate", *percent)];
        assert!(score.error < naive.error + 0.1, "{case}, {naive:?}");
        if is_trickle {
            assert!(score.error < 0.7 * naive.error, "{case}, {naive:?}");
        }
    }
}

#[test]
fn degenerate_curves_get_a_simple_forecast_or_none() {
    let curve = |taken: &dyn Fn(u32) -> u32, points: u32| {
        let mut curve = Curve::default();
        for point in 0..points {
            let taken = taken(point);
            curve.add_sample(Sample { at_ms: u64::from(point) * 2000, sold: taken, taken, capacity: 1_000_000 });
        }
        Smoothing::DEFAULT.forecast(&curve, &[60.0, 1e12])
    };
    assert_eq!(curve(&|_| 0, 50), None, "nothing is sold");
    assert_eq!(curve(&|_| 9, 1), None, "one point has no rate");
    let few = curve(&|point| 10 * point, 5).expect("has a rate");
    assert_eq!(few.model, Model::Pace);
    let constant = curve(&|point| 1_000.min(500 * point), 60).expect("has a rate");
    assert_eq!(constant.sell_out_s.likely, None, "nothing is sold any more");
    let explosive = curve(&|point| 2_u32.pow(point.min(19)), 18).expect("has a rate");
    let likely = explosive.sell_out_s.likely.expect("within the horizon");
    assert!(likely > 0.0 && likely < 3_600.0, "{explosive:?}");
    let falling = curve(&|point| 100_000 - 1_000 * point, 50).expect("has a rate");
    assert_eq!(falling.sell_out_s.likely, None, "seats come back");
    for outlook in [few, constant, explosive, falling] {
        let band = outlook.sold_at[0].expect("a minute is within the horizon");
        assert!((band.low..=band.high).contains(&band.likely), "{band:?}");
        assert!(band.high <= 1_000_000.0);
    }
}
