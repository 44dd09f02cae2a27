//! Imports spreadsheets into an event and the others of its series or season. `onsale_imports` checks the rows.

mod performances;
mod undo;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use onsale_admin::refusals::{internal, map_change_failed};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::imports::{ImportKind, ImportQuery, ImportReport};
use onsale_api::operations::events::imports::{CheckImport, ConvertSeatList, ImportFile};
use onsale_api::operations::events::members::ImportMembers;
use onsale_api::problem::{Problem, Reason};
use onsale_api::promo_codes::CodeFile;
use onsale_api::text::id_text;
use onsale_auth::secret::random;
use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored;
use onsale_delivery::links;
use onsale_domain::Sale;
use onsale_domain::customers::NodeCall;
use onsale_engine::privacy_search::verified_master_keys;
use onsale_engine::season::{OtherEvents, SaleAccess};
use onsale_imports::{Changes, Event, File, Performance, Seller};
use onsale_map::{SaleEntry, SaleState};
use onsale_sheets::mapping::Mappings;
use tokio::time::sleep;

use crate::EventAdmin;

const POLL_INTERVAL: Duration = Duration::from_millis(20);
const DELIVERY_POLLS: u32 = 250;
const DAY_MS: i64 = 86_400_000;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::convert_seat_list);
    routes.add(EventAdmin::import_members);
    routes.add(EventAdmin::import_file);
    routes.add(EventAdmin::check_import);
    performances::routes(routes);
    undo::routes(routes);
}

fn has_ended(entry: &SaleEntry, at_ms: u64) -> bool {
    let last_ms = entry.starts_at_ms.max(entry.details.ends_at_ms);
    last_ms != 0 && last_ms.saturating_add(DAY_MS) < at_ms as i64
}

impl EventAdmin {
    async fn import_file(&self, call: &Call, ImportFile { event_id, query, file }: ImportFile) -> Answer<ImportReport> {
        self.import(&call.caller, event_id, Some(call.key), query, file).await
    }

    async fn check_import(
        &self,
        call: &Call,
        CheckImport { event_id, query, file }: CheckImport,
    ) -> Answer<ImportReport> {
        self.import(&call.caller, event_id, None, query, file).await
    }

    async fn convert_seat_list(
        &self,
        call: &Call,
        ConvertSeatList { query, file: bytes }: ConvertSeatList,
    ) -> Answer<ImportReport> {
        let organiser = call.caller.tenant();
        let mappings = self.node.mappings(organiser, query.mapping.as_deref()).await?;
        let read = move || onsale_imports::seat_list(&bytes, query, &mappings);
        Ok(self.node.parse_for(organiser, read).await??)
    }

    /// Imports a file. Without an idempotency key, this is a dry run.
    async fn import(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: Option<IdempotencyKey>,
        query: ImportQuery,
        bytes: Bytes,
    ) -> Answer<ImportReport> {
        // Check this before parsing, because a client waits for a long import by repeating its request.
        self.node.query(event_id, |sale, _| sale.check_no_import()).await?.map_err(Problem::rejected)?;
        let (performances, zone) = (self.related_performances(event_id)?, self.node.zone(event_id));
        let (kind, as_gift_cards, now_ms) = (query.kind, query.gift_cards, self.node.now_ms());
        let organiser = self.organiser_of(event_id)?;
        let mappings = Arc::new(self.node.mappings(&organiser, query.mapping.as_deref()).await?);
        let shared = Arc::clone(&mappings);
        let read = move || File::read(&bytes, query, &shared, event_id, performances, &zone, now_ms);
        let mut file = self.node.parse(event_id, read).await??;
        if kind == ImportKind::PromoCodes {
            let report = self.import_code_file(caller, event_id, key, file).await?;
            if key.is_some() {
                self.save_import_mapping(&organiser, &mappings, &report).await?;
            }
            return Ok(report);
        }
        if kind == ImportKind::Vouchers {
            file = self.find_issued_vouchers(event_id, file, as_gift_cards).await?;
        }
        let (seller, mut events) = (self.import_seller().await?, Vec::new());
        for performance in file.events() {
            events.push(self.copy_for_import(performance, &seller).await?);
        }
        // A season code is derived from the ticket secret of the season ticket's first event.
        let has_cards = kind == ImportKind::SeasonTickets;
        let without_secret = (events.iter())
            .filter(|it| has_cards && it.sale.ticket_secret().is_none())
            .map(|it| it.performance.event_id);
        let without_secret = Vec::from_iter(without_secret);
        let check = move || onsale_imports::check(file, events, seller);
        let (mut report, changes) = self.node.parse(event_id, check).await??;
        if let Some(key) = key {
            report.must_be_clean()?;
            self.save_import_mapping(&organiser, &mappings, &report).await?;
            for id in without_secret {
                let secret = random().map_err(internal)?;
                let set = onsale_domain::command::Command::SetTicketSecret { secret };
                self.node.command(id, onsale_admin::commands::step(key, 1), set).await?;
            }
            if report.added > 0 {
                self.node.add_shop_partner().await.map_err(map_change_failed)?;
                report.import_id = Some(id_text(self.commit_import(changes).await?));
                self.note_import_mapping(&organiser, &mappings, &report).await;
                if as_gift_cards {
                    self.await_delivery(event_id).await;
                }
            }
        }
        Ok(report)
    }

    async fn import_members(
        &self,
        _: &Call,
        ImportMembers { event_id, query, file: bytes }: ImportMembers,
    ) -> Answer<ImportReport> {
        self.node.fresh_replica(event_id).await?;
        let seller = self.import_seller().await?;
        let performance = Performance { event_id, name: self.node.event_entry(event_id)?.name, starts_at: None };
        let event = self.copy_for_import(performance, &seller).await?;
        let (is_preview, zone, now_ms) = (query.preview, self.node.zone(event_id), self.node.now_ms());
        let organiser = self.organiser_of(event_id)?;
        let mappings = Arc::new(self.node.mappings(&organiser, query.mapping.as_deref()).await?);
        let shared = Arc::clone(&mappings);
        let read = move || {
            let find_card = onsale_tickets::TicketId::find_any;
            onsale_imports::members::read(&bytes, query, &shared, event, seller, (&zone, now_ms), find_card)
        };
        let mut import = self.node.parse(event_id, read).await??;
        if !is_preview {
            import.report.must_be_clean()?;
            self.save_import_mapping(&organiser, &mappings, &import.report).await?;
            self.customers.change_cards(event_id, &import.cards).await?;
            let mut import_id = None;
            if import.has_orders() {
                self.node.add_shop_partner().await.map_err(map_change_failed)?;
                import_id = Some(self.commit_import(import.changes).await?);
                import.report.import_id = import_id.map(id_text);
                self.note_import_mapping(&organiser, &mappings, &import.report).await;
            }
            self.customers.redate_cards(event_id, import_id, &import.older_cards).await?;
        }
        Ok(import.report)
    }

    /// Saves nothing for a file without headings, because the next one may have other columns.
    async fn save_import_mapping(&self, organiser: &str, mappings: &Mappings, report: &ImportReport) -> Answer<()> {
        if report.header_row == 0 {
            return Ok(());
        }
        self.node.save_mapping(organiser, mappings, &report.mapping.layout).await
    }

    /// The import is complete, so a failure here must not fail the request.
    async fn note_import_mapping(&self, organiser: &str, mappings: &Mappings, report: &ImportReport) {
        if let Some(id) = report.import_id.as_deref().filter(|_| report.header_row > 0)
            && self.node.note_mapping_use(organiser, mappings, &report.mapping.layout, id).await.is_err()
        {
            tracing::warn!("cannot record which mapping an import has used");
        }
    }

    /// Marks the codes that are gift cards, or vouchers of another event in which they can be spent.
    async fn find_issued_vouchers(&self, event_id: SaleId, mut file: File, as_cards: bool) -> Answer<File> {
        let (own, related) = (self.node.event_entry(event_id)?, self.related_performances(event_id)?);
        for other in self.other_events_since(&own, 0) {
            let other_id = SaleId(other.sale_id);
            let is_related = related.iter().any(|it| it.event_id == other_id);
            if !is_related && has_ended(&other, self.node.now_ms()) {
                continue;
            }
            let keys: Vec<u128> = self.query_other_event(other_id, NodeCall::Vouchers).await?;
            if !keys.is_empty() {
                let other = self.import_performance(&other);
                let check = move || onsale_imports::refuse_voucher_keys(file, &other, keys);
                file = self.node.parse(event_id, check).await?;
            }
        }
        let cards = self.money.find_gift_cards(event_id, file.card_keys()).await?;
        let issued = cards.into_iter().flatten().filter(|it| it.issued > 0).map(|it| it.key);
        file.set_gift_cards(as_cards.then(|| SaleId::of_organiser(&own.organiser)), issued.collect());
        Ok(file)
    }

    async fn query_other_event<T: Stored>(&self, event_id: SaleId, call: NodeCall) -> Result<T, Problem> {
        let client = self.customers.customer_client()?;
        let unavailable =
            |_| Problem::new(Reason::NoLeader, onsale_units::message!("import.unavailable")).with("event_id", event_id);
        client.ask_event(event_id, call).await.map_err(unavailable)
    }

    fn other_events_since(&self, own: &SaleEntry, since_ms: u64) -> Vec<SaleEntry> {
        let map = self.node.map();
        let others = map.sales.values().filter(|it| {
            it.sale_id != own.sale_id
                && it.state != SaleState::Reserved
                && (&it.organiser, it.test_mode) == (&own.organiser, own.test_mode)
                && !has_ended(it, since_ms)
        });
        others.cloned().collect()
    }

    /// Waits briefly until the event's messages have arrived, so that the organiser knows its gift cards.
    async fn await_delivery(&self, event_id: SaleId) {
        for _ in 0..DELIVERY_POLLS {
            let is_waiting = self.node.query(event_id, |sale, _| !sale.protocol().outgoing.is_empty());
            if !matches!(is_waiting.await, Ok(true)) {
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn import_code_file(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: Option<IdempotencyKey>,
        file: File,
    ) -> Answer<ImportReport> {
        let sale = self.node.query(event_id, |sale, _| Sale::clone(sale)).await?;
        let (report, target, codes) =
            self.node.parse(event_id, move || onsale_imports::promo_codes(file, &sale)).await?;
        if key.is_some() {
            report.must_be_clean()?;
        }
        if let Some(target) = target {
            // A dry run needs the permission too, because its counts would reveal which codes exist.
            let locked = self.lock_target_codes(caller, event_id, target.kind, &target.id).await?;
            // If no code is new, drop the key. That makes `add_codes` a dry run, which writes nothing.
            let key = key.filter(|_| report.added > 0);
            self.add_codes(locked, key, move || Ok(CodeFile { codes, ..CodeFile::default() })).await?;
        }
        Ok(report)
    }

    fn related_performances(&self, event_id: SaleId) -> Result<Vec<Performance>, Problem> {
        let (own, map) = (self.node.event_entry(event_id)?, self.node.map());
        let (series, season) = (map.series_of(event_id.0), &own.details.season);
        let related = map.sales.values().filter(|other| {
            let is_related = other.sale_id == own.sale_id
                || series.is_some() && map.series_of(other.sale_id) == series
                || !season.is_empty() && other.details.season == *season;
            is_related && (&other.organiser, other.test_mode) == (&own.organiser, own.test_mode)
        });
        Ok(related.map(|entry| self.import_performance(entry)).collect())
    }

    fn import_performance(&self, entry: &SaleEntry) -> Performance {
        let event_id = SaleId(entry.sale_id);
        Performance {
            event_id,
            name: entry.name.clone(),
            starts_at: (entry.starts_at_ms != 0).then(|| self.node.zone(event_id).civil(entry.starts_at_ms)),
        }
    }

    /// The shop shows buyers only its own orders, so imported orders belong to it.
    async fn import_seller(&self) -> Result<Seller, Problem> {
        let master = verified_master_keys(Arc::clone(self.node.router()) as _).await.map_err(Problem::rejected)?;
        Ok(Seller { partner: PartnerId(links::ID.into()), channel: ChannelId(links::ID), master })
    }

    async fn copy_for_import(&self, performance: Performance, seller: &Seller) -> Answer<Event> {
        let (sale, map) = self.copy_sale(performance.event_id).await?;
        // Buyers' details are stored encrypted, so the event must accept this node's master key.
        sale.vault().check_master(seller.master.id()).map_err(Problem::rejected)?;
        Ok(Event { performance, sale, map })
    }

    /// Returns once the events have applied or aborted the import, with its ID.
    async fn commit_import(&self, changes: Changes) -> Answer<u128> {
        let id = u128::from_le_bytes(random().map_err(internal)?);
        let access =
            Arc::new(SaleAccess { gateway: self.node.parts.gateway.clone(), cluster: self.node.parts.cluster.clone() });
        let mut event_ids = Vec::new();
        for (event_id, begin) in changes.begin_commands(id) {
            // Only this step carries the caller's name, so each event gets one audit record.
            if let Err(refusal) = self.node.run_service(event_id, IdempotencyKey::NONE, begin).await {
                changes.withdraw(&OtherEvents::through(&access), id).await;
                return Err(refusal);
            }
            event_ids.push(event_id);
        }
        // A separate task continues even if the request times out.
        let committing = tokio::spawn(async move { changes.submit(&OtherEvents::through(&access), id).await });
        let result = committing.await.map_err(|_| Problem::unknown_outcome())?;
        let mut is_committed = None;
        for event_id in event_ids {
            is_committed = self.await_import_outcome(event_id, id).await.or(is_committed);
        }
        result?;
        match is_committed {
            Some(true) => Ok(id),
            Some(false) => Err(Problem::rejected(Rejection::ImportAborted).into()),
            None => Err(Problem::unknown_outcome().into()),
        }
    }
}
