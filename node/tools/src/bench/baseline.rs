//! `--against FILE`: compares this run's results with those that an earlier run wrote with `--json`.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context as _, bail};
use serde_json::{Map, Value};

/// Keys that describe a run's settings. A difference is reported as a warning instead of a ratio.
const SETTINGS: [&str; 14] = [
    "mode",
    "pack",
    "concurrency",
    "nodes",
    "groups",
    "threads",
    "sessions",
    "spread",
    "cores",
    "warmup_s",
    "visitors",
    "watchers",
    "tickets",
    "gates",
];
/// Keys whose values depend on the length of a run, and are therefore not compared.
const TOTALS: [&str; 3] = ["ops", "fsyncs", "seconds"];
const BYTES_MAX: u64 = 1 << 20;

/// The results of an earlier run.
#[derive(Debug)]
pub struct Baseline(Map<String, Value>);

impl Baseline {
    pub fn read(file: &Path, workload: &str) -> anyhow::Result<Baseline> {
        let read = || {
            if std::fs::metadata(file)?.len() > BYTES_MAX {
                bail!(
                    "the file is larger than {BYTES_MAX} bytes, so it is not a result of `bench \
                     --json`"
                );
            }
            let text = onsale_units::file::read_to_string(file, onsale_units::file::SETTINGS_BYTES_MAX)?;
            Baseline::parse(&text, workload)
        };
        read().with_context(|| format!("--against {}", file.display()))
    }

    fn parse(text: &str, workload: &str) -> anyhow::Result<Baseline> {
        let stats: Map<String, Value> =
            serde_json::from_str(text).context("the file is not a result of `bench --json`")?;
        match stats.get("workload").and_then(Value::as_str) {
            Some(name) if name == workload => Ok(Baseline(stats)),
            Some(other) => {
                bail!("the file is for the workload {other:?}, but this run uses {workload:?}")
            }
            None => bail!("the file names no workload, so it is not a result of `bench --json`"),
        }
    }

    /// Returns a text table, and `json` with the ratios added under the key `against`.
    pub fn compare(&self, json: &str) -> anyhow::Result<(String, String)> {
        let mut current: Map<String, Value> = serde_json::from_str(json)?;
        let mut table = format!("  {:26}{:>14}{:>14}{:>8}\n", "against", "before", "now", "ratio");
        let (mut ratios, mut differences) = (Map::new(), String::new());
        for (key, new) in &current {
            let old = self.0.get(key).unwrap_or(&Value::Null);
            if SETTINGS.contains(&key.as_str()) {
                if old.is_null() {
                    writeln!(differences, "  may not be comparable: {key} was not recorded and is now {new}")?;
                } else if old != new {
                    writeln!(differences, "  not comparable: {key} was {old} and is now {new}")?;
                }
            } else if let (Some(old), Some(new)) = (old.as_f64(), new.as_f64())
                && old > 0.0
                && !TOTALS.contains(&key.as_str())
            {
                writeln!(table, "  {key:26}{old:14.2}{new:14.2}{:8.2}", new / old)?;
                ratios.insert(key.clone(), (new / old).into());
            }
        }
        current.insert("against".into(), ratios.into());
        Ok((table + &differences, serde_json::to_string_pretty(&current)?))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn comparison_reports_ratios_and_changed_settings() {
        let old = json!({"workload": "hot", "nodes": 3, "ops": 9, "ops_per_s": 100.0, "p50_ms": 4, "failed": 0});
        let new =
            json!({"workload": "hot", "nodes": 5, "ops": 1, "ops_per_s": 250.0, "p50_ms": 2, "failed": 1, "later": 1});
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("\u{feff}{old}\r\n")).unwrap();
        let baseline = Baseline::read(file.path(), "hot").unwrap();
        let (text, json) = baseline.compare(&new.to_string()).unwrap();
        let json: Value = serde_json::from_str(&json).unwrap();
        assert_eq!(json["against"], json!({"ops_per_s": 2.5, "p50_ms": 0.5}));
        assert_eq!(json["ops_per_s"], 250.0);
        assert!(text.contains("2.50") && text.contains("nodes was 3 and is now 5"), "{text}");
    }

    #[test]
    fn unusable_baseline_is_rejected_with_its_cause() {
        for (text, cause) in [
            ("", "not a result"),
            ("[1]", "not a result"),
            ("{}", "names no workload"),
            (r#"{"workload": "many"}"#, "\"many\""),
        ] {
            let error = Baseline::parse(text, "hot").unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
