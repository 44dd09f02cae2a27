//! The local state of one gate: its offline bundle ([`OfflineBundle`]), and a journal of accepted scans. A scan is
//! synced to disk before the visitor is let through. A [`Passage`] is the time, gate and direction of a scan, and
//! [`Passed`] pairs it with the ticket.

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use onsale_api::requests::{Redeem, UPLOAD_MAX};
use onsale_auth::secret;
use onsale_core::ids::SaleId;
use onsale_tickets::bundle::{OfflineBundle, Passage, Passed};
use onsale_tickets::{Scanner, Verdict};
use serde::{Deserialize, Serialize};

use crate::files;

/// The event's ID as eight bytes, followed by the bundle, which is encrypted under the gate's API key.
const BUNDLE: &str = "bundle";
const BUNDLE_CONTEXT: &str = "offline bundle";
/// The unencrypted bundle of an earlier release. It is replaced at the start, which may be offline.
const PLAIN_BUNDLE: &str = "kit.json";
/// The file with the cluster's time minus this computer's, in milliseconds.
const CLOCK: &str = "clock.json";
const JOURNAL: &str = "scans.jsonl";

pub struct State {
    pub dir: PathBuf,
    /// The index of the node in use, or `None` while offline.
    pub node: Option<usize>,
    /// The number of offline scans uploaded. It restarts at 0 with the process, because uploads are idempotent.
    pub sent: usize,
    bundle: Option<Bundle>,
    lines: Vec<Line>,
    journal: File,
    _lock: File,
}

pub struct Bundle {
    scanner: Scanner,
    /// The cluster's time minus this computer's.
    offset_ms: i64,
}

pub struct Decision {
    pub verdict: Verdict,
    pub is_offline: bool,
}

/// A journal line: one accepted scan, timed by this computer's clock.
#[derive(Serialize, Deserialize)]
struct Line {
    passed: Passed,
    is_offline: bool,
}

/// Saves a newly downloaded bundle and the clock offset.
pub fn store(dir: &Path, api_key: &str, bundle: OfflineBundle) -> Result<Bundle> {
    let offset_ms = bundle.contents.made_at_ms as i64 - files::now_ms() as i64;
    write_bundle(dir, api_key, &bundle)?;
    files::write_json(&dir.join(CLOCK), &offset_ms)?;
    Bundle::new(bundle, offset_ms)
}

fn write_bundle(dir: &Path, api_key: &str, bundle: &OfflineBundle) -> Result<()> {
    let encrypted = secret::encrypt(api_key.as_bytes(), BUNDLE_CONTEXT, serde_json::to_vec(bundle)?);
    let encrypted = encrypted.context("cannot encrypt the offline bundle")?;
    files::write_bytes(&dir.join(BUNDLE), &[&bundle.contents.event_id.to_be_bytes()[..], &encrypted[..]].concat())
}

/// Returns the stored bundle, unless there is none or it was saved with another key.
fn read_bundle(dir: &Path, api_key: &str, event_id: SaleId) -> Result<Option<OfflineBundle>> {
    let (file, plain) = (dir.join(BUNDLE), dir.join(PLAIN_BUNDLE));
    if plain.exists() {
        write_bundle(dir, api_key, &files::read_json::<OfflineBundle>(&plain)?)?;
        std::fs::remove_file(&plain).with_context(|| plain.display().to_string())?;
    }
    if !file.exists() {
        return Ok(None);
    }
    let bytes = files::read_bytes(&file, files::SAVED_BYTES_MAX)?;
    let (stored_id, encrypted) = bytes.split_first_chunk::<8>().context("the offline bundle is corrupt")?;
    let stored_id = SaleId(u64::from_be_bytes(*stored_id));
    ensure!(
        stored_id == event_id,
        "{} is the data directory for event {stored_id}. Choose another with --data-dir",
        dir.display()
    );
    let Some(json) = secret::decrypt(api_key.as_bytes(), BUNDLE_CONTEXT, encrypted) else {
        eprintln!("the offline bundle was saved with another key, so the gate has to download it again");
        return Ok(None);
    };
    serde_json::from_slice(&json).map(Some).context("the offline bundle is corrupt")
}

impl Bundle {
    fn new(bundle: OfflineBundle, offset_ms: i64) -> Result<Bundle> {
        Ok(Bundle { scanner: Scanner::new(bundle).context("the offline bundle is corrupt")?, offset_ms })
    }

    fn apply(&mut self, line: &Line) {
        let mut passed = line.passed.clone();
        passed.passage.at_ms = passed.passage.at_ms.saturating_add_signed(self.offset_ms);
        self.scanner.record_scan(&passed);
    }
}

fn passage(request: &Redeem, at_ms: u64) -> Passage {
    Passage { scan_id: request.scan_id.unwrap_or(0), at_ms, gate: request.gate_name(), exit: request.exit }
}

/// Room for several million scans.
const JOURNAL_BYTES_MAX: usize = 1 << 30;

impl State {
    pub fn open(dir: PathBuf, api_key: &str, event_id: SaleId) -> Result<State> {
        std::fs::create_dir_all(&dir).with_context(|| dir.display().to_string())?;
        let file = dir.join(JOURNAL);
        let lock = files::lock(&file)?;
        let journal = File::options().append(true).create(true).open(&file)?;
        let text = files::read_bytes(&file, JOURNAL_BYTES_MAX)?;
        // A power cut may have torn the last line. That visitor was not let through, so it can be dropped.
        let intact = text.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        journal.set_len(intact as u64)?;
        let lines: Result<_, _> = serde_json::Deserializer::from_slice(&text[..intact]).into_iter().collect();
        let lines = lines.with_context(|| file.display().to_string())?;
        let mut state = State { dir, node: None, sent: 0, bundle: None, lines, journal, _lock: lock };
        if let Some(bundle) = read_bundle(&state.dir, api_key, event_id)? {
            let offset_ms = files::read_json(&state.dir.join(CLOCK)).unwrap_or(0);
            state.set_bundle(Bundle::new(bundle, offset_ms)?);
        }
        Ok(state)
    }

    pub(crate) fn has_bundle(&self) -> bool {
        self.bundle.is_some()
    }

    /// Installs a bundle and replays the journal on it, because the bundle may lack this gate's latest scans.
    pub(crate) fn set_bundle(&mut self, mut bundle: Bundle) {
        for line in &self.lines {
            bundle.apply(line);
        }
        self.bundle = Some(bundle);
    }

    pub fn decide(&self, request: &Redeem) -> Result<Verdict> {
        let Bundle { scanner, offset_ms } = self.bundle.as_ref().context("the gate has no offline bundle")?;
        let passage = passage(request, files::now_ms().saturating_add_signed(*offset_ms));
        // The claim is how the visitor identifies a ticket, such as by code or number.
        let claim = request.claim_at(scanner.event_id(), |code| scanner.read(code, passage.at_ms));
        let verdict = claim.map_or_else(Verdict::from, |claim| scanner.decide(&claim, &passage));
        // A typed ticket number ends in check letters. If they are wrong, that refusal replaces the verdict.
        let refusal = request.number.as_ref().and_then(|it| scanner.number_refusal(it, &verdict));
        Ok(refusal.unwrap_or(verdict))
    }

    /// Returns whether staff must look at a ticket that was admitted offline.
    pub fn needs_inspection(&self, verdict: &Verdict) -> bool {
        verdict.passes && self.bundle.as_ref().is_some_and(|it| it.scanner.needs_inspection(&verdict.ticket))
    }

    /// Journals a scan if it was accepted.
    pub fn record(&mut self, request: &Redeem, decision: &Decision) -> Result<()> {
        let (verdict, is_offline) = (&decision.verdict, decision.is_offline);
        if verdict.passes {
            let passed = Passed { ticket: verdict.ticket.clone(), passage: passage(request, files::now_ms()) };
            let line = Line { passed, is_offline };
            self.journal.write_all((serde_json::to_string(&line)? + "\n").as_bytes())?;
            self.journal.sync_data()?;
            self.bundle.iter_mut().for_each(|bundle| bundle.apply(&line));
            self.lines.push(line);
        }
        Ok(())
    }

    /// Returns the scans of the next upload.
    pub(crate) fn unsent(&self) -> Vec<Passed> {
        let offline = self.lines.iter().filter(|line| line.is_offline);
        let unsent = offline.skip(self.sent).take(UPLOAD_MAX);
        unsent.map(|line| line.passed.clone()).collect()
    }
}
