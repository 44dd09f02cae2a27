//! Runs `onsale sandbox-pay` as the payment provider of a local cluster, and reads its statement.

use std::ffi::OsStr;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use onsale_engine::providers::ProviderConfig;
use onsale_server::config::Config;
use serde_json::Value;

use super::process::Process;
use super::{LocalCluster, ports, secret};

const START_TIMEOUT: Duration = Duration::from_secs(10);

/// The provider's address and secret, which the nodes need before it starts.
#[derive(Clone, Debug)]
pub struct Provider {
    address: String,
    secret: String,
}

/// A running provider, which is killed on drop.
pub struct RunningProvider {
    provider: Provider,
    process: Process,
}

/// A row of the provider's statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The payment's ID, in the form `EVENT-ORDER`.
    pub payment: String,
    pub is_refund: bool,
    /// The charge ID. For a refund, it is followed by a slash and the refund's number.
    pub reference: String,
    /// Refunds are negative.
    pub amount: i64,
    /// What the provider has charged for it.
    pub fee: i64,
}

impl Provider {
    pub fn new() -> anyhow::Result<Provider> {
        let [port, ..] = ports::reserve(|_| false)?;
        Ok(Provider { address: format!("127.0.0.1:{port}"), secret: secret() })
    }

    pub fn configure(&self, node: &mut Config) {
        node.payment.providers = vec![ProviderConfig {
            name: "sandbox".into(),
            page: format!("http://{}", self.address),
            address: self.address.clone(),
            secret: self.secret.clone(),
            ..ProviderConfig::default()
        }];
    }

    /// Starts the provider. `fault_rate` is the share of its webhooks that are duplicated, delayed or dropped.
    pub fn start(self, executable: &Path, local: &LocalCluster, fault_rate: f64) -> anyhow::Result<RunningProvider> {
        let nodes = local.nodes().iter().map(|node| node.http_address.clone());
        self.start_for(executable, nodes, local.directory(), fault_rate)
    }

    /// Works like `start`, for nodes at these HTTP addresses. It logs into `directory`.
    pub fn start_for(
        self,
        executable: &Path,
        nodes: impl Iterator<Item = String>,
        directory: &Path,
        fault_rate: f64,
    ) -> anyhow::Result<RunningProvider> {
        let webhooks = nodes.map(|address| format!("--webhook-url=http://{address}/payments/sandbox/webhook"));
        let mut arguments = vec![
            "sandbox-pay".to_owned(),
            format!("--listen={}", self.address),
            format!("--secret={}", self.secret),
            format!("--misbehave={fault_rate}"),
        ];
        arguments.extend(webhooks);
        let arguments: Vec<&OsStr> = arguments.iter().map(OsStr::new).collect();
        let log = directory.join("sandbox-pay.log");
        let process = Process::run(executable, &arguments, &log)?;
        let deadline = Instant::now() + START_TIMEOUT;
        while std::net::TcpStream::connect(&self.address).is_err() {
            if Instant::now() > deadline {
                bail!("the sandbox payment provider did not start: see {}", log.display());
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(RunningProvider { provider: self, process })
    }
}

impl RunningProvider {
    pub fn address(&self) -> &str {
        &self.provider.address
    }

    pub fn cpu(&self) -> std::io::Result<Duration> {
        Ok(self.process.usage()?.cpu)
    }

    /// Returns all charges and refunds.
    pub fn statement(&self) -> anyhow::Result<Vec<Row>> {
        let csv = self.statement_file()?;
        csv.lines().skip(1).map(parse_row).collect()
    }

    /// Sets a payment's dispute to `open`, `won` or `lost`.
    pub fn dispute(&self, payment: &str, state: &str) -> anyhow::Result<()> {
        let route = format!("payments/{payment}/dispute");
        self.call("POST", &route, &state.into()).map(drop)
    }

    /// Calls a route of its API below `/v1`.
    pub fn call(&self, method: &str, route: &str, body: &Value) -> anyhow::Result<Value> {
        let Provider { address, secret } = &self.provider;
        let request = ureq::http::Request::builder()
            .method(method)
            .uri(format!("http://{address}/v1/{route}"))
            .header("authorization", format!("Bearer {secret}"))
            .header("content-type", "application/json");
        let mut response = if body.is_null() {
            sandbox_api().run(request.body(())?)?
        } else {
            sandbox_api().run(request.body(body.to_string())?)?
        };
        Ok(response.body_mut().read_json()?)
    }

    pub fn statement_file(&self) -> anyhow::Result<String> {
        let Provider { address, secret } = &self.provider;
        let response = sandbox_api()
            .get(format!("http://{address}/v1/statement"))
            .header("authorization", format!("Bearer {secret}"))
            .call();
        let text = response?.body_mut().with_config().limit(1 << 30).read_to_string()?;
        Ok(text)
    }
}

fn sandbox_api() -> ureq::Agent {
    onsale_outbound::agent(onsale_outbound::Destination::SandboxApi, Default::default())
}

fn parse_row(line: &str) -> anyhow::Result<Row> {
    let cells: Vec<&str> = line.split(',').collect();
    let [_, kind, payment, reference, amount, _, fee] = cells[..] else {
        bail!("a statement row has the wrong number of columns: {line}");
    };
    Ok(Row {
        payment: payment.to_owned(),
        is_refund: kind == "refund",
        reference: reference.to_owned(),
        amount: amount.parse().context("the statement has an invalid amount")?,
        fee: fee.parse().context("the statement has an invalid fee")?,
    })
}

/// Presses the pay button on a payment page. Check the order to see whether the payment succeeded.
pub fn pay_on_page(page: &str) -> anyhow::Result<()> {
    submit(page, "do=pay")
}

/// Posts a form to a payment page.
pub fn submit(page: &str, form: &str) -> anyhow::Result<()> {
    let options = onsale_outbound::Options { timeout: Some(Duration::from_secs(10)), ..Default::default() };
    let agent = onsale_outbound::agent(onsale_outbound::Destination::PaymentPage, options);
    agent.post(page).send(form)?;
    Ok(())
}
