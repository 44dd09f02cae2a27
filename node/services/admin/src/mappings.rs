//! Loads and saves an organiser's column mappings, for imports and bank statements. A mapping says what a spreadsheet's
//! columns mean, and is saved for the file's *layout*, so that it applies to the next file with the same headings.

use futures::future::BoxFuture;
use onsale_api::call::Answer;
use onsale_api::problem::Problem;
use onsale_core::features::Feature;
use onsale_core::ids::IdempotencyKey;
use onsale_domain::administration::import::mappings::ListMappings;
use onsale_domain::command::Service;
use onsale_sheets::mapping::{BYTES_MAX, Mapping, Mappings};
use serde::{Deserialize, Serialize};

use crate::LocalNode;
use crate::refusals::internal;

/// A saved mapping, with the last import that used it.
#[derive(Serialize, Deserialize)]
struct ImportMapping {
    import_id: String,
    mapping: Mapping,
}

impl ImportMapping {
    fn read(json: &str) -> Option<ImportMapping> {
        serde_json::from_str(json).ok()
    }
}

impl LocalNode {
    /// Returns the saved mappings, and the one that a request gives as JSON.
    pub fn mappings<'a>(&'a self, organiser: &'a str, given: Option<&'a str>) -> BoxFuture<'a, Answer<Mappings>> {
        Box::pin(async move {
            let mut mappings = Mappings::default();
            if let Some(json) = given.filter(|it| !it.is_empty()) {
                mappings.given = Mapping::from_json(json).map_err(Problem::bad_request)?;
            }
            let saved = self.query_organiser(organiser, &ListMappings).await?;
            let parse = |(layout, json): &(String, String)| {
                let mapping = ImportMapping::read(json).map(|it| it.mapping).or_else(|| Mapping::from_json(json).ok());
                Some((layout.clone(), mapping.filter(|it| !it.is_empty())?))
            };
            mappings.saved = saved.iter().filter_map(parse).collect();
            Ok(mappings)
        })
    }

    /// Adds the given mapping to the one that is saved for a layout.
    pub fn save_mapping<'a>(
        &'a self,
        organiser: &'a str,
        mappings: &'a Mappings,
        layout: &'a str,
    ) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            let merged = mappings.for_layout(layout);
            let is_unchanged = mappings.given.is_empty() || mappings.saved.get(layout) == Some(&merged);
            let (layout, mapping) = (layout.to_owned(), merged.to_json());
            // A mapping that has outgrown the limit stays as it was, so the next file asks its questions again.
            if !is_unchanged && mapping.len() <= BYTES_MAX {
                let command = Service::SaveMapping { layout, mapping };
                self.run_for_organiser(organiser, IdempotencyKey::NONE, command).await?;
            }
            Ok(())
        })
    }

    /// Records that an import has used a layout's mapping, so that undoing it can forget the mapping.
    pub fn note_mapping_use<'a>(
        &'a self,
        organiser: &'a str,
        mappings: &'a Mappings,
        layout: &'a str,
        import_id: &'a str,
    ) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            let mapping = mappings.for_layout(layout);
            if Feature::ImportMappings.is_active_at(self.map().log_level())
                && !mapping.is_empty()
                && mapping.to_json().len() <= BYTES_MAX
            {
                let mapping = serde_json::to_string(&ImportMapping { import_id: import_id.to_owned(), mapping });
                let command = Service::SaveMapping { layout: layout.to_owned(), mapping: mapping.map_err(internal)? };
                self.run_for_organiser(organiser, IdempotencyKey::NONE, command).await?;
            }
            Ok(())
        })
    }

    /// Forgets the mapping that an import was the last to use, because it may be the reason for undoing the import.
    pub fn forget_mapping<'a>(&'a self, organiser: &'a str, import_id: &'a str) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            let saved = self.query_organiser(organiser, &ListMappings).await?;
            let is_used = |json: &str| ImportMapping::read(json).is_some_and(|it| it.import_id == import_id);
            if let Some((layout, _)) = saved.iter().find(|(_, json)| is_used(json)) {
                let command = Service::SaveMapping { layout: layout.clone(), mapping: Mapping::default().to_json() };
                self.run_for_organiser(organiser, IdempotencyKey::NONE, command).await?;
            }
            Ok(())
        })
    }
}
