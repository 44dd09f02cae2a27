//! A notice as a MIME message, and the addresses that may stand in one.

use mail_builder::MessageBuilder;
use mail_builder::headers::address::Address;
use rustls::pki_types::DnsName;

use crate::{Letter, Undelivered, text};

/// A name and an ASCII address that are safe in headers and commands.
pub struct Mailbox {
    name: String,
    address: String,
}

impl Mailbox {
    /// Reads `address` or `Name <address>`.
    pub fn read(text: &str) -> Option<Self> {
        match text.rsplit_once('<') {
            Some((name, rest)) => Self::new(name.trim().trim_matches('"'), rest.strip_suffix('>')?),
            None => Self::new("", text),
        }
    }

    fn new(name: &str, address: &str) -> Option<Self> {
        let (local, domain) = address.split_once('@')?;
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "!#$%&'*+-/=?^_`{|}~".contains(c);
        let is_valid = address.len() <= 254
            && local
                .split('.')
                .all(|atom| !atom.is_empty() && atom.chars().all(is_allowed))
            && !domain.ends_with('.')
            && DnsName::try_from(domain).is_ok();
        is_valid.then(|| Self {
            name: header_text(name),
            address: address.into(),
        })
    }

    pub fn address(&self) -> &str {
        &self.address
    }

    pub fn domain(&self) -> &str {
        self.address.rsplit('@').next().unwrap_or_default()
    }

    fn header(&self) -> Address<'_> {
        let name = Some(self.name.as_str()).filter(|name| !name.is_empty());
        Address::new_address(name, self.address())
    }
}

/// Returns the recipient and the message.
pub fn compose(from: &Mailbox, letter: &Letter) -> Result<(Mailbox, String), Undelivered> {
    let notice = letter
        .notice
        .as_ref()
        .ok_or_else(|| Undelivered::refused("the notification has no text to send as an email"))?;
    let to = Mailbox::new(&notice.name, notice.to.trim())
        .ok_or_else(|| Undelivered::refused("the recipient is not a valid ASCII email address"))?;
    let words = notice.words();
    let mut builder = MessageBuilder::new()
        .from(from.header())
        .to(to.header())
        .message_id(format!("{}@{}", text::token(&letter.id), from.domain()))
        .subject(header_text(&words.subject))
        .header(
            "Auto-Submitted",
            mail_builder::headers::raw::Raw::new("auto-generated"),
        )
        .text_body(words.text);
    for (number, ticket) in (1..).zip(notice.tickets()) {
        if !ticket.svg.is_empty() {
            builder = builder.attachment(
                "image/svg+xml",
                format!("ticket-{number}.svg"),
                ticket.svg.as_bytes(),
            );
        }
    }
    let mail = builder
        .write_to_string()
        .map_err(|error| Undelivered::refused(&error.to_string()))?;
    Ok((to, mail))
}

/// Returns one short line. It breaks up `=?`, which a mail program would decode (RFC 2047).
fn header_text(typed: &str) -> String {
    text::excerpt(typed).replace("=?", "= ?")
}
