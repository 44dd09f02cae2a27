//! Groups orders into *families*, which can only be reinstated together because tickets or money passed between them.
//!
//! A state does not always name the other half of an exchange or a resale. In that case, every candidate joins the
//! family. This is safe, because a family that is too large is merely refused more often.
//!
//! [`Versions`] has each order's [`Record`] at the restore point (`base`), at the end of the backup (`recorded`) and
//! now (`current`).

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_domain::money::ledger::{Account, Cause};
use onsale_domain::sale::after_sale::FundSource;

use super::record::{Record, TRANSFERS, Versions};

/// A node of the graph that connects related orders.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Link {
    Order(OrderId),
    Hold(HoldId),
    /// The time at which the original tickets were chosen. An exchange inherits it, so it connects both orders.
    Exchange(u64),
    Resale,
    Group(PartnerId, String),
}

/// Returns the families in which the backup has a change, in the order of their numbers.
pub fn all(versions: &Versions<'_>) -> Vec<Vec<OrderId>> {
    // Collect the links of every order that has changed since the restore point. Only changes in the backup start a
    // family, but orders that were changed after the restore can join one.
    let (mut certain, mut possible, mut starts) = (Vec::new(), Vec::new(), Vec::new());
    // Gift cards post to the vouchers' account too, but link no orders, because each has its own entries.
    let mut after_sale = [&versions.recorded, &versions.current].into_iter().flat_map(|it| &it.state.after_sale);
    let has_vouchers = after_sale.any(|it| !it.vouchers.is_empty());
    for (side, is_recorded) in [(&versions.recorded, true), (&versions.current, false)] {
        for (&id, record) in &side.records {
            let [base, ..] = versions.get(id);
            if record != base {
                certain.extend(links(record, base, has_vouchers).into_iter().map(|link| (id, link)));
                possible.extend(possible_links(record, base).map(|link| (id, link)));
                starts.extend(is_recorded.then_some((record.number(), id)));
            }
        }
    }
    // A possible link counts only if some order certainly has the same link.
    let used: BTreeSet<&Link> = certain.iter().map(|(_, link)| link).collect();
    possible.retain(|(_, link)| used.contains(link));
    let mut neighbours = BTreeMap::<Link, Vec<Link>>::new();
    for (id, link) in certain.into_iter().chain(possible) {
        neighbours.entry(link.clone()).or_default().push(Link::Order(id));
        neighbours.entry(Link::Order(id)).or_default().push(link);
    }

    // Each family is a connected component of the graph, found by depth-first search.
    starts.sort_unstable_by_key(|(number, id)| (number.unwrap_or(u32::MAX), *id));
    let mut visited = BTreeSet::new();
    let families = starts.into_iter().map(|(_, id)| {
        let (mut family, mut stack) = (Vec::new(), vec![Link::Order(id)]);
        while let Some(link) = stack.pop() {
            stack.extend(neighbours.remove(&link).unwrap_or_default());
            if let Link::Order(id) = link
                && visited.insert(id)
            {
                family.push(id);
            }
        }
        family
    });
    families.filter(|family| !family.is_empty()).collect()
}

/// Returns the links that an order certainly has. All orders that use vouchers link to the pseudo-order `TRANSFERS`.
fn links(record: &Record, base: &Record, has_vouchers: bool) -> Vec<Link> {
    let mut links = Vec::new();
    for (_, posting) in record.postings_missing_from(base) {
        links.extend((posting.cause == Cause::Resale).then_some(Link::Resale));
        let has_voucher = has_vouchers && posting.legs.iter().any(|leg| leg.account == Account::Vouchers);
        links.extend(has_voucher.then_some(Link::Order(TRANSFERS)));
    }
    links.extend(record.hold.iter().chain(&base.hold).map(|(hold, _)| Link::Hold(hold.id)));
    links.extend(record.order.iter().map(|(_, order)| Link::Hold(order.hold)));
    // The after-sale record names the orders that its tickets went to or came from, the sellers in a resale, the
    // payments that fund it, and its group purchase.
    for after_sale in record.after_sale.iter().chain(&base.after_sale) {
        links.extend(after_sale.exchanges.iter().map(|(_, new)| Link::Order(*new)));
        links.extend(after_sale.funded_orders.iter().copied().map(Link::Order));
        let original = after_sale.lineage.as_ref().and_then(|it| it.first);
        links.extend(original.map(Link::Order));
        links.extend(after_sale.chosen_at_ms.map(Link::Exchange));
        let money = after_sale.money.iter();
        let sellers = money.clone().filter_map(|it| Some(it.premium?.seller));
        links.extend(sellers.map(Link::Order));
        for fund in money.flat_map(|it| &it.kept).chain(&after_sale.funds) {
            if let FundSource::Payment { order } = fund.source {
                links.push(Link::Order(order));
            }
        }
        if let (Some(purchase), Some((_, order))) = (&after_sale.group_membership, &record.order)
            && !purchase.group.is_empty()
        {
            links.push(Link::Group(order.partner, purchase.group.clone()));
        }
    }
    links
}

/// Returns where the tickets that an order has lost may have gone. Only a ticket with its own record can have been
/// resold.
fn possible_links(record: &Record, base: &Record) -> impl Iterator<Item = Link> {
    let priced_ms = record.price.as_ref().map(|price| price.at_ms);
    let chosen_ms = priced_ms.or(record.order.as_ref().map(|(_, order)| order.placed_at_ms));
    let exchange = chosen_ms.filter(|_| record.has_lost_more_than(base));
    let may_be_resold =
        record.tickets.keys().any(|place| record.has_lost_ticket(*place) && !base.has_lost_ticket(*place));
    let resale = may_be_resold.then_some(Link::Resale);
    exchange.map(Link::Exchange).into_iter().chain(resale)
}
