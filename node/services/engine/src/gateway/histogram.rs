//! A latency histogram with weighted observations. A slow batch of 1,000 calls counts as 1,000 slow calls, but costs
//! one update, where `prometheus::Histogram` would need one for each call.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use prometheus::Registry;
use prometheus::core::{Collector, Desc};
use prometheus::proto::{Bucket, Histogram, LabelPair, Metric, MetricFamily, MetricType};

/// The same buckets as for unary calls, so that the same latency objective applies.
const BOUNDS: [f64; 13] = [0.000_5, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0, 10.0];

/// One histogram for each set of labels. Clones share them.
#[derive(Clone)]
pub struct BatchHistogram {
    desc: Desc,
    series: Arc<[Series]>,
}

struct Series {
    labels: Vec<LabelPair>,
    /// The calls in each bucket. The last bucket is `+Inf`.
    calls: [AtomicU64; BOUNDS.len() + 1],
    sum_ns: AtomicU64,
}

impl BatchHistogram {
    /// `labels` must be sorted. `values` has the label values of each series.
    pub fn new<const L: usize>(
        registry: &Registry,
        name: &str,
        help: &str,
        labels: [&str; L],
        values: impl IntoIterator<Item = [&'static str; L]>,
    ) -> prometheus::Result<BatchHistogram> {
        let names = labels.map(str::to_owned).to_vec();
        let series = values.into_iter().map(|values| Series {
            labels: labels
                .iter()
                .zip(values)
                .map(|(name, value)| {
                    let mut pair = LabelPair::default();
                    pair.set_name((*name).to_owned());
                    pair.set_value(value.to_owned());
                    pair
                })
                .collect(),
            calls: Default::default(),
            sum_ns: AtomicU64::new(0),
        });
        let histogram = BatchHistogram {
            desc: Desc::new(name.to_owned(), help.to_owned(), names, HashMap::new())?,
            series: series.collect(),
        };
        registry.register(Box::new(histogram.clone()))?;
        Ok(histogram)
    }

    /// Records that `calls` calls each took `took`. `index` is the series' position in `values`.
    pub fn observe(&self, index: usize, calls: u32, took: Duration) {
        let Some(series) = self.series.get(index) else {
            return;
        };
        let seconds = took.as_secs_f64();
        let bucket = BOUNDS.partition_point(|bound| *bound < seconds);
        series.calls[bucket].fetch_add(calls.into(), Ordering::Relaxed);
        let ns = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        series.sum_ns.fetch_add(ns.saturating_mul(calls.into()), Ordering::Relaxed);
    }
}

impl Series {
    fn metric(&self) -> Metric {
        let mut total = 0;
        let mut histogram = Histogram::default();
        let mut buckets = Vec::with_capacity(BOUNDS.len());
        for (index, calls) in self.calls.iter().enumerate() {
            total += calls.load(Ordering::Relaxed);
            if let Some(bound) = BOUNDS.get(index) {
                let mut bucket = Bucket::default();
                bucket.set_cumulative_count(total);
                bucket.set_upper_bound(*bound);
                buckets.push(bucket);
            }
        }
        histogram.set_bucket(buckets);
        histogram.set_sample_count(total);
        let sum = Duration::from_nanos(self.sum_ns.load(Ordering::Relaxed));
        histogram.set_sample_sum(sum.as_secs_f64());
        let mut metric = Metric::from_label(self.labels.clone());
        metric.set_histogram(histogram);
        metric
    }
}

impl Collector for BatchHistogram {
    fn desc(&self) -> Vec<&Desc> {
        vec![&self.desc]
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let mut family = MetricFamily::default();
        family.set_name(self.desc.fq_name.clone());
        family.set_help(self.desc.help.clone());
        family.set_field_type(MetricType::HISTOGRAM);
        family.set_metric(self.series.iter().map(Series::metric).collect());
        vec![family]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_are_counted_and_not_their_batches() {
        let registry = Registry::new();
        let values = [["hold", "unary"], ["hold", "session"]];
        let labels = ["command", "entry"];
        let histogram = BatchHistogram::new(&registry, "took_seconds", "Calls.", labels, values);
        let histogram = histogram.unwrap();
        histogram.observe(1, 1000, Duration::from_millis(250));
        histogram.observe(1, 1, Duration::from_millis(375));
        histogram.observe(1, 2, Duration::from_secs(60));
        histogram.observe(7, 9, Duration::ZERO);
        let text = prometheus::TextEncoder::new().encode_to_string(&registry.gather()).unwrap();
        let labels = "command=\"hold\",entry=\"session\"";
        for line in [
            format!("took_seconds_bucket{{{labels},le=\"0.1\"}} 0"),
            format!("took_seconds_bucket{{{labels},le=\"0.25\"}} 1000"),
            format!("took_seconds_bucket{{{labels},le=\"0.5\"}} 1001"),
            format!("took_seconds_bucket{{{labels},le=\"10\"}} 1001"),
            format!("took_seconds_bucket{{{labels},le=\"+Inf\"}} 1003"),
            format!("took_seconds_sum{{{labels}}} 370.375"),
            format!("took_seconds_count{{{labels}}} 1003"),
            "took_seconds_count{command=\"hold\",entry=\"unary\"} 0".to_owned(),
        ] {
            assert!(text.lines().any(|it| it == line), "{line}\n{text}");
        }
    }
}
