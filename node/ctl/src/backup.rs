//! `onsale ctl backup`: shows, sets and tests the backup's destination, and saves the recovery file.

use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::Subcommand;
use onsale_api::backup::{BackupDestination, TestBackup};

use crate::client::Client;
use crate::reports::report;
use crate::{Output, api};

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// Show the destination, how far the backup is complete, and its last failure.
    Show,
    /// Test a destination, and back up to it from now on.
    Set {
        /// s3://BUCKET/PREFIX, or the absolute path of a directory on the nodes.
        location: String,
        /// The URL of an S3-compatible store [default: Amazon S3]
        #[arg(long, value_name = "URL")]
        endpoint: Option<String>,
        /// The bucket's region [default: us-east-1]
        #[arg(long)]
        region: Option<String>,
        /// Name the bucket in the host instead of in the path.
        #[arg(long)]
        virtual_hosted: bool,
        /// The ID of the bucket's access key.
        #[arg(long, value_name = "ID")]
        access_key_id: Option<String>,
        /// A file with the secret access key [default: the stored one]
        #[arg(long, value_name = "FILE")]
        secret_file: Option<PathBuf>,
        /// How many days back a restore can go [default: unchanged, at first 14]
        #[arg(long, value_name = "DAYS")]
        keep_days: Option<u32>,
    },
    /// Write to the running backup and read it.
    Test,
    /// Switch the backup off. Nothing is deleted from its location.
    Stop,
    /// Save the destination and all keys, for `onsale restore --recovery-file`. Keep the file secret.
    RecoveryFile {
        /// The file to create.
        file: PathBuf,
    },
    /// Let real sales open without a backup and a recovery file. A lost server then loses every order.
    Waive,
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    match verb {
        Verb::Show => {}
        Verb::Set { location, endpoint, region, virtual_hosted, access_key_id, secret_file, keep_days } => {
            let secret = secret_file.map(|it| crate::files::read_text(&it, onsale_units::file::SETTINGS_BYTES_MAX));
            let destination = BackupDestination {
                location,
                endpoint: endpoint.unwrap_or_default(),
                region: region.unwrap_or_default(),
                virtual_hosted,
                access_key_id: access_key_id.unwrap_or_default(),
                secret_access_key: secret.transpose()?.unwrap_or_default(),
                keep_days,
            };
            client.execute(&api::SetBackup { body: destination })?;
        }
        Verb::Test => client.execute(&api::ProbeBackup { body: TestBackup { destination: None } })?,
        Verb::Stop => client.execute(&api::StopBackup {})?,
        Verb::Waive => client.execute(&api::WaiveBackup {})?,
        Verb::RecoveryFile { file } => save_recovery_file(client, &file)?,
    }
    let mut status = client.json(&api::GetBackup {})?;
    status["location"] = status["destination"]["location"].clone();
    let fields = "state location is_from_file is_on_data_disk complete_until last_drill_at last_failure_at \
        last_failure needs_recovery_file is_unencrypted blocks_sales";
    Ok(report(status, fields, &[]))
}

/// Creates the file before sending the request, because the request ends the reminders to save one.
fn save_recovery_file(client: &Client, path: &Path) -> anyhow::Result<()> {
    let file = std::fs::File::options().write(true).create_new(true).mode(0o600).open(path);
    let mut file = file.with_context(|| format!("cannot create {}", path.display()))?;
    let content = client.json(&api::CreateRecoveryFile {});
    if content.is_err() {
        std::fs::remove_file(path)?;
    }
    writeln!(file, "{:#}", content?)?;
    Ok(file.sync_all()?)
}
