//! Sentences that clients can translate: each has an ID, and an English template in `messages.ftl`.
//!
//! Errors and warnings travel as plain strings. So `message!` returns the English, and records the ID and the arguments
//! in the [`Collector`] of the current request, if there is one.

mod catalogue;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use self::catalogue::{Part, Style, TEMPLATES};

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

/// Returns the English of a message without arguments.
pub fn template(id: &str) -> &str {
    let parts = TEMPLATES.get(id).map(Vec::as_slice);
    if let Some(&[Part::Text(text)]) = parts {
        return text;
    }
    debug_assert!(parts.is_some(), "messages.ftl lacks {id}");
    id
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
    debug_assert!(TEMPLATES.contains_key(id), "messages.ftl lacks {id}");
    let Some(parts) = TEMPLATES.get(id) else {
        return id.to_owned();
    };
    let (mut text, mut arguments, mut values) = (String::new(), BTreeMap::new(), values.iter());
    for part in parts {
        match *part {
            Part::Text(words) => text.push_str(words),
            Part::Argument(name, style) => {
                let value = values.next().map_or("", String::as_str);
                let value = match style {
                    Style::Plain => value.to_owned(),
                    Style::Quoted => format!("{value:?}"),
                    Style::Cut { chars_max } => format!("{value:.chars_max$}"),
                };
                text.push_str(&value);
                arguments.insert(name.to_owned(), value);
            }
        }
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
