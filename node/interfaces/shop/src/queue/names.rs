//! The fields in which a visitor names the people who will attend.

use super::entry::Guest;
use crate::form::half_width_char;
use crate::prelude::*;

/// These limits keep the queue token short enough for a cookie and for the link in an email.
pub(crate) const GUESTS_MAX: u32 = 10;
const NAME_BYTES_MAX: usize = 100;
const DOCUMENT_BYTES_MAX: usize = 32;

/// Shows the first `open` people, and folds the others away until they are filled in.
pub fn fields(cx: &Context, count: u32, open: u32, guests: &[Guest]) -> Markup {
    let person = |at: u32| {
        let guest = guests.get(at as usize).cloned().unwrap_or_default();
        let (name, document) = (format!("holder{at}"), format!("document{at}"));
        let title = cx.tf("queue.names.person", &[("n", &(at + 1))]);
        let inputs = html! {
            div.columns {
                (Field::new(cx, &name, cx.t("queue.names.name")).autocomplete(if at == 0 { "name" } else { "off" }).value(&guest.name))
                (Field::new(cx, &document, cx.t("queue.names.document")).autocomplete("off").value(&guest.document))
            }
        };
        let is_filled = [guest.name.as_str(), cx.value(&name), cx.value(&document)].iter().any(|text| !text.is_empty());
        html! {
            @if at < open || is_filled {
                fieldset.stack.tight { legend.eyebrow { (title) } (inputs) }
            } @else {
                details {
                    summary { (cx.tf("queue.names.add", &[("n", &(at + 1))])) }
                    fieldset aria-label=(title) { (inputs) }
                }
            }
        }
    };
    html! { @for at in 0..count.min(GUESTS_MAX) { (person(at)) } }
}

/// Reads at least one person and at most `count`.
pub fn read(cx: &Context, count: u32) -> Result<Vec<Guest>, Error> {
    let mut guests = Vec::new();
    for at in 0..count.min(GUESTS_MAX) {
        let [name, document] = ["holder", "document"].map(|field| one_line(cx.value(&format!("{field}{at}"))));
        if name.is_empty() && document.is_empty() && at > 0 {
            continue;
        }
        let has_content = |text: &str| text.chars().any(char::is_alphanumeric);
        if !has_content(&name) || !has_content(&document) {
            let message = cx.tf("queue.names.incomplete", &[("n", &(at + 1))]);
            return Err(Error::Invalid(message));
        }
        if name.len() > NAME_BYTES_MAX || document.len() > DOCUMENT_BYTES_MAX {
            let message = cx.tf("queue.names.too_long", &[("n", &(at + 1))]);
            return Err(Error::Invalid(message));
        }
        guests.push(Guest { name, document });
    }
    Ok(guests)
}

/// Normalises spaces, and the full-width letters and digits that Chinese keyboards produce.
fn one_line(text: &str) -> String {
    let text: String = text.chars().map(half_width_char).collect();
    Vec::from_iter(text.split_whitespace()).join(" ")
}
