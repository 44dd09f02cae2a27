//! The built-in texts of one crate. Each language is a directory, which is parsed on first use.

use std::collections::HashMap;
use std::path::Path;
use std::sync::OnceLock;

use fluent_syntax::ast::Entry;
use fluent_syntax::{parser, serializer};
use include_dir::Dir;

use crate::message::{self, Message, Mistake, Texts};
use crate::tag::{self, ENGLISH};

/// Embeds a directory with a subdirectory of `.ftl` files for each language.
#[macro_export]
macro_rules! catalogue {
    ($prefix:literal, $directory:tt) => {{
        use $crate::include_dir;
        static FILES: include_dir::Dir<'static> = $crate::include_dir::include_dir!($directory);
        $crate::Catalogue::new($prefix, &FILES)
    }};
}

static COMMON_FILES: Dir<'static> = include_dir::include_dir!("$CARGO_MANIFEST_DIR/text");

/// The wording that the shop, emails and documents share. Every [`crate::Language`] has it under `common.`.
pub static COMMON: Catalogue = Catalogue::new("common", &COMMON_FILES);

/// The built-in texts whose IDs have the same prefix.
#[non_exhaustive]
pub struct Catalogue {
    pub(crate) prefix: &'static str,
    directory: &'static Dir<'static>,
    languages: OnceLock<Vec<(&'static str, OnceLock<Texts>)>>,
}

impl Catalogue {
    pub const fn new(prefix: &'static str, directory: &'static Dir<'static>) -> Catalogue {
        Catalogue { prefix, directory, languages: OnceLock::new() }
    }

    /// Returns the keys of one English file, which is named without its extension.
    pub fn keys_in(&self, file: &str) -> Vec<&str> {
        let files = self.files(ENGLISH);
        let source = files.iter().find(|(stem, _)| *stem == file).map_or("", |(_, source)| *source);
        let messages = message::parse(source).unwrap_or_default();
        Vec::from_iter(messages.iter().filter_map(|(id, _)| {
            let (key, _) = self.texts(ENGLISH)?.messages.get_key_value(id.split_once('.')?.1)?;
            Some(key.as_str())
        }))
    }

    /// Returns every text as Fluent: in a language as far as that is built in, and otherwise in English.
    pub fn template(&self, tag: &str) -> String {
        let resources = |tag: &str| {
            Vec::from_iter(self.files(tag).into_iter().filter_map(|(_, source)| parser::parse(source).ok()))
        };
        let mut translated = HashMap::new();
        for resource in tag::fallbacks(tag).into_iter().flat_map(resources) {
            for entry in resource.body {
                if let Entry::Message(message) = entry {
                    translated.entry(message.id.name).or_insert(message.value);
                }
            }
        }
        let mut template = String::new();
        for mut resource in resources(ENGLISH) {
            for entry in &mut resource.body {
                if let Entry::Message(message) = entry {
                    message.value = translated.remove(message.id.name).flatten();
                }
            }
            template.push_str(&serializer::serialize(&resource));
            template.push('\n');
        }
        template
    }

    /// Lists what is wrong or missing in the built-in languages. One without any `staff` file needs none of them.
    pub fn problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        for tag in self.tags() {
            let texts = self.read(tag, &mut problems);
            for (key, message) in &texts.messages {
                if let Err((_, reason)) = self.check(key, message) {
                    problems.push(format!("{tag}: {key}: {reason}"));
                }
            }
            let is_for_staff = self.files(tag).iter().any(|(file, _)| file.starts_with("staff"));
            for (file, _) in self.files(ENGLISH) {
                if is_for_staff || !file.starts_with("staff") {
                    problems.extend(self.keys_in(file).into_iter().filter_map(|key| self.omission(&texts, key)));
                }
            }
        }
        problems.sort();
        problems
    }

    fn omission(&self, texts: &Texts, key: &str) -> Option<String> {
        let Some(message) = texts.messages.get(key) else { return Some(format!("{}: {key} is missing", texts.tag)) };
        // The values in the console's errors may be English phrases, which a translation leaves out.
        let english = self.english(key).filter(|_| self.prefix != "console")?;
        let is_shown = |name: &str| english.plain.contains(&format!("{{{}}}", &name[1..]));
        let (_, name) = english.names.iter().find(|(_, name)| is_shown(name) && !message.uses(name))?;
        Some(format!("{}: {key} lacks {name}", texts.tag))
    }

    pub(crate) fn check(&self, key: &str, message: &Message) -> Result<(), Mistake> {
        match self.english(key) {
            Some(english) => message.check(english),
            None => Err(unknown_id(&format!("{}.{key}", self.prefix), message)),
        }
    }

    pub(crate) fn english(&self, key: &str) -> Option<&Message> {
        self.texts(ENGLISH)?.messages.get(key)
    }

    pub(crate) fn tags(&self) -> Vec<&'static str> {
        Vec::from_iter(self.directory.dirs().map(|dir| name(dir.path())))
    }

    pub(crate) fn texts(&self, tag: &str) -> Option<&Texts> {
        let unread = || Vec::from_iter(self.tags().into_iter().map(|tag| (tag, OnceLock::new())));
        let (_, texts) = self.languages.get_or_init(unread).iter().find(|(other, _)| *other == tag)?;
        // Each catalogue has a test for its problems.
        Some(texts.get_or_init(|| self.read(tag, &mut Vec::new())))
    }

    fn read(&self, tag: &str, problems: &mut Vec<String>) -> Texts {
        let mut texts = Texts::new(tag);
        for (file, source) in self.files(tag) {
            if let Err((offset, reason)) = self.add(source, &mut texts) {
                let line = message::line_at(source.as_bytes(), offset);
                problems.push(format!("{tag}/{file}.ftl, line {line}: {reason}"));
            }
        }
        texts
    }

    fn add(&self, source: &str, texts: &mut Texts) -> Result<(), Mistake> {
        for (id, message) in message::parse(source)? {
            match id.split_once('.') {
                Some((prefix, key)) if prefix == self.prefix => texts.insert(key, message)?,
                _ => return Err(unknown_id(&id, &message)),
            }
        }
        Ok(())
    }

    fn files(&self, tag: &str) -> Vec<(&'static str, &'static str)> {
        let files = self.directory.dirs().filter(|dir| name(dir.path()) == tag).flat_map(|dir| dir.files());
        Vec::from_iter(files.filter_map(|file| Some((name(file.path()).strip_suffix(".ftl")?, file.contents_utf8()?))))
    }
}

fn name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

pub(crate) fn unknown_id(id: &str, message: &Message) -> Mistake {
    let id = id.trim_end_matches('.').replace('.', "-");
    (message.offset, format!("`{id}` is not a known text. `onsale languages template` lists them all"))
}
