//! Adds the file and line to an error about a key of an event file.

use std::path::PathBuf;

use anyhow::anyhow;
use onsale_api::problem::Problem;
use toml::de::DeTable;

pub struct Source {
    pub path: PathBuf,
    pub text: String,
}

impl Source {
    /// Returns whether `[queue]` has a key, as opposed to leaving it at its default.
    pub(crate) fn has_queue_key(&self, key: &str) -> bool {
        onsale_prices::policy::has_key(&self.text, &["queue", key])
    }

    /// Prefixes an error with the file and line. Its message must start with the key, such as `rules.hold_ttl_s`.
    pub(crate) fn locate(&self, error: impl Into<anyhow::Error>) -> anyhow::Error {
        let cause = match error.into().downcast::<Problem>() {
            Ok(problem) => problem.detail,
            Err(error) => format!("{error:#}").into(),
        };
        let key = cause.split([' ', ':']).next().unwrap_or_default();
        match self.line(key.trim_matches('`')) {
            Some(line) => anyhow!("{}: line {line}: {cause}", self.path.display()),
            None => anyhow!("{}: {cause}", self.path.display()),
        }
    }

    /// Returns the line of a key or, if the file leaves it out, of its table.
    fn line(&self, key: &str) -> Option<usize> {
        let file = DeTable::parse(&self.text).ok()?.into_inner();
        // In a season file each event has its own times, so the line is ambiguous.
        if file.contains_key("season") && key.ends_with("_at") {
            return None;
        }
        let mut names = key.split('.');
        let first = names.next()?;
        // Errors name the keys of `[queue]` without their table.
        let in_queue = || file.get("queue")?.get_ref().get(first);
        let mut value = file.get(first).or_else(in_queue)?;
        for name in names {
            value = value.get_ref().get(name).unwrap_or(value);
        }
        Some(self.text.get(..value.span().start)?.split('\n').count())
    }
}
