//! The parts of an email that staff have written.

use super::wording::is_web_address;
use super::{Notice, NoticeKind};

impl Notice {
    pub(super) fn mailing_body(&self) -> Option<&str> {
        match &self.about {
            NoticeKind::Mailing { body, .. } => Some(body),
            _ => None,
        }
    }

    pub(crate) fn unsubscribe_url(&self) -> Option<&str> {
        match &self.about {
            NoticeKind::Mailing { unsubscribe_url: url, .. } if is_web_address(url) => Some(url),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Details, Notice, NoticeKind};

    #[test]
    fn typed_text_stays_text_and_links_are_not_rewritten() {
        let body = "<img src=x> { $event }\n\nSee https://opera.example/?a=\"b\"&c. javascript:alert(1)";
        let notice = Notice {
            to: String::new(),
            name: String::new(),
            language: "en".into(),
            event: String::new(),
            order: String::new(),
            about: NoticeKind::Mailing {
                subject: "<b>\nBcc: x".into(),
                body: body.into(),
                unsubscribe_url: "https://shop.example/u".into(),
            },
            details: Details::default(),
        };
        let email = notice.email();
        assert_eq!(email.subject, "<b> Bcc: x");
        assert!(email.text.starts_with(body) && email.text.ends_with("https://shop.example/u\n"));
        assert!(!email.html.contains("<img") && !email.html.contains("<b>"));
        let links = email.html.split("href=\"").skip(1).filter_map(|it| it.split('"').next());
        assert_eq!(Vec::from_iter(links), ["https://opera.example/?a=&quot;b&quot;&amp;c", "https://shop.example/u"]);
    }
}
