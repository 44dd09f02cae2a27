//! Reports the results of scenarios as text and as JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde_json::{Value, json};

use super::fault::Kind;
use super::harness::RunResult;
use crate::history::record::Record;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Outcome {
    #[default]
    Passed,
    /// The machine lacks something that the scenario needs.
    Skipped(String),
    Failed(Vec<String>),
}

/// The duration of a node's replacement, and its effect on buyers.
#[derive(Clone, Debug)]
pub struct Replacement {
    /// The time from the command until the node was ready and voted in all its groups.
    pub duration: Duration,
    /// Hold latencies before the fault, and during the replacement.
    pub baseline: Vec<Duration>,
    pub during: Vec<Duration>,
}

impl Replacement {
    fn json(&self) -> Value {
        json!({
            "seconds": self.duration.as_secs_f64(),
            "holds": quantiles(&ms(&self.during)),
            "quiet_holds": quantiles(&ms(&self.baseline)),
        })
    }
}

impl fmt::Display for Replacement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let p99 = |times: &[Duration]| quantile(&ms(times), 0.99).unwrap_or(f64::NAN);
        write!(
            f,
            "replaced in {:.1} s, p99 of {} holds {} ms, of {} quiet ones before {} ms",
            self.duration.as_secs_f64(),
            self.during.len(),
            p99(&self.during),
            self.baseline.len(),
            p99(&self.baseline),
        )
    }
}

fn ms(times: &[Duration]) -> Vec<f64> {
    times.iter().map(|time| time.as_secs_f64() * 1e3).collect()
}

/// The result of one scenario.
#[derive(Default)]
pub struct Report {
    pub name: String,
    pub outcome: Outcome,
    pub seconds: f64,
    pub faults: BTreeMap<Kind, u64>,
    /// Whether the final state was checked. Otherwise `lost` and `oversold` are unknown.
    pub is_audited: bool,
    pub acknowledged: u64,
    /// The acknowledged check-ins and ticket returns.
    pub entered: u64,
    pub returned: u64,
    pub lost: u64,
    pub oversold: u64,
    pub operations: usize,
    pub unanswered: usize,
    /// The reason why the history checker could not reach a verdict, if so.
    pub undecided: Option<String>,
    /// The gaps between successful writes across each change of leader.
    pub outages_ms: Vec<f64>,
    pub replacements: Vec<Replacement>,
    pub records: Vec<Record>,
}

impl Report {
    pub fn new(name: &str) -> Report {
        Report { name: name.to_owned(), ..Report::default() }
    }

    pub fn fail(&mut self, reason: String) {
        match &mut self.outcome {
            Outcome::Failed(reasons) => reasons.push(reason),
            outcome => *outcome = Outcome::Failed(vec![reason]),
        }
    }

    /// Fills in the result of a run. The scenario fails if one of the `enabled` faults never occurred.
    pub(crate) fn record_result(&mut self, result: RunResult, enabled: impl Iterator<Item = Kind>) {
        let RunResult { verdict, counts, violations, outages, replacements, was_aborted } = result;
        self.replacements = replacements;
        self.faults = counts;
        self.is_audited = verdict.is_audited;
        (self.acknowledged, self.lost) = (verdict.acknowledged, verdict.lost);
        (self.oversold, self.operations) = (verdict.oversold, verdict.operations);
        (self.entered, self.returned) = (verdict.entered, verdict.returned);
        self.unanswered = verdict.unanswered;
        if let Some(reason) = &verdict.undecided {
            self.fail(format!("the history checker is undecided: {reason}"));
        }
        self.undecided = verdict.undecided;
        if self.acknowledged == 0 {
            self.fail("no order was acknowledged: nothing could be lost".into());
        }
        self.records = verdict.records;
        let durations = outages.iter().map(|(_, outage)| outage.as_secs_f64() * 1e3);
        self.outages_ms.extend(durations);
        for reason in violations.into_iter().chain(verdict.violations) {
            self.fail(reason);
        }
        let enabled: BTreeSet<Kind> = enabled.collect();
        for kind in enabled {
            match self.faults.get(&kind).copied().unwrap_or(0) {
                0 if was_aborted => self.fail(format!("{} had not happened when the run was given up", kind.name())),
                0 => self.fail(format!("{} was enabled and never happened", kind.name())),
                _ => {}
            }
        }
    }

    fn json(&self) -> Value {
        let (outcome, reason) = match &self.outcome {
            Outcome::Passed => ("passed", Vec::new()),
            Outcome::Skipped(missing) => ("skipped", vec![missing.clone()]),
            Outcome::Failed(reason) => ("failed", reason.clone()),
        };
        json!({
            "scenario": self.name,
            "outcome": outcome,
            "why": reason,
            "faults": by_name(&self.faults),
            "seconds": self.seconds,
            "operations": self.operations,
            "unanswered": self.unanswered,
            "undecided": self.undecided,
            "audited": self.is_audited,
            "acknowledged": self.acknowledged,
            "entered": self.entered,
            "returned": self.returned,
            "silences": quantiles(&self.outages_ms),
            "replacements": self.replacements.iter().map(Replacement::json).collect::<Vec<_>>(),
        })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.outcome {
            Outcome::Passed => write!(f, "passed   {:22}", self.name)?,
            Outcome::Skipped(missing) => return write!(f, "SKIPPED  {:22} {missing}", self.name),
            Outcome::Failed(_) => write!(f, "FAILED   {:22}", self.name)?,
        }
        let faults: Vec<String> = self.faults.iter().map(|(kind, count)| format!("{} {count}", kind.name())).collect();
        write!(
            f,
            " {:5.1} s, {} operations, {} orders; {}",
            self.seconds,
            self.operations,
            self.acknowledged,
            faults.join(", ")
        )?;
        if self.entered > 0 {
            write!(f, "; {} entries, {} returns", self.entered, self.returned)?;
        }
        if !self.outages_ms.is_empty() {
            write!(f, "; silence {}", quantiles(&self.outages_ms))?;
        }
        for replacement in &self.replacements {
            write!(f, "; {replacement}")?;
        }
        if let Outcome::Failed(reasons) = &self.outcome {
            for reason in reasons.iter().take(MAX_PRINTED) {
                write!(f, "\n           {reason}")?;
            }
            if reasons.len() > MAX_PRINTED {
                write!(f, "\n           and {} more", reasons.len() - MAX_PRINTED)?;
            }
        }
        Ok(())
    }
}

fn by_name(faults: &BTreeMap<Kind, u64>) -> BTreeMap<&'static str, u64> {
    let faults = faults.iter();
    faults.map(|(kind, count)| (kind.name(), *count)).collect()
}

/// The number of failures that are printed. The JSON has all of them.
const MAX_PRINTED: usize = 12;

/// The results of all scenarios.
#[derive(Default)]
pub struct Summary {
    pub reports: Vec<Report>,
}

impl Summary {
    pub fn is_success(&self) -> bool {
        let failed = |report: &Report| matches!(report.outcome, Outcome::Failed(_));
        !self.reports.iter().any(failed)
    }

    fn count(&self, predicate: impl Fn(&Outcome) -> bool) -> usize {
        let reports = self.reports.iter();
        reports.filter(|report| predicate(&report.outcome)).count()
    }

    fn faults(&self) -> BTreeMap<&'static str, u64> {
        let mut faults = BTreeMap::new();
        for report in &self.reports {
            for (kind, count) in &report.faults {
                *faults.entry(kind.name()).or_default() += count;
            }
        }
        faults
    }

    /// Counts the scenarios that ran but whose final state could not be checked, so that their losses are unknown.
    fn unaudited(&self) -> usize {
        let ran = |report: &&Report| !matches!(report.outcome, Outcome::Skipped(_));
        let ran = self.reports.iter().filter(ran);
        ran.filter(|report| !report.is_audited).count()
    }

    fn total(&self, value: impl Fn(&Report) -> u64) -> u64 {
        self.reports.iter().map(value).sum()
    }

    fn outages(&self, name: &str) -> Vec<f64> {
        let reports = self.reports.iter().filter(|report| report.name == name);
        reports.flat_map(|report| report.outages_ms.clone()).collect()
    }

    pub fn json(&self) -> String {
        let passed = self.count(|outcome| *outcome == Outcome::Passed);
        let skipped = self.count(|outcome| matches!(outcome, Outcome::Skipped(_)));
        let kills = self.outages("failover");
        let report = json!({
            "scenarios": self.reports.len(),
            "passed": passed,
            "skipped": skipped,
            "failed": self.reports.len() - passed - skipped,
            "acked": self.total(|report| report.acknowledged),
            "unaudited": self.unaudited(),
            "acked_lost": self.total(|report| report.lost),
            "oversold": self.total(|report| report.oversold),
            "operations": self.total(|report| report.operations as u64),
            "failover_p50_ms": quantile(&kills, 0.5),
            "failover_p99_ms": quantile(&kills, 0.99),
            "fault_kinds": self.faults().len(),
            "faults": self.faults(),
            "results": self.reports.iter().map(Report::json).collect::<Vec<_>>(),
        });
        format!("{report:#}\n")
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let passed = self.count(|outcome| *outcome == Outcome::Passed);
        let skipped = self.count(|outcome| matches!(outcome, Outcome::Skipped(_)));
        write!(
            f,
            "{} scenarios: {passed} passed, {skipped} SKIPPED, {} failed; {} kinds of fault; \
             {} orders acknowledged, {} lost, {} places oversold",
            self.reports.len(),
            self.reports.len() - passed - skipped,
            self.faults().len(),
            self.total(|report| report.acknowledged),
            self.total(|report| report.lost),
            self.total(|report| report.oversold),
        )
    }
}

/// Returns the nearest-rank quantile, rounded to one decimal, or `None` without values.
fn quantile(values: &[f64], share: f64) -> Option<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let rank = (sorted.len() as f64 * share).ceil() as usize;
    sorted.get(rank.max(1) - 1).map(|ms| (ms * 10.0).round() / 10.0)
}

fn quantiles(values: &[f64]) -> Value {
    json!({
        "count": values.len(),
        "p50_ms": quantile(values, 0.5),
        "p99_ms": quantile(values, 0.99),
        "max_ms": quantile(values, 1.0),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::procs::verdict::Verdict;

    #[test]
    fn aborted_run_reports_its_faults_and_the_cause() {
        let result = |was_aborted| RunResult {
            verdict: Verdict { acknowledged: 1, ..Verdict::default() },
            counts: BTreeMap::from([(Kind::KillLeader, 3)]),
            violations: vec!["node 2 does not start".into()],
            outages: Vec::new(),
            replacements: Vec::new(),
            was_aborted,
        };
        let failures = |was_aborted| {
            let mut report = Report::new("a scenario");
            let enabled = [Kind::KillLeader, Kind::PowerCutAll];
            report.record_result(result(was_aborted), enabled.into_iter());
            assert_eq!(report.json()["faults"]["kill_leader"], 3);
            match report.outcome {
                Outcome::Failed(reason) => reason,
                outcome => panic!("{outcome:?}"),
            }
        };
        let aborted = "power_cut_all had not happened when the run was given up";
        assert_eq!(failures(true), ["node 2 does not start", aborted]);
        let completed = "power_cut_all was enabled and never happened";
        assert_eq!(failures(false), ["node 2 does not start", completed]);
    }

    #[test]
    fn inconclusive_run_fails() {
        let outcome_of = |verdict| {
            let mut report = Report::new("a scenario");
            let result = RunResult {
                verdict,
                counts: BTreeMap::new(),
                violations: Vec::new(),
                outages: Vec::new(),
                replacements: Vec::new(),
                was_aborted: false,
            };
            report.record_result(result, [].into_iter());
            report.outcome
        };
        let good = || Verdict { is_audited: true, acknowledged: 1, ..Verdict::default() };
        assert_eq!(outcome_of(good()), Outcome::Passed);
        let undecided = Some("too many".to_owned());
        for verdict in [Verdict { acknowledged: 0, ..good() }, Verdict { undecided, ..good() }] {
            assert!(matches!(outcome_of(verdict), Outcome::Failed(_)));
        }
    }

    #[test]
    fn quantiles_are_by_nearest_rank() {
        let values: Vec<f64> = (1..=200).rev().map(f64::from).collect();
        assert_eq!(quantile(&values, 0.5), Some(100.0));
        assert_eq!(quantile(&values, 0.99), Some(198.0));
        assert_eq!(quantile(&values, 1.0), Some(200.0));
        assert_eq!(quantile(&[7.0], 0.5), Some(7.0));
        assert_eq!(quantile(&[], 0.5), None);
    }
}
