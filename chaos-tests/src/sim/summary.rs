//! Adds up the results of many seeds: violations, fault and activity counts, and simulated time.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use serde_json::{Map, Value, json};

use super::counts::{Counts, Named};
use super::coverage::Activity;
use super::fault::Kind;
use super::plan::Plan;
use super::run::RunResult;

#[derive(Clone, Debug, Default)]
pub struct Summary {
    pub seeds: u64,
    pub violations: u64,
    pub failed_seeds: BTreeSet<u64>,
    pub faults: Tally<Kind>,
    pub coverage: Tally<Activity>,
    pub simulated: Duration,
    /// The real time, summed over all simulation threads.
    pub elapsed: Duration,
    pub commands: u64,
    /// The number of seeds that ran in two processes to check determinism. Only the parent process counts these.
    pub reruns: u64,
}

/// Compares the kinds that occurred with those that were enabled.
#[derive(Clone, Debug)]
pub struct Tally<K: Ord> {
    pub counts: Counts<K>,
    /// For each kind, the number of seeds that enabled it but ended before it occurred.
    missed: Counts<K>,
    enabled: BTreeSet<K>,
}

impl<K: Ord> Default for Tally<K> {
    fn default() -> Tally<K> {
        Tally { counts: Counts::default(), missed: Counts::default(), enabled: BTreeSet::new() }
    }
}

/// A tally's `counts`, `missed` and `enabled` by name, for passing between processes.
type EncodedTally = (Vec<(String, u64)>, Vec<(String, u64)>, Vec<String>);

impl<K: Named> Tally<K> {
    fn add(&mut self, enabled: &[K], counts: &Counts<K>) {
        self.counts.merge(counts);
        self.enabled.extend(enabled);
        for kind in enabled {
            self.missed.add(*kind, u64::from(counts.get(*kind) == 0));
        }
    }

    fn merge(&mut self, other: &Tally<K>) {
        let Tally { counts, missed, enabled } = other;
        self.counts.merge(counts);
        self.missed.merge(missed);
        self.enabled.extend(enabled);
    }

    fn encode(&self) -> EncodedTally {
        let named = |counts: &Counts<K>| -> Vec<_> {
            let counts = counts.iter();
            counts.map(|(kind, times)| (kind.name().to_owned(), times)).collect()
        };
        let enabled = self.enabled.iter().map(|kind| kind.name().to_owned());
        (named(&self.counts), named(&self.missed), enabled.collect())
    }

    fn decode(encoded: EncodedTally) -> Option<Tally<K>> {
        let counts = |named: Vec<(String, u64)>| -> Option<Counts<K>> {
            let mut counts = Counts::default();
            for (name, times) in named {
                counts.add(K::by_name(&name)?, times);
            }
            Some(counts)
        };
        let (counted, missed, enabled) = encoded;
        let enabled = enabled.iter().map(|name| K::by_name(name));
        Some(Tally { counts: counts(counted)?, missed: counts(missed)?, enabled: enabled.collect::<Option<_>>()? })
    }

    /// Returns the kinds that were enabled but never occurred, and so were not really tested.
    pub(crate) fn never_happened(&self) -> Vec<K> {
        let enabled = self.enabled.iter().copied();
        enabled.filter(|kind| self.counts.get(*kind) == 0).collect()
    }

    fn json(&self) -> Map<String, Value> {
        let counts = self.counts.iter();
        let named = counts.map(|(kind, times)| (kind.name().to_owned(), times.into()));
        named.collect()
    }
}

impl<K: Named> fmt::Display for Tally<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (kind, times) in self.counts.iter() {
            write!(f, "{:>25} {times}", kind.name())?;
            match self.missed.get(kind) {
                0 => writeln!(f)?,
                seeds => writeln!(f, ", not in {seeds} seeds that had it enabled")?,
            }
        }
        for kind in self.never_happened() {
            writeln!(f, "{:>25} was enabled and NEVER HAPPENED", kind.name())?;
        }
        Ok(())
    }
}

impl Summary {
    pub fn add(&mut self, plan: &Plan, result: &RunResult, elapsed: Duration) {
        self.seeds += 1;
        self.violations += result.violations.len() as u64;
        if !result.violations.is_empty() {
            self.failed_seeds.insert(result.seed);
        }
        self.faults.add(&plan.faults, &result.faults);
        self.coverage.add(&plan.activities(), &result.coverage);
        self.simulated += result.simulated;
        self.elapsed += elapsed;
        self.commands += result.commands;
    }

    /// Counts a seed whose process exited without a result.
    pub fn add_crashed(&mut self, seed: u64) {
        self.seeds += 1;
        self.violations += 1;
        self.failed_seeds.insert(seed);
    }

    /// Counts a seed that ran in two processes. It fails unless both runs were identical.
    pub fn add_rerun(&mut self, seed: u64, is_same: bool) {
        self.reruns += 1;
        if !is_same {
            self.violations += 1;
            self.failed_seeds.insert(seed);
        }
    }

    pub fn merge(&mut self, other: &Summary) {
        let Summary { seeds, violations, failed_seeds, faults, coverage, simulated, elapsed, commands, reruns } = other;
        self.seeds += seeds;
        self.violations += violations;
        self.failed_seeds.extend(failed_seeds);
        self.faults.merge(faults);
        self.coverage.merge(coverage);
        self.simulated += *simulated;
        self.elapsed += *elapsed;
        self.commands += commands;
        self.reruns += reruns;
    }

    /// Encodes the summary as one line, for `decode` in another process.
    pub fn encode(&self) -> String {
        json!([
            self.seeds,
            self.violations,
            self.failed_seeds,
            self.faults.encode(),
            self.coverage.encode(),
            self.simulated.as_micros() as u64,
            self.elapsed.as_micros() as u64,
            self.commands,
        ])
        .to_string()
    }

    pub fn decode(encoded: &str) -> Option<Summary> {
        type Encoded = (u64, u64, BTreeSet<u64>, EncodedTally, EncodedTally, u64, u64, u64);
        let (seeds, violations, failed_seeds, faults, coverage, simulated, elapsed, commands): Encoded =
            serde_json::from_str(encoded).ok()?;
        Some(Summary {
            seeds,
            violations,
            failed_seeds,
            faults: Tally::decode(faults)?,
            coverage: Tally::decode(coverage)?,
            simulated: Duration::from_micros(simulated),
            elapsed: Duration::from_micros(elapsed),
            commands,
            reruns: 0,
        })
    }

    /// Returns the names of the enabled faults and activities that never occurred.
    pub(crate) fn never_happened(&self) -> Vec<&'static str> {
        let faults = self.faults.never_happened().into_iter().map(Kind::name);
        let activities = self.coverage.never_happened().into_iter();
        faults.chain(activities.map(Activity::name)).collect()
    }

    pub fn is_success(&self) -> bool {
        self.violations == 0 && self.never_happened().is_empty()
    }

    pub(crate) fn speedup(&self) -> f64 {
        self.simulated.as_secs_f64() / self.elapsed.as_secs_f64().max(f64::EPSILON)
    }

    fn sim_hours(&self) -> f64 {
        self.simulated.as_secs_f64() / 3_600.0
    }

    pub fn json(&self) -> String {
        let faults = self.faults.json();
        let json = json!({
            "seeds": self.seeds,
            "seeds_run_twice": self.reruns,
            "violations": self.violations,
            "failed_seeds": self.failed_seeds,
            "kinds": faults.len(),
            "faults": faults,
            "deeds": self.coverage.json(),
            "never_happened": self.never_happened(),
            "sim_hours": self.sim_hours(),
            "speedup": self.speedup(),
            "commands": self.commands,
        });
        format!("{json:#}\n")
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}{}{} seeds, {} violations, {:.2} h simulated at {:.0} times real time a thread, {} calls",
            self.faults,
            self.coverage,
            self.seeds,
            self.violations,
            self.sim_hours(),
            self.speedup(),
            self.commands
        )?;
        if self.reruns > 0 {
            write!(f, ", {} seeds in two processes", self.reruns)?;
        }
        if !self.failed_seeds.is_empty() {
            write!(f, "\nfailed: {:?}", self.failed_seeds)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summary_fails_if_an_enabled_activity_never_occurs() {
        let mut counts = Counts::default();
        counts.add(Activity::Pause, 2);
        let mut summary = Summary::default();
        summary.coverage.add(&[Activity::Pause], &counts);
        assert!(summary.is_success());
        let mut merged = Summary::decode(&summary.encode()).expect("a valid encoding");
        summary.coverage.add(&[Activity::Pause, Activity::Resume], &counts);
        assert!(!summary.is_success(), "nobody resumed");
        assert_eq!(summary.never_happened(), ["resume_room"]);
        assert!(summary.to_string().contains("NEVER HAPPENED"));
        merged.merge(&Summary::decode(&summary.encode()).expect("a valid encoding"));
        assert_eq!(merged.never_happened(), ["resume_room"]);
        assert_eq!(merged.coverage.counts.get(Activity::Pause), 6);
    }
}
