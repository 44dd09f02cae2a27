//! Lists installed fonts with `fontdb`, and adds what the ranking needs to know about each face. Files are mapped and
//! not loaded, because a machine may have gigabytes of fonts.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::SystemTime;

use fontdb::{Database, FaceInfo, Source, Stretch, Style};
use read_fonts::model::{Blob, Font, TableFunction};
use read_fonts::types::Tag;
use read_fonts::{FontRef, TableProvider as _};

pub const FILE_BYTES_MAX: usize = 128 << 20;
pub(crate) const WEIGHT_AXIS: Tag = Tag::new(b"wght");

/// One version of a file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct FontFile {
    pub path: PathBuf,
    pub bytes: u64,
    modified: Option<SystemTime>,
}

/// A face as `fontdb` lists it, which is cheap enough to repeat.
#[derive(Clone)]
pub struct Listed {
    pub file: FontFile,
    id: fontdb::ID,
    database: Arc<Database>,
}

pub struct Face {
    pub file: FontFile,
    /// The position in a collection.
    pub index: u32,
    listed: Listed,
    pub family: String,
    /// The lightest and the heaviest weight, which differ in a variable font.
    pub weights: (u16, u16),
    /// Whether it is upright, proportional and of normal width.
    pub is_plain: bool,
    pub has_shaping_rules: bool,
    pub forbids_embedding: bool,
    pub glyph_count: u32,
    /// The bits of `ulCodePageRange1` in the table `OS/2`.
    pub code_pages: u32,
    /// The first and the last character of each range that it has, in order.
    characters: OnceLock<Vec<(u32, u32)>>,
}

/// Returns the directories in which the user and the system install fonts.
pub(crate) fn system_directories() -> Vec<PathBuf> {
    let variable = |name: &str| env::var_os(name).filter(|value| !value.is_empty());
    let mut all = Vec::from_iter(variable("XDG_DATA_HOME").map(|path| Path::new(&path).join("fonts")));
    if let Some(home) = variable("HOME") {
        all.extend([".local/share/fonts", ".fonts", "Library/Fonts"].map(|path| Path::new(&home).join(path)));
    }
    let shared = variable("XDG_DATA_DIRS").unwrap_or_else(|| "/usr/local/share:/usr/share".into());
    all.extend(env::split_paths(&shared).map(|path| path.join("fonts")));
    all.extend(["/Library/Fonts", "/System/Library/Fonts"].map(PathBuf::from));
    all
}

pub(crate) fn list_file(path: &Path) -> Result<Vec<Listed>, String> {
    FontFile::at(path)?;
    let mut database = Database::new();
    database.load_font_file(path).map_err(|error| error.to_string())?;
    Ok(sorted_faces(database))
}

pub(crate) fn list_directory(path: &Path) -> Vec<Listed> {
    let mut database = Database::new();
    database.load_fonts_dir(path);
    sorted_faces(database)
}

/// Returns the faces in an order that does not depend on the file system.
fn sorted_faces(database: Database) -> Vec<Listed> {
    let database = Arc::new(database);
    let mut faces = Vec::from_iter(database.faces().filter_map(|info| match &info.source {
        Source::File(path) => Some((path, info.index, info.id)),
        Source::Binary(_) | Source::SharedFile(..) => None,
    }));
    faces.sort_unstable();
    let listed = faces.into_iter().filter_map(|(path, _, id)| {
        Some(Listed { file: FontFile::at(path).ok()?, id, database: Arc::clone(&database) })
    });
    listed.collect()
}

impl FontFile {
    fn at(path: &Path) -> Result<FontFile, String> {
        let metadata = fs::metadata(path).map_err(|error| error.to_string())?;
        if !metadata.is_file() || metadata.len() > FILE_BYTES_MAX as u64 {
            return Err(format!("it is not a file of at most {} MiB", FILE_BYTES_MAX >> 20));
        }
        Ok(FontFile { path: path.to_owned(), bytes: metadata.len(), modified: metadata.modified().ok() })
    }
}

impl Listed {
    /// Returns `None` if the face is damaged or has no outlines.
    pub(crate) fn face(&self) -> Option<Arc<Face>> {
        let info = self.database.face(self.id)?;
        self.read(|font| self.describe(info, font)).map(Arc::new)
    }

    fn describe(&self, info: &FaceInfo, font: &FontRef<'_>) -> Option<Face> {
        let has = |tag: &[u8; 4]| font.table_data(Tag::new(tag)).is_some();
        if !has(b"glyf") && !has(b"CFF ") && !has(b"CFF2") {
            return None;
        }
        let (family, os2) = (&info.families.first()?.0, font.os2().ok());
        let axes = font.fvar().and_then(|table| table.axes()).unwrap_or_default();
        let axis = axes.iter().find(|axis| axis.axis_tag() == WEIGHT_AXIS);
        Some(Face {
            file: self.file.clone(),
            index: info.index,
            listed: self.clone(),
            family: family.clone(),
            weights: axis.map_or((info.weight.0, info.weight.0), |axis| {
                (axis.min_value().to_f32() as u16, axis.max_value().to_f32() as u16)
            }),
            is_plain: info.style == Style::Normal && info.stretch == Stretch::Normal && !family.contains("Mono"),
            has_shaping_rules: has(b"GSUB") || has(b"morx"),
            // The value 2 is "Restricted License embedding".
            forbids_embedding: os2.as_ref().is_some_and(|table| table.fs_type() & 0xf == 2),
            glyph_count: font.maxp().ok()?.num_glyphs().into(),
            code_pages: os2.and_then(|table| table.ul_code_page_range_1()).unwrap_or(0),
            characters: OnceLock::new(),
        })
    }

    /// Returns a font that copies each table when it is first used.
    fn open(&self) -> Option<Font> {
        let listed = self.clone();
        let table = move |tag: Tag| listed.read(|font| Some(Blob::from(font.table_data(tag)?.as_bytes().to_vec())));
        Font::new(TableFunction::new(Arc::new(table)), 0)
    }

    fn read<T>(&self, read: impl FnOnce(&FontRef<'_>) -> Option<T>) -> Option<T> {
        self.database.with_face_data(self.id, |file, index| read(&FontRef::from_index(file, index).ok()?))?
    }
}

impl Face {
    pub fn has(&self, character: char) -> bool {
        let ranges = self.characters.get().or_else(|| {
            // A failed read is not remembered: the process may only have run out of file descriptors.
            let font = self.listed.open()?;
            font.tables().cmap().ok()?;
            Some(self.characters.get_or_init(|| character_ranges(&font)))
        });
        let code = u32::from(character);
        let range = ranges.and_then(|all| all.get(all.partition_point(|(_, last)| *last < code)));
        range.is_some_and(|(first, _)| *first <= code)
    }

    /// Returns its weight that is nearest to regular or to bold, and how far that is from it.
    pub fn weight(&self, bold: bool) -> (u16, u16) {
        let wanted: u16 = if bold { 700 } else { 400 };
        let nearest = wanted.max(self.weights.0).min(self.weights.1);
        (nearest, nearest.abs_diff(wanted))
    }
}

fn character_ranges(font: &Font) -> Vec<(u32, u32)> {
    let mut ranges: Vec<(u32, u32)> = Vec::new();
    for (code, _) in font.charmap().unicodes().take(char::MAX as usize).filter(|(_, glyph)| glyph.to_u32() != 0) {
        match ranges.last_mut() {
            Some((_, last)) if code.checked_sub(1) == Some(*last) => *last = code,
            _ => ranges.push((code, code)),
        }
    }
    ranges.sort_unstable();
    ranges
}
