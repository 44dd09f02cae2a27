//! Applies budgets of connections to the listeners that the engine opens on its injected network.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use onsale_cluster::components::{InboundConnection, Incoming, Io, Net};
use onsale_connections::{Budget, Port};

/// An error such as a lack of files would otherwise repeat without a pause.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The budgets of the engine's two listeners.
#[derive(Clone, Debug)]
pub struct Budgets {
    pub(crate) partners: Budget,
    pub(crate) peers: Budget,
}

impl Budgets {
    pub(crate) fn of_process() -> Budgets {
        Budgets { partners: Budget::new(Port::Partners), peers: Budget::new(Port::Peers) }
    }
}

/// Returns a network whose listeners admit their connections to `budget`, if there is one.
pub(crate) fn limit(net: &Arc<dyn Net>, budget: Option<&Budget>) -> Arc<dyn Net> {
    let net = Arc::clone(net);
    match budget {
        Some(budget) => Arc::new(LimitedNet { net, budget: budget.clone() }),
        None => net,
    }
}

struct LimitedNet {
    net: Arc<dyn Net>,
    budget: Budget,
}

#[async_trait::async_trait]
impl Net for LimitedNet {
    async fn dial(&self, address: &str) -> io::Result<Box<dyn Io>> {
        self.net.dial(address).await
    }

    async fn listen(&self, address: &str) -> io::Result<Incoming> {
        let (incoming, budget) = (self.net.listen(address).await?, self.budget.clone());
        Ok(incoming.then(move |accepted| admit(budget.clone(), accepted)).boxed())
    }
}

async fn admit(budget: Budget, accepted: io::Result<InboundConnection>) -> io::Result<InboundConnection> {
    if accepted.is_err() {
        tokio::time::sleep(ACCEPT_PAUSE).await;
    }
    let InboundConnection { io, certified, .. } = accepted?;
    let admitted = budget.admit(io).await;
    Ok(InboundConnection { certified, ..InboundConnection::admitted(admitted) })
}
