//! Applies edits to an event's saved terms (its price list, policy and sales window), and validates the result with the
//! same parsers that saving uses.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::promo_codes::Target;
use onsale_domain::event::policy::Policy;
use onsale_log::v1::SaleDetails;
use onsale_prices::policy::PolicyContext;
use onsale_prices::{Currency, ParseErrors, PriceList};
use onsale_proto::channel::v1::SeatMap;
use onsale_units::Message;
use serde_json::{Value, json};
use toml::de::DeTable;

use super::merge::Merge;
use super::rewrite::{keep_comments, rewrite};
use super::values::{Notation, local_text};
use super::{ChangeTerms, FileEdit, OnConflict, SalesWindow, Terms, TermsConflict, TermsError, TermsFile};
use crate::performance::{self, Details};
use crate::problem::{Problem, Reason, invalid};
use crate::time_zone::Zone;
use crate::{price_list, timestamp};

const ERRORS_MAX: usize = 50;

/// An event's saved terms, and the context that is needed to validate them.
#[derive(Default)]
pub struct Saved {
    /// The price list's text, which is empty if there is none.
    pub prices: String,
    pub kept_codes: price_list::KeptCodes,
    pub policy: Arc<Policy>,
    pub map: Arc<SeatMap>,
    pub zone: Zone,
    /// 0 if the event has no date.
    pub starts_at_ms: i64,
    pub details: SaleDetails,
    /// The names that a policy may use, apart from those of the price list.
    pub known: PolicyContext,
    /// The rules and ticket types that have generated or imported codes.
    pub code_targets: Vec<Target>,
    pub is_cancelled: bool,
    pub shop_channel: u16,
}

/// The terms that an event would have if the edits were saved.
#[derive(Default)]
pub struct Draft {
    pub prices: TermsFile,
    pub policy: TermsFile,
    pub sets_prices: bool,
    pub sets_policy: bool,
    /// The opening and closing times of the sale, if they change.
    pub window: Details,
    pub errors: Vec<TermsError>,
    pub conflicts: Vec<TermsConflict>,
    pub(super) list: Option<PriceList>,
    pub parsed_policy: Arc<Policy>,
    pub(super) details: SaleDetails,
}

impl Saved {
    pub fn terms(&self) -> Terms {
        let (mut notation, in_use) = (self.notation(), price_list::categories_in_use(&self.map));
        let categories = self.map.categories.iter().map(|it| &it.name);
        // No form can list the slots of a long calendar, so their products stand for them.
        let is_long = self.policy.inventory.slots.len() > onsale_core::inventory::SLOTS_MAX;
        let live = self.map.sections.iter().filter(|it| !it.retired);
        let sections = live.map(|section| match &section.slot {
            Some(slot) if is_long => &slot.product,
            _ => &section.name,
        });
        let mut seen = BTreeSet::new();
        Terms {
            prices: file(self.prices.clone(), &mut notation),
            policy: file(self.policy.source.clone(), &mut notation),
            window: self.window(),
            categories: categories.filter(|name| in_use.contains(name.as_str())).cloned().collect(),
            sections: sections.filter(|name| seen.insert(*name)).cloned().collect(),
            shop_channel: self.shop_channel,
            defaults: super::TermsDefaults::new(&self.known.defaults),
        }
    }

    /// Applies the edits without saving them. If they were made on another performance of a series, `written_for` is
    /// that performance's start, and their times are shifted to this event's date.
    pub fn draft(&self, change: &ChangeTerms) -> Result<Draft, Problem> {
        let written_for = change.written_for.as_deref();
        let from_ms =
            written_for.map(|text| performance::parse_timestamp(&self.zone, "written_for", text)).transpose()?;
        let mut editor = Editor {
            saved: self,
            notation: self.notation(),
            merge: Merge { on_conflict: change.on_conflict.unwrap_or_default(), conflicts: Vec::new() },
            // Times are not shifted if this event has no date (0) or the same start.
            from_ms: from_ms.filter(|from_ms| ![0, *from_ms].contains(&self.starts_at_ms)),
            has_fixed_sale_dates: change.fixed_sale_dates,
            draft: Draft::default(),
        };
        editor.edit_prices(change.prices.as_ref())?;
        editor.edit_policy(change.policy.as_ref())?;
        editor.edit_window(change);
        editor.draft.conflicts = editor.merge.conflicts;
        Ok(editor.draft)
    }

    fn notation(&self) -> Notation<'_> {
        let categories = Vec::from_iter(self.map.categories.iter().map(|it| it.name.clone()));
        Notation::new(&self.zone, categories, self.known.sections.clone())
    }

    fn window(&self) -> SalesWindow {
        let show = |at_ms: i64| (at_ms != 0).then(|| local_text(&self.zone, at_ms));
        SalesWindow {
            sale_opens_at: show(self.details.sale_opens_at_ms),
            sale_closes_at: show(self.details.sale_closes_at_ms),
        }
    }
}

impl Draft {
    pub fn check(&self) -> Result<(), Problem> {
        if let Some(conflict) = self.conflicts.first() {
            let detail = onsale_units::message!("terms.changed");
            return Err(Problem::new(Reason::Conflict, detail).with("setting", conflict.path.join(".")));
        }
        match self.errors.first() {
            Some(error) => invalid(error.message.clone().prefixed(error.path.join("."))),
            None => Ok(()),
        }
    }
}

fn file(text: String, notation: &mut Notation<'_>) -> TermsFile {
    TermsFile { values: notation.read(&text), text }
}

struct Editor<'a> {
    saved: &'a Saved,
    notation: Notation<'a>,
    merge: Merge,
    /// The start of the performance on which the edits were made, if it differs from this event's.
    from_ms: Option<i64>,
    has_fixed_sale_dates: bool,
    draft: Draft,
}

impl Editor<'_> {
    fn edit_prices(&mut self, edit: Option<&FileEdit>) -> Result<(), Problem> {
        let saved = self.saved;
        let text = self.apply_edit("prices", &saved.prices, edit)?;
        self.draft.prices = file(text.clone(), &mut self.notation);
        self.draft.sets_prices = text != saved.prices;
        if !self.draft.sets_prices {
            self.draft.list = price_list::read_stored(&text).ok();
            self.draft.list.iter_mut().for_each(|list| saved.kept_codes.apply(list));
            return Ok(());
        }
        match PriceList::read_strictly(&text, timestamp::parse) {
            Err(errors) => self.report("prices", &text, errors),
            Ok(mut list) => {
                saved.kept_codes.apply(&mut list);
                if let Err(problem) = price_list::for_event(&list, &saved.map, saved.starts_at_ms) {
                    self.error(&["prices", "prices"], problem.detail);
                }
                // A rule or ticket type that has promo codes must stay in the list.
                let targets = saved.code_targets.iter();
                for target in targets.filter(|it| it.audience_in(&list.list).is_none()) {
                    let detail = onsale_units::message!("terms.added", target.id);
                    self.error(&["prices", "rule"], detail);
                }
                self.draft.list = Some(list);
            }
        }
        Ok(())
    }

    fn edit_policy(&mut self, edit: Option<&FileEdit>) -> Result<(), Problem> {
        let saved = self.saved;
        let mut text = self.apply_edit("policy", &saved.policy.source, edit)?;
        let is_edited = text != saved.policy.source;
        // An empty policy would cause a warning, so add one setting with its default value.
        if is_edited && self.notation.read(&text) == json!({}) {
            text.insert_str(0, "transfer = \"gift\"\n");
        }
        self.draft.policy = file(text.clone(), &mut self.notation);
        self.draft.parsed_policy = Arc::clone(&saved.policy);
        // The policy refers to the price list, so it is validated when either changes, and only against a valid list.
        if !self.draft.errors.is_empty() || !(is_edited || self.draft.sets_prices) {
            return Ok(());
        }
        let policy_context = |list: Option<&PriceList>| {
            let mut names = saved.known.clone();
            if let Some(PriceList { list, .. }) = list {
                names.currency = Currency::from_code(&list.currency);
                let (types, rules) = (list.types.iter(), list.limits.iter());
                names.types.extend(types.map(|kind| kind.id.clone()));
                names.rules.extend(rules.map(|rule| rule.id.clone()));
            }
            names
        };
        let parser = if is_edited { onsale_prices::policy::read_strictly } else { onsale_prices::policy::read };
        let starts = onsale_plan::slots::starts(&saved.map);
        let parse = |list: Option<&PriceList>| {
            parser(&text, &policy_context(list), &starts, timestamp::parse).map(|(policy, ..)| policy)
        };
        let new = parse(self.draft.list.as_ref());
        // An unedited policy is left alone unless the new price list changes its meaning.
        if !is_edited && new == parse(price_list::read_stored(&saved.prices).ok().as_ref()) {
            return Ok(());
        }
        match new {
            Ok(policy) => (self.draft.parsed_policy, self.draft.sets_policy) = (Arc::new(policy), true),
            Err(errors) => self.report("policy", &text, errors),
        }
        Ok(())
    }

    /// Merges the edited sales window with the saved one. Fixed sale dates pin the opening, but the closing time always
    /// moves with the event's start.
    fn edit_window(&mut self, change: &ChangeTerms) {
        let saved = self.saved;
        self.draft.details = saved.details.clone();
        let Some(edit) = &change.window else { return };
        let shift = |text: &Option<String>, moves: bool| {
            let text = text.as_deref().filter(|text| !text.is_empty())?;
            let at_ms = saved.zone.parse_time(text);
            let at_ms = at_ms.map(|at_ms| if moves { self.shift_ms(at_ms) } else { at_ms });
            Some(at_ms.map_or(text.to_owned(), |at_ms| local_text(&saved.zone, at_ms)))
        };
        let [base, edited] = [&edit.base, &edit.values].map(|window| {
            json!(SalesWindow {
                sale_opens_at: shift(&window.sale_opens_at, !self.has_fixed_sale_dates),
                sale_closes_at: shift(&window.sale_closes_at, true),
            })
        });
        let old = json!(saved.window());
        let new = self.merge.merge(&["window"], [&base, &edited, &old]);
        let changed = |key: &str| (new[key] != old[key]).then(|| new[key].as_str().unwrap_or_default().to_owned());
        self.draft.window.sale_opens_at = changed("sale_opens_at");
        self.draft.window.sale_closes_at = changed("sale_closes_at");
        let window = &self.draft.window;
        match window.change(None, saved.starts_at_ms, &saved.details, saved.zone.name()) {
            Ok((_, details)) => self.draft.details = details,
            Err(problem) => match problem.detail.split_once(": ") {
                // The detail has the form "field: message".
                Some((key, detail)) => {
                    let readable = detail.replace("sale_closes_at", "closing time");
                    let message = Message::quoting(detail, problem.detail.ids());
                    self.error(&["window", key], message.reworded(readable));
                }
                None => self.error(&["window"], problem.detail.clone()),
            },
        }
    }

    /// Applies an edit to a file, merging it with any changes that were saved since the edit's base.
    fn apply_edit(&mut self, part: &str, saved: &str, edit: Option<&FileEdit>) -> Result<String, Problem> {
        let Some(edit) = edit else {
            return Ok(saved.to_owned());
        };
        let input = edit.text.as_ref().unwrap_or(&edit.base);
        let input = onsale_units::file::decode(input.as_bytes())
            .map_err(|cause| Problem::bad_request(format!("{part}: {cause}")))?;
        if input.len().max(edit.base.len()) > onsale_prices::BYTES_MAX {
            return invalid(format!("{part}: a file can be at most {} bytes", onsale_prices::BYTES_MAX));
        }
        let text = match &edit.values {
            Some(values) => rewrite(&input, &Value::Object(values.clone()), &mut self.notation),
            None => input.to_string(),
        };
        let (base, text) = (self.shift_times(&edit.base), self.shift_times(&text));
        // No merge is needed if nobody else has saved since, there is nothing to merge with, or the edit replaces all.
        let is_first_list = part == "prices" && saved.is_empty();
        if base == saved || is_first_list || self.merge.on_conflict == OnConflict::Replace {
            return Ok(text);
        }
        let [base_json, edited_json, saved_json] =
            [base.as_str(), text.as_str(), saved].map(|text| self.notation.read(text));
        // Invalid TOML cannot be merged. The caller's parser reports it.
        if edited_json.is_null() {
            return Ok(text);
        }
        let versions = [&base_json, &edited_json, &saved_json];
        let merged = self.merge.merge(&[part], versions);
        // Write the merged values into the saved text if the user did not edit the text itself, or if this edit is
        // already saved. Otherwise keep the user's text, and add the comments that others have saved.
        let is_already_saved = merged == saved_json && keep_comments(saved.to_owned(), &text, &base) == saved;
        if input == edit.base || is_already_saved {
            return Ok(rewrite(saved, &merged, &mut self.notation));
        }
        let text = rewrite(&text, &merged, &mut self.notation);
        Ok(keep_comments(text, saved, &base))
    }

    /// Shifts a file's timestamps from the performance on which it was edited to this one.
    fn shift_times(&self, text: &str) -> String {
        let shifted = |at_ms| self.saved.zone.local(self.shift_ms(at_ms)).to_string();
        match self.from_ms {
            None => text.to_owned(),
            Some(_) if self.has_fixed_sale_dates => onsale_prices::policy::shift(text, timestamp::parse, shifted),
            Some(_) => onsale_prices::dates::shift(text, timestamp::parse, shifted),
        }
    }

    fn shift_ms(&self, at_ms: i64) -> i64 {
        let (zone, to_ms) = (&self.saved.zone, self.saved.starts_at_ms);
        self.from_ms.map_or(at_ms, |from_ms| zone.shift(at_ms, from_ms, to_ms))
    }

    fn error(&mut self, path: &[&str], message: Message) {
        let path = path.iter().map(|key| (*key).to_owned()).collect();
        self.draft.errors.push(TermsError { path, line: None, message });
    }

    /// Records parse errors, each with the path of the setting at its line and column.
    fn report(&mut self, part: &str, text: &str, errors: ParseErrors) {
        let table = DeTable::parse(text).ok();
        for error in errors.0.into_iter().take(ERRORS_MAX) {
            let lines = text.split_inclusive('\n').take(error.line - 1);
            let line_offset: usize = lines.map(str::len).sum();
            let chars = text[line_offset..].chars().take(error.column - 1);
            let column_offset: usize = chars.map(char::len_utf8).sum();
            let found = table
                .as_ref()
                .and_then(|table| self.notation.locate(&[], table.get_ref(), line_offset + column_offset));
            let mut path = [vec![part.to_owned()], found.unwrap_or_default()].concat();
            path.extend(error.what.strip_suffix(" is missing").map(str::to_owned));
            self.draft.errors.push(TermsError { path, line: Some(error.line), message: error.what });
        }
    }
}
