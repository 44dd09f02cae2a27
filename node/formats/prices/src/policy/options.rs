//! Parses the settings of a policy that belong to `EventOptions`.

use domain::options::EventOptions;

use super::Parser;
use crate::fields::Fields;

impl Parser<'_> {
    pub(super) fn options(&mut self, fields: &mut Fields<'_, '_>) -> EventOptions {
        EventOptions {
            questions: self.questions(fields.get("question")),
        }
    }
}
