//! Extracts a plan from a saved response of pretix's API, which has it in the field `layout`.

use std::borrow::Cow;

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::error::{PlanError, invalid};

#[derive(Deserialize)]
struct Envelope<'a> {
    #[serde(borrow)]
    layout: &'a RawValue,
}

#[derive(Deserialize)]
struct List<'a> {
    #[serde(borrow)]
    results: Vec<Envelope<'a>>,
}

pub(super) struct EmbeddedPlan<'a> {
    pub text: Cow<'a, str>,
    /// The part of the file before the plan. `None` if the plan is in a JSON string, and so has its own line numbers.
    prefix: Option<&'a [u8]>,
}

/// Returns the embedded plan, if there is one. Fails if there are several, because the choice would be arbitrary.
pub(super) fn extract(bytes: &[u8]) -> Result<Option<EmbeddedPlan<'_>>, PlanError> {
    let mut plans = match serde_json::from_slice::<Envelope<'_>>(bytes) {
        Ok(envelope) => vec![envelope],
        Err(_) => serde_json::from_slice::<List<'_>>(bytes).map_or(Vec::new(), |list| list.results),
    };
    if plans.len() > 1 {
        let reason = format!("the file contains {} plans: save the one you want in a file of its own", plans.len());
        return Err(invalid("results", reason));
    }
    // Some programs store the plan as a JSON string, either in `layout` or as the whole file.
    let from_string = |json: &[u8]| {
        let text = serde_json::from_slice(json).ok().map(Cow::Owned);
        text.map(|text| EmbeddedPlan { text, prefix: None })
    };
    let layout = match plans.pop() {
        Some(envelope) => envelope.layout.get(),
        None if bytes.trim_ascii().starts_with(b"\"") => return Ok(from_string(bytes)),
        None => return Ok(None),
    };
    if layout.starts_with('"') {
        return Ok(from_string(layout.as_bytes()));
    }
    let offset = layout.as_ptr() as usize - bytes.as_ptr() as usize;
    Ok(Some(EmbeddedPlan { text: Cow::Borrowed(layout), prefix: bytes.get(..offset) }))
}

impl EmbeddedPlan<'_> {
    /// Makes an error's line and column relative to the enclosing file.
    pub fn relocate(&self, mut error: PlanError) -> PlanError {
        if let (PlanError::Malformed { line, column, .. }, Some(prefix)) = (&mut error, self.prefix) {
            if *line == 1 {
                *column += prefix.rsplit(|byte| *byte == b'\n').next().map_or(0, <[u8]>::len);
            }
            *line += prefix.iter().filter(|byte| **byte == b'\n').count();
        }
        error
    }
}
