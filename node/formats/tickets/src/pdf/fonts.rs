//! Finds and reads font files: those of the configuration, then the system's.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};
use std::{env, fs};

use subsetter::GlyphRemapper;
use ttf_parser::{Face, name_id};

use super::subsets::Subsets;

const FILE_BYTES_MAX: usize = 128 << 20;

/// The system's fonts by file name, in order of preference. Only the first that exists in each row is read, so a
/// thousand installed fonts do not delay startup.
const PREFERRED: [&[&str]; 5] = [
    &[
        "notosans-regular.ttf",
        "liberationsans-regular.ttf",
        "arial.ttf",
    ],
    &[
        "notosans-bold.ttf",
        "liberationsans-bold.ttf",
        "arial bold.ttf",
    ],
    &["dejavusans.ttf"],
    &["dejavusans-bold.ttf"],
    &[
        "wqy-microhei.ttc",
        "notosanscjk-regular.ttc",
        "notosanscjksc-regular.otf",
        "sourcehansanssc-regular.otf",
        "wqy-zenhei.ttc",
        "droidsansfallbackfull.ttf",
        "arial unicode.ttf",
    ],
];

/// If no preferred font covers Chinese, this limits how many other large font files are tried.
const CANDIDATES_MAX: usize = 16;
const CHINESE_BYTES_MIN: u64 = 2 << 20;

static SYSTEM: LazyLock<Vec<Arc<Font>>> = LazyLock::new(system_fonts);

/// Fonts in order of preference. The default has none, which leaves the Helvetica of every PDF viewer.
#[derive(Clone, Default)]
pub struct Fonts(pub(super) Vec<Arc<Font>>);

#[derive(Debug, thiserror::Error)]
#[error("cannot use the font {}: {reason}. Specify a .ttf, .otf or .ttc file in notifications.fonts", path.display())]
pub struct FontError {
    path: PathBuf,
    reason: String,
}

pub(super) struct Font {
    pub data: Vec<u8>,
    /// The face's position in a collection.
    pub index: u32,
    pub name: String,
    pub family: String,
    pub subsets: Subsets,
}

impl Fonts {
    /// Reads the given files, and adds the system's fonts after them.
    pub fn load(files: &[PathBuf]) -> Result<Fonts, FontError> {
        let mut fonts = Vec::new();
        for path in files {
            fonts.push(Font::read(path).map_err(|reason| FontError {
                path: path.clone(),
                reason,
            })?);
        }
        fonts.extend(SYSTEM.iter().cloned());
        Ok(Fonts(fonts))
    }

    /// Returns a warning for the operator if Chinese cannot be printed.
    pub fn warning(&self) -> Option<&'static str> {
        let has_chinese = self.0.iter().any(|font| font.has_chinese());
        (!has_chinese).then_some(
            "no font has Chinese characters, so PDF tickets show question marks instead. The tickets are still \
             valid. Install a font such as fonts-wqy-microhei, or set notifications.fonts, and restart the node",
        )
    }
}

impl Font {
    fn read(path: &Path) -> Result<Arc<Font>, String> {
        let data = units::file::read(path, FILE_BYTES_MAX).map_err(|error| error.to_string())?;
        // Collections for East Asia start with the Japanese forms. Prefer Simplified Chinese.
        let faces = ttf_parser::fonts_in_collection(&data).unwrap_or(1).min(64);
        let is_simplified = |face: Face<'_>| name(&face, name_id::FAMILY).ends_with("SC");
        let index = (0..faces).find(|index| Face::parse(&data, *index).is_ok_and(is_simplified));
        let index = index.unwrap_or(0);
        let face = Face::parse(&data, index)
            .map_err(|error| format!("it is not a valid font ({error})"))?;
        subsetter::subset(&data, index, &GlyphRemapper::new())
            .map_err(|error| format!("it cannot be embedded in a PDF ({error})"))?;
        let family = name(&face, name_id::FAMILY);
        let name = name(&face, name_id::POST_SCRIPT_NAME);
        Ok(Arc::new(Font {
            data,
            index,
            name,
            family,
            subsets: Subsets::default(),
        }))
    }

    pub fn face(&self) -> Face<'_> {
        Face::parse(&self.data, self.index).expect("`Font::read` validated the face")
    }

    fn has_chinese(&self) -> bool {
        let face = self.face();
        "张门票".chars().all(|it| face.glyph_index(it).is_some())
    }
}

fn name(face: &Face<'_>, id: u16) -> String {
    let names = face.names().into_iter().filter(|name| name.name_id == id);
    names
        .filter_map(|name| name.to_string())
        .find(|name| name.is_ascii())
        .unwrap_or_default()
}

fn system_fonts() -> Vec<Arc<Font>> {
    let shared = env::var_os("XDG_DATA_DIRS").filter(|paths| !paths.is_empty());
    let shared = shared.unwrap_or_else(|| "/usr/local/share:/usr/share".into());
    let user = env::var_os("HOME").map(|home| Path::new(&home).join(".local/share"));
    let directories = user
        .into_iter()
        .chain(env::split_paths(&shared))
        .map(|path| path.join("fonts"));
    let mut files: BTreeMap<String, PathBuf> = BTreeMap::new();
    for directory in
        directories.chain(["/Library/Fonts", "/System/Library/Fonts"].map(PathBuf::from))
    {
        list(&directory, 4, &mut files);
    }
    let first = |names: &&[&str]| names.iter().find_map(|it| Font::read(files.get(*it)?).ok());
    let mut fonts: Vec<_> = PREFERRED.iter().filter_map(first).collect();
    if !fonts.iter().any(|font| font.has_chinese()) {
        let other = files
            .values()
            .filter(|path| fs::metadata(path).is_ok_and(|file| file.len() >= CHINESE_BYTES_MIN))
            .take(CANDIDATES_MAX)
            .filter_map(|path| Font::read(path).ok())
            .find(|font| font.has_chinese());
        fonts.extend(other);
    }
    fonts
}

/// Collects the font files below a directory by their names in lower case.
fn list(directory: &Path, depth: u8, files: &mut BTreeMap<String, PathBuf>) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().to_lowercase();
        if [".ttf", ".otf", ".ttc"].iter().any(|it| name.ends_with(it)) {
            files.entry(name).or_insert_with(|| entry.path());
        } else if depth > 0 {
            list(&entry.path(), depth - 1, files);
        }
    }
}
