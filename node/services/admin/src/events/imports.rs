//! Imports spreadsheets into an event and the other dates of its series or season. `onsale_imports` does the work.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use domain::ids::{ChannelId, IdempotencyKey, PartnerId};
use domain::rejection::Rejection;
use domain::{Feature, Sale};
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::promo_codes::CodeFile;
use onsale_engine::privacy_search::verified_master_keys;
use onsale_engine::season::{OtherEvents, SaleAccess};
use onsale_imports::{
    Changes, Event, File, ImportKind, ImportQuery, ImportReport, Performance, SeatListQuery, Seller,
};
use units::message::Collector;

use crate::refusals::{internal, map_change_failed};
use crate::{Admin, shop};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl Admin {
    pub async fn read_seat_list(
        &self,
        caller: &Operator,
        query: SeatListQuery,
        bytes: Bytes,
    ) -> Answer<ImportReport> {
        let organiser = caller.organiser.as_deref().unwrap_or_default();
        let read = move || onsale_imports::seat_list(&bytes, query);
        Ok(self.parse_for(organiser, read).await??)
    }

    /// Imports a file. Without an idempotency key, this is a dry run.
    pub async fn import_file(
        &self,
        caller: &Operator,
        event_id: u64,
        key: Option<IdempotencyKey>,
        query: ImportQuery,
        bytes: Bytes,
    ) -> Answer<ImportReport> {
        self.require_feature(Feature::Imports)?;
        // Check this before parsing, because a client waits for a long import by repeating its request.
        let no_import = self.query(event_id, |sale, _| sale.check_no_import());
        no_import.await?.map_err(Problem::rejected)?;
        let (performances, zone) = (self.related_performances(event_id)?, self.zone(event_id));
        let (kind, now_ms) = (query.kind, self.now_ms());
        let read = move || File::read(&bytes, query, event_id, performances, &zone, now_ms);
        let mut file = self.parse(event_id, read).await??;
        if kind == ImportKind::PromoCodes {
            return self.import_code_file(caller, event_id, key, file).await;
        }
        // Refuse vouchers that a related event already has.
        if kind == ImportKind::Vouchers {
            for other in self.related_performances(event_id)? {
                if other.event_id != event_id
                    && let Ok(replica) = self.replica(other.event_id)
                {
                    let sale = self.read(&replica, |sale, _| Sale::clone(sale)).await?;
                    let check = move || onsale_imports::refuse_vouchers_of(file, &other, &sale);
                    file = self.parse(event_id, check).await?;
                }
            }
        }
        // Buyers' details are stored encrypted. Check that every event in the file accepts this node's master key.
        let master = verified_master_keys(Arc::clone(self.router()) as _)
            .await
            .map_err(Problem::rejected)?;
        let mut events = Vec::new();
        for performance in file.events() {
            let event = self.copy_for_import(performance).await?;
            let vault = event.sale.vault();
            vault.check_master(master.id()).map_err(Problem::rejected)?;
            events.push(event);
        }
        // A season code is derived from the ticket secret of the season ticket's first event.
        let has_cards = kind == ImportKind::SeasonTickets && self.has_feature(Feature::SeasonCards);
        let without_secret = (events.iter())
            .filter(|it| has_cards && it.sale.ticket_secret().is_none())
            .map(|it| it.performance.event_id);
        let without_secret = Vec::from_iter(without_secret);
        // The shop shows buyers only its own orders, so imported orders belong to it.
        let seller = Seller {
            partner: PartnerId(shop::ID.into()),
            channel: ChannelId(shop::ID),
            master,
        };
        let check = move || onsale_imports::check(file, events, seller);
        let (report, changes) = self.parse(event_id, check).await??;
        // A dry run only reports. A real import is refused if the report has errors.
        if let Some(key) = key {
            report.must_be_clean()?;
            for id in without_secret {
                let secret = onsale_auth::secret::random().map_err(internal)?;
                let set = domain::command::Command::SetTicketSecret { secret };
                self.command(id, crate::step(key, 1), set).await?;
            }
            if report.added > 0 {
                self.add_shop_partner().await.map_err(map_change_failed)?;
                self.commit_import(changes).await?;
            }
        }
        Ok(report)
    }

    #[doc(hidden)]
    pub async fn import_members(
        &self,
        event_id: u64,
        query: onsale_imports::members::MemberImportQuery,
        bytes: Bytes,
    ) -> Answer<ImportReport> {
        self.fresh_replica(event_id).await?;
        let master = verified_master_keys(Arc::clone(self.router()) as _)
            .await
            .map_err(Problem::rejected)?;
        let performance = Performance {
            event_id,
            name: self.event_entry(event_id)?.name,
            starts_at: None,
        };
        let event = self.copy_for_import(performance).await?;
        let vault = event.sale.vault();
        vault.check_master(master.id()).map_err(Problem::rejected)?;
        let seller = Seller {
            partner: PartnerId(shop::ID.into()),
            channel: ChannelId(shop::ID),
            master,
        };
        let (is_preview, zone, now_ms) = (query.preview, self.zone(event_id), self.now_ms());
        let read = move || {
            let find_card = tickets::TicketId::find;
            onsale_imports::members::read(&bytes, query, event, seller, (&zone, now_ms), find_card)
        };
        let import = self.parse(event_id, read).await??;
        if !is_preview {
            import.report.must_be_clean()?;
            self.change_cards(event_id, &import.cards).await?;
            if import.has_orders() {
                self.add_shop_partner().await.map_err(map_change_failed)?;
                self.commit_import(import.changes).await?;
            }
        }
        Ok(import.report)
    }

    async fn import_code_file(
        &self,
        caller: &Operator,
        event_id: u64,
        key: Option<IdempotencyKey>,
        file: File,
    ) -> Answer<ImportReport> {
        let sale = self.query(event_id, |sale, _| Sale::clone(sale)).await?;
        let (report, target, codes) = self
            .parse(event_id, move || onsale_imports::promo_codes(file, &sale))
            .await?;
        if key.is_some() {
            report.must_be_clean()?;
        }
        if let Some(target) = target {
            // A dry run needs the permission too, because its counts would reveal which codes exist.
            let locked = self
                .lock_target_codes(caller, event_id, (target.kind, &target.id))
                .await?;
            // If no code is new, drop the key. That makes `add_codes` a dry run, which writes nothing.
            let key = key.filter(|_| report.added > 0);
            self.add_codes(locked, key, move || {
                Ok(CodeFile {
                    codes,
                    ..CodeFile::default()
                })
            })
            .await?;
        }
        Ok(report)
    }

    /// Returns an event and the others of its series or season that have the same organiser and mode.
    fn related_performances(&self, event_id: u64) -> Result<Vec<Performance>, Problem> {
        let (own, map) = (self.event_entry(event_id)?, self.map());
        let (series, season) = (map.series_of(event_id), &own.details.season);
        let related = map.sales.values().filter(|other| {
            let is_related = other.sale_id == event_id
                || series.is_some() && map.series_of(other.sale_id) == series
                || !season.is_empty() && other.details.season == *season;
            is_related && (&other.organiser, other.test_mode) == (&own.organiser, own.test_mode)
        });
        Ok(Vec::from_iter(related.map(|entry| {
            Performance {
                event_id: entry.sale_id,
                name: entry.name.clone(),
                starts_at: (entry.starts_at_ms != 0)
                    .then(|| self.zone(entry.sale_id).civil(entry.starts_at_ms)),
            }
        })))
    }

    /// Copies a sale for validation. A follower's copy is enough, because each item is checked again when it is
    /// applied.
    async fn copy_for_import(&self, performance: Performance) -> Answer<Event> {
        let replica = self.replica(performance.event_id).map_err(|refusal| match refusal {
            Refusal::Elsewhere { .. } => {
                let reason = "one node needs a current replica of every performance in the file. Try again, import one \
                           performance at a time, or ask the operator to move them into one group";
                Refusal::Problem(Problem::new(Reason::Conflict, reason).with("event_id", performance.event_id))
            }
            other => other,
        })?;
        let map = self.seat_names(&replica).await?;
        let sale = self.read(&replica, |sale, _| Sale::clone(sale)).await?;
        Ok(Event {
            performance,
            sale,
            map,
        })
    }

    /// Returns once this node's replicas have applied or undone the import.
    async fn commit_import(&self, changes: Changes) -> Answer<()> {
        let id = onsale_auth::secret::random().map_err(internal)?;
        let id = u128::from_le_bytes(id);
        let access = Arc::new(SaleAccess {
            gateway: self.parts.gateway.clone(),
            cluster: self.parts.cluster.clone(),
        });
        let mut event_ids = Vec::new();
        let is_transaction = self.require_feature(Feature::Protocol).is_ok();
        let commands = if is_transaction {
            changes.begin_commands(id)
        } else {
            changes.start_commands(id)
        };
        for (event_id, begin) in commands {
            // Only this step carries the caller's name, so each event gets one audit record.
            if let Err(refusal) = self.run_service(event_id, IdempotencyKey(0), begin).await {
                let events = OtherEvents::through(&access);
                if is_transaction {
                    changes.withdraw(&events, id).await;
                } else {
                    changes.abort(&events, id).await;
                }
                return Err(refusal);
            }
            event_ids.push(event_id);
        }
        // A separate task continues even if the request times out.
        let committing = tokio::spawn(Collector::current().scope(async move {
            let events = OtherEvents::through(&access);
            if is_transaction {
                changes.submit(&events, id).await
            } else {
                changes.commit(&events, id).await
            }
        }));
        let result = committing.await.map_err(|_| Problem::unknown_outcome())?;
        // Wait until each local replica has recorded the import's outcome, so that the caller's next read sees it.
        let mut is_committed = (!is_transaction).then_some(true);
        for event_id in event_ids {
            while let Ok(replica) = self.replica(event_id)
                && let Ok(outcome) = self
                    .read(&replica, move |sale, _| {
                        sale.after_sale_header().imports.outcome(id)
                    })
                    .await
            {
                if outcome.is_some() {
                    is_committed = outcome;
                    break;
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        result?;
        match is_committed {
            Some(true) => Ok(()),
            Some(false) => Err(Problem::rejected(Rejection::ImportAborted).into()),
            None => Err(Problem::unknown_outcome().into()),
        }
    }
}
