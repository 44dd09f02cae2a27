//! PDF tickets, one on each A4 page. The caller supplies every text, already translated.
//!
//! `fonts` finds font files, `glyphs` selects and embeds their characters, and `subsets` caches what it embeds. `text`
//! breaks lines, and `page`, `badges` and `invoice` are the layouts.

mod badges;
mod fonts;
mod glyphs;
mod invoice;
mod logo;
mod page;
mod subsets;
mod text;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use pdf_writer::{Filter, Name, Pdf, Rect, Ref, TextStr};

#[doc(hidden)]
pub use self::badges::Badge;
pub use self::fonts::{FontError, Fonts};
use self::glyphs::Glyphs;
#[doc(hidden)]
pub use self::invoice::Invoice;
pub use self::logo::Logo;
use crate::draw::zlib;

const CACHED_LOGOS_MAX: usize = 32;

/// The tickets of one order.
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
    logos: Mutex<VecDeque<(Vec<u8>, Arc<Logo>)>>,
}

impl Printer {
    pub fn new(fonts: Fonts) -> Printer {
        Printer {
            fonts,
            logos: Mutex::default(),
        }
    }

    /// Returns whether the fonts have every character of a text, and its script is legible without shaping.
    pub fn can_print(&self, text: &str) -> bool {
        let glyphs = Glyphs::new(&self.fonts);
        // From Arabic to Sinhala; Tibetan and Myanmar; Khmer and Mongolian.
        let needs_shaping = |character: char| matches!(character, '\u{600}'..='\u{dff}' | '\u{f00}'..='\u{109f}' | '\u{1780}'..='\u{18af}');
        text::clean(text)
            .chars()
            .all(|character| glyphs.has(character) && !needs_shaping(character))
    }

    /// Returns the PDF. The same document and fonts always give the same bytes.
    pub fn print(&self, document: &Document<'_>) -> Vec<u8> {
        let logo = document.logo.and_then(|file| self.logo(file));
        let logo = logo.as_deref();
        let title = document
            .tickets
            .first()
            .map(|it| format!("{}, {}", it.title, it.when));
        let title = title.as_deref().map(|it| it.trim_end_matches(", "));
        self.render(document, title, logo, &|at, glyphs| {
            Some(page::draw(
                document,
                document.tickets.get(at)?,
                logo,
                glyphs,
            ))
        })
    }

    #[doc(hidden)]
    pub fn print_badges(&self, title: &str, all: &[Badge]) -> Vec<u8> {
        self.render(&Document::default(), Some(title), None, &|at, glyphs| {
            Some(badges::draw(
                title,
                all.chunks(badges::PER_PAGE).nth(at)?,
                glyphs,
            ))
        })
    }

    #[doc(hidden)]
    pub fn print_invoice(&self, content: &Invoice) -> Vec<u8> {
        let document = Document {
            language: &content.language,
            organiser: &content.parties[0][1],
            ..Document::default()
        };
        self.render(&document, Some(&content.title), None, &|at, glyphs| {
            invoice::draw(content, at, glyphs)
        })
    }

    fn render(
        &self,
        document: &Document<'_>,
        title: Option<&str>,
        logo: Option<&Logo>,
        draw: DrawPage<'_>,
    ) -> Vec<u8> {
        write(document, title, &self.fonts, logo, draw)
            // If a font is damaged, fall back to Helvetica so that the buyer still gets a ticket.
            .or_else(|_| write(document, title, &Fonts::default(), logo, draw))
            .expect("only embedding a font can fail")
    }

    fn logo(&self, file: &[u8]) -> Option<Arc<Logo>> {
        // Decoding under the lock keeps at most one full-size picture in memory.
        let mut logos = self.logos.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, logo)) = logos.iter().find(|(key, _)| key.as_slice() == file) {
            return Some(Arc::clone(logo));
        }
        let logo = Arc::new(Logo::decode(file).ok()?);
        logos.push_front((file.to_vec(), Arc::clone(&logo)));
        logos.truncate(CACHED_LOGOS_MAX);
        Some(logo)
    }
}

/// Returns the content stream of the page with an index, or `None` after the last.
type DrawPage<'a> = &'a dyn Fn(usize, &mut Glyphs<'_>) -> Option<Vec<u8>>;

fn write(
    document: &Document<'_>,
    title: Option<&str>,
    fonts: &Fonts,
    logo: Option<&Logo>,
    draw: DrawPage<'_>,
) -> Result<Vec<u8>, subsetter::Error> {
    let (mut pdf, mut next) = (Pdf::new(), Ref::new(1));
    let [catalog, tree, resources] = [(); 3].map(|()| next.bump());
    let mut glyphs = Glyphs::new(fonts);
    let mut pages = Vec::new();
    while let Some(stream) = draw(pages.len(), &mut glyphs) {
        let (id, content) = (next.bump(), next.bump());
        pdf.stream(content, &zlib(&stream))
            .filter(Filter::FlateDecode);
        pdf.page(id)
            .parent(tree)
            .media_box(Rect::new(0.0, 0.0, page::WIDTH, page::HEIGHT))
            .contents(content)
            .pair(Name(b"Resources"), resources);
        pages.push(id);
    }
    pdf.pages(tree).count(pages.len() as i32).kids(pages);
    pdf.catalog(catalog)
        .pages(tree)
        .lang(TextStr(document.language));
    if let Some(title) = title {
        pdf.document_info(next.bump())
            .title(TextStr(title))
            .author(TextStr(document.organiser));
    }
    let fonts = glyphs.embed(&mut pdf, &mut next)?;
    let logo = logo.map(|logo| (page::LOGO, logo.embed(&mut pdf, &mut next)));
    let mut resources = pdf.indirect(resources).dict();
    let fonts = fonts.iter().map(|(name, id)| (Name(name.as_bytes()), *id));
    resources.insert(Name(b"Font")).dict().pairs(fonts);
    resources.insert(Name(b"XObject")).dict().pairs(logo);
    drop(resources);
    Ok(pdf.finish())
}
