//! `onsale first-key`: prints the operator key that a new cluster has kept out of its log. It works in a container image
//! that has no other program.

use std::io::{self, Write as _};
use std::path::PathBuf;

use anyhow::Context as _;

use crate::joining::FIRST_KEY_FILE;

#[derive(clap::Args, Debug)]
pub struct Args {
    /// The data directory of the node with the lowest ID.
    #[arg(value_name = "DIRECTORY", default_value = "data")]
    data_dir: PathBuf,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let path = args.data_dir.join(FIRST_KEY_FILE);
    let key = onsale_units::file::read_to_string(&path, onsale_units::file::SETTINGS_BYTES_MAX).with_context(|| {
        format!(
            "cannot read {}. Wait until the new cluster is ready, and run this as the user of its first node. If the \
             key is lost, set http.operator_key",
            path.display()
        )
    })?;
    Ok(writeln!(io::stdout(), "{}", key.trim())?)
}
