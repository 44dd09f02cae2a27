//! Watches every command of the actors, and checks that each message takes effect in order and exactly once. It keeps
//! its own lists of packets, and so does not rely on the receivers' deduplication.

use std::collections::BTreeMap;

use onsale_core::ids::SaleId;
use onsale_core::outcome::Outcome;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::protocol::{Channel, DIRECTORY, Serial};

/// Lists of packets, by their sender and receiver.
type Packets = BTreeMap<(SaleId, SaleId), Vec<Serial>>;

#[derive(Default)]
pub(crate) struct MessageMonitor {
    sent: Packets,
    delivered: Packets,
    violations: Vec<String>,
}

impl MessageMonitor {
    /// Applies a command. Each actor's commands must come in the order of its log.
    pub fn apply(
        &mut self,
        actor: SaleId,
        sale: &mut Sale,
        at_ms: u64,
        request: &Request<'_>,
        reference: Option<&str>,
    ) -> Outcome {
        let expected = self.without_repeats(request).map(|request| {
            let mut expected = sale.clone();
            expected.apply(at_ms, &request, &mut Vec::new());
            expected
        });
        let serial = sale.protocol().serial;
        let outcome = match reference {
            Some(reference) => self.apply_referenced(sale, at_ms, request, reference),
            None => sale.apply(at_ms, request, &mut Vec::new()),
        };
        tracing::debug!("{at_ms} {actor:?} {}: {outcome:?}", describe(&request.command));
        if expected.is_some_and(|it| it.revision() != sale.revision() || it.extensions() != sale.extensions()) {
            self.violations.push(format!("a repeated message took effect in {actor:?} at {at_ms}"));
        }
        if sale.protocol().serial != serial {
            for (peer, queue) in &sale.protocol().outgoing {
                let sent = self.sent.entry((actor, *peer)).or_default();
                let last = queue.iter().rposition(|it| Some(&it.serial) == sent.last());
                sent.extend(queue.iter().skip(last.map_or(0, |at| at + 1)).map(|it| it.serial));
            }
        }
        outcome
    }

    /// Also checks that a call which moved seats gets the same answer when it is repeated.
    fn apply_referenced(&mut self, sale: &mut Sale, at_ms: u64, request: &Request<'_>, reference: &str) -> Outcome {
        let apply = |sale: &mut Sale| sale.apply_referenced(at_ms, request, reference, &mut Vec::new());
        let outcome = apply(sale);
        if matches!(&outcome, Outcome::Done(done) if done.seats.seats() > 0) && apply(&mut sale.clone()) != outcome {
            let command = describe(&request.command);
            self.violations.push(format!("a repeated reference got another answer: {command}"));
        }
        outcome
    }

    /// Records a delivery. If it repeats packets, returns the request that must have the same effect.
    fn without_repeats(&mut self, request: &Request<'_>) -> Option<Request<'static>> {
        let Command::Service(service) = &request.command else {
            return None;
        };
        let Service::DeliverMessages { batch } = &**service else {
            return None;
        };
        let delivered = self.delivered.entry((batch.from, batch.to)).or_default();
        let mut fresh = batch.clone();
        fresh.packets.retain(|it| !delivered.contains(&it.serial));
        delivered.extend(fresh.packets.iter().map(|it| it.serial));
        (fresh.packets.len() < batch.packets.len()).then(|| Request {
            partner: request.partner,
            channel: request.channel,
            key: request.key,
            hash: request.hash,
            command: fresh.delivery().into(),
        })
    }

    /// Returns the violations, once nothing is under way. After a loss of data, a packet may be in only one log.
    pub fn check(&self, has_lost_data: bool) -> Vec<String> {
        let mut violations = self.violations.clone();
        for (&(from, to), sent) in self.sent.iter().filter(|_| !has_lost_data) {
            let delivered = self.delivered.get(&(from, to));
            if to != DIRECTORY && delivered != Some(sent) {
                let (sent, delivered) = (sent.len(), delivered.map_or(0, Vec::len));
                let counts = format!("{sent} sent, {delivered} delivered");
                violations.push(format!("the packets from {from:?} to {to:?} differ: {counts}"));
            }
        }
        violations
    }
}

/// Formats a command for the trace, with its messages decoded.
fn describe(command: &Command<'_>) -> String {
    if let Command::Service(service) = command
        && let Service::DeliverMessages { batch } = &**service
    {
        let mut channel = Channel::default();
        let messages = Vec::from_iter(batch.packets.iter().filter_map(|it| channel.accept(it)));
        return format!("from {:?} {messages:?}", batch.from);
    }
    format!("{command:?}")
}
