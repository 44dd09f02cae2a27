//! Replaces the names and codes in a request with the spellings that the sale has stored.
//!
//! The leader does this before it proposes a command, and a replica before it quotes a price. The log therefore holds
//! the result, and apply needs no Unicode tables. A name that the sale knows as typed is never replaced.

use std::sync::Arc;

use onsale_core::ids::PartnerId;
use onsale_core::orders::{Deal, PriceList};
use onsale_core::price::{Audience, List, PurchaseOptions, ShortString};
use onsale_domain::Sale;
use onsale_domain::command::{Command, CommandKind, Request, Service};
use onsale_domain::sale::after_sale::TEXT_MAX;
use onsale_units::text::{self, Names};
use xxhash_rust::xxh3::xxh3_64;

use crate::codec::command::Scratch;
use crate::codec::record::{self, NormalizationTrailer, Records};

/// The maximum number of similar codes that are compared with a typed one.
const SIMILAR_MAX: usize = 32;

/// Keeps an index of the current price list, from the first time that a name is not found as typed.
#[derive(Default)]
pub(crate) struct NameNormaliser(Option<Box<Index>>);

struct Index {
    prices: Arc<PriceList>,
    types: Names,
    members: Names,
    codes: Vec<CodeEntry>,
}

/// Locates a promo code by the hash of its normalised form, by which the entries are sorted.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct CodeEntry {
    hash: u64,
    /// The index in `audiences`, and the code's index there.
    audience: u32,
    at: u32,
}

impl NameNormaliser {
    /// Returns the respelled records, or `None` if none changes.
    pub(crate) fn normalise_records(&mut self, sale: &Sale, records: &[u8], scratch: &mut Scratch) -> Option<Vec<u8>> {
        // `at` is the current record's offset, and `out` covers the input up to `copied`. Unchanged records are copied
        // only once another has changed, so the usual batch is never copied.
        let (mut out, mut copied, mut at) = (Vec::new(), 0, 0);
        for record in Records::new(records) {
            if may_have_names(record)
                && let Some(respelled) = self.normalise_record(sale, record, scratch)
            {
                out.extend_from_slice(&records[copied..at]);
                out.extend(respelled);
                copied = at + record.len();
            }
            at += record.len();
        }
        (copied > 0).then(|| [&out, &records[copied..]].concat())
    }

    #[inline(never)]
    fn normalise_record(&mut self, sale: &Sale, record: &[u8], scratch: &mut Scratch) -> Option<Vec<u8>> {
        let options;
        let mut request: Request<'_> = record::decode(record, scratch).ok()?;
        match &mut request.command {
            Command::PlaceHold(hold) => {
                options = self.normalise_options(sale, hold.options?)?;
                hold.options = Some(&options);
            }
            Command::ChangeHold(change) => {
                options = self.normalise_options(sale, change.options?)?;
                change.options = Some(&options);
            }
            Command::Service(service) => match &mut **service {
                Service::HoldAddOns { options, .. } => **options = self.normalise_options(sale, options)?,
                Service::HoldAtCounter { cart, .. } | Service::HoldForOrder { cart, .. } => {
                    cart.options = self.normalise_options(sale, &cart.options)?
                }
                other => respell_service(sale, request.partner, other, record)?,
            },
            _ => return None,
        }
        record::with_normalized_request(record, &request, &[])
    }

    /// Returns the respelled options, or `None` if nothing changes.
    pub(crate) fn normalise_options(&mut self, sale: &Sale, typed: &PurchaseOptions) -> Option<PurchaseOptions> {
        let mut resolved: Option<PurchaseOptions> = None;
        let copy = || typed.clone();
        // For a departure on a transport line, resolve the names of the trip's first and last stop.
        if let Some((line, trip)) = sale.inventory().line.as_ref().zip(typed.trip.as_ref())
            && line.trip(trip).is_none()
        {
            let stops = Names::new(&line.stops);
            let stop = |name: ShortString| {
                stops.find(name.as_str()).and_then(|at| ShortString::new(&line.stops[at])).unwrap_or(name)
            };
            resolved.get_or_insert_with(copy).trip = Some((stop(trip.0), stop(trip.1)));
        }
        // Resolve the ticket types, the promotion codes and the membership class.
        if let Some((_, prices)) = sale.price_list() {
            let list = &prices.list;
            for (at, ticket) in typed.tickets.iter().enumerate() {
                if !ticket.kind.is_empty()
                    && !list.types.iter().any(|kind| ticket.kind.is(&kind.id))
                    && let Some(kind) = self.index(&prices).ticket_type(ticket.kind.as_str())
                {
                    resolved.get_or_insert_with(copy).tickets[at].kind = kind;
                }
            }
            for (at, code) in typed.codes.iter().enumerate() {
                if !code.is_empty()
                    && !audiences(list).any(|buyers| buyers.contains_code(code))
                    && let Some(code) = self.index(&prices).code(code.as_str())
                {
                    resolved.get_or_insert_with(copy).codes[at] = code;
                }
            }
            if !typed.member.is_empty()
                && !members(list).any(|class| typed.member.is(class))
                && let Some(class) = self.index(&prices).member(typed.member.as_str())
            {
                resolved.get_or_insert_with(copy).member = class;
            }
        }
        resolved.filter(|resolved| resolved != typed)
    }

    fn index(&mut self, prices: &Arc<PriceList>) -> &Index {
        // Discard an index that was built for an earlier price list.
        self.0.take_if(|index| !Arc::ptr_eq(&index.prices, prices));
        self.0.get_or_insert_with(|| Box::new(Index::new(prices)))
    }
}

impl Index {
    fn new(prices: &Arc<PriceList>) -> Index {
        let mut codes = Vec::new();
        for (audience, buyers) in (0..).zip(audiences(&prices.list)) {
            for (at, code) in (0..).zip(&buyers.codes) {
                codes.extend(hashes(code).map(|hash| CodeEntry { hash, audience, at }));
            }
        }
        codes.sort_unstable();
        Index {
            prices: Arc::clone(prices),
            types: Names::new(prices.list.types.iter().map(|kind| &kind.id)),
            members: Names::new(members(&prices.list)),
            codes,
        }
    }

    fn ticket_type(&self, typed: &str) -> Option<ShortString> {
        ShortString::new(&self.prices.list.types[self.types.find(typed)?].id)
    }

    fn member(&self, typed: &str) -> Option<ShortString> {
        ShortString::new(members(&self.prices.list).nth(self.members.find(typed)?)?)
    }

    /// Returns a code of the price list, or else the folded form in which generated and imported codes are stored.
    fn code(&self, typed: &str) -> Option<ShortString> {
        // Find the codes whose normalised hash matches, and then pick the one that was meant.
        let entries = hashes(typed).flat_map(|hash| {
            let first = self.codes.partition_point(|entry| entry.hash < hash);
            self.codes[first..].iter().take_while(move |entry| entry.hash == hash)
        });
        let similar = entries.take(SIMILAR_MAX).filter_map(|CodeEntry { audience, at, .. }| {
            let buyers = audiences(&self.prices.list).nth(*audience as usize)?;
            buyers.codes.get(*at as usize)
        });
        let similar: Vec<&String> = similar.collect();
        if similar.is_empty() {
            return ShortString::new(&text::fold(typed)).filter(|code| !code.is_empty());
        }
        ShortString::new(similar[Names::of_codes(&similar).find(typed)?])
    }
}

/// Reads only the header, so that plain holds and confirmations are not decoded twice.
#[inline]
fn may_have_names(record: &[u8]) -> bool {
    use CommandKind::*;
    record::split(record).is_some_and(|(header, _)| match header.kind {
        // `body_level` is 0 for the basic form, which has nothing to respell.
        PlaceHold | PlaceHoldWithPass | PlaceHoldWithToken | MakeDeal => header.body_level > 0,
        HoldAddOns | HoldForOrder => true,
        kind => matches!(kind, ChangeHold | HoldAtCounter | DescribeOrder | JoinGroup),
    })
}

/// Returns `None` if nothing changes.
fn respell_service(sale: &Sale, partner: PartnerId, service: &mut Service, record: &[u8]) -> Option<()> {
    match service {
        Service::DescribeOrder { order, referral, .. } if !referral.is_empty() => {
            let policy = sale.policy_of_order(*order)?;
            if policy.referral(referral).is_some() {
                return None;
            }
            let codes = Vec::from_iter(policy.referrals.iter().map(|it| it.code.clone()));
            *referral = codes[find_referral(&codes, referral)?].clone();
        }
        Service::JoinGroup { name, .. } => *name = group_name(sale, partner, name)?,
        Service::MakeDeal { params } => {
            // The record carries a key for each possible spelling of the voucher's code. Use the one that exists.
            let mut keys = NormalizationTrailer::of(record)?.voucher_keys();
            let key = keys.find(|key| sale.voucher(*key).is_some())?;
            params.deal = Deal::Voucher { key };
        }
        _ => return None,
    }
    Some(())
}

pub fn find_referral(codes: &[String], typed: &str) -> Option<usize> {
    let exact = codes.iter().position(|it| it.eq_ignore_ascii_case(typed));
    exact.or_else(|| Names::of_codes(codes).find(typed))
}

/// Returns the name under which a buyers' group exists or would be created, or `None` to keep the typed one.
pub fn group_name(sale: &Sale, partner: PartnerId, typed: &str) -> Option<String> {
    if typed.is_ascii() {
        return None;
    }
    // The same name can have several Unicode encodings, such as `é` or `e` with a combining accent. Prefer a form under
    // which the group exists, and otherwise use the first lookup key.
    let (encodings, keys) = (text::normal_forms(typed), text::keys(typed));
    let existing = encodings.iter().chain(&keys).find(|name| sale.group(partner, name, 0).is_some());
    existing.or(keys.first()).filter(|name| name.len() <= TEXT_MAX).cloned()
}

/// Returns the buyer restrictions (codes and membership classes) of all ticket types and purchase limits.
fn audiences(list: &List) -> impl Iterator<Item = &Audience> {
    let of_types = list.types.iter().map(|kind| &kind.audience);
    of_types.chain(list.limits.iter().map(|limits| &limits.audience))
}

fn members(list: &List) -> impl Iterator<Item = &String> {
    audiences(list).flat_map(|buyers| &buyers.members)
}

fn hashes(code: &str) -> impl Iterator<Item = u64> {
    text::keys(code).into_iter().map(|key| xxh3_64(key.as_bytes()))
}
