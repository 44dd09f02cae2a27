//! The parts of an email, before they are encoded as MIME.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::wording::Wording;
use super::{Notice, calendar, html, plain};
use crate::text::single_line;

const TERMS_FILE: &str = "terms.txt";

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

/// An order as a part of another order's email.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EmailSection {
    pub text: String,
    /// Table rows.
    pub html: String,
    pub inline: Vec<Attachment>,
    pub attachments: Vec<Attachment>,
}

impl Notice {
    pub fn email(&self) -> Email {
        self.email_with(&[])
    }

    pub(crate) fn email_with(&self, sections: &[EmailSection]) -> Email {
        let (wording, organiser) = (Wording::new(self), &self.details.organiser);
        let (mut inline, mut attachments) = self.files();
        // The files of further orders are numbered, as in `tickets-2.pdf`.
        for (number, section) in (2..).zip(sections) {
            // A section without text only adds files, whose names are unique.
            if section.text.is_empty() {
                attachments.extend_from_slice(&section.attachments);
                continue;
            }
            inline.extend_from_slice(&section.inline);
            for file in &section.attachments {
                // The orders of a basket normally have the same terms.
                if file.name == TERMS_FILE && attachments.contains(file) {
                    continue;
                }
                attachments.push(Attachment { name: file.name.replace('.', &format!("-{number}.")), ..file.clone() });
            }
        }
        let rows = String::from_iter(sections.iter().map(|it| it.html.as_str()));
        let logo = organiser.logo.iter().map(|(logo, ..)| logo.clone());
        Email {
            text: plain::body(self, &wording, sections),
            html: html::page(self, &wording, &rows),
            subject: wording.subject,
            from_name: single_line(&organiser.name),
            reply_to: single_line(&organiser.email),
            inline: logo.chain(inline).collect(),
            attachments,
        }
    }

    pub fn into_section(mut self) -> EmailSection {
        // The email has the organiser's message once.
        self.details.organiser.message.clear();
        let (wording, (inline, attachments)) = (Wording::new(&self), self.files());
        EmailSection { text: plain::order(&self, &wording), html: html::appendix(&self, &wording), inline, attachments }
    }

    /// Returns the request to confirm a consent to marketing, which had this wording.
    pub fn opt_in_section(&self, wording: &str, link: &str) -> EmailSection {
        let language = self.phrases();
        let (title, label) = (language.text("opt_in.title"), language.text("opt_in.button"));
        let text = single_line(&language.fill("opt_in.text", &[("wording", wording)]));
        EmailSection {
            html: html::request(self, title, &text, label, link),
            text: format!("{title}\n{text}\n{link}"),
            ..EmailSection::default()
        }
    }

    /// Returns the pictures of the codes, and the attachments.
    fn files(&self) -> (Vec<Attachment>, Vec<Attachment>) {
        let file = |name: &str, content_type: &str, bytes: &[u8]| {
            (!bytes.is_empty()).then(|| Attachment {
                name: name.into(),
                content_type: content_type.into(),
                bytes: bytes.into(),
            })
        };
        let codes = (1..)
            .zip(self.shown_tickets())
            .filter_map(|(number, it)| file(&html::code_name(number, it), "image/png", &it.png));
        let ics = calendar::file(self);
        let attachments = [
            file("tickets.pdf", "application/pdf", &self.details.pdf),
            file("event.ics", calendar::CONTENT_TYPE, ics.as_bytes()),
            file(TERMS_FILE, "text/plain; charset=utf-8", self.details.terms_file.as_bytes()),
        ];
        (codes.collect(), attachments.into_iter().flatten().collect())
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

#[cfg(test)]
mod tests {
    use crate::{Details, Notice, NoticeKind, NoticeTicket};

    #[test]
    fn section_adds_its_tickets_and_files_to_one_email() {
        let notice = |event: &str| Notice {
            to: "ada@example.org".into(),
            name: "Ada".into(),
            language: "en".into(),
            event: event.into(),
            order: "1".into(),
            about: NoticeKind::Tickets {
                tickets: vec![NoticeTicket { code: event.into(), png: vec![1], ..Default::default() }],
            },
            details: Details { pdf: vec![1], ..Details::default() },
        };
        let email = notice("Outward").email_with(&[notice("<Return>").into_section()]);
        assert!(email.text.contains("<Return>") && email.html.contains("&lt;Return&gt;"));
        assert_eq!(email.text.matches("Ada").count(), 1);
        assert_eq!(email.standalone_html().matches("data:image/png").count(), 2);
        assert!(!email.html.contains("PingFang"));
        let mixed = notice("Outward").email_with(&[notice("回程").into_section()]);
        assert!(mixed.html.contains("Arial,'PingFang SC'") && !mixed.html.contains("Arial,sans"));
        assert_ne!(email.inline[0].name, email.inline[1].name);
        let files = Vec::from_iter(email.attachments.iter().map(|it| it.name.as_str()));
        assert_eq!(files, ["tickets.pdf", "tickets-2.pdf"]);
    }
}
