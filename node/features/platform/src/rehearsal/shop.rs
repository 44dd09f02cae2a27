//! Visits the shop through its public URL as a buyer would, and checks its pages, forms, cookies and caching.

use std::time::Duration;

use onsale_admin::LocalNode;
use onsale_api::checklist::Checklist;
use onsale_api::rehearsal::Echo;
use onsale_api::responses::ClockState;
use onsale_core::ids::SaleId;
use tokio::time::sleep;

use super::browser::{Browser, Page};
use super::proxy;
use super::proxy::{echo, echo_in};
use super::steps::{Steps, Verdict, failed, require, unproven};
use crate::PlatformAdmin;

/// The longest that the shop lets a cache keep a page whose content changes during a sale.
const LIVE_S_MAX: u64 = 10;
const CLOCK_OFFSET_S_MAX: u64 = 30;
/// Addresses for documentation, which are only ever sent as a header's value.
const FORGED: [&str; 2] = ["192.0.2.1", "198.51.100.1"];

pub(super) async fn rehearse(
    admin: &PlatformAdmin,
    event_id: SaleId,
    checklist: &Checklist,
    steps: &mut Steps,
) -> Option<()> {
    steps.plan(&[
        "shop",
        "shop_https",
        "clock",
        "selling",
        "event_page",
        "forms",
        "cookies",
        "client_address",
        "private_pages",
        "live_pages",
    ]);
    let (browser, base) = match open(admin).await {
        Ok(opened) => opened,
        Err(finding) => return steps.set("shop", Err(finding)),
    };
    let (first, page) = steps.set("shop", reach(&browser, &base).await)?;
    steps.set("clock", clock(&admin.node, &first, &page));
    steps.set("shop_https", https(&browser, &page, admin.node.now_ms()).await);
    steps.set("selling", selling(&browser).await);
    let link = checklist.preview_url.as_ref().or(checklist.shop_url.as_ref())?;
    let link = link.strip_prefix(browser.url.as_str())?;
    let language = steps.set("event_page", event_page(&browser, link, event_id).await);
    let language = language.as_deref().unwrap_or("en");
    steps.set("forms", forms(&browser, &base).await);
    steps.set("cookies", proxy::cookies(&browser, &base).await);
    let address = proxy::client_address(&browser.url, page.source, &first);
    let verdicts = [address, forged_address(&browser, &base).await];
    let worst = verdicts.into_iter().filter_map(Result::err).min_by_key(|it| it.0.is_unproven);
    steps.set("client_address", worst.map_or(Ok(()), Err));
    steps.set("private_pages", private_pages(&browser, &base, language, event_id).await);
    steps.set("live_pages", live_pages(&browser, &base, language, event_id).await)
}

/// Returns a browser, and the path under which the shop echoes requests.
async fn open(admin: &PlatformAdmin) -> Verdict<(Browser, String)> {
    let shop = admin.node.shop_links.get().ok_or(unproven("no_shop"))?;
    let browser = Browser::open(&shop.url, None).await?;
    let path = admin.events.preview_path(SaleId(0)).await.ok_or(failed("master_key"))?;
    Ok((browser, format!("/en{path}")))
}

async fn reach(browser: &Browser, base: &str) -> Verdict<(Echo, Page)> {
    let (echo, page) = echo(browser, &format!("{base}/first")).await?;
    require(echo.origin == browser.url, failed("other_origin").at(&browser.url).value(&echo.origin))?;
    Ok((echo, page))
}

fn clock(node: &LocalNode, echo: &Echo, page: &Page) -> Verdict {
    require(matches!(node.clock_state(), ClockState::Confirmed), failed("clock_unconfirmed"))?;
    let date = jiff::fmt::rfc2822::parse(&page.lines("date").concat());
    let proxy_ms = date.map_or(echo.now_ms, |it| it.timestamp().as_millisecond().unsigned_abs());
    let now_ms = node.now_ms();
    let offset_s = now_ms.abs_diff(echo.now_ms).max(now_ms.abs_diff(proxy_ms)) / 1_000;
    require(offset_s <= CLOCK_OFFSET_S_MAX, page.failed("clock").value(offset_s))
}

async fn https(browser: &Browser, page: &Page, now_ms: u64) -> Verdict {
    proxy::https(&browser.url, page, now_ms)?;
    if browser.uri.port().is_some() {
        return Ok(());
    }
    // Some browsers try HTTP first when a buyer types the name.
    let plain = browser.url.replacen("https:", "http:", 1);
    let missing = failed("no_upgrade").at(&plain);
    let page = Browser::open(&plain, None).await?.get("/").await.map_err(|_| missing.clone().unproven())?;
    require(page.header("location").starts_with(&browser.url), missing)
}

/// Asks for the result of the shop's own probe, which takes the path of a hold.
async fn selling(browser: &Browser) -> Verdict {
    let mut page = browser.get("/healthz/sales").await?;
    for _ in 0..20 {
        if page.text.starts_with("starting:") {
            sleep(Duration::from_millis(200)).await;
            page = browser.get("/healthz/sales").await?;
        }
    }
    let is_refusal = page.status >= 500 && page.header("content-type").starts_with("text/plain");
    require(!is_refusal, failed("cannot_sell").value(page.text.trim()))?;
    // A proxy may keep health checks to itself.
    let page = page.success().map_err(|it| it.unproven())?;
    require(page.text == "ok\n", page.failed("misrouted").value(page.status).unproven())
}

/// Returns the language and the rest of the path, if a page redirects within the shop.
fn redirect_target(browser: &Browser, page: &Page) -> Option<(String, String)> {
    let location = page.lines("location").concat();
    let path = location.trim_start_matches(browser.url.as_str()).strip_prefix('/')?;
    let (language, rest) = path.split_at(path.find('/').unwrap_or(path.len()));
    Some((onsale_locale::canonical_tag(language)?, rest.to_owned()))
}

/// Returns the language in which the shop has shown the page.
async fn event_page(browser: &Browser, link: &str, event_id: SaleId) -> Verdict<String> {
    // The front page may be the venue's own.
    let front = browser.get("/").await?;
    if front.status >= 400 {
        front.success()?;
    }
    let (mut page, public) = (browser.get(link).await?, format!("/e/{event_id}"));
    let mut language = None;
    // Shared links have no language, so the shop adds one, and corrects it if the organiser does not offer it.
    // The preview of a draft that is on sale, or has a waiting room, leads to the event's page.
    for _ in 0..3 {
        if let Some((tag, path)) = redirect_target(browser, &page)
            && (path == link || path == public)
        {
            page = browser.get(&format!("/{tag}{path}")).await?;
            language = Some(tag);
        }
    }
    let Some(language) = language else {
        return Err(page.success()?.failed("misrouted").value(200));
    };
    require(page.status != 404 || !is_from_shop(&page), page.failed("event_unknown"))?;
    let page = page.success()?;
    // Whether these exist depends on the event and the visitor, but the shop must be the one that answers.
    for path in live_paths(&language, event_id).into_iter().chain(private_paths(&language, event_id)) {
        let next = browser.get(&path).await?;
        if !is_from_shop(&next) && redirect_target(browser, &next).is_none() {
            next.success()?;
        }
    }
    proxy::assets(browser, &page, "/a/").await?;
    Ok(language)
}

fn is_from_shop(page: &Page) -> bool {
    page.status < 500 && page.text.contains("/shop.css")
}

fn live_paths(language: &str, event_id: SaleId) -> [String; 3] {
    [format!("/{language}/e/{event_id}"), format!("/{language}/e/{event_id}/room.json"), format!("/seats/{event_id}")]
}

fn private_paths(language: &str, event_id: SaleId) -> [String; 4] {
    [
        format!("/{language}/e/{event_id}/tickets"),
        format!("/{language}/sign-in"),
        format!("/{language}/o/0"),
        format!("/{language}/t/0"),
    ]
}

async fn forms(browser: &Browser, base: &str) -> Verdict {
    // As large as the form of a big group, with characters that firewalls tend to distrust.
    let text = "O'Brien & Müller, 王.".repeat(400);
    let body = serde_urlencoded::to_string([("text", &text)]).unwrap_or_default();
    let headers = [("content-type", "application/x-www-form-urlencoded"), ("origin", browser.url.as_str())];
    let (echo, page) = echo_in(browser.send("POST", &format!("{base}/form?n=1"), &headers, &body).await?)?;
    require(echo.body == text, page.failed("body"))?;
    require(echo.query == "n=1", page.failed("query"))
}

async fn forged_address(browser: &Browser, base: &str) -> Verdict {
    let chain = FORGED.join(", ");
    let headers = [("x-forwarded-for", chain.as_str()), ("x-real-ip", FORGED[0])];
    let (echo, _) = echo_in(browser.send("GET", &format!("{base}/forged"), &headers, "").await?)?;
    let client = echo.client.map(|it| it.to_string()).unwrap_or_default();
    // The proxy has added this node's address, but the shop trusts that too. It would not trust a buyer's.
    let is_trusted = client == FORGED[1] && !echo.forwarded.ends_with(FORGED[1]);
    let finding = if is_trusted { unproven("node_is_proxy") } else { failed("address_forged") };
    require(!FORGED.contains(&client.as_str()), finding.private())
}

async fn private_pages(browser: &Browser, base: &str, language: &str, event_id: SaleId) -> Verdict {
    // CDNs choose what to cache by a file's extension.
    for name in ["order", "tickets.pdf"] {
        proxy::not_cached(browser, &format!("{base}/{name}")).await?;
    }
    for path in private_paths(language, event_id) {
        let page = browser.get(&path).await?;
        if is_from_shop(&page) {
            proxy::private_header(&page)?;
        }
    }
    Ok(())
}

async fn live_pages(browser: &Browser, base: &str, language: &str, event_id: SaleId) -> Verdict {
    let path = format!("{base}/room.json?n=1");
    let (first, page) = echo(browser, &path).await?;
    let (other, _) = echo(browser, &format!("{base}/room.json?n=2")).await?;
    require(other.query == "n=2", page.failed("query"))?;
    for path in live_paths(language, event_id) {
        let page = browser.get(&path).await?;
        if page.status == 200 {
            live_header(&page)?;
        }
    }
    live_header(&page)?;
    // The echo may be kept for a second. A cache may round that up, and serve it once more while it refreshes.
    for _ in 0..5 {
        if echo(browser, &path).await?.0.serial != first.serial {
            return Ok(());
        }
        sleep(Duration::from_secs(1)).await;
    }
    Err(page.failed("live_cached"))
}

fn live_header(page: &Page) -> Verdict {
    let is_short = proxy::lifetime_s(page).is_some_and(|it| it <= LIVE_S_MAX);
    require(is_short, page.failed("cache_header").value(page.header("cache-control")))?;
    require(page.header("age").parse::<u64>().unwrap_or(0) <= 2 * LIVE_S_MAX, page.failed("live_cached"))
}
