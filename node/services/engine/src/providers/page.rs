//! The HTML that a buyer sees between the shop and a real provider.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use payments::account::Terms;
use sha2::{Digest as _, Sha256};

const SUBMIT: &str = "document.forms[0].submit()";
const FOLLOW: &str = "location.replace(document.links[0].href)";

/// Returns the content security policy of these pages.
pub fn policy() -> String {
    let [submit, follow] = [SUBMIT, FOLLOW].map(|script| STANDARD.encode(Sha256::digest(script)));
    format!(
        "default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-{submit}' 'sha256-{follow}'; \
         base-uri 'none'; frame-ancestors 'none'"
    )
}

pub fn notice(text: &str) -> String {
    explanation(&[text], "")
}

/// Makes a page of paragraphs, with a link to the shop if its address is known.
pub fn explanation(lines: &[&str], shop: &str) -> String {
    let mut lines: Vec<String> = lines.iter().map(|line| escaped(line)).collect();
    if !shop.is_empty() {
        lines.push(format!(
            "<a href=\"{}\">返回商店 · Back to the shop</a>",
            escaped(shop)
        ));
    }
    whole(&format!("<p>{}</p>", lines.join("</p><p>")))
}

/// Makes a link that follows itself. Unlike a redirect, it makes this page the referrer.
pub fn link(url: &str) -> String {
    whole(&format!(
        "<a href=\"{}\">继续支付 · Continue to pay</a><script>{FOLLOW}</script>",
        escaped(url)
    ))
}

/// Makes a form that posts itself to the provider.
pub fn form(url: &str, fields: &[(String, String)]) -> String {
    let inputs = fields.iter().map(|(name, value)| {
        format!(
            "<input type=\"hidden\" name=\"{}\" value=\"{}\">",
            escaped(name),
            escaped(value)
        )
    });
    whole(&format!(
        "<form method=\"post\" action=\"{}\" accept-charset=\"utf-8\">{}\
         <button>继续支付 · Continue to pay</button></form><script>{SUBMIT}</script>",
        escaped(url),
        inputs.collect::<String>()
    ))
}

/// Makes a page with a code to scan in WeChat.
pub fn code(title: &str, terms: &Terms, code: &str, back: &str) -> String {
    let price = prices::Currency::of(&terms.currency).map(|currency| currency.show(terms.amount));
    let drawn = tickets::svg(code).unwrap_or_default();
    whole(&format!(
        "<h1>{} {}</h1><p>{}</p><div role=\"img\" aria-label=\"QR\" data-code=\"{}\">{}</div>\
         <p>请用微信扫码支付 · Scan with WeChat to pay</p><p><a href=\"{}\">返回商店 · Back to the shop</a></p>",
        price.unwrap_or_default(),
        escaped(&terms.currency),
        escaped(title),
        escaped(code),
        &drawn[drawn.find("<svg").unwrap_or(0)..],
        escaped(back),
    ))
}

fn whole(body: &str) -> String {
    format!(
        "<!doctype html><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\">\
         <title>Payment</title><body style=\"font-family:system-ui;text-align:center;margin:3em 1em\">{body}</body>"
    )
}

fn escaped(text: &str) -> String {
    maud::Render::render(text).into_string()
}
