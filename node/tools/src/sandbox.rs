//! `onsale sandbox-pay`: a payment provider for trials. It has a page on which buyers pay with no money, tells nodes of it
//! by signed news, makes refunds, and can be told to do all of that badly. Its books are in memory.
//!
//! ```text
//! page ──► books ◄── api     what nodes ask and refund; what a person switches
//!            └─► news         to the nodes, again and again until one takes them
//! ```

mod api;
mod books;
mod news;
mod page;
mod switches;

use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use actix_web::web::{Data, get, post, put};
use actix_web::{App, HttpServer};
use anyhow::{Context as _, bail};
use payments::sandbox::{PAGE, PAYMENTS, REFUNDS};
use payments::signature::standard::Key;

use books::Books;
use news::News;
pub use switches::Switches;

/// Arguments of the subcommand.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = "\
Name it in the nodes' configuration, under [payment]: config/default.toml shows how. Its books end with it. A person \
pays on the page that StartPayment gives; a program posts `do=pay` or `do=give-up` to the same address. What it does wrong \
can be changed while it runs, by GET and PUT of /v1/switches with the secret as bearer token: shares from 0 to 1 of news that \
`misbehave`, of payments that are a cent `short` or made `twice`, of refunds that fail at once (`refund_fails`) or later \
(`refund_returns`); and `is_down`. GET /v1/statement lists all money as CSV.")]
pub struct Args {
    /// Where it listens, `host:port`.
    #[arg(long, default_value = "127.0.0.1:7400")]
    pub listen: String,
    /// The secret that the nodes' configuration has for it.
    #[arg(long, env = "ONSALE_SANDBOX_SECRET", hide_env_values = true)]
    pub secret: String,
    /// Where nodes take its news, like http://127.0.0.1:7200/payments/sandbox/news; several are tried in turn.
    #[arg(long = "news", value_name = "URL", required = true)]
    pub news: Vec<String>,
    /// The authority of the nodes' certificates, for news by https://: a file like certs/nodes.pem.
    #[arg(long, env = "ONSALE_AUTHORITY", value_name = "FILE")]
    pub authority: Option<PathBuf>,
    /// The share of its news that come twice, late or never, from 0 to 1.
    #[arg(long, default_value_t = 0.0)]
    pub misbehave: f64,
    /// Seed of what it does wrong.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
}

/// What all handlers share.
pub(crate) struct Desk {
    secret: String,
    key: Key,
    books: Mutex<Books>,
    news: News,
}

impl Desk {
    fn books(&self) -> MutexGuard<'_, Books> {
        self.books.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let Args {
        listen,
        secret,
        news,
        authority,
        misbehave,
        seed,
    } = args;
    if !(0.0..=1.0).contains(&misbehave) {
        bail!("--misbehave is a share from 0 to 1, not {misbehave}");
    }
    let targets: Vec<news::Target> = (news.iter())
        .map(|url| {
            news::Target::new(url, authority.as_deref()).with_context(|| format!("--news {url}"))
        })
        .collect::<anyhow::Result<_>>()?;
    let listener = TcpListener::bind(&listen).with_context(|| format!("--listen {listen}"))?;
    let switches = Switches {
        misbehave,
        ..Switches::default()
    };
    actix_web::rt::System::new().block_on(async move {
        let key = Key::read(&secret);
        let desk = Data::new(Desk {
            news: News::start(targets, key.secret().to_vec()),
            books: Mutex::new(Books::new(switches, seed, now_s() * 1_000_000)),
            key,
            secret,
        });
        println!(
            "onsale: sandbox payments on http://{}",
            listener.local_addr()?
        );
        let shared = Data::clone(&desk);
        let server = HttpServer::new(move || {
            App::new()
                .app_data(Data::clone(&shared))
                .route(PAGE, get().to(page::show))
                .route(PAGE, post().to(page::pay))
                .route(&format!("{PAYMENTS}/{{payment}}"), get().to(api::stands))
                .route(
                    &format!("{PAYMENTS}/{{payment}}/close"),
                    post().to(api::close),
                )
                .route(
                    &format!("{PAYMENTS}/{{payment}}/dispute"),
                    post().to(api::dispute),
                )
                .route(REFUNDS, post().to(api::refund))
                .route("/v1/switches", get().to(api::switches))
                .route("/v1/switches", put().to(api::switch))
                .route("/v1/statement", get().to(api::statement))
        });
        server
            .workers(1)
            .shutdown_timeout(1)
            .listen(listener)?
            .run()
            .await?;
        Ok(())
    })
}

/// Unix seconds.
fn now_s() -> u64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since.map_or(0, |since| since.as_secs())
}
