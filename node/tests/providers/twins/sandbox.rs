//! The real `onsale sandbox-pay`, reached through the server of faults.

use std::path::Path;

use payments::PaymentId;
use payments::account::AccountConfig;
use payments::account::wire::Message;
use payments::sandbox::{RefundState, Standing};
use payments::signature::standard::sign;
use serde_json::json;
use tools::local::ports;

use super::{Books, SECRET, Tally, Twin};
use crate::providers::browser::send;
use crate::providers::server::{Reply, Request, message_of};
use crate::providers::stage::until;

pub struct Sandbox(String);

impl Sandbox {
    pub fn start(api: &str) -> Sandbox {
        let [port, ..] = ports::free(|_| false).unwrap();
        let listen = format!("127.0.0.1:{port}");
        let args = tools::sandbox::Args {
            listen: listen.clone(),
            secret: SECRET.into(),
            news: vec![format!("{api}/news")],
            authority: None,
            misbehave: 0.0,
            seed: 1,
        };
        std::thread::spawn(move || tools::sandbox::run(args).expect("serves"));
        until("the sandbox listens", || {
            std::net::TcpStream::connect(&listen).ok()
        });
        Sandbox(format!("http://{listen}"))
    }

    fn call(&self, method: &str, path: &str, body: String) -> Reply {
        let request = Reply::text(0, body)
            .header("authorization", format!("Bearer {SECRET}"))
            .header("content-type", "application/json");
        send(method, &format!("{}{path}", self.0), &request.message)
    }
}

impl Twin for Sandbox {
    fn account(&self, _: &str, _: &Path) -> Option<AccountConfig> {
        None
    }

    fn answer(&self, books: &mut Books, request: &Request) -> Reply {
        let mut message = message_of(request);
        message
            .headers
            .retain(|(name, _)| !["host", "content-length"].contains(&name.as_str()));
        if request.path() == "/news" {
            if books.is_forger {
                let (id, at) = (
                    request.header("webhook-id"),
                    request.header("webhook-timestamp"),
                );
                message
                    .headers
                    .retain(|(name, _)| name != "webhook-signature");
                message.headers.push((
                    "webhook-signature".into(),
                    sign(b"another", id, at, &message.body),
                ));
            }
            books.news.push(message);
            return Reply::text(204, "");
        }
        if request.path() == "/v1/refunds" {
            let returns = f64::from(books.new_refunds == RefundState::Pending);
            self.call(
                "PUT",
                "/v1/switches",
                json!({ "refund_returns": returns }).to_string(),
            );
        }
        let mut reply = send(
            &request.method,
            &format!("{}{}", self.0, request.target),
            &message,
        );
        reply.message.headers.retain(|(name, _)| name == "location");
        reply
    }

    /// It ends a pending refund by itself, and sends the news.
    fn refund_news(&self, _: &Books, _: usize) -> Option<Message> {
        None
    }

    fn refund_endings(&self) -> &'static [RefundState] {
        &[RefundState::Failed]
    }

    fn tally(&self, _: &Books, payment: PaymentId) -> Tally {
        let reply = self.call("GET", &format!("/v1/payments/{payment}"), String::new());
        let Standing { charges, .. } = serde_json::from_slice(&reply.message.body).unwrap();
        Tally {
            begun: charges.len(),
            charges: charges.iter().map(|charge| charge.amount).collect(),
            refunds: charges
                .iter()
                .flat_map(|charge| &charge.refunds)
                .map(|refund| refund.amount)
                .collect(),
        }
    }
}
