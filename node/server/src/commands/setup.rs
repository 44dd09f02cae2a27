//! `onsale setup`: configures and starts the packaged service under a domain, and invites its owner. It is safe to
//! repeat. `onsale reset-sign-in` helps an operator who is locked out.

mod files;
mod owner;
mod plan;

use std::net::ToSocketAddrs as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail, ensure};
use onsale_api::text::time_text;

use self::owner::Node;
use crate::config::Config;
use crate::config::https::{Site, domain};
use crate::https::store::{Failures, Store, now_s};

/// The paths of the package and its systemd unit.
const CONFIG_DIR: &str = "/etc/onsale";
const CONFIG_FILE: &str = "/etc/onsale/onsale.toml";
const MASTER_KEY: &str = "/etc/onsale/master.key";
const ACME_CA_CERT: &str = "/etc/onsale/acme-ca.pem";
const DATA_DIR: &str = "/var/lib/onsale";

const START_TIMEOUT: Duration = Duration::from_secs(60);
const CERTIFICATE_TIMEOUT: Duration = Duration::from_secs(300);

/// Arguments of `onsale setup`.
#[derive(clap::Args, Debug, Default)]
pub struct Args {
    /// The shop's domain, such as tickets.example. Defaults to the current one.
    #[arg(value_parser = domain)]
    domain: Option<String>,
    /// The owner's email address. It gets an operator's account, and is given to the certificate authority.
    #[arg(long, value_name = "ADDRESS", value_parser = username)]
    email: Option<String>,
    /// The domain of the console and the door page. Defaults to office.DOMAIN.
    #[arg(long, value_name = "DOMAIN", value_parser = domain)]
    console: Option<String>,
    /// Stop serving a former domain. May be repeated.
    #[arg(long, value_name = "DOMAIN", value_parser = domain)]
    remove_domain: Vec<String>,
    /// The ACME directory of the certificate authority, whose terms you accept. Defaults to that of Let's Encrypt.
    #[arg(long, value_name = "URL", env = "ONSALE_ACME_DIRECTORY")]
    acme_directory: Option<String>,
    /// The CA certificates with which to verify a private ACME directory.
    #[arg(long, value_name = "FILE", env = "ONSALE_ACME_CA_CERT")]
    acme_ca_cert: Option<PathBuf>,
}

/// Arguments of `onsale reset-sign-in`.
#[derive(clap::Args, Debug)]
pub struct ResetArgs {
    /// The email address of an operator.
    #[arg(value_parser = username)]
    email: String,
    /// The node's configuration file, which must set http.operator_key.
    #[arg(long, value_name = "FILE", default_value = CONFIG_FILE)]
    config: PathBuf,
}

fn username(email: &str) -> Result<String, String> {
    onsale_api::team::username(email).map_err(|problem| problem.detail.into_text())
}

pub fn reset_sign_in(args: ResetArgs) -> anyhow::Result<()> {
    let config = Config::read(&args.config)?;
    ensure!(
        !config.http.operator_key.is_empty(),
        "the configuration has no http.operator_key. Set it to a long random secret, and restart the node"
    );
    Node::new(&config)?.reset(&args.email)
}

pub fn run(args: Args) -> anyhow::Result<()> {
    ensure!(rustix::process::geteuid().is_root(), "the setup needs root. Run it with sudo");
    ensure!(Path::new(CONFIG_DIR).is_dir(), "{CONFIG_DIR} does not exist. Install the Debian package first");
    // Plan and check the new configuration.
    let file = Path::new(CONFIG_FILE);
    let old_text = file.exists().then(|| Config::read_text(file)).transpose()?;
    let old = Config::parse(old_text.as_deref().unwrap_or_default(), file)?;
    // Without the built-in HTTPS, a proxy has served the public URLs.
    let was_served = |host: &str| !old.https.enabled || store(&old).certificate(host).is_some();
    let plan = plan::make(old_text.as_deref(), &args, &was_served)?;
    let config = Config::validate(&plan.text, file)?;
    let is_running = systemctl(&["is-active", "--quiet", "onsale"]).is_ok();
    check_network(&config, is_running, old.https.enabled)?;

    let has_new_roots = args.acme_ca_cert.as_deref().map(files::copy_roots).transpose()?;
    let is_live = old.https.enabled && domain(&old.shop.public_url).is_ok_and(|it| was_served(&it));
    if is_live
        && !plan.changes.is_empty()
        && let Some(old_text) = &old_text
    {
        obtain_certificates_first(old_text, &plan.text)?;
    }
    // Save it, start the service, and invite the owner.
    files::save(old_text.as_deref(), &plan)?;
    if !old.https.enabled {
        crate::founding::request(&Path::new(DATA_DIR).join(&config.node.data_dir))?;
    }
    let missing = start(&plan.text, !plan.changes.is_empty() || has_new_roots == Some(true))?;
    let main = main_hosts(&config)?;
    ensure!(
        !missing.iter().any(|host| main.contains(host)),
        "a certificate is missing. Onsale keeps trying. Fix the cause, and run this command again"
    );
    println!("\nShop:    {}\nConsole: {}\n", config.shop.public_url, config.http.public_url);
    let node = Node::new(&config)?;
    node.admit_owner(args.email.as_deref(), &config.https.email)?;
    node.withdraw_invitation(&old.https.email, &config.https.email)?;
    if let Some(alias) = missing.first() {
        bail!(
            "{alias} has no current certificate. If you no longer need it, run `onsale setup --remove-domain {alias}`"
        );
    }
    Ok(())
}

/// Obtains the certificates that a working shop will need, before its URLs change. Otherwise, a mistyped domain would
/// send buyers, with the links to their orders, to a stranger.
fn obtain_certificates_first(old_text: &str, new_text: &str) -> anyhow::Result<()> {
    let config = Config::validate(new_text, CONFIG_FILE.as_ref())?;
    let mut needed = main_hosts(&config)?;
    needed.retain(|host| !is_current(&store(&config), host));
    if needed.is_empty() {
        return Ok(());
    }
    let trial = plan::trial(old_text, &config.https, &needed)?;
    files::write_config(&trial)?;
    let result = start(&trial, true);
    if result.as_ref().is_ok_and(|missing| !missing.iter().any(|it| needed.contains(it))) {
        return Ok(());
    }
    files::write_config(old_text)?;
    systemctl(&["restart", "onsale"])?;
    result?;
    bail!("a certificate is missing, so the previous configuration stays. Fix the cause, and run this command again")
}

/// Runs the service, whose configuration is `text`. Returns the hosts that get no certificate, and prints why.
fn start(text: &str, has_changed: bool) -> anyhow::Result<Vec<String>> {
    let config = Config::validate(text, CONFIG_FILE.as_ref())?;
    let store = store(&config);
    let due = config.https.hosts(&config)?.into_keys().filter(|host| !is_current(&store, host));
    let due = Vec::from_iter(due.map(|host| (store.failures(&host), host)));
    if !due.is_empty() {
        println!("Requesting certificates from {}, whose terms apply.", config.https.acme_directory);
    }
    // A node that starts tries again at once.
    let verb = if has_changed || !due.is_empty() { "restart" } else { "start" };
    systemctl(&["enable", "onsale"])?;
    systemctl(&[verb, "onsale"])?;
    systemctl(&["enable", "--now", "onsale-backup-drill.timer"])?;
    let node = Node::new(&config)?;
    ensure!(wait(START_TIMEOUT, || node.is_ready()), "Onsale has not started. `journalctl -u onsale -e` shows why");
    let mut missing = Vec::new();
    for (earlier, host) in due {
        if let Err(error) = await_certificate(&store, &host, &earlier) {
            eprintln!("No certificate for {host}: {}.", onsale_units::text::safe_line(&error.to_string()));
            missing.push(host);
        }
    }
    Ok(missing)
}

/// Returns the hosts that are not aliases.
fn main_hosts(config: &Config) -> anyhow::Result<Vec<String>> {
    let mut hosts = config.https.hosts(config)?;
    hosts.retain(|_, site| matches!(site, Site::Shop | Site::Console));
    Ok(hosts.into_keys().collect())
}

fn store(config: &Config) -> Store {
    // A relative path begins in the unit's working directory.
    Store::new(&Path::new(DATA_DIR).join(&config.node.data_dir), &config.https.acme_directory)
}

/// Finds the usual mistakes before anything is written, and before they count against the CA's limits.
fn check_network(config: &Config, is_running: bool, had_https: bool) -> anyhow::Result<()> {
    let https = &config.https;
    let mut unknown = main_hosts(config)?;
    unknown.retain(|host| (host.as_str(), 443).to_socket_addrs().is_err());
    ensure!(
        unknown.is_empty(),
        "there is no DNS record for {}. Point each name to this server with an A or AAAA record, wait a few minutes, \
         and run this command again. Nothing was changed",
        unknown.join(" or ")
    );
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let _entered = runtime.enter();
    for (key, address, is_ours) in [
        ("https.address", &https.address, is_running && had_https),
        ("https.http_address", &https.http_address, is_running && had_https),
        ("shop.address", &config.shop.address, is_running),
        ("node.http_address", &config.node.http_address, is_running),
        ("node.partner_address", &config.node.partner_address, is_running),
        ("node.peer_address", &config.node.peer_address, is_running),
    ] {
        if !is_ours {
            crate::https::bind(key, address)?;
        }
    }
    Ok(())
}

fn is_current(store: &Store, host: &str) -> bool {
    store.certificate(host).is_some_and(|it| now_s() < it.renew_at_s())
}

/// Waits for the result of the node's next attempt, unless the CA's limits delay that.
fn await_certificate(store: &Store, host: &str, earlier: &Failures) -> anyhow::Result<()> {
    let paused_until_s = |failures: &Failures| {
        let (now, is_restart) = (now_s(), true);
        let retry_s = failures.retry_at_s(now, is_restart);
        (retry_s > now + START_TIMEOUT.as_secs()).then_some(retry_s)
    };
    let has_result = wait(CERTIFICATE_TIMEOUT, || {
        let failures = store.failures(host);
        let is_new = !failures.times_s.is_empty() && failures != *earlier;
        is_new || paused_until_s(&failures).is_some() || is_current(store, host)
    });
    ensure!(has_result, "the order has not finished. See `journalctl -u onsale -e`");
    let failures = store.failures(host);
    match paused_until_s(&failures) {
        _ if failures.times_s.is_empty() || is_current(store, host) => Ok(()),
        Some(retry_s) => bail!(
            "{}. To stay within the certificate authority's limits, there is no attempt before {}",
            failures.reason,
            time_text(retry_s * 1000)
        ),
        None => bail!(failures.reason),
    }
}

/// Returns whether the condition came true in time.
fn wait(timeout: Duration, condition: impl Fn() -> bool) -> bool {
    let start = Instant::now();
    while start.elapsed() < timeout {
        if condition() {
            return true;
        }
        std::thread::sleep(Duration::from_millis(250));
    }
    false
}

fn systemctl(arguments: &[&str]) -> anyhow::Result<()> {
    let output = Command::new("systemctl").args(arguments).output();
    let output = output.context("the setup needs systemd, but cannot run systemctl")?;
    ensure!(
        output.status.success(),
        "`systemctl {}` failed: {}",
        arguments.join(" "),
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}

fn random_key() -> anyhow::Result<String> {
    Ok(hex::encode(onsale_auth::secret::random::<32>()?))
}
