//! Runs a whole replay: plays the real sale, checks the model against it, simulates each scenario and collects the
//! report.
//!
//! The *model* (`what_if`) simulates the real buyers, and a *scenario* is one run of it with other settings. Its
//! [`Guesses`] count the assumptions that it needed, such as copying a similar buyer (a *stand-in*).

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};
use serde::Serialize;

use super::formatting::{count, format_count, printable};
use super::real::{self, RealSale};
use super::settings::{ScenarioSpec, Settings};
use super::source::{Proof, Source};
use super::tally::{Metrics, SaleResult};
use super::what_if::{self, Admission, Guesses, Inputs, SimOutput, StandIns};
use super::{assumptions, sentences};

/// The whole report, which `--json` serializes.
#[derive(Serialize)]
pub struct Study {
    pub event_id: u64,
    pub event: String,
    pub venue: String,
    pub opened_at: Option<String>,
    pub currency: Option<String>,
    /// The partners of each channel.
    pub channels: BTreeMap<u16, String>,
    pub proof: Proof,
    /// The log omits some people who wanted seats, so the scenarios' seats and revenue are lower bounds.
    pub lacks_demand: bool,
    /// The real sale, followed by the simulated scenarios.
    #[serde(rename = "nights")]
    pub scenarios: Vec<Scenario>,
    /// The unchanged sale with simulated admission, which shows the model's error. Set only if a scenario needs it.
    #[serde(rename = "steered_unchanged")]
    pub baseline: Option<Metrics>,
    pub checks: Vec<String>,
    pub assumptions: Vec<String>,
}

#[derive(Serialize)]
pub struct Scenario {
    /// The text of the `--set` argument, or empty for the real sale.
    pub set: String,
    pub title: String,
    #[serde(rename = "says")]
    pub summary: Vec<String>,
    pub guesses: Guesses,
    #[serde(rename = "figures", serialize_with = "only_metrics")]
    pub result: SaleResult,
    #[serde(skip)]
    pub settings: Settings,
}

fn only_metrics<S: serde::Serializer>(result: &SaleResult, to: S) -> Result<S::Ok, S::Error> {
    result.metrics.serialize(to)
}

impl Study {
    pub fn run(source: &Source, specs: &[ScenarioSpec]) -> anyhow::Result<Study> {
        let real = real::play(&source.log)?;
        ensure!(
            real.digest == source.proof.sale_digest,
            "the digests DIFFER: a replica has {:016x} for the event, the replay {:016x}",
            source.proof.sale_digest,
            real.digest
        );
        let opened_at = real.result.opened_ms.map(|ms| (ms - ms % 1000) as i64);
        let channels = source.channels.iter();
        let mut study = Study {
            event_id: source.event.sale_id,
            event: printable(&source.event.name),
            venue: printable(&source.event.venue),
            opened_at: opened_at.map(onsale_api::timestamp::format),
            currency: real.result.currency.clone(),
            channels: channels.map(|(id, names)| (*id, names.join(", "))).collect(),
            checks: vec![digests_sentence(&source.proof)],
            proof: source.proof.clone(),
            lacks_demand: real.intentions.lacks_demand,
            scenarios: vec![Scenario {
                set: String::new(),
                title: "The real sale".to_owned(),
                summary: Vec::new(),
                guesses: Guesses::default(),
                result: real.result.clone(),
                settings: Settings::default(),
            }],
            baseline: None,
            assumptions: Vec::new(),
        };
        if !specs.is_empty() {
            study.add_scenarios(source, &real, specs)?;
        }
        for number in 0..study.scenarios.len() {
            study.scenarios[number].summary = sentences::summary(&study, number);
        }
        study.checks.extend(sentences::model_accuracy(&study));
        study.assumptions = assumptions::describe(&study, &real.intentions);
        Ok(study)
    }

    fn add_scenarios(&mut self, source: &Source, real: &RealSale, specs: &[ScenarioSpec]) -> anyhow::Result<()> {
        if let Some(reason) = real.intentions.unsupported {
            bail!("this event can only be replayed unchanged: {reason}");
        }
        let inputs = Inputs { log: &source.log, intent: &real.intentions, stand_ins: StandIns::new(&real.intentions) };
        // The control run changes nothing, so it must reproduce the log exactly.
        let unchanged = Settings::default();
        let control = what_if::play(&inputs, &unchanged, Admission::Recorded)?;
        let (modelled, logged) = (control.result.metrics.logged(), &real.result.metrics);
        ensure!(
            modelled == *logged,
            "cannot simulate scenarios, because the model does not reproduce the real \
             sale. With no settings changed the model gives {}, but the log gives {}",
            serde_json::to_string(&modelled)?,
            serde_json::to_string(logged)?
        );
        for spec in specs {
            let result = simulate(&inputs, &control, spec, source, real);
            let scenario = result.with_context(|| format!("--set {}", spec.text))?;
            self.currency = self.currency.take().or(scenario.result.currency.clone());
            self.scenarios.push(scenario);
        }
        // If any scenario simulated admission instead of following the log, measure the error that this alone causes.
        if (self.scenarios.iter()).any(|scenario| scenario.guesses.simulated_from_ms.is_some()) {
            let baseline = what_if::play(&inputs, &unchanged, Admission::Simulated)?;
            self.baseline = Some(baseline.result.metrics);
        }
        // Report the control run as the real sale. Like the scenarios, it includes the presumed unlogged rejections.
        (self.scenarios[0].result, self.scenarios[0].guesses) = (control.result, control.guesses);
        Ok(())
    }

    pub(crate) fn channel_name(&self, channel: u16) -> String {
        self.channels.get(&channel).cloned().unwrap_or_else(|| format!("Channel {channel}"))
    }

    /// Returns the channels that had any activity in any scenario.
    pub(crate) fn active_channels(&self) -> Vec<u16> {
        let maps = self.scenarios.iter().map(|it| &it.result.metrics.channels);
        let mut channels: Vec<u16> = maps.flat_map(|all| all.keys().copied()).collect();
        channels.sort_unstable();
        channels.dedup();
        channels
    }
}

fn simulate(
    inputs: &Inputs<'_>,
    control: &SimOutput,
    spec: &ScenarioSpec,
    source: &Source,
    real: &RealSale,
) -> anyhow::Result<Scenario> {
    let (settings, title) = spec.resolve(source, real)?;
    let admission = match settings.per_minute {
        Some(_) => Admission::Simulated,
        None => Admission::WhileSimilar(&control.availability),
    };
    let SimOutput { result, guesses, .. } = what_if::play(inputs, &settings, admission)?;
    Ok(Scenario { set: spec.text.clone(), title, summary: Vec::new(), guesses, result, settings })
}

fn digests_sentence(proof: &Proof) -> String {
    let equal = format!(
        "Digests equal: {} replayed, matching every digest that the cluster recorded ({} in \
         total; the last is {}, after entry {}).",
        count(proof.commands as u64, "command"),
        format_count(proof.digests_equal),
        proof.last_digest,
        format_count(proof.last_digest_index)
    );
    match proof.commands_unchecked as u64 {
        0 => equal,
        unchecked => format!("{equal} No digest covers the last {} yet.", count(unchecked, "command")),
    }
}
