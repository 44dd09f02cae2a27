//! `onsale verify-backup`: checks a backup without changing it.

use anyhow::ensure;
use onsale_backup::playback::block_on;
use onsale_backup::print;
use onsale_backup::restore::partial_work;
use onsale_backup::verify::verify;

use super::backup_source::Source;

/// Check a backup for gaps and bad checksums, and replay it against the cluster's digests.
#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(flatten)]
    pub source: Source,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let (backup, _) = args.source.open(args.source.recovery()?.as_ref())?;
    let report = block_on(verify(&backup))?;
    print(&report)?;
    ensure!(
        report.holes.is_empty(),
        "the backup has gaps or damaged files. Only the periods listed above can be restored"
    );
    // The logs of a running cluster's backup end at different times, so this is no failure.
    for note in block_on(partial_work(&backup))? {
        print(format_args!("after a restore of the latest state: {note}"))?;
    }
    Ok(())
}
