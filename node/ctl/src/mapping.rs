//! The `--map` flag of the commands that read a table.

use clap::Args;
use onsale_sheets::mapping::Mapping;

#[derive(Args, Debug)]
pub struct MapArgs {
    /// Assign a column, as in `3=amount` or `D=ignore`, or give a value a meaning, as in `5:Held=not_booked`.
    /// Repeatable.
    #[arg(long = "map", value_name = "RULE")]
    rules: Vec<String>,
}

impl MapArgs {
    pub fn mapping(&self) -> anyhow::Result<Mapping> {
        Mapping::from_rules(&self.rules).map_err(anyhow::Error::msg)
    }

    /// Returns the value of the query parameter `mapping`.
    pub fn json(&self) -> anyhow::Result<Option<String>> {
        let mapping = self.mapping()?;
        Ok((!mapping.is_empty()).then(|| mapping.to_json()))
    }
}
