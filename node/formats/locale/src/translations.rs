//! Reads and checks the operator's language files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, fs, io};

use icu_locale_core::Locale;

use crate::catalogue::{COMMON, Catalogue, unknown_id};
use crate::message::{self, Message, Mistake, Texts, line_at};
use crate::tag::canonical_tag;
use crate::toml_file::{self, DatePhrases};

/// The files with which an operator adds languages and replaces texts. The default has none. Cloning is cheap.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Translations(pub(crate) Vec<Arc<File>>);

#[derive(Default)]
pub(crate) struct File {
    path: PathBuf,
    source: String,
    pub tag: String,
    /// The texts by their catalogue's prefix.
    pub texts: BTreeMap<String, Texts>,
    pub date_locale: Option<String>,
    /// Only a TOML file has these.
    pub date_phrases: Option<DatePhrases>,
}

impl Translations {
    /// Reads the `.ftl` and `.toml` files of a directory, and checks their syntax. An empty name gives no files.
    pub fn load(directory: &str) -> Result<Translations, String> {
        if directory.is_empty() {
            return Ok(Translations::default());
        }
        let unreadable = |error: io::Error| {
            format!("cannot read the language files in {directory}: {error}. Check `notifications.languages_dir`")
        };
        let mut found = Vec::new();
        for entry in fs::read_dir(directory).map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            let name = entry.file_name().to_string_lossy().to_ascii_lowercase();
            if let Some((stem, extension @ ("ftl" | "toml"))) = name.rsplit_once('.')
                && !name.starts_with('.')
            {
                found.push((extension == "toml", stem.to_owned(), entry.path()));
            }
        }
        // A Fluent file takes precedence over the TOML file of its language.
        found.sort();
        let mut files = Vec::new();
        for (is_toml, stem, path) in found {
            files.push(Arc::new(File::read(&path, &stem, is_toml)?));
        }
        Ok(Translations(files))
    }

    /// Checks the IDs and placeholders that belong to one catalogue or to the common one.
    pub fn check(&self, catalogue: &Catalogue) -> Result<(), String> {
        let reports_unknown = false;
        self.0.iter().try_for_each(|file| file.check(&[catalogue], reports_unknown))
    }

    /// Checks every ID and placeholder against all catalogues of the program.
    pub fn check_all(&self, catalogues: &[&Catalogue]) -> Result<(), String> {
        let reports_unknown = true;
        self.0.iter().try_for_each(|file| file.check(catalogues, reports_unknown))
    }

    /// Returns each file with its number of texts.
    pub fn files(&self) -> Vec<(&Path, usize)> {
        let count = |file: &File| file.texts.values().map(|texts| texts.messages.len()).sum::<usize>();
        Vec::from_iter(self.0.iter().map(|file| (file.path.as_path(), count(file))))
    }
}

impl File {
    fn read(path: &Path, stem: &str, is_toml: bool) -> Result<File, String> {
        let refuse = |reason: &str| format!("cannot use the language file {}: {reason}", path.display());
        let tag = canonical_tag(stem)
            .ok_or_else(|| refuse("its name is not a language tag. Name it like it.ftl or pt-BR.ftl"))?;
        let source = onsale_units::file::read_to_string(path, onsale_units::file::SETTINGS_BYTES_MAX)
            .map_err(|error| refuse(&error.to_string()))?;
        let mut file = File { path: path.to_owned(), source: source.replace("\r\n", "\n"), tag, ..File::default() };
        file.parse(is_toml).map_err(|mistake| file.describe(mistake))?;
        Ok(file)
    }

    fn parse(&mut self, is_toml: bool) -> Result<(), Mistake> {
        let messages = if is_toml {
            toml_file::parse(&self.source, self.date_phrases.get_or_insert_default())?
        } else {
            message::parse(&self.source)?
        };
        for (id, message) in messages {
            if id == "date.locale" {
                self.date_locale = Some(date_locale(&message)?);
                continue;
            }
            let (prefix, key) = id.split_once('.').unwrap_or((id.as_str(), ""));
            self.texts.entry(prefix.to_owned()).or_insert_with(|| Texts::new(&self.tag)).insert(key, message)?;
        }
        Ok(())
    }

    /// Reports the first mistake in the file. With `reports_unknown`, an ID of any other catalogue is a mistake.
    fn check(&self, catalogues: &[&Catalogue], reports_unknown: bool) -> Result<(), String> {
        let mut mistakes = Vec::new();
        for (prefix, texts) in &self.texts {
            let catalogue = catalogues.iter().copied().chain([&COMMON]).find(|known| known.prefix == prefix.as_str());
            for (key, message) in &texts.messages {
                mistakes.extend(match catalogue {
                    Some(catalogue) => catalogue.check(key, message).err(),
                    None => reports_unknown.then(|| unknown_id(&format!("{prefix}.{key}"), message)),
                });
            }
        }
        mistakes.into_iter().min().map_or(Ok(()), |first| Err(self.describe(first)))
    }

    fn describe(&self, (offset, reason): Mistake) -> String {
        // The placeholders of TOML files have no dollar sign.
        let reason = if self.date_phrases.is_some() { reason.replace('$', "") } else { reason };
        let line = line_at(self.source.as_bytes(), offset);
        format!("cannot use the language file {}, line {line}: {reason}", self.path.display())
    }
}

fn date_locale(message: &Message) -> Result<String, Mistake> {
    let tag = canonical_tag(&message.plain).filter(|tag| Locale::try_from_str(tag).is_ok());
    tag.ok_or_else(|| (message.offset, "`date-locale` must be a language tag, such as en-US".to_owned()))
}

impl PartialEq for File {
    fn eq(&self, other: &File) -> bool {
        self.tag == other.tag && self.source == other.source
    }
}

impl Eq for File {}

impl fmt::Debug for File {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.path, f)
    }
}
