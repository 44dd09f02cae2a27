//! `--against FILE`: this run's figures as ratios to those that `--json` wrote earlier.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context as _, bail};
use serde_json::{Map, Value};

/// Keys that say what was asked for. A difference is named, and gets no ratio.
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
/// Keys that follow the length of a run.
const TOTALS: [&str; 3] = ["ops", "fsyncs", "seconds"];
const BYTES_MAX: u64 = 1 << 20;

/// The figures of an earlier run.
#[derive(Debug)]
pub struct Earlier(Map<String, Value>);

impl Earlier {
    pub fn read(file: &Path, workload: &str) -> anyhow::Result<Earlier> {
        let read = || {
            if std::fs::metadata(file)?.len() > BYTES_MAX {
                bail!(
                    "the file is larger than {BYTES_MAX} bytes, so it is not a result of `bench \
                     --json`"
                );
            }
            Earlier::parse(
                &units::file::read_to_string(file, units::file::SETTINGS_BYTES_MAX)?,
                workload,
            )
        };
        read().with_context(|| format!("--against {}", file.display()))
    }

    fn parse(text: &str, workload: &str) -> anyhow::Result<Earlier> {
        let figures: Map<String, Value> = serde_json::from_str(text.trim_start_matches('\u{feff}'))
            .context("the file is not a result of `bench --json`")?;
        match figures.get("workload").and_then(Value::as_str) {
            Some(known) if known == workload => Ok(Earlier(figures)),
            Some(other) => {
                bail!("the file is for the workload {other:?}, but this run uses {workload:?}")
            }
            None => bail!("the file names no workload, so it is not a result of `bench --json`"),
        }
    }

    /// Returns a table for people, and `json` with the ratios under the key `against`.
    pub fn compare(&self, json: &str) -> anyhow::Result<(String, String)> {
        let mut now: Map<String, Value> = serde_json::from_str(json)?;
        let mut table = format!(
            "  {:26}{:>14}{:>14}{:>8}\n",
            "against", "before", "now", "ratio"
        );
        let (mut ratios, mut differences) = (Map::new(), String::new());
        for (key, new) in &now {
            let old = self.0.get(key).unwrap_or(&Value::Null);
            if SETTINGS.contains(&key.as_str()) {
                if old.is_null() {
                    writeln!(
                        differences,
                        "  may not be comparable: {key} was not recorded and is now {new}"
                    )?;
                } else if old != new {
                    writeln!(
                        differences,
                        "  not comparable: {key} was {old} and is now {new}"
                    )?;
                }
            } else if let (Some(old), Some(new)) = (old.as_f64(), new.as_f64())
                && old > 0.0
                && !TOTALS.contains(&key.as_str())
            {
                writeln!(table, "  {key:26}{old:14.2}{new:14.2}{:8.2}", new / old)?;
                ratios.insert(key.clone(), (new / old).into());
            }
        }
        now.insert("against".into(), ratios.into());
        Ok((table + &differences, serde_json::to_string_pretty(&now)?))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn figures_become_ratios_and_other_settings_are_named() {
        let old = json!({"workload": "hot", "nodes": 3, "ops": 9, "ops_per_s": 100.0, "p50_ms": 4, "failed": 0});
        let new = json!({"workload": "hot", "nodes": 5, "ops": 1, "ops_per_s": 250.0, "p50_ms": 2, "failed": 1, "later": 1});
        let earlier = Earlier::parse(&format!("\u{feff}{old}\r\n"), "hot").unwrap();
        let (text, json) = earlier.compare(&new.to_string()).unwrap();
        let json: Value = serde_json::from_str(&json).unwrap();
        assert_eq!(json["against"], json!({"ops_per_s": 2.5, "p50_ms": 0.5}));
        assert_eq!(json["ops_per_s"], 250.0);
        assert!(
            text.contains("2.50") && text.contains("nodes was 3 and is now 5"),
            "{text}"
        );
    }

    #[test]
    fn a_file_that_cannot_be_compared_is_refused_by_cause() {
        for (text, cause) in [
            ("", "not a result"),
            ("[1]", "not a result"),
            ("{}", "names no workload"),
            (r#"{"workload": "many"}"#, "\"many\""),
        ] {
            let error = Earlier::parse(text, "hot").unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
