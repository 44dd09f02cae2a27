//! Brings saved passes up to date for the sales that this node leads: it pushes to Apple devices, and patches Google's
//! objects.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures::FutureExt as _;
use futures::future::{BoxFuture, join_all};
use onsale_actors::outbox_worker::passes::{PassUpdate, PassUpdater};
use onsale_auth::OrganiserScope;
use onsale_core::ids::{ChannelId, SaleId};
use onsale_domain::orders::saved_passes::{Keeper, Wallet};
use onsale_domain::tickets::passes::{DuePass, PassStatus};
use onsale_engine::notifier::Notifier;
use onsale_engine::routing::Router;
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_engine::seat_names::SeatNames;
use onsale_engine::wallets::Wallets;
use onsale_tickets::wallet::google;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::Tickets;
use super::passes::{describe, describe_void, knows_moves, ticket_id, ticket_request};
use crate::{Partners, Port};

const GOOGLE_CALLS_MAX: usize = 4;
const READ_TIMEOUT: Duration = Duration::from_secs(10);

struct Updater {
    /// This is weak because the router's sales own the updater.
    router: Weak<dyn Router>,
    wallets: Arc<Wallets>,
    notifier: Notifier,
    names: SeatNames,
    google_calls: Arc<Semaphore>,
}

impl Partners {
    /// Returns the updater of wallet passes for this node's sales.
    pub fn pass_updater(&self) -> Arc<dyn PassUpdater> {
        Arc::new(Updater {
            router: Arc::downgrade(&self.router),
            wallets: Arc::clone(&self.config.wallets),
            notifier: self.config.notifier.clone(),
            names: SeatNames::default(),
            google_calls: Arc::new(Semaphore::new(GOOGLE_CALLS_MAX)),
        })
    }
}

impl PassUpdater for Updater {
    fn update<'a>(&'a self, event: SaleId, wallet: Wallet, due: &'a [DuePass]) -> BoxFuture<'a, Vec<PassUpdate>> {
        Box::pin(async move {
            let awaited_moves = due.iter().map(|it| it.awaited_moves).max().unwrap_or(0);
            if !self.router.upgrade().is_some_and(|router| knows_moves(router.as_ref(), event, awaited_moves)) {
                return vec![PassUpdate::Retry; due.len()];
            }
            match wallet {
                Wallet::Apple => self.push_all(event, due).await,
                Wallet::Google => {
                    let mut patches = Vec::new();
                    for pass in due {
                        patches.push(self.patch(event, pass).boxed());
                    }
                    retry_failures(event, wallet, join_all(patches).await)
                }
            }
        })
    }
}

impl Updater {
    /// Sends one push to each device, however many of the passes it has.
    async fn push_all(&self, event: SaleId, due: &[DuePass]) -> Vec<PassUpdate> {
        let Some(service) = &self.wallets.apple_push else {
            return vec![PassUpdate::Done; due.len()];
        };
        let tokens: BTreeSet<String> = due.iter().map(|it| it.saved.push_token.clone()).collect();
        let mut pushes = Vec::new();
        for token in &tokens {
            pushes.push(service.push(token).boxed());
        }
        let results = retry_failures(event, Wallet::Apple, join_all(pushes).await);
        let results: BTreeMap<&String, PassUpdate> = tokens.iter().zip(results).collect();
        due.iter().map(|it| results[&it.saved.push_token]).collect()
    }

    async fn patch(&self, event: SaleId, pass: &DuePass) -> anyhow::Result<PassUpdate> {
        let (Some(_), Keeper::Google { edition }) = (&self.wallets.google_api, pass.id.keeper) else {
            return Ok(PassUpdate::Done);
        };
        let permit = Arc::clone(&self.google_calls).acquire_owned().await?;
        let router = self.router.upgrade().context("the node is stopping")?;
        let language = &pass.saved.language;
        let (content, style) = match pass.status {
            PassStatus::Void | PassStatus::SeasonOnly => {
                describe_void(router.as_ref(), &self.notifier, event, ticket_id(pass.id), language)?
            }
            PassStatus::Valid { seller } => {
                // As on the peer port, the read stays on this node, which leads the sale.
                let tickets = Tickets { names: self.names.clone(), ..Tickets::new(Port::Peers(Arc::clone(&router))) };
                let reader =
                    ReaderIdentity { partner: seller, channel: ChannelId(0), bound: OrganiserScope::default() };
                let request = ticket_request(event, pass.id.order, pass.id.ticket.place);
                let mut read = tickets.read(&request, reader, Instant::now() + READ_TIMEOUT).boxed().await?;
                let ticket = read.tickets.pop().context("the ticket is gone")?;
                // The holder of this pass must not get the key of a later generation.
                ensure!(ticket.generation == u32::from(pass.id.generation), "the ticket has just been reissued");
                describe(router.as_ref(), &self.notifier, event, ticket, language, Wallet::Google)?
            }
        };
        drop(router);
        let issuer_id = &self.wallets.config.google_issuer_id;
        let patch = google::Patch::from(google::Pass::new(&content, &style, issuer_id).with_edition(edition));
        let wallets = Arc::clone(&self.wallets);
        tokio::task::spawn_blocking(move || {
            let _permit = permit;
            wallets.google_api.as_ref().map_or(Ok(PassUpdate::Done), |api| api.patch(&patch))
        })
        .await?
    }
}

/// Logs the first failure of a batch.
fn retry_failures(event: SaleId, wallet: Wallet, results: Vec<anyhow::Result<PassUpdate>>) -> Vec<PassUpdate> {
    if let Some(error) = results.iter().find_map(|it| it.as_ref().err()) {
        tracing::warn!(sale = event.0, ?wallet, why = format!("{error:#}"), "cannot update wallet passes; will retry");
    }
    results.into_iter().map(|it| it.unwrap_or(PassUpdate::Retry)).collect()
}
