//! `onsale gate`: a scanner for a shell or a USB reader, a code a line.
//!
//! It asks the cluster while that answers, and otherwise decides by its kit. A second thread uploads what was decided alone
//! and renews the kit. The gate asks the cluster again only when the cluster knows all that the gate did.

mod booth;

use std::collections::BTreeMap;
use std::io::{IsTerminal as _, Write as _};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::builder::PossibleValue;
use domain::rejection::Rejection;
use onsale_api::problem::Problem;
use onsale_api::requests::{Redeem, Upload};
use onsale_auth::secret::random;
use onsale_auth::trust::Trust;
use serde_json::{Value, json};
use tickets::Verdict;

use self::booth::Booth;
use crate::client::{self, Client};
use crate::event_names;
use crate::files;

/// A visitor waits this long for the cluster before the gate decides alone.
const PATIENCE: Duration = Duration::from_millis(1_500);
const RETRY_EVERY: Duration = Duration::from_secs(2);
const RENEW_EVERY: Duration = Duration::from_secs(120);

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
    #[arg(long = "data-dir", alias = "folder", value_name = "DIR")]
    folder: Option<PathBuf>,
    /// URLs of the nodes' HTTP APIs, separated by commas.
    #[arg(
        long,
        env = "ONSALE_URL",
        value_delimiter = ',',
        default_value = "http://127.0.0.1:7200"
    )]
    url: Vec<String>,
    /// API key that can check tickets in, such as a scanner's.
    #[arg(
        long,
        env = "ONSALE_KEY",
        hide_env_values = true,
        default_value = "",
        hide_default_value = true
    )]
    key: String,
    /// CA certificate (PEM) used to verify the nodes. Defaults to the system trust store.
    #[arg(
        long = "ca-cert",
        alias = "authority",
        env = "ONSALE_CA_CERT",
        value_name = "FILE"
    )]
    authority: Option<PathBuf>,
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

/// A longer line is the next ticket's code.
const DOCUMENT_BYTES_MAX: usize = 24;
/// Begins a line with a document number. Only a code can be told from one without it.
const DOCUMENT_MARK: char = '+';

struct Gate {
    path: String,
    nodes: Vec<Client>,
    booth: Mutex<Booth>,
    /// The time of the last kit. The lock keeps two contacts from running at once.
    renewed: Mutex<Option<Instant>>,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    args.ask("")?;
    let ca_cert = client::ca_cert(args.authority.as_deref());
    let trust = Trust {
        authority: ca_cert.as_deref(),
        shows: None,
    };
    let nodes = args
        .url
        .iter()
        .map(|url| Client::new(url.trim(), &args.key, trust, None));
    let nodes: Vec<Client> = nodes.collect::<Result<_, _>>()?;
    let event = args.event_id(&nodes)?;
    let usual = || format!("gate-{}-{}", event, crate::operations::escape(&args.name)).into();
    let gate = Arc::new(Gate {
        path: format!("/v1/events/{event}/gate"),
        nodes,
        booth: Mutex::new(Booth::open(
            args.folder.clone().unwrap_or_else(usual),
            event,
        )?),
        renewed: Mutex::default(),
    });
    match gate.contact() {
        Ok(()) => {}
        // A gate whose key is refused would stay offline for ever.
        Err(why)
            if why
                .downcast_ref::<Problem>()
                .is_some_and(|problem| matches!(problem.status, 401 | 403)) =>
        {
            return Err(why);
        }
        Err(why) if gate.booth().has_kit() => {
            eprintln!("offline, using the offline bundle: {why:#}")
        }
        Err(why) => {
            return Err(why).context(
                "cannot download the offline bundle. A gate must reach the cluster when it first \
             starts",
            );
        }
    }
    let beside = Arc::clone(&gate);
    std::thread::spawn(move || {
        loop {
            std::thread::sleep(RETRY_EVERY);
            // The next scan says so if the cluster is away.
            let _away = beside.contact();
        }
    });
    // The scan whose visitor was asked for a document.
    let mut waiting: Option<Redeem> = None;
    while let Some(line) = files::line(&mut std::io::stdin().lock())? {
        for text in line
            .trim_start_matches('\u{feff}')
            .split('\r')
            .map(str::trim)
            .filter(|text| !text.is_empty())
        {
            let ask = match waiting.take().zip(args.document(text)) {
                Some((ask, number)) => Redeem {
                    document: Some(number.into()),
                    ..ask
                },
                None => args.ask(text)?,
            };
            let (mut verdict, is_offline) = gate.scan(&ask)?;
            let asks =
                [tickets::DOCUMENT_NEEDED, tickets::DOCUMENT_DIFFERS].contains(&&*verdict.reason);
            if asks && args.by != "code" {
                verdict.advice += &format!(" (type {DOCUMENT_MARK} before the number)");
            }
            waiting = asks.then_some(ask);
            writeln!(std::io::stdout(), "{}", args.line(&verdict, is_offline))?;
        }
    }
    let is_behind = !gate.booth().unsent().is_empty();
    if is_behind && gate.contact().is_err() {
        eprintln!("some scans have not been uploaded. Start this gate again when it is online");
    }
    Ok(())
}

/// Returns the refusal of a node that cannot open the ticket's holder. The kit would let any document pass.
fn refusal_for_key(why: &anyhow::Error) -> Option<Verdict> {
    let problem = why.downcast_ref::<Problem>()?;
    let reasons = [Rejection::NoMasterKey, Rejection::OtherMasterKey]
        .map(|why| Problem::rejected(why).reason);
    reasons.contains(&problem.reason).then(|| Verdict {
        reason: problem.reason.to_lowercase(),
        advice: "this node cannot check the holder: call the operator".into(),
        ..Verdict::default()
    })
}

impl Args {
    /// Returns the event's ID. The ID of a name is saved, so that the same command also starts the gate offline.
    fn event_id(&self, nodes: &[Client]) -> anyhow::Result<u64> {
        if let Some(id) = event_names::id(&self.event)? {
            return Ok(id);
        }
        let directory = self.folder.clone().unwrap_or_else(|| ".".into());
        let gate = crate::operations::escape(&self.name);
        let file = directory.join(format!("gate-{gate}.events.json"));
        let mut saved: BTreeMap<String, u64> = files::read(&file).unwrap_or_default();
        let name = event_names::folded(&self.event);
        let mut failure = anyhow::anyhow!("--url names no node");
        for node in nodes {
            match event_names::list(&node.within(PATIENCE * 2), &self.event) {
                Ok(events) => {
                    let id = event_names::find(&events, &self.event)?;
                    saved.insert(name, id);
                    std::fs::create_dir_all(&directory)
                        .with_context(|| format!("cannot create {}", directory.display()))?;
                    files::write(&file, &saved)?;
                    return Ok(id);
                }
                Err(error) => failure = error,
            }
        }
        saved.get(&name).copied().ok_or(failure)
    }

    /// Returns the document number in a line, unless the line may be the next visitor's ticket.
    fn document<'a>(&self, text: &'a str) -> Option<&'a str> {
        let unmarked = (self.by == "code").then_some(text);
        let number = text.strip_prefix(DOCUMENT_MARK).or(unmarked)?.trim();
        let fits = (1..=DOCUMENT_BYTES_MAX).contains(&number.len());
        (fits && !number.contains(units::text::is_forbidden)).then_some(number)
    }

    fn ask(&self, text: &str) -> anyhow::Result<Redeem> {
        let by = |kind: &str| (self.by == kind).then(|| text.to_owned());
        let ask = Redeem {
            gate: self.name.clone(),
            code: by("code"),
            number: by("number"),
            medium: by("medium"),
            name: by("name"),
            document: None,
            exit: self.exit,
            scan_id: Some(u64::from_le_bytes(random()?) >> 11),
        };
        Ok(ask.checked()?)
    }

    fn line(&self, verdict: &Verdict, is_offline: bool) -> String {
        if self.json {
            let mut json = json!(verdict);
            json["is_offline"] = is_offline.into();
            return units::text::safe_json(&json.to_string()).into_owned();
        }
        let (word, colour) = match (verdict.passes, self.exit) {
            (true, false) => ("ENTER", "\x1b[1;42m"),
            (true, true) => ("LEAVE", "\x1b[1;42m"),
            (false, _) => ("STOP ", "\x07\x1b[1;41m"),
        };
        let Verdict {
            reason,
            advice,
            holder,
            ticket_type,
            place,
            ..
        } = verdict;
        let parts: [&str; 6] = [
            reason,
            advice,
            holder,
            ticket_type,
            place,
            if is_offline { "offline" } else { "" },
        ];
        let parts: Vec<&str> = parts.into_iter().filter(|part| !part.is_empty()).collect();
        let text = units::text::safe_line(&parts.join(" | ")).into_owned();
        if std::io::stdout().is_terminal() {
            format!("{colour} {word} \x1b[0m {text}")
        } else {
            format!("{word} {text}")
        }
    }
}

impl Gate {
    fn booth(&self) -> MutexGuard<'_, Booth> {
        self.booth.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the verdict, and whether the gate made it alone.
    fn scan(&self, ask: &Redeem) -> anyhow::Result<(Verdict, bool)> {
        let mut booth = self.booth();
        if let Some(node) = booth.node {
            match self.nodes[node]
                .within(PATIENCE)
                .post(&format!("{}/redeem", self.path), ask)
            {
                Ok(verdict) => return booth.keep(ask, &verdict, false).map(|()| (verdict, false)),
                Err(why) => match refusal_for_key(&why) {
                    Some(refusal) => return Ok((refusal, false)),
                    None => eprintln!("offline, using the offline bundle: {why:#}"),
                },
            }
            booth.node = None;
        }
        let verdict = booth.judge(ask)?;
        booth.keep(ask, &verdict, true).map(|()| (verdict, true))
    }

    /// Tries the nodes in turn, if the gate is offline or its kit is old.
    fn contact(&self) -> anyhow::Result<()> {
        let mut renewed = self.renewed.lock().unwrap_or_else(PoisonError::into_inner);
        if self.booth().node.is_some() && renewed.is_some_and(|at| at.elapsed() < RENEW_EVERY) {
            return Ok(());
        }
        let mut outcome = Ok(());
        for node in 0..self.nodes.len() {
            outcome = self.catch_up(node);
            if outcome.is_ok() {
                *renewed = Some(Instant::now());
                break;
            }
        }
        outcome
    }

    fn catch_up(&self, node: usize) -> anyhow::Result<()> {
        self.upload(node)?;
        let kit = self.nodes[node].get(&format!("{}/kit", self.path))?;
        let folder = self.booth().folder.clone();
        let stored = booth::store(&folder, kit)?;
        self.booth().take_kit(stored);
        Ok(())
    }

    /// Uploads until nothing is left, and then goes online. An empty upload proves that the node serves this gate.
    fn upload(&self, node: usize) -> anyhow::Result<()> {
        loop {
            let upload = Upload {
                scans: self.booth().unsent(),
                clock_ms: Some(files::now_ms()),
            };
            let limit = PATIENCE * 2 + Duration::from_millis(10) * upload.scans.len() as u32;
            let told: Value = self.nodes[node]
                .within(limit)
                .post(&format!("{}/scans", self.path), &upload)?;
            if told["unknown"] != 0 {
                eprintln!(
                    "{} uploaded scans are for tickets that this event does not have",
                    told["unknown"]
                );
            }
            if told["conflicts"].get(0).is_some() {
                let columns = ("conflicts", "ticket reason gate at earlier_gate earlier_at");
                eprintln!(
                    "conflicts:\n{}",
                    crate::reports::report(told, "", &[columns]).table
                );
            }
            let mut booth = self.booth();
            booth.sent += upload.scans.len();
            if booth.unsent().is_empty() {
                if booth.node.replace(node).is_none() {
                    eprintln!("online at {}", self.nodes[node].url());
                }
                return Ok(());
            }
        }
    }
}
