//! `onsale languages`: prints a template for a language file, and checks such files as a starting node does.

use std::io::{self, Write as _};
use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use onsale_locale::{Catalogue, Translations, canonical_tag};

use crate::config::Config;

/// Every catalogue of the program, with the console's last.
static CATALOGUES: [&Catalogue; 4] =
    [&onsale_locale::COMMON, &onsale_shop::CATALOGUE, &onsale_post::CATALOGUE, &onsale_http::CATALOGUE];

/// Arguments of the subcommand.
#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
}

#[derive(clap::Subcommand, Debug)]
enum Action {
    /// Print a language file with every text. Texts that are not built in for the language are in English.
    Template {
        /// A language tag, such as it or pt-BR.
        #[arg(default_value = "en")]
        language: String,
        /// Leave out the texts of the console.
        #[arg(long)]
        without_console: bool,
    },
    /// Check language files before a restart.
    Check {
        /// The directory of the files.
        #[arg(required_unless_present = "config")]
        directory: Option<String>,
        /// Check the directory that this TOML configuration file names.
        #[arg(long, value_name = "FILE", conflicts_with = "directory")]
        config: Option<PathBuf>,
    },
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let output = match args.action {
        Action::Template { language, without_console } => template(&language, without_console)?,
        Action::Check { config: Some(file), .. } => check(&Config::read(&file)?.notifications.languages_dir)?,
        Action::Check { directory, .. } => check(&directory.unwrap_or_default())?,
    };
    match io::stdout().write_all(output.as_bytes()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result.context("cannot write to standard output"),
    }
}

/// Reads and checks the operator's files.
pub(crate) fn load(directory: &str) -> anyhow::Result<Translations> {
    let translations = Translations::load(directory).map_err(anyhow::Error::msg)?;
    translations.check_all(&CATALOGUES).map_err(anyhow::Error::msg)?;
    Ok(translations)
}

fn check(directory: &str) -> anyhow::Result<String> {
    ensure!(!directory.is_empty(), "no directory is named. Set `notifications.languages_dir`");
    let translations = load(directory)?;
    let files = translations.files();
    ensure!(!files.is_empty(), "{directory} has no language files. Name them like it.ftl or pt-BR.ftl");
    let lines = files.iter().map(|(path, count)| format!("{} is valid. Texts: {count}\n", path.display()));
    Ok(String::from_iter(lines))
}

fn template(language: &str, without_console: bool) -> anyhow::Result<String> {
    let tag = canonical_tag(language)
        .with_context(|| format!("`{language}` is not a language tag. Use one like it or pt-BR"))?;
    let mut text = format!(
        "### Save this file as {tag}.ftl in `notifications.languages_dir`. Delete the texts that you do not change.\n\n"
    );
    for catalogue in &CATALOGUES[..CATALOGUES.len() - usize::from(without_console)] {
        text.push_str(&catalogue.template(&tag));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use onsale_locale::Languages;

    use super::*;

    #[test]
    fn buyers_have_the_same_languages_everywhere() {
        for catalogue in &CATALOGUES[..3] {
            let languages = Languages::new(catalogue, &Translations::default());
            let tags = Vec::from_iter(languages.all().iter().map(|it| it.tag()));
            assert_eq!(tags, ["en", "de", "es", "fr", "ja", "zh"]);
        }
    }

    #[test]
    fn template_is_a_valid_file_with_every_text() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("it.ftl"), template("FR_ca", false).unwrap()).unwrap();
        let translations = load(directory.path().to_str().unwrap()).unwrap();
        for catalogue in CATALOGUES {
            let languages = Languages::new(catalogue, &translations);
            let (copy, french) = (languages.find("it"), languages.find("fr"));
            for key in french.keys() {
                assert_eq!(copy.text(key), french.text(key), "{key}");
            }
        }
    }
}
