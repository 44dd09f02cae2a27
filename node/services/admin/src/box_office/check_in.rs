//! Gates: redeeming a ticket, the kit for scanners, their uploads, and the conflicts among those.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};

use actors::SaleHandle;
use domain::after_sale::{EventStatus, Mark};
use domain::check_in::{Reason as Why, Scan};
use domain::command::Service;
use domain::ids::IdempotencyKey;
use domain::rejection::Rejection;
use domain::vault::{Envelope, Purpose, Reading, Tag, Tags};
use domain::{Sale, Ticket, TicketNumber};
use futures::{StreamExt as _, TryStreamExt as _};
use onsale_api::operation::{Answer, Refusal};
use onsale_api::privacy::Field;
use onsale_api::problem::Problem;
use onsale_api::requests::{Redeem, Upload};
use onsale_api::timestamp;
use onsale_engine::seat_names::ticket_place;
use proto::channel::v1::SeatMap;
use serde_json::{Value, json};
use tickets::kit::{Kit, Listed, Passage, Passed, Way};
use tickets::{Claim, CodeKeys, EventKey, NAMESAKES_MAX, TicketId, Verdict};

use crate::Admin;
use crate::box_office::real_names::Named;
use crate::replicas::LOOKED_AT;

const VENUES_MAX: usize = 64;

/// The parts of an event that each scan needs and that never change.
pub struct Venue {
    secret: [u8; 32],
    pub key: EventKey,
    codes: CodeKeys,
    pub map: Arc<SeatMap>,
}

#[derive(Default)]
pub(crate) struct Venues(Mutex<VecDeque<Arc<Venue>>>);

impl Admin {
    pub async fn venue(&self, replica: &SaleHandle, key: IdempotencyKey) -> Answer<Arc<Venue>> {
        let event_id = replica.id().0;
        let secret = match self.look(replica, |sale, _| sale.ticket_secret()).await? {
            Some(secret) => secret,
            None => self.make_secret(event_id, key).await?,
        };
        let kept = || self.venues.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = kept().iter().find(|known| known.secret == secret) {
            return Ok(Arc::clone(known));
        }
        let key = EventKey::new(event_id, secret);
        let venue = Arc::new(Venue {
            secret,
            codes: key.code_keys(),
            key,
            map: self.seat_names(replica).await?,
        });
        let mut kept = kept();
        kept.retain(|known| known.secret != secret);
        kept.push_front(Arc::clone(&venue));
        kept.truncate(VENUES_MAX);
        Ok(venue)
    }

    /// Lets a ticket pass a gate, or says why not.
    ///
    /// Any replica may try, because the log decides. Only the leader refuses: a follower may not know the ticket yet.
    pub async fn redeem(&self, event_id: u64, key: IdempotencyKey, ask: Redeem) -> Answer<Verdict> {
        let mut replica = self.replica(event_id)?;
        let venue = self.venue(&replica, key).await?;
        let mut claim = ask.claim_at(event_id, |code| {
            venue.codes.read(code, self.now_ms(), 0).map(Claim::Code)
        });
        // Another system's barcode can look like a number or a name.
        if !matches!(claim, Ok(Claim::Code(_)))
            && let Some(text) = ask
                .code
                .as_ref()
                .or(ask.number.as_ref())
                .or(ask.name.as_ref())
        {
            let barcode = domain::import::barcode_key(text);
            let imported = self.look(&replica, move |sale, _| Claim::imported_in(sale, barcode));
            claim = imported.await?.map_or(claim, Ok);
        }
        let claim = match claim {
            Ok(claim) => claim,
            Err(fault) => return Ok(fault.into()),
        };
        // The log checks generations, but not to which ticket a medium or a name leads.
        if matches!(claim, Claim::Medium(_) | Claim::Name(_)) || ask.document.is_some() {
            replica = self.proved(event_id).await?;
        }
        let names = match &claim {
            Claim::Name(name) => self.holder_tags(&replica, name).await?,
            _ => Vec::new(),
        };
        let scan_id = ask.scan_id_or(key);
        let passage = Passage {
            scan_id,
            at_ms: 0,
            gate: ask.gate_name(),
            exit: ask.exit,
        };
        let is_number = matches!(claim, Claim::Number(_));
        for attempt in 0..3 {
            let (claim, passed, venue) = (claim.clone(), passage.clone(), Arc::clone(&venue));
            let names = names.clone();
            let look = move |sale: &Sale, at_ms| {
                let scan = Scan::from(&passed);
                let verdict = judge(
                    sale,
                    (&claim, &names),
                    &venue.map,
                    &Passage { at_ms, ..passed },
                );
                let id = verdict.ticket.parse::<TicketId>().ok();
                let scan = id.map(|id| (id, at_door(sale, id, scan)));
                (Named::of(sale, &verdict), verdict, scan)
            };
            let (named, verdict, scan) = self.look(&replica, look).await?;
            if let Some(refusal) = ask.wrong_letters(event_id, &verdict).filter(|_| is_number) {
                return Ok(refusal);
            }
            let verdict = self.check_holder(event_id, &ask, named, verdict).await?;
            match scan.filter(|_| verdict.passes) {
                Some((id, scan)) if self.record_scan(event_id, id, scan.clone()).await? => {
                    return Ok(verdict);
                }
                // A wrong document must count once.
                None if attempt > 0 || ask.document.is_some() => return Ok(verdict),
                _ => replica = self.proved(event_id).await?,
            }
        }
        Ok(Verdict::refusal(Why::Rules, units::message!("gate.limit")))
    }

    /// Returns the name tags of the holders that a typed name means. Holders with that very spelling hide all others.
    async fn holder_tags(&self, replica: &SaleHandle, name: &str) -> Answer<Vec<Tag>> {
        let Some(master) = self.master_of(replica).await? else {
            return Ok(Vec::new());
        };
        let event_id = replica.id().0;
        let mut exact = master
            .equivalent_tags(event_id, Field::Name, name)
            .into_iter();
        let held = move |sale: &Sale, _| exact.find(|tag| sale.held_by(*tag).next().is_some());
        if let Some(tag) = self.look(replica, held).await? {
            return Ok(vec![tag]);
        }
        let mut found = BTreeSet::new();
        for tag in master
            .name_tags(event_id, name)
            .into_iter()
            .chain([Tags::UNFOLDED])
        {
            let mut next = Some(0);
            while let Some(from) = next {
                let (page, after) = self
                    .look(replica, move |sale, _| holders(sale, tag, from))
                    .await?;
                for envelope in page {
                    let holder = master
                        .open(event_id, &envelope)
                        .map_err(Problem::rejected)?;
                    if units::text::person::same(name, &holder.name) {
                        found.insert(envelope.tags.name);
                    }
                }
                next = after;
            }
        }
        Ok(Vec::from_iter(found))
    }

    /// Returns whether the sale has kept the scan.
    async fn record_scan(&self, event_id: u64, id: TicketId, scan: Scan) -> Answer<bool> {
        let record = Service::RecordScan {
            ticket: id.number,
            generation: id.generation,
            scan,
        };
        let refusals = [
            Rejection::EntryRefused,
            Rejection::UnknownTicket,
            Rejection::TooMuchToKeep { max: 0 },
        ];
        match self.serve(event_id, IdempotencyKey(0), record).await {
            Ok(_) => Ok(true),
            Err(Refusal::Problem(problem))
                if refusals
                    .iter()
                    .any(|why| Problem::rejected(*why).reason == problem.reason) =>
            {
                Ok(false)
            }
            Err(failed) => Err(failed),
        }
    }

    /// Records what a gate did without a network, and returns the conflicts on those tickets.
    pub async fn upload_scans(&self, event_id: u64, upload: Upload) -> Answer<Value> {
        // Whole seconds, so that the way here does not count as a wrong clock.
        let shift_ms = upload.clock_ms.map_or(0, |clock_ms| {
            (self.now_ms() as i64).saturating_sub_unsigned(clock_ms) / 1_000 * 1_000
        });
        let (replica, sent) = (self.proved(event_id).await?, upload.scans.len());
        let known = self.look(&replica, move |sale, _| {
            let known = upload
                .scans
                .into_iter()
                .filter_map(|Passed { ticket, passage }| {
                    let id: TicketId = ticket.parse().ok()?;
                    let at_ms = passage.at_ms.saturating_add_signed(shift_ms);
                    let scan = Scan {
                        at_ms,
                        is_offline: true,
                        ..Scan::from(&passage)
                    };
                    id.is_of(sale.nth_order(id.number.order)?)
                        .then(|| (id, at_door(sale, id, scan)))
                });
            known.collect::<Vec<_>>()
        });
        let known = known.await?;
        let numbers: BTreeSet<_> = known.iter().map(|(id, _)| id.number).collect();
        let recording =
            futures::stream::iter(known).map(|(id, scan)| self.record_scan(event_id, id, scan));
        let kept: Vec<bool> = recording.buffer_unordered(128).try_collect().await?;
        let recorded = kept.iter().filter(|kept| **kept).count();
        let conflicts = self
            .look(&replica, |sale, _| conflicts(sale, numbers.into_iter()))
            .await?;
        Ok(json!({ "recorded": recorded, "unknown": sent - recorded, "conflicts": conflicts }))
    }

    pub async fn gate_report(&self, event_id: u64) -> Answer<Value> {
        let replica = self.proved(event_id).await?;
        let (mut all, mut next) = (Vec::new(), Some(TicketNumber::default()));
        while let Some(from) = next {
            let page = self.look(&replica, move |sale, _| {
                let mut numbers = sale.marked(Mark::Offline, from);
                (
                    conflicts(sale, numbers.by_ref().take(LOOKED_AT as usize)),
                    numbers.next(),
                )
            });
            let (found, after) = page.await?;
            all.extend(found);
            next = after;
        }
        let (tickets, entered) = self
            .look(&replica, |sale, _| {
                (sale.tickets_sold(), sale.desk().tally.entered)
            })
            .await?;
        Ok(json!({ "tickets": tickets, "entered": entered, "conflicts": all }))
    }

    /// Returns the keys and rules of an offline bundle, without its tickets.
    pub async fn empty_kit(&self, replica: &SaleHandle, venue: &Venue) -> Answer<Kit> {
        let (keys, made_at_ms) = (venue.codes.kit(), self.now_ms());
        let head = self.look(replica, move |sale, _| Kit {
            made_at_ms,
            is_cancelled: sale.desk().fate == EventStatus::Cancelled,
            real_names: sale.vault().terms().real_names,
            types: sale
                .price_list()
                .iter()
                .flat_map(|(_, known)| &known.list.types)
                .map(|kind| kind.id.clone())
                .collect(),
            ways: sale.policy().entry.ways.iter().cloned().map(Way).collect(),
            offsets: sale.policy().entry.offsets.clone(),
            orders: sale.orders_placed(),
            ..keys
        });
        head.await
    }

    pub async fn kit(&self, event_id: u64, key: IdempotencyKey) -> Answer<Kit> {
        let replica = self.proved(event_id).await?;
        let venue = self.venue(&replica, key).await?;
        let mut kit = self.empty_kit(&replica, &venue).await?;
        let sight = self.sight(event_id);
        for first in (0..kit.orders).step_by(LOOKED_AT as usize) {
            let (numbers, map) = (
                first..kit.orders.min(first + LOOKED_AT),
                Arc::clone(&venue.map),
            );
            let page = self.look(&replica, move |sale, _| {
                let tickets =
                    numbers.filter_map(|number| sale.tickets(sale.nth_order(number)?).ok());
                listed(sale, &map, tickets.flatten())
            });
            for (listed, holder) in page.await? {
                let holder = sight.open(holder.as_ref()).map_err(Problem::rejected)?.name;
                kit.tickets.push(Listed { holder, ..listed });
            }
        }
        if kit.tickets.iter().any(|listed| !listed.holder.is_empty()) {
            self.note_reading(event_id, Reading::Kit).await?;
        }
        Ok(Kit {
            made_at_ms: self.now_ms(),
            ..kit
        })
    }
}

/// Returns a page of the holders' envelopes that have a tag, and the number at which the next page starts.
fn holders(sale: &Sale, tag: Tag, from: u32) -> (Vec<Arc<Envelope>>, Option<u32>) {
    let mut numbers = sale.vault().tagged(tag, from);
    let page = numbers.by_ref().take(LOOKED_AT as usize);
    let page = page.filter_map(|number| sale.vault().get(number));
    let page = page.filter(|kept| kept.origin.purpose() == Purpose::Admission);
    (
        page.map(|kept| Arc::clone(&kept.envelope)).collect(),
        numbers.next(),
    )
}

/// Returns tickets with their holders, which are still sealed.
fn listed(
    sale: &Sale,
    map: &SeatMap,
    tickets: impl Iterator<Item = Ticket>,
) -> Vec<(Listed, Option<Arc<Envelope>>)> {
    let list = |ticket: Ticket| {
        let listed = Listed {
            place: ticket_place(map, ticket.place, ticket.last_section),
            ..Listed::of(sale, &ticket)
        };
        (listed, sale.holder(ticket.number).cloned())
    };
    tickets.map(list).collect()
}

/// Returns a scan with the gate name under which it is recorded.
fn at_door(sale: &Sale, id: TicketId, mut scan: Scan) -> Scan {
    let earlier = sale.stub(id.number).map_or(&[][..], |record| &record.scans);
    scan.gate = tickets::gate_name(&sale.policy().entry, earlier, &scan);
    scan
}

/// `names` are the tags of a claim by name.
fn judge(
    sale: &Sale,
    (claim, names): (&Claim, &[Tag]),
    map: &SeatMap,
    passage: &Passage,
) -> Verdict {
    if sale.desk().fate == EventStatus::Cancelled {
        return Verdict::event_cancelled();
    }
    let linked = |id: &String| {
        sale.marked(Mark::medium(id), TicketNumber::default())
            .next()
    };
    let numbers: Vec<TicketNumber> = match claim {
        Claim::Code(said) => vec![said.ticket.number],
        Claim::Number(number) => vec![*number],
        Claim::Medium(id) => Vec::from_iter(units::text::encodings(id).iter().find_map(linked)),
        Claim::Name(_) => names
            .iter()
            .flat_map(|name| sale.held_by(*name))
            .take(NAMESAKES_MAX)
            .collect(),
    };
    let found: Vec<_> = numbers
        .into_iter()
        .map(|number| sale.ticket(number))
        .collect();
    let was_issued = found
        .iter()
        .any(|found| *found != Err(Rejection::UnknownTicket));
    let found = listed(sale, map, found.into_iter().flatten());
    let found: Vec<Listed> = found.into_iter().map(|(listed, _)| listed).collect();
    Verdict::of(claim, &found, was_issued, &sale.policy().entry, passage)
}

fn conflicts(sale: &Sale, numbers: impl Iterator<Item = TicketNumber>) -> Vec<Value> {
    let at = |scan: &Scan| timestamp::show(scan.at_ms as i64);
    let rows = numbers.flat_map(|number| {
        sale.conflicts(number).into_iter().map(move |conflict| {
            json!({
                "ticket": TicketId::short(number),
                "reason": conflict.reason.name(),
                "gate": conflict.scan.gate,
                "at": at(&conflict.scan),
                "earlier_gate": conflict.earlier.as_ref().map(|scan| &scan.gate),
                "earlier_at": conflict.earlier.as_ref().map(at),
            })
        })
    });
    rows.collect()
}
