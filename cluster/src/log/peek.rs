//! Reads a group's entries from a log that is not open, without changing it. `migration` uses this at startup.

use bytes::Bytes;
use onsale_map::GroupId;

use super::format::Kind;
use super::mark::Mark;
use super::recover::read_written;
use super::scan::{Frame, Scanned, Scanner};
use super::{OpenError, segment};
use crate::disk::Disk;

/// Returns the payloads of a group that the segments contain, including those that were truncated or purged.
pub(crate) async fn payloads(disk: &dyn Disk, group: GroupId) -> Result<Vec<Bytes>, OpenError> {
    let names = disk.list().await?;
    let numbers = Vec::from_iter(names.iter().filter_map(|name| segment::number(name)));
    let (mut payloads, mut last_batch) = (Vec::new(), Mark::default());
    for (at, number) in numbers.into_iter().enumerate() {
        let file = disk.open(&segment::name(number)).await?;
        let len = file.len().await?;
        let bytes = read_written(&*file, len, file.data_end()).await?;
        let mut scan = Scanner::new(number, &bytes, len)?;
        // If older segments were removed, the checksum chain starts within this one.
        if at == 0 && number > 1 {
            last_batch = scan.before_first()?;
        }
        while let Scanned::Batch { mark, frames } = scan.next(last_batch)? {
            last_batch = mark;
            for Frame { header, body, .. } in frames {
                if header.group == group && header.kind == Kind::Application {
                    // A copy does not keep the whole batch in memory.
                    payloads.push(Bytes::copy_from_slice(&body));
                }
            }
        }
    }
    Ok(payloads)
}
