//! PDF tickets, one on each A4 page. The caller supplies every text, already translated.
//!
//! ```text
//! page, badges, invoice   the layouts, with `logo` for the picture and `factur_x` for an invoice's XML
//!   text                  breaks lines, unless `layouts` has the result
//!     glyphs              shapes paragraphs, starting from `prepared` ones; `fallback` handles what no font has
//!       fonts             chooses by `ranking` among the installed `faces`, and loads a `font`
//!       subset            embeds the glyphs that were used, as `cff`
//! ```

mod badges;
mod cff;
mod faces;
mod factur_x;
mod fallback;
mod font;
mod fonts;
mod glyphs;
mod invoice;
mod layouts;
mod logo;
mod page;
mod prepared;
mod ranking;
mod subset;
#[cfg(test)]
mod tests;
mod text;

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, LazyLock, Mutex};

use onsale_core::ids::SaleId;
use onsale_units::color::Brand;
use onsale_units::lock;
use pdf_writer::{Filter, Name, Pdf, Rect, Ref, Settings, TextStr};

pub use self::badges::Badge;
pub use self::factur_x::FacturX;
use self::factur_x::FontUse;
use self::fallback::MissingScripts;
pub use self::fonts::{FontError, Fonts};
use self::glyphs::Glyphs;
pub use self::invoice::Invoice;
pub use self::logo::Logo;
use self::page::Sheet;
use self::ranking::Forms;
use crate::bitmap::Bitmap;
use crate::cache::{Cache, cached};
use crate::draw::zlib;

const COMPACT: Settings = Settings { pretty: false };
const CACHED_FOOTERS_MAX: usize = 32;
const CACHED_LOGOS_MAX: usize = 32;

#[derive(Clone, Default)]
pub struct Document<'a> {
    pub language: &'a str,
    pub organiser: &'a str,
    /// A PNG or JPEG file. One that cannot be decoded is left out.
    pub logo: Option<&'a [u8]>,
    /// The paragraphs of small print on every page.
    pub notes: Vec<String>,
    pub tickets: Vec<Ticket>,
}

/// One page. Empty texts take no space.
#[derive(Clone, Default)]
pub struct Ticket {
    pub title: String,
    pub when: String,
    pub venue: String,
    pub address: String,
    pub seat: String,
    /// Labels and values, such as the holder and the price.
    pub details: Vec<(String, String)>,
    /// The content of the QR code.
    pub code: String,
    /// The ticket number, which staff type if the code does not scan.
    pub number: String,
    /// A note in the top right corner, such as "Ticket 1 of 2".
    pub caption: String,
}

/// Makes PDFs. It keeps the fonts and the most recently decoded logos.
#[derive(Default)]
pub struct Printer {
    fonts: Fonts,
    missing: MissingScripts,
    prepared: prepared::Prepared,
    logos: Mutex<VecDeque<(Vec<u8>, Arc<Logo>)>>,
}

impl Printer {
    pub fn new(fonts: Fonts) -> Printer {
        Printer { fonts, ..Printer::default() }
    }

    /// Returns whether the fonts have every character of a text. If not, it remembers the script and the event.
    pub fn can_print(&self, text: &str, event_id: Option<SaleId>) -> bool {
        if text.is_ascii() {
            return true;
        }
        self.fonts.refresh(fonts::LISTING_AGE_MAX);
        let is_lost = |c: &char| !glyphs::is_invisible(*c) && fallback::loses(*c) && !self.fonts.has(*c);
        let lost = text::clean(text).chars().find(is_lost);
        // The caller will leave the text out, which staff should know as well.
        lost.inspect(|c| self.missing.record(*c, event_id)).is_none()
    }

    /// Returns the names of the scripts that PDFs needed recently, and that still have no font. It reads directories.
    pub fn missing_scripts(&self) -> Vec<String> {
        self.missing.check(&self.fonts)
    }

    /// Returns the latest events that have needed one of the `missing_scripts`.
    pub fn events_without_font(&self) -> Vec<SaleId> {
        self.missing.events()
    }

    /// Returns a logo that has an EXIF orientation as an upright PNG with its width and height. Some email programs
    /// ignore the orientation.
    pub fn upright_logo(&self, file: &[u8]) -> Option<(Vec<u8>, u32, u32)> {
        self.logo(file)?.upright_png.clone()
    }

    /// Returns the PDF. The same document and fonts always give the same bytes.
    pub fn print(&self, document: &Document<'_>, brand: Brand) -> Vec<u8> {
        let logo = document.logo.and_then(|file| self.logo(file));
        let logo = logo.as_deref();
        let title = document.tickets.first().map(|ticket| format!("{}, {}", ticket.title, ticket.when));
        let title = title.as_deref().map(|title| title.trim_end_matches(", "));
        self.render(document, title, logo, None, &|at, glyphs| {
            Some(page::draw(document, document.tickets.get(at)?, brand, logo, glyphs))
        })
    }

    pub fn print_badges(&self, title: &str, all: &[Badge]) -> Vec<u8> {
        // Badges have no language, but a title with kana shows how the names should look.
        let language = if Forms::of_text(title) == Forms::Japanese { "ja" } else { "" };
        let document = Document { language, ..Document::default() };
        self.render(&document, Some(title), None, None, &|at, glyphs| {
            Some(badges::draw(title, all.chunks(badges::PER_PAGE).nth(at)?, glyphs))
        })
    }

    pub fn print_invoice(&self, content: &Invoice) -> Vec<u8> {
        let [[_, seller, _], _] = &content.parties;
        let document = Document { language: &content.language, organiser: seller, ..Document::default() };
        self.render(&document, Some(&content.title), None, content.factur_x.as_ref(), &|at, glyphs| {
            invoice::draw(content, at, glyphs)
        })
    }

    fn render(
        &self,
        document: &Document<'_>,
        title: Option<&str>,
        logo: Option<&Logo>,
        factur_x: Option<&FacturX>,
        draw: DrawPage<'_>,
    ) -> Vec<u8> {
        let attempt = |fonts: &Fonts| {
            let mut glyphs =
                Glyphs::clone(&self.prepared.glyphs(fonts, document.language, page::shared_texts(document)));
            let pdf = write(document, title, &mut glyphs, logo, factur_x, draw);
            (pdf, glyphs.missing)
        };
        // Any installed font may meet any name that a buyer types. If a font library panics, fall back to Helvetica.
        let (pdf, missing) =
            catch_unwind(AssertUnwindSafe(|| attempt(&self.fonts))).unwrap_or_else(|_| attempt(&Fonts::default()));
        for character in missing {
            self.missing.record(character, None);
        }
        pdf
    }

    fn logo(&self, file: &[u8]) -> Option<Arc<Logo>> {
        // Decoding under the lock keeps at most one full-size picture in memory.
        let mut logos = lock(&self.logos);
        if let Some((_, logo)) = logos.iter().find(|(key, _)| key.as_slice() == file) {
            return Some(Arc::clone(logo));
        }
        let logo = Arc::new(Logo::decode(file).ok()?);
        logos.push_front((file.to_vec(), Arc::clone(&logo)));
        logos.truncate(CACHED_LOGOS_MAX);
        Some(logo)
    }
}

/// Embeds a QR code as an image mask, which is smaller and faster to write than a path of rectangles.
fn embed_code(code: &Bitmap, pdf: &mut Pdf, next: &mut Ref) -> Ref {
    let (id, side) = (next.bump(), code.side as i32);
    let mut image = pdf.image_xobject(id, &code.compressed);
    image.filter(Filter::FlateDecode);
    // The predictor 10 means that the rows are those of a PNG.
    image
        .insert(Name(b"DecodeParms"))
        .dict()
        .pair(Name(b"Predictor"), 10)
        .pair(Name(b"BitsPerComponent"), 1)
        .pair(Name(b"Columns"), side);
    image.width(side).height(side).bits_per_component(1).image_mask(true);
    id
}

/// Draws the page with an index, or returns `None` after the last.
type DrawPage<'a> = &'a dyn Fn(usize, &mut Glyphs) -> Option<Sheet>;

fn write(
    document: &Document<'_>,
    title: Option<&str>,
    glyphs: &mut Glyphs,
    logo: Option<&Logo>,
    factur_x: Option<&FacturX>,
    draw: DrawPage<'_>,
) -> Vec<u8> {
    static FOOTERS: Cache<Vec<u8>, Vec<u8>> = LazyLock::new(Mutex::default);
    let (mut pdf, mut next) = (Pdf::with_settings_and_capacity(COMPACT, 16 << 10), Ref::new(1));
    let [catalog, tree, font_list] = [(); 3].map(|()| next.bump());
    let logo = logo.map(|logo| (page::LOGO, logo.embed(&mut pdf, &mut next)));
    let (mut pages, mut footer, mut footer_id) = (Vec::new(), Vec::new(), None);
    while let Some(sheet) = draw(pages.len(), glyphs) {
        let id = next.bump();
        let mut stream = |bytes: &[u8]| {
            let id = next.bump();
            pdf.stream(id, bytes).filter(Filter::FlateDecode);
            id
        };
        let content = stream(&zlib(&sheet.content));
        if sheet.footer != footer {
            footer = sheet.footer;
            let compressed = cached(&FOOTERS, CACHED_FOOTERS_MAX, footer.clone(), || zlib(&footer));
            footer_id = Some(stream(&compressed));
        }
        let codes = sheet.codes.iter().enumerate();
        let codes =
            Vec::from_iter(codes.map(|(at, code)| (page::code_name(at), embed_code(code, &mut pdf, &mut next))));
        pdf.page(id)
            .parent(tree)
            .media_box(Rect::new(0.0, 0.0, page::WIDTH, page::HEIGHT))
            .contents_array([content].into_iter().chain(footer_id))
            .resources()
            .pair(Name(b"Font"), font_list)
            .insert(Name(b"XObject"))
            .dict()
            .pairs(codes.iter().map(|(name, id)| (Name(name.as_bytes()), *id)))
            .pairs(logo);
        pages.push(id);
    }
    pdf.pages(tree).count(pages.len() as i32).kids(pages);
    let font_use = if glyphs.uses_helvetica { FontUse::Viewer } else { FontUse::Embedded };
    let embedded = factur_x.map(|it| it.embed(title.unwrap_or_default(), font_use, &mut pdf, &mut next));
    {
        let mut catalog = pdf.catalog(catalog);
        catalog.pages(tree).lang(TextStr(document.language));
        if let Some(embedded) = &embedded {
            embedded.list_in(&mut catalog);
        }
    }
    // PDF/A has the title in its own metadata.
    if let Some(title) = title.filter(|_| embedded.is_none()) {
        pdf.document_info(next.bump()).title(TextStr(title)).author(TextStr(document.organiser));
    }
    let fonts = glyphs.embed(&mut pdf, &mut next);
    let fonts = fonts.iter().map(|(name, id)| (Name(name.as_bytes()), *id));
    pdf.indirect(font_list).dict().pairs(fonts);
    pdf.finish()
}
