//! Plays all nights of one replay, checks the model against the real one, and collects what is reported.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};
use serde::Serialize;

use super::real::{self, Real};
use super::settings::{Settings, Wish};
use super::source::{Proof, Source};
use super::tally::{Figures, Night};
use super::what_if::{self, Admission, Doubles, Guesses, Played, Script};
use super::words::{count, grouped, printable};
use super::{assumptions, sentences};

/// The whole report. As JSON it is what `--json` writes.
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
    /// The log lacks people who wanted seats, so seats and money of the other nights are lower bounds.
    pub lacks_demand: bool,
    /// The real night first.
    pub nights: Vec<Column>,
    /// The unchanged night with computed admission, where another night needed that. It shows the model's error.
    pub steered_unchanged: Option<Figures>,
    pub checks: Vec<String>,
    pub assumptions: Vec<String>,
}

#[derive(Serialize)]
pub struct Column {
    /// As typed behind `--set`; empty for the real night.
    pub set: String,
    pub title: String,
    pub says: Vec<String>,
    pub guesses: Guesses,
    #[serde(rename = "figures", serialize_with = "figures")]
    pub night: Night,
    #[serde(skip)]
    pub settings: Settings,
}

fn figures<S: serde::Serializer>(night: &Night, to: S) -> Result<S::Ok, S::Error> {
    night.figures.serialize(to)
}

impl Study {
    pub fn of(source: &Source, wishes: &[Wish]) -> anyhow::Result<Study> {
        let real = real::play(&source.log)?;
        ensure!(
            real.digest == source.proof.sale_digest,
            "the digests DIFFER: a replica has {:016x} for the event, the replay {:016x}",
            source.proof.sale_digest,
            real.digest
        );
        let opened_at = real.night.opened_ms.map(|ms| (ms - ms % 1000) as i64);
        let channels = source.channels.iter();
        let mut study = Study {
            event_id: source.event.sale_id,
            event: printable(&source.event.name),
            venue: printable(&source.event.venue),
            opened_at: opened_at.map(onsale_api::timestamp::show),
            currency: real.night.currency.clone(),
            channels: channels
                .map(|(id, names)| (*id, names.join(", ")))
                .collect(),
            checks: vec![digests_sentence(&source.proof)],
            proof: source.proof.clone(),
            lacks_demand: real.intentions.lacks_demand,
            nights: vec![Column {
                set: String::new(),
                title: "The real sale".to_owned(),
                says: Vec::new(),
                guesses: Guesses::default(),
                night: real.night.clone(),
                settings: Settings::default(),
            }],
            steered_unchanged: None,
            assumptions: Vec::new(),
        };
        if !wishes.is_empty() {
            study.add_other_nights(source, &real, wishes)?;
        }
        for number in 0..study.nights.len() {
            study.nights[number].says = sentences::of_night(&study, number);
        }
        study.checks.extend(sentences::of_model(&study));
        study.assumptions = assumptions::of(&study, &real.intentions);
        Ok(study)
    }

    fn add_other_nights(
        &mut self,
        source: &Source,
        real: &Real,
        wishes: &[Wish],
    ) -> anyhow::Result<()> {
        if let Some(obstacle) = real.intentions.obstacle {
            bail!("this event can only be replayed unchanged: {obstacle}");
        }
        let script = Script {
            log: &source.log,
            meant: &real.intentions,
            doubles: Doubles::new(&real.intentions),
        };
        let unchanged = Settings::default();
        let control = what_if::play(&script, &unchanged, Admission::Recorded)?;
        let (found, known) = (control.night.figures.known(), &real.night.figures);
        ensure!(
            found == *known,
            "cannot simulate scenarios, because the model does not reproduce the real \
             sale. With no settings changed the model gives {}, but the log gives {}",
            serde_json::to_string(&found)?,
            serde_json::to_string(known)?
        );
        for wish in wishes {
            let played = other_night(&script, &control, wish, (source, real));
            let column = played.with_context(|| format!("--set {}", wish.typed))?;
            self.currency = self.currency.take().or(column.night.currency.clone());
            self.nights.push(column);
        }
        if (self.nights.iter()).any(|column| column.guesses.steered_from_ms.is_some()) {
            let steered = what_if::play(&script, &unchanged, Admission::Steered)?;
            self.steered_unchanged = Some(steered.night.figures);
        }
        // It adds the people who were presumably refused without a trace, whom all other nights have too.
        (self.nights[0].night, self.nights[0].guesses) = (control.night, control.guesses);
        Ok(())
    }

    pub fn channel_name(&self, channel: u16) -> String {
        let name = self.channels.get(&channel).cloned();
        name.unwrap_or_else(|| format!("Channel {channel}"))
    }

    /// Returns the channels that did anything on any night.
    pub fn busy_channels(&self) -> Vec<u16> {
        let of_nights = self.nights.iter().map(|one| &one.night.figures.channels);
        let mut channels: Vec<u16> = of_nights.flat_map(|all| all.keys().copied()).collect();
        channels.sort_unstable();
        channels.dedup();
        channels
    }
}

fn other_night(
    script: &Script<'_>,
    control: &Played,
    wish: &Wish,
    (source, real): (&Source, &Real),
) -> anyhow::Result<Column> {
    let (settings, title) = wish.fit(source, real)?;
    let admission = match settings.per_minute {
        Some(_) => Admission::Steered,
        None => Admission::WhileAlike(&control.free),
    };
    let Played { night, guesses, .. } = what_if::play(script, &settings, admission)?;
    Ok(Column {
        set: wish.typed.clone(),
        title,
        says: Vec::new(),
        guesses,
        night,
        settings,
    })
}

fn digests_sentence(proof: &Proof) -> String {
    let equal = format!(
        "Digests equal: {} replayed, matching every digest that the cluster recorded ({} in \
         total; the last is {}, after entry {}).",
        count(proof.commands as u64, "command"),
        grouped(proof.digests_equal),
        proof.last_digest,
        grouped(proof.last_digest_index)
    );
    match proof.commands_unchecked as u64 {
        0 => equal,
        behind => format!(
            "{equal} No digest covers the last {} yet.",
            count(behind, "command")
        ),
    }
}
