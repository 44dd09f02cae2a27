//! Checks tickets in at the gates, builds the bundle ([`Kit`]) with which scanners work offline, and records their
//! uploaded scans. A conflict is an offline scan that the sale would have refused.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};

use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _};
use onsale_actors::SaleHandle;
use onsale_admin::order_scope::Subject;
use onsale_admin::replicas::PAGE_SIZE;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::box_office::check_in::{GetOfflineBundle, RedeemTicket, UploadScans};
use onsale_api::privacy::Field;
use onsale_api::problem::Problem;
use onsale_api::requests::Redeem;
use onsale_api::responses::{Conflict, Uploaded};
use onsale_api::text::time_text;
use onsale_core::check_in::{Reason, Scan};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::{Ticket, TicketNumber};
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::orders::TicketIndexKey;
use onsale_domain::orders::vault::{DisclosureKind, Envelope, Purpose, Tag, Tags};
use onsale_domain::sale::after_sale::EventStatus;
use onsale_engine::seat_names::ticket_seat_name;
use onsale_proto::channel::v1::SeatMap;
use onsale_tickets::bundle::{Kit, Listed, OfflineBundle, Passage, Passed, Way, season_code_hash};
use onsale_tickets::{Claim, CodeKeys, EventKey, NAME_MATCHES_MAX, TicketId, Verdict};
use onsale_units::{lock, message};

use crate::real_names::HolderRecord;
use crate::{BoxOfficeAdmin, pairing};

const VENUES_MAX: usize = 64;
const TWO_WEEKS_MS: u64 = 14 * 86_400_000;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::upload_scans);
    routes.add(BoxOfficeAdmin::get_offline_bundle);
}

/// The parts of an event that each scan needs and that never change.
pub struct Venue {
    secret: [u8; 32],
    pub key: EventKey,
    codes: CodeKeys,
    pub map: Arc<SeatMap>,
}

#[derive(Default)]
pub(crate) struct VenueCache(Mutex<VecDeque<Arc<Venue>>>);

/// Returns the entry rules for an offline bundle. Of a long calendar, it leaves out the slots that have no tickets and
/// are more than two weeks away.
fn offline_rules(sale: &Sale, now_ms: u64) -> Vec<Way> {
    let is_long = sale.slots().len() > onsale_core::inventory::SLOTS_MAX;
    let is_needed = |section: u16| {
        sale.slot(section).is_none_or(|slot| {
            let [_, held, sold] = sale.slot_tally(section);
            held + sold > 0 || slot.starts_ms.abs_diff(now_ms) < TWO_WEEKS_MS
        })
    };
    let rules = sale.policy().entry.rules.iter();
    let rules = rules.filter(|it| !is_long || it.sections.len() != 1 || is_needed(it.sections[0]));
    rules.cloned().map(Way).collect()
}

impl BoxOfficeAdmin {
    /// Returns an event's ticket keys and seat names. Creates its ticket secret on first use.
    pub fn venue<'a>(&'a self, replica: &'a SaleHandle, key: IdempotencyKey) -> BoxFuture<'a, Answer<Arc<Venue>>> {
        Box::pin(async move {
            let event_id = replica.id();
            let (secret, version) = self.node.read(replica, |it, _| (it.ticket_secret(), it.plan_version())).await?;
            let secret = match secret {
                Some(secret) => secret,
                None => self.ensure_secret(event_id, key).await?,
            };
            let cache = || lock(&self.venues.0);
            let is_current = |it: &&Arc<Venue>| it.secret == secret && it.map.version == version;
            if let Some(venue) = cache().iter().find(is_current) {
                return Ok(Arc::clone(venue));
            }
            let key = EventKey::new(event_id, secret);
            let venue =
                Arc::new(Venue { secret, codes: key.code_keys(), key, map: self.node.seat_names(replica).await? });
            let mut cache = cache();
            cache.retain(|venue| venue.secret != secret);
            cache.push_front(Arc::clone(&venue));
            cache.truncate(VENUES_MAX);
            Ok(venue)
        })
    }

    /// The HTTP server calls this itself, because it counts the verdicts.
    pub fn redeem_ticket<'a>(
        &'a self,
        call: &'a Call,
        RedeemTicket { event_id, body }: RedeemTicket,
    ) -> BoxFuture<'a, Answer<Verdict>> {
        Box::pin(async move {
            let request = body.checked()?;
            pairing::check_gates(&self.node, &call.caller, [request.gate.as_str()])?;
            // The console, the door page and `onsale gate` mark what a person has typed.
            let is_typed = call.query_string == "typed=true";
            let typed = request.number.clone().filter(|_| is_typed || !self.accepts_bare_numbers());
            // A code or a wristband shows that the visitor is present. A name or a number would search others' orders.
            if request.name.is_some() || request.number.is_some() {
                self.node.check_in_scope(&call.caller, event_id, Subject::AllOrders).await?;
            }
            match self.bare_number_refusal(event_id, typed).await? {
                Some(refusal) => Ok(refusal),
                None => self.redeem_at_door(event_id, call.key, request).await,
            }
        })
    }

    /// Checks a ticket in or out at a gate, or returns the reason for refusing it.
    ///
    /// Any replica may try to admit a ticket, because the log has the final say. Only the leader refuses one, because a
    /// follower may not know the ticket yet.
    pub(crate) async fn redeem(&self, event_id: SaleId, key: IdempotencyKey, request: Redeem) -> Answer<Verdict> {
        let mut replica = self.node.replica(event_id)?;
        let venue = self.venue(&replica, key).await?;
        // The claim is what the visitor presents: a barcode, a ticket number, a name, or a wristband (`Medium`).
        let mut claim =
            request.claim_at(event_id, |code| venue.codes.verify(code, self.node.now_ms(), 0).map(Claim::Code));
        // Unless the input is one of our own codes, look it up among the imported barcodes, which can resemble a ticket
        // number or a name.
        let texts = [&request.code, &request.number, &request.name];
        if !matches!(claim, Ok(Claim::Code(_)))
            && let Some(text) = texts.iter().find_map(|text| text.as_ref())
        {
            let text = onsale_tickets::recover_season_code(text);
            // A follower may not know the current season code yet.
            if onsale_domain::packages::seasons::card::is_code(&text) {
                replica = self.node.fresh_replica(event_id).await?;
            }
            claim = self.node.read(&replica, move |sale, _| Claim::unsigned_in(sale, &text)).await?.map_or(claim, Ok);
        }
        let claim = match claim {
            Ok(claim) => claim,
            Err(error) => return Ok(error.into()),
        };
        // Recording a scan fails if the ticket has been reissued, so a stale read of a barcode is harmless. But it does
        // not check which ticket a wristband, name or identity document belongs to, so those need an up-to-date
        // replica.
        if matches!(claim, Claim::Medium(_) | Claim::Name(_)) || request.document.is_some() {
            replica = self.node.fresh_replica(event_id).await?;
        }
        let names = match &claim {
            Claim::Name(name) => self.holder_tags(&replica, name).await?,
            _ => Vec::new(),
        };
        let scan_id = request.scan_id_or(key);
        let passage = Passage {
            scan_id,
            at_ms: 0, // Set from the sale's clock in each attempt.
            gate: request.gate_name(),
            exit: request.exit,
        };
        let is_number = matches!(claim, Claim::Number(_));
        // Check the claim against the replica, then record the scan through the log. A first refusal, or a scan that
        // the log rejects, may be due to stale state, so it is retried on the up-to-date leader.
        for attempt in 0..3 {
            let (claim, passage, venue) = (claim.clone(), passage.clone(), Arc::clone(&venue));
            let names = names.clone();
            let typed = request.number.clone().filter(|_| is_number);
            let unconfirmed_ms = self.node.unconfirmed_ms();
            let check = move |sale: &Sale, at_ms| {
                let scan = Scan::from(&passage);
                let check_at =
                    |at_ms| check_claim(sale, &claim, &names, &venue.map, &Passage { at_ms, ..passage.clone() });
                let mut verdict = check_at(at_ms);
                let id = verdict.ticket.parse::<TicketId>().ok();
                if let Some(later_ms) = unconfirmed_ms.filter(|_| !verdict.passes)
                    && id.is_some_and(|id| sale.may_scan_by_system_clock(id.number))
                {
                    verdict = check_at(later_ms);
                }
                // A typed number includes check letters, which must match the ticket that was found.
                let refusal = id
                    .zip(typed)
                    .and_then(|(id, typed)| id.number_refusal(event_id, &typed, sale.number_endings(id.number)));
                let verdict = refusal.unwrap_or(verdict);
                let scan = id.map(|id| (id, with_gate_name(sale, id.number, scan)));
                (HolderRecord::read(sale, &verdict), verdict, scan)
            };
            let (holder, verdict, scan) = self.node.read(&replica, check).await?;
            let verdict = self.check_holder(event_id, &request, holder, verdict).await?;
            match scan.filter(|_| verdict.passes) {
                Some((id, scan)) if self.record_scan(event_id, id, scan.clone()).await? => return Ok(verdict),
                // A refusal by the leader is final. Retrying would also count a wrong identity document twice.
                None if attempt > 0 || request.document.is_some() => return Ok(verdict),
                _ => replica = self.node.fresh_replica(event_id).await?,
            }
        }
        Ok(Verdict::refusal(Reason::Rules, message!("gate.limit")))
    }

    /// Returns whether programs may omit a number's check letters: on a local trial node, or by a kept default.
    fn accepts_bare_numbers(&self) -> bool {
        self.node.parts.settings.has_local_console || self.node.map().keeps(onsale_map::KeptDefault::BareNumbers)
    }

    /// Refuses a typed number without letters if it is that of a valid ticket.
    async fn bare_number_refusal(&self, event_id: SaleId, typed: Option<String>) -> Answer<Option<Verdict>> {
        let Some(text) = typed.filter(|it| !it.contains(char::is_alphabetic)) else { return Ok(None) };
        let check = move |sale: &Sale, _: u64| {
            let number = TicketId::find(sale, event_id, &text)?;
            // An imported barcode can resemble a number.
            if sale.ticket(number).is_err() || Claim::unsigned_in(sale, &text).is_some() {
                return None;
            }
            TicketId::bare_number_refusal(&text)
        };
        self.node.query(event_id, check).await
    }

    /// Returns the search tags of the ticket holders who match a typed name. Names are stored encrypted, and a tag is a
    /// keyed hash by which one can be found. An exact match excludes all others.
    async fn holder_tags(&self, replica: &SaleHandle, name: &str) -> Answer<Vec<Tag>> {
        let Some(master) = self.node.event_master_key(replica).await? else { return Ok(Vec::new()) };
        let event_id = replica.id();
        let mut exact = master.equivalent_tags(event_id, Field::Name, name).into_iter();
        let find_exact = move |sale: &Sale, _| exact.find(|tag| sale.tickets_by_holder(*tag).next().is_some());
        if let Some(tag) = self.node.read(replica, find_exact).await? {
            return Ok(vec![tag]);
        }
        // Tags only narrow down the candidates, so decrypt each one and compare the names.
        let mut found = BTreeSet::new();
        for tag in master.name_tags(event_id, name).into_iter().chain([Tags::UNFOLDED]) {
            let mut next = Some(0);
            while let Some(from) = next {
                let (page, after) = self.node.read(replica, move |sale, _| holders(sale, tag, from)).await?;
                for envelope in page {
                    let holder = master.decrypt_person(event_id, &envelope).map_err(Problem::rejected)?;
                    if onsale_units::text::person::same(name, &holder.name) {
                        found.insert(envelope.tags.name);
                    }
                }
                next = after;
            }
        }
        Ok(Vec::from_iter(found))
    }

    async fn record_scan(&self, event_id: SaleId, id: TicketId, scan: Scan) -> Answer<bool> {
        let record = Service::RecordScan { ticket: id.number, generation: id.generation, scan };
        let refusals = [Rejection::EntryRefused, Rejection::UnknownTicket, Rejection::TooMuchToKeep { max: 0 }]
            .map(|rejection| Problem::rejected(rejection).reason);
        match self.node.run_service(event_id, IdempotencyKey::NONE, record).await {
            Ok(_) => Ok(true),
            Err(Refusal::Problem(problem)) if refusals.contains(&problem.reason) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Records the scans that a gate made offline, and returns the conflicts on those tickets.
    async fn upload_scans(&self, call: &Call, UploadScans { event_id, body }: UploadScans) -> Answer<Uploaded> {
        let upload = body.checked()?;
        pairing::check_gates(&self.node, &call.caller, upload.scans.iter().map(|scan| scan.passage.gate.as_str()))?;
        // Correct the scans' times by the gate's clock skew, truncated to whole seconds to ignore network latency.
        let shift_ms = upload
            .clock_ms
            .map_or(0, |clock_ms| (self.node.now_ms() as i64).saturating_sub_unsigned(clock_ms) / 1_000 * 1_000);
        let (replica, total) = (self.node.fresh_replica(event_id).await?, upload.scans.len());
        let scans = self.node.read(&replica, move |sale, _| {
            let scans = upload.scans.into_iter().filter_map(|Passed { ticket, passage }| {
                let id: TicketId = ticket.parse().ok()?;
                let at_ms = passage.at_ms.saturating_add_signed(shift_ms);
                let scan = Scan { at_ms, is_offline: true, ..Scan::from(&passage) };
                id.matches_order(sale.nth_order(id.number.order)?).then(|| (id, with_gate_name(sale, id.number, scan)))
            });
            scans.collect::<Vec<_>>()
        });
        let scans = scans.await?;
        let numbers: BTreeSet<_> = scans.iter().map(|(id, _)| id.number).collect();
        let recording = futures::stream::iter(scans).map(|(id, scan)| self.record_scan(event_id, id, scan));
        let accepted: Vec<bool> = recording.buffer_unordered(128).try_collect().await?;
        let recorded = accepted.iter().filter(|accepted| **accepted).count();
        let conflicts = self.node.read(&replica, |sale, _| conflicts(sale, numbers.into_iter())).await?;
        Ok(Uploaded { recorded: recorded as u32, unknown: (total - recorded) as u32, conflicts })
    }

    pub(crate) async fn all_conflicts(&self, replica: &SaleHandle) -> Answer<Vec<Conflict>> {
        let (mut all, mut next) = (Vec::new(), Some(TicketNumber::default()));
        while let Some(from) = next {
            let page = self.node.read(replica, move |sale, _| {
                let mut numbers = sale.tickets_indexed_under(TicketIndexKey::Offline, from);
                let page = numbers.by_ref().take(PAGE_SIZE as usize);
                (conflicts(sale, page), numbers.next())
            });
            let (found, after) = page.await?;
            all.extend(found);
            next = after;
        }
        Ok(all)
    }

    /// Returns the keys and rules of an offline bundle, without its tickets.
    pub(crate) async fn empty_offline_bundle(&self, replica: &SaleHandle, venue: &Venue) -> Answer<Kit> {
        let is_plan = self.node.read(replica, |sale, _| sale.membership_plan().is_some());
        if is_plan.await? {
            return Err(Problem::bad_request(message!("members.online")).into());
        }
        if self.node.read(replica, |sale, _| sale.goods_terms().is_some()).await? {
            return Err(Problem::bad_request("goods admit nobody. Record their collection at the counter").into());
        }
        let (keys, made_at_ms) = (venue.codes.to_bundle(), self.node.now_ms());
        let head = self.node.read(replica, move |sale, _| Kit {
            made_at_ms,
            is_cancelled: sale.after_sale_header().status == EventStatus::Cancelled,
            real_names: sale.vault().terms().real_names,
            types: sale
                .price_list()
                .iter()
                .flat_map(|(_, prices)| &prices.list.types)
                .map(|kind| kind.id.clone())
                .collect(),
            ways: offline_rules(sale, made_at_ms),
            reserved_doors: sale.reserved_doors().to_vec(),
            offsets: sale.policy().entry.offsets.clone(),
            orders: sale.orders_placed(),
            ..keys
        });
        head.await
    }

    async fn get_offline_bundle(
        &self,
        call: &Call,
        GetOfflineBundle { event_id }: GetOfflineBundle,
    ) -> Answer<OfflineBundle> {
        let (mut season_codes, mut number_generations) = (BTreeMap::new(), BTreeMap::new());
        let replica = self.node.fresh_replica(event_id).await?;
        let venue = self.venue(&replica, call.key).await?;
        let mut bundle = self.empty_offline_bundle(&replica, &venue).await?;
        let decryptor = self.node.decryptor(event_id);
        for first in (0..bundle.orders).step_by(PAGE_SIZE as usize) {
            let numbers = first..bundle.orders.min(first + PAGE_SIZE);
            let map = Arc::clone(&venue.map);
            let page = self.node.read(&replica, move |sale, _| {
                let tickets = numbers.filter_map(|number| sale.tickets(sale.nth_order(number)?).ok());
                Vec::from_iter(tickets.flatten().map(|ticket| {
                    let (number, listed) = (ticket.number, bundle_entry(sale, &map, &ticket));
                    let holder = sale.holder(number).cloned();
                    (number, listed, holder, season_code_hash(sale, &ticket), sale.number_generation(number))
                }))
            });
            for (number, listed, holder, code, generation) in page.await? {
                if generation > 0 {
                    number_generations.insert(TicketId::short(number), generation);
                }
                season_codes.extend(code.map(|code| (code, listed.id.clone())));
                let holder = decryptor.decrypt(holder.as_ref()).map_err(Problem::rejected)?.name;
                bundle.tickets.push(Listed { holder, ..listed });
            }
        }
        if bundle.tickets.iter().any(|listed| !listed.holder.is_empty()) {
            self.node.audit_read(event_id, DisclosureKind::Bundle).await?;
        }
        bundle.made_at_ms = self.node.now_ms();
        Ok(OfflineBundle { contents: bundle, season_codes, number_generations })
    }
}

/// Returns a page of the encrypted holders with a search tag, and the number at which the next page starts.
fn holders(sale: &Sale, tag: Tag, from: u32) -> (Vec<Arc<Envelope>>, Option<u32>) {
    let mut numbers = sale.vault().tagged(tag, from);
    let page = numbers.by_ref().take(PAGE_SIZE as usize);
    let page = page.filter_map(|number| sale.vault().get(number));
    let page = page.filter(|entry| entry.origin.purpose() == Purpose::Admission);
    let page = page.map(|entry| Arc::clone(&entry.envelope)).collect();
    (page, numbers.next())
}

fn bundle_entry(sale: &Sale, map: &SeatMap, ticket: &Ticket) -> Listed {
    Listed { place: ticket_seat_name(map, ticket.place, ticket.last_section), ..Listed::of(sale, ticket) }
}

pub(crate) fn with_gate_name(sale: &Sale, ticket: TicketNumber, mut scan: Scan) -> Scan {
    let earlier = sale.ticket_record(ticket).map_or(&[][..], |record| &record.scans);
    scan.gate = onsale_tickets::gate_name(&sale.policy().entry, earlier, &scan);
    scan
}

/// Decides whether the presented ticket may pass. If the claim is a name, `names` has the matching holders' tags.
fn check_claim(sale: &Sale, claim: &Claim, names: &[Tag], map: &SeatMap, passage: &Passage) -> Verdict {
    if sale.after_sale_header().status == EventStatus::Cancelled {
        return Verdict::event_cancelled();
    }
    // Cards have their own periods, which `redeem_card` checks. Donations and goods admit nobody.
    if sale.membership_plan().is_some() || sale.kind().is_extra() {
        return Verdict::refusal(Reason::Invalid, message!("gate.unknown"));
    }
    let ticket_of_medium =
        |id: &String| sale.tickets_indexed_under(TicketIndexKey::medium(id), TicketNumber::default()).next();
    let numbers: Vec<TicketNumber> = match claim {
        Claim::Code(code) => vec![code.ticket.number],
        Claim::Number(number) => vec![*number],
        Claim::Medium(id) => Vec::from_iter(onsale_units::text::normal_forms(id).iter().find_map(ticket_of_medium)),
        Claim::Name(_) => names.iter().flat_map(|name| sale.tickets_by_holder(*name)).take(NAME_MATCHES_MAX).collect(),
    };
    let found = Vec::from_iter(numbers.into_iter().map(|number| sale.ticket(number)));
    // Distinguishes a ticket that is no longer valid from one that never existed.
    let was_issued = found.iter().any(|it| *it != Err(Rejection::UnknownTicket));
    let found = Vec::from_iter(found.into_iter().flatten().map(|ticket| bundle_entry(sale, map, &ticket)));
    Verdict::decide(claim, &found, was_issued, &sale.policy().entry, sale.reserved_doors(), passage)
}

fn conflicts(sale: &Sale, numbers: impl Iterator<Item = TicketNumber>) -> Vec<Conflict> {
    let at = |scan: &Scan| time_text(scan.at_ms);
    let rows = numbers.flat_map(|number| {
        sale.conflicts(number).into_iter().map(move |conflict| Conflict {
            ticket: TicketId::short(number),
            reason: conflict.reason.name().into(),
            gate: conflict.scan.gate.clone(),
            at: at(&conflict.scan),
            earlier_gate: conflict.earlier.as_ref().map(|scan| scan.gate.clone()),
            earlier_at: conflict.earlier.as_ref().map(at),
        })
    });
    rows.collect()
}
