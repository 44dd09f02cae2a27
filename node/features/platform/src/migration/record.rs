//! The file in which a node keeps the progress and the report of its migration.

use std::io::Write as _;
use std::path::Path;
use std::{fs, io};

use anyhow::Context as _;
use onsale_api::responses::AffectedEvent;
use onsale_backup::in_place::MIGRATION_RECORD;
use onsale_map::level::Level;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Record {
    pub from_level: Level,
    /// The local events whose behaviour changes, by ID. It is `None` until they have been examined.
    pub events: Option<Vec<AffectedEvent>>,
    pub is_finished: bool,
}

impl Record {
    pub fn new(from_level: Level) -> Record {
        Record { from_level, events: None, is_finished: false }
    }

    pub fn read(data_dir: &Path) -> anyhow::Result<Option<Record>> {
        let json = match fs::read(data_dir.join(MIGRATION_RECORD)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            json => json.with_context(|| format!("cannot read {MIGRATION_RECORD}"))?,
        };
        let record = serde_json::from_slice(&json);
        record.with_context(|| format!("{MIGRATION_RECORD} is damaged. Delete it, which loses only its report"))
    }

    /// Replaces the file atomically and durably.
    pub fn write(&self, data_dir: &Path) -> io::Result<()> {
        let temporary = data_dir.join(format!("{MIGRATION_RECORD}.tmp"));
        let mut file = fs::File::create(&temporary)?;
        file.write_all(&serde_json::to_vec(self)?)?;
        file.sync_all()?;
        fs::rename(temporary, data_dir.join(MIGRATION_RECORD))?;
        fs::File::open(data_dir)?.sync_all()
    }
}
