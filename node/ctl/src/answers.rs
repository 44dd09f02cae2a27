//! `orders answers`: shows and corrects an order's answers to the event's questions.

use onsale_api::requests;
use onsale_api::text::id_text;
use serde_json::{Value, json};

use crate::Output;
use crate::client::Client;

#[derive(clap::Args, Debug)]
pub struct Args {
    /// Event ID or unique name.
    event: u64,
    /// Order ID (a UUID).
    order: String,
    /// ID of the question whose answer to set.
    #[arg(long, requires = "value")]
    question: Option<String>,
    /// The new answer. An empty value removes the answer.
    #[arg(long, requires = "question")]
    value: Option<String>,
    /// Position of the ticket in its order, from 1. Omit it for a question about the whole order.
    #[arg(long, requires = "question")]
    place: Option<u16>,
}

pub fn run(client: &Client, args: &Args) -> anyhow::Result<Output> {
    let path = format!("/v1/events/{}/orders/{}/answers", args.event, id_text(requests::id("order", &args.order)?));
    if let Some(id) = &args.question {
        let answer = json!({ "question_id": id, "place": args.place.unwrap_or(0), "value": args.value });
        client.patch::<Value>(&path, &json!({ "answers": [answer] }))?;
    }
    let found: Value = client.get(&path)?;
    let mut text = String::new();
    for answer in found["answers"].as_array().into_iter().flatten() {
        if answer["place"] != 0 {
            text += &format!("ticket {}, ", answer["place"]);
        }
        let [id, label, value] = ["question_id", "label", "value"].map(|key| answer[key].as_str().unwrap_or_default());
        text += &format!("{label} ({id}): {value}\n");
    }
    if text.is_empty() {
        text += "no answers\n";
    }
    Output::new(&found, text)
}
