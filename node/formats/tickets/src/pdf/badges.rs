//! The layout of name badges: eight of 90 × 60 mm on an A4 page, with lines to cut along.

use super::glyphs::Glyphs;
use super::page::{self, END, INK, MUTED, Page, START, Sheet, bold, regular};

pub(crate) const PER_PAGE: usize = 8;

const MM: f32 = 72.0 / 25.4;
const WIDTH: f32 = 90.0 * MM;
const HEIGHT: f32 = 60.0 * MM;
const PADDING: f32 = 12.0;
/// Includes the quiet zone.
const CODE_SIDE: f32 = 84.0;

#[derive(Clone, Default)]
pub struct Badge {
    pub name: String,
    /// The line below the name, such as a company.
    pub subtitle: String,
    pub product: String,
    /// The content of the QR code, or empty for none.
    pub code: String,
    pub number: String,
}

pub fn draw(title: &str, badges: &[Badge], glyphs: &mut Glyphs) -> Sheet {
    let mut page = Page::new(glyphs);
    for (at, badge) in badges.iter().enumerate() {
        let edge = page::WIDTH / 2.0 + ((at % 2) as f32 - 1.0) * WIDTH;
        let top = page::HEIGHT / 2.0 + ((at / 2) as f32 - 2.0) * HEIGHT;
        let outline = page.content.set_stroke_gray(0.72).set_line_width(0.3);
        outline.rect(edge, page::HEIGHT - top - HEIGHT, WIDTH, HEIGHT).stroke();
        let (left, right) = (edge + PADDING, edge + WIDTH - PADDING);
        let code_left = edge + WIDTH - CODE_SIDE - 2.0;
        page.qr_code(&badge.code, code_left, top + HEIGHT - CODE_SIDE - 2.0, CODE_SIDE);
        let beside_code = if badge.code.is_empty() { right } else { code_left };
        for (text, style, right, offset, height) in [
            (title, bold(10.0, INK), right, PADDING, 14.0),
            (&badge.name, bold(24.0, INK).aligned(START, END), right, 28.0, 54.0),
            (&badge.subtitle, regular(13.0, INK), beside_code, 84.0, 35.0),
            (&badge.product, bold(10.0, INK).aligned(START, END), beside_code, 120.0, 27.0),
            (&badge.number, regular(8.0, MUTED), beside_code, 148.0, 11.0),
        ] {
            page.text(text, style, left..right, top + offset, height);
        }
    }
    page.finish()
}
