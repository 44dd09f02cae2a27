//! Identifies an uploaded picture by its content, without decoding its pixels.

use std::io::Cursor;

use imagesize::ImageType;
use onsale_units::Message;

const SIDE_MAX: usize = 8192;

/// The type of a picture, and its size in pixels when it is upright.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Picture {
    pub media_type: &'static str,
    pub width: u32,
    pub height: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PictureError {
    #[error("{}", onsale_units::message!("picture.format"))]
    UnsupportedType,
    #[error("{}", onsale_units::message!("picture.damaged"))]
    Damaged,
    #[error("the picture is more than {0} pixels wide or high. Scale it down")]
    TooManyPixels(usize),
    #[error("a logo must be a PNG or JPEG picture, which all email programs show. Convert it")]
    UnsupportedLogoType,
    #[error("a logo must not exceed 256 KiB, because every email contains it. Scale it down")]
    LogoTooLarge,
}

impl From<PictureError> for Message {
    fn from(error: PictureError) -> Message {
        match error {
            PictureError::UnsupportedType => onsale_units::message!("picture.format"),
            PictureError::Damaged => onsale_units::message!("picture.damaged"),
            other => other.to_string().into(),
        }
    }
}

impl Picture {
    pub fn identify(file: &[u8]) -> Result<Picture, PictureError> {
        // Some programs append their own data after the end marker.
        let has = |marker: &[u8]| file.windows(marker.len()).rev().any(|part| part == marker);
        let (media_type, is_complete) = match imagesize::image_type(file) {
            Ok(ImageType::Png) => ("image/png", has(b"IEND\xae\x42\x60\x82")),
            Ok(ImageType::Jpeg) => ("image/jpeg", has(b"\xff\xd9")),
            Ok(ImageType::Webp) => {
                let length = file.get(4..).and_then(|rest| rest.split_first_chunk::<4>());
                let is_complete =
                    length.is_some_and(|(length, rest)| u32::from_le_bytes(*length) as usize <= rest.len());
                ("image/webp", is_complete)
            }
            _ => return Err(PictureError::UnsupportedType),
        };
        let size = imagesize::blob_size(file).map_err(|_| PictureError::Damaged)?;
        if !is_complete || size.width.min(size.height) == 0 {
            return Err(PictureError::Damaged);
        }
        if size.width.max(size.height) > SIDE_MAX {
            return Err(PictureError::TooManyPixels(SIDE_MAX));
        }
        let (width, height) = Orientation::of(file).size((size.width, size.height));
        Ok(Picture { media_type, width: width as u32, height: height as u32 })
    }
}

/// How a picture's pixels must be turned and mirrored: the EXIF value from 1 to 8.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Orientation(u32);

impl Orientation {
    pub(crate) const UPRIGHT: Orientation = Orientation(1);

    /// Reads it from a JPEG or PNG file. Most browsers ignore that of a WebP file.
    pub fn of(file: &[u8]) -> Orientation {
        let metadata = exif::Reader::new()
            .continue_on_error(true)
            .read_from_container(&mut Cursor::new(file))
            .or_else(|error| error.distill_partial_result(drop));
        let value =
            metadata.ok().and_then(|data| data.get_field(exif::Tag::Orientation, exif::In::PRIMARY)?.value.get_uint(0));
        value
            .filter(|code| (1..=8).contains(code) && !file.starts_with(b"RIFF"))
            .map_or(Orientation::UPRIGHT, Orientation)
    }

    /// Returns EXIF data with nothing else, unless the picture is upright.
    pub(crate) fn exif(self) -> Option<Vec<u8>> {
        // A big-endian TIFF header, and a directory whose only field is one 16-bit orientation.
        let head = b"MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01";
        (self != Orientation::UPRIGHT).then(|| [head.as_slice(), &[0, self.0 as u8, 0, 0], &[0; 4]].concat())
    }

    /// Converts a width and a height between the stored and the upright picture.
    pub fn size(self, (width, height): (usize, usize)) -> (usize, usize) {
        if self.0 >= 5 { (height, width) } else { (width, height) }
    }

    /// Returns the index at which a pixel of the upright picture is stored, given the stored size.
    pub fn source(self, pixel: (usize, usize), (width, height): (usize, usize)) -> usize {
        let (x, y) = self.size(pixel);
        let x = if matches!(self.0, 2 | 3 | 7 | 8) { width - 1 - x } else { x };
        let y = if matches!(self.0, 3 | 4 | 6 | 7) { height - 1 - y } else { y };
        y * width + x
    }
}
