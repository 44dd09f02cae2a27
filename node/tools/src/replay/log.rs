//! One sale's share of its group's log: the sale as it began, and its commands in log order.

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
            Body::Record(bytes) => record::byline(bytes),
            Body::Document(written) => &written.byline,
            Body::Level(_) => &[],
        }
    }
}

/// Collects a `SaleLog` from the entries of a group.
pub struct Sieve {
    sale: u64,
    level: Level,
    log: Option<SaleLog>,
    commands: usize,
}

impl Sieve {
    pub fn new(sale: u64) -> Sieve {
        Sieve {
            sale,
            level: level::FIRST,
            log: None,
            commands: 0,
        }
    }

    /// Takes the snapshot behind which the entries begin.
    pub fn restore(&mut self, state: Bytes) -> anyhow::Result<()> {
        let group = pb::GroupSnapshot::decode(state).context("the snapshot is unreadable")?;
        self.level = level::read(group.log_level.as_ref())?;
        let mut sales = group.sales.into_iter();
        let Some(part) = sales.find(|part| part.sale_id == self.sale) else {
            return Ok(());
        };
        ensure!(part.frozen.is_none(), FROZEN);
        let mut start = snapshot::read(part.contents.as_ref(), &part.chapters)?;
        start.raise_level(self.level);
        let (counts, room) = (start.counts(), start.room());
        let visitors = room.map_or(0, |room| room.census().joined);
        ensure!(
            start.phase() == Phase::Announced && counts.orders == 0 && visitors == 0,
            "its on-sale had begun when the backup began, and a snapshot does not tell what people did"
        );
        self.begin(start, part.layout);
        Ok(())
    }

    /// Takes the payload of the next committed entry.
    pub fn add(&mut self, payload: Bytes) -> anyhow::Result<()> {
        use pb::part::Body as Said;
        let entry = pb::Entry::decode(payload).context("an entry is unreadable")?;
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
                _ => bail!("it was moved between groups, or its log is of a later version"),
            }
        }
        Ok(())
    }

    /// Returns the sale's commands so far; `None` before its creation.
    pub fn commands(&self) -> Option<usize> {
        self.log.as_ref().map(|_| self.commands)
    }

    pub fn finish(self) -> anyhow::Result<SaleLog> {
        self.log.context("the backup of its group does not have it")
    }

    /// A creation that replicas refuse, or one that comes twice, changes nothing.
    fn create(&mut self, create: pb::CreateSale) {
        let plan = create.venue.as_ref().and_then(venue::from_proto);
        let terms = create.rules.as_ref().and_then(rules::from_proto);
        if self.log.is_none()
            && let Some((plan, terms)) = plan.zip(terms)
            && let Ok(mut start) = Sale::new(&plan, terms, create.hash_seed)
        {
            start.raise_level(self.level);
            self.begin(start, create.layout);
        }
    }

    fn begin(&mut self, start: Sale, layout: Bytes) {
        self.log = Some(SaleLog {
            start,
            layout,
            lines: Vec::new(),
        });
    }

    fn push(&mut self, at_ms: u64, body: Body) {
        if let Some(log) = &mut self.log {
            self.commands += usize::from(!matches!(body, Body::Level(_)));
            log.lines.push(Line { at_ms, body });
        }
    }
}

pub const FROZEN: &str = "its sale was frozen by a fault, which a replay does not repeat";
