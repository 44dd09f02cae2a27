//! Extracts one sale from the logs of its Raft groups: its initial state, and its commands in log order.
//!
//! A sale can *move* between groups, and each move has a number. The source *fences* the sale, so that commands have no
//! effect. The target receives its state in *pieces*, of which the last has a digest, and *opens* it. The source then
//! *discards* its copy. An aborted move *lifts* the fence instead.

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record::{self, Records};
use onsale_actors::codec::{document, rules, snapshot, venue};
use onsale_core::rejection::Phase;
use onsale_core::venue::Venue;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_log::v1 as pb;
use onsale_map::level;
use onsale_map::level::Level;
use prost::Message as _;

pub struct SaleLog {
    /// The sale before any visitor or buyer arrived.
    pub start: Sale,
    /// The packed seat map, which has the names of categories and sections.
    pub layout: Bytes,
    pub lines: Vec<Line>,
}

pub struct Plan {
    pub venue: Venue,
    /// The packed seat map.
    pub layout: Bytes,
}

impl SaleLog {
    /// Returns the last revision of the plan, which has every seat that was ever sold.
    pub(crate) fn last_plan(&self) -> Plan {
        let mut scratch = Scratch::default();
        for line in self.lines.iter().rev() {
            if let Some(Command::Service(service)) = line.request(&mut scratch).map(|it| it.command)
                && let Service::RevisePlan { revision } = &*service
            {
                return Plan { venue: revision.venue.clone(), layout: revision.layout.to_vec().into() };
            }
        }
        let layout = match self.start.plan_version() {
            0 => self.layout.clone(),
            _ => self.start.extensions().plan.layout.to_vec().into(),
        };
        Plan { venue: self.start.venue().clone(), layout }
    }
}

/// One command or level change in the sale's log.
pub struct Line {
    pub at_ms: u64,
    pub body: Body,
}

pub enum Body {
    /// A command in the compact binary encoding.
    Record(Bytes),
    /// A command that is encoded as a protobuf message.
    Document(Box<pb::Document>),
    /// The group's log was raised to this level.
    Level(Level),
}

impl Line {
    /// Decodes the command. Returns `None` for a malformed one, which had no effect on any replica.
    pub fn request<'a>(&'a self, scratch: &'a mut Scratch) -> Option<Request<'a>> {
        match &self.body {
            Body::Record(bytes) => record::decode(bytes, scratch).ok(),
            Body::Document(doc) => document::from_proto(doc, scratch).ok(),
            Body::Level(_) => None,
        }
    }

    /// Returns the encoded identity of the command's author for the audit log, which may be empty.
    pub fn principal(&self) -> &[u8] {
        match &self.body {
            Body::Record(bytes) => record::principal(bytes),
            Body::Document(doc) => &doc.principal,
            Body::Level(_) => &[],
        }
    }
}

/// The part of a sale's log that is in one group, from the sale's creation or arrival until it moves away.
pub struct Segment {
    pub origin: Origin,
    /// The number of the move that brought the sale to this group, or 0.
    pub arrived_by: u32,
    /// The number of the move that has fenced the sale to take it away, or 0.
    pub fenced_by: u32,
    pub lines: Vec<Line>,
    pub commands: usize,
    /// The number of digests that the group recorded during the segment.
    pub digests: u64,
    /// The number of commands before the last digest.
    pub commands_checked: usize,
}

pub enum Origin {
    /// The sale's initial state and its packed seat map.
    Unsold(Box<Sale>, Bytes),
    Move,
    /// A snapshot that was taken after selling had begun.
    Midway,
}

/// Collects a sale's segments from a group's entries. It follows moves between groups as a replica does.
pub struct Extractor {
    sale: u64,
    level: Level,
    segments: Vec<Segment>,
    /// Whether the group currently has the sale. If so, the last segment is still open.
    is_here: bool,
    /// The number of an incoming move whose pieces have all arrived.
    arrived: Option<u32>,
}

impl Extractor {
    pub fn new(sale: u64) -> Extractor {
        Extractor { sale, level: level::FIRST, segments: Vec::new(), is_here: false, arrived: None }
    }

    /// Loads the snapshot that precedes the entries.
    pub fn restore(&mut self, state: Bytes) -> anyhow::Result<()> {
        let group = pb::GroupSnapshot::decode(state).context("cannot decode the snapshot")?;
        self.level = level::from_proto(group.log_level.as_ref())?;
        let arriving = group.arrivals.iter().find(|it| it.sale_id == self.sale);
        let complete = arriving.filter(|it| it.pieces.iter().any(|piece| piece.digest.is_some()));
        self.arrived = complete.map(|it| it.number);
        let Some(part) = group.sales.into_iter().find(|part| part.sale_id == self.sale) else {
            return Ok(());
        };
        ensure!(part.frozen.is_none(), FROZEN);
        let mut start = snapshot::read(part.contents.as_ref(), &part.chapters)?;
        start.raise_level(self.level);
        let (counts, room) = (start.counts(), start.room());
        let visitors = room.map_or(0, |room| room.visitor_counts().joined);
        let origin = if start.phase() == Phase::Announced && counts.orders == 0 && visitors == 0 {
            Origin::Unsold(Box::new(start), part.layout)
        } else {
            Origin::Midway
        };
        let moved = group.moved.iter().find(|it| it.sale_id == self.sale);
        let (arrived_by, fenced_by) = moved.map_or((0, 0), |it| (it.came_by, it.fenced_by));
        self.begin(origin, arrived_by, fenced_by);
        Ok(())
    }

    /// Processes the payload of the next committed entry.
    pub fn add(&mut self, payload: Bytes) -> anyhow::Result<()> {
        use pb::part::Body as Part;
        let entry = pb::Entry::decode(payload).context("cannot decode a log entry")?;
        for part in entry.parts {
            let at_ms = part.at_ms;
            match part.body {
                Some(Part::RaiseLevel(raise)) => {
                    self.level = self.level.max(level::from_proto(Some(&raise))?);
                    self.push_level();
                }
                _ if part.sale_id != self.sale => {}
                Some(Part::CreateSale(create)) => self.create(create),
                Some(Part::Commands(pb::Commands { records, .. })) => {
                    for bytes in Records::new(&records) {
                        self.push(at_ms, Body::Record(records.slice_ref(bytes)));
                    }
                }
                Some(Part::Document(doc)) => {
                    self.push(at_ms, Body::Document(Box::new(doc)));
                }
                // `ReleaseSale` affects only a frozen sale, and `DeleteSale` only one that has sold nothing.
                Some(Part::ReleaseSale(_) | Part::DeleteSale(_)) => {}
                Some(Part::MoveStep(pb::MoveStep { number, step: Some(step) })) => self.apply_move_step(number, step),
                Some(Part::MoveStep(_)) | None => {
                    bail!("its log was written by a newer version. Use that version of onsale.")
                }
            }
        }
        Ok(())
    }

    /// Records that a digest of the group was verified. Returns whether it covers the sale.
    pub(crate) fn note_digest(&mut self) -> bool {
        if let Some(segment) = self.current() {
            segment.digests += 1;
            segment.commands_checked = segment.commands;
        }
        self.is_here
    }

    /// Returns the segments in log order.
    pub fn finish(self) -> Vec<Segment> {
        self.segments
    }

    fn apply_move_step(&mut self, number: u32, step: pb::move_step::Step) {
        use pb::move_step::Step;
        let has_arrived = self.arrived == Some(number);
        // Arms with `None` are the target's side of a move, and those with a segment the source's. Other steps are
        // stale or repeated. When the sale resumes, it catches up with the group's level.
        match (step, self.current()) {
            // Moves are numbered from 1, because 0 means "no move" in a segment.
            _ if number == 0 => {}
            (Step::Piece(piece), None) if piece.digest.is_some() => self.arrived = Some(number),
            (Step::Open(_), None) if has_arrived => {
                self.arrived = None;
                self.begin(Origin::Move, number, 0);
                self.push_level();
            }
            (Step::Discard(_), None) if has_arrived => self.arrived = None,
            (Step::Fence(fence), Some(segment)) if segment.fenced_by == 0 && segment.arrived_by == fence.came_by => {
                segment.fenced_by = number;
            }
            (Step::Lift(_), Some(segment)) if segment.fenced_by == number => {
                segment.fenced_by = 0;
                self.push_level();
            }
            (Step::Discard(_), Some(segment)) if segment.fenced_by == number => self.is_here = false,
            _ => {}
        }
    }

    /// Ignores an invalid or duplicate creation, as replicas do.
    fn create(&mut self, create: pb::CreateSale) {
        let plan = create.venue.as_ref().and_then(venue::from_proto);
        let sale_rules = create.rules.as_ref().and_then(rules::from_proto);
        if !self.is_here
            && let Some((plan, sale_rules)) = plan.zip(sale_rules)
            && let Ok(start) = Sale::new(&plan, sale_rules, create.hash_seed, self.level)
        {
            self.begin(Origin::Unsold(Box::new(start), create.layout), 0, 0);
        }
    }

    fn begin(&mut self, origin: Origin, arrived_by: u32, fenced_by: u32) {
        self.is_here = true;
        self.segments.push(Segment {
            origin,
            arrived_by,
            fenced_by,
            lines: Vec::new(),
            commands: 0,
            digests: 0,
            commands_checked: 0,
        });
    }

    fn current(&mut self) -> Option<&mut Segment> {
        self.segments.last_mut().filter(|_| self.is_here)
    }

    fn push_level(&mut self) {
        self.push(0, Body::Level(self.level));
    }

    /// Appends a line, unless the sale is fenced, in which case commands have no effect.
    fn push(&mut self, at_ms: u64, body: Body) {
        if let Some(segment) = self.current().filter(|segment| segment.fenced_by == 0) {
            segment.commands += usize::from(!matches!(body, Body::Level(_)));
            segment.lines.push(Line { at_ms, body });
        }
    }
}

pub(crate) const FROZEN: &str = "its sale was frozen by an internal error, which a replay cannot reproduce";
