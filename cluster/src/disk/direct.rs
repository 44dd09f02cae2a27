//! Appends to a preallocated file with direct I/O. The log syncs every write and has its own cache, so the page cache
//! would only add the cost of allocating, writing back and freeing pages.

use std::fs;
use std::io;
use std::os::unix::fs::FileExt;

/// The alignment of memory, offsets and lengths. Disks with smaller sectors often only emulate them.
const BLOCK: usize = 4096;

/// Writes whole blocks, and so repeats the start of a partly filled one, as the page cache does.
pub struct Appender {
    file: fs::File,
    /// The offset of the block in which the next append begins.
    block_offset: u64,
    /// The bytes already written to that block.
    partial: Vec<u8>,
    buffer: Vec<u8>,
}

impl Appender {
    /// Returns `None` if the system, the file system or the file's length does not allow direct I/O.
    pub(super) fn open(file: &fs::File, offset: u64) -> Option<Appender> {
        if !file.metadata().ok()?.len().is_multiple_of(BLOCK as u64) {
            return None;
        }
        let file = reopen(file)?;
        let filled = offset % BLOCK as u64;
        let mut buffer = Vec::new();
        let block = aligned(&mut buffer, BLOCK);
        // This also fails if the disk needs a larger alignment.
        file.read_exact_at(block, offset - filled).ok()?;
        let partial = block[..filled as usize].to_vec();
        Some(Appender { file, block_offset: offset - filled, partial, buffer })
    }

    /// Appends `bytes`, and writes at least `zeros` zeros after them, which later appends overwrite. The call blocks,
    /// and the bytes are durable only after the file's next sync.
    pub(crate) fn append(&mut self, bytes: &[u8], zeros: usize) -> io::Result<()> {
        let start = self.partial.len();
        let end = start + bytes.len();
        let blocks = aligned(&mut self.buffer, (end + zeros).next_multiple_of(BLOCK));
        blocks[..start].copy_from_slice(&self.partial);
        blocks[start..end].copy_from_slice(bytes);
        blocks[end..].fill(0);
        self.file.write_all_at(blocks, self.block_offset)?;
        let whole = end - end % BLOCK;
        self.block_offset += whole as u64;
        self.partial.clear();
        self.partial.extend_from_slice(&blocks[whole..end]);
        Ok(())
    }
}

/// Returns `len` bytes of the buffer that begin at a multiple of `BLOCK`.
fn aligned(buffer: &mut Vec<u8>, len: usize) -> &mut [u8] {
    buffer.resize(buffer.len().max(len + BLOCK), 0);
    let address = buffer.as_ptr().addr();
    let start = address.next_multiple_of(BLOCK) - address;
    &mut buffer[start..start + len]
}

/// Opens the file again, whatever its name is now. A duplicated descriptor would share its flags with the readers.
#[cfg(target_os = "linux")]
fn reopen(file: &fs::File) -> Option<fs::File> {
    use rustix::fs::{Mode, OFlags};
    use std::os::fd::AsRawFd;

    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    let flags = OFlags::RDWR | OFlags::DIRECT | OFlags::CLOEXEC;
    rustix::fs::open(path, flags, Mode::empty()).ok().map(fs::File::from)
}

#[cfg(not(target_os = "linux"))]
fn reopen(_: &fs::File) -> Option<fs::File> {
    None
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    /// Returns a file beside the test program, because the temporary directory may not support direct I/O.
    fn temp_file(bytes: &[u8]) -> fs::File {
        let program = std::env::current_exe().unwrap();
        let file = tempfile::tempfile_in(program.parent().unwrap()).unwrap();
        file.write_all_at(bytes, 0).unwrap();
        file
    }

    #[test]
    fn appends_keep_earlier_bytes_and_are_visible_to_cached_reads() {
        let mut expected = vec![0; 5 * BLOCK];
        let mut offset = BLOCK + 512;
        expected[..offset].fill(9);
        let file = temp_file(&expected);
        let mut appender = Appender::open(&file, offset as u64).unwrap();
        for (byte, len, zeros) in [(1, 512, 0), (2, 7168, 0), (3, 512, BLOCK), (4, 7680, 0)] {
            appender.append(&vec![byte; len], zeros).unwrap();
            expected[offset..offset + len].fill(byte);
            offset += len;
            let mut read = vec![0; expected.len()];
            file.read_exact_at(&mut read, 0).unwrap();
            assert_eq!(read, expected);
        }
        assert_eq!(file.metadata().unwrap().len(), offset as u64);
    }

    #[test]
    fn file_that_ends_within_a_block_has_no_appender() {
        assert!(Appender::open(&temp_file(&[0; BLOCK + 512]), 512).is_none());
    }
}
