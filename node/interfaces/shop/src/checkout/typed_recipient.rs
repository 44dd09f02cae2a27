//! What a buyer has typed about the recipient of a gift card. It comes from the checkout form, and stays in its link.

use serde::{Deserialize, Serialize};

use crate::prelude::*;

/// The engine's limits. Any further cards of an order go only to the buyer.
pub(super) const RECIPIENTS_MAX: usize = 10;
pub(super) const NAME_MAX: usize = 100;
pub(super) const EMAIL_MAX: usize = 254;
pub(super) const MESSAGE_MAX: usize = 300;
const DATE_LEN: usize = "2027-12-24".len();
/// Browsers and proxies limit the length of a link.
const LINK_BYTES_MAX: usize = 2_000;

/// What the buyer has typed for one card.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Recipient {
    pub name: String,
    pub email: String,
    pub message: String,
    pub day: String,
}

/// Reads the fields of the part with this prefix, by the position of their card.
pub(super) fn read(cx: &Context, prefix: &str) -> Vec<Recipient> {
    if !cx.has(&format!("{prefix}to_email0")) {
        return Vec::new();
    }
    let recipient = |at: usize| {
        // An overlong text keeps one character too many, so that it fails validation.
        let text = |name: &str, max: usize| {
            let words = Vec::from_iter(cx.value(&format!("{prefix}to_{name}{at}")).split_whitespace());
            String::from_iter(words.join(" ").chars().filter(|it| !onsale_units::text::is_unsafe(*it)).take(max + 1))
        };
        Recipient {
            name: text("name", NAME_MAX),
            email: text("email", EMAIL_MAX),
            message: text("message", MESSAGE_MAX),
            day: text("day", DATE_LEN),
        }
    };
    let mut recipients = Vec::from_iter((0..RECIPIENTS_MAX).map(recipient));
    while recipients.pop_if(|it| *it == Recipient::default()).is_some() {}
    recipients
}

/// Returns the first recipients, as far as they fit into a link.
pub(super) fn for_link(recipients: &[Recipient]) -> Vec<Recipient> {
    let mut bytes = 0;
    let fits = |it: &&Recipient| {
        bytes += it.name.len() + it.email.len() + it.message.len() + it.day.len();
        bytes <= LINK_BYTES_MAX
    };
    Vec::from_iter(recipients.iter().take_while(fits).cloned())
}
