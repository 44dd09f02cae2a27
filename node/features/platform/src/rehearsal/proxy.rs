//! Checks what the proxies and caches in front of a public URL change. An `Echo` is a request as the node saw it.

use std::net::IpAddr;

use onsale_api::rehearsal::Echo;

use super::browser::{Browser, Page, is_local};
use super::steps::{Verdict, failed, require, unproven};

/// Even certificates that last six days are renewed earlier than this.
const CERTIFICATE_S_MIN: u64 = 36 * 3_600;
const CERTIFICATE_S_SAFE: u64 = 7 * 86_400;
const ASSETS_MAX: usize = 12;

pub(super) fn echo_in(page: Page) -> Verdict<(Echo, Page)> {
    let page = page.success()?;
    let echo: Echo = serde_json::from_str(&page.text).unwrap_or_default();
    require(!echo.serial.is_empty(), page.failed("misrouted").value(page.status))?;
    Ok((echo, page))
}

pub(super) async fn echo(browser: &Browser, path: &str) -> Verdict<(Echo, Page)> {
    echo_in(browser.get(path).await?)
}

/// Checks that the world can use a URL safely. `page` came from it, so its certificate is valid today.
pub(super) fn https(url: &str, page: &Page, now_ms: u64) -> Verdict {
    if let Some(ends_s) = page.certificate_ends_s {
        let left_s = ends_s.saturating_sub(now_ms / 1_000);
        let expiring = failed("expiring").at(url).value(left_s / 3_600);
        require(left_s > CERTIFICATE_S_SAFE, expiring.unproven_if(left_s > CERTIFICATE_S_MIN))?;
    }
    require(!is_local(url), unproven("local").at(url))?;
    require(page.certificate_ends_s.is_some(), failed("plain_http").at(url))
}

/// Compares the address that a request came from with the one that Onsale took for the buyer's.
pub(super) fn client_address(url: &str, source: IpAddr, echo: &Echo) -> Verdict {
    let lost = failed("address_lost").at(url);
    let client = echo.client.ok_or(lost.clone())?.to_canonical();
    let mut hops = echo.forwarded.split(',').filter_map(|it| it.trim().parse::<IpAddr>().ok());
    let is_peer = echo.peer.is_some_and(|it| it.to_canonical() == client);
    // Onsale has ignored `X-Forwarded-For` if it took the proxy's address, or passed over the real one.
    let is_ignored = hops.any(|hop| hop != client && (is_peer || hop == source));
    require(!is_ignored, failed("untrusted_proxy").at(url).value(client).private())?;
    let by_cdn = echo.cdn_client.as_ref().and_then(|it| it.parse::<IpAddr>().ok());
    require(by_cdn.is_none_or(|it| it == client), lost.clone())?;
    // A loopback address that is not the sender's belongs to a proxy.
    require(client == source || !client.is_loopback(), lost)?;
    // These addresses prove nothing, because a proxy on this machine has them too.
    let is_ambiguous = ["127.0.0.1", "::1"].contains(&client.to_string().as_str());
    let is_proven = !is_ambiguous && (client == source || by_cdn.is_some());
    require(is_proven, unproven("address_unknown").at(url).value(client).private())
}

/// Returns the longest time for which a response's headers let any cache keep it.
pub(super) fn lifetime_s(page: &Page) -> Option<u64> {
    let header = page.header("cache-control");
    let ages = header.split(',').filter_map(|it| match it.trim().split_once('=') {
        Some(("max-age" | "s-maxage", age)) => age.parse::<u64>().ok(),
        _ => matches!(it.trim(), "no-store" | "no-cache").then_some(0),
    });
    ages.max()
}

pub(super) fn private_header(page: &Page) -> Verdict {
    let rewritten = page.failed("cache_header").value(page.header("cache-control"));
    require(lifetime_s(page) == Some(0), rewritten)
}

/// Checks that two visitors of a personal page do not get the same response.
pub(super) async fn not_cached(browser: &Browser, path: &str) -> Verdict {
    let (first, page) = echo(browser, path).await?;
    // Some caches store a page only at its second request.
    let ((second, _), (third, _)) = (echo(browser, path).await?, echo(browser, path).await?);
    require(first.serial != second.serial && second.serial != third.serial, page.failed("private_cached"))?;
    private_header(&page)
}

pub(super) async fn cookies(browser: &Browser, base: &str) -> Verdict {
    let (_, page) = echo(browser, &format!("{base}/cookie")).await?;
    let mut lines = page.lines("set-cookie");
    lines.retain(|line| is_kept(line));
    let cookies = Vec::from_iter(lines.iter().filter_map(|it| it.split(';').next())).join("; ");
    let path = format!("{base}/again");
    let (echo, _) = echo_in(browser.send("GET", &path, &[("cookie", &cookies)], "").await?)?;
    require(echo.has_cookie, page.failed("cookies"))
}

/// Returns whether a browser would send a cookie to every page, also on its return from a payment provider.
fn is_kept(cookie: &str) -> bool {
    let cookie = cookie.to_ascii_lowercase().replace(' ', "") + ";";
    cookie.contains(";path=/;")
        && !cookie.contains(";domain=")
        && !cookie.contains(";samesite=strict;")
        && (cookie.contains(";secure;") || !cookie.starts_with("__host-"))
}

/// Loads the scripts and styles under `prefix` that a page names.
pub(super) async fn assets(browser: &Browser, page: &Page, prefix: &str) -> Verdict {
    let quoted = page.text.split('"').filter(|it| it.starts_with(prefix));
    let files = Vec::from_iter(quoted.filter(|it| it.ends_with(".js") || it.ends_with(".css")).take(ASSETS_MAX));
    require(!files.is_empty(), page.failed("misrouted").value(page.status))?;
    for path in files {
        let file = browser.get(&format!("/{}", path.trim_start_matches('/'))).await?.success()?;
        let kind = file.header("content-type");
        let expected = if path.ends_with(".js") { "javascript" } else { "text/css" };
        require(kind.contains(expected), file.failed("content_type").value(&kind))?;
    }
    // Each of Onsale's own policies has this directive.
    let mut policies = page.lines("content-security-policy");
    if let Some(own) = policies.iter().position(|it| it.contains("base-uri 'none'")) {
        policies.remove(own);
    }
    let added = policies.join("; ");
    let finding = page.failed("policy").value(&added);
    require(!blocks_sales(&added), finding.clone())?;
    require(!added.contains("-src") && !added.contains("form-action"), finding.unproven())
}

/// Returns whether a content security policy certainly stops the scripts, or the redirect to a payment provider.
fn blocks_sales(policy: &str) -> bool {
    let sources = |name: &str| policy.split(';').find_map(|it| it.trim().strip_prefix(name)).map(str::trim);
    matches!(sources("form-action "), Some("'self'" | "'none'"))
        || sources("script-src ").or(sources("default-src ")) == Some("'none'")
        || sources("connect-src ") == Some("'none'")
}

pub(super) async fn private_metrics(browser: &Browser) -> Verdict {
    match browser.get("/metrics").await {
        Ok(page) => require(!page.text.contains("# TYPE "), page.failed("metrics").private()),
        Err(finding) => Err(finding.unproven()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_address_passes_only_on_evidence() {
        for (peer, client, forwarded, cdn, cause) in [
            ("192.0.2.1", "192.0.2.1", "", None, ""),
            ("127.0.0.1", "192.0.2.1", "192.0.2.1", None, ""),
            ("127.0.0.1", "127.0.0.1", "", None, "address_lost"),
            ("10.0.0.1", "10.0.0.1", "192.0.2.7", None, "untrusted_proxy"),
            ("127.0.0.1", "192.0.2.9", "192.0.2.1, 192.0.2.9", None, "untrusted_proxy"),
            // This may be a NAT gateway or a CDN. Only the CDN's own header decides.
            ("127.0.0.1", "192.0.2.9", "192.0.2.9", None, "address_unknown"),
            ("127.0.0.1", "192.0.2.9", "192.0.2.9", Some("192.0.2.9"), ""),
            ("127.0.0.1", "192.0.2.9", "192.0.2.9", Some("192.0.2.1"), "address_lost"),
        ] {
            let echo = Echo {
                peer: peer.parse().ok(),
                client: client.parse().ok(),
                forwarded: forwarded.into(),
                cdn_client: cdn.map(String::from),
                ..Echo::default()
            };
            let verdict = client_address("", [192, 0, 2, 1].into(), &echo);
            assert_eq!(verdict.err().map(|it| it.0.cause).unwrap_or_default(), cause, "{peer} {forwarded}");
        }
    }

    #[test]
    fn rewritten_cookies_count_as_lost() {
        assert!(is_kept("__Host-a=1; Path=/; SameSite=Lax; Secure"));
        for cookie in ["__Host-a=1; Path=/", "a=1; Path=/shop", "a=1; Path=/; SameSite=Strict"] {
            assert!(!is_kept(cookie), "{cookie}");
        }
    }
}
