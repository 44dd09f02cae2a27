//! A partner's client for the compatibility tests. It holds and buys seats with the unary calls that released clients
//! use.

use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signer as _, SigningKey};
use onsale_audit::waiting_room::hex;
use onsale_cluster::components::{Net, WallClock};
use onsale_proto::channel::v1::{RejectionReason, VisitorPhase};
use onsale_tools::load::call::Id;
use onsale_tools::load::connect::{Bearer, MachineClock, Tcp};
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::{Answer, Call, Client, Line, Run, WaitingRoomClient};

use crate::support::partner::confirm_call;

const TIMEOUT: Duration = Duration::from_secs(60);

pub struct Shop {
    client: Client,
    pub visitors: WaitingRoomClient,
    keys: IdGenerator,
}

#[derive(Debug)]
pub struct Purchase {
    pub order: Id,
    pub seats: Vec<Run>,
}

pub type SaleResult<T> = Result<T, RejectionReason>;

impl Shop {
    pub fn new(nodes: &[String], key: &str) -> Shop {
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let wall: Arc<dyn WallClock> = Arc::new(MachineClock);
        let bearer = Bearer::new(key).unwrap();
        Shop {
            client: Client::unary(&net, nodes, bearer.clone()).unwrap(),
            visitors: WaitingRoomClient::new(&net, nodes, bearer).unwrap(),
            keys: IdGenerator::new(wall.now_ms(), &wall),
        }
    }

    pub fn new_id(&mut self) -> Id {
        self.keys.tick(tokio::time::Instant::now());
        self.keys.next_id()
    }

    /// Sends a call, retrying until the sale accepts or rejects it.
    pub async fn send(&mut self, event: u64, call: Call) -> SaleResult<Vec<Run>> {
        let key = self.new_id();
        match self.client.call(event, key, call, TIMEOUT).await {
            Ok(Answer::Done { seats, .. }) => Ok(seats),
            Ok(Answer::Rejected { why, .. }) => Err(RejectionReason::try_from(i32::from(why.reason)).unwrap()),
            Err(error) => panic!("no answer: {error}"),
        }
    }

    /// Returns the hold's ID and seats. `pass` is empty for an event without a waiting room.
    pub async fn hold(&mut self, event: u64, (buyer, pass): (Id, &str), line: Line) -> SaleResult<(Id, Vec<Run>)> {
        let hold = self.new_id();
        let call = Call::PlaceHold { pass: pass.to_owned(), hold, buyer, ttl_s: 0, lines: vec![line] };
        Ok((hold, self.send(event, call).await?))
    }

    pub async fn buy(&mut self, event: u64, buyer: (Id, &str), line: Line) -> SaleResult<Purchase> {
        let (hold, seats) = self.hold(event, buyer, line).await?;
        let order = self.new_id();
        let confirm = confirm_call(hold, order, "card".to_owned());
        self.send(event, confirm).await?;
        Ok(Purchase { order, seats })
    }

    /// Buys `line` for one new buyer after another, until no such seats are left for this partner.
    pub async fn buy_all(&mut self, event: u64, line: &Line) -> Vec<Run> {
        use RejectionReason::{ChannelQuota, NotEnoughAdjacent, SeatTaken, SoldOut};
        let mut seats = Vec::new();
        loop {
            let buyer = self.new_id();
            match self.buy(event, (buyer, ""), line.clone()).await {
                Ok(bought) => seats.extend(bought.seats),
                Err(SoldOut | ChannelQuota | SeatTaken | NotEnoughAdjacent) => return seats,
                Err(reason) => panic!("{reason:?} for {line:?} after {} seats", seats.len()),
            }
        }
    }

    /// Waits until `count` of these visitors have a pass.
    pub async fn passes(&self, event: u64, visitors: &[Id], count: usize) -> Vec<(Id, String)> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let places = self.visitors.places(event, visitors).await.unwrap();
            let mut passes = Vec::new();
            for (visitor, place) in visitors.iter().zip(&places) {
                if place.phase() != VisitorPhase::Admitted || passes.len() == count {
                    continue;
                }
                let pass = self.visitors.claim(event, visitor).await.unwrap();
                // The pass may have expired in the meantime.
                passes.extend(pass.map(|pass| (*visitor, pass.text)));
            }
            if passes.len() == count {
                return passes;
            }
            assert!(Instant::now() < deadline, "too few are admitted: {places:?}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}

/// Returns the signing key of a partner that runs an external waiting room.
pub fn external_key() -> SigningKey {
    SigningKey::from_bytes(&[5; 32])
}

/// Signs a pass for three tickets with [`external_key`].
pub fn external_pass(event: u64, visitor: &Id) -> String {
    let ends_s = MachineClock.now_ms() / 1000 + 600;
    let sub = hex(visitor);
    let body = format!(r#"{{"evt":{event},"sub":"{sub}","exp":{ends_s},"max":3}}"#);
    let part = |text: &str| URL_SAFE_NO_PAD.encode(text);
    let signed = format!("{}.{}", part(r#"{"alg":"EdDSA","typ":"JWT"}"#), part(&body));
    let signature = external_key().sign(signed.as_bytes()).to_bytes();
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
}
