//! The layout of a ticket's page. Lengths are in points, and heights count from the top.
//!
//! Every text has a maximum height, and their sum fits the page. So no text can cover the code or push it off.

use std::io::Write as _;
use std::ops::Range;
use std::sync::Arc;

use pdf_writer::types::{LineJoinStyle, TextRenderingMode};
use pdf_writer::{Content, Name};

use super::glyphs::{Glyph, Glyphs, resource_name};
use super::layouts::Layout;
use super::logo::Logo;
use super::{COMPACT, Document, Ticket, text};
use crate::bitmap::Bitmap;

pub const WIDTH: f32 = 595.0;
pub const HEIGHT: f32 = 842.0;
pub(crate) const LOGO: Name<'static> = Name(b"Logo");

const SHARED_CAPTIONS_MAX: usize = 10;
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
pub(crate) const INK: Colour = [0.08, 0.09, 0.13];
pub(crate) const MUTED: Colour = [0.35, 0.37, 0.42];

// Alignments, as the share of a box's free space that is left of or above the text.
pub(crate) const START: f32 = 0.0;
pub(crate) const CENTRE: f32 = 0.5;
pub(crate) const END: f32 = 1.0;

#[derive(Clone, Copy)]
pub struct Style {
    size: f32,
    bold: bool,
    colour: Colour,
    /// Horizontal and vertical alignment.
    align: (f32, f32),
}

pub(crate) fn regular(size: f32, colour: Colour) -> Style {
    Style { size, bold: false, colour, align: (START, START) }
}

pub fn bold(size: f32, colour: Colour) -> Style {
    Style { bold: true, ..regular(size, colour) }
}

impl Style {
    pub(crate) fn aligned(self, across: f32, down: f32) -> Style {
        Style { align: (across, down), ..self }
    }
}

pub struct Page<'a> {
    /// The library's operations. `flush` copies those after the first `flushed` bytes to `written`, the page's
    /// output. Call it before writing to `written` directly, to keep the order.
    pub content: Content,
    flushed: usize,
    written: Vec<u8>,
    glyphs: &'a mut Glyphs,
    codes: Vec<Bitmap>,
}

/// A finished page.
pub struct Sheet {
    pub content: Vec<u8>,
    /// Further content that the next page probably repeats, and then shares. It has nothing about the buyer.
    pub footer: Vec<u8>,
    /// The QR codes, which the content refers to by `code_name`.
    pub codes: Vec<Bitmap>,
}

pub(crate) fn code_name(index: usize) -> String {
    format!("Q{index}")
}

/// Returns the texts of `draw` that do not depend on the buyer, each with whether it is bold.
pub(crate) fn shared_texts(document: &Document<'_>) -> Vec<(String, bool)> {
    let Some(ticket) = document.tickets.first() else { return Vec::new() };
    let bold = [document.organiser, &ticket.title, &ticket.when].map(|text| (text.to_owned(), true));
    let labels = ticket.details.iter().filter(|(_, value)| !value.is_empty()).map(|(label, _)| label);
    let notes = small_print(document);
    let regular = labels
        .chain([&ticket.venue, &ticket.address, &notes])
        .chain(document.tickets.iter().take(SHARED_CAPTIONS_MAX).map(|ticket| &ticket.caption));
    regular.map(|text| (text.clone(), false)).chain(bold).collect()
}

fn small_print(document: &Document<'_>) -> String {
    let notes = document.notes.iter().map(|note| note.trim());
    Vec::from_iter(notes.filter(|note| !note.is_empty())).join("\n\n")
}

pub fn draw(
    document: &Document<'_>,
    ticket: &Ticket,
    brand: onsale_units::color::Brand,
    logo: Option<&Logo>,
    glyphs: &mut Glyphs,
) -> Sheet {
    let mut page = Page::new(glyphs);
    page.header(document.organiser, logo, &ticket.caption);
    let perforation = page.event(ticket, brand.text.fractions()) + 18.0;
    let details_end = page.details(ticket, perforation + PADDING);
    let bottom = details_end.max(page.code(ticket, perforation + 12.0)) + 18.0;
    page.flush();
    let footer_start = page.written.len();
    page.outline(perforation, bottom, brand.fill.fractions());
    let top = bottom + PADDING;
    let (style, height) = (regular(9.5, MUTED), HEIGHT - MARGIN - top);
    page.text(&small_print(document), style, LEFT..RIGHT, top, height);
    let mut sheet = page.finish();
    if document.tickets.len() > 1 {
        sheet.footer = sheet.content.split_off(footer_start);
    }
    sheet
}

// The drawing methods that return `f32` return the bottom edge of what they drew.
impl<'a> Page<'a> {
    pub fn new(glyphs: &'a mut Glyphs) -> Self {
        let mut content = Content::with_settings(COMPACT);
        content.set_line_join(LineJoinStyle::RoundJoin);
        Page { content, flushed: 0, written: Vec::with_capacity(2 << 10), glyphs, codes: Vec::new() }
    }

    fn flush(&mut self) {
        let added = self.content.as_bytes()[self.flushed..].trim_ascii();
        if !added.is_empty() {
            self.written.extend(added);
            self.written.push(b'\n');
        }
        self.flushed = self.content.len();
    }

    pub fn finish(mut self) -> Sheet {
        self.flush();
        Sheet { content: self.written, footer: Vec::new(), codes: self.codes }
    }

    /// Returns the width of a column that holds each row's label on one line, with a gap after it.
    pub(crate) fn label_width(&mut self, rows: &[(String, String)], size: f32) -> f32 {
        let mut widest: f32 = 0.0;
        for (label, _) in rows.iter().filter(|(_, value)| !value.is_empty()) {
            for line in text::clean(label).lines() {
                widest = widest.max(text::width(&self.glyphs.shape(line, false).glyphs));
            }
        }
        (size * widest).ceil() + 10.0
    }

    fn header(&mut self, organiser: &str, logo: Option<&Logo>, caption: &str) {
        let mut left = MARGIN;
        if let Some(logo) = logo {
            let (width, height) = (logo.width as f32, logo.height as f32);
            let scale = (150.0 / width).min(HEADER_HEIGHT / height);
            let (width, height) = (width * scale, height * scale);
            let bottom = HEIGHT - MARGIN - (HEADER_HEIGHT + height) / 2.0;
            self.content.save_state().transform([width, 0.0, 0.0, height, left, bottom]);
            self.content.x_object(LOGO).restore_state();
            left += width + 14.0;
        }
        let split = WIDTH - MARGIN - 130.0;
        let style = bold(14.0, INK).aligned(START, CENTRE);
        self.text(organiser, style, left..split - 12.0, MARGIN, HEADER_HEIGHT);
        let style = regular(10.0, MUTED).aligned(END, CENTRE);
        self.text(caption, style, split..WIDTH - MARGIN, MARGIN, HEADER_HEIGHT);
    }

    fn event(&mut self, ticket: &Ticket, accent: Colour) -> f32 {
        let mut top = CARD_TOP + PADDING;
        for (text, style, gap, height) in [
            (&ticket.title, bold(26.0, INK), 0.0, 80.0),
            (&ticket.when, bold(14.0, accent), 6.0, 38.0),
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
        let split = LEFT + self.label_width(&ticket.details, 9.0).clamp(78.0, 120.0);
        let (right, end) = (CODE_LEFT - 6.0, top + 290.0);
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

    /// Draws a QR code. `side` includes its quiet zone.
    pub fn qr_code(&mut self, code: &str, left: f32, top: f32, side: f32) {
        if let Some(bitmap) = Bitmap::of_code(code).filter(|_| !code.is_empty()) {
            let name = code_name(self.codes.len());
            self.content.save_state().set_fill_gray(0.0);
            self.content.transform([side, 0.0, 0.0, side, left, HEIGHT - top - side]);
            self.content.x_object(Name(name.as_bytes())).restore_state();
            self.codes.push(bitmap);
        }
    }

    fn code(&mut self, ticket: &Ticket, top: f32) -> f32 {
        self.qr_code(&ticket.code, CODE_LEFT, top, CODE_SIDE);
        let style = bold(13.0, INK).aligned(CENTRE, START);
        let column = CODE_LEFT..CODE_LEFT + CODE_SIDE;
        self.text(&ticket.number, style, column, top + CODE_SIDE, 18.0)
    }

    /// Draws the ticket's edge, with a coloured top and a notch at each end of the perforation.
    fn outline(&mut self, perforation: f32, bottom: f32, band: Colour) {
        const NOTCH: f32 = 9.0;
        // A cubic curve with handles of this length is close to a half circle.
        const HANDLE: f32 = NOTCH * 4.0 / 3.0;
        let (left, right) = (MARGIN, WIDTH - MARGIN);
        let [top, perforation, bottom] = [CARD_TOP, perforation, bottom].map(|y| HEIGHT - y);
        let (above, below) = (perforation + NOTCH, perforation - NOTCH);
        let path = self.content.save_state().set_stroke_gray(0.72).set_line_width(1.0);
        path.move_to(left, top).line_to(left, above);
        path.cubic_to(left + HANDLE, above, left + HANDLE, below, left, below);
        path.line_to(left, bottom).line_to(right, bottom).line_to(right, below);
        path.cubic_to(right - HANDLE, below, right - HANDLE, above, right, above);
        path.line_to(right, top).stroke();
        path.set_dash_pattern([3.0, 4.0], 0.0);
        path.move_to(LEFT - 8.0, perforation).line_to(RIGHT + 8.0, perforation).stroke();
        path.set_fill_rgb(band[0], band[1], band[2]);
        path.rect(left - 0.5, top - 6.0, right - left + 1.0, 6.0);
        path.fill_nonzero().restore_state();
    }

    /// Fits text into the box that spans `x` and extends `height` down from `top`, and draws it.
    pub fn text(&mut self, text: &str, style: Style, x: Range<f32>, mut top: f32, height: f32) -> f32 {
        let (left, right) = (x.start, x.end);
        let ([red, green, blue], (across, down)) = (style.colour, style.align);
        let place = [style.size, red, green, blue, across, down, left, right, top, height];
        let layouts = Arc::clone(&self.glyphs.layouts);
        let slot = layouts.slot(text, style.bold, &place);
        self.flush();
        // Another thread may just have filled an empty slot for another place.
        if let Some(layout) = slot.and_then(|slot| slot.get()).filter(|layout| layout.place == place) {
            self.written.extend(&layout.operations);
            return layout.bottom;
        }
        let start = self.written.len();
        let area = (right - left, height);
        let text::Block { size, lines, is_shortened } = text::fit(self.glyphs, text, style.size, style.bold, area);
        let heights = lines.iter().map(|line| size * line.height());
        top += down * (height - heights.clone().sum::<f32>());
        if lines.is_empty() {
            return top;
        }
        self.content.set_fill_rgb(red, green, blue).begin_text();
        for (line, height) in lines.iter().zip(heights) {
            // Several lines that are read from the right start there. A single one stays beside its label.
            let starts_right = line.level.is_rtl() && lines.len() > 1 && across == START;
            let across = if starts_right { END } else { across };
            let x = left + across * (right - left - size * text::width(&line.glyphs));
            let [x, y] = [x, HEIGHT - top - size].map(|value| (value * 10.0).round() / 10.0);
            self.content.set_text_matrix([1.0, 0.0, 0.0, 1.0, x, y]);
            for run in line.glyphs.chunk_by(|a, b| a.font == b.font) {
                self.show(run, Style { size, ..style });
            }
            top += height;
        }
        self.content.end_text();
        self.flush();
        // A shortened text is not cached, because the glyph code of its ellipsis differs between documents.
        if let Some(slot) = slot.filter(|_| !is_shortened) {
            let operations = self.written[start..].to_vec();
            slot.get_or_init(|| Layout { place, operations, bottom: top });
        }
        top
    }

    /// Shows glyphs of one font. An outline makes them bold if the font is not.
    fn show(&mut self, run: &[Glyph], style: Style) {
        let font = run[0].font;
        let is_outlined = style.bold && font.is_none_or(|at| !self.glyphs.subsets[at].font.is_bold);
        if is_outlined {
            let [red, green, blue] = style.colour;
            self.content.set_stroke_rgb(red, green, blue).set_line_width(style.size / 30.0);
            self.content.set_text_rendering_mode(TextRenderingMode::FillStroke);
        }
        self.content.set_font(Name(resource_name(font).as_bytes()), style.size);
        // The library would spell each byte of a code with four characters.
        self.flush();
        self.written.extend(b"[(");
        for glyph in run {
            for byte in &glyph.code.to_be_bytes()[usize::from(font.is_none())..] {
                match byte {
                    b'(' | b')' | b'\\' => self.written.extend([b'\\', *byte]),
                    b'\r' => self.written.extend(br"\r"),
                    _ => self.written.push(*byte),
                }
            }
            if glyph.kerning != 0 {
                write!(self.written, "){}(", glyph.kerning).expect("writing to memory cannot fail");
            }
        }
        self.written.extend(b")]TJ\n");
        if is_outlined {
            self.content.set_text_rendering_mode(TextRenderingMode::Fill);
        }
    }
}
