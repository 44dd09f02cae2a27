//! Visits the console and the door page through their public URL, and issues the tokens for the *echo* routes, which
//! describe a request as it reached the node and so reveal what a proxy has changed.

use onsale_admin::LocalNode;
use onsale_api::rehearsal::Echo;
use onsale_engine::privacy::MasterKeys;
use onsale_engine::routing::Router as _;
use subtle::ConstantTimeEq as _;
use xxhash_rust::xxh3::xxh3_64;

use super::browser::{Browser, Page, is_local};
use super::proxy;
use super::proxy::{echo, echo_in};
use super::steps::{Steps, Verdict, failed, require, unproven};
use crate::PlatformAdmin;

const TOKEN_LIFETIME_MS: u64 = 600_000;
/// Above nginx's default limit, as many pictures and seating plans are.
const UPLOAD_BYTES: usize = 2 << 20;

fn token(master: &MasterKeys, until_ms: u64) -> String {
    format!("{until_ms}-{}", hex::encode(master.derive("echo", &until_ms.to_be_bytes())))
}

pub(super) async fn new_token(node: &LocalNode) -> Verdict<String> {
    let master = node.shop_master().await.map_err(|_| failed("master_key"))?;
    Ok(token(&master, node.now_ms() + TOKEN_LIFETIME_MS))
}

impl PlatformAdmin {
    /// Returns whether a node of this cluster has recently issued a token.
    pub fn is_echo_token(&self, text: &str) -> bool {
        let until_ms: u64 = text.split('-').next().and_then(|it| it.parse().ok()).unwrap_or(0);
        let is_issued = |master: &MasterKeys| bool::from(token(master, until_ms).as_bytes().ct_eq(text.as_bytes()));
        until_ms > self.node.now_ms() && self.node.router().master_file().read().is_ok_and(|it| is_issued(&it))
    }
}

pub(super) async fn rehearse(node: &LocalNode, steps: &mut Steps) -> Option<()> {
    steps.plan(&[
        "console",
        "console_https",
        "console_pages",
        "console_requests",
        "console_address",
        "metrics",
        "uploads",
        "streams",
    ]);
    let (browser, base, first, page) = steps.set("console", reach(node).await)?;
    steps.set("console_https", https(node, &browser.url, &page));
    steps.set("console_pages", pages(&browser).await);
    steps.set("console_requests", requests(&browser, &base).await);
    steps.set("console_address", proxy::client_address(&browser.url, page.source, &first));
    let is_unpublished = is_local(&browser.url) && first.peer == Some(page.source);
    let mut metrics = proxy::private_metrics(&browser).await;
    if let Some(shop) = node.shop_links.get().filter(|_| metrics.is_ok())
        && let Ok(shop) = Browser::open(&shop.url, None).await
    {
        metrics = proxy::private_metrics(&shop).await;
    }
    steps.set("metrics", metrics.map_err(|it| if is_unpublished { it.unproven() } else { it }));
    let (path, upload) = (format!("{base}/upload"), "0".repeat(UPLOAD_BYTES));
    steps.set(
        "uploads",
        arrives_intact(&browser, "POST", &path, &[], &upload).await.map_err(|it| {
            // A proxy may hang up while the body is still being sent.
            if it.0.cause == "unreachable" { failed("too_large").at(&browser.url) } else { it }
        }),
    );
    steps.set("streams", stream(&browser, &base).await)
}

async fn reach(node: &LocalNode) -> Verdict<(Browser, String, Echo, Page)> {
    require(!node.public_url().is_empty(), unproven("no_console"))?;
    let browser = Browser::open(node.public_url(), None).await?;
    let base = format!("/v1/echo/{}", new_token(node).await?);
    let (first, page) = echo(&browser, &format!("{base}/first")).await?;
    Ok((browser, base, first, page))
}

/// Beside a public shop, a local URL is an error and not a trial installation.
pub(super) fn https(node: &LocalNode, url: &str, page: &Page) -> Verdict {
    let is_public = node.shop_links.get().is_some_and(|shop| !is_local(&shop.url));
    require(!(is_public && is_local(url)), failed("local").at(url))?;
    proxy::https(url, page, node.now_ms())
}

async fn pages(browser: &Browser) -> Verdict {
    let door = browser.get("/gate").await?.success()?;
    require(!door.header("permissions-policy").contains("camera=()"), door.failed("camera"))?;
    // The scripts keep their names in an upgrade.
    proxy::private_header(&browser.get("/console/app.js").await?.success()?)?;
    proxy::assets(browser, &browser.get("/").await?.success()?, "console/").await
}

async fn requests(browser: &Browser, base: &str) -> Verdict {
    let (path, headers) = (format!("{base}/write"), ["authorization", "idempotency-key", "x-onsale-console"]);
    for (method, body) in [("PUT", "{}"), ("PATCH", "{}"), ("DELETE", "")] {
        arrives_intact(browser, method, &path, &headers, body).await?;
    }
    let (echo, page) = echo(browser, &format!("{base}/query?n=1")).await?;
    require(echo.query == "n=1", page.failed("query"))?;
    proxy::not_cached(browser, &format!("{base}/orders")).await?;
    proxy::cookies(browser, base).await
}

pub(super) async fn arrives_intact(browser: &Browser, method: &str, path: &str, names: &[&str], body: &str) -> Verdict {
    let mut headers = Vec::from_iter(names.iter().map(|name| (*name, Echo::MARK)));
    headers.push(("content-type", "application/json"));
    let mut page = browser.send(method, path, &headers, body).await?;
    page.url = format!("{method} {}", page.url);
    // Without its body, a webhook is not recognised as the rehearsal's, and its signature is refused.
    let is_refused = matches!(page.status, 400 | 401) && page.header("content-type") == "application/problem+json";
    require(!is_refused, page.failed("body"))?;
    let (echo, page) = echo_in(page)?;
    for name in names {
        require(echo.headers.iter().any(|it| it == name), page.failed("header").value(name))?;
    }
    require(echo.body == xxh3_64(body.as_bytes()).to_string(), page.failed("body"))
}

async fn stream(browser: &Browser, base: &str) -> Verdict {
    // A proxy that compresses a stream may hold it back.
    let headers = [("accept-encoding", "gzip")];
    let buffered = failed("buffered").at(&browser.url);
    match browser.send("GET", &format!("{base}/live"), &headers, "").await {
        Err(finding) if finding.0.cause == "timeout" => Err(buffered),
        result => {
            let page = result?.success()?;
            require(page.text.starts_with(':'), buffered.unproven_if(page.header("content-encoding") == "gzip"))
        }
    }
}
