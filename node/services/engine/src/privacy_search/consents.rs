//! Extends an export or an erasure to the consents and tags that organisers keep.

use onsale_api::privacy::{Criterion, Field};
use onsale_api::sets::set_of;
use onsale_domain::command::Service;
use onsale_domain::customers::consents::Reach;
use onsale_domain::orders::vault::DisclosureKind;

use super::{Findings, Search, SearchFailure};
use crate::customers::{Customers, address_key, key_of, run_all};
use crate::routing::Router;
use crate::shops::is_own_shop;

impl Search {
    /// Adds the records of the wanted address, or else of the direct matches. Other entries may have a stranger's address.
    pub async fn add_marketing(
        &self,
        wanted: &Criterion,
        reach: Reach,
        findings: &mut Findings,
    ) -> Result<(), SearchFailure> {
        let master = self.router.master_file().read().ok();
        let Some((customers, master)) = Customers::of(&*self.router).zip(master) else {
            return Ok(());
        };
        let (mut names, mut reads) = (Vec::new(), Vec::new());
        for organiser in &self.organisers {
            let keys = if let Criterion::Text(Field::Mail, mail) = wanted {
                Vec::from_iter(address_key(&master, organiser, mail))
            } else {
                let own =
                    findings.matched.iter().filter(|(event_id, _)| self.events.organiser(*event_id) == Some(organiser));
                let entries = own.filter_map(|it| findings.entries.get(it));
                Vec::from_iter(entries.filter_map(|it| key_of(&master, organiser, it.kept.partner, &it.person)))
            };
            if !keys.is_empty() {
                names.push(organiser.clone());
                reads.push(customers.consents(organiser, keys, reach));
            }
        }
        let answers = run_all(reads).await;
        for (organiser, records) in names.into_iter().zip(answers) {
            let mut records = records?;
            if let Some(partner) = self.partner {
                // Like their notes, staff's tags are exported only by staff.
                records.tags.clear();
                let sees_all = is_own_shop(self.router.cluster(), partner);
                records.consents.retain(|it| sees_all || it.consent.source.partner == partner);
            }
            if !records.consents.is_empty() || !records.tags.is_empty() {
                findings.marketing.insert(organiser, records);
            }
        }
        Ok(())
    }
}

impl Findings {
    pub async fn audit_marketing(&self, router: &dyn Router) -> Result<(), SearchFailure> {
        for organiser in self.marketing.keys() {
            let customers = Customers::of(router).ok_or(SearchFailure::NotReady)?;
            customers.audit_consents(organiser, DisclosureKind::Export).await?;
        }
        Ok(())
    }

    /// Erases the consents, and returns their number. Call it before erasing the entries that lead to them.
    pub async fn erase_consents(&self, router: &dyn Router) -> Result<u32, SearchFailure> {
        let mut count = 0;
        for (organiser, records) in &self.marketing {
            let customers = Customers::of(router).ok_or(SearchFailure::NotReady)?;
            let keys = Vec::from_iter(set_of(records.consents.iter().map(|it| it.key)));
            customers.run(organiser, Service::EraseConsents { keys }).await?;
            count += records.consents.len() as u32;
        }
        Ok(count)
    }
}
