//! Loads and saves an organiser's column mappings, for imports and bank statements.

use onsale_api::operation::Answer;
use onsale_api::problem::Problem;
use onsale_domain::command::Service;
use onsale_domain::ids::IdempotencyKey;
use onsale_domain::organiser::mappings::ListMappings;
use onsale_sheets::mapping::{BYTES_MAX, Mapping, Mappings};

use crate::Admin;

impl Admin {
    /// Returns the saved mappings, and the one that a request gives as JSON.
    pub(crate) async fn mappings(&self, organiser: &str, given: Option<&str>) -> Answer<Mappings> {
        let mut mappings = Mappings::default();
        if let Some(json) = given.filter(|it| !it.is_empty()) {
            mappings.given = Mapping::from_json(json).map_err(Problem::bad_request)?;
        }
        let saved = self.query_organiser(organiser, &ListMappings).await?;
        let parse = |(layout, json): &(String, String)| Some((layout.clone(), Mapping::from_json(json).ok()?));
        mappings.saved = saved.iter().filter_map(parse).collect();
        Ok(mappings)
    }

    /// Adds the given mapping to the one that is saved for a layout.
    pub(crate) async fn save_mapping(&self, organiser: &str, mappings: &Mappings, layout: &str) -> Answer<()> {
        let merged = mappings.for_layout(layout);
        let is_unchanged = mappings.given.is_empty() || mappings.saved.get(layout) == Some(&merged);
        let (layout, mapping) = (layout.to_owned(), merged.to_json());
        // A mapping that has outgrown the limit stays as it was, so the next file asks its questions again.
        if !is_unchanged && mapping.len() <= BYTES_MAX {
            let command = Service::SaveMapping { layout, mapping };
            self.run_for_organiser(organiser, IdempotencyKey(0), command).await?;
        }
        Ok(())
    }
}
