//! `GetOffer`: an event with its all-in prices, the tickets left for the caller, and the conditions of buying.

use onsale_core::ids::{ChannelId, SaleId};
use onsale_core::inventory::Inventory;
use onsale_core::price::TicketType;
use onsale_domain::Sale;
use onsale_domain::orders::vault::Term;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::catalogue;
use onsale_engine::offer::Offer;
use onsale_engine::performance::calendar_id;
use onsale_engine::providers::built_in;
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_engine::summary::SaleSummary;
use onsale_proto::channel::v1 as pb;
use prost::Message as _;
use tonic::{Request, Status};
use xxhash_rust::xxh3::xxh3_128;

use crate::inventory::SlotDay;
use crate::reads::{self, Consistency, Location};
use crate::seat_maps::SeatMaps;
use crate::{CallCategory, Partners, Port, peer, status};

/// The names in a `SeatMap`. Decoding it skips the seats.
#[derive(Clone, PartialEq, prost::Message)]
struct PlanNames {
    #[prost(message, repeated, tag = "2")]
    categories: Vec<pb::Category>,
    #[prost(message, repeated, tag = "3")]
    sections: Vec<SectionName>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct SectionName {
    #[prost(string, tag = "1")]
    name: String,
}

pub(crate) async fn get(
    port: &Port,
    seat_maps: &SeatMaps,
    request: Request<pb::GetOfferRequest>,
) -> Result<pb::GetOfferResponse, Status> {
    let (reader, deadline) = reads::admit(port, CallCategory::Selling, &request)?;
    let message = request.into_inner();
    let event_id = SaleId(message.event_id);
    let retry = message.with_calendar_id.then(|| message.clone());
    let response = read(port, seat_maps, message, reader, Consistency::Any, deadline).await?;
    // The ID is derived from the ticket secret, which an event gets when it is first needed. An archived event that was
    // not loaded has no categories.
    let lacks_id = |it: &pb::SaleOffer| it.calendar_id.is_empty() && !it.categories.is_empty();
    if let Some(message) = retry.filter(|_| response.offer.as_ref().is_some_and(lacks_id)) {
        let tickets = crate::tickets::Tickets::new(port.clone());
        if Box::pin(tickets.make_secret(event_id, deadline)).await.is_ok() {
            return Box::pin(read(port, seat_maps, message, reader, Consistency::Leader, deadline)).await;
        }
    }
    Ok(response)
}

/// Reads the offer from a replica or a peer, adds this node's settings, and omits it if the caller's ETag matches.
async fn read(
    port: &Port,
    seat_maps: &SeatMaps,
    mut message: pb::GetOfferRequest,
    reader: ReaderIdentity,
    consistency: Consistency,
    deadline: tokio::time::Instant,
) -> Result<pb::GetOfferResponse, Status> {
    let with_calendar_id = message.with_calendar_id;
    let cached_etag = std::mem::take(&mut message.if_none_match);
    let id = SaleId(message.event_id);
    let location = reads::find_offer(port, reader, id, consistency, deadline).await?;
    let (event, mut offer) = match location {
        Location::Remote(channel) => {
            let pb::GetOfferResponse { event, offer, .. } = peer::forward(channel, message, reader, deadline).await?;
            (event.unwrap_or_default(), offer.unwrap_or_default())
        }
        Location::Local(replica) => {
            let (channel, skip_archive) = (reader.channel, message.skip_archive);
            let member = onsale_core::price::ShortString::new(&message.member).unwrap_or_default();
            let day = SlotDay::read(port, id, message.slot_day.as_deref())?;
            // With `skip_archive`, an archived sale is not loaded. Its cached summary is used, without any tickets.
            let read = replica.read_or_cached(
                move |sale, now_ms| {
                    let listed = day.and_then(|day| day.sections(sale, channel, now_ms));
                    let tickets = Offer::of(sale, listed.as_deref(), channel, now_ms);
                    let mut offer = limits_and_terms(sale, channel, now_ms);
                    if let Some(secret) = sale.ticket_secret().filter(|_| with_calendar_id) {
                        offer.calendar_id = calendar_id(id, secret);
                    }
                    let summary = SaleSummary::for_channel(sale, Some(channel), now_ms);
                    (summary, Some((tickets, offer, listed)))
                },
                move |cached: &ArchiveSummary| skip_archive.then(|| (cached.sale.clone(), None)),
            );
            let (summary, parts) = reads::await_local(deadline, read).await?;
            let offer = if let Some((tickets, mut offer, listed)) = parts {
                add_tickets(&mut offer, &tickets.for_member(member));
                let layout = reads::layout(&replica, deadline).await?;
                let names = if let Some(listed) = &listed {
                    keep_sections(&mut offer, listed);
                    seat_maps.decoded.map(&layout).ok().map(|map| names_of(&map, listed))
                } else {
                    let plan = seat_maps.unpacked(xxh3_128(&layout), &layout).ok();
                    plan.and_then(|plan| PlanNames::decode(plan).ok())
                };
                let unreadable = || status::internal("cannot read the event's seat map");
                add_names(&mut offer, names.ok_or_else(unreadable)?);
                offer
            } else {
                let pb::PriceRange { currency, decimals, .. } = summary.prices.clone().unwrap_or_default();
                pb::SaleOffer { currency, decimals, ..pb::SaleOffer::default() }
            };
            let entry = port.router().event(id).ok_or_else(status::unknown_event)?;
            (catalogue::full_event(entry, Some(summary)), offer)
        }
    };
    if let Port::Partners(partners) = port {
        add_node_settings(&mut offer, &event, partners);
        offer.checks_buyers = true;
    }
    let mut response = pb::GetOfferResponse { etag: String::new(), event: Some(event), offer: Some(offer) };
    response.etag = format!("{:032x}", xxh3_128(&response.encode_to_vec()));
    if response.etag == cached_etag {
        (response.event, response.offer) = (None, None);
    }
    Ok(response)
}

fn limits_and_terms(sale: &Sale, channel: ChannelId, now_ms: u64) -> pb::SaleOffer {
    let (limits, privacy) = (sale.channel_limits(channel), sale.vault().terms());
    let data_use =
        |term: &Term| Some(pb::DataUse { statement: term.statement.clone(), keep_days: term.keep_days.into() });
    pb::SaleOffer {
        buyer_limit: limits.buyer_limit,
        has_discounts_per_buyer: sale.has_discounts_per_buyer(),
        plan_version: sale.plan_version(),
        closed_sections: sale.closed_sections().map(u32::from).collect(),
        table_sections: Vec::from_iter(sale.inventory().tables.iter().copied().map(u32::from)),
        post_cutoff_ms: sale.options().limits.post_cutoff_ms(),
        hold_seats_max: limits.hold_seats_max,
        hold_ttl_ms: limits.hold_ttl_ms,
        hold_life_max_ms: limits.hold_lifetime_max_ms,
        has_inventory: *sale.inventory() != Inventory::default(),
        has_groups: sale.policy().groups.is_some(),
        // `add_node_settings` keeps only the destinations that deliver paper tickets.
        paper_carriers: sale.policy().destinations.clone(),
        // `add_node_settings` checks that an email server is configured.
        sends_email: !sale.policy().is_silent,
        waitlist_reserve_ms: sale.options().waitlist_reserve_ms.unwrap_or(0),
        rotating_code_only: sale.policy().is_rotating_only,
        transfer_terms_id: sale.policy().bank_transfer.as_ref().map_or(0, |terms| {
            let terms = format!("{} {}", terms.account.iban, terms.keep_ms());
            xxh3_128(terms.as_bytes()) as u64
        }),
        providers: Vec::from_iter(sale.bank_transfer_offer(now_ms).map(|terms| pb::ProviderOffer {
            name: onsale_core::orders::Payment::BANK_TRANSFER.to_owned(),
            kind: "bank_transfer".to_owned(),
            pay_within_ms: terms.within_ms,
        })),
        real_names: privacy.real_names,
        member_classes: Vec::from_iter(sale.member_classes()),
        presale_until_ms: Some(sale.presale_until_ms()).filter(|at_ms| *at_ms > now_ms).unwrap_or(0),
        membership: crate::members::terms(sale, now_ms),
        sells_gift_cards: sale.sells_gift_cards(),
        donation: donation_terms(sale),
        goods: crate::goods::terms(sale),
        questions: crate::answers::question_messages(sale),
        contact_use: data_use(&privacy.contact),
        holder_use: data_use(&privacy.admission),
        reminder_use: data_use(&privacy.reminder),
        ..pb::SaleOffer::default()
    }
}

fn donation_terms(sale: &Sale) -> Option<pb::DonationTerms> {
    let (terms, limits) = (sale.donation_terms()?, sale.donation_limits()?);
    Some(pb::DonationTerms {
        suggested: terms.suggested_within(limits),
        least: limits.least,
        most: limits.most,
        step: limits.step,
        declaration: terms.declaration.clone(),
    })
}

fn add_tickets(offer: &mut pb::SaleOffer, tickets: &Offer) {
    offer.tickets = tickets.tickets;
    offer.types_open_at_ms = tickets.types_open_at_ms().unwrap_or(0);
    offer.next_batch_ms = tickets.next_batch_ms;
    offer.categories = tickets.categories();
    offer.has_seats = offer.categories.iter().any(|category| category.has_seats);
    offer.ticket_types = tickets.types().map(|(_, kind)| type_offer(kind)).collect();
    if let Some(list) = tickets.list() {
        offer.currency.clone_from(&list.currency);
        offer.decimals = list.decimals.into();
        offer.takes_codes = list.types.iter().any(|kind| kind.audience.needs_code())
            || list.limits.iter().any(|rule| rule.audience.needs_code());
    }
}

fn type_offer(kind: &TicketType) -> pb::TypeOffer {
    let mut names = kind.names.clone();
    names.sort();
    pb::TypeOffer {
        ticket_type: kind.id.clone(),
        names: names.into_iter().map(|(language, name)| pb::LocalName { language, name }).collect(),
        most: kind.most.into(),
        is_for_members: !kind.audience.members.is_empty(),
        pay_up_to: kind.pay_up_to,
        until_ms: kind.until_ms,
    }
}

/// Removes the sections that are not in the sorted list.
fn keep_sections(offer: &mut pb::SaleOffer, listed: &[u16]) {
    offer.named_sections = listed.iter().copied().map(u32::from).collect();
    let is_listed = |section: u32| listed.binary_search(&(section as u16)).is_ok();
    for category in &mut offer.categories {
        category.sections.retain(|it| is_listed(it.section));
        for price in &mut category.prices {
            price.sections.retain(|it| is_listed(it.section));
        }
    }
}

fn names_of(map: &pb::SeatMap, listed: &[u16]) -> PlanNames {
    let sections = listed.iter().filter_map(|it| map.sections.get(usize::from(*it)));
    PlanNames {
        categories: map.categories.clone(),
        sections: sections.map(|it| SectionName { name: it.name.clone() }).collect(),
    }
}

fn add_names(offer: &mut pb::SaleOffer, names: PlanNames) {
    let categories = &mut offer.categories;
    let count = categories.len().max(names.categories.len());
    categories.resize_with(count, pb::CategoryOffer::default);
    for (category, label) in categories.iter_mut().zip(names.categories) {
        (category.name, category.color) = (label.name, label.color);
    }
    offer.section_names = names.sections.into_iter().map(|it| it.name).collect();
}

/// Adds the parts that depend on the configuration of the node that the partner called.
fn add_node_settings(offer: &mut pb::SaleOffer, event: &pb::Event, partners: &Partners) {
    add_payment_providers(offer, event, partners);
    offer.has_gift_offers = true;
    hide_unreliable_bank_transfer(offer, event, partners);
    let (notifier, wallets) = (&partners.config.notifier, &partners.config.wallets);
    let destinations = &mut offer.paper_carriers;
    offer.sends_email &= notifier.sends_email(&event.organiser, destinations);
    offer.takes_opt_in = offer.sends_email;
    destinations.retain(|name| !offer.rotating_code_only && notifier.carries_paper(name));
    crate::season::events::add_to(offer, SaleId(event.event_id), partners);
    offer.basket_events_max = onsale_domain::packages::baskets::EVENTS_MAX as u32;
    offer.apple_wallet = wallets.signer.is_some() && !offer.rotating_code_only;
    offer.google_wallet = wallets.google_api.is_some();
}

/// Lists the event's providers ahead of bank transfer, except those that are disabled or lack the currency.
fn add_payment_providers(offer: &mut pb::SaleOffer, event: &pb::Event, partners: &Partners) {
    let providers = partners.config.providers.offered_by(SaleId(event.event_id));
    // A provider without a live account is a sandbox. A test event without a sandbox gets the built-in one.
    let sandbox = (event.test_mode && providers.iter().all(|it| it.live_account().is_some()))
        .then_some((built_in::NAME, "sandbox"));
    let configured = providers.iter().filter(|it| !it.is_manually_disabled()).filter_map(|provider| {
        let name = provider.name.as_str();
        match provider.live_account() {
            Some(account) => Some((name, account.kind_for(&offer.currency)?)),
            None => Some((name, "sandbox")),
        }
    });
    let offered = sandbox.into_iter().chain(configured).map(|(name, kind)| pb::ProviderOffer {
        name: name.to_owned(),
        kind: kind.to_owned(),
        pay_within_ms: 0,
    });
    let bank_transfer = std::mem::take(&mut offer.providers);
    offer.providers = offered.chain(bank_transfer).collect();
}

/// After a jump in the host's clock, log time (`confirmed_ms`) lags until the jump is confirmed. Meanwhile, this hides
/// bank transfer (the only method with a `pay_within_ms`) if its deadline is unreliable and there is an alternative.
fn hide_unreliable_bank_transfer(offer: &mut pb::SaleOffer, event: &pb::Event, partners: &Partners) {
    let clock = &partners.clock;
    if offer.providers.len() > 1 && !clock.is_confirmed() {
        // The deadline of a bank transfer is in log time, so the buyer could be shown a date that is too close or past.
        let gap_ms = clock.now_ms().saturating_sub(clock.confirmed_ms());
        // Confirming the clock postpones that deadline, which must not move it past the event's start.
        let starts_ms = u64::try_from(event.starts_at_ms).unwrap_or(0);
        let has_reliable_deadline = |within_ms: u64| {
            let until_deadline = clock.confirmed_ms()..clock.now_ms().saturating_add(within_ms);
            within_ms == 0 || (gap_ms < within_ms / 2 && !until_deadline.contains(&starts_ms))
        };
        offer.providers.retain(|it| has_reliable_deadline(it.pay_within_ms));
    }
}
