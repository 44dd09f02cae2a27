//! Delivers each notification as a durable file in a directory. A reader never sees a partial `.json` file.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::{Adapter, DeliveryError, Notification, PayloadKind, Receipt, envelope, text};

pub struct Directory {
    path: PathBuf,
    carries: PayloadKind,
}

impl Directory {
    pub fn open(path: PathBuf, carries: PayloadKind) -> Result<Self, String> {
        create(&path).map_err(|error| format!("to: {}: {error}", path.display()))?;
        Ok(Self { path, carries })
    }

    fn write(&self, id: &str, body: &[u8]) -> io::Result<()> {
        // Another program may send whatever appears in the directory.
        onsale_outbound::copy::check()?;
        let mut file =
            tempfile::Builder::new().permissions(fs::Permissions::from_mode(0o640)).tempfile_in(&self.path)?;
        file.write_all(body)?;
        file.as_file().sync_all()?;
        match file.persist_noclobber(self.path.join(text::safe_id(id) + ".json")) {
            Err(failure) if failure.error.kind() != io::ErrorKind::AlreadyExists => Err(failure.error),
            // An earlier attempt may have ended before this sync.
            _ => File::open(&self.path)?.sync_all(),
        }
    }
}

impl Adapter for Directory {
    fn deliver(&self, message: &Notification) -> Result<Receipt, DeliveryError> {
        self.write(&message.id, &envelope::encode(message, self.carries)?).map_err(DeliveryError::retryable)?;
        Ok(Receipt::default())
    }
}

/// Creates the missing directories of a path and syncs their parents.
fn create(path: &Path) -> io::Result<()> {
    let path = std::path::absolute(path)?;
    let missing = path.ancestors().take_while(|it| !it.exists()).count();
    fs::create_dir_all(&path)?;
    path.ancestors().skip(1).take(missing).try_for_each(|parent| File::open(parent)?.sync_all())
}
