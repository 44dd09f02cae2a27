//! Runs the parts of a rehearsal side by side, and stores the result.

use std::time::Duration;

use futures::FutureExt as _;
use futures::future::join_all;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::checklist::Checklist;
use onsale_api::operation::parse_json;
use onsale_api::operations::platform::checklist::RehearseSale;
use onsale_api::problem::{Problem, Reason};
use onsale_api::rehearsal::{RehearsalReport, StartRehearsal};
use onsale_auth::username;
use onsale_core::ids::SaleId;
use onsale_engine::offer::opens_at_ms;
use onsale_engine::profile::Profile;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutRehearsal, RehearsalStep};
use onsale_map::SaleEntry;
use onsale_money::payment_accounts::trial_terms;
use prost::Message as _;

use super::report::reads_private;
use super::steps::{Steps, Verdict, failed, has_failed, reported, require, unproven};
use super::{accounts, console, sender, shop};
use crate::PlatformAdmin;

/// Leaves time to store the result before the request times out.
const TIMEOUT: Duration = Duration::from_secs(24);
/// Below the map's limit for one result.
const STEPS_BYTES_MAX: usize = 30_000;
const SELECTOR_BYTES_MAX: usize = 100;

pub(super) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::rehearse_sale);
}

impl PlatformAdmin {
    async fn rehearse_sale(
        &self,
        call: &Call,
        RehearseSale { event_id, file }: RehearseSale,
    ) -> Answer<RehearsalReport> {
        let caller = &call.caller;
        let mut request: StartRehearsal = if file.is_empty() { StartRehearsal::default() } else { parse_json(&file)? };
        let (checklist, entry) = (self.events.checklist(event_id).await?, self.node.event_entry(event_id)?);
        request.to = request.to.trim().into();
        if request.to.is_empty() {
            let profile = Profile::listed(&self.node.map(), &entry.organiser);
            let known = [username::without_suffix(&caller.key_id), profile.email.as_str()];
            request.to =
                known.into_iter().find(|it| onsale_units::email::to_ascii(it).is_ok()).unwrap_or_default().into();
        } else if let Err(reason) = onsale_units::email::to_ascii(&request.to) {
            return Err(Problem::bad_request(format!("to: is not a valid email address, because {reason}")).into());
        }
        // Providers show the record's whole name.
        request.dkim_selector = request.dkim_selector.split("._domainkey").next().unwrap_or_default().trim().into();
        let is_label = |it: u8| it.is_ascii_alphanumeric() || b"-_.".contains(&it);
        if request.dkim_selector.len() > SELECTOR_BYTES_MAX || !request.dkim_selector.bytes().all(is_label) {
            let reason = "dkim_selector: must be the part of the DKIM record's name before ._domainkey";
            return Err(Problem::bad_request(reason).into());
        }
        self.node.admit_account_test(&entry.organiser)?;
        let permit = self.sale_rehearsals.permits.take(&entry.organiser, &caller.key_id);
        let busy = "other rehearsals are running. Try again in a minute";
        let _permit = permit.map_err(|_| Problem::new(Reason::Busy, busy))?;
        let mut result = self.new_rehearsal(&entry, &checklist).await;
        result.steps = self.run_steps(&entry, &checklist, &request).boxed().await?;
        result.opens_at_ms = self.node.map().rehearsals.get(&event_id.0).map_or(0, |it| it.opens_at_ms);
        self.store_rehearsal(result.clone()).await?;
        Ok(self.rehearsal_report(&result, &checklist, &request.language, reads_private(caller)))
    }

    /// Records the settings before any step runs, so that a change in the meantime makes the result stale.
    pub(super) async fn new_rehearsal(&self, entry: &SaleEntry, checklist: &Checklist) -> PutRehearsal {
        // A new cluster creates the digest's key here. The steps report a failure.
        _ = self.node.shop_master().await;
        PutRehearsal {
            sale_id: entry.sale_id,
            organiser: entry.organiser.clone(),
            at_ms: self.node.now_ms(),
            settings: self.settings_digest(entry, checklist),
            ..Default::default()
        }
    }

    pub(super) async fn store_rehearsal(&self, mut result: PutRehearsal) -> Answer<()> {
        while result.encoded_len() > STEPS_BYTES_MAX {
            let last_without_failure = result.steps.iter().rposition(|it| !has_failed(it));
            result.steps.remove(last_without_failure.unwrap_or(result.steps.len() - 1));
        }
        self.node.change_map(Change::PutRehearsal(result)).await
    }

    pub(super) async fn run_steps(
        &self,
        entry: &SaleEntry,
        checklist: &Checklist,
        request: &StartRehearsal,
    ) -> Answer<Vec<RehearsalStep>> {
        let event_id = SaleId(entry.sale_id);
        let (prices, opens_ms) = self.node.query(event_id, |sale, _| (sale.price_list(), opens_at_ms(sale))).await?;
        let highest = prices.and_then(|(_, it)| it.list.prices.iter().flatten().flatten().max().copied());
        let terms = checklist.currency.as_ref().map(|it| trial_terms(&self.node, it, highest.unwrap_or(0)));
        let mut providers = self.node.providers().named_by_event(event_id);
        providers.retain(|_| !checklist.is_free);

        // The parts run concurrently, so each has its own list of steps.
        let mut general: [Steps; 6] = Default::default();
        let mut by_account = Vec::from_iter(providers.iter().map(|_| <[Steps; 2]>::default()));
        let [event, storefront, console, email, records, backup] = &mut general;
        event.set("event", self.event_verdict(entry, checklist, opens_ms));
        event.set("payment_methods", self.methods_verdict(entry, checklist));
        event.set("nodes", self.nodes_verdict());
        email.plan(&["email", "sign_in"]);
        if checklist.has_mail_server {
            email.set(
                "sign_in",
                self.messages.buyer_sign_in(&entry.organiser).map_err(|it| reported(&it.cause, &it.remedy)),
            );
        }
        backup.plan(&["backup"]);
        let mut parts = vec![
            shop::rehearse(self, event_id, checklist, storefront).boxed(),
            console::rehearse(&self.node, console).boxed(),
            async { email.set("email", self.email_verdict(entry, checklist, request).await) }.boxed(),
            sender::rehearse(self, &entry.organiser, &request.dkim_selector, records).boxed(),
            async { backup.set("backup", self.backup_verdict().await) }.boxed(),
        ];
        for (provider, [remote, own]) in providers.iter().zip(&mut by_account) {
            parts.push(accounts::at_provider(&self.node, event_id, provider, terms.as_ref(), remote).boxed());
            parts.push(accounts::at_public_url(&self.node, provider, own).boxed());
        }
        _ = tokio::time::timeout(TIMEOUT, join_all(parts)).await;

        let (mut steps, map) = (Vec::from_iter(general.into_iter().flat_map(|it| it.0)), self.node.map());
        for (provider, parts) in providers.iter().zip(by_account) {
            let name = provider.name.as_str();
            let is_own = map.payment_accounts.get(name).is_some_and(|it| it.platform.is_empty());
            steps.extend(parts.into_iter().flat_map(|it| it.0).map(|step| RehearsalStep {
                account: name.into(),
                // A provider's errors can quote the operator's credentials.
                is_private: step.is_private || !is_own && !step.value.is_empty(),
                ..step
            }));
        }
        Ok(steps)
    }

    fn event_verdict(&self, entry: &SaleEntry, checklist: &Checklist, opens_ms: u64) -> Verdict {
        let (details, past) = (&entry.details, 1..=self.node.now_ms() as i64);
        require(checklist.currency.is_some(), failed("no_prices"))?;
        require(!past.contains(&details.sale_closes_at_ms) && !past.contains(&details.ends_at_ms), failed("over"))?;
        require(checklist.warnings.is_empty(), failed("warnings").value(checklist.warnings.join("; ")))?;
        require(opens_ms == 0 || checklist.preview_url.is_none(), unproven("draft"))?;
        require(!checklist.test_mode, unproven("test_mode"))?;
        require(checklist.unpriced_bands.is_empty(), unproven("unpriced").value(checklist.unpriced_bands.join(", ")))
    }

    fn methods_verdict(&self, entry: &SaleEntry, checklist: &Checklist) -> Verdict {
        if checklist.is_free {
            return Ok(());
        }
        let (map, providers) = (self.node.map(), self.node.providers());
        let usable = providers.named_by_event(SaleId(entry.sale_id));
        let names = match map.payment_bindings.get(&entry.sale_id) {
            Some(bound) => bound.iter().map(String::as_str).collect(),
            None => providers.defaults(&map, &entry.organiser),
        };
        for name in names {
            let is_usable = usable.iter().any(|it| it.name.is(name) && !it.is_manually_disabled());
            require(is_usable, failed("account_missing").value(name))?;
        }
        require(!checklist.payment_providers.is_empty(), failed("no_payment"))
    }

    fn nodes_verdict(&self) -> Verdict {
        let mut problems = self.list_problems("").problems.into_iter();
        // Other kinds have a step of their own, or may concern another organiser.
        let kinds = ["disk_full", "disk_low", "master_key", "node_down", "clock_provisional", "clock_wrong"];
        match problems.find(|it| kinds.contains(&it.kind.as_str())) {
            Some(it) => Err(reported(&it.cause, &it.remedy).unproven_if(!it.urgent).private()),
            None => Ok(()),
        }
    }

    async fn email_verdict(&self, entry: &SaleEntry, checklist: &Checklist, request: &StartRehearsal) -> Verdict {
        require(checklist.has_mail_server, failed("no_mail_server"))?;
        require(checklist.sends_email, failed("email_off"))?;
        require(!request.to.is_empty(), unproven("no_recipient"))?;
        let is_shared = !self.node.map().mail_servers.contains_key(&entry.organiser);
        let sent = self.messages.probe_mail(&entry.organiser, &request.to, &request.language, &entry.name).await;
        sent.map_err(|it| {
            // The result is stored where erasure does not reach.
            let cause = it.cause.replace(&request.to, "…");
            reported(&cause, &it.remedy).unproven_if(it.is_unproven).private_if(is_shared)
        })
    }

    async fn backup_verdict(&self) -> Verdict {
        let verdict = match self.probe_backup().await {
            Ok(Some(_)) => require(!self.node.needs_recovery_file(), failed("no_recovery_file")),
            Ok(None) if self.node.map().is_copy() => Err(unproven("test_copy")),
            Ok(None) => Err(failed("no_backup")),
            Err(failure) => Err(failed("backup").value(&failure.detail)),
        };
        verdict.map_err(|it| it.private())
    }
}
