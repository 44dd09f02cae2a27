//! One sale's share of its groups' logs: the sale as it began, and its commands in log order.

use actors::codec::command::Scratch;
use actors::codec::record::{self, Records};
use actors::codec::{document, rules, snapshot, venue};
use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use cluster::level::{self, Level};
use domain::Sale;
use domain::command::Request;
use domain::rejection::Phase;
use prost::Message as _;
use proto::log::v1 as pb;

pub struct SaleLog {
    /// The sale before anybody came.
    pub start: Sale,
    /// The packed seat map, which has the names of categories and sections.
    pub layout: Bytes,
    pub lines: Vec<Line>,
}

pub struct Line {
    pub at_ms: u64,
    pub body: Body,
}

pub enum Body {
    Record(Bytes),
    Document(Box<pb::Document>),
    /// The group's log was raised to this level.
    Level(Level),
}

impl Line {
    /// Decodes the command. A malformed one is `None`: it changed nothing on any replica.
    pub fn request<'a>(&'a self, scratch: &'a mut Scratch) -> Option<Request<'a>> {
        match &self.body {
            Body::Record(bytes) => record::decode(bytes, scratch).ok(),
            Body::Document(written) => document::from_proto(written, scratch).ok(),
            Body::Level(_) => None,
        }
    }

    pub fn byline(&self) -> &[u8] {
        match &self.body {
            Body::Record(bytes) => record::principal(bytes),
            Body::Document(written) => &written.byline,
            Body::Level(_) => &[],
        }
    }
}

/// A sale's time in one group, from its creation or arrival until it leaves.
pub struct Stay {
    pub origin: Origin,
    /// The move that brought it; 0: none did.
    pub came_by: u32,
    /// The move that has ended it; 0: none has.
    pub fenced_by: u32,
    pub lines: Vec<Line>,
    pub commands: usize,
    /// The digests of its group that were recorded meanwhile, and the commands before the last of them.
    pub digests: u64,
    pub commands_checked: usize,
}

pub enum Origin {
    /// The sale before anybody came, and its packed seat map.
    Unsold(Box<Sale>, Bytes),
    Move,
    /// A snapshot of a sale that was under way.
    Midway,
}

/// Collects a sale's stays from the entries of a group. It takes the steps of moves as a replica does.
pub struct Sieve {
    sale: u64,
    level: Level,
    stays: Vec<Stay>,
    /// The group has the sale, which is that of the last stay.
    is_here: bool,
    /// The move whose pieces are all there.
    arrived: Option<u32>,
}

impl Sieve {
    pub fn new(sale: u64) -> Sieve {
        Sieve {
            sale,
            level: level::FIRST,
            stays: Vec::new(),
            is_here: false,
            arrived: None,
        }
    }

    /// Takes the snapshot behind which the entries begin.
    pub fn restore(&mut self, state: Bytes) -> anyhow::Result<()> {
        let group = pb::GroupSnapshot::decode(state).context("cannot decode the snapshot")?;
        self.level = level::read(group.log_level.as_ref())?;
        let arriving = group.arrivals.iter().find(|it| it.sale_id == self.sale);
        let whole = arriving.filter(|it| it.pieces.iter().any(|piece| piece.digest.is_some()));
        self.arrived = whole.map(|it| it.number);
        let mut sales = group.sales.into_iter();
        let Some(part) = sales.find(|part| part.sale_id == self.sale) else {
            return Ok(());
        };
        ensure!(part.frozen.is_none(), FROZEN);
        let mut start = snapshot::read(part.contents.as_ref(), &part.chapters)?;
        start.raise_level(self.level);
        let (counts, room) = (start.counts(), start.room());
        let visitors = room.map_or(0, |room| room.census().joined);
        let origin = if start.phase() == Phase::Announced && counts.orders == 0 && visitors == 0 {
            Origin::Unsold(Box::new(start), part.layout)
        } else {
            Origin::Midway
        };
        let moved = group.moved.iter().find(|it| it.sale_id == self.sale);
        let (came_by, fenced_by) = moved.map_or((0, 0), |it| (it.came_by, it.fenced_by));
        self.begin(origin, came_by, fenced_by);
        Ok(())
    }

    /// Takes the payload of the next committed entry.
    pub fn add(&mut self, payload: Bytes) -> anyhow::Result<()> {
        use pb::part::Body as Said;
        let entry = pb::Entry::decode(payload).context("cannot decode a log entry")?;
        for part in entry.parts {
            let at_ms = part.at_ms;
            match part.body {
                Some(Said::RaiseLevel(raise)) => {
                    self.level = self.level.max(level::read(Some(&raise))?);
                    self.push(0, Body::Level(self.level));
                }
                _ if part.sale_id != self.sale => {}
                Some(Said::CreateSale(create)) => self.create(create),
                Some(Said::Commands(pb::Commands { records, .. })) => {
                    for one in Records::new(&records) {
                        self.push(at_ms, Body::Record(records.slice_ref(one)));
                    }
                }
                Some(Said::Document(written)) => {
                    self.push(at_ms, Body::Document(Box::new(written)));
                }
                // A sale that is not frozen ignores the first, and one that has sold anything the second.
                Some(Said::ReleaseSale(_) | Said::DeleteSale(_)) => {}
                Some(Said::MoveStep(pb::MoveStep {
                    number,
                    step: Some(step),
                })) => self.take_step(number, step),
                Some(Said::MoveStep(_)) | None => {
                    bail!("its log was written by a newer version. Use that version of onsale.")
                }
            }
        }
        Ok(())
    }

    /// Notes that a digest of the group was reached. Returns whether it covers the sale.
    pub fn note_digest(&mut self) -> bool {
        if let Some(stay) = self.stay() {
            stay.digests += 1;
            stay.commands_checked = stay.commands;
        }
        self.is_here
    }

    /// Returns the stays in their sequence.
    pub fn finish(self) -> Vec<Stay> {
        self.stays
    }

    fn take_step(&mut self, number: u32, step: pb::move_step::Step) {
        use pb::move_step::Step;
        let has_arrived = self.arrived == Some(number);
        match (step, self.stay()) {
            _ if number == 0 => {}
            (Step::Piece(piece), None) if piece.digest.is_some() => self.arrived = Some(number),
            (Step::Open(_), None) if has_arrived => {
                self.arrived = None;
                self.begin(Origin::Move, number, 0);
                self.push(0, Body::Level(self.level));
            }
            (Step::Discard(_), None) if has_arrived => self.arrived = None,
            (Step::Fence(fence), Some(stay))
                if stay.fenced_by == 0 && stay.came_by == fence.came_by =>
            {
                stay.fenced_by = number;
            }
            (Step::Lift(_), Some(stay)) if stay.fenced_by == number => {
                stay.fenced_by = 0;
                self.push(0, Body::Level(self.level));
            }
            (Step::Discard(_), Some(stay)) if stay.fenced_by == number => self.is_here = false,
            _ => {}
        }
    }

    /// A creation that replicas refuse, or one that comes twice, changes nothing.
    fn create(&mut self, create: pb::CreateSale) {
        let plan = create.venue.as_ref().and_then(venue::from_proto);
        let terms = create.rules.as_ref().and_then(rules::from_proto);
        if !self.is_here
            && let Some((plan, terms)) = plan.zip(terms)
            && let Ok(mut start) = Sale::new(&plan, terms, create.hash_seed)
        {
            start.raise_level(self.level);
            self.begin(Origin::Unsold(Box::new(start), create.layout), 0, 0);
        }
    }

    fn begin(&mut self, origin: Origin, came_by: u32, fenced_by: u32) {
        self.is_here = true;
        self.stays.push(Stay {
            origin,
            came_by,
            fenced_by,
            lines: Vec::new(),
            commands: 0,
            digests: 0,
            commands_checked: 0,
        });
    }

    fn stay(&mut self) -> Option<&mut Stay> {
        self.stays.last_mut().filter(|_| self.is_here)
    }

    /// Behind a fence nothing has effect.
    fn push(&mut self, at_ms: u64, body: Body) {
        if let Some(stay) = self.stay().filter(|stay| stay.fenced_by == 0) {
            stay.commands += usize::from(!matches!(body, Body::Level(_)));
            stay.lines.push(Line { at_ms, body });
        }
    }
}

pub const FROZEN: &str =
    "its sale was frozen by an internal error, which a replay cannot reproduce";
