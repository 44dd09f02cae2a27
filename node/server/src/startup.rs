//! Starts all parts of a node from its configuration, runs them until a signal or a fatal error, and stops them in
//! order.

mod fence;
mod settings;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use onsale_actors::Sales;
use onsale_actors::feed::FeedItem;
use onsale_admin::Parts;
use onsale_admin::logging::Logs;
use onsale_auth::breaker::Breakers;
use onsale_auth::issuer::Issuers;
use onsale_auth::risk::RiskScorer;
use onsale_auth::trust::Trust;
use onsale_backup::Store;
use onsale_backup::service::BackupService;
use onsale_cluster::Cluster;
use onsale_cluster::components::{Components, Net};
use onsale_delivery::dispatcher::Dispatcher;
use onsale_engine::forward::HttpForwarder;
use onsale_engine::shedding::{self, ShedMetrics};
use onsale_engine::trace::Tracer;
use onsale_engine::{feature_flag_watch, forecast, hold_outcomes, monitoring};
use onsale_http::Http;
use onsale_index::{Index, IndexMetrics, SaleActors, SledOpener};
use onsale_map::KeptDefault;
use onsale_platform::Subjects;
use onsale_platform::migration::Migration;
use onsale_tls::Tls;
use onsale_tls::directory::TlsSettings;
use prometheus::Registry;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use self::settings::{admin_settings, engine_settings, founders, problem_settings};
use crate::config::{Config, TlsConfig};
use crate::services::Engine;
use crate::shop::embedded;
use crate::shutdown::{self, Signals};
use crate::task::spawn;
use crate::{founding, joining};

/// Partners' streams may take this long to end after leadership has moved.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
/// How long to wait for the log and the replicas to stop. Giving up is safe, because they survive a crash.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// How long to wait for pending backup data at shutdown, and again for pending trace spans.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// How long to wait at shutdown for mail servers to confirm the emails that they already have.
const EMAIL_TIMEOUT: Duration = Duration::from_secs(12);

/// Limits for downloading an OpenID Connect provider's keys.
const FETCH_TIMEOUT: Duration = Duration::from_secs(10);
const KEYS_BYTES_MAX: u64 = 1 << 20;

const READY_POLL: Duration = Duration::from_millis(20);

/// The capacity of the index's queue, in batches of changes.
const FEED_MAX: usize = 4096;

/// Runs a node until a signal arrives, the partner API fails, or the cluster refuses to let the node join.
pub(crate) async fn run(config: Config, logs: Logs) -> anyhow::Result<()> {
    crate::core_dumps::forbid();
    let mut signals = Signals::listen().context("cannot listen for signals")?;
    let running = tokio::select! {
        running = Running::start(config, logs) => running?,
        () = signals.next() => return Ok(()),
    };
    let Running {
        cluster,
        http,
        dispatcher,
        mut partners,
        mut bootstrap,
        close_streams,
        stopping,
        tracer,
        backup,
        shop,
    } = running;
    let mut is_bootstrapped = false;
    let failure = loop {
        tokio::select! {
            () = signals.next() => break None,
            result = &mut partners => break Some(match result {
                Ok(Err(failure)) => failure.into(),
                Ok(Ok(())) | Err(_) => anyhow!("the gRPC listener for partners stopped unexpectedly"),
            }),
            result = &mut bootstrap, if !is_bootstrapped => match result {
                Ok(Err(error)) => break Some(error),
                Ok(Ok(())) | Err(_) => is_bootstrapped = true,
            },
        }
    };
    if let Some(failure) = failure {
        cluster.decline_leadership();
        cluster.shutdown().await;
        return Err(failure);
    }
    let stop = async {
        let running_shop = shop.borrow().clone();
        if let Some(shop) = running_shop {
            shop.report_visits().await;
        }
        let _confirmed = timeout(EMAIL_TIMEOUT, dispatcher.finish_emails()).await;
        tracing::info!("shutting down: no longer ready");
        stopping.send_replace(true);
        shutdown::transfer_leadership(&cluster).await;
        tracing::info!("shutting down: leadership transfer ended");
        close_streams.send_replace(true);
        http.stop().await;
        // Any partner call that is still running after this has exceeded its deadline.
        let _drained = timeout(DRAIN_TIMEOUT + Duration::from_secs(1), &mut partners).await;
        backup.finish(FLUSH_TIMEOUT).await;
        if !tracer.flush(FLUSH_TIMEOUT).await {
            tracing::warn!("some spans were not exported because the collector timed out");
        }
        let _stopped = timeout(STOP_TIMEOUT, cluster.shutdown()).await;
        tracing::info!("left");
    };
    tokio::select! {
        () = stop => Ok(()),
        // A second signal exits at once, with the conventional status for an interrupt.
        () = signals.next() => std::process::exit(130),
    }
}

struct Running {
    cluster: Cluster,
    http: Http,
    dispatcher: Arc<Dispatcher>,
    partners: JoinHandle<Result<(), onsale_grpc::ServeFailure>>,
    /// The task that joins a cluster, or creates the first operator key.
    bootstrap: JoinHandle<anyhow::Result<()>>,
    /// Set to `true` to close the partners' streams.
    close_streams: watch::Sender<bool>,
    /// Set to `true` to make the node report that it is not ready.
    stopping: watch::Sender<bool>,
    tracer: Tracer,
    /// Continuously copies the log to the backup store.
    backup: Arc<BackupService>,
    /// The embedded shop, while it runs.
    shop: watch::Receiver<Option<onsale_shop::Server>>,
}

impl Running {
    async fn start(config: Config, logs: Logs) -> anyhow::Result<Running> {
        // Open the data directory, and start the engine: the sales, the cluster and the partner API.
        founding::check(&config)?;
        let dir = config.node.data_dir.display();
        let components = onsale_backup::open_directory(&config.node.data_dir)
            .await
            .with_context(|| format!("node.data_dir {dir}"))?;
        let migration = Migration::prepare(&config.node.data_dir, &components)
            .await
            .with_context(|| format!("node.data_dir {dir}"))?;
        let store = Store::configured(&config.backup)?;
        let registry = Registry::new();
        spawn(logs.report_dropped_lines());
        let tls = start_tls(&config, &components, &registry)?;
        let issuers = Issuers::new(&config.access.issuers);
        issuers.spawn_key_refresh(fetch_issuer_keys);
        let breakers = Breakers::default();
        let mut settings = engine_settings(&config, components.seed, &breakers)?;
        settings.tls.clone_from(&tls);
        settings.issuers = issuers;
        settings.cluster.migrates = migration.as_ref().is_some_and(|it| !it.is_finished());
        let master_file = Arc::clone(&settings.master);
        let notifier = settings.partners.notifier.clone();
        let providers = settings.partners.providers.clone();
        let apple_expires_s = settings.partners.wallets.signer.as_ref().and_then(|it| it.expires_s());
        let started_cluster = restrict_copies();
        let Engine {
            sales,
            router,
            cluster,
            gateway,
            mover,
            authenticator,
            tracer,
            risk: risk_scorer,
            waits: wait_times,
            shedder,
            partners,
            close_streams,
            in_process,
        } = Engine::start(settings, &components, &registry).await?;
        founding::forget_request(&config.node.data_dir);
        fence::replace_predecessor(&config, &cluster, Arc::clone(&components.halt)).await?;
        let store = store.map(|it| crate::backup_keys::of_node(it, &config.backup, Arc::clone(&router) as _));
        fence::name_witness(&config, &cluster, store.as_ref(), &master_file);
        started_cluster.get_or_init(|| cluster.clone());

        // From here on, use the cluster's clock. Start tracing and backups.
        let wall = Arc::clone(cluster.clock());
        let components = Components { wall, ..components };
        export_traces(&config, &tracer)?;
        logs.export_spans_to(&tracer);
        let data_dir = &config.node.data_dir;
        let backup = BackupService::start(&config.backup, store, data_dir, &cluster, &registry)?;
        spawn(onsale_backup::in_place::promote_returning_nodes(cluster.clone(), data_dir.clone()));

        // Start notifications, load shedding and feature flags.
        let mut dispatcher =
            Dispatcher::new(&config.notifications, Some(data_dir.join("mail-tokens")), &router, &breakers)?;
        dispatcher.own_shop = Some(crate::shop::email_links::own_shop(&config.shop));
        let dispatcher = Arc::new(dispatcher.with_metrics_and_priority(&registry, config.node.background_niceness)?);
        let shedding = shedding::Watch {
            config: config.shedding.clone(),
            shedder: Arc::clone(&shedder),
            breakers: breakers.clone(),
            sales: Arc::clone(&sales),
            cluster: cluster.clone(),
            wall: Arc::clone(&components.wall),
            metrics: ShedMetrics::new(&registry)?,
        };
        spawn(shedding.run());
        let flags = feature_flag_watch::Watch::new(gateway.clone(), cluster.clone(), &registry)?;
        spawn(flags.run());
        notifier.connect(Arc::clone(&dispatcher) as _);
        notifier.connect_webhooks(onsale_engine::webhooks::Webhooks::start(
            cluster.clone(),
            Arc::clone(&router) as _,
            authenticator.clone(),
            config.notifications.allow_private.clone(),
            onsale_grpc::feed_entry_json,
        ));
        sales.set_destinations(Arc::clone(&dispatcher) as _);
        let (stopping, is_stopping) = watch::channel(false);

        // Start the consumers of the sales' data: the search index, forecasts and metrics.
        let feed = index_feed(&config, &sales, risk_scorer)?;
        let index = start_index(&config, &components, &cluster, &sales, feed, &registry)?;
        let forecasts = start_forecasts(&config, &components, &cluster, &registry)?;
        let source = monitoring::Source {
            sales,
            cluster: cluster.clone(),
            forecasts: Arc::clone(&forecasts),
            waits: wait_times,
        };
        start_monitoring(&config, &components, source, &is_stopping, &registry)?;

        // Start the admin service, its tasks for data retention and schedules, and the HTTP API.
        let admin = Arc::new(Subjects::new(Parts {
            dispatcher: Arc::clone(&dispatcher),
            cluster: cluster.clone(),
            router,
            gateway,
            mover,
            shedder,
            breakers,
            authenticator,
            index,
            forecasts,
            forward: HttpForwarder::new(forwarding_net(&components, tls.as_ref())),
            components: components.clone(),
            settings: admin_settings(&config, providers, apple_expires_s),
            leaving: is_stopping,
            logs,
            tracer: tracer.clone(),
        }));
        admin.customers.start_customers();
        admin.platform.manage_backup(&backup);
        spawn(Arc::clone(&admin.platform).run_audit_checkpoints(Arc::clone(&backup)));
        spawn(Arc::clone(&admin.platform).report_on_sales());
        spawn(Arc::clone(&admin.node).run_pending_audit_records());
        spawn(Arc::clone(&admin.customers).run_retention());
        spawn(Arc::clone(&admin.box_office).run_redone_exchanges());
        admin.platform.start_migration(migration);
        // A recovery's report needs the delay of refunds.
        admin.money.watch_providers(Duration::from_secs(config.payment.refund_unmatched_after_s.into()));
        admin.platform.start_recoveries();
        Arc::clone(&admin.platform).watch_master_key(&registry)?;
        spawn(Arc::clone(&admin.events).run_offer_sync());
        spawn(Arc::clone(&admin.events).run_series());
        spawn(Arc::clone(&admin.events).run_publication());
        spawn(Arc::clone(&admin.box_office).run_late_renewals());
        spawn(Arc::clone(&admin.node).run_owner_emails());
        admin.messages.start_mailings();
        let (running_shop, shop) = watch::channel(None);
        let http = Http::start(
            crate::https::start(&config, &admin, shop.clone(), stopping.subscribe())?,
            onsale_http::Settings {
                address: config.node.http_address.clone(),
                workers: config.http.worker_threads(crate::config::cores()),
                plan_bytes_max: config.http.body_mib << 20,
                seed: components.seed,
                tracer: tracer.clone(),
                tls: tls.clone(),
            },
            Arc::clone(&admin),
            registry.clone(),
        )?;
        admin.platform.watch_problems(problem_settings(&config, &registry)?);
        print_addresses(&config);

        // Start the storefront. Joining a cluster continues in the background.
        let host = embedded::Node {
            has_https: config.https.enabled,
            admin: Arc::clone(&admin),
            cluster: cluster.clone(),
            in_process,
            tls: tls.clone(),
            registry,
            stopping: stopping.subscribe(),
            running: running_shop,
        };
        embedded::start(&config.shop, host)?;
        watch_on_sales(&config, &admin)?;
        warn_without_email(&config.notifications);
        Ok(Running {
            bootstrap: tokio::spawn(bootstrap_node(config, cluster.clone(), admin)),
            cluster,
            http,
            dispatcher,
            partners,
            close_streams,
            stopping,
            tracer,
            backup,
            shop,
        })
    }
}

/// Holds back calls to the outside until the returned cell has the cluster, and refuses them if that is a test copy.
fn restrict_copies() -> Arc<OnceLock<Cluster>> {
    let started = Arc::new(OnceLock::<Cluster>::new());
    let cluster = Arc::clone(&started);
    onsale_outbound::copy::follow(move || cluster.get().map(|it| it.map().is_copy()));
    started
}

/// Starts the automatic rehearsals of on-sales, and gives them the node's settings as text.
fn watch_on_sales(config: &Config, admin: &Arc<Subjects>) -> anyhow::Result<()> {
    let shop = &config.shop;
    let rehearsed_settings = serde_json::to_string(&(
        (&shop.public_url, &shop.trusted_proxies, &shop.secrets),
        (&config.payment, &config.notifications, &config.backup),
        config.http.metrics_need_key,
    ))?;
    let language = std::env::var("ONSALE_PROBLEM_LANGUAGE").unwrap_or_default();
    admin.platform.watch_on_sales(rehearsed_settings, !shop.public_url.is_empty(), language);
    Ok(())
}

fn warn_without_email(config: &onsale_post::Config) {
    if !config.destinations.iter().any(|it| it.carries == onsale_post::PayloadKind::Email) {
        tracing::warn!(
            "no email is being sent unless a mail server is set up under Settings in the console, because \
             notifications.destinations has none. The console shows each event's emails"
        );
    }
}

/// Loads the node's certificates, and reloads them when they change. Returns `None` if TLS is off.
fn start_tls(config: &Config, components: &Components, registry: &Registry) -> anyhow::Result<Option<Arc<Tls>>> {
    let TlsConfig { directory, certificate, key, allow_plaintext } = &config.tls;
    if !config.tls.is_on() {
        if !config.is_loopback_only() {
            tracing::warn!(
                "TLS is off, so keys and sales cross the network as plain text. Run `onsale \
                 certs init` and set tls.directory"
            );
        }
        return Ok(None);
    }
    let files = TlsSettings {
        directory: directory.clone(),
        server: (!certificate.as_os_str().is_empty()).then(|| (certificate.clone(), key.clone())),
        node: config.node.id,
        allows_plaintext: *allow_plaintext,
    };
    let tls = Tls::open(files, Arc::clone(&components.wall)).context("tls.directory")?;
    monitoring::Certificates::register(registry, Arc::clone(&tls), Arc::clone(&components.wall))?;
    spawn(Arc::clone(&tls).reload_periodically(|result| match result {
        Ok(()) => tracing::info!("certificates were renewed"),
        Err(fault) => {
            tracing::warn!(%fault, "the new certificates cannot be used; keeping the previous ones")
        }
    }));
    Ok(Some(tls))
}

/// Returns the network for HTTP requests to other nodes.
fn forwarding_net(components: &Components, tls: Option<&Arc<Tls>>) -> Arc<dyn Net> {
    let net = Arc::clone(&components.net);
    match tls {
        Some(tls) => tls.wrap_forwarding_net(net),
        None => net,
    }
}

/// Downloads an OpenID Connect provider's keys. This blocks.
fn fetch_issuer_keys(address: &str) -> anyhow::Result<String> {
    let options = onsale_outbound::Options {
        tls: Some(Trust::default().config()?),
        timeout: Some(FETCH_TIMEOUT),
        ..Default::default()
    };
    let agent = onsale_outbound::agent(onsale_outbound::Destination::IssuerKeys, options);
    let mut response = agent.get(address).call()?;
    let body = response.body_mut().with_config().limit(KEYS_BYTES_MAX);
    Ok(body.read_to_string()?)
}

/// Exports spans to the OTLP collector, if one is configured.
#[cfg(feature = "otlp")]
fn export_traces(config: &Config, tracer: &Tracer) -> anyhow::Result<()> {
    let endpoint = &config.trace.otlp_endpoint;
    if !endpoint.is_empty() {
        let metrics = tracer.metrics().clone();
        let collector = onsale_engine::trace::otlp::Collector::start(endpoint, config.node.id, metrics)?;
        tracer.send_to(Arc::new(collector));
    }
    Ok(())
}

/// Without the feature, `Config::check` has already rejected any collector.
#[cfg(not(feature = "otlp"))]
fn export_traces(_: &Config, _: &Tracer) -> anyhow::Result<()> {
    Ok(())
}

/// Starts the metrics that belong to no single component: those of the process, its health, and the sales that it
/// leads.
fn start_monitoring(
    config: &Config,
    components: &Components,
    source: monitoring::Source,
    is_stopping: &watch::Receiver<bool>,
    registry: &Registry,
) -> anyhow::Result<()> {
    monitoring::Process::register(registry, components.wall.now_ms())?;
    let dir = &config.node.data_dir;
    let cluster = source.cluster.clone();
    monitoring::Health::register(registry, cluster, is_stopping.clone(), dir)?;
    let (waits, sales) = (Arc::clone(&source.waits), Arc::clone(&source.sales));
    spawn(onsale_engine::wait_times::follow(waits, sales));
    let metrics = monitoring::LeaderMetrics::new(registry)?;
    spawn(monitoring::poll(source, metrics));
    Ok(())
}

/// Starts computing sales forecasts on a low-priority thread.
fn start_forecasts(
    config: &Config,
    components: &Components,
    cluster: &Cluster,
    registry: &Registry,
) -> anyhow::Result<Arc<forecast::ForecastStore>> {
    let store = Arc::new(forecast::ForecastStore::default());
    let worker = forecast::refresh_forecasts(
        Arc::clone(&store),
        Box::new(forecast::Smoothing::DEFAULT),
        forecast::ClosingTimes { cluster: cluster.clone(), wall: Arc::clone(&components.wall) },
        forecast::ForecastMetrics::new(registry)?,
    );
    let (workers, niceness) = (&components.workers, config.node.background_niceness);
    workers.run_low_priority("forecast", niceness, Box::pin(worker));
    Ok(store)
}

/// Returns the feed of the sales' changes, if the index is enabled. If the risk scorer needs the outcomes of holds, the
/// feed passes through it first.
fn index_feed(
    config: &Config,
    sales: &Arc<Sales>,
    risk: Arc<dyn RiskScorer>,
) -> anyhow::Result<Option<mpsc::Receiver<FeedItem>>> {
    let scores_holds = onsale_grpc::Config::from(&config.partner).risk.tracks_abandoned_holds();
    if !config.index.enabled && !scores_holds {
        return Ok(None);
    }
    let Some(feed) = sales.feed() else {
        bail!("internal error: the change feed already has a reader");
    };
    if !scores_holds {
        return Ok(Some(feed));
    }
    let (sender, receiver) = mpsc::channel(FEED_MAX);
    let sender = config.index.enabled.then_some(sender);
    // `dropped_hold_endings` buffers the hold outcomes that were dropped from the feed.
    let peak_load = sales.peak_load();
    spawn(hold_outcomes::follow(risk, feed, sender, sales.dropped_hold_endings(), move || peak_load.is_on()));
    Ok(config.index.enabled.then_some(receiver))
}

/// Starts the index on its own thread, because its writes block.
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
    let cluster = cluster.clone();
    let source = SaleActors { sales: Arc::clone(sales), ready: move || cluster.ready() };
    let dir = config.node.data_dir.join("index");
    let (workers, niceness) = (&components.workers, config.node.background_niceness);
    let index = Index::start(
        onsale_index::Config { rows_per_s_max: config.index.rows_per_s_max },
        Box::new(SledOpener::new(&dir, config.index.cache_mib)),
        Arc::new(source),
        feed,
        IndexMetrics::new(registry)?,
        |worker| workers.run_low_priority("index", niceness, Box::pin(worker)),
    );
    Ok(Some(index))
}

/// Joins a cluster or, on the node that creates one, generates the first operator key.
async fn bootstrap_node(config: Config, cluster: Cluster, admin: Arc<Subjects>) -> anyhow::Result<()> {
    let forward = &admin.node.parts.forward;
    if !config.cluster.join.is_empty() {
        joining::join(&config, config.cluster.join_address(), forward, &cluster).await?;
        return require_safe_settings(&config, &cluster).await;
    }
    if config.cluster.founders.len() > 1 {
        joining::found_or_join(&config, forward, &cluster).await?;
    }
    require_safe_settings(&config, &cluster).await?;
    let founders = founders(&config);
    let is_first = founders.iter().map(|founder| founder.id).min() == Some(config.node.id);
    if is_first && config.http.operator_key.is_empty() {
        joining::create_first_key(&config, &cluster, &admin, &http_origin(&config)).await;
    }
    Ok(())
}

/// Stops a node that would serve the network without TLS, serve the shop on the console's host, or miss WeChat Pay's
/// refunds. Only the cluster map knows whether the installation could do so before an upgrade, so this waits for it.
async fn require_safe_settings(config: &Config, cluster: &Cluster) -> anyhow::Result<()> {
    let without_refund_key = config.payment.providers.iter().find(|it| it.misses_refund_notices() && it.is_public());
    if !config.lacks_tls() && !config.has_shared_host() && without_refund_key.is_none() {
        return Ok(());
    }
    while !cluster.ready() {
        tokio::time::sleep(READY_POLL).await;
    }
    if config.has_shared_host() && !cluster.map().keeps(KeptDefault::SharedHost) {
        bail!(
            "shop.public_url: has the same host as http.public_url, so browsers would send the console's cookie to the \
             shop. Give each a host name of its own"
        );
    }
    if let Some(provider) = without_refund_key.filter(|_| !cluster.map().keeps(KeptDefault::NoRefundNotices)) {
        bail!(
            "payment.providers: the account {} needs api_v2_key, or tickets that are refunded on the merchant platform \
             would admit until the next day. Set that key on WeChat Pay's merchant platform, and enter it",
            provider.name
        );
    }
    if config.lacks_tls() && !cluster.map().keeps(KeptDefault::Plaintext) {
        bail!(
            "tls.directory: is required, because an address is not a loopback address and keys would cross the network \
             as plain text. Run `onsale certs init`, or set tls.allow_plaintext = true on a network that you trust"
        );
    }
    Ok(())
}

fn http_origin(config: &Config) -> String {
    let scheme = if config.tls.is_on() { "https" } else { "http" };
    format!("{scheme}://{}", config.node.http_address)
}

fn print_addresses(config: &Config) {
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
