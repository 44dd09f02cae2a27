//! Embeds a QR code as an image mask, which is smaller and faster to write than a path of rectangles.

use pdf_writer::{Filter, Pdf, Ref};

use crate::draw::{QUIET_ZONE, modules, zlib};

pub struct Stencil {
    /// The width and height in modules, with the quiet zone.
    side: usize,
    compressed: Vec<u8>,
}

impl Stencil {
    /// Returns `None` if the code is empty or too long.
    pub fn of_code(code: &str) -> Option<Stencil> {
        let (width, modules) = modules(code).filter(|_| !code.is_empty())?;
        let side = width + 2 * QUIET_ZONE;
        // A module is four pixels wide, which is half a byte. Its edges then stay sharp in viewers that smooth pictures.
        let row_bytes = side.div_ceil(2);
        let mut pixels = vec![0xff_u8; 4 * side * row_bytes];
        let bands = pixels.chunks_mut(4 * row_bytes).skip(QUIET_ZONE);
        for (band, line) in bands.zip(modules.chunks(width)) {
            for (x, module) in (QUIET_ZONE..).zip(line) {
                band[x / 2] ^= module.select(0xf0_u8, 0) >> (4 * (x % 2));
            }
            for row in 1..4 {
                band.copy_within(..row_bytes, row * row_bytes);
            }
        }
        Some(Stencil {
            side,
            compressed: zlib(&pixels),
        })
    }

    pub fn embed(&self, pdf: &mut Pdf, next: &mut Ref) -> Ref {
        let (id, side) = (next.bump(), 4 * self.side as i32);
        let mut image = pdf.image_xobject(id, &self.compressed);
        image.filter(Filter::FlateDecode);
        image
            .width(side)
            .height(side)
            .bits_per_component(1)
            .image_mask(true);
        id
    }
}
