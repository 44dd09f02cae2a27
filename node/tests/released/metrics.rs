//! Names, types and labels of metrics: boards and alarms are written against them.

use std::collections::{BTreeMap, BTreeSet};

use super::release::Release;

/// Name to type and labels.
type Metrics = BTreeMap<String, (String, BTreeSet<String>)>;

/// A line each in `metrics.txt`: name, type, labels.
pub fn write(text: &str) -> String {
    let line = |(name, (kind, labels)): (String, (String, BTreeSet<String>))| {
        let labels: Vec<String> = labels.into_iter().collect();
        format!(
            "{}\n",
            format!("{name} {kind} {}", labels.join(" ")).trim_end()
        )
    };
    told(text).into_iter().map(line).collect()
}

/// What was told by the released program and is not today.
pub fn missing(release: Release, text: &str) -> Vec<String> {
    let today = told(text);
    let released = release.text("metrics.txt");
    let mut missing = Vec::new();
    for line in released.lines() {
        let mut words = line.split(' ');
        let (name, kind) = (
            words.next().unwrap_or_default(),
            words.next().unwrap_or_default(),
        );
        match today.get(name) {
            None => missing.push(format!("the metric {name} is gone")),
            Some((now, _)) if now != kind => {
                missing.push(format!("the metric {name} was a {kind} and is a {now}"))
            }
            Some((_, labels)) => {
                let gone = words.filter(|label| !labels.contains(*label));
                missing.extend(
                    gone.map(|label| format!("the metric {name} has lost its label {label}")),
                );
            }
        }
    }
    missing
}

/// Reads the text format of Prometheus.
fn told(text: &str) -> Metrics {
    let mut metrics = Metrics::new();
    for line in text.lines() {
        if let Some(rest) = line.strip_prefix("# TYPE ") {
            let (name, kind) = rest.split_once(' ').expect("a name and a type");
            let fresh = || (kind.to_owned(), BTreeSet::new());
            metrics.entry(name.to_owned()).or_insert_with(fresh);
        } else if let Some((name, labels)) = line.split_once('{').filter(|_| !line.starts_with('#'))
        {
            let base = ["_bucket", "_sum", "_count"]
                .iter()
                .find_map(|end| name.strip_suffix(end));
            let of = base
                .filter(|base| metrics.contains_key(*base))
                .unwrap_or(name);
            let (_, known) = metrics.get_mut(of).expect("its type stands above");
            // Values may have commas in them, but no `="`.
            let names = labels
                .split("=\"")
                .map(|part| part.rsplit([',', '"']).next().unwrap_or(part));
            let count = labels.matches("=\"").count();
            known.extend(
                names
                    .take(count)
                    .filter(|name| *name != "le")
                    .map(str::to_owned),
            );
        }
    }
    metrics
}
