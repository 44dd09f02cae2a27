//! The HTML that a buyer sees between the shop and a real provider.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use onsale_locale::{Language, Languages};
use onsale_payments::account::PaymentTerms;
use sha2::{Digest as _, Sha256};

const SUBMIT: &str = "document.forms[0].submit()";
const FOLLOW: &str = "location.replace(document.links[0].href)";

pub fn content_security_policy() -> String {
    let [submit, follow] = [SUBMIT, FOLLOW].map(|script| STANDARD.encode(Sha256::digest(script)));
    format!(
        "default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-{submit}' 'sha256-{follow}'; \
         base-uri 'none'; frame-ancestors 'none'"
    )
}

/// Renders the pages in a buyer's language. The functions of the same names render them in English.
#[derive(Default)]
pub struct Pages {
    pub language: Language,
    /// Whether each page says that it is from a test copy.
    pub is_test_copy: bool,
}

impl Pages {
    /// Chooses the language of the purchase, else one of the browser's `Accept-Language` header, else English.
    pub fn for_buyer(languages: &Languages, purchase: &str, accepted: &str) -> Pages {
        let language = languages
            .closest(purchase)
            .map(|_| languages.for_reader(purchase))
            .or_else(|| languages.negotiate(accepted, &|_| true));
        Pages { language: language.unwrap_or_else(|| languages.find("en")).clone(), is_test_copy: false }
    }

    pub fn text(&self, name: &str) -> &str {
        self.language.get(&format!("common.payment.{name}")).unwrap_or_default()
    }

    /// Renders paragraphs, with a link to the shop if its URL is known.
    pub fn explanation(&self, lines: &[&str], shop: &str) -> String {
        self.document(&html! {
            @for line in lines { p { (line) } }
            @if !shop.is_empty() { p { a href=(shop) { (self.text("back")) } } }
        })
    }

    /// Renders a heading, paragraphs, and links with their labels.
    pub fn outcome(&self, heading: &str, lines: &[&str], links: &[(&str, String)]) -> String {
        self.document(&html! {
            h1 style="font-size:1.4em" { (heading) }
            @for line in lines { p { (line) } }
            @for (label, url) in links { p { a href=(url) style="display:inline-block;padding:.7em" { (label) } } }
        })
    }

    /// Renders a link that is followed automatically. Unlike a redirect, this makes our page the referrer.
    pub fn link(&self, url: &str) -> String {
        self.document(&html! { a href=(url) { (self.text("continue")) } script { (PreEscaped(FOLLOW)) } })
    }

    pub fn form(&self, url: &str, fields: &[(String, String)]) -> String {
        self.document(&html! {
            form method="post" action=(url) accept-charset="utf-8" {
                @for (name, value) in fields { input type="hidden" name=(name) value=(value); }
                button { (self.text("continue")) }
            }
            script { (PreEscaped(SUBMIT)) }
        })
    }

    pub fn qr_code(&self, title: &str, terms: &PaymentTerms, code: &str, back: &str) -> String {
        let svg = onsale_tickets::svg(code).unwrap_or_default();
        self.document(&html! {
            h1 { (self.price(terms.amount, &terms.currency)) }
            p { (title) }
            div role="img" aria-label="QR" data-code=(code) { (PreEscaped(&svg[svg.find("<svg").unwrap_or(0)..])) }
            p { (self.text("scan")) }
            p { a href=(back) { (self.text("back")) } }
        })
    }

    pub fn price(&self, minor: i64, currency: &str) -> String {
        let decimals = onsale_prices::Currency::from_code(currency).map_or(0, |it| it.exponent);
        self.language.money(minor, currency, decimals)
    }

    fn document(&self, body: &Markup) -> String {
        let document = html! {
            (DOCTYPE)
            html lang=(self.language.tag()) dir=(self.language.direction()) {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width";
                title { (self.text("title")) }
                body style="font-family:system-ui;text-align:center;margin:3em 1em;overflow-wrap:anywhere" {
                    @if self.is_test_copy { p style="background:#fe9;color:#000;padding:.5em" { (self.text("test_copy")) } }
                    (body)
                }
            }
        };
        document.into_string()
    }
}

/// Renders a form that is submitted to the provider automatically.
pub fn form(url: &str, fields: &[(String, String)]) -> String {
    Pages::default().form(url, fields)
}

/// Renders a QR code to scan in WeChat.
pub fn qr_code(title: &str, terms: &PaymentTerms, code: &str, back: &str) -> String {
    Pages::default().qr_code(title, terms, code, back)
}
