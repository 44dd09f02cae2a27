//! Lists what an actor waits for, so that operators can see work that is stuck.

use onsale_core::ids::{OrderId, SaleId};

use super::Status;
use crate::sale::Sale;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PendingKind {
    /// The undelivered messages for one peer.
    Message,
    Transaction,
    /// Work that began before log level 4.
    Legacy,
    /// The resolver has yet to run after a reinstatement.
    Reinstatement,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pending {
    pub kind: PendingKind,
    /// The kind of work, such as "exchange".
    pub subject: &'static str,
    pub state: &'static str,
    /// The actors that it waits for.
    pub peers: Vec<SaleId>,
    pub orders: Vec<(SaleId, OrderId)>,
    /// The log time of its latest step, if that is recorded.
    pub since_ms: Option<u64>,
    /// The number of messages, or 1.
    pub count: usize,
}

impl PendingKind {
    pub const ALL: [PendingKind; 4] = [Self::Message, Self::Transaction, Self::Legacy, Self::Reinstatement];

    pub fn name(self) -> &'static str {
        match self {
            Self::Message => "message",
            Self::Transaction => "transaction",
            Self::Legacy => "legacy",
            Self::Reinstatement => "reinstatement",
        }
    }
}

impl Status {
    pub fn name(self) -> &'static str {
        match self {
            Status::Prepared => "prepared",
            Status::Aborted { .. } => "aborted",
            Status::Committed => "committed",
            Status::Reversed { .. } => "reversed",
        }
    }
}

impl Pending {
    pub(crate) fn new(kind: PendingKind, subject: &'static str, since_ms: Option<u64>) -> Pending {
        Pending { kind, subject, state: "waiting", peers: Vec::new(), orders: Vec::new(), since_ms, count: 1 }
    }
}

impl Sale {
    pub fn pending_work(&self, actor: SaleId) -> impl Iterator<Item = Pending> {
        let protocol = self.protocol();
        let messages = protocol.outgoing.iter().map(|(peer, queue)| {
            let since_ms = queue.front().map(|it| it.serial.issued_at_ms());
            Pending {
                peers: vec![*peer],
                count: queue.iter().filter(|it| it.is_last).count(),
                ..Pending::new(PendingKind::Message, "message", since_ms)
            }
        });
        let transactions = protocol.open.values().map(|record| {
            let since_ms = Some(record.changed.issued_at_ms());
            Pending {
                state: record.status.name(),
                peers: if record.is_coordinator() {
                    record.waiting.iter().copied().collect()
                } else {
                    vec![record.plan.coordinator]
                },
                orders: record.plan.orders(),
                ..Pending::new(PendingKind::Transaction, record.plan.work.name(), since_ms)
            }
        });
        let reinstatement = protocol
            .reinstated_at_ms
            .map(|at_ms| Pending::new(PendingKind::Reinstatement, "reinstatement", Some(at_ms)));
        messages.chain(reinstatement).chain(transactions).chain(self.pending_legacy_work(actor))
    }
}
