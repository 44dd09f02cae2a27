//! Forms: their fields, their idempotency keys, and the buyer who posts them.

use std::collections::HashSet;
use std::time::Duration;

use bytes::Bytes;
use maud::{Markup, html};
use serde::{Deserialize, Serialize};

use crate::context::{Context, Request};
use crate::error::Error;
use crate::token::random;

const KEY_FIELD: &str = "_key";
const BUYER_COOKIE: &str = "buyer";
const BUYER_LIFETIME: Duration = Duration::from_secs(24 * 3600);

/// The hidden token in each form of a private page.
#[derive(Serialize, Deserialize)]
struct FormToken {
    key: Vec<u8>,
    /// Identifies a buyer who has disabled cookies.
    buyer: [u8; 16],
}

impl Request {
    pub(crate) fn read_fields(&mut self, body: &[u8]) {
        let mut fields = parse(body);
        let mut query = parse(self.uri.query().unwrap_or_default().as_bytes());
        if let Some((_, token)) = fields.iter().find(|(name, _)| name == KEY_FIELD) {
            self.form_token.clone_from(token);
        }
        if !query.is_empty() {
            let posted: HashSet<&String> = fields.iter().map(|(name, _)| name).collect();
            query.retain(|(name, _)| !posted.contains(name));
            fields.append(&mut query);
        }
        fields.retain(|(name, _)| name != KEY_FIELD);
        self.fields = fields;
    }
}

pub fn encode_query(parameters: impl Serialize) -> String {
    serde_urlencoded::to_string(parameters).unwrap_or_default()
}

/// Trims the values, and drops their control characters except for line feeds.
fn parse(encoded: &[u8]) -> Vec<(String, String)> {
    let mut fields: Vec<(String, String)> = serde_urlencoded::from_bytes(encoded).unwrap_or_default();
    for (_, value) in &mut fields {
        if value.bytes().all(|byte| byte.is_ascii_graphic()) {
            continue;
        }
        value.retain(|character| !character.is_control() || matches!(character, '\n' | '\t'));
        *value = value.trim().replace('\t', " ");
    }
    fields
}

impl Context {
    pub fn fields(&self) -> &[(String, String)] {
        &self.request().fields
    }

    pub fn value(&self, name: &str) -> &str {
        let found = self.fields().iter().find(|(it, _)| it == name);
        found.map_or("", |(_, value)| value)
    }

    pub fn values(&self, name: &str) -> Vec<&str> {
        let found = self.fields().iter().filter(|(it, _)| it == name);
        found.map(|(_, value)| value.as_str()).collect()
    }

    pub fn has(&self, name: &str) -> bool {
        self.fields().iter().any(|(it, _)| it == name)
    }

    pub fn number(&self, name: &str) -> Option<u32> {
        half_width(self.value(name)).parse().ok()
    }

    /// Reads an amount of money, in minor units.
    pub fn amount(&self, name: &str, decimals: u32) -> Option<i64> {
        parse_amount(&with_decimal_point(self.value(name), self.language()), decimals as usize)
    }

    pub fn form(&self, action: impl AsRef<str>, body: Markup) -> Markup {
        html! { form.stack method="post" action=(action.as_ref()) { (self.form_key()) (body) } }
    }

    /// Renders the hidden field with a new key. A public page has none, since its visitors would share it.
    pub fn form_key(&self) -> Markup {
        html! { @if !self.request().is_public { (self.key_field(&self.new_key())) } }
    }

    /// Renders hidden fields that repeat this request, with the same key.
    pub(crate) fn repeated_fields(&self) -> Markup {
        html! {
            (self.key_field(self.posted_key()))
            @for (name, value) in self.fields() { input type="hidden" name=(name) value=(value); }
        }
    }

    /// Returns an idempotency key, which is the same whenever this form is posted with this content.
    pub fn idempotency_key(&self, label: &str) -> Bytes {
        let content = encode_query(self.fields());
        self.derive_key(self.posted_key(), &format!("{} {content} {label}", self.path()))
    }

    /// Refuses a form that another site has posted, or whose key was altered.
    ///
    /// Browsers send `Sec-Fetch-Site` or `Origin` with every POST. A request with neither is accepted, because it is
    /// not from a browser, and so cannot use a buyer's cookies.
    pub(crate) fn check_form(&self) -> Result<(), Error> {
        let is_own = match (self.header("sec-fetch-site"), self.header("origin")) {
            (Some(site), _) => matches!(site, "same-origin" | "none"),
            (None, Some(origin)) => {
                origin == self.origin()
                    || origin.split_once("://").is_some_and(|(_, host)| Some(host) == self.header("host"))
            }
            (None, None) => true,
        };
        let is_intact = self.request().form_token.is_empty() || self.posted_token().is_some();
        if is_own && is_intact { Ok(()) } else { Err(Error::Forbidden) }
    }

    /// Returns the buyer of the cookie, else of the posted form, else a new one, and sets the cookie.
    pub fn buyer(&self) -> [u8; 16] {
        *self.request().buyer.get_or_init(|| {
            let existing = self.buyer_cookie().or_else(|| Some(self.posted_token()?.buyer));
            let buyer = existing.unwrap_or_else(random);
            let token = self.seal("buyer", &buyer);
            self.set_cookie(BUYER_COOKIE, &token, Some(BUYER_LIFETIME));
            buyer
        })
    }

    /// Returns the buyer only if the browser has sent its cookie.
    pub(crate) fn buyer_cookie(&self) -> Option<[u8; 16]> {
        self.unseal("buyer", self.cookie(BUYER_COOKIE)?).ok()
    }

    fn key_field(&self, key: &[u8]) -> Markup {
        let token = FormToken { key: key.to_vec(), buyer: self.buyer() };
        html! { input type="hidden" name=(KEY_FIELD) value=(self.seal("form", &token)); }
    }

    fn posted_token(&self) -> Option<FormToken> {
        self.unseal("form", &self.request().form_token).ok()
    }

    fn posted_key(&self) -> &Bytes {
        self.request().form_key.get_or_init(|| match self.posted_token() {
            Some(token) => token.key.into(),
            None => self.new_key(),
        })
    }
}

/// Converts what a Chinese keyboard types to ASCII.
fn half_width(text: &str) -> String {
    text.chars().map(|character| if character == '。' { '.' } else { half_width_char(character) }).collect()
}

/// Accepts a point or a comma before the decimals, and separators between groups of three digits.
fn parse_amount(text: &str, decimals: usize) -> Option<i64> {
    let text = half_width(text);
    let text = text.trim_matches([' ', '\u{a0}', '€', '$', '£', '¥', '￥', '元', '円']);
    let (whole, fraction) = match text.rsplit_once(['.', ',']) {
        Some((whole, fraction)) if fraction.len() <= decimals => (whole, fraction),
        // The point is the decimal sign, so 12.345 is more likely a slip than twelve thousand.
        _ if decimals > 0 && text.matches('.').count() == 1 => return None,
        _ => (text, ""),
    };
    let groups: Vec<&str> = whole.split(['.', ',', ' ', '\'', '\u{a0}', '\u{202f}']).collect();
    let digits = groups.concat() + fraction;
    if digits.is_empty()
        || !digits.bytes().all(|byte| byte.is_ascii_digit())
        || groups[1..].iter().any(|group| group.len() != 3)
    {
        return None;
    }
    (digits + &"0".repeat(decimals - fraction.len())).parse().ok()
}

/// Swaps the points and commas of a number in a language whose decimal sign is a comma.
fn with_decimal_point(text: &str, language: crate::language::Language) -> String {
    let has_comma = language.locale().decimal(1, 1).contains(',');
    String::from_iter(text.chars().map(|character| match character {
        '.' if has_comma => ',',
        ',' if has_comma => '.',
        other => other,
    }))
}

/// Reads the full-width forms of East Asian keyboards as ASCII.
pub(crate) fn half_width_char(c: char) -> char {
    match c {
        '\u{ff01}'..='\u{ff5e}' => char::from((u32::from(c) - 0xfee0) as u8),
        _ => c,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn german_amounts_have_a_decimal_comma() {
        let german = crate::language::Language::from_code("de").unwrap();
        let amounts =
            ["1.250", "12,50\u{a0}€", "12.50", "12,345"].map(|text| parse_amount(&with_decimal_point(text, german), 2));
        assert_eq!(amounts, [Some(125_000), Some(1250), Some(1250), None]);
    }

    #[test]
    fn amounts_are_read_as_people_write_them() {
        for text in ["1200.5", "1200,50", "1,200.50", "1.200,5", "€ 1 200,50", "１２００。５元"] {
            assert_eq!(parse_amount(text, 2), Some(120_050), "{text}");
        }
        assert_eq!(parse_amount("1,200", 2), Some(120_000));
        assert_eq!(parse_amount("1,200", 0), Some(1200));
        for text in ["", ".", "-1", "1e3", "12.345", "1,2,3", "99999999999999999999"] {
            assert_eq!(parse_amount(text, 2), None, "{text}");
        }
    }
}
