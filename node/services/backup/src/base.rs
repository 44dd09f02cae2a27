//! Writes and reads a snapshot (a *base*) one part at a time.
//!
//! Each part of the file is an ordinary object, so encryption binds it to its name and position. The first part has the
//! snapshot's own name and is written last, which makes the upload atomic. Its header has the length and the checksum
//! of the whole file.

use std::io;

use anyhow::Context as _;
use bytes::Bytes;
use futures::{FutureExt as _, TryStreamExt as _, future, stream};
use onsale_cluster::machine::{ByteStream, read_to_end};
use onsale_cluster::restore::stream_snapshot;
use onsale_map::GroupId;

use crate::Store;
use crate::layout::{BaseSnapshot, Damage, Object};

pub(crate) const PART_BYTES: usize = 16 << 20;

const NOT_READY: &str = "internal error: reading a snapshot did not finish immediately";

/// Uploads a file with `put`, and returns its length.
pub fn write(
    store: &Store,
    group: GroupId,
    base: BaseSnapshot,
    mut parts: impl Iterator<Item = io::Result<Bytes>>,
    put: impl Fn(&str, Bytes) -> anyhow::Result<()>,
) -> anyhow::Result<u64> {
    let first = parts.next().context("the snapshot file is empty")??;
    let (mut length, mut written) = (first.len() as u64, Vec::new());
    let result = parts.try_for_each(|part| {
        let (name, part) = (base.part_name(group, written.len() + 1), part?);
        length += part.len() as u64;
        put(&name, part)?;
        written.push(name);
        anyhow::Ok(())
    });
    // If they cannot be deleted now, retention deletes them later.
    result.inspect_err(|_| drop(store.delete_all(&written)))?;
    // This may succeed despite an error, so the other parts must stay.
    put(&base.part_name(group, 0), first)?;
    Ok(length)
}

/// Returns the state in a snapshot. The stream blocks, and is never pending.
pub fn stream(store: &Store, group: GroupId, base: BaseSnapshot) -> io::Result<ByteStream> {
    let store = store.clone();
    let parts = (0..usize::MAX).map(move |number| {
        let part = store.read(&base.part_name(group, number));
        part.map_err(|error| match error.downcast::<Damage>() {
            Ok(Damage { reason, .. }) if number == 0 => io::Error::new(io::ErrorKind::InvalidData, reason),
            Ok(Damage { reason, .. }) => {
                let reason = format!("the file is truncated before part {number}: {reason}");
                io::Error::new(io::ErrorKind::InvalidData, reason)
            }
            Err(error) => io::Error::other(format!("{error:#}")),
        })
    });
    stream_snapshot(group, base.index, Box::pin(stream::iter(parts)))
}

/// Returns the state in one buffer.
pub fn read(store: &Store, group: GroupId, base: BaseSnapshot) -> anyhow::Result<Bytes> {
    let state = read_to_end(stream(store, group, base)?).now_or_never().context(NOT_READY)?.map(Bytes::from);
    state.map_err(|error| classify(group, base, error))
}

/// Reads the state without keeping it.
pub fn verify(store: &Store, group: GroupId, base: BaseSnapshot) -> anyhow::Result<()> {
    let drained = stream(store, group, base)?.try_for_each(|_| future::ok(()));
    drained.now_or_never().context(NOT_READY)?.map_err(|error| classify(group, base, error))
}

fn classify(group: GroupId, base: BaseSnapshot, error: io::Error) -> anyhow::Error {
    if error.kind() == io::ErrorKind::InvalidData {
        Damage::new(&Object::Base(base).name(group), error).into()
    } else {
        error.into()
    }
}
