//! Lists font files and describes their faces. It reads only a few small tables, because a machine may have gigabytes
//! of fonts.

use std::collections::BTreeSet;
use std::env;
use std::fs::{self, File};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::SystemTime;

use read_fonts::model::attribute::{Style, Width};
use read_fonts::model::{Blob, Font, TableFunction};
use read_fonts::types::{NameId, Tag};
use read_fonts::{FontData, FontRead as _, TTCHeader, TableDirectory, TableProvider as _};

pub const FILE_BYTES_MAX: usize = 128 << 20;
pub const WEIGHT_AXIS: Tag = Tag::new(b"wght");

const FILES_MAX: usize = 10_000;
const DEPTH_MAX: u8 = 8;
const FACES_PER_FILE_MAX: usize = 128;
/// Holds the list of a collection's faces, or of a face's tables.
const HEADER_BYTES: u32 = 2048;
const TABLE_BYTES_MAX: u32 = 4 << 20;

/// One version of a file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct FontFile {
    pub path: PathBuf,
    pub bytes: u64,
    modified: Option<SystemTime>,
}

/// One font in a file.
pub struct Face {
    pub file: FontFile,
    /// The position in a collection.
    pub index: u32,
    offset: u32,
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
pub fn system_directories() -> Vec<PathBuf> {
    let variable = |name: &str| env::var_os(name).filter(|value| !value.is_empty());
    let mut all = Vec::from_iter(variable("XDG_DATA_HOME").map(|it| Path::new(&it).join("fonts")));
    if let Some(home) = variable("HOME") {
        all.extend(
            [".local/share/fonts", ".fonts", "Library/Fonts"].map(|it| Path::new(&home).join(it)),
        );
    }
    let shared = variable("XDG_DATA_DIRS").unwrap_or_else(|| "/usr/local/share:/usr/share".into());
    all.extend(env::split_paths(&shared).map(|path| path.join("fonts")));
    all.extend(["/Library/Fonts", "/System/Library/Fonts"].map(PathBuf::from));
    all
}

/// Returns the font files below some directories, in an order that does not depend on the file system.
pub fn list(directories: &[PathBuf]) -> Vec<FontFile> {
    let (mut files, mut visited) = (Vec::new(), BTreeSet::new());
    let mut pending = Vec::from_iter(directories.iter().rev().map(|it| (it.clone(), 0)));
    while files.len() < FILES_MAX
        && let Some((path, depth)) = pending.pop()
    {
        let extension = path.extension().unwrap_or_default();
        if ["ttf", "otf", "ttc", "otc"]
            .iter()
            .any(|it| extension.eq_ignore_ascii_case(it))
        {
            files.extend(FontFile::at(&path).ok());
        } else if depth < DEPTH_MAX
            && let Ok(entries) = fs::read_dir(&path)
            && visited.insert(fs::canonicalize(&path).ok())
        {
            let paths = BTreeSet::from_iter(entries.flatten().map(|entry| entry.path()));
            pending.extend(paths.into_iter().rev().map(|it| (it, depth + 1)));
        }
    }
    files
}

impl FontFile {
    pub fn at(path: &Path) -> Result<FontFile, String> {
        let metadata = fs::metadata(path).map_err(|error| error.to_string())?;
        if !metadata.is_file() || metadata.len() > FILE_BYTES_MAX as u64 {
            return Err(format!(
                "it is not a file of at most {} MiB",
                FILE_BYTES_MAX >> 20
            ));
        }
        // A file that cannot be read is not listed, so it counts as new once its permissions are corrected.
        File::open(path).map_err(|error| error.to_string())?;
        Ok(FontFile {
            path: path.to_owned(),
            bytes: metadata.len(),
            modified: metadata.modified().ok(),
        })
    }

    /// Returns the faces that have outlines. A damaged file has none.
    pub fn faces(&self) -> Vec<Arc<Face>> {
        let header = read_part(&self.path, 0, HEADER_BYTES).unwrap_or_default();
        let offsets = match TTCHeader::read(FontData::new(&header)) {
            Ok(collection) if header.starts_with(b"ttcf") => Vec::from_iter(
                collection
                    .table_directory_offsets()
                    .iter()
                    .map(|it| it.get()),
            ),
            _ => vec![0],
        };
        let faces = (0..).zip(offsets).take(FACES_PER_FILE_MAX);
        faces
            .filter_map(|(index, offset)| self.face(index, offset).map(Arc::new))
            .collect()
    }

    fn face(&self, index: u32, offset: u32) -> Option<Face> {
        let (font, tables) = self.open(offset)?;
        let has = |tag: &[u8; 4]| tables.contains(&Tag::new(tag));
        if !has(b"glyf") && !has(b"CFF ") && !has(b"CFF2") {
            return None;
        }
        let family = name(&font, NameId::TYPOGRAPHIC_FAMILY_NAME)
            .or_else(|| name(&font, NameId::FAMILY_NAME))
            .unwrap_or_default();
        let (attributes, os2) = (font.default_attributes(), font.tables().os2().ok());
        let weight = attributes.weight.value() as u16;
        let axis = font.axes().get_by_tag(WEIGHT_AXIS);
        Some(Face {
            file: self.clone(),
            index,
            offset,
            weights: axis.map_or((weight, weight), |it| {
                (it.min_value() as u16, it.max_value() as u16)
            }),
            is_plain: attributes.style == Style::Normal
                && attributes.width == Width::NORMAL
                && !family.contains("Mono"),
            family,
            has_shaping_rules: has(b"GSUB") || has(b"morx"),
            // The value 2 is "Restricted License embedding".
            forbids_embedding: os2.as_ref().is_some_and(|it| it.fs_type() & 0xf == 2),
            glyph_count: font.tables().maxp().ok()?.num_glyphs().into(),
            code_pages: os2.and_then(|it| it.ul_code_page_range_1()).unwrap_or(0),
            characters: OnceLock::new(),
        })
    }

    /// Returns a font that reads each table when it is first used, and the tags of its complete tables.
    fn open(&self, offset: u32) -> Option<(Font, Vec<Tag>)> {
        let header = read_part(&self.path, offset, HEADER_BYTES)?;
        let mut tables = TableDirectory::read(FontData::new(&header))
            .ok()?
            .table_records()
            .to_vec();
        tables.retain(|it| u64::from(it.offset()) + u64::from(it.length()) <= self.bytes);
        let (tags, path) = (
            Vec::from_iter(tables.iter().map(|it| it.tag())),
            self.path.clone(),
        );
        let read = move |tag: Tag| -> Option<Blob> {
            let table = tables
                .iter()
                .find(|it| it.tag() == tag && it.length() <= TABLE_BYTES_MAX)?;
            read_part(&path, table.offset(), table.length()).map(Blob::from)
        };
        Some((Font::new(TableFunction::new(Arc::new(read)), 0)?, tags))
    }
}

impl Face {
    pub fn has(&self, character: char) -> bool {
        let ranges = self.characters.get().or_else(|| {
            // A failed read is not remembered: the process may only have run out of file descriptors.
            let (font, _) = self.file.open(self.offset)?;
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
    for (code, _) in font
        .charmap()
        .unicodes()
        .take(char::MAX as usize)
        .filter(|(_, glyph)| glyph.to_u32() != 0)
    {
        match ranges.last_mut() {
            Some((_, last)) if code.checked_sub(1) == Some(*last) => *last = code,
            _ => ranges.push((code, code)),
        }
    }
    ranges.sort_unstable();
    ranges
}

pub fn name(font: &Font, id: NameId) -> Option<String> {
    Some(
        font.names()
            .get(id)?
            .english_or_first()?
            .name()
            .chars()
            .take(200)
            .collect(),
    )
}

fn read_part(path: &Path, offset: u32, bytes_max: u32) -> Option<Vec<u8>> {
    let (mut file, mut bytes) = (
        File::open(path).ok()?,
        Vec::with_capacity(bytes_max as usize),
    );
    file.seek(SeekFrom::Start(offset.into())).ok()?;
    file.take(bytes_max.into()).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}
