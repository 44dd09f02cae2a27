//! Requests that list, add and remove promo codes.

use onsale_core::promo_codes::TargetKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::Problem;
use crate::reports::Format;
use crate::table::RowPage;

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CodeQuery {
    /// The export format. If omitted, the response is JSON.
    pub format: Option<Format>,
    /// The `next_page` of the previous response.
    pub page: Option<String>,
    /// Rows per page, from 1 to 5,000. Defaults to 5,000.
    pub page_size: Option<usize>,
}

impl CodeQuery {
    pub fn rows(&self) -> Result<RowPage, Problem> {
        RowPage::new(self.format, self.page.as_deref(), self.page_size)
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct GenerateCodes {
    /// The ID of the rule that the codes unlock.
    #[arg(long, value_name = "ID", required_unless_present = "ticket_type")]
    pub rule: Option<String>,
    /// The ID of the ticket type that the codes unlock, instead of a rule.
    #[arg(long, value_name = "ID", conflicts_with = "rule")]
    pub ticket_type: Option<String>,
    /// The number of codes, from 1 to 100,000.
    #[arg(long)]
    pub count: usize,
    /// Up to 20 letters, digits or hyphens that begin each code.
    #[arg(long)]
    pub prefix: Option<String>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub struct ImportCodes {
    /// The ID of the rule that the codes unlock.
    #[arg(long, value_name = "ID", required_unless_present = "ticket_type")]
    pub rule: Option<String>,
    /// The ID of the ticket type that the codes unlock, instead of a rule.
    #[arg(long, value_name = "ID", conflicts_with = "rule")]
    pub ticket_type: Option<String>,
    /// The heading, letter or number of the column with the codes. Detected by default.
    #[arg(long)]
    pub column: Option<String>,
    /// The name of the sheet with the codes. Detected by default.
    #[arg(long)]
    pub sheet: Option<String>,
    /// Read every cell of the column as a code, even if it looks like a heading.
    #[arg(long)]
    pub no_header: bool,
    /// Report what would be imported, and change nothing.
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveCodes {
    /// The ID of the rule that the codes unlock.
    #[arg(long, value_name = "ID", required_unless_present = "ticket_type")]
    pub rule: Option<String>,
    /// The ID of the ticket type that the codes unlock, instead of a rule.
    #[arg(long, value_name = "ID", conflicts_with = "rule")]
    pub ticket_type: Option<String>,
    /// The codes to remove.
    #[arg(required_unless_present = "all")]
    pub codes: Vec<String>,
    /// Remove all generated and imported codes of the rule or ticket type.
    #[arg(long, conflicts_with = "codes")]
    pub all: bool,
}

pub fn code_target<'a>(
    rule: &'a Option<String>,
    ticket_type: &'a Option<String>,
) -> Result<(TargetKind, &'a str), Problem> {
    match (rule, ticket_type) {
        (Some(id), None) => Ok((TargetKind::Rule, id)),
        (None, Some(id)) => Ok((TargetKind::TicketType, id)),
        _ => Err(Problem::bad_request("set either `rule` or `ticket_type`")),
    }
}
