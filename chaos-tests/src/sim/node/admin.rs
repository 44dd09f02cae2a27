//! Runs the node's own recovery, and its comparison with the payment provider, on a simulated engine.

use std::sync::Arc;
use std::time::Duration;

use onsale_admin::logging::Logs;
use onsale_admin::{Parts, Settings};
use onsale_auth::breaker::Breakers;
use onsale_cluster::components::Components;
use onsale_delivery::dispatcher::Dispatcher;
use onsale_engine::forward::HttpForwarder;
use onsale_engine::providers::Providers;
use onsale_platform::Subjects;
use onsale_server::services::Engine;

/// A run is too short for the default of a day.
const REFUND_UNMATCHED_AFTER: Duration = Duration::from_secs(5);

pub(super) fn start(engine: &Engine, components: &Components, providers: Providers) -> anyhow::Result<Arc<Subjects>> {
    let breakers = Breakers::default();
    let admin = Arc::new(Subjects::new(Parts {
        dispatcher: Arc::new(Dispatcher::new(&Default::default(), None, &engine.router, &breakers)?),
        cluster: engine.cluster.clone(),
        router: Arc::clone(&engine.router),
        gateway: engine.gateway.clone(),
        forward: HttpForwarder::new(Arc::clone(&components.net)),
        mover: Arc::clone(&engine.mover),
        shedder: Arc::clone(&engine.shedder),
        breakers,
        authenticator: engine.authenticator.clone(),
        index: None,
        forecasts: Arc::default(),
        components: Components { wall: Arc::clone(engine.cluster.clock()), ..components.clone() },
        settings: Settings { providers, ..Settings::default() },
        leaving: engine.close_streams.subscribe(),
        logs: Logs::detached(),
        tracer: engine.tracer.clone(),
    }));
    // No HTTP server runs here, but building the routes also registers the handlers of queries.
    admin.routes();
    admin.platform.start_recoveries();
    admin.money.watch_providers(REFUND_UNMATCHED_AFTER);
    Ok(admin)
}
