//! `onsale sandbox-captcha`: a mock CAPTCHA service. It implements the `siteverify` APIs of Turnstile, hCaptcha and
//! reCAPTCHA. It has no widget: the first word of a token selects the behaviour to simulate.

mod spent;
mod verdict;

use std::net::TcpListener;
use std::sync::Mutex;
use std::time::Duration;

use actix_web::http::{KeepAlive, StatusCode};
use actix_web::web::{Data, Form, FormConfig, Path, post};
use actix_web::{App, HttpResponse, HttpServer};
use anyhow::Context as _;
use onsale_auth::captcha::{Service, TOKEN_BYTES_MAX};
use onsale_units::lock;
use spent::UsedTokens;
use verdict::{Verdict, VerifyForm};

/// Longer than the longest timeout that a node can be configured with.
const SILENCE: Duration = Duration::from_secs(31);

/// Arguments of the subcommand.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = "Set the `address` of an [[access.captchas]] entry in the node configuration to \
     http://127.0.0.1:7401/SERVICE, where SERVICE is turnstile, hcaptcha, recaptcha-v2 or \
     recaptcha-v3. There is no widget, and anyone can pass: the shop sends a token such as \
     good.1. Each token is accepted once. docs/operator/services.md lists the tokens that simulate \
     a rejection or an outage.")]
pub struct Args {
    /// Address to listen on, as `host:port`.
    #[arg(long, default_value = "127.0.0.1:7401")]
    pub listen: String,
    #[command(flatten)]
    pub site: Site,
}

/// The one site that is registered with the service.
#[derive(clap::Args, Clone, Debug)]
pub struct Site {
    /// Shared secret. It must match the one in the node configuration.
    #[arg(long, env = "ONSALE_SANDBOX_SECRET", hide_env_values = true)]
    pub secret: String,
    /// Site key that hCaptcha requests must send.
    #[arg(long, default_value = "sandbox")]
    pub site_key: String,
    /// Hostname or Android package to report for valid tokens.
    #[arg(long, default_value = "localhost")]
    pub hostname: String,
    /// Action to report for valid tokens.
    #[arg(long, default_value = "join")]
    pub action: String,
}

pub fn run(Args { listen, site }: Args) -> anyhow::Result<()> {
    let listener = TcpListener::bind(&listen).with_context(|| format!("cannot listen on {listen} (--listen)"))?;
    let (site, spent) = (Data::new(site), Data::new(Mutex::new(UsedTokens::default())));
    println!("onsale: sandbox CAPTCHAs on http://{}", listener.local_addr()?);
    let server = HttpServer::new(move || {
        App::new()
            .app_data(Data::clone(&site))
            .app_data(Data::clone(&spent))
            // Form encoding expands a byte to at most three.
            .app_data(FormConfig::default().limit(4 * TOKEN_BYTES_MAX))
            .route("/{service}", post().to(siteverify))
    });
    actix_web::rt::System::new().block_on(async move {
        // Closing an idle connection just as a node reuses it would look like an outage.
        let server = server.keep_alive(KeepAlive::Disabled);
        let server = server.workers(1).shutdown_timeout(1).listen(listener)?;
        Ok(server.run().await?)
    })
}

async fn siteverify(
    service: Path<Service>,
    form: Form<VerifyForm>,
    site: Data<Site>,
    spent: Data<Mutex<UsedTokens>>,
) -> HttpResponse {
    let verdict = {
        let mut spent = lock(&spent);
        Verdict::decide(*service, &form, &site, &mut spent)
    };
    match verdict {
        Verdict::Json(status, body) => HttpResponse::build(status).json(body),
        Verdict::Text(status, text) => HttpResponse::build(status).body(text),
        Verdict::Silence => {
            tokio::time::sleep(SILENCE).await;
            HttpResponse::new(StatusCode::GATEWAY_TIMEOUT)
        }
    }
}
