//! Finds the font for some characters: among those of the configuration, then among all that are installed.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::sync::{Arc, LazyLock, Mutex};
use std::time::{Duration, Instant};

use onsale_units::lock;
use read_fonts::model::Blob;
use unicode_script::Script;

use super::faces::{self, FILE_BYTES_MAX, Face, FontFile, Listed};
use super::font::Font;
use super::ranking::{Forms, Purpose, PurposeKey, rank};

/// How long it may take until a newly installed font is used.
pub(super) const LISTING_AGE_MAX: Duration = Duration::from_secs(10);

static SYSTEM: LazyLock<Fonts> = LazyLock::new(|| Fonts::new(&[], faces::system_directories()));

/// Fonts in order of preference. The default has none, which leaves the Helvetica of every PDF viewer.
#[derive(Clone, Default)]
pub struct Fonts(Arc<Mutex<Library>>);

#[derive(Debug, thiserror::Error)]
#[error("cannot use the font {}: {reason}. Specify a .ttf, .otf or .ttc file in notifications.fonts", path.display())]
pub struct FontError {
    path: PathBuf,
    reason: String,
}

#[derive(Default)]
struct Library {
    configured: Vec<PathBuf>,
    directories: Vec<PathBuf>,
    listed_at: Option<Instant>,
    files: Vec<FontFile>,
    /// The faces of `files`. Those of the configuration come first.
    faces: Vec<Arc<Face>>,
    configured_faces: usize,
    rankings: BTreeMap<PurposeKey, Vec<u32>>,
    loaded: Loaded,
}

/// The files in memory, most recently used first. Together they have at most `FILE_BYTES_MAX`.
#[derive(Default)]
struct Loaded(VecDeque<LoadedFile>);

struct LoadedFile {
    file: FontFile,
    content: Blob,
    /// The fonts by their index in the file and their weight.
    fonts: BTreeMap<(u32, u16), Option<Arc<Font>>>,
}

impl Fonts {
    /// Checks the given files, which come before the system's fonts. A font is loaded when a PDF first needs it.
    pub fn load(files: &[PathBuf]) -> Result<Fonts, FontError> {
        if files.is_empty() {
            return Ok(SYSTEM.clone());
        }
        for path in files {
            let error = |reason: String| FontError { path: path.clone(), reason };
            let listed = faces::list_file(path).map_err(error)?;
            if listed.iter().all(|listed| listed.face().is_none()) {
                return Err(error("it is not a valid font, or has no outlines".into()));
            }
        }
        Ok(Fonts::new(files, faces::system_directories()))
    }

    pub(super) fn new(files: &[PathBuf], directories: Vec<PathBuf>) -> Fonts {
        Fonts(Arc::new(Mutex::new(Library { configured: files.to_vec(), directories, ..Library::default() })))
    }

    /// Returns a warning for the operator if Chinese cannot be printed.
    pub fn warning(&self) -> Option<&'static str> {
        self.refresh(LISTING_AGE_MAX);
        (!self.has('门')).then_some(
            "no font has Chinese characters, so PDF tickets show question marks instead. The tickets are still \
             valid. Install a font such as fonts-noto-cjk, or set notifications.fonts",
        )
    }

    /// Looks for added, changed and removed files, unless that was done within `age_max`.
    pub(super) fn refresh(&self, age_max: Duration) {
        let mut library = lock(&self.0);
        if library.listed_at.is_none_or(|at| at.elapsed() >= age_max) {
            library.list();
            library.listed_at = Some(Instant::now());
        }
    }

    /// Changes whenever the fonts may have changed.
    pub(super) fn version(&self) -> Option<Instant> {
        self.refresh(LISTING_AGE_MAX);
        lock(&self.0).listed_at
    }

    pub(super) fn has(&self, character: char) -> bool {
        let purpose = Purpose { script: Script::from(character), forms: Forms::Simplified, bold: false };
        self.find(&[character], purpose).is_some()
    }

    pub(super) fn find(&self, characters: &[char], purpose: Purpose) -> Option<Arc<Font>> {
        let mut library = lock(&self.0);
        let Library { faces, configured_faces, rankings, loaded, .. } = &mut *library;
        let ranking = rankings.entry(purpose.key()).or_insert_with(|| rank(faces, *configured_faces, purpose));
        ranking
            .iter()
            .map(|at| &faces[*at as usize])
            .filter(|face| characters.iter().all(|c| face.has(*c)))
            .filter_map(|face| loaded.font(face, purpose.bold))
            .find(|font| characters.iter().all(|c| font.can_draw(*c)))
    }
}

impl Library {
    fn list(&mut self) {
        let configured = self.configured.iter().filter_map(|path| faces::list_file(path).ok());
        let mut listed = Vec::from_iter(configured.flatten());
        let configured = listed.len();
        listed.extend(self.directories.iter().flat_map(|path| faces::list_directory(path)));
        let files = Vec::from_iter(listed.iter().map(|face| face.file.clone()));
        if files == self.files {
            return;
        }
        self.faces = listed[..configured].iter().filter_map(Listed::face).collect();
        self.configured_faces = self.faces.len();
        // The hidden families of macOS include one with a placeholder for every character.
        let installed = listed[configured..].iter().filter_map(Listed::face);
        self.faces.extend(installed.filter(|face| !face.forbids_embedding && !face.family.starts_with('.')));
        self.rankings.clear();
        self.loaded.0.retain(|entry| files.contains(&entry.file));
        self.files = files;
    }
}

impl Loaded {
    fn font(&mut self, face: &Face, bold: bool) -> Option<Arc<Font>> {
        // Comparing paths as strings is faster than by their components.
        let cached = self.0.iter().position(|entry| entry.file.path.as_os_str() == face.file.path.as_os_str());
        let mut loaded = match cached {
            Some(at) => self.0.remove(at)?,
            None => {
                let mut bytes = face.file.bytes;
                self.0.retain(|entry| {
                    bytes += entry.file.bytes;
                    bytes <= FILE_BYTES_MAX as u64
                });
                let mut content = onsale_units::file::read(&face.file.path, face.file.bytes as usize).ok()?;
                content.shrink_to_fit();
                LoadedFile { file: face.file.clone(), content: content.into(), fonts: BTreeMap::new() }
            }
        };
        let (weight, _) = face.weight(bold);
        let font = loaded.fonts.entry((face.index, weight));
        let font = font.or_insert_with(|| Font::new(loaded.content.clone(), face.index, weight).map(Arc::new)).clone();
        self.0.push_front(loaded);
        font
    }
}
