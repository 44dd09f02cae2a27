//! `onsale try-provider` and `onsale fetch-statement`: a provider's account, used as a node would use it, without a node.

mod webhooks;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, bail, ensure};
use onsale_engine::providers::{Providers, Real, page};
use payments::PaymentId;
use payments::account::{Begun, Date, Failure, Refunding, Terms};
use payments::sandbox::{RefundState, Standing};
use prices::Currency;

use self::webhooks::Receiver;
use crate::config::Config;

/// Without --listen or --node, webhooks may not reach this machine at all, so they get only this many intervals.
const BRIEF_WAIT: u64 = 5;

/// The account that both subcommands use.
#[derive(clap::Args, Clone, Debug)]
pub struct Named {
    /// The provider's name in the configuration.
    pub provider: String,
    /// Node configuration file that lists the provider under [[payment.providers]].
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
}

/// Arguments of `try-provider`.
#[derive(clap::Args, Clone, Debug)]
#[command(
    after_help = "Starts a payment and closes it unpaid. Then starts a second payment for you to pay, and \
     refunds it in two parts. Each request is sent twice and must take effect only once. A live \
     account moves real money, and the provider may keep its fees. The payment's webhook is \
     expected at node.http_address, where this command listens unless a node does. A rejected \
     webhook fails the test. With --listen or --node, so does a missing one."
)]
pub struct Args {
    #[command(flatten)]
    pub named: Named,
    /// Currency code, such as EUR. Alipay, WeChat Pay and UnionPay accept only CNY.
    #[arg(long)]
    pub currency: String,
    /// The amount in minor units: 200 is 2.00 EUR.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(i64).range(2..))]
    pub amount: i64,
    /// Seconds to wait for you to pay, for each refund and for the webhook.
    #[arg(long, default_value_t = 600, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    pub wait_s: u64,
    /// Interval between status requests to the provider, in milliseconds.
    #[arg(long, default_value_t = 3_000, value_parser = clap::value_parser!(u64).range(10..=60_000))]
    pub every_ms: u64,
    /// Receive webhooks over plain HTTP at this address, to which your proxy or tunnel forwards them.
    #[arg(long, value_name = "ADDRESS")]
    pub listen: Option<SocketAddr>,
    /// HTTP address of a running node that receives webhooks. Repeat it for each node. Set ONSALE_KEY if its metrics need a key.
    #[arg(long, value_name = "URL", conflicts_with = "listen")]
    pub node: Vec<String>,
}

/// Arguments of `fetch-statement`.
#[derive(clap::Args, Clone, Debug)]
pub struct StatementArgs {
    #[command(flatten)]
    pub named: Named,
    /// Statement date, such as 2026-09-01. Stripe and PayPal use UTC; the other providers use Beijing time.
    #[arg(long)]
    pub day: Date,
    /// The file to write, for `onsale ctl money reconcile`.
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
}

impl Named {
    fn open(&self) -> anyhow::Result<Arc<Real>> {
        let providers = Providers::from(&Config::read(&self.config)?.payment);
        let Some(provider) = providers.find(&self.provider) else {
            let (file, names) = (self.config.display(), providers.names().join(", "));
            bail!(
                "{file} has no provider {:?}. Choose one of [{names}].",
                self.provider
            );
        };
        provider.open()?;
        let real = provider.real().cloned();
        real.with_context(|| {
            format!(
                "{} is a sandbox provider and has no account. Choose a real provider.",
                self.provider
            )
        })
    }
}

pub fn fetch_statement(args: StatementArgs) -> anyhow::Result<()> {
    let fetched = args.named.open()?.statement(args.day);
    let file = fetched.with_context(|| format!("cannot fetch the statement for {}", args.day))?;
    std::fs::write(&args.out, &file).with_context(|| args.out.display().to_string())?;
    println!("{}: {} bytes", args.out.display(), file.len());
    Ok(())
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let currency = Currency::of(&args.currency);
    let currency = currency.with_context(|| {
        format!(
            "--currency {} is not an ISO 4217 currency code",
            args.currency
        )
    })?;
    let trial = Trial {
        real: args.named.open()?,
        currency,
        args,
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    runtime.block_on(async {
        trial.close_unpaid().await?;
        let receiver = Receiver::open(&trial.args, &trial.real)?;
        let (terms, charge) = trial.take_money().await?;
        trial
            .refund(&terms, &charge)
            .await
            .with_context(|| format!("refund the rest of {charge} manually"))?;
        trial.await_webhook(&receiver, terms.id).await
    })
}

struct Trial {
    real: Arc<Real>,
    currency: Currency,
    args: Args,
}

impl Trial {
    /// Makes a payment of event 0, which no cluster has.
    fn terms(&self, serial: u128) -> anyhow::Result<Terms> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?;
        let terms = Terms {
            id: PaymentId {
                event: 0,
                order: now.as_nanos() << 8 | serial,
            },
            amount: self.args.amount,
            currency: self.currency.code.clone(),
            started_s: now.as_secs(),
        };
        ensure!(
            self.real.takes(&terms),
            "the provider does not accept {}",
            self.show(terms.amount)
        );
        Ok(terms)
    }

    fn show(&self, amount: i64) -> String {
        format!("{} {}", self.currency.show(amount), self.currency.code)
    }

    async fn begin(&self, terms: &Terms) -> anyhow::Result<Begun> {
        let begin = || {
            self.real
                .begin(terms.clone(), terms.started_s + self.args.wait_s)
        };
        begin().await.context("cannot start a payment")?;
        begin().await.context("cannot start the same payment again")
    }

    async fn close_unpaid(&self) -> anyhow::Result<()> {
        let terms = self.terms(0)?;
        self.begin(&terms).await?;
        let standing = self
            .real
            .ask(terms.clone())
            .await
            .context("cannot query a payment")?;
        ensure!(
            standing.is_open,
            "a payment that was just started is not open"
        );
        for _ in 0..2 {
            let standing = self
                .real
                .close(terms.clone())
                .await
                .context("cannot close a payment")?;
            ensure!(
                standing.charges.is_empty(),
                "the provider reports a charge for an unpaid payment"
            );
        }
        println!("ok: started, queried and closed {}", terms.id);
        Ok(())
    }

    /// Returns the payment and the provider's id of its charge.
    async fn take_money(&self) -> anyhow::Result<(Terms, String)> {
        let (terms, folder) = (self.terms(1)?, tempfile::tempdir()?);
        let file = |html: String| {
            let path = folder.path().join("pay.html");
            std::fs::write(&path, html).map(|()| format!("file://{}", path.display()))
        };
        let address = match self.begin(&terms).await? {
            Begun::Address(url) => url,
            Begun::Form(url, fields) => file(page::form(&url, &fields))?,
            Begun::Code(code) => file(page::code(self.real.title(), &terms, &code, ""))?,
            Begun::Ended => bail!("a payment that was just started has already ended"),
        };
        println!("Pay {} in a browser: {address}", self.show(terms.amount));
        let ended = self
            .until(
                || self.real.ask(terms.clone()),
                |standing| !standing.is_open,
            )
            .await;
        // Closing stops a page that was not paid, and must find the same money on one that was.
        let closed = self
            .real
            .close(terms.clone())
            .await
            .context("cannot close the payment")?;
        let [charge] = &closed.charges[..] else {
            ensure!(
                !closed.is_processing,
                "{} is still being processed. Refund it manually when it arrives, and test with a faster method",
                terms.id
            );
            if let Some(why) = ended.context("the payment was not received")?.refusal {
                bail!("the payment was refused: {why}");
            }
            bail!(
                "{} has {} charges, expected one",
                terms.id,
                closed.charges.len()
            );
        };
        ensure!(
            (charge.amount, &charge.currency) == (terms.amount, &terms.currency),
            "{} charged {} minor units of {:?}: refund it manually",
            charge.id,
            charge.amount,
            charge.currency
        );
        println!("ok: {} was paid as {}", terms.id, charge.id);
        Ok((terms, charge.id.clone()))
    }

    async fn refund(&self, terms: &Terms, charge: &str) -> anyhow::Result<()> {
        // The first part is the smaller one, so a provider that made it twice refuses the second.
        let first = terms.amount / 2;
        for (number, amount) in [(0, first), (1, terms.amount - first)] {
            let refund = Refunding {
                terms: terms.clone(),
                charge: charge.to_owned(),
                number,
                amount,
                numbered_s: SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs(),
            };
            let state =
                |standing: &Standing| Some(standing.charges.first()?.refunds.first()?.state);
            let send = || self.real.refund(refund.clone());
            send().await.with_context(|| format!("refund {number}"))?;
            let ended = self.until(send, |standing| {
                state(standing) != Some(RefundState::Pending)
            });
            let ended = ended.await.with_context(|| format!("refund {number}"))?;
            ensure!(
                state(&ended) == Some(RefundState::Done),
                "refund {number} failed: {}",
                ended
                    .charges
                    .iter()
                    .find_map(|it| it.refund_failure.as_deref())
                    .unwrap_or("the provider gave no reason")
            );
            println!("ok: refunded {}", self.show(amount));
        }
        Ok(())
    }

    async fn await_webhook(&self, receiver: &Receiver, payment: PaymentId) -> anyhow::Result<()> {
        let Args {
            wait_s, every_ms, ..
        } = self.args;
        let is_required = self.args.listen.is_some() || !self.args.node.is_empty();
        let wait_ms = if is_required {
            wait_s * 1_000
        } else {
            BRIEF_WAIT * every_ms
        };
        let until = Instant::now() + Duration::from_millis(wait_ms);
        while !receiver.has_accepted(payment)? {
            if Instant::now() >= until {
                let why = format!(
                    "no webhook arrived for the payment. Check that the provider sends its events to {}/webhook, and \
                     that they reach the address given with --listen or --node",
                    self.real.base()
                );
                ensure!(!is_required, why);
                eprintln!("warning: {why}");
                println!("The payment and its refunds passed. The webhook is NOT verified.");
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(every_ms)).await;
        }
        println!("ok: a webhook arrived with a valid signature");
        println!(
            "All steps passed. Tomorrow, `onsale fetch-statement` should show one charge and two refunds."
        );
        Ok(())
    }

    /// Repeats a step until it has ended, the provider refuses, or the time is over.
    async fn until<F: Future<Output = Result<Standing, Failure>>>(
        &self,
        step: impl Fn() -> F,
        has_ended: impl Fn(&Standing) -> bool,
    ) -> anyhow::Result<Standing> {
        let until = Instant::now() + Duration::from_secs(self.args.wait_s);
        while Instant::now() < until {
            match step().await {
                Ok(standing) if has_ended(&standing) => return Ok(standing),
                Ok(_) => {}
                Err(why @ (Failure::Unknown(_) | Failure::Limited(_))) => {
                    println!("retrying: {why}")
                }
                Err(why) => return Err(why.into()),
            }
            tokio::time::sleep(Duration::from_millis(self.args.every_ms)).await;
        }
        bail!("timed out after {} s", self.args.wait_s)
    }
}
