//! Sentences that clients can translate: each has an ID, and an English template in `messages.txt`.
//!
//! Released signatures pass errors and warnings as plain strings, which have no room for an ID. So `message!` returns
//! the English, and records the ID and the arguments in the [`Collector`] of the current request, if there is one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

/// Returns the English of a message: a `&'static str` if it has no arguments, and a `String` otherwise.
///
/// Arguments follow the order of the template. There, `{name:?}` quotes a value and `{name:.40}` truncates it.
#[doc(hidden)]
#[macro_export]
macro_rules! message {
    ($id:literal) => {
        $crate::message::tag($id, $crate::message::template($id))
    };
    ($id:expr, $($value:expr),+ $(,)?) => {
        $crate::message::render($id, &[$(ToString::to_string(&$value)),+])
    };
}

static TEMPLATES: LazyLock<BTreeMap<&str, &str>> = LazyLock::new(|| {
    let entry = |line: &'static str| line.split_once(" = ").unwrap_or((line, ""));
    let lines = include_str!("messages.txt").lines();
    lines.skip(1).map(entry).collect()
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
    debug_assert!(TEMPLATES.contains_key(id), "messages.txt lacks {id}");
    TEMPLATES.get(id).copied().unwrap_or(id)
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
    let mut parts = template(id).split('{');
    let mut text = parts.next().unwrap_or_default().to_owned();
    let mut arguments = BTreeMap::new();
    for (part, value) in parts.zip(values) {
        let (placeholder, rest) = part.split_once('}').unwrap_or_default();
        let (name, format) = placeholder.split_once(':').unwrap_or((placeholder, ""));
        let value = match format.trim_start_matches('.').parse::<usize>() {
            Ok(chars_max) => format!("{value:.chars_max$}"),
            Err(_) if format == "?" => format!("{value:?}"),
            Err(_) => value.clone(),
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
