//! A soak test: offers half of the capacity for a long time, and measures how fast the nodes' memory grows once their
//! caches and ring buffers have filled.

use std::rc::Rc;
use std::time::Duration;

use serde::Serialize;
use tokio::time::Instant;

use super::arrivals::Step;
use super::fixture::{Cluster, Target};
use super::run::{self, Load};
use super::tally::Counts;

const LOAD_FACTOR: f64 = 0.5;

#[derive(Debug, Serialize)]
pub struct Soak {
    pub seed: u64,
    pub seconds: f64,
    pub offered_per_s: f64,
    pub goodput_per_s: f64,
    pub p99_ms: f64,
    pub visitors: Counts,
    /// Each node's memory growth, fitted over the second half of the run.
    pub slope_mib_per_h: Vec<f64>,
    pub resident_mib_first: Vec<f64>,
    pub resident_mib_half: Vec<f64>,
    pub resident_mib_last: Vec<f64>,
}

pub async fn measure(
    cluster: &Cluster,
    target: &Rc<Target>,
    seed: u64,
    time: Duration,
    capacity_per_s: f64,
) -> anyhow::Result<Soak> {
    let offered_per_s = capacity_per_s * LOAD_FACTOR;
    let load = Load {
        seed,
        steps: vec![Step { duration: time, per_s: offered_per_s }],
        closed: None,
        timeout: Duration::from_secs(5),
        retries: None,
        warmup: time / 10,
    };
    let interval = (time / 200).max(Duration::from_millis(250));
    let watch = async {
        let started = Instant::now();
        let mut samples = Vec::new();
        while started.elapsed() < time {
            let hours = started.elapsed().as_secs_f64() / 3600.0;
            samples.push((hours, cluster.resident_mib()));
            tokio::time::sleep(interval).await;
        }
        Ok(samples)
    };
    let (shared, samples) = run::run(target, &load, watch).await?;
    let nodes = samples.first().map_or(0, |(_, resident)| resident.len());
    let half = &samples[samples.len() / 2..];
    let slope_of = |node: usize| {
        let points = half.iter().map(|(hours, mib)| (*hours, mib[node]));
        slope(&points.collect::<Vec<_>>())
    };
    let at = |index: usize| samples.get(index).map_or(Vec::new(), |(_, mib)| mib.clone());
    let us = |time: Duration| time.as_micros() as u64;
    let tally = &shared.tally;
    Ok(Soak {
        seed,
        seconds: time.as_secs_f64(),
        offered_per_s,
        goodput_per_s: tally.goodput_per_s(us(load.warmup)..us(time)),
        p99_ms: tally.latency_ms(0.99),
        visitors: tally.sum(0..us(time)),
        slope_mib_per_h: (0..nodes).map(slope_of).collect(),
        resident_mib_first: at(0),
        resident_mib_half: at(samples.len() / 2),
        resident_mib_last: at(samples.len().saturating_sub(1)),
    })
}

/// Returns the slope of the least-squares line through the points.
fn slope(points: &[(f64, f64)]) -> f64 {
    let n = points.len() as f64;
    let mean = |axis: fn(&(f64, f64)) -> f64| points.iter().map(axis).sum::<f64>() / n;
    let (x, y) = (mean(|point| point.0), mean(|point| point.1));
    let (mut sum_xy, mut sum_xx) = (0.0, 0.0);
    for point in points {
        sum_xy += (point.0 - x) * (point.1 - y);
        sum_xx += (point.0 - x).powi(2);
    }
    if sum_xx > 0.0 { sum_xy / sum_xx } else { 0.0 }
}

#[cfg(test)]
mod tests {
    #[test]
    fn slope_of_a_straight_line_is_exact() {
        let points: Vec<(f64, f64)> = (0..9).map(|x| (f64::from(x), 3.0 - f64::from(x) * 0.5)).collect();
        assert!((super::slope(&points) + 0.5).abs() < 1e-9);
        assert_eq!(super::slope(&[(1.0, 2.0)]), 0.0);
    }
}
