//! Removes what a picture says about its place, time, camera and author, without decoding its pixels.
//!
//! Only the parts that affect its appearance are copied. Of the EXIF data, that is the orientation.

use crate::draw::push_png_chunk;
use crate::picture::{Orientation, PictureError};

/// Returns a PNG, JPEG or WebP file without its metadata, and without anything after its end.
pub fn without_metadata(file: &[u8]) -> Result<Vec<u8>, PictureError> {
    let exif = Orientation::of(file).exif();
    let clean = match file {
        [0x89, b'P', b'N', b'G', ..] => png(file, &PNG_CHUNKS, exif.as_deref()),
        [0xff, 0xd8, ..] => jpeg(file, exif.as_deref()),
        [b'R', b'I', b'F', b'F', ..] => webp(file),
        _ => return Err(PictureError::UnsupportedType),
    };
    clean.ok_or(PictureError::Damaged)
}

const PNG_CHUNKS: [&[u8]; 17] = [
    b"IHDR", b"PLTE", b"IDAT", b"IEND", b"tRNS", b"gAMA", b"cHRM", b"sRGB", b"iCCP", b"cICP", b"sBIT", b"bKGD",
    b"pHYs", b"acTL", b"fcTL", b"fdAT", b"CgBI",
];

/// Copies the chunks of the `kept` types, and adds `exif` after the header.
pub(crate) fn png(file: &[u8], kept: &[&[u8]], exif: Option<&[u8]>) -> Option<Vec<u8>> {
    let (signature, mut rest) = file.split_at_checked(8)?;
    let mut clean = signature.to_vec();
    loop {
        // A chunk has its length, its type, its content and a checksum.
        let length = u32::from_be_bytes(*rest.first_chunk()?) as usize;
        let chunk = rest.split_off(..length.checked_add(12)?)?;
        let kind = &chunk[4..8];
        if kept.contains(&kind) {
            clean.extend_from_slice(chunk);
        }
        if kind == b"IEND" {
            return Some(clean);
        }
        if let Some(exif) = exif.filter(|_| kind == b"IHDR") {
            push_png_chunk(&mut clean, b"eXIf", exif);
        }
    }
}

fn jpeg(file: &[u8], mut exif: Option<&[u8]>) -> Option<Vec<u8>> {
    const END_OF_IMAGE: u8 = 0xd9;
    const APP1_EXIF: u8 = 0xe1;
    let (start, mut rest) = file.split_at_checked(2)?;
    let mut clean = start.to_vec();
    loop {
        // A scan's data runs up to the next marker. Within it, 0xff precedes only 0, a restart marker or more padding.
        let is_marker = |pair: &[u8]| pair[0] == 0xff && !matches!(pair[1], 0 | 1 | 0xd0..=0xd7 | 0xff);
        let data = rest.windows(2).position(is_marker)?;
        clean.extend_from_slice(rest.split_off(..data)?);
        let marker = rest[1];
        if marker == END_OF_IMAGE {
            clean.extend([0xff, marker]);
            return Some(clean);
        }
        let length = usize::from(u16::from_be_bytes(*rest[2..].first_chunk()?));
        let segment = rest.split_off(..length + 2)?;
        let content = segment.get(4..)?;
        if marker == APP1_EXIF
            && let Some(exif) = exif.take()
        {
            clean.extend([0xff, marker, 0, exif.len() as u8 + 8]);
            clean.extend_from_slice(b"Exif\0\0");
            clean.extend_from_slice(exif);
        }
        let is_kept = match marker {
            0xe0 => content.starts_with(b"JFIF\0"),
            0xe2 => content.starts_with(b"ICC_PROFILE\0"),
            0xee => content.starts_with(b"Adobe"),
            // The other applications' segments, and comments.
            0xe1 | 0xe3..=0xed | 0xef | 0xfe => false,
            _ => true,
        };
        if is_kept {
            clean.extend_from_slice(segment);
        }
    }
}

fn webp(file: &[u8]) -> Option<Vec<u8>> {
    const KEPT: [&[u8]; 7] = [b"VP8 ", b"VP8L", b"VP8X", b"ALPH", b"ICCP", b"ANIM", b"ANMF"];
    const HAS_EXIF_OR_XMP: u8 = 0b1100;
    // The file, like each chunk, starts with a type and the length of the rest.
    let length_of = |part: &[u8]| Some(u32::from_le_bytes(*part.get(4..)?.first_chunk()?) as usize);
    let (header, mut rest) = file.get(..length_of(file)?.checked_add(8)?)?.split_at_checked(12)?;
    let mut clean = header.to_vec();
    while !rest.is_empty() {
        let padded = length_of(rest)?.checked_next_multiple_of(2)?.checked_add(8)?.min(rest.len());
        let (chunk, at) = (rest.split_off(..padded)?, clean.len());
        if KEPT.contains(&&chunk[..4]) {
            clean.extend_from_slice(chunk);
        }
        if chunk.starts_with(b"VP8X") {
            *clean.get_mut(at + 8)? &= !HAS_EXIF_OR_XMP;
        }
    }
    let length = clean.len() as u32 - 8;
    clean[4..8].copy_from_slice(&length.to_le_bytes());
    Some(clean)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// EXIF data that turns the picture, followed by a secret.
    fn private_exif() -> Vec<u8> {
        [b"MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0".as_slice(), b"secret"].concat()
    }

    fn assert_is_turned_and_clean(file: &[u8]) -> Vec<u8> {
        let clean = without_metadata(file).unwrap();
        assert!(!clean.windows(6).any(|it| it == b"secret"));
        assert_eq!(Orientation::of(&clean).size((1, 2)), (2, 1));
        assert_eq!(without_metadata(&clean).unwrap(), clean);
        clean
    }

    #[test]
    fn png_keeps_its_pixels_and_orientation() {
        let plain = crate::png("logo").unwrap();
        assert_eq!(without_metadata(&plain).unwrap(), plain);
        let chunk = |kind: &[u8], it: &[u8]| [(it.len() as u32).to_be_bytes().as_slice(), kind, it, &[0; 4]].concat();
        let (head, tail) = plain.split_at(33);
        let file = [head, &chunk(b"eXIf", &private_exif()), &chunk(b"tEXt", b"secret"), tail, b"secret"].concat();
        assert!(assert_is_turned_and_clean(&file).ends_with(tail));
        assert_eq!(without_metadata(&plain[..40]), Err(PictureError::Damaged));
    }

    #[test]
    fn jpeg_keeps_its_scans_and_orientation() {
        let segment = |marker: u8, it: &[u8]| [[0xff, marker, 0, it.len() as u8 + 2].as_slice(), it].concat();
        let scan = [segment(0xda, b"scan").as_slice(), b"\x01\xff\0\xff\xd3\x02\xff\xd9"].concat();
        let exif = segment(0xe1, &[b"Exif\0\0".as_slice(), &private_exif()].concat());
        let file = [b"\xff\xd8".as_slice(), &exif, &segment(0xfe, b"secret"), &scan, b"secret"].concat();
        assert!(assert_is_turned_and_clean(&file).ends_with(&scan));
    }

    #[test]
    fn webp_loses_its_chunks_and_their_flags() {
        let file = b"RIFF\x26\0\0\0WEBPVP8X\x02\0\0\0\x1c\0VP8L\x01\0\0\0x\0EXIF\x06\0\0\0secret";
        let clean = b"RIFF\x18\0\0\0WEBPVP8X\x02\0\0\0\x10\0VP8L\x01\0\0\0x\0";
        assert_eq!(without_metadata(file).unwrap(), clean);
    }
}
