//! `onsale sandbox-pay`: a mock payment provider. It serves a payment page that needs no real money, sends signed
//! webhooks to the nodes, makes refunds, and can inject faults into all of these. Its ledger is kept in memory.
//!
//! ```text
//! page ──► ledger ◄── api    status queries and refunds by nodes; fault injection by testers
//!            └─► webhooks    sent to the nodes, and retried until one accepts them
//! ```

mod api;
mod ledger;
mod page;
mod switches;
mod webhooks;

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use actix_web::web::{Data, get, post, put};
use actix_web::{App, HttpServer};
use anyhow::{Context as _, bail};
use onsale_payments::sandbox::{CHANGES, PAGE, PAYMENTS, REFUNDS};
use onsale_payments::signature::standard::Key;
use onsale_units::lock;

use ledger::Ledger;
pub use switches::Switches;
use webhooks::Webhooks;

/// Arguments of the subcommand.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = "\
Add the sandbox under [payment] in the node configuration, as shown in config/default.toml. It keeps payments \
in memory only. To pay, open the payment page in a browser, or POST `do=pay` or `do=give-up` to the same URL.

To inject faults while it runs, use GET and PUT on /v1/switches with the secret as a bearer token. `is_down` \
simulates an outage, and `rate_limited` is the number of coming requests that get HTTP 429. The other switches are fractions from 0 to 1: `misbehave` (unreliable webhooks), `short` \
(payments one cent short), `twice` (double charges), `refund_fails` (refunds that fail immediately) and \
`refund_returns` (refunds that fail later).

To start a bank debit, POST `do=debit` to the payment page. To act as the bank or the provider's dashboard, POST \
JSON below `/v1/payments/PAYMENT`: `true` or `false` to `/debit` clears or fails the debit, an amount in minor units to \
`/refund` refunds it, and `\"open\"`, `\"won\"` or `\"lost\"` to `/dispute` opens or decides a dispute. Add `?amount=N` \
to dispute or lose only a part.

GET /v1/statement returns all transactions as CSV.")]
pub struct Args {
    /// Address to listen on, as `host:port`.
    #[arg(long, default_value = "127.0.0.1:7400")]
    pub listen: String,
    /// Shared secret. It must match the one in the node configuration.
    #[arg(long, env = "ONSALE_SANDBOX_SECRET", hide_env_values = true)]
    pub secret: String,
    /// URL to send webhooks to, such as http://127.0.0.1:7200/payments/sandbox/webhook. Repeat the option to try
    /// several nodes in turn.
    #[arg(long = "webhook-url", value_name = "URL", required = true)]
    pub webhook_urls: Vec<String>,
    /// CA certificate (PEM) used to verify https:// webhook URLs, such as certs/nodes.pem.
    #[arg(long, env = "ONSALE_CA_CERT", value_name = "FILE")]
    pub ca_cert: Option<PathBuf>,
    /// Fraction of webhooks to duplicate, delay or drop, from 0 to 1.
    #[arg(long, default_value_t = 0.0)]
    pub misbehave: f64,
    /// Random seed for the injected faults.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
}

/// State that all handlers share.
pub(crate) struct Sandbox {
    secret: String,
    key: Key,
    ledger: Mutex<Ledger>,
    webhooks: Arc<Webhooks>,
}

impl Sandbox {
    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        lock(&self.ledger)
    }
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let (listen, secret, misbehave, seed) = (args.listen, args.secret, args.misbehave, args.seed);
    if !(0.0..=1.0).contains(&misbehave) {
        bail!("--misbehave must be between 0 and 1, not {misbehave}");
    }
    let targets: Vec<webhooks::Target> = (args.webhook_urls.iter())
        .map(|url| {
            webhooks::Target::new(url, args.ca_cert.as_deref()).with_context(|| format!("invalid --webhook-url {url}"))
        })
        .collect::<anyhow::Result<_>>()?;
    let switches = Switches { misbehave, ..Switches::default() };
    actix_web::rt::System::new().block_on(async move {
        let listener =
            onsale_cluster::socket::listen(&listen).with_context(|| format!("cannot listen on {listen} (--listen)"))?;
        let key = Key::read(&secret);
        let sandbox = Data::new(Sandbox {
            webhooks: Webhooks::new(targets, key.secret().to_vec()),
            // IDs start at the current time, so that a restarted sandbox does not reuse them.
            ledger: Mutex::new(Ledger::new(switches, seed, now_s() * 1_000_000)),
            key,
            secret,
        });
        println!("onsale: sandbox payments on http://{}", listener.local_addr()?);
        let shared = Data::clone(&sandbox);
        let server = HttpServer::new(move || {
            let payment = |suffix: &str| format!("{PAYMENTS}/{{payment}}{suffix}");
            App::new()
                .app_data(Data::clone(&shared))
                .route(PAGE, get().to(page::show))
                .route(PAGE, post().to(page::pay))
                .route(&payment(""), get().to(api::get_payment))
                .route(&payment("/close"), post().to(api::close))
                .route(&payment("/dispute"), post().to(api::dispute))
                .route(&payment("/debit"), post().to(api::end_debit))
                .route(&payment("/refund"), post().to(api::refund_outside))
                .route(REFUNDS, post().to(api::refund))
                .route(CHANGES, get().to(api::changes))
                .route("/v1/switches", get().to(api::switches))
                .route("/v1/switches", put().to(api::set_switches))
                .route("/v1/statement", get().to(api::statement))
        });
        server.workers(1).shutdown_timeout(1).listen(listener)?.run().await?;
        Ok(())
    })
}

/// Returns the Unix time in seconds.
fn now_s() -> u64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since.map_or(0, |since| since.as_secs())
}
