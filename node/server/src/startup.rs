//! One node, from its configuration to its last word.

use std::sync::Arc;
use std::time::Duration;

use actors::Sales;
use actors::faults::Faults;
use actors::feed::FeedItem;
use anyhow::{Context as _, anyhow, bail};
use cluster::Cluster;
use cluster::components::{Components, Net};
use index::{Index, IndexMetrics, SaleActors, SledOpener};
use onsale_admin::logging::Logs;
use onsale_admin::notifications::Dispatcher;
use onsale_admin::{Admin, Parts};
use onsale_auth::breaker::Breakers;
use onsale_auth::captcha::Captchas;
use onsale_auth::issuer::Issuers;
use onsale_auth::risk::RiskScorer;
use onsale_auth::trust::Trust;
use onsale_backup::{Shipping, Store};
use onsale_engine::archive::DirectoryArchive;
use onsale_engine::forward::Forward;
use onsale_engine::monitoring;
use onsale_engine::privacy::MasterFile;
use onsale_engine::providers::Providers;
use onsale_engine::shedding::{self, ShedMetrics};
use onsale_engine::trace::{self, Tracer};
use onsale_engine::wallets::Wallets;
use onsale_engine::{forecast, gateway, hold_outcomes};
use onsale_http::Http;
use prometheus::Registry;
use tls::Tls;
use tls::folder::Place;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::config::{Config, Founder, TlsConfig};
use crate::joining;
use crate::services::{Engine, Settings};
use crate::shop::embedded;
use crate::shutdown::{self, Signals};

const LOG_TARGET: &str = "onsale::serve::node";

/// Partners' streams may take this long to end after leadership has moved.
const DRAIN: Duration = Duration::from_secs(2);
/// The log and the replicas stop within this, or are left as they are: they survive a crash.
const STOP_LIMIT: Duration = Duration::from_secs(5);

/// What waits for the backup or for a collector of traces has this long, each.
const FLUSH_LIMIT: Duration = Duration::from_secs(2);

/// Time and length of an issuer's list of keys.
const FETCH_LIMIT: Duration = Duration::from_secs(10);
const KEYS_BYTES_MAX: u64 = 1 << 20;

/// Batches of changes that may wait for the index.
const FEED_MAX: usize = 4096;

/// Runs until a signal, or until something without which a node is no node has failed.
pub async fn run(config: Config, logs: Logs) -> anyhow::Result<()> {
    let mut signals = Signals::listen().context("cannot listen for signals")?;
    let running = tokio::select! {
        running = Running::start(config, logs) => running?,
        () = signals.next() => return Ok(()),
    };
    let Running {
        cluster,
        http,
        mut partners,
        mut beginning,
        going_down,
        leaving,
        tracer,
        shipping,
    } = running;
    let mut has_begun = false;
    let failure = loop {
        tokio::select! {
            () = signals.next() => break None,
            ended = &mut partners => break Some(match ended {
                Ok(Err(failure)) => failure.into(),
                Ok(Ok(())) | Err(_) => anyhow!("the gRPC listener for partners stopped unexpectedly"),
            }),
            begun = &mut beginning, if !has_begun => match begun {
                Ok(Err(refused)) => break Some(refused),
                Ok(Ok(())) | Err(_) => has_begun = true,
            },
        }
    };
    if let Some(failure) = failure {
        cluster.decline_leadership();
        cluster.shutdown().await;
        return Err(failure);
    }
    let leave = async {
        tracing::info!(target: LOG_TARGET, "shutting down: no longer ready");
        leaving.send_replace(true);
        shutdown::hand_over(&cluster).await;
        tracing::info!(target: LOG_TARGET, "shutting down: leadership transfer ended");
        going_down.send_replace(true);
        http.stop().await;
        // What is left of partners' calls after this has had its deadline.
        let _drained = timeout(DRAIN + Duration::from_secs(1), &mut partners).await;
        shipping.finish(FLUSH_LIMIT).await;
        if !tracer.flush(FLUSH_LIMIT).await {
            tracing::warn!(target: LOG_TARGET, "some spans were not exported because the collector timed out");
        }
        let _stopped = timeout(STOP_LIMIT, cluster.shutdown()).await;
        tracing::info!(target: LOG_TARGET, "left");
    };
    tokio::select! {
        () = leave => Ok(()),
        () = signals.next() => std::process::exit(130),
    }
}

struct Running {
    cluster: Cluster,
    http: Http,
    partners: JoinHandle<Result<(), onsale_grpc::ServeFailure>>,
    /// Joining, or making the first operator's key.
    beginning: JoinHandle<anyhow::Result<()>>,
    /// True ends the partners' streams.
    going_down: watch::Sender<bool>,
    /// True makes the node unready.
    leaving: watch::Sender<bool>,
    tracer: Tracer,
    shipping: Shipping,
}

impl Running {
    async fn start(config: Config, logs: Logs) -> anyhow::Result<Running> {
        let folder = config.node.data_dir.display();
        let components = onsale_backup::open_directory(&config.node.data_dir)
            .await
            .with_context(|| format!("node.data_dir {folder}"))?;
        let store = Store::configured(&config.backup)?;
        let registry = Registry::new();
        tokio::spawn(logs.tell_what_was_left_out());
        let tls = certificates(&config, &components, &registry)?;
        let issuers = Issuers::new(&config.access.issuers);
        issuers.follow(fetch);
        let breakers = Breakers::default();
        let settings = engine_settings(&config, components.seed, &breakers)?;
        let notifier = settings.partners.notifier.clone();
        let providers = settings.partners.providers.clone();
        let Engine {
            sales,
            place,
            cluster,
            gateway,
            mover,
            door,
            tracer,
            risk,
            waits,
            shedder,
            partners,
            going_down,
            in_process,
        } = Engine::start(
            Settings {
                tls: tls.clone(),
                issuers,
                ..settings
            },
            &components,
            &registry,
        )
        .await?;
        let wall = Arc::clone(cluster.clock());
        let components = Components { wall, ..components };
        export(&config, &tracer)?;
        let shipping = Shipping::start(&config.backup, store, &cluster, &registry)?;
        tokio::spawn(onsale_backup::in_place::promote_returning_nodes(
            cluster.clone(),
            config.node.data_dir.clone(),
        ));
        let mut courier = Dispatcher::new(&config.post, &place, &breakers)?;
        courier.own_shop = Some(crate::shop::email_links::own_shop(&config.shop));
        let courier = Arc::new(courier.on_node(&registry, config.node.background_niceness)?);
        let shedding = shedding::Watch {
            config: config.shedding.clone(),
            shedder: Arc::clone(&shedder),
            breakers: breakers.clone(),
            admission: sales.halt(),
            cluster: cluster.clone(),
            wall: Arc::clone(&components.wall),
            metrics: ShedMetrics::new(&registry)?,
        };
        tokio::spawn(shedding.run());
        tokio::spawn(
            onsale_engine::feature_flag_watch::Watch::new(
                gateway.clone(),
                cluster.clone(),
                &registry,
            )?
            .run(),
        );
        notifier.connect(Arc::clone(&courier) as _);
        sales.post_through(Arc::clone(&courier) as _);
        let (leaving, leaves) = watch::channel(false);
        let feed = feed(&config, &sales, risk)?;
        let index = start_index(&config, &components, &cluster, &sales, feed, &registry)?;
        let forecasts = forecast(&config, &components, &cluster, &registry)?;
        observe(
            &config,
            &components,
            monitoring::Source {
                sales,
                cluster: cluster.clone(),
                book: Arc::clone(&forecasts),
                waits,
            },
            &leaves,
            &registry,
        )?;
        let admin = Arc::new(Admin::new(Parts {
            courier,
            cluster: cluster.clone(),
            place,
            gateway,
            mover,
            shedder,
            breakers,
            door,
            index,
            forecasts,
            components: components.clone(),
            settings: onsale_admin::Settings {
                operator_key: config.http.operator_key.clone(),
                metrics_need_key: config.http.metrics_need_key,
                console_url: onsale_api::team::console_url(&config.http.public_url)
                    .unwrap_or_default()
                    .into(),
                allow_private: config.post.inside.clone(),
                cluster_secret: config.cluster.secret.clone(),
                has_tls: config.tls.is_on(),
                retention_every_s: config.privacy.retention_every_s,
                providers,
                destinations: config.post.destinations.clone(),
            },
            leaving: leaves,
            logs,
            tracer: tracer.clone(),
        }));
        tokio::spawn(Arc::clone(&admin).keep_retention());
        Arc::clone(&admin).watch_master_key(&registry)?;
        tokio::spawn(Arc::clone(&admin).keep_schedules());
        let http = Http::start(
            onsale_http::Settings {
                tls: tls.clone(),
                ..http_settings(&config, &components, tracer.clone())
            },
            Arc::clone(&admin),
            hops(&components, tls.as_ref()),
            registry.clone(),
        )?;
        admin.watch_problems(problem_settings(&config, &registry)?);
        say_where(&config);
        let host = embedded::Node {
            admin: Arc::clone(&admin),
            cluster: cluster.clone(),
            in_process,
            tls: tls.clone(),
            registry,
            leaving: leaving.subscribe(),
        };
        embedded::start(&config.shop, host)?;
        warn_without_email(&config.post);
        let net = hops(&components, tls.as_ref());
        Ok(Running {
            beginning: tokio::spawn(begin(config, net, cluster.clone(), admin)),
            cluster,
            http,
            partners,
            going_down,
            leaving,
            tracer,
            shipping,
        })
    }
}

fn problem_settings(
    config: &Config,
    registry: &Registry,
) -> anyhow::Result<onsale_admin::problems::Settings> {
    let variable = |name: &str| std::env::var(name).unwrap_or_default();
    let recipients = variable("ONSALE_PROBLEM_EMAILS").parse();
    Ok(onsale_admin::problems::Settings {
        registry: registry.clone(),
        has_backup: config.backup.is_on(),
        recipients: recipients.map_err(|why: String| anyhow!("ONSALE_PROBLEM_EMAILS: {why}"))?,
        language: variable("ONSALE_PROBLEM_LANGUAGE"),
        file: config.node.data_dir.join("problem-emails"),
    })
}

fn warn_without_email(config: &post::Config) {
    if !config
        .destinations
        .iter()
        .any(|one| one.carries == post::Carries::Mail)
    {
        tracing::warn!(
            target: LOG_TARGET,
            "no email is being sent unless a mail server is set up under Settings in the console, because \
             notifications.destinations has none. The console shows each event's emails"
        );
    }
}

/// The node's certificates, kept fresh; `None` where it goes without.
fn certificates(
    config: &Config,
    components: &Components,
    registry: &Registry,
) -> anyhow::Result<Option<Arc<Tls>>> {
    let TlsConfig {
        folder,
        certificate,
        key,
        plain_too,
    } = &config.tls;
    if !config.tls.is_on() {
        if !config.is_all_on_this_machine() {
            tracing::warn!(
                target: LOG_TARGET,
                "TLS is off, so keys and sales cross the network as plain text. Run `onsale \
                 certs init` and set tls.directory"
            );
        }
        return Ok(None);
    }
    let place = Place {
        folder: folder.clone(),
        server: (!certificate.as_os_str().is_empty()).then(|| (certificate.clone(), key.clone())),
        node: config.node.id,
        takes_plain: *plain_too,
    };
    let tls = Tls::open(place, Arc::clone(&components.wall)).context("tls.directory")?;
    monitoring::Certificates::register(registry, Arc::clone(&tls), Arc::clone(&components.wall))?;
    tokio::spawn(Arc::clone(&tls).follow(|renewed| match renewed {
        Ok(()) => tracing::info!(target: LOG_TARGET, "certificates were renewed"),
        Err(fault) => tracing::warn!(target: LOG_TARGET, %fault, "the new certificates cannot be used; keeping the previous ones"),
    }));
    Ok(Some(tls))
}

/// How the HTTP addresses of other nodes are called.
fn hops(components: &Components, tls: Option<&Arc<Tls>>) -> Arc<dyn Net> {
    let net = Arc::clone(&components.net);
    match tls {
        Some(tls) => tls.hops(net),
        None => net,
    }
}

/// The keys of an issuer; blocks.
fn fetch(address: &str) -> anyhow::Result<String> {
    let options = outbound::Options {
        tls: Some(Trust::default().config()?),
        timeout: Some(FETCH_LIMIT),
        ..Default::default()
    };
    let agent = outbound::agent(outbound::Destination::IssuerKeys, options);
    let mut answer = agent.get(address).call()?;
    Ok(answer
        .body_mut()
        .with_config()
        .limit(KEYS_BYTES_MAX)
        .read_to_string()?)
}

/// Spans go to a collector, where one is named.
#[cfg(feature = "otlp")]
fn export(config: &Config, tracer: &Tracer) -> anyhow::Result<()> {
    let endpoint = &config.trace.otlp_endpoint;
    if !endpoint.is_empty() {
        let metrics = tracer.metrics().clone();
        let collector = trace::otlp::Collector::start(endpoint, config.node.id, metrics)?;
        tracer.send_to(Arc::new(collector));
    }
    Ok(())
}

/// Without the feature nothing can be named: the configuration was checked.
#[cfg(not(feature = "otlp"))]
fn export(_: &Config, _: &Tracer) -> anyhow::Result<()> {
    Ok(())
}

/// What is told of the node beside what its parts count.
fn observe(
    config: &Config,
    components: &Components,
    source: monitoring::Source,
    leaves: &watch::Receiver<bool>,
    registry: &Registry,
) -> anyhow::Result<()> {
    monitoring::Process::register(registry, components.wall.now_ms())?;
    let folder = &config.node.data_dir;
    let cluster = source.cluster.clone();
    monitoring::Health::register(registry, cluster, leaves.clone(), folder)?;
    let (waits, sales) = (Arc::clone(&source.waits), Arc::clone(&source.sales));
    tokio::spawn(onsale_engine::wait_times::follow(waits, sales));
    tokio::spawn(monitoring::look(
        source,
        monitoring::LedMetrics::new(registry)?,
    ));
    Ok(())
}

/// Outlooks are made on a thread of their own, which has the processor last.
fn forecast(
    config: &Config,
    components: &Components,
    cluster: &Cluster,
    registry: &Registry,
) -> anyhow::Result<Arc<forecast::ForecastStore>> {
    let book = Arc::new(forecast::ForecastStore::default());
    let working = forecast::work(
        Arc::clone(&book),
        Box::new(forecast::Smoothing::DEFAULT),
        forecast::Closing {
            cluster: cluster.clone(),
            wall: Arc::clone(&components.wall),
        },
        forecast::ForecastMetrics::new(registry)?,
    );
    let lanes = &components.lanes;
    lanes.run_behind(
        "forecast",
        config.node.background_niceness,
        Box::pin(working),
    );
    Ok(book)
}

/// The sales' changes for the index, if there is one; what became of holds is learned on the way.
fn feed(
    config: &Config,
    sales: &Arc<Sales>,
    risk: Arc<dyn RiskScorer>,
) -> anyhow::Result<Option<mpsc::Receiver<FeedItem>>> {
    let minds_holds = onsale_grpc::Config::from(&config.partner)
        .risk
        .minds_holds();
    if !config.index.enabled && !minds_holds {
        return Ok(None);
    }
    let Some(feed) = sales.feed() else {
        bail!("internal error: the change feed already has a reader");
    };
    if !minds_holds {
        return Ok(Some(feed));
    }
    let (to_index, for_index) = mpsc::channel(FEED_MAX);
    let to_index = config.index.enabled.then_some(to_index);
    let rush = sales.rush();
    tokio::spawn(hold_outcomes::follow(
        risk,
        feed,
        to_index,
        sales.missed(),
        move || rush.is_on(),
    ));
    Ok(config.index.enabled.then_some(for_index))
}

/// On a thread of its own, because it blocks while it writes.
fn start_index(
    config: &Config,
    components: &Components,
    cluster: &Cluster,
    sales: &Arc<Sales>,
    feed: Option<mpsc::Receiver<FeedItem>>,
    registry: &Registry,
) -> anyhow::Result<Option<Index>> {
    let Some(feed) = feed else {
        return Ok(None);
    };
    let caught_up = cluster.clone();
    let source = SaleActors {
        sales: Arc::clone(sales),
        ready: move || caught_up.ready(),
    };
    let folder = config.node.data_dir.join("index");
    let index = Index::start(
        index::Config {
            rows_per_s_max: config.index.rows_per_s_max,
        },
        Box::new(SledOpener::new(&folder, config.index.cache_mib)),
        Arc::new(source),
        feed,
        IndexMetrics::new(registry)?,
        |worker| {
            components
                .lanes
                .run_behind("index", config.node.background_niceness, Box::pin(worker))
        },
    );
    Ok(Some(index))
}

/// Joining, or the first operator's key.
async fn begin(
    config: Config,
    net: Arc<dyn Net>,
    cluster: Cluster,
    admin: Arc<Admin>,
) -> anyhow::Result<()> {
    let forward = Forward::new(net);
    if !config.cluster.join.is_empty() {
        return joining::join(&config, config.cluster.join_address(), &forward, &cluster).await;
    }
    if config.cluster.founders.len() > 1 {
        joining::found_or_join(&config, &forward, &cluster).await?;
    }
    let founders = founders(&config);
    let founds = founders.iter().map(|founder| founder.id).min() == Some(config.node.id);
    if founds && config.http.operator_key.is_empty() {
        joining::first_operator(&cluster, &admin, &http_origin(&config)).await;
    }
    Ok(())
}

fn http_origin(config: &Config) -> String {
    let scheme = if config.tls.is_on() { "https" } else { "http" };
    format!("{scheme}://{}", config.node.http_address)
}

fn say_where(config: &Config) {
    let node = &config.node;
    println!(
        "onsale: node {}: partners (gRPC) {}, operators {}, peers {}, data in {}",
        node.id,
        node.partner_address,
        http_origin(config),
        node.peer_address,
        node.data_dir.display()
    );
}

/// Without a list the node founds a cluster of itself, unless it joins one.
fn founders(config: &Config) -> Vec<Founder> {
    if !config.cluster.founders.is_empty() || !config.cluster.join.is_empty() {
        return config.cluster.founders.clone();
    }
    let node = &config.node;
    vec![Founder {
        id: node.id,
        peer_address: node.peer_address.clone(),
        partner_address: node.partner_address.clone(),
        http_address: node.http_address.clone(),
    }]
}

fn engine_settings(config: &Config, seed: u64, breakers: &Breakers) -> anyhow::Result<Settings> {
    let is_alone = config.cluster.founders.len() <= 1 && config.cluster.join.is_empty();
    let is_shared = is_alone || config.is_on_this_machine();
    let master = MasterFile::new(&config.privacy, &config.node.data_dir, is_shared)?;
    let resting = config.node.data_dir.join("resting");
    let shelf = DirectoryArchive::open(&resting).with_context(|| resting.display().to_string())?;
    Ok(Settings {
        shelf: (config.sale.rest_after_s > 0).then(|| Arc::new(shelf) as _),
        master: Arc::new(master),
        cluster: cluster_config(config, seed),
        sales: actors_config(config),
        partners: onsale_grpc::Config {
            drain: DRAIN,
            providers: Providers::behind(&config.payment, breakers)
                .allowing(config.post.inside.clone()),
            captchas: Captchas::open(&config.access.captchas, breakers)?,
            wallets: Arc::new(Wallets::open(&config.wallet)?),
            ..onsale_grpc::Config::from(&config.partner)
        },
        partner_address: config.node.partner_address.clone(),
        tracing: trace::Settings::from(&config.trace),
        faults: Faults::default(),
        gateway: gateway::Config {
            slow_call: Duration::from_millis(config.partner.slow_call_ms),
            slow_checkout: Duration::from_millis(config.shedding.slow_ms),
            ..gateway::Config::default()
        },
        ..Settings::default()
    })
}

fn cluster_config(config: &Config, seed: u64) -> cluster::Config {
    let raft = &config.raft;
    cluster::Config {
        node_id: config.node.id,
        founders: founders(config)
            .into_iter()
            .map(|founder| cluster::Founder {
                id: founder.id,
                peer_address: founder.peer_address,
                partner_address: founder.partner_address,
                http_address: founder.http_address,
            })
            .collect(),
        this: cluster::Founder {
            id: config.node.id,
            peer_address: config.node.peer_address.clone(),
            partner_address: config.node.partner_address.clone(),
            http_address: config.node.http_address.clone(),
        },
        listen_address: config.node.peer_address.clone(),
        secret: secret(config, seed),
        sale_groups: config.cluster.sale_groups,
        replicas: config.cluster.replicas as usize,
        site: config.node.site.clone(),
        zone: config.node.zone.clone(),
        repair_after_ms: u64::from(config.cluster.repair_after_s) * 1_000,
        heartbeat_ms: raft.heartbeat_ms,
        election_min_ms: raft.election_min_ms,
        election_max_ms: raft.election_max_ms,
        sync_max_ms: config.log.sync_max_ms,
        is_always_busy: false,
        keep_entries: raft.keep_entries,
        purge_delay_ms: config.backup.purge_delay_ms(),
        snapshot_after_bytes: raft.snapshot_after_mib << 20,
        scrub_pause_ms: u64::from(config.privacy.scrub_pause_s) * 1_000,
        in_flight_entries: raft.in_flight_entries,
        entry_bytes_max: raft.entry_bytes_max,
        digest_entries: raft.digest_entries,
        log: cluster::log::Config {
            segment_bytes: config.log.segment_mib << 20,
            cache_bytes: (config.log.cache_mib as usize) << 20,
            ..Default::default()
        },
    }
}

fn actors_config(config: &Config) -> actors::Config {
    let sale = &config.sale;
    actors::Config {
        queue_commands: sale.queue_commands,
        batch_commands: sale.batch_commands,
        batch_bytes: sale.batch_bytes,
        in_flight: sale.in_flight,
        changes_kept: sale.changes_kept,
        move_pause_max_ms: sale.move_pause_max_ms,
        move_keep_ms: u64::from(sale.move_keep_s) * 1_000,
        rest_after_ms: u64::from(sale.rest_after_s) * 1_000,
        ..Default::default()
    }
}

fn http_settings(
    config: &Config,
    components: &Components,
    tracer: Tracer,
) -> onsale_http::Settings {
    onsale_http::Settings {
        address: config.node.http_address.clone(),
        workers: config.http.workers,
        plan_bytes_max: config.http.body_mib << 20,
        seed: components.seed,
        tracer,
        tls: None,
    }
}

/// What peers show each other. Without one in the configuration, which is allowed to nodes of one
/// machine, to a node alone and to those with certificates: the first and the last know each other by a word, a node
/// alone lets nobody in.
fn secret(config: &Config, seed: u64) -> String {
    match config.cluster.secret.as_str() {
        "" if config.is_on_this_machine() => "on this machine".to_owned(),
        // Certificates say who is who.
        "" if config.tls.is_on() => "certified".to_owned(),
        "" => format!("{seed:016x}"),
        secret => secret.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_a_secret_nobody_else_is_let_in() {
        let mut config = Config::default();
        let on_this_machine = secret(&config, 7);
        assert!(!on_this_machine.is_empty());
        assert_eq!(on_this_machine, secret(&config, 8), "nodes of one machine");
        config.node.peer_address = "10.1.2.3:7300".into();
        assert_ne!(secret(&config, 7), secret(&config, 8));
        config.cluster.secret = "given".into();
        assert_eq!(secret(&config, 7), "given");
    }
}
