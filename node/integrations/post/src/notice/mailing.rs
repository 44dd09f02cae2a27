//! An email whose subject and body staff have written. The released `NoticeKind` cannot grow, so it is a `Staff` notice.

use super::wording::is_web_address;
use super::{Notice, NoticeKind};

const OCCASION: &str = "mailing";

impl NoticeKind {
    /// The texts are shown as they are. Only a campaign has an `unsubscribe_url`.
    pub fn mailing(subject: String, body: String, unsubscribe_url: String) -> NoticeKind {
        NoticeKind::Staff {
            occasion: OCCASION,
            values: vec![
                ("subject", subject),
                ("body", body),
                ("unsubscribe", unsubscribe_url),
            ],
        }
    }
}

impl Notice {
    pub(super) fn mailing_part(&self, name: &str) -> Option<&str> {
        let NoticeKind::Staff {
            occasion: OCCASION,
            values,
        } = &self.about
        else {
            return None;
        };
        Some(&values.iter().find(|it| it.0 == name)?.1)
    }

    pub(crate) fn unsubscribe_url(&self) -> Option<&str> {
        self.mailing_part("unsubscribe")
            .filter(|url| is_web_address(url))
    }
}

#[cfg(test)]
mod tests {
    use crate::{Details, Notice, NoticeKind};

    #[test]
    fn typed_text_stays_text_and_links_are_not_rewritten() {
        let body =
            "<img src=x> { $event }\n\nSee https://opera.example/?a=\"b\"&c. javascript:alert(1)";
        let notice = Notice {
            to: String::new(),
            name: String::new(),
            language: "en".into(),
            event: String::new(),
            order: String::new(),
            about: NoticeKind::mailing(
                "<b>\nBcc: x".into(),
                body.into(),
                "https://shop.example/u".into(),
            ),
            details: Details::default(),
        };
        let email = notice.email();
        assert_eq!(email.subject, "<b> Bcc: x");
        assert!(email.text.starts_with(body) && email.text.ends_with("https://shop.example/u\n"));
        assert!(!email.html.contains("<img") && !email.html.contains("<b>"));
        let links = email
            .html
            .split("href=\"")
            .skip(1)
            .filter_map(|it| it.split('"').next());
        assert_eq!(
            Vec::from_iter(links),
            [
                "https://opera.example/?a=&quot;b&quot;&amp;c",
                "https://shop.example/u"
            ]
        );
    }
}
