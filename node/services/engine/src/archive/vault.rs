//! Summarises an archived event's vault, its store of encrypted personal records (envelopes), so that most searches
//! need not load the event.

use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored;
use onsale_domain::Sale;
use onsale_domain::customers::Mirror;
use onsale_domain::orders::vault::{Tag, Tags, Vault};
use onsale_log::peer::v1::{FindEnvelopesRequest, FindEnvelopesResponse};

use super::tag_filter::TagFilter;

/// One page of search results, or `None` if the leader is unreachable or the sale is frozen.
pub(crate) type Page = Option<Result<FindEnvelopesResponse, Rejection>>;

/// Enough of an archived vault to answer the searches that would find nothing.
pub struct VaultSummary {
    /// The master key ID that all envelopes carry, or `None` if the vault is empty.
    pub(crate) master: Option<u64>,
    /// The number of envelopes encrypted under each master key.
    pub(crate) by_key: Vec<(u64, u32)>,
    /// Whether the vault has ever stored an envelope.
    has_taken_any: bool,
    /// Whether any name is tagged only as it was typed, without a normalised (folded) tag.
    has_unfolded: bool,
    tags: TagFilter,
    /// The state of the organiser's copy of this event's contacts, once that copy is up to date.
    pub(crate) mirror: Mirror,
    pub(crate) has_unfiled_invoices: bool,
}

impl VaultSummary {
    pub fn of(vault: &Vault) -> VaultSummary {
        VaultSummary {
            master: vault.master(),
            by_key: Vec::from_iter(vault.counts_by_master_key().clone()),
            has_taken_any: vault.total_stored() > 0,
            has_unfolded: vault.tagged(Tags::UNFOLDED, 0).next().is_some(),
            tags: TagFilter::new(vault.tags()),
            mirror: Mirror::default(),
            has_unfiled_invoices: false,
        }
    }

    pub(crate) fn with_mirror(self, sale: &Sale) -> VaultSummary {
        let mirror = sale.customer_mirror();
        let unfiled = sale.orders_to_file(&mut Default::default(), false);
        VaultSummary { mirror, has_unfiled_invoices: !unfiled.is_empty(), ..self }
    }

    pub(crate) fn may_have(&self, tag: Tag) -> bool {
        self.tags.may_have(tag)
    }

    /// Answers a search that is certain to find nothing. Returns `None` if the event has to be loaded to answer it.
    pub(crate) fn answer(&self, request: &FindEnvelopesRequest) -> Page {
        if self.master.is_some_and(|master| master != request.master) {
            return Some(Err(Rejection::OtherMasterKey));
        }
        let may_find = match Tag::from_bytes(&request.tag) {
            Some(tag) => self.may_have(tag),
            // Without a tag, the request is for the envelope numbered `from`. `u32::MAX` asks for none, and only checks
            // the key.
            None => request.from != u32::MAX && self.master.is_some(),
        };
        (!may_find).then(|| {
            Ok(FindEnvelopesResponse {
                has_taken_any: self.has_taken_any,
                // A search for the marker tag `UNFOLDED` reports such names as skipped, instead of loading the event.
                is_skipped: self.has_unfolded && Tag::from_bytes(&request.tag) == Some(Tags::UNFOLDED),
                ..FindEnvelopesResponse::default()
            })
        })
    }
}

impl Stored for VaultSummary {
    fn put(&self, out: &mut Vec<u8>) {
        self.master.put(out);
        self.by_key.put(out);
        self.has_taken_any.put(out);
        self.has_unfolded.put(out);
        self.tags.put(out);
        self.mirror.put(out);
        self.has_unfiled_invoices.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<VaultSummary> {
        Some(VaultSummary {
            master: Stored::take(bytes)?,
            by_key: Stored::take(bytes)?,
            has_taken_any: Stored::take(bytes)?,
            has_unfolded: Stored::take(bytes)?,
            tags: Stored::take(bytes)?,
            mirror: Stored::take(bytes)?,
            has_unfiled_invoices: Stored::take(bytes)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn archived_event_reports_the_names_that_it_skips() {
        let request = FindEnvelopesRequest { tag: Tags::UNFOLDED.to_bytes().into(), ..Default::default() };
        for has_unfolded in [false, true] {
            let summary = VaultSummary { has_unfolded, ..VaultSummary::of(&Vault::default()) };
            let response = summary.answer(&request).unwrap().unwrap();
            assert_eq!(response.is_skipped, has_unfolded);
        }
    }
}
