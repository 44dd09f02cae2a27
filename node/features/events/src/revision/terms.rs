//! Compiles an event's price list and policy for its revised plan.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_actors::SaleHandle;
use onsale_api::call::{Answer, Caller};
use onsale_api::price_list;
use onsale_api::problem::{Problem, Reason};
use onsale_api::revision::{CategoryPrice, add_prices, admit_new_sections, rename_sections};
use onsale_core::orders::PriceList;
use onsale_domain::administration::plan::{NewPolicy, NewPrices};
use onsale_domain::event::policy::Policy;
use onsale_plan::revision::{SectionChange, seats, section_names};
use onsale_prices::Event;
use onsale_proto::channel::v1::SeatMap;

use super::{Prepared, Revision};
use crate::EventAdmin;
use crate::policy::Origin;

impl EventAdmin {
    pub(super) async fn revise_terms(
        &self,
        caller: &Caller,
        replica: &SaleHandle,
        revision: Revision,
        prepared: &mut Prepared,
    ) -> Answer<()> {
        let event_id = replica.id();
        let read = self
            .node
            .read(replica, |sale, _| (sale.price_list(), Arc::clone(sale.policy()), sale.policy_fingerprint()));
        let (prices, policy, fingerprint) = read.await?;
        let policy = onsale_api::stored_policy::convert(&policy);
        let (version, prices) = prices.unzip();
        let (before, map) = (Arc::clone(&prepared.before), std::mem::take(&mut prepared.merged.seat_map));
        let (stored, stored_policy) = (prices.clone(), Arc::clone(&policy));
        let start_ms = self.node.event_entry(event_id)?.starts_at_ms;
        let kept_codes = self.kept_codes(event_id).await?;
        let has_file = revision.policy.is_some();
        let compile = move || {
            let renames = Renames::new(&before, &map, &revision.hints.renames);
            let policy = admit_new_sections(&stored_policy.source, &before, &map);
            let policy = renames.apply(revision.policy.as_deref(), &policy);
            let list = compile_prices(&revision, stored.as_deref(), &kept_codes, &renames, &map, start_ms);
            (policy, list, renames.keeps_sections, map)
        };
        let (source, list, keeps_sections, map) = self.node.parse(event_id, compile).await?;
        let (list, unpriced) = list?;
        let Prepared { command, report, merged, .. } = prepared;
        report.unpriced = unpriced;
        let list = list.filter(|new| prices.as_deref() != Some(new)).map(Arc::new);
        if let Some(list) = &list {
            self.check_list(caller, event_id, &list.list).await?;
            report.changed |= prices.as_ref().is_none_or(|old| old.source != list.source);
            command.prices = Some(NewPrices { replaces: version.unwrap_or(0), list: Arc::clone(list) });
        }
        // A policy that nothing affects stays as it was compiled, perhaps by an earlier release.
        let is_edited = source != policy.source;
        if is_edited || !(keeps_sections || source.is_empty()) {
            let list = list.as_ref().or(prices.as_ref()).map(|it| &it.list);
            let (policy, options, _) = self.compile_policy(caller, replica, &map, list, source).await?;
            if has_file {
                self.check_sold_tickets(replica, &map, Arc::clone(&policy), Origin::File).await?;
            }
            report.changed |= is_edited;
            command.policy = Some(NewPolicy { replaces: fingerprint, policy, options: Arc::new(options) });
        }
        check_legs(command.policy.as_ref().map_or(&policy, |it| &it.policy), &map, &merged.changes)?;
        merged.seat_map = map;
        Ok(())
    }
}

/// How the names of sections change.
struct Renames {
    old_names: Vec<String>,
    all: Vec<(String, String)>,
    /// Those whose old name no longer exists.
    vanished: Vec<(String, String)>,
    /// Whether no section is added, renamed or retired.
    keeps_sections: bool,
}

impl Renames {
    fn new(before: &SeatMap, after: &SeatMap, stated: &[(String, String)]) -> Renames {
        let pairs = before.sections.iter().zip(&after.sections);
        let renamed = pairs.clone().filter(|(old, new)| old.name != new.name);
        let mut all = Vec::from_iter(renamed.map(|(old, new)| (old.name.clone(), new.name.clone())));
        all.extend_from_slice(stated);
        let names = BTreeSet::from_iter(after.sections.iter().map(|it| &it.name));
        Renames {
            keeps_sections: all.is_empty()
                && before.sections.len() == after.sections.len()
                && pairs.clone().all(|(old, new)| old.retired == new.retired),
            old_names: section_names(before),
            vanished: all.iter().filter(|(old, _)| !names.contains(old)).cloned().collect(),
            all,
        }
    }

    /// Returns a file's next text. The caller's own text may already use the new names.
    fn apply(&self, text: Option<&str>, stored: &str) -> String {
        match text {
            Some(text) => rename_sections(text, &[], &self.vanished),
            None => rename_sections(stored, &self.old_names, &self.all),
        }
    }
}

/// Returns the event's price list, if it has one, and the categories that lack a price.
fn compile_prices(
    revision: &Revision,
    stored: Option<&PriceList>,
    kept_codes: &price_list::KeptCodes,
    renames: &Renames,
    map: &SeatMap,
    start_ms: i64,
) -> Result<(Option<PriceList>, Vec<String>), Problem> {
    let old = stored.map_or("", |it| it.source.as_str());
    let mut source = renames.apply(revision.prices.as_deref(), old);
    if source.is_empty() {
        check_new_prices(revision, None)?;
        return Ok((None, Vec::new()));
    }
    // A list that the caller has not edited keeps the meaning and the calculation that it was stored with.
    let mut is_edited = revision.prices.as_ref().is_some_and(|text| text != old);
    let is_corrected = is_edited || stored.is_none_or(|it| it.list.terms.is_corrected());
    let read = |text: &str, is_edited: bool| {
        if is_edited { price_list::read(text) } else { price_list::read_stored(text) }
    };
    let categories = Vec::from_iter(map.categories.iter().map(|it| it.name.as_str()));
    let event = Event { categories: &categories, ..Event::default() };
    let (in_use, mut unpriced) = (price_list::categories_in_use(map), Vec::new());
    let missing = read(&source, is_edited)?.for_event(&event, &[]).1.without_price;
    for name in missing.into_iter().filter(|it| in_use.contains(it.as_str())) {
        let mut given = revision.new_prices.iter();
        let price = given.find(|(other, _)| onsale_units::text::same_in_order(other, &name)).map(|(_, price)| price);
        source = add_prices(&source, &name, price);
        is_edited |= price.is_some();
        unpriced.extend(price.is_none().then_some(name));
    }
    let mut parsed = read(&source, is_edited)?;
    check_new_prices(revision, Some(&parsed))?;
    parsed.allow_corrected(is_corrected);
    kept_codes.apply(&mut parsed);
    let list = price_list::for_event(&parsed, map, start_ms)?;
    Ok((Some(PriceList { list, source }), unpriced))
}

/// Refuses a price that the revised list does not have, because its category is unknown or was priced before.
fn check_new_prices(revision: &Revision, parsed: Option<&onsale_prices::PriceList>) -> Result<(), Problem> {
    for (name, price) in &revision.new_prices {
        let is_listed = parsed.is_some_and(|parsed| {
            let Some(row) = parsed.category(name).and_then(|at| parsed.list.prices.get(usize::from(at))) else {
                return false;
            };
            let amount = |text: &str| onsale_prices::amount(text, &parsed.currency()).ok();
            match price {
                CategoryPrice::Same(text) => row.contains(&amount(text)),
                CategoryPrice::ByType(texts) => texts.values().all(|text| row.contains(&amount(text))),
            }
        });
        if !is_listed {
            return Err(Problem::bad_request(format!(
                "prices: a revision only adds new categories to a price list, and {name:?} is not one. Check the name, \
                 or set its price with `onsale ctl prices set`"
            )));
        }
    }
    Ok(())
}

/// Checks that an index means the same seat on every leg of a changed vehicle, because a trip takes it on all of them.
fn check_legs(policy: &Policy, map: &SeatMap, changes: &[SectionChange]) -> Result<(), Problem> {
    let labels = |leg: u16| {
        seats(&map.sections[usize::from(leg)]).map(|(row, seat)| (!seat.retired).then_some((row, &seat.number)))
    };
    let changed = BTreeSet::from_iter(changes.iter().map(|it| it.section));
    let coaches = policy.inventory.line.iter().flat_map(|line| &line.coaches);
    for legs in coaches.filter(|legs| legs.iter().any(|leg| changed.contains(leg))) {
        if let Some(leg) = legs.iter().find(|leg| labels(**leg).ne(labels(legs[0]))) {
            let name = &map.sections[usize::from(*leg)].name;
            return Err(Problem::new(Reason::InvalidPlan, onsale_units::message!("revision.legs", name)));
        }
    }
    Ok(())
}
