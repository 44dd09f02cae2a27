//! Measures the cluster's capacity, and then its goodput when fractions and multiples of that capacity are offered.

use std::rc::Rc;
use std::time::Duration;

use serde::Serialize;

use super::arrivals::Step;
use super::fixture::{Cluster, Target};
use super::run::{self, Load};
use super::tally::Counts;

/// The offered loads, as multiples of the capacity.
pub const FACTORS: [f64; 7] = [0.1, 0.5, 0.8, 1.0, 2.0, 10.0, 100.0];
/// The minimum goodput at the highest load, as a fraction of the peak.
pub(crate) const GOODPUT_MIN: f64 = 0.9;
/// A point reports a shortfall if it sent less than this fraction of its intended load.
const SENT_MIN: f64 = 0.8;
/// A later response does not count as goodput. A node itself retries a call for this long.
const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Serialize)]
pub struct Curve {
    pub seed: u64,
    pub capacity_per_s: f64,
    pub seconds_each: f64,
    pub points: Vec<Point>,
    pub peak_per_s: f64,
    /// The goodput at the last point, as a fraction of the peak.
    pub kept: f64,
    pub kept_min: f64,
    /// The rate of calls actually sent at the last point, as a multiple of the capacity. Visitors do not reach a node
    /// when the load generator's cores or connections are saturated.
    pub times_taken: f64,
    pub accepted: bool,
}

#[derive(Debug, Serialize)]
pub struct Point {
    /// The intended load, as a multiple of the capacity.
    pub times: f64,
    pub offered_per_s: f64,
    pub sent_per_s: f64,
    /// A warning if the generator could not send the intended load.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shortfall: Option<String>,
    pub goodput_per_s: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub p999_ms: f64,
    /// The outcomes of the visitors who arrived after the warm-up.
    pub visitors: Counts,
    pub resident_mib: Vec<f64>,
}

/// Measures each point for `seconds`, after a warm-up of a third of that time.
pub async fn measure(
    cluster: &Cluster,
    target: &Rc<Target>,
    seed: u64,
    seconds: Duration,
    factors: &[f64],
    on_point: &mut dyn FnMut(&Point),
) -> anyhow::Result<Curve> {
    let capacity_per_s = run::capacity(target, seed, seconds).await?;
    let mut points = Vec::new();
    for factor in factors {
        let point = point(cluster, target, seed, seconds, *factor, capacity_per_s).await?;
        on_point(&point);
        points.push(point);
    }
    let goodput = points.iter().map(|point| point.goodput_per_s);
    let peak_per_s = goodput.fold(0.0, f64::max);
    let last = points.last();
    let kept = last.map_or(0.0, |last| last.goodput_per_s) / peak_per_s.max(1.0);
    Ok(Curve {
        seed,
        capacity_per_s,
        seconds_each: seconds.as_secs_f64(),
        peak_per_s,
        kept,
        kept_min: GOODPUT_MIN,
        times_taken: last.map_or(0.0, |last| last.sent_per_s) / capacity_per_s.max(1.0),
        accepted: kept >= GOODPUT_MIN,
        points,
    })
}

async fn point(
    cluster: &Cluster,
    target: &Rc<Target>,
    seed: u64,
    seconds: Duration,
    factor: f64,
    capacity_per_s: f64,
) -> anyhow::Result<Point> {
    let warmup = seconds / 3;
    let load = Load {
        seed,
        steps: vec![Step { duration: warmup + seconds, per_s: capacity_per_s * factor }],
        closed: None,
        timeout: TIMEOUT,
        retries: None,
        warmup,
    };
    let final_memory = async {
        tokio::time::sleep(load.duration()).await;
        Ok(cluster.resident_mib())
    };
    let (shared, resident_mib) = run::run(target, &load, final_memory).await?;
    let us = |time: Duration| time.as_micros() as u64;
    let measured = us(warmup)..us(load.duration());
    let tally = &shared.tally;
    let visitors = tally.sum(measured.clone());
    let per_s = |count: u64| count as f64 / seconds.as_secs_f64();
    Ok(Point {
        times: factor,
        offered_per_s: per_s(visitors.offered),
        sent_per_s: per_s(visitors.sent),
        shortfall: shortfall(factor, per_s(visitors.sent), capacity_per_s),
        goodput_per_s: tally.goodput_per_s(measured),
        p50_ms: tally.latency_ms(0.5),
        p99_ms: tally.latency_ms(0.99),
        p999_ms: tally.latency_ms(0.999),
        visitors,
        resident_mib,
    })
}

fn shortfall(factor: f64, sent_per_s: f64, capacity_per_s: f64) -> Option<String> {
    let times_sent = sent_per_s / capacity_per_s.max(1.0);
    (times_sent < SENT_MIN * factor).then(|| {
        format!(
            "{times_sent:.1} times the capacity was sent and {factor} were meant: connections or cores of the load \
             were full"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortfall_is_reported() {
        assert_eq!(shortfall(2.0, 190.0, 100.0), None);
        let warning = shortfall(100.0, 2_310.0, 100.0).expect("a warning");
        let prefix = "23.1 times the capacity was sent and 100 were meant";
        assert!(warning.starts_with(prefix), "{warning}");
    }
}
