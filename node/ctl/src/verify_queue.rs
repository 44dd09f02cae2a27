//! `onsale verify-queue`: recomputes a waiting room's shuffle from its published evidence.

use std::path::PathBuf;

use clap::Args as ClapArgs;
use onsale_auth::trust::Trust;
use onsale_core::ids::SaleId;

use crate::client::Client;
use crate::{EventNames, waiting_room};

/// Verify a waiting room's shuffle from its published evidence. Fails if the evidence was altered.
#[derive(ClapArgs, Debug)]
pub struct Args {
    /// Evidence file written by `onsale ctl queue evidence`.
    #[arg(required_unless_present = "event", conflicts_with = "event")]
    pub file: Option<PathBuf>,
    /// Fetch the evidence for this event (ID or unique name) from a running cluster.
    #[arg(long)]
    pub event: Option<SaleId>,
    /// URL of any node's HTTP API.
    #[arg(long, env = "ONSALE_URL", default_value = "http://127.0.0.1:7200")]
    pub url: String,
    /// API key.
    #[arg(long, env = "ONSALE_KEY", hide_env_values = true, default_value = "", hide_default_value = true)]
    pub key: String,
    /// CA certificate (PEM) used to verify the node. Defaults to the system trust store.
    #[arg(long, env = "ONSALE_CA_CERT", value_name = "FILE")]
    pub ca_cert: Option<PathBuf>,
    /// ID of the key that must have signed the evidence.
    #[arg(long, value_name = "KEY_ID")]
    pub signed_by: Option<String>,
    /// Print JSON instead of text.
    #[arg(long)]
    pub json: bool,
}

impl Args {
    /// Looks up the events that the command line names.
    pub fn look_up(&self, names: &EventNames) -> anyhow::Result<()> {
        names.look_up(|| self.client())
    }

    fn client(&self) -> anyhow::Result<Client> {
        let trust = Trust { ca_cert: self.ca_cert.as_deref(), ..Trust::default() };
        Client::new(&self.url, &self.key, trust, None)
    }
}

const EVIDENCE_BYTES_MAX: usize = 1 << 30;

pub fn run(args: Args) -> anyhow::Result<()> {
    let bytes = match (&args.file, args.event) {
        (Some(file), _) => crate::files::read_bytes(file, EVIDENCE_BYTES_MAX)?,
        (None, Some(event)) => waiting_room::evidence(&args.client()?, event)?,
        (None, None) => anyhow::bail!("specify an evidence file or --event"),
    };
    let verdict = onsale_audit::waiting_room::verify(&bytes, args.signed_by.as_deref())?;
    let text = if args.json {
        serde_json::to_string_pretty(&verdict)?
    } else {
        format!(
            "verified: event {}, {} visitors, {} of them in the lobby, {} admitted in \
             order; {} removed, each with a reason; shuffled {}; signed by key {}",
            verdict.event_id,
            verdict.visitors,
            verdict.lobby,
            verdict.released,
            verdict.removed,
            if verdict.has_beacon { "with a public beacon" } else { "with the seed only" },
            verdict.key_id,
        )
    };
    crate::terminal::print(&text, args.json)
}
