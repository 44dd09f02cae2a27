//! `onsale shop`: runs the storefront without a node.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use futures::FutureExt as _;
use onsale_admin::logging::Logs;
use onsale_api::setting::check_address;
use onsale_cluster::components::Net;
use onsale_cluster::production::Tcp;
use onsale_connections::Port;
use onsale_engine::privacy::MasterKeyFile;
use onsale_proto::channel::v1::ListPassKeysRequest;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use prometheus::Registry;
use tonic::transport::Channel;

use crate::config::Config;
use crate::shop;
use crate::shutdown::Signals;
use crate::task::spawn;

/// Arguments of the subcommand.
#[derive(clap::Args, Debug)]
pub struct Args {
    /// The partner (gRPC) addresses of the nodes, separated by commas.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', required_unless_present = "print_secret")]
    nodes: Vec<String>,
    /// A TOML configuration file with a [shop] section. The other options override it.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// The address to listen on, with plain HTTP. Defaults to 127.0.0.1:7600.
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<String>,
    /// The URL at which buyers reach the shop.
    #[arg(long, value_name = "URL")]
    public_url: Option<String>,
    /// An API key of the shop's partner, 60000.
    #[arg(long, env = "ONSALE_SHOP_KEY", hide_env_values = true)]
    key: Option<String>,
    /// The secrets that seal links, newest first and separated by commas.
    #[arg(long, env = "ONSALE_SHOP_SECRETS", hide_env_values = true, value_delimiter = ',')]
    secrets: Vec<String>,
    /// The addresses or ranges of the proxies in front of the shop, separated by commas.
    #[arg(long, value_name = "RANGE", value_delimiter = ',')]
    trusted_proxies: Vec<String>,
    /// Call the nodes with TLS, and trust this CA certificate.
    #[arg(long, value_name = "FILE")]
    ca_cert: Option<PathBuf>,
    /// Serve Prometheus metrics on this address. Keep it private.
    #[arg(long, value_name = "HOST:PORT")]
    metrics_listen: Option<String>,
    /// A directory of language files. Defaults to `notifications.languages_dir` of --config.
    #[arg(long, value_name = "DIRECTORY")]
    languages_dir: Option<String>,
    /// Print the secret that the node of --config derives from its master key, and exit.
    #[arg(long)]
    print_secret: bool,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let mut config = args.config.as_deref().map(Config::read).transpose()?.unwrap_or_default();
    if args.print_secret {
        let is_shared = false;
        let file = MasterKeyFile::new(&config.privacy, &config.node.data_dir, is_shared).ok();
        let master = file.and_then(|file| file.open_offline().ok()).context(
            "cannot read the master key. Run this command where the node runs, with its --config, after opening its shop once",
        )?;
        println!("{}", onsale_delivery::links::secret(&master));
        return Ok(());
    }
    // Options override the file's settings.
    let section = &mut config.shop;
    for (setting, option) in [
        (&mut section.address, &args.listen),
        (&mut section.public_url, &args.public_url),
        (&mut section.api_key, &args.key),
    ] {
        if let Some(value) = option {
            setting.clone_from(value);
        }
    }
    for (setting, option) in
        [(&mut section.secrets, &args.secrets), (&mut section.trusted_proxies, &args.trusted_proxies)]
    {
        if !option.is_empty() {
            setting.clone_from(option);
        }
    }
    let mut settings = section.settings()?;
    settings.trust_local_proxy();
    ensure!(
        !settings.api_key.is_empty(),
        "the shop needs an API key. Create one with `onsale ctl keys add --partner 60000`, and set ONSALE_SHOP_KEY"
    );
    ensure!(
        !settings.secrets.is_empty(),
        "the shop needs a secret that all its instances share. Run `onsale shop --print-secret` on a node, and set \
         ONSALE_SHOP_SECRETS"
    );
    let logs = Logs::start(&config.node.log_settings())?;
    let directory = match (&args.languages_dir, config.notifications.languages_dir.as_str()) {
        (Some(directory), _) => directory.as_str(),
        // A node's configuration may be in use on a machine that has none of its files.
        (None, directory) if !directory.is_empty() && !Path::new(directory).exists() => {
            tracing::warn!(
                "the shop has only the built-in languages, because {directory} does not exist. Copy it from a node"
            );
            ""
        }
        (None, directory) => directory,
    };
    onsale_shop::install_translations(&super::languages::load(directory)?);
    crate::allocator::disable_huge_pages();
    onsale_connections::raise_file_limit();
    let runtime = tokio::runtime::Runtime::new().context("cannot start the runtime")?;
    runtime.spawn(logs.report_dropped_lines());
    runtime.block_on(serve(&args, &config.shop.address, settings))
}

async fn serve(args: &Args, address: &str, mut settings: onsale_shop::Config) -> anyhow::Result<()> {
    let mut signals = Signals::listen().context("cannot listen for signals")?;
    settings.nodes = connect(args)?;
    let listen = |address: &str, option: &str| {
        shop::listen(address)
            .and_then(tokio::net::TcpListener::from_std)
            .with_context(|| format!("cannot listen on {address} (choose another address with {option})"))
    };
    let (listener, registry) = (listen(address, "--listen")?, Registry::new());
    if let Some(address) = &args.metrics_listen {
        let socket = listen(address, "--metrics-listen")?;
        spawn(shop::metrics::serve(socket, registry.clone()));
    }
    check_api_key(args, &settings).await?;
    crate::core_dumps::forbid();
    let is_public_url = !settings.public_url.is_empty();
    shop::print_url(&mut settings, "http", address);
    shop::email_links::keep_announcing(&settings, is_public_url)?;
    let server = onsale_shop::Server::new(settings, &registry).map_err(anyhow::Error::msg)?;
    let shutdown = async move { signals.next().await }.boxed();
    server.serve(listener, Port::StandaloneShop, None, shutdown).await;
    Ok(())
}

/// Tests the API key with a call that is exempt from load shedding. An unreachable node causes only a warning, because
/// nodes may start later than the shop.
async fn check_api_key(args: &Args, settings: &onsale_shop::Config) -> anyhow::Result<()> {
    let mut refusal = None;
    for (node, channel) in args.nodes.iter().zip(&settings.nodes) {
        let mut request = tonic::Request::new(ListPassKeysRequest::default());
        let bearer = format!("Bearer {}", settings.api_key).parse()?;
        request.metadata_mut().insert("authorization", bearer);
        request.set_timeout(Duration::from_secs(2));
        let mut client = AdmissionServiceClient::new(channel.clone());
        match client.list_pass_keys(request).await {
            Ok(_) => return Ok(()),
            Err(status) if status.code() == tonic::Code::Unauthenticated => refusal = Some(status),
            Err(status) => {
                tracing::warn!(%node, error = status.message(), "cannot call a node. Check its partner address, and pass --ca-cert if it uses TLS");
            }
        }
    }
    match refusal {
        Some(status) => bail!(
            "the nodes refuse the shop's key: {}. Create one with `onsale ctl keys add --partner 60000`",
            status.message()
        ),
        None => Ok(()),
    }
}

fn connect(args: &Args) -> anyhow::Result<Vec<Channel>> {
    let mut net: Arc<dyn Net> = Arc::new(Tcp);
    if let Some(file) = &args.ca_cert {
        let client = onsale_tls::Client::new(net, file, None);
        net = Arc::new(client.with_context(|| format!("--ca-cert {}", file.display()))?);
    }
    let mut channels = Vec::new();
    for node in &args.nodes {
        let node = node.trim().trim_end_matches('/');
        let (scheme, address) = node.split_once("://").unwrap_or(("", node));
        if scheme.eq_ignore_ascii_case("https") && args.ca_cert.is_none() {
            bail!("--nodes: {node} uses TLS. Name the certificate of its CA with --ca-cert");
        }
        check_address("--nodes", address)?;
        let target = (Arc::clone(&net), address.to_owned());
        let dial = move || {
            let (net, address) = target.clone();
            async move { net.dial(&address).await }.boxed()
        };
        channels.push(shop::channel(address, Arc::new(dial))?);
    }
    Ok(channels)
}
