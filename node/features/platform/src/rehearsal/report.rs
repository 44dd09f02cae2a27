//! Presents a stored rehearsal in its reader's language, and decides whether it still applies.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::checklist::Checklist;
use onsale_api::operations::platform::checklist::{FullChecklist, GetChecklist, GetRehearsal};
use onsale_api::rehearsal::{Readiness, RehearsalReport, RehearsalStep, RehearsalSummary, RehearsalVerdict};
use onsale_auth::role::Right;
use onsale_core::ids::SaleId;
use onsale_engine::routing::Router as _;
use onsale_log::v1 as pb;
use onsale_map::SaleEntry;
use onsale_money::invoices::missing_particulars;
use onsale_post::Language;
use xxhash_rust::xxh3::xxh3_64;

use super::steps::has_failed;
use crate::PlatformAdmin;

/// Proxies and providers change without notice, so a result also expires.
const LIFETIME_MS: u64 = 7 * 86_400_000;

pub(super) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::latest_rehearsal);
    routes.add(PlatformAdmin::get_checklist);
}

pub(super) fn reads_private(caller: &Caller) -> bool {
    caller.organiser.is_none() && caller.role.may(Right::ReadNodes)
}

impl PlatformAdmin {
    async fn latest_rehearsal(
        &self,
        call: &Call,
        GetRehearsal { event_id, query }: GetRehearsal,
    ) -> Answer<RehearsalReport> {
        let checklist = self.events.checklist(event_id).await?;
        Ok(self.stored_report(event_id, &checklist, &query.language, reads_private(&call.caller)))
    }

    async fn get_checklist(&self, _: &Call, GetChecklist { event_id }: GetChecklist) -> Answer<FullChecklist> {
        let checklist = self.events.checklist(event_id).await?;
        Ok(FullChecklist {
            readiness: self.readiness(event_id, &checklist)?,
            checklist,
            missing_for_invoices: missing_particulars(&self.node, event_id).await?,
        })
    }

    fn readiness(&self, event_id: SaleId, checklist: &Checklist) -> Answer<Readiness> {
        let mut providers = self.node.providers().named_by_event(event_id);
        providers.retain(|it| it.live_account().is_some() && it.is_test_mode());
        let sign_in = self.messages.buyer_sign_in(&self.node.event_entry(event_id)?.organiser);
        Ok(Readiness {
            test_accounts: providers.iter().map(|it| it.name.as_str().into()).collect(),
            sign_in_problem: sign_in.err().map(|it| vec![it.cause, it.remedy]).unwrap_or_default(),
            rehearsal: self.stored_report(event_id, checklist, "", false).summary,
        })
    }

    pub(crate) fn failed_step_titles(&self, event_id: SaleId, language: &Language) -> String {
        let map = self.node.map();
        let steps = map.rehearsals.get(&event_id.0).into_iter().flat_map(|it| &it.steps);
        let failures = steps.filter(|it| has_failed(it));
        let titles = Vec::from_iter(failures.map(|it| describe(it, language, false).title));
        language.list(&titles)
    }

    fn stored_report(
        &self,
        event_id: SaleId,
        checklist: &Checklist,
        language: &str,
        reads_private: bool,
    ) -> RehearsalReport {
        let map = self.node.map();
        // After a change of organiser, the result describes somebody else's accounts.
        let organiser = map.sales.get(&event_id.0).map(|it| &it.organiser);
        let stored = map.rehearsals.get(&event_id.0).filter(|it| Some(&it.organiser) == organiser);
        stored.map(|it| self.rehearsal_report(it, checklist, language, reads_private)).unwrap_or_default()
    }

    pub(super) fn rehearsal_report(
        &self,
        result: &pb::PutRehearsal,
        checklist: &Checklist,
        language: &str,
        reads_private: bool,
    ) -> RehearsalReport {
        let language = self.node.dispatcher().resources().languages.find(language);
        let steps = Vec::from_iter(result.steps.iter().map(|it| describe(it, language, reads_private)));
        let count = |verdict| steps.iter().filter(|it| it.verdict == verdict).count();
        let settings =
            self.node.event_entry(SaleId(result.sale_id)).map(|entry| self.settings_digest(&entry, checklist));
        let was_published = checklist.preview_url.is_none() && result.steps.iter().any(|it| it.cause == "draft");
        let summary = RehearsalSummary {
            rehearsed_at: jiff::Timestamp::from_second((result.at_ms / 1_000) as i64).ok().map(|it| it.to_string()),
            is_stale: was_published
                || settings.ok() != Some(result.settings)
                || self.node.now_ms().abs_diff(result.at_ms) > LIFETIME_MS,
            passed: count(RehearsalVerdict::Passed),
            failed: count(RehearsalVerdict::Failed),
            not_proven: count(RehearsalVerdict::NotProven),
        };
        RehearsalReport { summary, steps }
    }

    /// Digests what the steps depend on. The digest is keyed, because the configuration has passwords.
    pub(super) fn settings_digest(&self, entry: &SaleEntry, checklist: &Checklist) -> u64 {
        let (map, organiser, details) = (self.node.map(), &entry.organiser, &entry.details);
        let providers = self.node.providers().named_by_event(SaleId(entry.sale_id));
        let accounts = Vec::from_iter(providers.iter().map(|provider| {
            let stored = map.payment_accounts.get(provider.name.as_str());
            let platform = stored.and_then(|it| map.payment_accounts.get(&it.platform));
            (provider.name.as_str(), [stored, platform].map(|it| it.map(|it| (it.revision, it.changed_at_ms))))
        }));
        let settings = (
            (self.sale_rehearsals.configuration.get(), self.node.public_url()),
            (checklist.test_mode, details.sale_closes_at_ms, details.ends_at_ms),
            (&checklist.currency, checklist.is_free, &checklist.unpriced_bands, &checklist.warnings),
            (accounts, &checklist.payment_providers, map.payment_bindings.get(&entry.sale_id)),
            (
                checklist.sends_email,
                self.node.dispatcher().stored_server(organiser),
                self.messages.buyer_sign_in(organiser).is_ok(),
            ),
            &map.backup,
        );
        let master = self.node.router().master_file().read();
        master.map_or(0, |it| xxh3_64(&it.derive("rehearsal", format!("{settings:?}").as_bytes())))
    }
}

fn describe(step: &pb::RehearsalStep, language: &Language, reads_private: bool) -> RehearsalStep {
    let is_hidden = step.is_private && !reads_private;
    let code = if is_hidden && !step.cause.is_empty() { "private" } else { step.cause.as_str() };
    let values = [("url", step.url.as_str()), ("value", step.value.as_str()), ("remedy", step.remedy.as_str())];
    let text = |table: &str, name: &str| {
        let key = format!("rehearsal_{table}.{name}");
        // A step that passed has no cause, and a newer node may have stored a name that this one lacks.
        if language.has(&key) { language.fill(&key, &values) } else { name.to_owned() }
    };
    RehearsalStep {
        name: step.name.clone(),
        account: step.account.clone(),
        title: text("step", &step.name),
        verdict: match code {
            "" => RehearsalVerdict::Passed,
            _ if step.is_unproven => RehearsalVerdict::NotProven,
            _ => RehearsalVerdict::Failed,
        },
        code: code.into(),
        cause: text("cause", code),
        remedy: text("remedy", code),
        note: if code.is_empty() && !is_hidden { step.value.clone() } else { String::new() },
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_step_has_a_title_and_every_cause_a_remedy() {
        let languages = onsale_post::Languages::default();
        for file in ["accounts", "browser", "console", "proxy", "run", "sender", "shop", "steps"] {
            let path = format!("{}/src/rehearsal/{file}.rs", env!("CARGO_MANIFEST_DIR"));
            let code = std::fs::read_to_string(path).unwrap().replace([' ', '\n'], "").replace("unproven(", "failed(");
            for (call, table) in [(".set(\"", "step"), ("failed(\"", "cause"), ("failed(\"", "remedy")] {
                for rest in code.split(call).skip(1) {
                    let key = format!("rehearsal_{table}.{}", rest.split('"').next().unwrap());
                    assert!(languages.find("en").has(&key), "{key}");
                }
            }
        }
    }
}
