//! The parts of an email, before they are encoded as MIME.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::wording::Wording;
use super::{Notice, calendar, html, plain};
use crate::text::single_line;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Email {
    pub subject: String,
    pub text: String,
    pub html: String,
    /// The organiser's name, or empty.
    pub from_name: String,
    /// The organiser's email address, or empty.
    pub reply_to: String,
    /// The pictures of the HTML, which refers to each as `cid:NAME`.
    pub inline: Vec<Attachment>,
    pub attachments: Vec<Attachment>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attachment {
    pub name: String,
    pub content_type: String,
    pub bytes: Arc<[u8]>,
}

impl Notice {
    pub fn email(&self) -> Email {
        let (wording, organiser) = (Wording::new(self), &self.details.organiser);
        let file = |name: &str, content_type: &str, bytes: &[u8]| {
            (!bytes.is_empty()).then(|| Attachment {
                name: name.into(),
                content_type: content_type.into(),
                bytes: bytes.into(),
            })
        };
        let logo = organiser.logo.iter().map(|(logo, ..)| logo.clone());
        let codes = (1..)
            .zip(self.shown_tickets())
            .filter_map(|(number, it)| file(&html::code_name(number, it), "image/png", &it.png));
        let ics = calendar::file(self);
        let attachments = [
            file("tickets.pdf", "application/pdf", &self.details.pdf),
            file("event.ics", calendar::CONTENT_TYPE, ics.as_bytes()),
        ];
        Email {
            text: plain::body(self, &wording),
            html: html::page(self, &wording),
            subject: wording.subject,
            from_name: single_line(&organiser.name),
            reply_to: single_line(&organiser.email),
            inline: logo.chain(codes).collect(),
            attachments: attachments.into_iter().flatten().collect(),
        }
    }

    pub fn sms(&self) -> String {
        self.plain_text().sms
    }
}

impl Email {
    /// Returns the HTML with its pictures as `data:` URLs, so that a browser can show it.
    pub fn standalone_html(&self) -> String {
        self.inline.iter().fold(self.html.clone(), |html, picture| {
            let data = STANDARD.encode(&picture.bytes);
            html.replace(
                &format!("src=\"cid:{}\"", picture.name),
                &format!("src=\"data:{};base64,{data}\"", picture.content_type),
            )
        })
    }
}
