//! Decodes a logo, turns it upright, and reduces it to the resolution at which it is printed.

use pdf_writer::{Filter, Pdf, Ref};
use zune_jpeg::JpegDecoder;
use zune_png::PngDecoder;
use zune_png::zune_core::bytestream::ZCursor;
use zune_png::zune_core::options::DecoderOptions;

use crate::draw::{PNG_SIGNATURE, RGB_8_BIT, png_file, zlib};
use crate::picture::{Orientation, Picture, PictureError};

const FILE_BYTES_MAX: usize = 256 << 10;
const SIDE_MAX: usize = 4096;
/// The largest width and height that are embedded, in pixels.
const PRINTED_MAX: (usize, usize) = (900, 300);
/// The same for a copy in an email, which is twice the size at which it is shown.
const EMAILED_MAX: (usize, usize) = (440, 128);

/// A logo on a white background, ready to be embedded.
pub struct Logo {
    pub(super) width: usize,
    pub(super) height: usize,
    compressed_rgb: Vec<u8>,
    /// A file with its width and height, unless the original is upright.
    pub(super) upright_png: Option<(Vec<u8>, u32, u32)>,
}

struct Pixels {
    width: usize,
    height: usize,
    rgb: Vec<u8>,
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
        let options =
            DecoderOptions::default().set_max_width(SIDE_MAX).set_max_height(SIDE_MAX).png_set_strip_to_8bit(true);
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
        let (pixels, size) = pixels.zip(size).ok_or(PictureError::Damaged)?;
        let orientation = Orientation::of(file);
        let upright =
            |limit| Pixels::reduce(&pixels, size, orientation.size(limit)).map(|small| small.turn(orientation));
        let printed = upright(PRINTED_MAX).ok_or(PictureError::Damaged)?;
        let emailed = (orientation != Orientation::UPRIGHT).then_some(EMAILED_MAX).and_then(upright);
        Ok(Logo {
            width: printed.width,
            height: printed.height,
            compressed_rgb: zlib(&printed.rgb),
            upright_png: emailed.map(Pixels::into_png),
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

impl Pixels {
    /// Scales the picture down by averaging squares of pixels, and blends it onto white.
    fn reduce(pixels: &[u8], (width, height): (usize, usize), limit: (usize, usize)) -> Option<Pixels> {
        let channels = pixels.len().checked_div(width * height).filter(|count| *count > 0)?;
        let step = width.div_ceil(limit.0).max(height.div_ceil(limit.1));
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
        Some(Pixels { width: width.div_ceil(step), height: height.div_ceil(step), rgb })
    }

    fn turn(&self, orientation: Orientation) -> Pixels {
        let stored = (self.width, self.height);
        let (width, height) = orientation.size(stored);
        let mut rgb = Vec::with_capacity(self.rgb.len());
        for at in 0..width * height {
            let source = orientation.source((at % width, at / width), stored);
            rgb.extend_from_slice(&self.rgb[3 * source..][..3]);
        }
        Pixels { width, height, rgb }
    }

    fn into_png(self) -> (Vec<u8>, u32, u32) {
        let (width, height) = (self.width as u32, self.height as u32);
        // Each row starts with its filter type, 0 for none.
        let rows = Vec::from_iter(self.rgb.chunks(3 * self.width).flat_map(|row| [&[0], row].concat()));
        (png_file(width, height, RGB_8_BIT, zlib(&rows)), width, height)
    }
}

/// Keeps only the chunks of a PNG that define its pixels. The decoder would inflate texts and profiles of any size.
fn without_metadata(file: &[u8]) -> Option<Vec<u8>> {
    const KEPT: [&[u8]; 5] = [b"IHDR", b"PLTE", b"tRNS", b"IDAT", b"IEND"];
    crate::picture_metadata::png(file, &KEPT, None).filter(|_| file.starts_with(PNG_SIGNATURE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transparent_pixels_become_white_and_large_logos_shrink() {
        let logo = Pixels::reduce(&[0, 0, 0, 0, 200, 0, 0, 255], (2, 1), PRINTED_MAX).unwrap();
        assert_eq!(logo.rgb, [255, 255, 255, 200, 0, 0]);
        let logo = Pixels::reduce(&[0, 200].repeat(301), (2, 301), PRINTED_MAX).unwrap();
        assert_eq!((logo.width, logo.height), (1, 151));
        assert_eq!(logo.rgb, [100; 3 * 151]);
    }

    #[test]
    fn logo_is_upright_in_every_exif_orientation() {
        // Each letter is a grey pixel. The upright picture has the rows `abc` and `def`, and 9 is not an orientation.
        let stored =
            ["abc def", "cba fed", "fed cba", "def abc", "ad be cf", "cf be ad", "fc eb da", "da eb fc", "abc def"];
        let expected = zlib(b"aaabbbcccdddeeefff");
        for (orientation, rows) in (1_u8..).zip(stored) {
            let height = rows.split(' ').count() as u32;
            let png = png_file(6 / height, height, [8, 0], zlib(format!(" {rows}").replace(' ', "\0").as_bytes()));
            let chunk = b"\0\0\0\x1aeXIfMM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0";
            let file = [&png[..33], chunk, &[orientation], &[0; 10], &png[33..]].concat();
            assert_eq!(Picture::identify(&file).unwrap().width, 3);
            let logo = Logo::decode(&file).unwrap();
            assert_eq!((logo.width, &logo.compressed_rgb), (3, &expected), "{orientation}");
            assert_eq!(logo.upright_png.is_some(), (2..=8).contains(&orientation));
            if let Some((png, width, height)) = logo.upright_png {
                assert_eq!((width, height), (3, 2));
                assert_eq!(Logo::decode(&png).unwrap().compressed_rgb, expected);
            }
        }
    }
}
