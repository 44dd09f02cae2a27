//! Decodes a logo, and reduces it to the resolution at which it is printed.

use pdf_writer::{Filter, Pdf, Ref};
use zune_jpeg::JpegDecoder;
use zune_png::PngDecoder;
use zune_png::zune_core::bytestream::ZCursor;
use zune_png::zune_core::options::DecoderOptions;

use crate::draw::{PNG_SIGNATURE, zlib};
use crate::picture::{Picture, PictureError};

const FILE_BYTES_MAX: usize = 256 << 10;
const SIDE_MAX: usize = 4096;
/// The largest width and height that are embedded, in pixels.
const PRINTED_MAX: (usize, usize) = (900, 300);

/// A logo on a white background, ready to be embedded.
pub struct Logo {
    pub(super) width: usize,
    pub(super) height: usize,
    compressed_rgb: Vec<u8>,
}

impl Logo {
    /// Decodes a picture, or says why it cannot be a logo.
    pub fn decode(file: &[u8]) -> Result<Logo, PictureError> {
        if file.len() > FILE_BYTES_MAX {
            return Err(PictureError::LogoTooLarge);
        }
        let picture = Picture::identify(file)?;
        if picture.width.max(picture.height) as usize > SIDE_MAX {
            return Err(PictureError::TooManyPixels(SIDE_MAX));
        }
        let options = DecoderOptions::default()
            .set_max_width(SIDE_MAX)
            .set_max_height(SIDE_MAX)
            .png_set_strip_to_8bit(true);
        let (pixels, size) = match picture.media_type {
            "image/png" => {
                let file = without_metadata(file).ok_or(PictureError::Damaged)?;
                let mut decoder = PngDecoder::new_with_options(ZCursor::new(file), options);
                (decoder.decode_raw().ok(), decoder.dimensions())
            }
            "image/jpeg" => {
                let mut decoder = JpegDecoder::new_with_options(ZCursor::new(file), options);
                (decoder.decode().ok(), decoder.dimensions())
            }
            _ => return Err(PictureError::UnsupportedLogoType),
        };
        let logo = pixels
            .zip(size)
            .and_then(|(pixels, size)| Logo::reduce(&pixels, size));
        logo.ok_or(PictureError::Damaged)
    }

    /// Scales the picture down by averaging squares of pixels, and blends it onto white.
    fn reduce(pixels: &[u8], (width, height): (usize, usize)) -> Option<Logo> {
        let channels = pixels
            .len()
            .checked_div(width * height)
            .filter(|count| *count > 0)?;
        let step = width
            .div_ceil(PRINTED_MAX.0)
            .max(height.div_ceil(PRINTED_MAX.1));
        let mut rgb = Vec::new();
        for band in pixels.chunks(step * width * channels) {
            // For each output pixel: the summed ink (distance from white) of each channel, and the number of source
            // pixels.
            let mut squares = vec![([0_u32; 3], 0_u32); width.div_ceil(step)];
            for (index, pixel) in band.chunks(channels).enumerate() {
                let (colour, alpha) = match *pixel {
                    [grey] => ([grey; 3], 255),
                    [grey, alpha] => ([grey; 3], alpha),
                    [red, green, blue] => ([red, green, blue], 255),
                    [red, green, blue, alpha] => ([red, green, blue], alpha),
                    _ => return None,
                };
                let (ink, count) = &mut squares[index % width / step];
                for (ink, value) in ink.iter_mut().zip(colour) {
                    *ink += u32::from(255 - value) * u32::from(alpha);
                }
                *count += 1;
            }
            for (ink, count) in squares {
                rgb.extend(ink.map(|ink| 255 - (ink / (255 * count.max(1))) as u8));
            }
        }
        Some(Logo {
            width: width.div_ceil(step),
            height: height.div_ceil(step),
            compressed_rgb: zlib(&rgb),
        })
    }

    pub(super) fn embed(&self, pdf: &mut Pdf, next: &mut Ref) -> Ref {
        let id = next.bump();
        let mut image = pdf.image_xobject(id, &self.compressed_rgb);
        image.filter(Filter::FlateDecode);
        image.width(self.width as i32).height(self.height as i32);
        image.bits_per_component(8).color_space().device_rgb();
        id
    }
}

/// Keeps only the chunks of a PNG that define its pixels. The decoder would inflate texts and colour profiles of any size.
fn without_metadata(file: &[u8]) -> Option<Vec<u8>> {
    let mut rest = file.strip_prefix(PNG_SIGNATURE)?;
    let mut output = PNG_SIGNATURE.to_vec();
    loop {
        let length = u32::from_be_bytes(*rest.first_chunk::<4>()?) as usize;
        // Besides its data, a chunk has a length, a type and a CRC of four bytes each.
        let (chunk, after) = rest.split_at_checked(length.checked_add(12)?)?;
        match &chunk[4..8] {
            b"IEND" => return Some([output.as_slice(), chunk].concat()),
            b"IHDR" | b"PLTE" | b"tRNS" | b"IDAT" => output.extend(chunk),
            _ => {}
        }
        rest = after;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transparent_pixels_become_white_and_large_logos_shrink() {
        let logo = Logo::reduce(&[0, 0, 0, 0, 200, 0, 0, 255], (2, 1)).unwrap();
        assert_eq!(logo.compressed_rgb, zlib(&[255, 255, 255, 200, 0, 0]));
        let logo = Logo::reduce(&[0, 200].repeat(301), (2, 301)).unwrap();
        assert_eq!((logo.width, logo.height), (1, 151));
        assert_eq!(logo.compressed_rgb, zlib(&[100; 3 * 151]));
    }
}
