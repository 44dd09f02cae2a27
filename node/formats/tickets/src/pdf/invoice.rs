//! The layout of an invoice: the parties and facts on the first page, and a table that continues on further pages.

use super::factur_x::FacturX;
use super::glyphs::Glyphs;
use super::page::{CENTRE, END, HEIGHT, INK, MUTED, Page, START, Sheet, Style, WIDTH, bold, regular};

const LEFT: f32 = 56.0;
const RIGHT: f32 = WIDTH - LEFT;
const MIDDLE: f32 = WIDTH / 2.0;
const ROW: f32 = 24.0;
const TABLE_TOP: f32 = 76.0;
const ROWS_PER_PAGE: usize = 28;
/// The heights of the first page's heading and of the notes, in rows.
const HEADING_ROWS: usize = 11;
const NOTE_ROWS: usize = 7;
const COLUMN_EDGES: [f32; 6] = [LEFT, 265.0, 315.0, 397.0, 455.0, RIGHT];

#[derive(Clone, Default)]
pub struct Invoice {
    pub language: String,
    pub title: String,
    /// The role, name and address of the seller and of the customer.
    pub parties: [[String; 3]; 2],
    /// Up to six labels and values.
    pub facts: Vec<(String, String)>,
    pub columns: [String; 5],
    pub lines: Vec<[String; 5]>,
    /// Labels and amounts. The last is the total.
    pub totals: Vec<(String, String)>,
    pub notes: Vec<String>,
    pub factur_x: Option<FacturX>,
}

/// Draws a page, or returns `None` after the last.
pub fn draw(invoice: &Invoice, index: usize, glyphs: &mut Glyphs) -> Option<Sheet> {
    // Rows are counted through all pages. The notes are not split.
    let totals_row = HEADING_ROWS + invoice.lines.len();
    let mut notes_row = totals_row + invoice.totals.len();
    if invoice.notes.is_empty() {
        notes_row -= 1;
    } else if notes_row % ROWS_PER_PAGE + NOTE_ROWS > ROWS_PER_PAGE {
        notes_row = notes_row.next_multiple_of(ROWS_PER_PAGE);
    }
    let pages = notes_row / ROWS_PER_PAGE + 1;
    if index >= pages {
        return None;
    }
    let top_of = |row: usize| (row / ROWS_PER_PAGE == index).then_some(TABLE_TOP + (row % ROWS_PER_PAGE) as f32 * ROW);
    let mut page = Page::new(glyphs);
    if index == 0 {
        heading(&mut page, invoice);
    }
    for (row, line) in (HEADING_ROWS..).zip(&invoice.lines) {
        let Some(top) = top_of(row) else { continue };
        if row == HEADING_ROWS || row.is_multiple_of(ROWS_PER_PAGE) {
            cells(&mut page, &invoice.columns, bold(8.5, MUTED), top - ROW);
        }
        cells(&mut page, line, regular(9.5, INK), top);
    }
    for (at, (label, amount)) in invoice.totals.iter().enumerate() {
        let Some(top) = top_of(totals_row + at) else { continue };
        let style = if at + 1 == invoice.totals.len() { bold(12.0, INK) } else { regular(9.5, INK) };
        page.text(label, style.aligned(START, END), MIDDLE..420.0, top, ROW);
        page.text(amount, style.aligned(END, END), 420.0..RIGHT, top, ROW);
    }
    if let Some(top) = top_of(notes_row) {
        page.text(&invoice.notes.join("\n\n"), regular(9.5, INK), LEFT..RIGHT, top + ROW, NOTE_ROWS as f32 * ROW);
    }
    let footer = format!("{} · {}/{pages}", invoice.title, index + 1);
    page.text(&footer, regular(8.0, MUTED), LEFT..RIGHT, HEIGHT - 52.0, 12.0);
    Some(page.finish())
}

fn heading(page: &mut Page<'_>, invoice: &Invoice) {
    page.text(&invoice.title, bold(22.0, INK), LEFT..RIGHT, 52.0, 32.0);
    for ([role, name, address], x) in invoice.parties.iter().zip([LEFT..MIDDLE - 16.0, MIDDLE..RIGHT]) {
        let top = page.text(role, regular(8.5, MUTED), x.clone(), 100.0, 12.0);
        let top = page.text(name, bold(11.0, INK), x.clone(), top, 40.0);
        page.text(address, regular(10.0, INK), x, top, 216.0 - top);
    }
    let split = LEFT + page.label_width(&invoice.facts, 9.5).clamp(114.0, 240.0);
    for (at, (label, value)) in invoice.facts.iter().enumerate() {
        let top = 218.0 + at as f32 * 16.0;
        page.text(label, regular(9.5, MUTED), LEFT..split - 8.0, top, 16.0);
        page.text(value, regular(9.5, INK), split..RIGHT, top, 16.0);
    }
}

fn cells(page: &mut Page<'_>, texts: &[String; 5], style: Style, top: f32) {
    for (at, text) in texts.iter().enumerate() {
        let (across, gap) = if at == 0 { (START, 0.0) } else { (END, 4.0) };
        page.text(text, style.aligned(across, CENTRE), COLUMN_EDGES[at] + gap..COLUMN_EDGES[at + 1], top, ROW);
    }
    let y = HEIGHT - top - ROW;
    page.content.set_stroke_gray(0.8).set_line_width(0.4).move_to(LEFT, y).line_to(RIGHT, y).stroke();
}
