//! The buyer's verified email address, and the limits on emails to addresses that are not verified.

use crate::prelude::*;

const COOKIE: &str = "account";
const HOUR: Duration = Duration::from_secs(3_600);
const SESSION: Duration = Duration::from_secs(12 * 3_600);
const REMEMBERED: Duration = Duration::from_secs(30 * 24 * 3_600);
const ADDRESS_BYTES_MAX: usize = 254;

const BY_CLIENT: Limit = Limit::new("emails_by_client", 60, HOUR);
const BY_CLIENT_TO_MAILBOX: Limit = Limit::new(
    "emails_by_client_to_mailbox",
    12,
    Duration::from_secs(24 * 3_600),
);
const TO_MAILBOX: Limit = Limit::new("emails_to_mailbox", 8, HOUR);
/// This exceeds one client's allowance, so that a single client cannot lock a buyer out.
const SIGN_INS_TO_MAILBOX: Limit = Limit::new("sign_ins_to_mailbox", 16, HOUR);

/// Returns the address with which this browser is signed in.
pub fn email(cx: &Context) -> Option<String> {
    cx.unseal(COOKIE, cx.cookie(COOKIE)?).ok()
}

pub fn start_session(cx: &Context, email: &str, is_remembered: bool) {
    let lifetime = is_remembered.then_some(REMEMBERED);
    let expires_at_ms = now_ms() + lifetime.unwrap_or(SESSION).as_millis() as u64;
    cx.set_cookie(COOKIE, &cx.seal(COOKIE, &email, expires_at_ms), lifetime);
}

pub fn end_session(cx: &Context) {
    cx.set_cookie(COOKIE, "", Some(Duration::ZERO));
}

/// Returns the path of the sign-in page, which leads on to `next`. Both include the language.
pub fn url(cx: &Context, next: &str, event_id: u64) -> String {
    let query =
        serde_urlencoded::to_string([("event", event_id.to_string().as_str()), ("next", next)]);
    cx.url(format!("/sign-in?{}", query.unwrap_or_default()))
}

/// Reads the full-width forms of East Asian keyboards as ASCII.
pub fn half_width(c: char) -> char {
    match c {
        '\u{ff01}'..='\u{ff5e}' => char::from((u32::from(c) - 0xfee0) as u8),
        _ => c,
    }
}

/// Returns an address in the form by which the engine compares it. The engine validates it fully.
pub fn normalize_email(typed: &str) -> Option<String> {
    let chars = typed.trim().chars().map(half_width);
    let address: String = chars.map(|c| c.to_ascii_lowercase()).collect();
    let (name, host) = address.split_once('@')?;
    let is_valid = address.len() <= ADDRESS_BYTES_MAX
        && !name.is_empty()
        && host.split('.').all(|label| !label.is_empty())
        && host.contains('.')
        && !host.contains('@')
        && !address.contains(|c: char| c.is_whitespace() || c.is_control() || ",;<>\"".contains(c));
    is_valid.then_some(address)
}

/// Returns one key for the spellings that many servers deliver to one inbox.
pub fn mailbox_key(email: &str) -> String {
    let email = normalize_email(email).unwrap_or_default().to_lowercase();
    let (name, host) = email.split_once('@').unwrap_or_default();
    let untagged = name.split('+').next().unwrap_or_default();
    format!("{}@{host}", untagged.replace('.', ""))
}

/// Returns the ID that joins a buyer's contact and ticket holders, so that an export or erasure finds them together.
pub fn subject_id(shop: &Shop, email: &str) -> String {
    let hash = |email: String| hex::encode(&shop.keyed_hash("subject", &[email.as_bytes()])[..16]);
    normalize_email(email).map(hash).unwrap_or_default()
}

/// Counts one email to an address that anybody could have typed.
pub fn limit_emails(cx: &Context, email: &str) -> Result<(), Error> {
    count_email(cx, email, &TO_MAILBOX)
}

pub fn limit_sign_ins(cx: &Context, email: &str) -> Result<(), Error> {
    count_email(cx, email, &SIGN_INS_TO_MAILBOX)
}

fn count_email(cx: &Context, email: &str, to_mailbox: &Limit) -> Result<(), Error> {
    let (client, mailbox) = (cx.client_key(), mailbox_key(email));
    cx.check_rate_limit(&BY_CLIENT, &client, 1)?;
    let pair = [&client[..], mailbox.as_bytes()].concat();
    cx.check_rate_limit(&BY_CLIENT_TO_MAILBOX, &pair, 1)?;
    cx.check_rate_limit(to_mailbox, mailbox.as_bytes(), 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aliases_share_a_mailbox_but_not_an_address() {
        assert_eq!(
            normalize_email(" A.da+1＠Example.org ").as_deref(),
            Some("a.da+1@example.org")
        );
        assert_eq!(
            mailbox_key("A.da+1@Example.org"),
            mailbox_key("ada@example.org")
        );
        for typo in [
            "ada",
            "ada@",
            "ada@example",
            "@example.org",
            "ada@example,org",
            "a@@b.org",
            "a@b.org\nBcc: c",
        ] {
            assert_eq!(normalize_email(typo), None, "{typo}");
        }
    }
}
