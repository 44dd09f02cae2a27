//! The description of a purchase on the provider's payment page, adapted to each provider's limits.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;

use super::text::truncate;

/// Describes a payment to the buyer. Unlike the amount, it may differ between two visits to the payment page, and the
/// provider usually keeps the first version. Every field may be empty. The default value produces the same provider
/// requests as earlier releases did.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Purchase {
    pub event: String,
    /// The event's local date and time.
    pub date: String,
    pub tickets: u32,
    /// A language tag, such as `de` or `zh-CN`.
    pub language: String,
    pub email: String,
    /// The text for the buyer's bank statement. The default is the start of the event's name.
    pub descriptor: String,
    /// Hides the methods that take days to confirm, such as bank debits.
    pub is_instant_only: bool,
    /// Set only for a mobile browser. It is not included in a payment link.
    #[serde(skip)]
    pub mobile_ip: Option<IpAddr>,
}

/// A statement has 22 characters, of which the account's prefix takes up to 12.
const DESCRIPTOR_MAX: usize = 22;
const DEFAULT_DESCRIPTOR_MAX: usize = 10;

impl Purchase {
    /// Returns a line such as `3 × Summer concert, 2030-07-01 20:00`, or `title` if the event is not known. A long name is
    /// shortened, so that the date stays.
    pub fn summary(&self, title: &str, bytes_max: usize) -> String {
        // WeChat Pay and Alipay refuse characters of four bytes, such as emoji.
        let is_gap = |it: char| it.is_whitespace() || it.is_control() || it.len_utf8() == 4;
        let words = self.event.split(is_gap).filter(|word| !word.is_empty());
        let name = words.collect::<Vec<_>>().join(" ");
        if name.is_empty() {
            return title.to_owned();
        }
        let count = match self.tickets {
            0 => String::new(),
            count => format!("{count} × "),
        };
        let date = match self.date.as_str() {
            "" => String::new(),
            date => format!(", {date}"),
        };
        let name = truncate(&name, bytes_max.saturating_sub(count.len() + date.len()));
        format!("{count}{name}{date}")
    }

    /// Derives the descriptor from another name of the event if the localized name yields none.
    pub fn set_fallback_descriptor(&mut self, name: &str) {
        if self.statement_text().is_none() {
            let named = Purchase { event: name.to_owned(), ..Purchase::default() };
            self.descriptor = named.statement_text().unwrap_or_default();
        }
    }

    /// Returns the descriptor in the characters that card networks accept, unless it has no Latin letter.
    pub(super) fn statement_text(&self) -> Option<String> {
        let (text, length) = match self.descriptor.trim() {
            "" => (self.event.as_str(), DEFAULT_DESCRIPTOR_MAX),
            custom => (custom, DESCRIPTOR_MAX),
        };
        // Unicode decomposition (NFKD, below) does not reduce these letters to ASCII.
        let replacements = [('Œ', "OE"), ('Æ', "AE"), ('Ø', "O"), ('Ł', "L"), ('Đ', "D"), ('Þ', "TH")];
        let upper =
            replacements.into_iter().fold(text.to_uppercase(), |text, (letter, plain)| text.replace(letter, plain));
        let is_allowed = |it: &char| it.is_ascii_alphanumeric() || " .-".contains(*it);
        let ascii: String = upper.nfkd().filter(is_allowed).collect();
        let ascii = ascii.split_whitespace().collect::<Vec<_>>().join(" ");
        Some(truncate(&ascii, length).to_owned()).filter(|text| text.contains(char::is_alphabetic))
    }

    /// Returns the email address, unless a provider would refuse the payment because of it.
    pub(super) fn valid_email(&self) -> Option<&str> {
        let email = self.email.trim();
        let (name, host) = email.split_once('@')?;
        let has_only = |text: &str, marks: &str| {
            let is_allowed = |it: char| it.is_ascii_alphanumeric() || marks.contains(it);
            (text.split('.')).all(|part| !part.is_empty() && part.chars().all(is_allowed))
        };
        let fits = email.len() <= 254 && name.len() <= 64 && host.contains('.');
        (fits && has_only(name, "+-_'") && has_only(host, "-")).then_some(email)
    }

    /// Chooses from a provider's space-separated locales: an exact match, or else the first in the buyer's language.
    pub(super) fn locale(&self, locales: &'static str) -> Option<&'static str> {
        let tag = self.language.trim().to_ascii_lowercase().replace('_', "-");
        let tag = if tag.starts_with("zh-hant") { "zh-tw" } else { &tag };
        let exact = locales.split(' ').find(|it| it.eq_ignore_ascii_case(tag));
        exact.or_else(|| (locales.split(' ')).find(|it| it.split('-').next() == tag.split('-').next()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn descriptor_falls_back_on_a_latin_name() {
        let mut purchase = Purchase { event: "魔笛".into(), ..Purchase::default() };
        purchase.set_fallback_descriptor("Œuvre");
        assert_eq!(purchase.statement_text().as_deref(), Some("OEUVRE"));
    }

    fn sample(event: &str) -> Purchase {
        Purchase { event: event.into(), date: "2030-07-01 20:00".into(), tickets: 3, ..Purchase::default() }
    }

    #[test]
    fn summary_keeps_count_and_date_within_the_limit() {
        assert_eq!(sample("Summer 🎸\nconcert").summary("Tickets", 127), "3 × Summer concert, 2030-07-01 20:00");
        assert_eq!(sample("夏季音乐会").summary("Tickets", 31), "3 × 夏季, 2030-07-01 20:00");
        assert_eq!(sample("").summary("Tickets", 127), "Tickets");
    }

    #[test]
    fn values_that_providers_refuse_are_adapted_or_left_out() {
        assert_eq!(sample("\"Größe\" <*> Live").statement_text().as_deref(), Some("GROSSE LIV"));
        assert_eq!(sample("音乐会 2030").statement_text(), None);
        for (email, is_valid) in [("a.b+c@example.org", true), ("a@b", false), ("a b@example.org", false)] {
            let purchase = Purchase { email: email.into(), ..sample("") };
            assert_eq!(purchase.valid_email().is_some(), is_valid, "{email}");
        }
        for (language, locale) in [("DE_at", Some("de")), ("zh-Hant", Some("zh-TW")), ("zh-CN", Some("zh")), ("", None)]
        {
            let purchase = Purchase { language: language.into(), ..sample("") };
            assert_eq!(purchase.locale("de zh zh-TW"), locale);
        }
    }
}
