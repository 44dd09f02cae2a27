//! Declares what a restore does with each field of an actor's `Extensions`: it is *kept* as at the end of the backup,
//! *undone* to the restore point, or *reinstated* with its orders. No pattern has `..`, so a new field needs a rule.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_domain::Sale;
use onsale_domain::event::sections::{PlanState, SectionStatus};
use onsale_domain::sale::extensions::Extensions;
use onsale_domain::sale::organiser::Organiser;
use onsale_domain::sale::state::SaleState;
use onsale_log::v1::ScheduleSale;
use onsale_map::UndoneChanges;
use prost::Message as _;

/// Applies the rules of a point-in-time restore to an actor. Returns the notes for an organiser.
pub fn rewind(base: &mut Extensions, last: &Extensions, undone: &mut UndoneChanges) -> Vec<String> {
    let Extensions {
        // Open transactions are ended by `converge`, and later ones are reinstated.
        protocol: _,
        // Undone with the ledger, and reinstated with it. Only those that an operator named are not recorded again.
        holders,
        // Undone with their orders, and reinstated with them.
        purchases: _,
        // Undone, and reinstated with their orders and payments.
        baskets: _,
        add_ons: _,
        references: _,
        referrals: _,
        // Changes to cards and visits are kept. The plan and the claims of holds are undone.
        memberships,
        // Undone. The organiser keeps the documents, and the event copies them again.
        invoices: _,
        // The entries are undone, and reinstated with their orders. The secret of the codes is kept.
        gift_cards,
        // Undone with the price list that they depend on.
        donations,
        // Undone with the plan that has their sections.
        goods,
        // Kept, because the buyers have made their statements.
        goods_withdrawals,
        // Undone, and reinstated with the contacts that they describe.
        corrections: _,
        organiser,
        // Undone.
        shares,
        // Undone with the policy.
        checkout_terms: _,
        // Revisions are undone, and reinstated with the orders. Closed and cancelled sections stay off sale.
        plan,
        // Kept, so that a link that was replaced does not return. Its sections are undone with a later plan.
        online,
        // Undone with their payments.
        exchange_requests: _,
        // Undone with the policy, whose rule lists the change.
        options: _,
        // `carry_forward` keeps them with the reissues, so that a lost card stays stopped.
        season_cards: _,
        kept_numbers: _,
        public_numbers: _,
        // Kept, because the wallets still have them. Each is updated to the restored ticket.
        saved_passes,
        // Undone, with the seats that they keep.
        renewals,
        // Undone with the plan, and reinstated with it.
        moved: _,
        // Undone with their orders and vouchers, and reinstated with them.
        imports: _,
        // Undone, with its holds and contacts.
        waitlist: _,
        // Undone with the offers.
        resale_turns: _,
        // Undone. The rules for the settings that follow from these list them.
        series: _,
        directory_entry: _,
        // The event's leader copies them from the directory again.
        sellers: _,
        // Undone. At worst, a person who was erased later can buy up to a limit again.
        erased_buyers: _,
        // Undone with the records that they date.
        clock_offsets: _,
        // Kept, because calendars ignore an entry with a lower sequence number than they have seen.
        description_revision,
        // Only an upgrade sets it.
        keeps_calendar_ids: _,
    } = base;
    *description_revision = last.description_revision.max(*description_revision);
    let has_override = last.holders.records.iter().skip(holders.records.len()).any(|it| it.is_override);
    undone.record_if_changed("holders of accounts", has_override);
    undone.list_and_pause("shared promo codes", shares.may_offer_more(&last.shares));
    if let Some(later) = &last.memberships {
        let own = Arc::make_mut(memberships.get_or_insert_default());
        own.keep_later(later);
        undone.list_and_pause("membership terms", own.plan != later.plan);
    }
    if let Some(later) = &last.gift_cards {
        Arc::make_mut(gift_cards.get_or_insert_default()).keep_later(later);
    }
    if plan.revisions == last.plan.revisions || last.online.is_none() {
        online.clone_from(&last.online);
    } else if let (Some(own), Some(later)) = (online.as_mut(), &last.online) {
        let own = Arc::make_mut(own);
        own.url.clone_from(&later.url);
        own.note.clone_from(&later.note);
    }
    undone.record_if_changed("online link", *online != last.online);
    undone.list_and_pause("donation terms", *donations != last.donations);
    saved_passes.clone_from(&last.saved_passes);
    if let Some(passes) = saved_passes {
        Arc::make_mut(passes).mark_all_changed(0);
    }
    undone.list_and_pause("articles of goods", *goods != last.goods);
    goods_withdrawals.clone_from(&last.goods_withdrawals);
    let has_new_period = renewals.offers.period != last.renewals.offers.period;
    undone.list_and_pause("season ticket renewals", has_new_period);
    match (organiser, &last.organiser) {
        (Some(base), Some(last)) => rewind_organiser(Arc::make_mut(base), last),
        _ => Vec::new(),
    }
}

/// Lists the changes that only a reinstatement brings back, and without which an event must not sell.
pub(crate) fn compare_reinstated(base: &Extensions, last: &Extensions, undone: &mut UndoneChanges) {
    undone.list_and_pause("seating plan", base.plan.revisions != last.plan.revisions);
    let [before, after] = [base, last].map(|it| it.plan.sections(SectionStatus::Cancelled).count());
    undone.record_if_changed("cancellation of sections, which are closed", after > before);
    // Their holders cannot pay until they are reinstated.
    let [before, after] = [base, last].map(|it| {
        let entries = it.gift_cards.iter().flat_map(|cards| cards.entries());
        entries.filter(|(id, _)| id.0 == OrderId(0)).count()
    });
    undone.list_and_pause("converted or imported gift cards", after > before);
}

/// Closes the sections that were closed or cancelled after the restore point.
pub(crate) fn keep_closed_sections(base: &mut SaleState, last: &Extensions) {
    for (section, status) in &last.plan.statuses {
        if *status != SectionStatus::Retired && usize::from(*section) < base.planes.len() {
            let statuses = &mut Arc::make_mut(&mut base.extensions.plan).statuses;
            statuses.entry(*section).or_insert(SectionStatus::Closed);
        }
    }
}

/// Gives an organiser its later vault, which has the people of the invoices and consents that are kept.
pub(crate) fn keep_later_vault(base: &mut SaleState, last: &Sale) {
    let mut vault = last.export().vault;
    for entry in vault.iter_mut().flat_map(|it| &mut it.kept).flatten() {
        // Entries must stay in the order of log time, which goes back.
        entry.at_ms = entry.at_ms.min(base.now_ms);
    }
    base.vault = vault;
}

fn rewind_organiser(base: &mut Organiser, last: &Organiser) -> Vec<String> {
    let mut notes = base.rewind_records(last);
    let Organiser {
        name,
        // `rewind_records` keeps the cash sessions, and undoes changes to halls.
        tills: _,
        halls: _,
        // Undone with the payments. It returns after them, because the resolver would pay their orders a second way.
        bank: _,
        // Kept, because they describe other systems' files, which a restore does not change.
        mappings,
        // Kept, because the visits took place.
        visits,
        // Kept, because sent emails cannot be undone. Unfinished ones are paused.
        mailings,
        // Undone, because the restored map has the records again.
        is_migrated: _,
        // Undone. The events restate their use of shared codes once their orders are reinstated.
        offers,
        series,
        // Kept, so that IDs stay, erased keys and withdrawn consents do not return, and a separated address does not
        // regain access. Tags are kept with them. The feed then matches the contacts to the restored events.
        customers,
        // Kept, because buyers have them.
        invoices,
        // Kept, so that nothing is spent twice. The resolver removes the credits that the events have lost.
        gift_cards,
        // Kept, because their events are.
        membership_plans,
    } = base;
    if let later @ 1.. = last.invoices.count().saturating_sub(invoices.count()) {
        notes.push(format!(
            "kept: {later} later invoices and credit notes of organiser {name:?}. Tell its \
             accountant of any whose orders you do not reinstate"
        ));
    }
    *invoices = Arc::clone(&last.invoices);
    *customers = Arc::clone(&last.customers);
    *gift_cards = Arc::clone(&last.gift_cards);
    *mappings = Arc::clone(&last.mappings);
    *visits = Arc::clone(&last.visits);
    mailings.clone_from(&last.mailings);
    mailings.pause();
    if mailings.all.iter().any(|it| it.is_open()) {
        notes.push(format!(
            "kept: unfinished messages of organiser {name:?}, paused. Resume or cancel them under Messages"
        ));
    }
    membership_plans.clone_from(&last.membership_plans);
    notes.extend(offers.changes_until(&last.offers));
    if series.all != last.series.all {
        notes.push(format!("undone: changes to the series of organiser {name:?}"));
    }
    notes
}

/// Removes the opening time from an event's own schedule, which the resolver sends to the map.
pub(crate) fn remove_opening_time(extensions: &mut Extensions) {
    if let Some(entry) = &mut extensions.directory_entry
        && let Ok(mut schedule) = ScheduleSale::decode(entry.details.as_slice())
    {
        schedule.details.get_or_insert_default().sale_opens_at_ms = 0;
        entry.details = Arc::new(schedule.encode_to_vec());
    }
}

/// Returns what an event keeps if it is restored with its last settings, but without orders.
pub(crate) fn settings_of(last: Extensions) -> Extensions {
    Extensions {
        protocol: Arc::default(),
        holders: last.holders,
        purchases: Arc::default(),
        baskets: Arc::default(),
        add_ons: None,
        corrections: Arc::default(),
        invoices: Arc::default(),
        organiser: None,
        memberships: last.memberships.and_then(|it| it.without_orders()),
        gift_cards: last.gift_cards.map(|it| it.without_orders()),
        moved: Default::default(),
        imports: Arc::default(),
        waitlist: Default::default(),
        resale_turns: Default::default(),
        shares: last.shares,
        checkout_terms: Arc::default(),
        exchange_requests: Arc::default(),
        options: last.options,
        online: last.online,
        plan: Arc::new(PlanState { to_refund: BTreeSet::new(), ..Arc::unwrap_or_clone(last.plan) }),
        season_cards: last.season_cards,
        saved_passes: last.saved_passes.map(|mut passes| {
            Arc::make_mut(&mut passes).mark_all_changed(0);
            passes
        }),
        renewals: last.renewals,
        // The organiser's series is undone, and would take later details back from this date.
        series: Arc::new(last.series.without_details()),
        directory_entry: last.directory_entry,
        sellers: last.sellers,
        erased_buyers: None,
        clock_offsets: last.clock_offsets,
        donations: last.donations,
        description_revision: last.description_revision,
        keeps_calendar_ids: last.keeps_calendar_ids,
        goods: last.goods,
        goods_withdrawals: Arc::default(),
        references: None,
        referrals: None,
        kept_numbers: Arc::default(),
        public_numbers: Arc::default(),
    }
}

/// Completes the merge of an event whose `changed` orders have been reinstated.
pub fn reinstate(merged: &mut Sale, recorded: &Extensions, changed: &BTreeSet<OrderId>, now_ms: u64) {
    let Extensions {
        protocol,
        // `reapply` has merged them.
        holders: _,
        kept_numbers: _,
        corrections: _,
        public_numbers: _,
        // `reinstate_purchases` takes those of the changed orders.
        purchases: _,
        checkout_terms,
        exchange_requests,
        invoices,
        baskets,
        add_ons,
        imports,
        references,
        referrals,
        // `reapply::hall_move` has merged it.
        moved: _,
        // The current list is kept. It drops the parties whose holds became orders.
        waitlist: _,
        // The current turns are kept, and each ends if its offer is gone.
        resale_turns: _,
        memberships,
        season_cards,
        // The restore has kept them.
        saved_passes: _,
        renewals,
        // `reapply::revision` has merged it.
        plan: _,
        // `reapply` has merged them, with the postings.
        gift_cards: _,
        // `rewind` has kept it.
        description_revision: _,
        // It describes the whole event.
        keeps_calendar_ids: _,
        // Only events are reinstated.
        organiser: _,
        // The current settings are kept, and the resolver counts the uses of shared codes again.
        shares: _,
        options: _,
        online: _,
        sellers: _,
        series: _,
        directory_entry: _,
        erased_buyers: _,
        clock_offsets,
        donations: _,
        goods: _,
        goods_withdrawals: _,
    } = recorded;
    if let Some(references) = references {
        merged.reinstate_references(references, changed);
    }
    if let Some(referrals) = referrals {
        merged.reinstate_referrals(referrals, changed);
    }
    merged.reinstate_baskets(baskets, |order| changed.contains(&order));
    merged.reinstate_add_ons(add_ons.as_deref());
    if let Some(memberships) = memberships {
        merged.reinstate_memberships(memberships);
    }
    merged.merge_filed_invoices(invoices);
    merged.reinstate_clock_offsets(clock_offsets);
    merged.reinstate_season_cards(season_cards);
    merged.reinstate_passes(changed);
    merged.reinstate_imports(imports);
    merged.reinstate_renewals(renewals, changed);
    merged.reinstate_checkout_terms(checkout_terms, changed);
    merged.reinstate_exchange_requests(exchange_requests);
    merged.reconcile_holders();
    merged.queue_cancelled_orders();
    // Before log level 4 both are empty, and must stay so.
    if [recorded, merged.extensions()] != [&Extensions::default(); 2] {
        merged.reinstate_purchases(recorded, |order| changed.contains(&order));
        merged.reinstate_transactions(protocol, |order| changed.contains(&order), now_ms);
    }
}
