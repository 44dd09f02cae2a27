//! Builds the MIME message for an email, and validates its addresses.

use mail_builder::MessageBuilder;
use mail_builder::headers::address::Address;
use mail_builder::headers::content_type::ContentType;
use mail_builder::headers::raw::Raw;
use mail_builder::mime::MimePart;

use crate::{Attachment, DeliveryError, Email, Notification, text};

/// A name and an address that are safe in headers and commands.
#[derive(Clone)]
pub struct Mailbox {
    name: String,
    pub address: String,
}

impl Mailbox {
    /// Reads `address` or `Name <address>`.
    pub fn parse(text: &str) -> Option<Self> {
        match text.rsplit_once('<') {
            Some((name, rest)) => Self::new(name.trim().trim_matches('"'), rest.strip_suffix('>')?),
            None => Self::new("", text),
        }
    }

    fn new(name: &str, address: &str) -> Option<Self> {
        // A private SMTP server may know domains without a dot, which the validator rejects as typing errors. Append a
        // suffix for the validation, and strip it afterwards.
        let is_local = address.rsplit_once('@').is_some_and(|(_, domain)| !domain.contains('.'));
        let suffix = if is_local { ".example" } else { "" };
        let address = onsale_units::email::to_ascii(&format!("{}{suffix}", address.trim())).ok()?;
        let address = address.strip_suffix(suffix).filter(|it| !it.contains(char::is_control))?;
        Some(Self { name: header_text(name), address: address.to_owned() })
    }

    /// Checks whether only servers with SMTPUTF8 (RFC 6531) accept the address. Its domain is always ASCII.
    pub(crate) fn needs_utf8(&self) -> bool {
        !self.address.is_ascii()
    }

    pub fn domain(&self) -> &str {
        self.address.rsplit('@').next().unwrap_or_default()
    }

    fn header(&self) -> Address<'_> {
        let name = Some(self.name.as_str()).filter(|name| !name.is_empty());
        Address::new_address(name, self.address.as_str())
    }
}

/// Returns the recipient and the message.
pub fn compose(
    from: &Mailbox,
    notification: &Notification,
    sections: &[crate::EmailSection],
) -> Result<(Mailbox, Vec<u8>), DeliveryError> {
    let notice = notification
        .notice
        .as_ref()
        .ok_or_else(|| DeliveryError::refused("the notification has no text to send as an email"))?;
    let to = Mailbox::new(&notice.name, &notice.to)
        .ok_or_else(|| DeliveryError::refused("the recipient is not a valid email address"))?;
    let email = notice.email_with(sections);
    let mut from = from.clone();
    if from.name.is_empty() {
        from.name = header_text(&email.from_name);
    }
    let reply_to = Mailbox::new(&email.from_name, &email.reply_to).filter(|mailbox| !mailbox.needs_utf8());
    let id = format!("{}@{}", text::safe_id(&notification.id), from.domain());
    let mut builder = MessageBuilder::new()
        .from(from.header())
        .to(to.header())
        .message_id(id)
        .subject(header_text(&email.subject))
        .header("Auto-Submitted", Raw::new("auto-generated"))
        .body(body(&email));
    if let Some(reply_to) = &reply_to {
        builder = builder.reply_to(reply_to.header());
    }
    // One-click unsubscribing (RFC 8058).
    if let Some(url) = notice.unsubscribe_url() {
        let action = Raw::new("List-Unsubscribe=One-Click");
        builder =
            builder.header("List-Unsubscribe", Raw::new(format!("<{url}>"))).header("List-Unsubscribe-Post", action);
    }
    let content = builder.write_to_vec().map_err(|error| DeliveryError::refused(&error.to_string()))?;
    Ok((to, content))
}

/// Nests the parts as `mixed(alternative(text, related(HTML, images)), attachments)`.
fn body(email: &Email) -> MimePart<'_> {
    let images = email.inline.iter().map(|image| {
        let disposition = ContentType::new("inline").attribute("filename", image.name.as_str());
        part(image).header("Content-Disposition", disposition).cid(image.name.as_str())
    });
    let html = multipart(
        ContentType::new("multipart/related").attribute("type", "text/html"),
        MimePart::new("text/html", &email.html),
        images.collect(),
    );
    let text = MimePart::new("text/plain", &email.text);
    let files = email.attachments.iter().map(|file| part(file).attachment(file.name.as_str()));
    multipart(
        ContentType::new("multipart/mixed"),
        MimePart::new("multipart/alternative", vec![text, html]),
        files.collect(),
    )
}

fn part(file: &Attachment) -> MimePart<'_> {
    MimePart::new(&file.content_type, &file.bytes[..])
}

/// Returns `first` alone if there are no others.
fn multipart<'a>(kind: ContentType<'a>, first: MimePart<'a>, mut others: Vec<MimePart<'a>>) -> MimePart<'a> {
    if others.is_empty() {
        return first;
    }
    others.insert(0, first);
    MimePart::new(kind, others)
}

/// Returns one short line. It breaks up `=?`, which a mail program would decode (RFC 2047).
fn header_text(input: &str) -> String {
    text::excerpt(input).replace("=?", "= ?")
}
