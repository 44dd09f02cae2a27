//! The layout of a ticket's page. Lengths are in points, and heights count from the top.
//!
//! Every text has a maximum height, and their sum fits the page. So no text can cover the code or push it off.

use std::ops::Range;

use pdf_writer::types::{LineJoinStyle, TextRenderingMode};
use pdf_writer::{Content, Name, Str};
use qrcode::Color;

use super::glyphs::{Glyph, Glyphs, resource_name};
use super::logo::Logo;
use super::{Document, Ticket, text};
use crate::draw::{QUIET_ZONE, modules};

pub const WIDTH: f32 = 595.0;
pub const HEIGHT: f32 = 842.0;
pub const LOGO: Name<'static> = Name(b"Logo");

const MARGIN: f32 = 44.0;
const PADDING: f32 = 24.0;
const LEFT: f32 = MARGIN + PADDING;
const RIGHT: f32 = WIDTH - LEFT;
const HEADER_HEIGHT: f32 = 50.0;
const CARD_TOP: f32 = MARGIN + HEADER_HEIGHT + 16.0;
/// Includes the quiet zone.
const CODE_SIDE: f32 = 196.0;
const CODE_LEFT: f32 = WIDTH - MARGIN - 12.0 - CODE_SIDE;

type Colour = [f32; 3];
pub const INK: Colour = [0.08, 0.09, 0.13];
pub const MUTED: Colour = [0.35, 0.37, 0.42];
pub const ACCENT: Colour = [0.13, 0.23, 0.52];

#[derive(Clone, Copy)]
pub struct Style {
    size: f32,
    bold: bool,
    colour: Colour,
    /// Horizontal and vertical alignment: 0 is left or top, 0.5 is centred, and 1 is right or bottom.
    align: (f32, f32),
}

pub fn regular(size: f32, colour: Colour) -> Style {
    Style {
        size,
        bold: false,
        colour,
        align: (0.0, 0.0),
    }
}

pub fn bold(size: f32, colour: Colour) -> Style {
    Style {
        bold: true,
        ..regular(size, colour)
    }
}

impl Style {
    pub fn aligned(self, across: f32, down: f32) -> Style {
        Style {
            align: (across, down),
            ..self
        }
    }
}

pub struct Page<'a, 'f> {
    pub content: Content,
    glyphs: &'a mut Glyphs<'f>,
}

/// Returns the content stream of a ticket's page.
pub fn draw(
    document: &Document<'_>,
    ticket: &Ticket,
    logo: Option<&Logo>,
    glyphs: &mut Glyphs<'_>,
) -> Vec<u8> {
    let mut page = Page::new(glyphs);
    page.header(document.organiser, logo, &ticket.caption);
    let perforation = page.event(ticket) + 18.0;
    let details_end = page.details(ticket, perforation + PADDING);
    let bottom = details_end.max(page.code(ticket, perforation + 12.0)) + 18.0;
    page.outline(perforation, bottom);
    let mut notes: Vec<_> = document.notes.iter().map(|note| note.trim()).collect();
    notes.retain(|note| !note.is_empty());
    let top = bottom + PADDING;
    let (style, height) = (regular(9.5, MUTED), HEIGHT - MARGIN - top);
    page.text(&notes.join("\n\n"), style, LEFT..RIGHT, top, height);
    page.content.finish().into_vec()
}

// The methods that return `f32` return the bottom edge of what they drew.
impl<'a, 'f> Page<'a, 'f> {
    pub fn new(glyphs: &'a mut Glyphs<'f>) -> Self {
        let mut content = Content::new();
        content.set_line_join(LineJoinStyle::RoundJoin);
        Page { content, glyphs }
    }

    fn header(&mut self, organiser: &str, logo: Option<&Logo>, caption: &str) {
        let mut left = MARGIN;
        if let Some(logo) = logo {
            let (width, height) = (logo.width as f32, logo.height as f32);
            let scale = (150.0 / width).min(HEADER_HEIGHT / height);
            let (width, height) = (width * scale, height * scale);
            let bottom = HEIGHT - MARGIN - (HEADER_HEIGHT + height) / 2.0;
            self.content
                .save_state()
                .transform([width, 0.0, 0.0, height, left, bottom]);
            self.content.x_object(LOGO).restore_state();
            left += width + 14.0;
        }
        let split = WIDTH - MARGIN - 130.0;
        let style = bold(14.0, INK).aligned(0.0, 0.5);
        self.text(organiser, style, left..split - 12.0, MARGIN, HEADER_HEIGHT);
        let style = regular(10.0, MUTED).aligned(1.0, 0.5);
        self.text(caption, style, split..WIDTH - MARGIN, MARGIN, HEADER_HEIGHT);
    }

    fn event(&mut self, ticket: &Ticket) -> f32 {
        let mut top = CARD_TOP + PADDING;
        for (text, style, gap, height) in [
            (&ticket.title, bold(26.0, INK), 0.0, 80.0),
            (&ticket.when, bold(14.0, ACCENT), 6.0, 38.0),
            (&ticket.venue, regular(13.0, INK), 10.0, 36.0),
            (&ticket.address, regular(10.5, MUTED), 2.0, 42.0),
        ] {
            if !text.is_empty() {
                top = self.text(text, style, LEFT..RIGHT, top + gap, height);
            }
        }
        top
    }

    fn details(&mut self, ticket: &Ticket, top: f32) -> f32 {
        const GAP: f32 = 7.0;
        let (split, right, end) = (LEFT + 78.0, CODE_LEFT - 6.0, top + 290.0);
        let mut top = self.text(&ticket.seat, bold(17.0, INK), LEFT..right, top, 68.0) + GAP;
        let rows = Vec::from_iter(ticket.details.iter().filter(|(_, value)| !value.is_empty()));
        for (index, (label, value)) in rows.iter().enumerate() {
            // A row may grow while it leaves two lines (35 points), or an equal share, for each of the following ones.
            // With two more rows, it gets 130 of 200 free points, but 30 of 90. Its share includes the gap.
            let (free, following) = (end - top, (rows.len() - index - 1) as f32);
            let height = (free - 35.0 * following).max(free / (following + 1.0)) - GAP;
            top += GAP;
            let style = regular(9.0, MUTED);
            let label_end = self.text(label, style, LEFT..split - 8.0, top + 1.5, height - 1.5);
            top = label_end.max(self.text(value, regular(10.5, INK), split..right, top, height));
        }
        top
    }

    /// Draws the QR code as one path, which stays sharp at any zoom.
    pub fn qr_code(&mut self, code: &str, left: f32, top: f32, side: f32) {
        if let Some((width, modules)) = modules(code).filter(|_| !code.is_empty()) {
            let scale = side / (width + 2 * QUIET_ZONE) as f32;
            self.content.save_state().set_fill_gray(0.0);
            // Make one unit one square of the code, and flip the y axis, which points up in PDF.
            self.content
                .transform([scale, 0.0, 0.0, -scale, left, HEIGHT - top]);
            for (y, row) in (QUIET_ZONE..).zip(modules.chunks(width)) {
                let mut x = QUIET_ZONE;
                for run in row.chunk_by(|a, b| a == b) {
                    if run[0] == Color::Dark {
                        self.content.rect(x as f32, y as f32, run.len() as f32, 1.0);
                    }
                    x += run.len();
                }
            }
            self.content.fill_nonzero().restore_state();
        }
    }

    /// Draws the ticket's code, and its number below.
    fn code(&mut self, ticket: &Ticket, top: f32) -> f32 {
        self.qr_code(&ticket.code, CODE_LEFT, top, CODE_SIDE);
        let style = bold(13.0, INK).aligned(0.5, 0.0);
        let column = CODE_LEFT..CODE_LEFT + CODE_SIDE;
        self.text(&ticket.number, style, column, top + CODE_SIDE, 18.0)
    }

    /// Draws the ticket's edge, with a coloured top and a notch at each end of the perforation.
    fn outline(&mut self, perforation: f32, bottom: f32) {
        const NOTCH: f32 = 9.0;
        // A cubic curve with handles of this length is close to a half circle.
        const HANDLE: f32 = NOTCH * 4.0 / 3.0;
        let (left, right) = (MARGIN, WIDTH - MARGIN);
        let [top, perforation, bottom] = [CARD_TOP, perforation, bottom].map(|y| HEIGHT - y);
        let (above, below) = (perforation + NOTCH, perforation - NOTCH);
        let path = self
            .content
            .save_state()
            .set_stroke_gray(0.72)
            .set_line_width(1.0);
        path.move_to(left, top).line_to(left, above);
        path.cubic_to(left + HANDLE, above, left + HANDLE, below, left, below);
        path.line_to(left, bottom)
            .line_to(right, bottom)
            .line_to(right, below);
        path.cubic_to(right - HANDLE, below, right - HANDLE, above, right, above);
        path.line_to(right, top).stroke();
        path.set_dash_pattern([3.0, 4.0], 0.0);
        path.move_to(LEFT - 8.0, perforation)
            .line_to(RIGHT + 8.0, perforation)
            .stroke();
        path.set_fill_rgb(ACCENT[0], ACCENT[1], ACCENT[2]);
        path.rect(left - 0.5, top - 6.0, right - left + 1.0, 6.0);
        path.fill_nonzero().restore_state();
    }

    /// Fits text into the box that spans `x` and extends `height` down from `top`, and draws it.
    pub fn text(
        &mut self,
        text: &str,
        style: Style,
        x: Range<f32>,
        mut top: f32,
        height: f32,
    ) -> f32 {
        let (left, right) = (x.start, x.end);
        let area = (right - left, height);
        let text::Block { size, lines } =
            text::fit(self.glyphs, text, style.size, style.bold, area);
        let heights = lines
            .iter()
            .map(|line| size * text::line_height(line.is_empty()));
        top += style.align.1 * (height - heights.clone().sum::<f32>());
        let [red, green, blue] = style.colour;
        self.content
            .set_fill_rgb(red, green, blue)
            .set_stroke_rgb(red, green, blue);
        self.content.set_line_width(size / 30.0).begin_text();
        for (line, height) in lines.iter().zip(heights) {
            let width: f32 = line.iter().map(|glyph| size * glyph.width).sum();
            let x = left + style.align.0 * (right - left - width);
            self.content
                .set_text_matrix([1.0, 0.0, 0.0, 1.0, x, HEIGHT - top - size]);
            for run in line.chunk_by(|a, b| a.font == b.font) {
                self.show(run, size, style.bold);
            }
            top += height;
        }
        self.content.end_text();
        top
    }

    /// Shows glyphs of one font. An outline makes them bold if the font is not.
    fn show(&mut self, run: &[Glyph], size: f32, bold: bool) {
        let Glyph { font, is_bold, .. } = run[0];
        let mode = if bold && !is_bold {
            TextRenderingMode::FillStroke
        } else {
            TextRenderingMode::Fill
        };
        // An embedded font has two-byte glyph codes, and the built-in font (`None`) has one-byte codes.
        let codes: Vec<u8> = match font {
            Some(_) => run.iter().flat_map(|it| it.code.to_be_bytes()).collect(),
            None => run.iter().map(|glyph| glyph.code as u8).collect(),
        };
        self.content
            .set_font(Name(resource_name(font).as_bytes()), size);
        self.content.set_text_rendering_mode(mode).show(Str(&codes));
    }
}
