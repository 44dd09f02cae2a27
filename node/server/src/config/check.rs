//! Validates the values of a node's configuration. Each error names the key, and gives the reason in one line.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::path::Path;

use onsale_api::setting::invalid_setting;

use super::Config;

pub use onsale_api::setting::SettingError;
pub(crate) use onsale_api::setting::check_address;

const NAME_MAX: usize = 20;
/// An attacker who guesses a payment provider's secret can mark any order as paid.
const SECRET_MIN: usize = 16;

fn range<T>(key: &str, value: T, allowed: RangeInclusive<T>) -> Result<(), SettingError>
where
    T: PartialOrd + fmt::Display,
{
    if allowed.contains(&value) {
        return Ok(());
    }
    let (min, max) = allowed.into_inner();
    Err(invalid_setting(key, format!("must be {min} to {max}, but is {value}")))
}

/// Calls `range` for `section.key`, and uses that path as the key's name.
macro_rules! range {
    ($section:ident.$key:ident, $allowed:expr) => {{
        let key = concat!(stringify!($section), ".", stringify!($key));
        range(key, $section.$key, $allowed)
    }};
}

impl Config {
    /// Returns an error for the first invalid setting.
    pub fn check(&self) -> Result<(), SettingError> {
        self.check_node()?;
        self.check_cluster()?;
        self.check_raft()?;
        self.backup.check(&self.node.data_dir).map_err(|(key, reason)| invalid_setting(key, reason))?;
        self.check_sale()?;
        self.check_shedding()?;
        self.check_payment()?;
        // The error is one line of the form "key: reason".
        self.notifications.check().map_err(|line| {
            let (key, reason) = line.split_once(": ").unwrap_or(("notifications", line.as_str()));
            invalid_setting(key, reason)
        })?;
        self.wallet.check().map_err(|(key, reason)| invalid_setting(&format!("wallet.{key}"), reason))?;
        self.privacy.check(&self.node.data_dir).map_err(|(key, reason)| invalid_setting(key, reason))?;
        self.shop.settings()?;
        self.check_tls()?;
        self.check_access()?;
        self.check_services()
    }

    fn check_tls(&self) -> Result<(), SettingError> {
        let (certificate, key) = (&self.tls.certificate, &self.tls.key);
        let is_empty = |path: &Path| path.as_os_str().is_empty();
        if is_empty(certificate) != is_empty(key) {
            return Err(invalid_setting("tls.certificate", "must be set together with tls.key"));
        }
        if !self.tls.is_on() && !is_empty(certificate) {
            let reason = "is required by tls.certificate. Create the directory with `onsale certs init`";
            return Err(invalid_setting("tls.directory", reason));
        }
        Ok(())
    }

    fn check_access(&self) -> Result<(), SettingError> {
        for captcha in &self.access.captchas {
            captcha.check().map_err(|(key, reason)| invalid_setting(&format!("access.captchas.{key}"), reason))?;
        }
        onsale_api::team::console_url(&self.http.public_url)
            .map_err(|reason| invalid_setting("http.public_url", reason))?;
        let key = |name: &str| format!("access.issuers.{name}");
        let mut names: Vec<&str> = Vec::new();
        for issuer in &self.access.issuers {
            let name = issuer.issuer.as_str();
            if name.trim().is_empty() || name == "onsale" || names.contains(&name) {
                let reason = format!("must be unique, not empty and not \"onsale\", but is {name:?}");
                return Err(invalid_setting(&key("issuer"), reason));
            }
            names.push(name);
            if issuer.audience.is_empty() {
                return Err(invalid_setting(
                    &key("audience"),
                    "must be set, or tokens issued for any other service would be accepted",
                ));
            }
            let mut roles = issuer.roles.iter();
            if let Some((_, role)) = roles.find(|(name, _)| issuer.role(name).is_none()) {
                let reason =
                    format!("must map to organiser, box-office, scanner, operator, auditor or sre, not {role:?}");
                return Err(invalid_setting(&key("roles"), reason));
            }
            // An issuer with a client ID is used for browser sign-on. Its own URL must then be secure, and `keys` is
            // optional.
            if !issuer.client_id.is_empty() {
                if !onsale_auth::issuer::flow::is_secure(name) {
                    return Err(invalid_setting(&key("issuer"), format!("must begin with https://, but is {name:?}")));
                } else if issuer.keys.is_empty() {
                    continue;
                }
            }
            // `keys` is the URL of the issuer's signing keys. Plain HTTP is safe only on the loopback interface.
            let plain_url = issuer.keys.strip_prefix("http://");
            let plain_host = plain_url.and_then(|rest| rest.split('/').next());
            if !issuer.keys.starts_with("https://") && !plain_host.is_some_and(is_loopback) {
                let reason = format!("must begin with https://, but is {:?}", issuer.keys);
                return Err(invalid_setting(&key("keys"), reason));
            }
        }
        Ok(())
    }

    fn check_payment(&self) -> Result<(), SettingError> {
        let key = |name: &str| format!("payment.providers.{name}");
        let mut names: Vec<String> = Vec::new();
        for provider in &self.payment.providers {
            let name = provider.name.to_ascii_lowercase();
            let is_plain = |letter: char| letter.is_ascii_alphanumeric() || letter == '-';
            if !(1..=NAME_MAX).contains(&name.len()) || !name.chars().all(is_plain) {
                let reason = format!("must be 1 to {NAME_MAX} letters, digits or hyphens, but is {name:?}");
                return Err(invalid_setting(&key("name"), reason));
            }
            if names.contains(&name) {
                return Err(invalid_setting(&key("name"), format!("{name} is listed twice")));
            }
            if name == onsale_engine::providers::built_in::NAME {
                let reason = format!("{name} is the built-in sandbox. Choose another name");
                return Err(invalid_setting(&key("name"), reason));
            }
            names.push(name);
            let page = provider.page.to_ascii_lowercase();
            if !page.starts_with("https://") && !page.starts_with("http://") {
                let reason = format!("must begin with https:// or http://, but is {:?}", provider.page);
                return Err(invalid_setting(&key("page"), reason));
            }
            // A sandbox provider has an address, and a real one has an account.
            match &provider.account {
                None => check_address(&key("address"), &provider.address)?,
                Some(_) if !provider.address.is_empty() || !provider.decimals.is_empty() => {
                    return Err(invalid_setting(&key("account"), "cannot be combined with address or decimals"));
                }
                Some(account) => (account.check())
                    .map_err(|(name, reason)| invalid_setting(&key(&format!("account.{name}")), reason))?,
            }
            if let Some(timeout_ms) = provider.timeout_ms {
                range(&key("timeout_ms"), timeout_ms, 100..=60_000)?;
            }
            let is_title = |title: &String| (1..=127).contains(&title.len()) && !title.contains(['/', '=', '&']);
            if !provider.title.as_ref().is_none_or(is_title) {
                let reason = "must be 1 to 127 bytes long and must not contain /, = or &";
                return Err(invalid_setting(&key("title"), reason));
            }
            if provider.secret.len() < SECRET_MIN {
                return Err(invalid_setting(&key("secret"), format!("must have at least {SECRET_MIN} characters")));
            }
        }
        Ok(())
    }

    fn check_node(&self) -> Result<(), SettingError> {
        let node = &self.node;
        range!(node.id, 1..=u64::from(u32::MAX))?;
        range!(node.threads, 0..=64)?;
        range!(node.background_niceness, 0..=19)?;
        if node.data_dir.as_os_str().is_empty() {
            return Err(invalid_setting("node.data_dir", "must be the path of a directory"));
        }
        let addresses = [
            ("node.peer_address", &node.peer_address),
            ("node.partner_address", &node.partner_address),
            ("node.http_address", &node.http_address),
        ];
        check_addresses(&addresses)?;
        for (key, name) in [("node.site", &node.site), ("node.zone", &node.zone)] {
            let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
            if name.len() > 63 || !name.bytes().all(is_plain) {
                let reason =
                    format!("must be at most 63 letters, digits, dots, dashes and underscores, but is {name:?}");
                return Err(invalid_setting(key, reason));
            }
        }
        if !["text", "json"].contains(&node.log_format.as_str()) {
            let reason = format!("must be text or json, but is {:?}", node.log_format);
            return Err(invalid_setting("node.log_format", reason));
        }
        tracing_subscriber::EnvFilter::try_new(&node.log_filter)
            .map_err(|error| invalid_setting("node.log_filter", error.to_string()))?;
        Ok(())
    }

    fn check_cluster(&self) -> Result<(), SettingError> {
        let cluster = &self.cluster;
        range!(cluster.sale_groups, 1..=1024)?;
        if !onsale_map::REPLICA_COUNTS.contains(&cluster.replicas) {
            let reason = format!("must be 1, 3, 5 or 7, but is {}", cluster.replicas);
            return Err(invalid_setting("cluster.replicas", reason));
        }
        if !cluster.join.is_empty() {
            check_address("cluster.join", cluster.join_address())?;
            if cluster.join.trim().starts_with("https://") && !self.tls.is_on() {
                let reason =
                    format!("{:?} requires TLS. Set tls.directory, or use host:port without https://", cluster.join);
                return Err(invalid_setting("cluster.join", reason));
            }
            if !cluster.founders.is_empty() {
                return Err(invalid_setting(
                    "cluster.join",
                    "cannot be combined with cluster.founders: a node either founds a cluster or joins one",
                ));
            }
        }
        self.check_founders()?;
        if !cluster.is_single_node() && cluster.secret.is_empty() && !self.tls.is_on() && !self.has_loopback_peers() {
            return Err(invalid_setting(
                "cluster.secret",
                "must be set when TLS is off, or anyone who can reach the peer address is accepted as a node",
            ));
        }
        Ok(())
    }

    /// Checks the list of the nodes that form a new cluster. It must include this node, with the addresses in `[node]`.
    fn check_founders(&self) -> Result<(), SettingError> {
        let founders = &self.cluster.founders;
        if founders.is_empty() {
            return Ok(());
        }
        let key = "cluster.founders";
        let mut ids: Vec<u64> = founders.iter().map(|founder| founder.id).collect();
        ids.sort_unstable();
        if let Some(pair) = ids.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(invalid_setting(key, format!("node {} is listed twice", pair[0])));
        }
        let mut addresses = Vec::new();
        for founder in founders {
            range("cluster.founders.id", founder.id, 1..=u64::from(u32::MAX))?;
            addresses.push(("cluster.founders.peer_address", &founder.peer_address));
            addresses.push(("cluster.founders.partner_address", &founder.partner_address));
            addresses.push(("cluster.founders.http_address", &founder.http_address));
        }
        check_addresses(&addresses)?;
        if let Some((name, address)) =
            addresses.iter().find(|(_, address)| founders.len() > 1 && is_unspecified(address))
        {
            return Err(invalid_setting(
                name,
                format!("other nodes cannot connect to {address}. Use a specific IP address or host name"),
            ));
        }
        let node = &self.node;
        match founders.iter().find(|founder| founder.id == node.id) {
            None => Err(invalid_setting(key, format!("must include this node (node.id = {})", node.id))),
            Some(listed) if *listed != node.as_founder() => {
                Err(invalid_setting(key, format!("the addresses of node {} differ from those in [node]", node.id)))
            }
            Some(_) => Ok(()),
        }
    }

    /// Returns whether all configured peer addresses are loopback addresses, which other machines cannot reach.
    pub(crate) fn has_loopback_peers(&self) -> bool {
        let founders = self.cluster.founders.iter();
        founders
            .map(|founder| &founder.peer_address)
            .chain([&self.node.peer_address])
            .all(|address| is_loopback(address))
    }

    /// Returns whether the partner and HTTP addresses are loopback addresses too.
    pub(crate) fn is_loopback_only(&self) -> bool {
        let node = &self.node;
        self.has_loopback_peers() && is_loopback(&node.partner_address) && is_loopback(&node.http_address)
    }

    pub(crate) fn has_remote_partners(&self) -> bool {
        !is_loopback(&self.node.partner_address)
    }

    /// Returns whether keys would cross the network as plain text although the operator has not chosen that.
    pub(crate) fn lacks_tls(&self) -> bool {
        !self.tls.is_on() && !self.tls.allow_plaintext && !self.is_loopback_only()
    }

    /// Returns whether browsers would send the console's cookie to the shop. Cookies ignore ports and schemes.
    pub(crate) fn has_shared_host(&self) -> bool {
        let shop = self.shop.settings().map(|it| it.public_url).unwrap_or_default();
        onsale_engine::shops::share_public_host(&shop, &self.http.public_url)
    }

    /// Returns whether the console is meant only for this machine, as when somebody tries Onsale.
    pub(crate) fn has_local_console(&self) -> bool {
        is_loopback(&self.node.http_address) && !onsale_engine::shops::is_public(&self.http.public_url)
    }

    fn check_raft(&self) -> Result<(), SettingError> {
        let (raft, log) = (&self.raft, &self.log);
        range!(raft.heartbeat_ms, 10..=10_000)?;
        let (min, max) = (raft.election_min_ms, raft.election_max_ms);
        let beat = raft.heartbeat_ms;
        if min <= 3 * beat {
            let reason = format!("must be more than three heartbeats (3 x {beat} ms), but is {min}");
            return Err(invalid_setting("raft.election_min_ms", reason));
        }
        if max <= min {
            let reason = format!("must be more than raft.election_min_ms ({min}), but is {max}");
            return Err(invalid_setting("raft.election_max_ms", reason));
        }
        range!(raft.election_max_ms, 1..=120_000)?;
        range!(raft.keep_entries, 1..=10_000_000)?;
        range!(raft.snapshot_after_mib, 1..=65_536)?;
        range!(raft.in_flight_entries, 1..=64)?;
        range!(raft.entry_bytes_max, (64 << 10)..=(16 << 20))?;
        range!(raft.digest_entries, 1..=1_000_000)?;
        range!(log.segment_mib, 1..=1024)?;
        if (log.segment_mib << 20) < 2 * raft.entry_bytes_max as u64 {
            return Err(invalid_setting(
                "log.segment_mib",
                format!("must be large enough for two entries (raft.entry_bytes_max = {})", raft.entry_bytes_max),
            ));
        }
        range!(log.cache_mib, 1..=65_536)?;
        range!(log.sync_max_ms, 100..=120_000)
    }

    fn check_sale(&self) -> Result<(), SettingError> {
        let sale = &self.sale;
        range!(sale.queue_commands, 1_000..=4_000_000)?;
        range!(sale.batch_commands, 1..=sale.queue_commands.min(10_000))?;
        range!(sale.batch_bytes, 4_096..=self.raft.entry_bytes_max)?;
        range!(sale.in_flight, 1..=64)?;
        range!(sale.move_pause_max_ms, 10..=20_000)?;
        range!(sale.move_keep_s, 0..=600)?;
        range!(sale.changes_kept, 1_024..=16_777_216)
    }

    fn check_shedding(&self) -> Result<(), SettingError> {
        let shedding = &self.shedding;
        range!(shedding.slow_ms, 1..=60_000)?;
        range!(shedding.calls_least, 1..=1 << 18)?;
        range!(shedding.reads_per_s_least, 1..=10_000_000)
    }

    fn check_services(&self) -> Result<(), SettingError> {
        let (partner, http, index) = (&self.partner, &self.http, &self.index);
        range!(partner.message_kib, 16..=16_384)?;
        range!(partner.session_calls, 1..=1_000_000)?;
        range!(partner.timeout_ms, 10..=600_000)?;
        range!(partner.slow_call_ms, 0..=600_000)?;
        range!(partner.holds_abandoned_per_100, 0..=100)?;
        for (name, key) in
            [("http.operator_key", &self.http.operator_key), ("http.metrics_key", &self.http.metrics_key)]
        {
            if !key.is_empty() && (key.len() < 8 || !key.bytes().all(|byte| byte.is_ascii_graphic())) {
                let reason = "must be 8 or more printable ASCII characters without spaces, or empty";
                return Err(invalid_setting(name, reason));
            }
        }
        range!(http.body_mib, 1..=1024)?;
        range!(http.workers, 0..=64)?;
        range!(index.cache_mib, 1..=65_536)?;
        range!(index.rows_per_s_max, 100..=100_000_000)?;
        self.check_trace()
    }

    fn check_trace(&self) -> Result<(), SettingError> {
        let trace = &self.trace;
        range!(trace.ratio, 0.0..=1.0)?;
        range!(trace.calls_per_s, 0..=100_000)?;
        let key = "trace.otlp_endpoint";
        let Some(address) = trace.otlp_endpoint.strip_prefix("http://") else {
            return match trace.otlp_endpoint.as_str() {
                "" => Ok(()),
                other => Err(invalid_setting(key, format!("must be http://host:port, but is {other:?}"))),
            };
        };
        check_address(key, address)?;
        if cfg!(feature = "otlp") {
            Ok(())
        } else {
            Err(invalid_setting(key, "this build cannot export traces. Build it with --features otlp"))
        }
    }
}

/// Checks that the addresses have the form `host:port` and are all different.
fn check_addresses(addresses: &[(&str, &String)]) -> Result<(), SettingError> {
    for (position, (key, address)) in addresses.iter().enumerate() {
        check_address(key, address)?;
        if let Some((other, _)) = addresses[..position].iter().find(|(_, it)| it == address) {
            return Err(invalid_setting(key, format!("{address} is already used by {other}")));
        }
    }
    Ok(())
}

fn ip(address: &str) -> Option<IpAddr> {
    Some(address.parse::<SocketAddr>().ok()?.ip())
}

fn is_unspecified(address: &str) -> bool {
    ip(address).is_some_and(|ip| ip.is_unspecified())
}

fn is_loopback(address: &str) -> bool {
    address.starts_with("localhost:") || ip(address).is_some_and(|ip| ip.is_loopback())
}
