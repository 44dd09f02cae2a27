//! News of payments: signed, on their way to any node, late and in any sequence. What nodes would ask for may be lost.

use std::time::Duration;

use bytes::Bytes;
use cluster::types::NodeId;
use onsale_engine::forward::{Forward, Hop};
use payments::PaymentId;
use payments::signature::standard;
use rand::RngExt as _;
use tokio::time::timeout;

use super::{Desk, Event, HOST, Provider, SECRET};
use crate::sim::computer::BEGIN_MS;
use crate::sim::deed::Deed;
use crate::sim::node::news::{PATH, address};

const ANSWER_LIMIT: Duration = Duration::from_secs(3);
/// Later than this is late.
const LATE_MS: u64 = 5_000;

/// How a payment stood when they were written.
pub(super) struct News {
    body: Bytes,
    /// Sent again until a node has taken them: nobody would ask.
    insists: bool,
}

impl Desk {
    /// Tells how a payment stands, some times or never.
    pub(super) fn tell(&mut self, now_ms: u64, id: PaymentId) {
        let times = self.rng.random_range(0..4);
        match times {
            0 => self.count(Deed::NewsLost),
            1 => {}
            _ => self.count(Deed::NewsAgain),
        }
        for _ in 0..times {
            let within_ms = match self.rng.random_range(0..6) {
                0 => {
                    self.count(Deed::NewsLate);
                    LATE_MS..LATE_MS * 4
                }
                1 => 500..LATE_MS,
                _ => 0..500,
            };
            let news = self.write(id, false);
            self.plan(now_ms, within_ms, news);
        }
    }

    /// Tells it until somebody has heard.
    pub(super) fn insist(&mut self, now_ms: u64, id: PaymentId) {
        let news = self.write(id, true);
        self.plan(now_ms, 0..2_000, news);
    }

    fn write(&self, id: PaymentId, insists: bool) -> Event {
        let standing = self.books.standing(id);
        let body = serde_json::to_vec(&standing).unwrap_or_default().into();
        Event::News(News { body, insists })
    }

    /// Sends them later, if anybody has to hear them.
    pub(super) fn put_off(&mut self, now_ms: u64, news: News) {
        if news.insists {
            self.plan(now_ms, 500..2_000, Event::News(news));
        }
    }
}

impl Provider {
    pub(super) async fn send(self, forward: Forward, node: NodeId, news: News) {
        let timestamp = ((BEGIN_MS + self.inner.now.ms()) / 1_000).to_string();
        let signature = standard::sign(SECRET.as_bytes(), "news", &timestamp, &news.body);
        let headers = [
            ("webhook-id", "news"),
            ("webhook-timestamp", timestamp.as_str()),
            ("webhook-signature", signature.as_str()),
        ];
        let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let hop = Hop {
            method: "POST".into(),
            path_and_query: PATH.replace("{provider}", HOST),
            headers: headers.to_vec(),
            body: news.body.clone(),
        };
        let answered = timeout(ANSWER_LIMIT, forward.send(&address(node), hop)).await;
        let status = match answered {
            Ok(Ok(passed)) => passed.status,
            Ok(Err(_)) | Err(_) => 0,
        };
        self.note("news", format_args!("to n{node}: {status}"));
        let now_ms = self.inner.now.ms();
        let mut desk = self.desk();
        desk.sent -= 1;
        if !(200..300).contains(&status) {
            desk.put_off(now_ms, news);
        }
    }
}
