//! Compares the names, types, labels and initial series of metrics with a release's, because dashboards and alerts depend
//! on them.

use std::collections::{BTreeMap, BTreeSet};

use onsale_tools::local::{LocalCluster, api};

use super::release::Release;

/// Maps each metric's name to its type and labels.
type Metrics = BTreeMap<String, (String, BTreeSet<String>)>;

/// Converts a scrape to the format of `metrics.txt`: one line per metric, with its name, type and labels.
pub fn summarise(text: &str) -> String {
    let line = |(name, (kind, labels)): (String, (String, BTreeSet<String>))| {
        let labels: Vec<String> = labels.into_iter().collect();
        let line = format!("{name} {kind} {}", labels.join(" "));
        format!("{}\n", line.trim_end())
    };
    parse(text).into_iter().map(line).collect()
}

/// Lists the metrics, types and labels that the release exported and this scrape lacks.
pub fn missing(release: Release, text: &str) -> Vec<String> {
    let current = parse(text);
    let released = release.text("metrics.txt");
    let mut missing = Vec::new();
    for line in released.lines() {
        let mut words = line.split(' ');
        let name = words.next().unwrap_or_default();
        let kind = words.next().unwrap_or_default();
        match current.get(name) {
            None => missing.push(format!("the metric {name} is gone")),
            Some((new_kind, _)) if new_kind != kind => {
                missing.push(format!("the metric {name} was a {kind} and is a {new_kind}"))
            }
            Some((_, labels)) => {
                let lost = words.filter(|label| !labels.contains(*label));
                missing.extend(lost.map(|label| format!("the metric {name} has lost its label {label}")));
            }
        }
    }
    missing
}

/// Returns the labelled series of a new node. `increase` misses the first events of a series that appears later.
pub fn initial_series(local: &LocalCluster) -> BTreeSet<String> {
    // These depend on the version, or on the calls that found the node ready.
    const VARYING: [&str; 3] = ["onsale_build_info", "onsale_http_call", "onsale_rpc_req"];
    let text = api::metrics(&local.nodes()[0].http_address).unwrap();
    text.lines()
        .filter_map(|line| Some(line.rsplit_once(' ')?.0))
        .filter(|series| series.starts_with("onsale_") && series.ends_with('}'))
        .filter(|series| !VARYING.iter().any(|start| series.starts_with(start)))
        .map(str::to_owned)
        .collect()
}

/// Parses Prometheus's text format.
fn parse(text: &str) -> Metrics {
    let mut metrics = Metrics::new();
    for line in text.lines() {
        if let Some(rest) = line.strip_prefix("# TYPE ") {
            let (name, kind) = rest.split_once(' ').unwrap();
            let fresh = || (kind.to_owned(), BTreeSet::new());
            metrics.entry(name.to_owned()).or_insert_with(fresh);
        } else if let Some((name, labels)) = line.split_once('{').filter(|_| !line.starts_with('#')) {
            // A histogram's samples add a suffix to the name in its TYPE line.
            let suffixes = ["_bucket", "_sum", "_count"];
            let base = suffixes.iter().find_map(|end| name.strip_suffix(end));
            let base = base.filter(|base| metrics.contains_key(*base));
            let family = base.unwrap_or(name);
            let (_, label_names) = metrics.get_mut(family).expect("the TYPE line comes first");
            // Each label's name is the text just before a `="`. Splitting at commas would fail, as values contain them.
            let parts = labels.split("=\"");
            let names = parts.map(|part| part.rsplit([',', '"']).next().unwrap_or(part));
            let count = labels.matches("=\"").count();
            let names = names.take(count).filter(|name| *name != "le");
            label_names.extend(names.map(str::to_owned));
        }
    }
    metrics
}
