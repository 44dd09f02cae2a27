//! `onsale gate`: a ticket scanner for a terminal or a USB reader, which reads one code per line.
//!
//! It checks each ticket with the cluster. While the cluster is unreachable, it decides from a downloaded offline
//! bundle. A second thread uploads the offline scans and refreshes the bundle. The gate goes back online only after all
//! its offline scans are uploaded.

mod state;

use std::collections::BTreeMap;
use std::io::{IsTerminal as _, Write as _};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use clap::builder::PossibleValue;
use onsale_api::operation::ClientOperation;
use onsale_api::problem::Problem;
use onsale_api::requests::{Redeem, Upload};
use onsale_auth::secret::random;
use onsale_auth::trust::Trust;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_tickets::Verdict;
use onsale_units::lock;
use onsale_units::url::percent_encode;
use serde_json::json;

use self::state::{Decision, State};
use crate::client::Client;
use crate::{api, event_names, files};

/// How long to wait for the cluster before deciding offline.
const TIMEOUT: Duration = Duration::from_millis(1_500);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
const RENEW_INTERVAL: Duration = Duration::from_secs(120);
/// The list and columns that show conflicts between offline gates.
pub(crate) const CONFLICTS: (&str, &str) = ("conflicts", "ticket reason gate at earlier_gate earlier_at");

#[derive(clap::Args, Debug)]
pub struct Args {
    /// Event ID or unique name.
    event: String,
    /// Name of this gate, such as north-1.
    #[arg(long)]
    name: String,
    /// What each input line contains. Use `number` and `name` only where staff type the input.
    #[arg(long, value_parser = input_kinds(), default_value = "code")]
    by: String,
    /// Record exits instead of entries.
    #[arg(long)]
    exit: bool,
    /// Directory for the offline bundle and the scans. Defaults to `gate-ID-NAME`, from the event ID and the gate name.
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// URLs of the nodes' HTTP APIs, separated by commas.
    #[arg(long, env = "ONSALE_URL", value_delimiter = ',', default_value = "http://127.0.0.1:7200")]
    url: Vec<String>,
    /// API key that can check tickets in, such as a scanner's.
    #[arg(long, env = "ONSALE_KEY", hide_env_values = true, default_value = "", hide_default_value = true)]
    key: String,
    /// CA certificate (PEM) used to verify the nodes. Defaults to the system trust store.
    #[arg(long, env = "ONSALE_CA_CERT", value_name = "FILE")]
    ca_cert: Option<PathBuf>,
    /// Print a line of JSON for each scan.
    #[arg(long)]
    json: bool,
}

fn input_kinds() -> [PossibleValue; 4] {
    [
        PossibleValue::new("code").help("The text of the ticket's QR code"),
        PossibleValue::new("medium").help("The ID of a card or wristband linked to the ticket"),
        PossibleValue::new("number").help("The ticket number, such as 12-1-KQFMB"),
        PossibleValue::new("name").help("The ticket holder's name"),
    ]
}

/// The maximum length of an identity document number. A longer line is taken as the next ticket's code.
const DOCUMENT_BYTES_MAX: usize = 24;
/// The prefix of a line with an identity document number. It is optional only when the gate reads ticket codes.
const DOCUMENT_MARK: char = '+';

struct Gate {
    event_id: SaleId,
    nodes: Vec<Client>,
    /// Also encrypts the stored bundle, because anyone with this key could download the bundle anyway.
    api_key: String,
    state: Mutex<State>,
    /// When the bundle was last downloaded. The lock also prevents concurrent syncs.
    renewed: Mutex<Option<Instant>>,
}

pub fn run(args: Args) -> Result<()> {
    // Build a dummy request to validate the options before anything else.
    args.request("")?;
    let trust = Trust { ca_cert: args.ca_cert.as_deref(), ..Trust::default() };
    let nodes = args.url.iter().map(|url| Client::new(url.trim(), &args.key, trust, None));
    let nodes: Vec<Client> = nodes.collect::<Result<_, _>>()?;
    let event = args.event_id(&nodes)?;
    let encoded_name = percent_encode(&args.name);
    let dir = args.data_dir.clone().unwrap_or_else(|| format!("gate-{event}-{encoded_name}").into());
    let gate = Arc::new(Gate {
        event_id: event,
        nodes,
        api_key: args.key.clone(),
        state: Mutex::new(State::open(dir, &args.key, event)?),
        renewed: Mutex::default(),
    });
    let is_denied = |problem: &Problem| matches!(problem.status, 401 | 403);
    match gate.sync() {
        Ok(()) => {}
        // A gate whose key is refused would stay offline for ever.
        Err(error) if error.downcast_ref().is_some_and(is_denied) => return Err(error),
        Err(error) if gate.state().has_bundle() => {
            eprintln!("offline, using the offline bundle: {error:#}")
        }
        Err(error) => {
            return Err(error)
                .context("cannot download the offline bundle. A gate must reach the cluster when it first starts");
        }
    }
    let background = Arc::clone(&gate);
    std::thread::spawn(move || {
        loop {
            std::thread::sleep(RETRY_INTERVAL);
            // The next scan shows whether the gate is offline.
            let _ = background.sync();
        }
    });
    read_scans(&args, &gate)
}

/// Decides each line of the standard input, and prints the verdict.
fn read_scans(args: &Args, gate: &Gate) -> Result<()> {
    // The scan whose visitor was asked for a document.
    let mut awaiting_document: Option<Redeem> = None;
    while let Some(line) = files::read_line(&mut std::io::stdin().lock())? {
        for text in line.split('\r').map(str::trim).filter(|text| !text.is_empty()) {
            // A document number repeats the waiting scan with that number. Any other line drops the waiting scan and
            // starts a new one.
            let request = match awaiting_document.take().zip(args.document(text)) {
                Some((request, number)) => Redeem { document: Some(number.into()), ..request },
                None => args.request(text)?,
            };
            let Decision { mut verdict, is_offline } = gate.scan(&request)?;
            let needs_document =
                [onsale_tickets::DOCUMENT_NEEDED, onsale_tickets::DOCUMENT_DIFFERS].contains(&&*verdict.reason);
            if needs_document && args.by != "code" {
                let advice = &verdict.advice;
                verdict.advice = format!("{advice} (type {DOCUMENT_MARK} before the number)").into();
            }
            awaiting_document = needs_document.then_some(request);
            let is_unlisted = is_offline && !args.exit && gate.state().needs_inspection(&verdict);
            writeln!(std::io::stdout(), "{}", args.format(&verdict, is_offline, is_unlisted))?;
        }
    }
    let is_behind = !gate.state().unsent().is_empty();
    if is_behind && gate.sync().is_err() {
        eprintln!("some scans have not been uploaded. Start this gate again when it is online");
    }
    Ok(())
}

/// Refuses entry if the node lacks the master key to decrypt the holder's data. Falling back on the offline bundle
/// would accept any document.
fn refusal_without_master_key(error: &anyhow::Error) -> Option<Verdict> {
    let problem = error.downcast_ref::<Problem>()?;
    let reasons = [Rejection::NoMasterKey, Rejection::OtherMasterKey].map(|it| Problem::rejected(it).reason);
    reasons.contains(&problem.reason).then(|| Verdict {
        reason: problem.reason.to_lowercase(),
        advice: "this node cannot check the holder: call the operator".into(),
        ..Verdict::default()
    })
}

impl Args {
    /// Returns the event's ID. The ID of a name is saved, so that the same command also starts the gate offline.
    fn event_id(&self, nodes: &[Client]) -> Result<SaleId> {
        if let Some(id) = event_names::id(&self.event)? {
            return Ok(id);
        }
        let directory = self.data_dir.clone().unwrap_or_else(|| ".".into());
        let gate = percent_encode(&self.name);
        let file = directory.join(format!("gate-{gate}.events.json"));
        let mut saved: BTreeMap<String, u64> = files::read_json(&file).unwrap_or_default();
        let name = event_names::folded(&self.event);
        let mut failure = anyhow::anyhow!("--url names no node");
        for node in nodes {
            match event_names::list(&node.with_timeout(TIMEOUT * 2), &self.event) {
                Ok(events) => {
                    let id = event_names::find(&events, &self.event)?;
                    saved.insert(name, id.0);
                    std::fs::create_dir_all(&directory)
                        .with_context(|| format!("cannot create {}", directory.display()))?;
                    files::write_json(&file, &saved)?;
                    return Ok(id);
                }
                Err(error) => failure = error,
            }
        }
        saved.get(&name).copied().map(SaleId).ok_or(failure)
    }

    /// Returns the document number in a line, unless the line may be the next visitor's ticket.
    fn document<'a>(&self, text: &'a str) -> Option<&'a str> {
        let unmarked = (self.by == "code").then_some(text);
        let number = text.strip_prefix(DOCUMENT_MARK).or(unmarked)?.trim();
        let fits = (1..=DOCUMENT_BYTES_MAX).contains(&number.len());
        (fits && !number.contains(onsale_units::text::is_forbidden)).then_some(number)
    }

    fn request(&self, text: &str) -> Result<Redeem> {
        let by = |kind: &str| (self.by == kind).then(|| text.to_owned());
        let request = Redeem {
            gate: self.name.clone(),
            code: by("code"),
            number: by("number"),
            medium: by("medium"),
            name: by("name"),
            document: None,
            exit: self.exit,
            // 53 bits, so that the ID is exact as a JavaScript number.
            scan_id: Some(u64::from_le_bytes(random()?) >> 11),
        };
        Ok(request.checked()?)
    }

    fn format(&self, verdict: &Verdict, is_offline: bool, is_unlisted: bool) -> String {
        if self.json {
            let mut json = json!(verdict);
            json["is_offline"] = is_offline.into();
            json["is_unlisted"] = is_unlisted.into();
            return onsale_units::text::safe_json(&json.to_string()).into_owned();
        }
        let (word, colour) = match (verdict.passes, self.exit) {
            (true, false) if is_unlisted => ("CHECK", "\x07\x1b[1;43m"),
            (true, false) => ("ENTER", "\x1b[1;42m"),
            (true, true) => ("LEAVE", "\x1b[1;42m"),
            (false, _) => ("STOP ", "\x07\x1b[1;41m"),
        };
        let parts: [&str; 7] = [
            if is_unlisted { "too new for the offline list: check that it is for this door and time" } else { "" },
            &verdict.reason,
            &verdict.advice,
            &verdict.holder,
            &verdict.ticket_type,
            &verdict.place,
            if is_offline { "offline" } else { "" },
        ];
        let parts: Vec<&str> = parts.into_iter().filter(|part| !part.is_empty()).collect();
        let text = onsale_units::text::safe_line(&parts.join(" | ")).into_owned();
        if std::io::stdout().is_terminal() {
            format!("{colour} {word} \x1b[0m {text}")
        } else {
            format!("{word} {text}")
        }
    }
}

impl Gate {
    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    fn scan(&self, request: &Redeem) -> Result<Decision> {
        let mut state = self.state();
        if let Some(node) = state.node {
            let typed = [("typed", request.number.is_some().then_some(true))];
            let redeem =
                api::RedeemTicket { event_id: self.event_id, body: request.clone() }.write()?.with_query(&typed)?;
            match self.nodes[node].with_timeout(TIMEOUT).send_request(&redeem) {
                Ok(verdict) => {
                    let decision = Decision { verdict, is_offline: false };
                    state.record(request, &decision)?;
                    return Ok(decision);
                }
                Err(error) => match refusal_without_master_key(&error) {
                    Some(verdict) => return Ok(Decision { verdict, is_offline: false }),
                    None => eprintln!("offline, using the offline bundle: {error:#}"),
                },
            }
            state.node = None;
        }
        let decision = Decision { verdict: state.decide(request)?, is_offline: true };
        state.record(request, &decision)?;
        Ok(decision)
    }

    /// Uploads scans and renews the bundle at the first node that responds, if the gate is offline or the bundle is
    /// old.
    fn sync(&self) -> Result<()> {
        let mut renewed = lock(&self.renewed);
        if self.state().node.is_some() && renewed.is_some_and(|at| at.elapsed() < RENEW_INTERVAL) {
            return Ok(());
        }
        let mut outcome = Ok(());
        for node in 0..self.nodes.len() {
            outcome = self.sync_with(node);
            if outcome.is_ok() {
                *renewed = Some(Instant::now());
                break;
            }
        }
        outcome
    }

    fn sync_with(&self, node: usize) -> Result<()> {
        self.upload(node)?;
        let bundle = self.nodes[node].send_as(&api::GetOfflineBundle { event_id: self.event_id })?;
        let dir = self.state().dir.clone();
        let stored = state::store(&dir, &self.api_key, bundle)?;
        self.state().set_bundle(stored);
        Ok(())
    }

    /// Uploads until nothing is left, and then goes online. An empty upload proves that the node serves this gate.
    fn upload(&self, node: usize) -> Result<()> {
        loop {
            let upload = Upload { scans: self.state().unsent(), clock_ms: Some(files::now_ms()) };
            let limit = TIMEOUT * 2 + Duration::from_millis(10) * upload.scans.len() as u32;
            let upload = api::UploadScans { event_id: self.event_id, body: upload };
            let response = self.nodes[node].with_timeout(limit).json(&upload)?;
            if response["unknown"] != 0 {
                eprintln!("{} uploaded scans are for tickets that this event does not have", response["unknown"]);
            }
            if response["conflicts"].get(0).is_some() {
                let table = crate::reports::report(response, "", &[CONFLICTS]).table;
                eprintln!("conflicts:\n{table}");
            }
            // Scans may have been added during the upload. Check and go online under one lock, so that none is left
            // behind.
            let mut state = self.state();
            state.sent += upload.body.scans.len();
            if state.unsent().is_empty() {
                if state.node.replace(node).is_none() {
                    eprintln!("online at {}", self.nodes[node].url());
                }
                return Ok(());
            }
        }
    }
}
