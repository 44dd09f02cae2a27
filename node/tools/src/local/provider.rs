//! A payment provider beside the nodes: `onsale sandbox-pay` as a process of its own, and its books.

use std::ffi::OsStr;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use onsale::config::Config;
use onsale_engine::providers::ProviderConfig;
use serde_json::Value;

use super::process::Process;
use super::{Local, ports, secret};

const STARTS_WITHIN: Duration = Duration::from_secs(10);

/// What nodes have to know of it before it runs.
#[derive(Clone, Debug)]
pub struct Provider {
    address: String,
    secret: String,
}

/// It ends with this.
pub struct Running {
    provider: Provider,
    process: Process,
}

/// A row of its statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// `EVENT-ORDER`
    pub payment: String,
    pub is_refund: bool,
    /// The charge's id; of a refund with its number behind a slash.
    pub reference: String,
    /// Refunds are negative.
    pub amount: i64,
}

impl Provider {
    pub fn new() -> anyhow::Result<Provider> {
        let [port, ..] = ports::free(|_| false)?;
        Ok(Provider {
            address: format!("127.0.0.1:{port}"),
            secret: secret(),
        })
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

    /// Starts it, for the nodes that run. Such a share of its news comes twice, late or never.
    pub fn start(
        self,
        executable: &Path,
        local: &Local,
        misbehave: f64,
    ) -> anyhow::Result<Running> {
        let nodes = local.nodes().iter().map(|node| node.http_address.clone());
        self.start_for(executable, nodes, local.folder(), misbehave)
    }

    /// Works like `start`, for nodes at these HTTP addresses. It logs into `directory`.
    pub fn start_for(
        self,
        executable: &Path,
        nodes: impl Iterator<Item = String>,
        directory: &Path,
        misbehave: f64,
    ) -> anyhow::Result<Running> {
        let news = nodes.map(|address| format!("--news=http://{address}/payments/sandbox/news"));
        let mut arguments = vec![
            "sandbox-pay".to_owned(),
            format!("--listen={}", self.address),
            format!("--secret={}", self.secret),
            format!("--misbehave={misbehave}"),
        ];
        arguments.extend(news);
        let arguments: Vec<&OsStr> = arguments.iter().map(OsStr::new).collect();
        let log = directory.join("sandbox-pay.log");
        let process = Process::run(executable, &arguments, &log)?;
        let until = Instant::now() + STARTS_WITHIN;
        while std::net::TcpStream::connect(&self.address).is_err() {
            if Instant::now() > until {
                bail!(
                    "the sandbox payment provider did not start: see {}",
                    log.display()
                );
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(Running {
            provider: self,
            process,
        })
    }
}

impl Running {
    pub fn address(&self) -> &str {
        &self.provider.address
    }

    /// Processor time it has used.
    pub fn cpu(&self) -> std::io::Result<Duration> {
        Ok(self.process.usage()?.cpu)
    }

    /// All money that it took and sent back.
    pub fn statement(&self) -> anyhow::Result<Vec<Row>> {
        self.statement_file()?.lines().skip(1).map(row).collect()
    }

    /// Has a payment's dispute be `open`, `won` or `lost`.
    pub fn dispute(&self, payment: &str, state: &str) -> anyhow::Result<()> {
        self.call(
            "POST",
            &format!("payments/{payment}/dispute"),
            &state.into(),
        )
        .map(drop)
    }

    /// Calls a route of its API below `/v1`.
    pub fn call(&self, method: &str, route: &str, body: &Value) -> anyhow::Result<Value> {
        let Provider { address, secret } = &self.provider;
        let request = ureq::http::Request::builder()
            .method(method)
            .uri(format!("http://{address}/v1/{route}"))
            .header("authorization", format!("Bearer {secret}"))
            .header("content-type", "application/json");
        let mut answer = if body.is_null() {
            sandbox_api().run(request.body(())?)?
        } else {
            sandbox_api().run(request.body(body.to_string())?)?
        };
        Ok(answer.body_mut().read_json()?)
    }

    pub fn statement_file(&self) -> anyhow::Result<String> {
        let Provider { address, secret } = &self.provider;
        let asked = sandbox_api()
            .get(format!("http://{address}/v1/statement"))
            .header("authorization", format!("Bearer {secret}"))
            .call();
        let text = asked?
            .body_mut()
            .with_config()
            .limit(1 << 30)
            .read_to_string()?;
        Ok(text)
    }
}

fn sandbox_api() -> ureq::Agent {
    outbound::agent(outbound::Destination::SandboxApi, Default::default())
}

fn row(line: &str) -> anyhow::Result<Row> {
    let cells: Vec<&str> = line.split(',').collect();
    let [_, kind, payment, reference, amount, _, _] = cells[..] else {
        bail!("a statement row has the wrong number of columns: {line}");
    };
    Ok(Row {
        payment: payment.to_owned(),
        is_refund: kind == "refund",
        reference: reference.to_owned(),
        amount: amount
            .parse()
            .context("the statement has an invalid amount")?,
    })
}

/// Presses the button on a payment page. Whether money was taken, the order says.
pub fn press(page: &str) -> anyhow::Result<()> {
    submit(page, "do=pay")
}

/// Posts a form to a payment page.
pub fn submit(page: &str, form: &str) -> anyhow::Result<()> {
    let options = outbound::Options {
        timeout: Some(Duration::from_secs(10)),
        ..Default::default()
    };
    let agent = outbound::agent(outbound::Destination::PaymentPage, options);
    agent.post(page).send(form)?;
    Ok(())
}
