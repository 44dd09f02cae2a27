//! Reads user-specified files with a size limit, so that a wrong path cannot exhaust memory.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The limit for configuration files, keys and certificates.
pub const SETTINGS_BYTES_MAX: usize = 4 << 20;

/// Reads a whole file. A regular file over the limit is refused unread, and a pipe as soon as it passes the limit.
pub fn read(path: impl AsRef<Path>, bytes_max: usize) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    if file.metadata()?.len() > bytes_max as u64 {
        return Err(too_large(bytes_max));
    }
    read_from(file, bytes_max)
}

/// Reads a stream to its end, unless it is longer than the limit.
pub fn read_from(source: impl Read, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut source = source.take(bytes_max as u64);
    source.read_to_end(&mut bytes)?;
    // Probe for an extra byte separately, because appending it could double the buffer.
    source.set_limit(1);
    if io::copy(&mut source, &mut io::sink())? > 0 {
        return Err(too_large(bytes_max));
    }
    Ok(bytes)
}

/// Reads a UTF-8 file, without its byte order mark.
pub fn read_to_string(path: impl AsRef<Path>, bytes_max: usize) -> io::Result<String> {
    match str::from_utf8(&read(path, bytes_max)?) {
        Ok(text) => Ok(text.trim_start_matches('\u{feff}').to_owned()),
        Err(_) => Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "the file is not UTF-8 text: save it as UTF-8",
        )),
    }
}

fn too_large(bytes_max: usize) -> io::Error {
    let limit = match bytes_max.trailing_zeros() {
        20.. => format!("{} MiB", bytes_max >> 20),
        10.. => format!("{} KiB", bytes_max >> 10),
        _ => format!("{bytes_max} bytes"),
    };
    let message =
        format!("the file is larger than the limit of {limit}. Check that it is the right file");
    io::Error::new(io::ErrorKind::FileTooLarge, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_holds_for_files_and_endless_streams() {
        assert_eq!(read_from(&b"four"[..], 4).unwrap(), b"four");
        for result in [
            read_from(&b"four"[..], 3),
            read("/dev/zero", 9),
            read("Cargo.toml", 9),
        ] {
            assert_eq!(result.unwrap_err().kind(), io::ErrorKind::FileTooLarge);
        }
    }
}
