//! The request to verify a scanned ticket code.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::require_text;
use crate::problem::Problem;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TicketCode {
    pub code: String,
}

impl TicketCode {
    pub fn into_text(self) -> Result<String, Problem> {
        let code = self.code.trim().to_owned();
        require_text("code", &code)?;
        Ok(code)
    }
}
