//! Tests a payment account: its permissions at the provider, its pages, and whether its webhooks arrive.

use std::time::Duration;

use onsale_admin::LocalNode;
use onsale_api::rehearsal::Echo;
use onsale_core::ids::SaleId;
use onsale_engine::providers::{LiveAccount, Provider, WebhookCounts};
use onsale_money::payment_accounts::open_and_close;
use onsale_payments::account::{PaymentTerms, probe};
use onsale_post::AddressGuard;
use tokio::time::{Instant, sleep};

use super::browser::{Browser, is_local};
use super::steps::{Steps, Verdict, failed, reported, require, unproven};
use super::{console, proxy};

const WEBHOOK_WAIT: Duration = Duration::from_secs(8);

/// Runs the probes of the account's Test button. `terms` is a payment in the event's currency, if it has one.
pub(super) async fn at_provider(
    node: &LocalNode,
    event_id: SaleId,
    provider: &Provider,
    terms: Option<&PaymentTerms>,
    steps: &mut Steps,
) -> Option<()> {
    let account = provider.live_account()?;
    steps.plan(&["credentials", "sale", "refund", "dispute", "mode", "payee", "webhook", "currency", "webhook_secret"]);
    let before = provider.webhooks();
    let mut can_sell = true;
    for probe in node.providers().probe(provider, event_id).await {
        let has_failed = matches!(probe.verdict, probe::Verdict::Failed);
        let finding = reported(&probe.detail, &probe.remedy).unproven_if(!has_failed);
        steps.set(probe.subject.name(), require(matches!(probe.verdict, probe::Verdict::Passed), finding));
        if matches!(probe.subject, probe::Subject::Payee) {
            steps.note(probe.subject.name(), &probe.detail);
        }
        can_sell &= !(has_failed && matches!(probe.subject, probe::Subject::Credentials | probe::Subject::Sale));
    }
    let terms = terms?;
    if !account.accepts(terms) {
        return steps.set("currency", Err(failed("currency").value(&terms.currency)));
    }
    // Only Stripe sends a webhook about a payment that nobody has made.
    if account.kind() != "stripe" {
        steps.set("currency", Ok(()));
        return steps.set("webhook_secret", webhooks_since(provider, WebhookCounts::default(), "no_webhook_yet"));
    }
    if !can_sell {
        return None;
    }
    let trial = open_and_close(account, terms.clone()).await;
    steps.set("currency", trial.map_err(|error| failed("trial_payment").value(error)))?;
    let deadline = Instant::now() + WEBHOOK_WAIT;
    while provider.webhooks() == before && Instant::now() < deadline {
        sleep(Duration::from_millis(100)).await;
    }
    steps.set("webhook_secret", webhooks_since(provider, before, "no_webhook"))
}

/// One accepted webhook proves the secret, whatever else was rejected: anyone can send one.
fn webhooks_since(provider: &Provider, before: WebhookCounts, cause_if_none: &str) -> Verdict {
    let now = provider.webhooks();
    let finding = if now.rejected > before.rejected { failed("webhook_rejected") } else { unproven(cause_if_none) };
    require(now.accepted > before.accepted, finding)
}

pub(super) async fn at_public_url(node: &LocalNode, provider: &Provider, steps: &mut Steps) -> Option<()> {
    let (account, name) = (provider.live_account()?, provider.name.as_str());
    steps.plan(&["webhook_path", "payment_pages"]);
    let base = account.base();
    let (url, _) = base.rsplit_once("/payments/")?;
    steps.set("webhook_path", webhook_path(node, account, name, url).await);
    steps.set("payment_pages", pages(node, account, name, url).await)
}

/// An organiser must not be able to aim the node at a private address, other than the operator's own public URLs.
async fn open(node: &LocalNode, name: &str, url: &str) -> Verdict<Browser> {
    let is_trusted = !node.map().payment_accounts.contains_key(name)
        || url == node.public_url()
        || node.shop_links.get().is_some_and(|shop| shop.url == url);
    let guard = AddressGuard::new(&node.parts.settings.allow_private);
    let guard = guard.map_err(|reason| failed("dns").at(url).value(reason))?;
    let is_allowed = is_trusted || guard.check(url).is_ok();
    require(is_allowed, failed("not_public").at(url))?;
    Browser::open(url, (!is_trusted).then_some(guard)).await
}

async fn pages(node: &LocalNode, account: &LiveAccount, name: &str, url: &str) -> Verdict {
    let (browser, token) = (open(node, name, url).await?, console::new_token(node).await?);
    let (echo, page) = proxy::echo(&browser, &format!("/payments/{name}/page/echo/{token}")).await?;
    proxy::not_cached(&browser, &format!("/payments/{name}/back/echo/{token}")).await?;
    let is_unpublished = is_local(url) && echo.peer == Some(page.source);
    if url != node.public_url() && !is_unpublished {
        proxy::private_metrics(&browser).await?;
    }
    // WeChat Pay refuses a phone whose address it was not given.
    if account.kind() == "wechatpay" {
        proxy::client_address(url, page.source, &echo)?;
    }
    console::https(node, url, &page)
}

async fn webhook_path(node: &LocalNode, account: &LiveAccount, name: &str, url: &str) -> Verdict {
    let map = node.map();
    // The webhooks of a Stripe Connect account arrive at its platform's address.
    let platform = map.payment_accounts.get(name).and_then(|it| map.payment_accounts.get(&it.platform));
    let (name, url) = platform.map_or((name, url), |it| (it.name.as_str(), it.public_url.as_str()));
    let (browser, token) = (open(node, name, url).await?, console::new_token(node).await?);
    let headers: &[&str] = match account.kind() {
        "stripe" => &["stripe-signature"],
        "paypal" => &[
            "paypal-auth-algo",
            "paypal-cert-url",
            "paypal-transmission-id",
            "paypal-transmission-sig",
            "paypal-transmission-time",
        ],
        "wechatpay" => &["wechatpay-nonce", "wechatpay-serial", "wechatpay-signature", "wechatpay-timestamp"],
        _ => &[],
    };
    // The spacing and the escape would not survive a gateway that parses the JSON.
    let body = format!("{}{token}\",\n  \"text\": \"\\u00e9{}\"}}", Echo::WEBHOOK_PREFIX, "é".repeat(8_000));
    console::arrives_intact(&browser, "POST", &format!("/payments/{name}/webhook"), headers, &body).await
}
