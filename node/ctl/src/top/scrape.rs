//! Parses a node's metrics in Prometheus's text format, and computes rates and percentiles between two scrapes.

use std::collections::BTreeMap;
use std::time::Instant;

/// The metrics of one node at one moment.
pub struct Scrape {
    pub at: Instant,
    /// The unparsed labels and the value of each series, by metric name.
    samples: BTreeMap<String, Vec<(String, f64)>>,
}

impl Scrape {
    pub fn parse(text: &str) -> Scrape {
        let mut samples: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            if let Some((series, value)) = line.rsplit_once(' ')
                && let Ok(value) = value.parse()
            {
                let (name, labels) = series.split_once('{').unwrap_or((series, ""));
                samples.entry(name.to_owned()).or_default().push((labels.to_owned(), value));
            }
        }
        Scrape { at: Instant::now(), samples }
    }

    /// Sums a metric's series; `None` if the node has no such metric.
    pub fn sum(&self, name: &str) -> Option<f64> {
        self.samples.contains_key(name).then(|| self.sum_with(name, ""))
    }

    /// Returns a label's value in the metric's first series.
    pub fn label(&self, name: &str, label: &str) -> Option<&str> {
        let (labels, _) = self.series(name).next()?;
        let (_, rest) = labels.split_once(&format!("{label}=\""))?;
        rest.split('"').next()
    }

    /// Sums the series whose labels contain `label`.
    pub(crate) fn sum_with(&self, name: &str, label: &str) -> f64 {
        let series = self.series(name).filter(|(labels, _)| labels.contains(label));
        series.fold(0.0, |sum, (_, value)| sum + value)
    }

    fn series(&self, name: &str) -> impl Iterator<Item = &(String, f64)> + use<'_> {
        self.samples.get(name).into_iter().flatten()
    }

    /// Returns the upper bounds of a histogram's buckets, each with its count.
    fn buckets(&self, histogram: &str) -> impl Iterator<Item = (f64, f64)> + use<'_> {
        let series = self.series(&format!("{histogram}_bucket"));
        series.filter_map(|(labels, count)| {
            let bound = labels.rsplit_once("le=\"")?.1.split('"').next()?;
            Some((bound.parse().ok()?, *count))
        })
    }
}

/// Two scrapes of the same process.
pub struct Interval<'a> {
    before: &'a Scrape,
    after: &'a Scrape,
}

impl<'a> Interval<'a> {
    /// Returns `None` if the node restarted in between, which resets its counters.
    pub fn new(before: &'a Scrape, after: &'a Scrape) -> Option<Interval<'a>> {
        let started = |scrape: &Scrape| scrape.sum("process_start_time_seconds");
        let is_one_process = started(before) == started(after) && before.at < after.at;
        is_one_process.then_some(Interval { before, after })
    }

    /// Returns the rate of increase of the series with this label.
    pub fn per_s(&self, counter: &str, label: &str) -> f64 {
        let increase = self.after.sum_with(counter, label) - self.before.sum_with(counter, label);
        increase.max(0.0) / (self.after.at - self.before.at).as_secs_f64()
    }

    /// Returns the bound of the bucket with the 99th percentile; `None` if nothing was observed.
    pub fn p99(&self, histogram: &str) -> Option<f64> {
        let before = self.before.buckets(histogram).map(|(bound, count)| (bound, -count));
        // Subtract the earlier counts. A bound's bits serve as its key, because positive floats sort as their bits do.
        let mut increase: BTreeMap<u64, f64> = BTreeMap::new();
        for (bound, count) in self.after.buckets(histogram).chain(before) {
            *increase.entry(bound.to_bits()).or_default() += count;
        }
        // Buckets are cumulative, so the last one has the total.
        let all = *increase.values().next_back().filter(|all| **all > 0.0)?;
        let bucket = increase.iter().find(|(_, count)| **count >= 0.99 * all);
        bucket.map(|(bound, _)| f64::from_bits(*bound))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use prometheus::{HistogramOpts, HistogramVec, Registry, TextEncoder};

    use super::*;

    fn two_seconds_apart(before: &str, after: &str) -> (Scrape, Scrape) {
        let (before, mut after) = (Scrape::parse(before), Scrape::parse(after));
        after.at = before.at + Duration::from_secs(2);
        (before, after)
    }

    #[test]
    fn rates_are_by_label_and_end_with_a_restart() {
        let text = |started: u32, done: u32| {
            format!(
                "# HELP calls_total Calls 1\nprocess_start_time_seconds {started}\n\
                 calls_total{{outcome=\"done\"}} {done}\ncalls_total{{outcome=\"rejected\"}} 7\ncalls_total_too {done}\n"
            )
        };
        let (before, after) = two_seconds_apart(&text(1, 10), &text(1, 30));
        let interval = Interval::new(&before, &after).expect("one process");
        assert_eq!(interval.per_s("calls_total", ""), 10.0);
        assert_eq!(interval.per_s("calls_total", "\"rejected\""), 0.0);
        assert_eq!((after.sum("calls_total"), after.sum("calls")), (Some(37.0), None));
        let (before, after) = two_seconds_apart(&text(1, 10), &text(2, 30));
        assert!(Interval::new(&before, &after).is_none());
    }

    #[test]
    fn percentile_covers_only_the_interval_and_all_labels() {
        let options = HistogramOpts::new("took", "Seconds.").buckets(vec![0.005, 0.1, 2.0, 10.0]);
        let took = HistogramVec::new(options, &["rule"]).expect("is valid");
        let registry = Registry::new();
        registry.register(Box::new(took.clone())).expect("is new");
        let text = || TextEncoder::new().encode_to_string(&registry.gather());
        let p99_of = |observed: &[(&str, f64, usize)]| {
            let before = text().expect("encodes");
            for (rule, seconds, times) in observed {
                (0..*times).for_each(|_| took.with_label_values(&[rule]).observe(*seconds));
            }
            let (before, after) = two_seconds_apart(&before, &text().expect("encodes"));
            Interval::new(&before, &after)?.p99("took")
        };
        assert_eq!(p99_of(&[("a", 60.0, 500)]), Some(f64::INFINITY));
        assert_eq!(p99_of(&[("a", 0.001, 199), ("b", 1.0, 1)]), Some(0.005));
        assert_eq!(p99_of(&[("a", 0.001, 97), ("b", 1.0, 3)]), Some(2.0));
        assert_eq!(p99_of(&[]), None);
    }
}
