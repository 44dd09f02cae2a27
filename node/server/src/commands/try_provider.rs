//! `onsale try-provider` tests a payment provider's account with a payment, two refunds and a webhook. `onsale
//! fetch-statement` downloads the account's daily statement. Both use a node's adapters, but need no node.

mod webhooks;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, bail, ensure};
use onsale_engine::providers::{LiveAccount, Providers, page};
use onsale_payments::PaymentId;
use onsale_payments::account::{Date, Failure, NextAction, PaymentTerms, RefundRequest};
use onsale_payments::sandbox::{PaymentStatus, RefundState};
use onsale_prices::Currency;

use self::webhooks::Receiver;
use crate::config::Config;

/// How many intervals to wait for a webhook without `--listen` or `--node`, when it may not reach this machine at all.
const WEBHOOK_POLLS: u64 = 5;

/// The account that both subcommands use.
#[derive(clap::Args, Clone, Debug)]
pub struct AccountArgs {
    /// The provider's name in the configuration.
    pub provider: String,
    /// Node configuration file that lists the provider under [[payment.providers]].
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
}

/// Arguments of `try-provider`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = "Starts a payment and closes it unpaid. Then starts a second payment for you to pay, and \
     refunds it in two parts. Each request is sent twice and must take effect only once. A live \
     account moves real money, and the provider may keep its fees. The payment's webhook is \
     expected at node.http_address, where this command listens unless a node does. A rejected \
     webhook fails the test. With --listen or --node, so does a missing one.")]
pub struct Args {
    #[command(flatten)]
    pub named: AccountArgs,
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
    pub named: AccountArgs,
    /// Statement date, such as 2026-09-01. Stripe and PayPal use UTC; the other providers use Beijing time.
    #[arg(long)]
    pub day: Date,
    /// The file to write, for `onsale ctl money reconcile`.
    #[arg(long, value_name = "FILE")]
    pub out: PathBuf,
}

impl AccountArgs {
    fn open(&self) -> anyhow::Result<Arc<LiveAccount>> {
        let providers = Providers::from(&Config::read(&self.config)?.payment);
        let name = &self.provider;
        let Some(provider) = providers.find(name) else {
            let (file, names) = (self.config.display(), providers.names().join(", "));
            bail!("{file} has no provider {name:?}. Choose one of [{names}].");
        };
        provider.open()?;
        provider
            .live_account()
            .cloned()
            .with_context(|| format!("{name} is a sandbox provider and has no account. Choose a real provider."))
    }
}

pub fn fetch_statement(args: StatementArgs) -> anyhow::Result<()> {
    let result = args.named.open()?.statement(args.day);
    let file = result.with_context(|| format!("cannot fetch the statement for {}", args.day))?;
    std::fs::write(&args.out, &file).with_context(|| args.out.display().to_string())?;
    println!("{}: {} bytes", args.out.display(), file.len());
    Ok(())
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let code = &args.currency;
    let currency =
        Currency::from_code(code).with_context(|| format!("--currency {code} is not an ISO 4217 currency code"))?;
    let test = AccountTest { client: args.named.open()?, currency, args };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        test.close_unpaid().await?;
        let receiver = Receiver::open(&test.args, &test.client)?;
        let (terms, charge) = test.pay().await?;
        test.refund(&terms, &charge).await.with_context(|| format!("refund the rest of {charge} manually"))?;
        test.await_webhook(&receiver, terms.id).await
    })
}

struct AccountTest {
    /// The client for an account at a real provider, as opposed to a sandbox.
    client: Arc<LiveAccount>,
    currency: Currency,
    args: Args,
}

impl AccountTest {
    /// Returns the terms of a test payment. It belongs to event 0, which does not exist in any cluster.
    fn terms(&self, serial: u128) -> anyhow::Result<PaymentTerms> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?;
        let terms = PaymentTerms {
            id: PaymentId { event: 0, order: now.as_nanos() << 8 | serial },
            amount: self.args.amount,
            currency: self.currency.code.clone(),
            started_s: now.as_secs(),
        };
        ensure!(self.client.accepts(&terms), "the provider does not accept {}", self.format_amount(terms.amount));
        Ok(terms)
    }

    fn format_amount(&self, amount: i64) -> String {
        let currency = &self.currency;
        format!("{} {}", currency.format_amount(amount), currency.code)
    }

    /// Starts a payment twice, to check that the request is idempotent.
    async fn begin(&self, terms: &PaymentTerms) -> anyhow::Result<NextAction> {
        let expires_s = terms.started_s + self.args.wait_s;
        let begin = || self.client.begin(terms.clone(), expires_s, Default::default(), None);
        begin().await.context("cannot start a payment")?;
        begin().await.context("cannot start the same payment again")
    }

    async fn close_unpaid(&self) -> anyhow::Result<()> {
        let terms = self.terms(0)?;
        self.begin(&terms).await?;
        let status = self.client.poll_status(terms.clone()).await.context("cannot query a payment")?;
        ensure!(status.is_open, "a payment that was just started is not open");
        for _ in 0..2 {
            let status = self.client.close(terms.clone()).await.context("cannot close a payment")?;
            ensure!(status.charges.is_empty(), "the provider reports a charge for an unpaid payment");
        }
        println!("ok: started, queried and closed {}", terms.id);
        Ok(())
    }

    /// Asks the user to pay. Returns the payment, and the provider's ID of its charge.
    async fn pay(&self) -> anyhow::Result<(PaymentTerms, String)> {
        let (terms, dir) = (self.terms(1)?, tempfile::tempdir()?);
        let file = |html: String| {
            let path = dir.path().join("pay.html");
            std::fs::write(&path, html).map(|()| format!("file://{}", path.display()))
        };
        let address = match self.begin(&terms).await? {
            NextAction::Address(url) => url,
            NextAction::Form(url, fields) => file(page::form(&url, &fields))?,
            NextAction::Code(code) => file(page::qr_code(self.client.title(), &terms, &code, ""))?,
            NextAction::Ended => bail!("a payment that was just started has already ended"),
        };
        println!("Pay {} in a browser: {address}", self.format_amount(terms.amount));
        let query = || self.client.poll_status(terms.clone());
        let outcome = self.poll(query, |status| !status.is_open).await;
        // Closing cancels an unpaid payment. For a paid one, it must report the same charge.
        let closed = self.client.close(terms.clone()).await.context("cannot close the payment")?;
        let [charge] = &closed.charges[..] else {
            ensure!(
                !closed.is_processing,
                "{} is still being processed. Refund it manually when it arrives, and test with a faster method",
                terms.id
            );
            if let Some(reason) = outcome.context("the payment was not received")?.refusal {
                bail!("the payment was refused: {reason}");
            }
            let count = closed.charges.len();
            bail!("{} has {count} charges, expected one", terms.id);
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

    async fn refund(&self, terms: &PaymentTerms, charge: &str) -> anyhow::Result<()> {
        // The first refund is the smaller one. If the provider executed it twice, the second exceeds the charge.
        let first = terms.amount / 2;
        for (number, amount) in [(0, first), (1, terms.amount - first)] {
            let refund = RefundRequest {
                terms: terms.clone(),
                charge: charge.to_owned(),
                number,
                amount,
                numbered_s: SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs(),
            };
            let state = |status: &PaymentStatus| Some(status.charges.first()?.refunds.first()?.state);
            let send = || self.client.refund(refund.clone());
            send().await.with_context(|| format!("refund {number}"))?;
            let outcome = self.poll(send, |status| state(status) != Some(RefundState::Pending));
            let outcome = outcome.await.with_context(|| format!("refund {number}"))?;
            ensure!(
                state(&outcome) == Some(RefundState::Done),
                "refund {number} failed: {}",
                outcome
                    .charges
                    .iter()
                    .find_map(|it| it.refund_failure.as_deref())
                    .unwrap_or("the provider gave no reason")
            );
            println!("ok: refunded {}", self.format_amount(amount));
        }
        Ok(())
    }

    async fn await_webhook(&self, receiver: &Receiver, payment: PaymentId) -> anyhow::Result<()> {
        let (wait_s, every_ms) = (self.args.wait_s, self.args.every_ms);
        let is_required = self.args.listen.is_some() || !self.args.node.is_empty();
        let wait_ms = if is_required { wait_s * 1_000 } else { WEBHOOK_POLLS * every_ms };
        let deadline = Instant::now() + Duration::from_millis(wait_ms);
        while !receiver.has_accepted(payment)? {
            if Instant::now() >= deadline {
                let message = format!(
                    "no webhook arrived for the payment. Check that the provider sends its events to {}/webhook, and \
                     that they reach the address given with --listen or --node",
                    self.client.base()
                );
                ensure!(!is_required, message);
                eprintln!("warning: {message}");
                println!("The payment and its refunds passed. The webhook is NOT verified.");
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(every_ms)).await;
        }
        println!("ok: a webhook arrived with a valid signature");
        println!("All steps passed. Tomorrow, `onsale fetch-statement` should show one charge and two refunds.");
        Ok(())
    }

    /// Repeats a request until `has_ended` holds, the provider returns a permanent error, or the wait times out.
    async fn poll<F: Future<Output = Result<PaymentStatus, Failure>>>(
        &self,
        step: impl Fn() -> F,
        has_ended: impl Fn(&PaymentStatus) -> bool,
    ) -> anyhow::Result<PaymentStatus> {
        let deadline = Instant::now() + Duration::from_secs(self.args.wait_s);
        while Instant::now() < deadline {
            match step().await {
                Ok(status) if has_ended(&status) => return Ok(status),
                Ok(_) => {}
                Err(error @ (Failure::Unknown(_) | Failure::Limited(_))) => {
                    println!("retrying: {error}")
                }
                Err(error) => return Err(error.into()),
            }
            tokio::time::sleep(Duration::from_millis(self.args.every_ms)).await;
        }
        bail!("timed out after {} s", self.args.wait_s)
    }
}
