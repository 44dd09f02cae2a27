//! A buyer's browser for the storefront. It keeps cookies, submits forms and follows redirects within one node's shop.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use serde_json::{Value, json};

use super::network::Network;

const REDIRECTS_MAX: usize = 5;

#[derive(Default)]
pub(crate) struct Browser {
    cookies: BTreeMap<String, String>,
    /// The path and the hidden fields of the last page that opened.
    path: String,
    hidden: String,
}

impl Browser {
    /// Opens a path, or the current page for `.`, and posts `form` unless it is empty. Returns the last page's status,
    /// and its `path` and `text`.
    pub fn open(&mut self, network: &Network, node: u64, path: &str, form: &str) -> Result<(u16, Value)> {
        let origin = format!("http://{}", network.shop_address(node));
        let mut path = String::from(if path == "." { &self.path } else { path });
        let mut form = (!form.is_empty()).then(|| format!("{form}{}", self.hidden));
        for _ in 0..REDIRECTS_MAX {
            let pairs = self.cookies.iter().map(|(k, v)| format!("{k}={v}"));
            let cookies = Vec::from_iter(pairs).join("; ");
            let headers = [("content-type", "application/x-www-form-urlencoded"), ("cookie", &cookies)];
            let method = if form.is_some() { "POST" } else { "GET" };
            let body = form.take().unwrap_or_default();
            let url = format!("{origin}{path}");
            let response = network.request(method, &url, &headers, body.as_bytes())?;
            for header in response.headers().get_all("set-cookie") {
                let pair = header.to_str()?.split(';').next();
                let cookie = pair.and_then(|it| it.split_once('='));
                self.cookies.extend(cookie.map(|(name, value)| (name.into(), value.into())));
            }
            if let Some(location) = response.headers().get("location") {
                path = location.to_str()?.trim_start_matches(&origin).into();
                if !path.starts_with('/') {
                    bail!("the shop redirects to another site: {path}");
                }
                continue;
            }
            if response.status().is_success() {
                (self.path, self.hidden) = (path.clone(), hidden_fields(response.body()));
            }
            // Extract the text from `<main>` onwards. After splitting at angle brackets, every second piece is text.
            let main = response.body().rsplit("<main").next().unwrap_or_default();
            let texts = main.split(['<', '>']).skip(1).step_by(2);
            let words = texts.flat_map(str::split_whitespace);
            let page = json!({ "path": path, "text": Vec::from_iter(words).join(" ") });
            return Ok((response.status().as_u16(), page));
        }
        bail!("{path} redirects too often")
    }
}

/// Returns a page's hidden inputs as `&name=value` pairs, to be appended to a form.
fn hidden_fields(html: &str) -> String {
    let inputs = html.split(r#"<input type="hidden" name=""#).skip(1);
    let fields = inputs.filter_map(|input| {
        let (name, rest) = input.split_once(r#"" value=""#)?;
        Some(format!("&{name}={}", rest.split_once('"')?.0))
    });
    fields.collect()
}
