//! The memory of one gate: its kit, and a journal of everybody who passed. A passage is on disk before the gate opens.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use onsale_api::requests::{Redeem, UPLOAD_MAX};
use serde::{Deserialize, Serialize};
use tickets::kit::{Kit, Passage, Passed};
use tickets::{Scanner, Verdict};

use crate::files;

const KIT: &str = "kit.json";
/// The milliseconds to add to this computer's clock for the cluster's.
const CLOCK: &str = "clock.json";
const JOURNAL: &str = "scans.jsonl";

pub struct Booth {
    pub folder: PathBuf,
    /// The node that the gate asks; `None`: it is offline.
    pub node: Option<usize>,
    /// The number of offline scans that were uploaded. It begins at 0 with each start, because an upload counts once.
    pub sent: usize,
    kit: Option<Stored>,
    lines: Vec<Line>,
    journal: File,
    _lock: File,
}

pub struct Stored {
    scanner: Scanner,
    shift_ms: i64,
}

/// A passage by this computer's own clock.
#[derive(Serialize, Deserialize)]
struct Line {
    passed: Passed,
    is_offline: bool,
}

/// Writes down a kit that has just arrived.
pub fn store(folder: &Path, kit: Kit) -> anyhow::Result<Stored> {
    let shift_ms = kit.made_at_ms as i64 - files::now_ms() as i64;
    files::write(&folder.join(KIT), &kit)?;
    files::write(&folder.join(CLOCK), &shift_ms)?;
    Stored::new(kit, shift_ms)
}

impl Stored {
    fn new(kit: Kit, shift_ms: i64) -> anyhow::Result<Stored> {
        Ok(Stored {
            scanner: Scanner::new(kit).context("the offline bundle is corrupt")?,
            shift_ms,
        })
    }

    fn note(&mut self, line: &Line) {
        let mut passed = line.passed.clone();
        passed.passage.at_ms = passed.passage.at_ms.saturating_add_signed(self.shift_ms);
        self.scanner.note(&passed);
    }
}

fn passage(ask: &Redeem, shift_ms: i64) -> Passage {
    let at_ms = files::now_ms().saturating_add_signed(shift_ms);
    Passage {
        scan_id: ask.scan_id.unwrap_or(0),
        at_ms,
        gate: ask.gate_name(),
        exit: ask.exit,
    }
}

/// Room for several million scans.
const JOURNAL_BYTES_MAX: usize = 1 << 30;

impl Booth {
    pub fn open(folder: PathBuf, event_id: u64) -> anyhow::Result<Booth> {
        std::fs::create_dir_all(&folder).with_context(|| folder.display().to_string())?;
        let file = folder.join(JOURNAL);
        let lock = files::lock(&file)?;
        let journal = File::options().append(true).create(true).open(&file)?;
        let text = files::bytes(&file, JOURNAL_BYTES_MAX)?;
        // A power cut may have torn the last line; its gate never opened.
        let whole = text
            .iter()
            .rposition(|byte| *byte == b'\n')
            .map_or(0, |at| at + 1);
        journal.set_len(whole as u64)?;
        let lines: Result<_, _> = serde_json::Deserializer::from_slice(&text[..whole])
            .into_iter()
            .collect();
        let lines = lines.with_context(|| file.display().to_string())?;
        let mut booth = Booth {
            folder,
            node: None,
            sent: 0,
            kit: None,
            lines,
            journal,
            _lock: lock,
        };
        if booth.folder.join(KIT).exists() {
            let kit: Kit = files::read(&booth.folder.join(KIT))?;
            ensure!(
                kit.event_id == event_id,
                "{} is the data directory for event {}. Choose another with --data-dir",
                booth.folder.display(),
                kit.event_id
            );
            booth.take_kit(Stored::new(
                kit,
                files::read(&booth.folder.join(CLOCK)).unwrap_or(0),
            )?);
        }
        Ok(booth)
    }

    pub fn has_kit(&self) -> bool {
        self.kit.is_some()
    }

    pub fn take_kit(&mut self, mut kit: Stored) {
        self.lines.iter().for_each(|line| kit.note(line));
        self.kit = Some(kit);
    }

    pub fn judge(&self, ask: &Redeem) -> anyhow::Result<Verdict> {
        let Stored { scanner, shift_ms } = self
            .kit
            .as_ref()
            .context("the gate has no offline bundle")?;
        let passage = passage(ask, *shift_ms);
        let claim = ask.claim_at(scanner.event_id(), |code| scanner.read(code, passage.at_ms));
        let verdict = claim.map_or_else(Verdict::from, |claim| scanner.judge(&claim, &passage));
        Ok(ask
            .wrong_letters(scanner.event_id(), &verdict)
            .unwrap_or(verdict))
    }

    pub fn keep(
        &mut self,
        ask: &Redeem,
        verdict: &Verdict,
        is_offline: bool,
    ) -> anyhow::Result<()> {
        if verdict.passes {
            let line = Line {
                passed: Passed {
                    ticket: verdict.ticket.clone(),
                    passage: passage(ask, 0),
                },
                is_offline,
            };
            self.journal
                .write_all((serde_json::to_string(&line)? + "\n").as_bytes())?;
            self.journal.sync_data()?;
            self.kit.iter_mut().for_each(|kit| kit.note(&line));
            self.lines.push(line);
        }
        Ok(())
    }

    /// Returns the scans of the next upload.
    pub fn unsent(&self) -> Vec<Passed> {
        let offline = self
            .lines
            .iter()
            .filter(|line| line.is_offline)
            .skip(self.sent);
        offline
            .take(UPLOAD_MAX)
            .map(|line| line.passed.clone())
            .collect()
    }
}
