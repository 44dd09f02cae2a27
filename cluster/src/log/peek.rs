//! Reads a group's entries from a log that is not open, without repairing or changing anything.

use bytes::Bytes;
use onsale_map::GroupId;

use super::format::Kind;
use super::mark::Mark;
use super::recover::read_written;
use super::scan::{Scanned, Scanner};
use super::{OpenError, segment};
use crate::disk::Disk;

/// Returns the payloads of a group that the segments contain, including those that were truncated or purged.
pub(crate) async fn payloads(disk: &dyn Disk, group: GroupId) -> Result<Vec<Bytes>, OpenError> {
    let names = disk.list().await?;
    let numbers = Vec::from_iter(names.iter().filter_map(|name| segment::number(name)));
    let (mut payloads, mut last) = (Vec::new(), Mark::default());
    for (at, number) in numbers.into_iter().enumerate() {
        let file = disk.open(&segment::name(number)).await?;
        let len = file.len().await?;
        let bytes = read_written(&*file, len, file.data_end()).await?;
        let mut scan = Scanner::new(number, &bytes, len)?;
        if at == 0 && number > 1 {
            last = scan.before_first()?;
        }
        while let Scanned::Batch { mark, frames } = scan.next(last)? {
            last = mark;
            let own = frames.into_iter().filter(|it| it.header.group == group);
            let entries = own.filter(|it| it.header.kind == Kind::Application);
            // A copy does not keep the whole batch in memory.
            payloads.extend(entries.map(|it| Bytes::copy_from_slice(&it.body)));
        }
    }
    Ok(payloads)
}
