//! Identifies an uploaded picture by its content, without decoding its pixels.

use imagesize::ImageType;

const SIDE_MAX: usize = 8192;

/// The type of a picture, and its size in pixels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Picture {
    pub media_type: &'static str,
    pub width: u32,
    pub height: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PictureError {
    #[error("{}", units::message!("picture.format"))]
    UnsupportedType,
    #[error("{}", units::message!("picture.damaged"))]
    Damaged,
    #[error("the picture is more than {0} pixels wide or high. Scale it down")]
    TooManyPixels(usize),
    #[error("a logo must be a PNG or JPEG picture, which all email programs show. Convert it")]
    UnsupportedLogoType,
    #[error("a logo must not exceed 256 KiB, because every email contains it. Scale it down")]
    LogoTooLarge,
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
                let is_complete = length.is_some_and(|(length, rest)| {
                    u32::from_le_bytes(*length) as usize <= rest.len()
                });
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
        Ok(Picture {
            media_type,
            width: size.width as u32,
            height: size.height as u32,
        })
    }
}
