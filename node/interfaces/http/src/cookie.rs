//! Reads the session cookie of the console, and guards against cross-site requests.

use actix_web::HttpRequest;
use actix_web::http::Method;
use actix_web::http::header::COOKIE;
use onsale_api::problem::{Problem, Reason};
use onsale_platform::Subjects;

/// A page from another origin cannot send this header. It may still make the browser send the cookie, because
/// `SameSite` ignores ports.
const CONSOLE_HEADER: &str = "x-onsale-console";

pub(crate) fn session_token<'r>(request: &'r HttpRequest, admin: &Subjects) -> Option<&'r str> {
    // Another application's cookie on this host may not be valid UTF-8.
    let cookies = request.headers().get_all(COOKIE).flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let cookies: Vec<_> = cookies.filter_map(|pair| str::from_utf8(pair).ok()?.trim().split_once('=')).collect();
    if cookies.is_empty() {
        return None;
    }
    let find = |wanted: &String| cookies.iter().find(|(name, _)| name == wanted);
    admin.team.cookie_names().iter().find_map(find).map(|(_, token)| *token)
}

pub(crate) fn is_from_console(request: &HttpRequest) -> bool {
    request.headers().contains_key(CONSOLE_HEADER)
}

/// Refuses a write that a page of another origin may have caused.
pub(crate) fn check_csrf(request: &HttpRequest) -> Result<(), Problem> {
    if request.method() == Method::GET || is_from_console(request) {
        return Ok(());
    }
    Err(Problem::new(Reason::Forbidden, "a write request with a session cookie requires the header X-Onsale-Console"))
}
