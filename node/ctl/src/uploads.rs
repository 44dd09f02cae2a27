//! `onsale ctl uploads`: logos and pictures that the cluster stores.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use clap::Subcommand;
use onsale_api::profile::OrganiserQuery;
use onsale_api::uploads::{UploadList, UploadQuery, UploadSettings, UploadedPicture};
use onsale_tickets::picture::Picture;

use crate::client::Client;
use crate::{Output, api, files, tables};

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// Upload a picture and print its ID.
    Add {
        /// A PNG, JPEG or WebP file of at most 1 MiB.
        file: PathBuf,
        /// The organiser that owns it. Defaults to the key's organiser, or to none.
        #[arg(long)]
        organiser: Option<String>,
    },
    /// List uploads, and how much of the quota they use.
    List {
        /// Show only this organiser's uploads.
        #[arg(long)]
        organiser: Option<String>,
    },
    /// Save an upload to a file.
    Download {
        /// Upload ID, from `uploads list`.
        #[arg(value_parser = upload_id)]
        id: String,
        /// The file to write.
        file: PathBuf,
    },
    /// Delete an upload.
    Remove {
        /// Upload ID, from `uploads list`.
        #[arg(value_parser = upload_id)]
        id: String,
    },
    /// Show or change the quotas, and how long unused uploads are kept.
    Settings {
        /// The quota of each organiser.
        #[arg(long, value_name = "MIB")]
        organiser_mib: Option<u32>,
        /// The quota of all organisers together. Every node needs this much disk space.
        #[arg(long, value_name = "MIB")]
        cluster_mib: Option<u32>,
        /// How long a picture is kept once nothing shows it.
        #[arg(long, value_name = "HOURS")]
        keep_unused_hours: Option<u32>,
        /// Whether pictures that no listing or profile has ever shown are freed too.
        #[arg(long, value_name = "BOOL")]
        free_never_shown: Option<bool>,
    },
}

pub fn upload_id(text: &str) -> Result<String, &'static str> {
    let is_id = text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_id.then(|| text.to_owned()).ok_or("an upload ID has 32 hexadecimal digits. See `onsale ctl uploads list`")
}

pub fn run(client: &Client, verb: Verb) -> Result<Output> {
    match verb {
        Verb::Add { file, organiser } => {
            let uploaded = add(client, &file, read(&file)?, organiser)?;
            Output::new(&uploaded, uploaded.upload_id.clone())
        }
        Verb::List { organiser } => {
            Output::rendered(&client.send(&api::ListUploads { query: OrganiserQuery { organiser } })?, table)
        }
        Verb::Download { id, file } => {
            let content = client.bytes(&api::DownloadUpload { upload_id: id })?;
            std::fs::write(&file, content).with_context(|| format!("cannot write {}", file.display()))?;
            Ok(Output::done(&format!("saved {}", file.display())))
        }
        Verb::Remove { id } => {
            client.execute(&api::DeleteUpload { upload_id: id })?;
            Ok(Output::done("upload deleted"))
        }
        Verb::Settings { organiser_mib, cluster_mib, keep_unused_hours, free_never_shown } => {
            let change = UploadSettings { organiser_mib, cluster_mib, keep_unused_hours, free_never_shown };
            settings(client, change)
        }
    }
}

fn settings(client: &Client, change: UploadSettings) -> Result<Output> {
    let settings = if change == UploadSettings::default() {
        client.send(&api::GetUploadSettings {})?
    } else {
        client.send(&api::ChangeUploadSettings { body: change })?
    };
    let freed = if settings.free_never_shown == Some(true) {
        "all unused pictures"
    } else {
        "pictures that are no longer shown"
    };
    let text = format!(
        "quota: {} MiB for each organiser, {} MiB for the cluster\nfreed after {} h: {freed}",
        settings.organiser_mib.unwrap_or_default(),
        settings.cluster_mib.unwrap_or_default(),
        settings.keep_unused_hours.unwrap_or_default(),
    );
    Output::new(&settings, text)
}

pub fn read(file: &Path) -> Result<Vec<u8>> {
    let content = files::read_bytes(file, onsale_map::Uploads::FILE_BYTES_MAX)?;
    Picture::identify(&content).with_context(|| file.display().to_string())?;
    Ok(content)
}

pub fn add(client: &Client, file: &Path, content: Vec<u8>, organiser: Option<String>) -> Result<UploadedPicture> {
    let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
    client.send(&api::AddUpload { query: UploadQuery { organiser, name }, file: content.into() })
}

fn table(list: &UploadList) -> String {
    if list.uploads.is_empty() {
        return "no uploads".into();
    }
    let mut table = tables::new_table(&["upload", "organiser", "name", "type", "pixels", "KiB"]);
    for upload in &list.uploads {
        table.add_row([
            upload.upload_id.clone(),
            upload.organiser.clone(),
            upload.name.clone(),
            upload.media_type.clone(),
            format!("{} x {}", upload.width, upload.height),
            upload.bytes.div_ceil(1024).to_string(),
        ]);
    }
    let (used, quota) = (list.used_bytes as f64 / 1_048_576.0, list.quota_bytes >> 20);
    format!("{}\n{used:.2} of {quota} MiB used", table.trim_fmt())
}
