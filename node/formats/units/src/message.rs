//! Sentences that clients can translate: each has an ID, and an English template in `messages.ftl`.
//!
//! Released signatures pass errors and warnings as plain strings, which have no room for an ID. So `message!` returns
//! the English, and records the ID and the arguments in the [`Collector`] of the current request, if there is one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

/// Returns the English of a message: a `&'static str` if it has no arguments, and a `String` otherwise.
///
/// Arguments follow the order of the template.
#[macro_export]
macro_rules! message {
    ($id:literal) => {
        $crate::message::tag($id, $crate::message::template($id))
    };
    ($id:expr, $($value:expr),+ $(,)?) => {
        $crate::message::render($id, &[$(ToString::to_string(&$value)),+])
    };
}

struct Template {
    text: &'static str,
    /// What the comments say about arguments: a name, and "quoted." or "cut to N characters.".
    notes: BTreeMap<&'static str, &'static str>,
}

/// The API's English has no selectors, so reading it needs no Fluent library.
static TEMPLATES: LazyLock<BTreeMap<String, Template>> = LazyLock::new(|| {
    let (mut templates, mut notes) = (BTreeMap::new(), BTreeMap::new());
    for line in include_str!("messages.ftl").lines() {
        if let Some(note) = line.strip_prefix("# $") {
            notes.extend(note.split_once(" is "));
        } else if let Some(entry) = line.strip_prefix("console-detail-")
            && let Some((id, text)) = entry.split_once(" = ")
        {
            let notes = std::mem::take(&mut notes);
            templates.insert(id.replace('-', "."), Template { text, notes });
        }
    }
    templates
});

thread_local! {
    static CURRENT: RefCell<Option<Collector>> = const { RefCell::new(None) };
}

pub struct Message {
    pub id: String,
    pub arguments: BTreeMap<String, String>,
}

/// The messages that one request has created, by their English text.
#[derive(Clone, Default)]
pub struct Collector(Arc<Mutex<BTreeMap<String, Message>>>);

impl Collector {
    /// Returns the current request's collector, for work that continues in another task or thread.
    pub fn current() -> Collector {
        CURRENT.with_borrow(Clone::clone).unwrap_or_default()
    }

    /// Collects the messages that `work` creates.
    pub fn run<T>(&self, work: impl FnOnce() -> T) -> T {
        struct Restore(Option<Collector>);
        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0.take());
            }
        }
        let _restore = Restore(CURRENT.replace(Some(self.clone())));
        work()
    }

    /// Collects the messages that a future creates.
    pub fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        let mut work = Box::pin(work);
        poll_fn(move |context| self.run(|| work.as_mut().poll(context)))
    }

    pub fn messages(&self) -> MutexGuard<'_, BTreeMap<String, Message>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub fn template(id: &str) -> &str {
    debug_assert!(TEMPLATES.contains_key(id), "messages.ftl lacks {id}");
    TEMPLATES.get(id).map_or(id, |template| template.text)
}

/// Gives a sentence an ID, provided that the catalogue lists the ID.
pub fn tag<'a>(id: &str, text: &'a str) -> &'a str {
    record(id, text, BTreeMap::new());
    text
}

/// Transfers the ID of a sentence, if it has one, to another wording.
pub fn reword(old: &str, new: String) -> String {
    let message = Collector::current().messages().remove(old);
    if let Some(message) = message {
        record(&message.id, &new, message.arguments);
    }
    new
}

pub fn render(id: &str, values: &[String]) -> String {
    let mut parts = template(id).split("{ $");
    let mut text = parts.next().unwrap_or_default().to_owned();
    let mut arguments = BTreeMap::new();
    for (part, value) in parts.zip(values) {
        let (name, rest) = part.split_once(" }").unwrap_or_default();
        let note = TEMPLATES.get(id).and_then(|it| it.notes.get(name).copied());
        let mut words = note.unwrap_or_default().split(' ');
        let value = match words.find_map(|word| word.parse::<usize>().ok()) {
            Some(chars_max) => format!("{value:.chars_max$}"),
            None if note == Some("quoted.") => format!("{value:?}"),
            None => value.clone(),
        };
        text.extend([value.as_str(), rest]);
        arguments.insert(name.to_owned(), value);
    }
    record(id, &text, arguments);
    text
}

fn record(id: &str, text: &str, arguments: BTreeMap<String, String>) {
    if let Some(collector) = CURRENT.with_borrow(Clone::clone)
        && TEMPLATES.contains_key(id)
    {
        let (id, text) = (id.to_owned(), text.to_owned());
        collector.messages().insert(text, Message { id, arguments });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_quoted_or_cut_as_the_comments_say() {
        let cut = render("import.code", &["é".repeat(50), "x".repeat(50)]);
        assert_eq!(cut, format!("\"{}\" {}", "é".repeat(40), "x".repeat(50)));
        assert!(render("input.zone", &["a\n{ $b }".into()]).contains(r#""a\n{ $b }""#));
    }
}
