//! Which values make sense, and the one line that says why one does not. Reads nothing.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::path::Path;

use onsale_api::setting::fault;

use super::{Config, Founder, TlsConfig};

pub use onsale_api::setting::{Fault, check_address};

const NAME_MAX: usize = 20;
/// Whoever guesses the secret of a provider has paid for all orders.
const SECRET_MIN: usize = 16;

fn range<T>(key: &str, value: T, allowed: RangeInclusive<T>) -> Result<(), Fault>
where
    T: PartialOrd + fmt::Display,
{
    if allowed.contains(&value) {
        return Ok(());
    }
    Err(fault(
        key,
        format!(
            "must be {} to {}, but is {value}",
            allowed.start(),
            allowed.end()
        ),
    ))
}

impl Config {
    /// The first key whose value cannot be used.
    pub fn check(&self) -> Result<(), Fault> {
        self.check_node()?;
        self.check_cluster()?;
        self.check_raft()?;
        let backup = self.backup.check(&self.node.data_dir);
        backup.map_err(|(key, why)| fault(key, why))?;
        self.check_sale()?;
        self.check_shedding()?;
        self.check_payment()?;
        self.post.check().map_err(|line| {
            let (key, why) = line
                .split_once(": ")
                .unwrap_or(("notifications", line.as_str()));
            fault(key, why)
        })?;
        let wallet = self.wallet.check();
        wallet.map_err(|(key, why)| fault(&format!("wallet.{key}"), why))?;
        let privacy = self.privacy.check(&self.node.data_dir);
        privacy.map_err(|(key, why)| fault(key, why))?;
        self.shop.settings()?;
        self.check_tls()?;
        self.check_access()?;
        self.check_doors()
    }

    fn check_tls(&self) -> Result<(), Fault> {
        let TlsConfig {
            folder: _,
            certificate,
            key,
            plain_too,
        } = &self.tls;
        let is_empty = |path: &Path| path.as_os_str().is_empty();
        if is_empty(certificate) != is_empty(key) {
            return Err(fault(
                "tls.certificate",
                "must be set together with tls.key",
            ));
        }
        if !self.tls.is_on() && (*plain_too || !is_empty(certificate)) {
            let why = "is required by the other [tls] settings. Create the directory with `onsale \
                 certs init`";
            return Err(fault("tls.directory", why));
        }
        Ok(())
    }

    fn check_access(&self) -> Result<(), Fault> {
        for captcha in &self.access.captchas {
            let checked = captcha.check();
            checked.map_err(|(key, why)| fault(&format!("access.captchas.{key}"), why))?;
        }
        onsale_api::team::console_url(&self.http.public_url)
            .map_err(|why| fault("http.public_url", why))?;
        let key = |name: &str| format!("access.issuers.{name}");
        let mut known: Vec<&str> = Vec::new();
        for issuer in &self.access.issuers {
            let name = issuer.issuer.as_str();
            if name.trim().is_empty() || name == "onsale" || known.contains(&name) {
                let why = format!("must be unique, not empty and not \"onsale\", but is {name:?}");
                return Err(fault(&key("issuer"), why));
            }
            known.push(name);
            if issuer.audience.is_empty() {
                return Err(fault(
                    &key("audience"),
                    "must be set, or tokens issued for any other service would be accepted",
                ));
            }
            if let Some((_, role)) = issuer
                .roles
                .iter()
                .find(|(name, _)| issuer.role(name).is_none())
            {
                let why = format!(
                    "must map to organiser, box-office, scanner, operator, auditor or sre, not {role:?}"
                );
                return Err(fault(&key("roles"), why));
            }
            if !issuer.client_id.is_empty() {
                if !onsale_auth::issuer::flow::is_secure(name) {
                    return Err(fault(
                        &key("issuer"),
                        format!("must begin with https://, but is {name:?}"),
                    ));
                } else if issuer.keys.is_empty() {
                    continue;
                }
            }
            let is_near = |address: &str| {
                let host = address.strip_prefix("http://")?.split('/').next()?;
                is_loopback(host).then_some(())
            };
            if !issuer.keys.starts_with("https://") && is_near(&issuer.keys).is_none() {
                let why = format!("must begin with https://, but is {:?}", issuer.keys);
                return Err(fault(&key("keys"), why));
            }
        }
        Ok(())
    }

    fn check_payment(&self) -> Result<(), Fault> {
        let key = |name: &str| format!("payment.providers.{name}");
        let mut names: Vec<String> = Vec::new();
        for provider in &self.payment.providers {
            let name = provider.name.to_ascii_lowercase();
            let is_plain = |letter: char| letter.is_ascii_alphanumeric() || letter == '-';
            if !(1..=NAME_MAX).contains(&name.len()) || !name.chars().all(is_plain) {
                let why =
                    format!("must be 1 to {NAME_MAX} letters, digits or hyphens, but is {name:?}");
                return Err(fault(&key("name"), why));
            }
            if names.contains(&name) {
                return Err(fault(&key("name"), format!("{name} is listed twice")));
            }
            if name == onsale_engine::providers::built_in::NAME {
                return Err(fault(
                    &key("name"),
                    format!("{name} is the built-in sandbox. Choose another name"),
                ));
            }
            names.push(name);
            let page = provider.page.to_ascii_lowercase();
            if !page.starts_with("https://") && !page.starts_with("http://") {
                let why = format!(
                    "must begin with https:// or http://, but is {:?}",
                    provider.page
                );
                return Err(fault(&key("page"), why));
            }
            match &provider.account {
                None => check_address(&key("address"), &provider.address)?,
                Some(_) if !provider.address.is_empty() || !provider.decimals.is_empty() => {
                    return Err(fault(
                        &key("account"),
                        "cannot be combined with address or decimals",
                    ));
                }
                Some(account) => (account.check())
                    .map_err(|(name, why)| fault(&key(&format!("account.{name}")), why))?,
            }
            if let Some(timeout_ms) = provider.timeout_ms {
                range(&key("timeout_ms"), timeout_ms, 100..=60_000)?;
            }
            let is_title = |title: &String| {
                (1..=127).contains(&title.len()) && !title.contains(['/', '=', '&'])
            };
            if !provider.title.as_ref().is_none_or(is_title) {
                return Err(fault(
                    &key("title"),
                    "must be 1 to 127 bytes long and must not contain /, = or &",
                ));
            }
            if provider.secret.len() < SECRET_MIN {
                let why = format!("must have at least {SECRET_MIN} characters");
                return Err(fault(&key("secret"), why));
            }
        }
        Ok(())
    }

    fn check_node(&self) -> Result<(), Fault> {
        let node = &self.node;
        range("node.id", node.id, 1..=u64::from(u32::MAX))?;
        range("node.threads", node.threads, 1..=64)?;
        range("node.background_niceness", node.background_niceness, 0..=19)?;
        if node.data_dir.as_os_str().is_empty() {
            return Err(fault("node.data_dir", "must be the path of a directory"));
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
                let why = format!(
                    "must be at most 63 letters, digits, dots, dashes and underscores, but \
                     is {name:?}"
                );
                return Err(fault(key, why));
            }
        }
        if !["text", "json"].contains(&node.log_format.as_str()) {
            return Err(fault(
                "node.log_format",
                format!("must be text or json, but is {:?}", node.log_format),
            ));
        }
        tracing_subscriber::EnvFilter::try_new(&node.log_filter)
            .map_err(|error| fault("node.log_filter", error.to_string()))?;
        Ok(())
    }

    fn check_cluster(&self) -> Result<(), Fault> {
        let cluster = &self.cluster;
        range("cluster.sale_groups", cluster.sale_groups, 1..=1024)?;
        if ![1, 3, 5, 7].contains(&cluster.replicas) {
            return Err(fault(
                "cluster.replicas",
                format!("must be 1, 3, 5 or 7, but is {}", cluster.replicas),
            ));
        }
        if !cluster.join.is_empty() {
            check_address("cluster.join", cluster.join_address())?;
            if cluster.join.trim().starts_with("https://") && !self.tls.is_on() {
                let why = format!(
                    "{:?} requires TLS. Set tls.directory, or use host:port without \
                     https://",
                    cluster.join
                );
                return Err(fault("cluster.join", why));
            }
            if !cluster.founders.is_empty() {
                return Err(fault(
                    "cluster.join",
                    "cannot be combined with cluster.founders: a node either founds a \
                     cluster or joins one",
                ));
            }
        }
        self.check_founders()?;
        let alone = cluster.founders.len() <= 1 && cluster.join.is_empty();
        if !alone && cluster.secret.is_empty() && !self.tls.is_on() && !self.is_on_this_machine() {
            return Err(fault(
                "cluster.secret",
                "must be set when TLS is off, or anyone who can reach the peer address is \
                 accepted as a node",
            ));
        }
        Ok(())
    }

    fn check_founders(&self) -> Result<(), Fault> {
        let founders = &self.cluster.founders;
        if founders.is_empty() {
            return Ok(());
        }
        let key = "cluster.founders";
        let mut ids: Vec<u64> = founders.iter().map(|founder| founder.id).collect();
        ids.sort_unstable();
        if let Some(pair) = ids.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(fault(key, format!("node {} is listed twice", pair[0])));
        }
        let mut addresses = Vec::new();
        for founder in founders {
            range("cluster.founders.id", founder.id, 1..=u64::from(u32::MAX))?;
            addresses.push(("cluster.founders.peer_address", &founder.peer_address));
            addresses.push(("cluster.founders.partner_address", &founder.partner_address));
            addresses.push(("cluster.founders.http_address", &founder.http_address));
        }
        check_addresses(&addresses)?;
        if let Some((name, address)) = addresses
            .iter()
            .find(|(_, address)| founders.len() > 1 && is_unspecified(address))
        {
            return Err(fault(
                name,
                format!(
                    "other nodes cannot connect to {address}. Use a specific IP address or host \
                     name"
                ),
            ));
        }
        let node = &self.node;
        let this = Founder {
            id: node.id,
            peer_address: node.peer_address.clone(),
            partner_address: node.partner_address.clone(),
            http_address: node.http_address.clone(),
        };
        match founders.iter().find(|founder| founder.id == node.id) {
            None => Err(fault(
                key,
                format!("must include this node (node.id = {})", node.id),
            )),
            Some(listed) if *listed != this => Err(fault(
                key,
                format!(
                    "the addresses of node {} differ from those in [node]",
                    node.id
                ),
            )),
            Some(_) => Ok(()),
        }
    }

    /// Whether every address is a loopback one: then nobody else reaches the peer listener.
    /// All peer addresses that are known are loopback's.
    pub(crate) fn is_on_this_machine(&self) -> bool {
        let founders = self.cluster.founders.iter();
        founders
            .map(|founder| &founder.peer_address)
            .chain([&self.node.peer_address])
            .all(|address| is_loopback(address))
    }

    /// Whether nobody from elsewhere reaches any of the node's addresses.
    pub(crate) fn is_all_on_this_machine(&self) -> bool {
        let node = &self.node;
        self.is_on_this_machine()
            && is_loopback(&node.partner_address)
            && is_loopback(&node.http_address)
    }

    fn check_raft(&self) -> Result<(), Fault> {
        let raft = &self.raft;
        range("raft.heartbeat_ms", raft.heartbeat_ms, 10..=10_000)?;
        if raft.election_min_ms <= 3 * raft.heartbeat_ms {
            return Err(fault(
                "raft.election_min_ms",
                format!(
                    "must be more than three heartbeats (3 x {} ms), but is {}",
                    raft.heartbeat_ms, raft.election_min_ms
                ),
            ));
        }
        if raft.election_max_ms <= raft.election_min_ms {
            return Err(fault(
                "raft.election_max_ms",
                format!(
                    "must be more than raft.election_min_ms ({}), but is {}",
                    raft.election_min_ms, raft.election_max_ms
                ),
            ));
        }
        range("raft.election_max_ms", raft.election_max_ms, 1..=120_000)?;
        range("raft.keep_entries", raft.keep_entries, 1..=10_000_000)?;
        range(
            "raft.snapshot_after_mib",
            raft.snapshot_after_mib,
            1..=65_536,
        )?;
        range("raft.in_flight_entries", raft.in_flight_entries, 1..=64)?;
        range(
            "raft.entry_bytes_max",
            raft.entry_bytes_max,
            (64 << 10)..=(16 << 20),
        )?;
        range("raft.digest_entries", raft.digest_entries, 1..=1_000_000)?;
        range("log.segment_mib", self.log.segment_mib, 1..=1024)?;
        if self.log.segment_mib << 20 < 2 * raft.entry_bytes_max as u64 {
            return Err(fault(
                "log.segment_mib",
                format!(
                    "must be large enough for two entries (raft.entry_bytes_max = {})",
                    raft.entry_bytes_max
                ),
            ));
        }
        range("log.cache_mib", self.log.cache_mib, 1..=65_536)?;
        range("log.sync_max_ms", self.log.sync_max_ms, 100..=120_000)
    }

    fn check_sale(&self) -> Result<(), Fault> {
        let sale = &self.sale;
        range(
            "sale.queue_commands",
            sale.queue_commands,
            1_000..=4_000_000,
        )?;
        range(
            "sale.batch_commands",
            sale.batch_commands,
            1..=sale.queue_commands.min(10_000),
        )?;
        range(
            "sale.batch_bytes",
            sale.batch_bytes,
            4_096..=self.raft.entry_bytes_max,
        )?;
        range("sale.in_flight", sale.in_flight, 1..=64)?;
        range(
            "sale.move_pause_max_ms",
            sale.move_pause_max_ms,
            10..=20_000,
        )?;
        range("sale.move_keep_s", sale.move_keep_s, 0..=600)?;
        range("sale.changes_kept", sale.changes_kept, 1_024..=16_777_216)
    }

    fn check_shedding(&self) -> Result<(), Fault> {
        let shedding = &self.shedding;
        range("shedding.slow_ms", shedding.slow_ms, 1..=60_000)?;
        range("shedding.calls_least", shedding.calls_least, 1..=1 << 18)?;
        let reads = shedding.reads_per_s_least;
        range("shedding.reads_per_s_least", reads, 1..=10_000_000)
    }

    fn check_doors(&self) -> Result<(), Fault> {
        let partner = &self.partner;
        range("partner.message_kib", partner.message_kib, 16..=16_384)?;
        range(
            "partner.session_calls",
            partner.session_calls,
            1..=1_000_000,
        )?;
        range("partner.timeout_ms", partner.timeout_ms, 10..=600_000)?;
        range("partner.slow_call_ms", partner.slow_call_ms, 0..=600_000)?;
        range(
            "partner.holds_abandoned_per_100",
            partner.holds_abandoned_per_100,
            0..=100,
        )?;
        let key = &self.http.operator_key;
        if !key.is_empty() && (key.len() < 8 || !key.bytes().all(|byte| byte.is_ascii_graphic())) {
            return Err(fault(
                "http.operator_key",
                "must be 8 or more printable ASCII characters without spaces, or empty",
            ));
        }
        range("http.body_mib", self.http.body_mib, 1..=1024)?;
        range("http.workers", self.http.workers, 1..=64)?;
        range("index.cache_mib", self.index.cache_mib, 1..=65_536)?;
        range(
            "index.rows_per_s_max",
            self.index.rows_per_s_max,
            100..=100_000_000,
        )?;
        self.check_trace()
    }

    fn check_trace(&self) -> Result<(), Fault> {
        let trace = &self.trace;
        range("trace.ratio", trace.ratio, 0.0..=1.0)?;
        range("trace.calls_per_s", trace.calls_per_s, 0..=100_000)?;
        let key = "trace.otlp_endpoint";
        let Some(address) = trace.otlp_endpoint.strip_prefix("http://") else {
            return match trace.otlp_endpoint.as_str() {
                "" => Ok(()),
                other => Err(fault(
                    key,
                    format!("must be http://host:port, but is {other:?}"),
                )),
            };
        };
        check_address(key, address)?;
        match cfg!(feature = "otlp") {
            true => Ok(()),
            false => Err(fault(
                key,
                "this build cannot export traces. Build it with --features otlp",
            )),
        }
    }
}

/// Each is `host:port`, and no two are the same.
fn check_addresses(addresses: &[(&str, &String)]) -> Result<(), Fault> {
    for (position, (key, address)) in addresses.iter().enumerate() {
        check_address(key, address)?;
        if let Some((other, _)) = addresses[..position]
            .iter()
            .find(|(_, earlier)| earlier == address)
        {
            return Err(fault(key, format!("{address} is already used by {other}")));
        }
    }
    Ok(())
}

fn ip(address: &str) -> Option<IpAddr> {
    address
        .parse::<SocketAddr>()
        .ok()
        .map(|address| address.ip())
}

fn is_unspecified(address: &str) -> bool {
    ip(address).is_some_and(|ip| ip.is_unspecified())
}

fn is_loopback(address: &str) -> bool {
    address.starts_with("localhost:") || ip(address).is_some_and(|ip| ip.is_loopback())
}
