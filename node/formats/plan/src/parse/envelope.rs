//! Files that have a plan in them: what pretix's API answers is the plan as `layout`, beside its id and name.

use std::borrow::Cow;

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::fault::PlanFault;

#[derive(Deserialize)]
struct Answer<'a> {
    #[serde(borrow)]
    layout: &'a RawValue,
}

#[derive(Deserialize)]
struct List<'a> {
    #[serde(borrow)]
    results: Vec<Answer<'a>>,
}

/// The plan inside, as JSON text.
pub(super) struct Inside<'a> {
    pub text: Cow<'a, str>,
    /// The file up to the plan; `None` where the plan is a text inside a text, and has lines of its own.
    before: Option<&'a [u8]>,
}

/// `None` where no plan is inside. Of several nobody says which is meant.
pub(super) fn open(bytes: &[u8]) -> Result<Option<Inside<'_>>, PlanFault> {
    let mut plans = match serde_json::from_slice::<Answer<'_>>(bytes) {
        Ok(answer) => vec![answer],
        Err(_) => serde_json::from_slice::<List<'_>>(bytes).map_or(Vec::new(), |list| list.results),
    };
    if plans.len() > 1 {
        return Err(PlanFault::Invalid {
            place: "results".into(),
            what: format!(
                "the file contains {} plans: save the one you want in a file of its own",
                plans.len()
            ),
        });
    }
    // Some programs keep the plan as a text: inside an answer, or as the whole file.
    let in_text = |json: &[u8]| {
        let text = serde_json::from_slice(json).ok().map(Cow::Owned);
        text.map(|text| Inside { text, before: None })
    };
    let inside = match plans.pop() {
        Some(answer) => answer.layout.get(),
        None if bytes.trim_ascii().starts_with(b"\"") => return Ok(in_text(bytes)),
        None => return Ok(None),
    };
    if inside.starts_with('"') {
        return Ok(in_text(inside.as_bytes()));
    }
    let at = inside.as_ptr() as usize - bytes.as_ptr() as usize;
    Ok(Some(Inside {
        text: Cow::Borrowed(inside),
        before: bytes.get(..at),
    }))
}

impl Inside<'_> {
    /// A fault in the plan, with its line and column in the file.
    pub fn in_file(&self, mut fault: PlanFault) -> PlanFault {
        if let (PlanFault::Malformed { line, column, .. }, Some(before)) = (&mut fault, self.before)
        {
            if *line == 1 {
                let same_line = before.rsplit(|byte| *byte == b'\n').next();
                *column += same_line.map_or(0, <[u8]>::len);
            }
            *line += before.iter().filter(|byte| **byte == b'\n').count();
        }
        fault
    }
}
