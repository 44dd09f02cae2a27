//! A buyer's browser without JavaScript. It keeps cookies, fills in forms and follows redirects within the shop.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::http::{FORM, HttpClient};
use super::step::Outcome;

const REDIRECTS_MAX: usize = 5;

/// Only the cookies are recorded.
#[derive(Default, Serialize, Deserialize)]
pub struct Browser {
    cookies: Vec<String>,
    #[serde(skip)]
    url: String,
    #[serde(skip)]
    page: String,
}

impl Browser {
    /// Opens a path, or the current one for `.`, and posts `form` if it is an object. The result's body has the final
    /// `url` and the page's `text`.
    pub fn open(&mut self, shop: &str, path: &str, form: &Value) -> Outcome {
        if path != "." {
            path.clone_into(&mut self.url);
        }
        let mut form = form.as_object().map(|typed| self.fill_in(typed));
        let client = HttpClient::without_redirects(shop);
        let origin = format!("http://{shop}");
        for _ in 0..REDIRECTS_MAX {
            let cookies = self.cookies.join("; ");
            let headers = [("content-type", FORM), ("cookie", &cookies)];
            let method = if form.is_some() { "POST" } else { "GET" };
            let body = form.take().unwrap_or_default();
            let response = client.send("", method, &self.url, &headers, body.as_bytes());
            for cookie in response.headers.get_all("set-cookie") {
                self.set_cookie(cookie.to_str().unwrap());
            }
            if let Some(location) = response.headers.get("location") {
                let location = location.to_str().unwrap();
                self.url = location.trim_start_matches(&origin).to_owned();
                if self.url.starts_with('/') {
                    continue;
                }
            }
            self.page = String::from_utf8_lossy(&response.body).into();
            let body = json!({ "url": self.url, "text": self.page });
            return Outcome::new(response.status, &response.content_type, body);
        }
        panic!("{path} redirects too often");
    }

    fn set_cookie(&mut self, header: &str) {
        let cookie = header.split(';').next().unwrap();
        let name = cookie.split_inclusive('=').next().unwrap();
        self.cookies.retain(|old| !old.starts_with(name));
        self.cookies.push(cookie.to_owned());
    }

    /// Encodes the typed fields together with the page's hidden ones.
    fn fill_in(&self, typed: &Map<String, Value>) -> String {
        let mut fields = typed.clone();
        for input in self.page.split(r#"<input type="hidden""#).skip(1) {
            if let [" name=", name, " value=", value] = input.split('"').take(4).collect::<Vec<_>>()[..] {
                fields.entry(name).or_insert(value.into());
            }
        }
        serde_urlencoded::to_string(fields).unwrap()
    }
}
