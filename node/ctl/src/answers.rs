//! `orders answers`: shows and corrects an order's answers to the event's questions.

use onsale_api::privacy::answers::NewAnswer;
use onsale_api::requests;
use onsale_core::ids::{OrderId, SaleId};

use crate::client::Client;
use crate::reports::rows;
use crate::{Output, api};

#[derive(clap::Args, Debug)]
pub struct Args {
    /// Event ID or unique name.
    event: SaleId,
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
    let (event_id, order_id) = (args.event, OrderId(requests::id("order", &args.order)?));
    if let Some((question_id, value)) = args.question.clone().zip(args.value.clone()) {
        // Place 0 means the whole order.
        let answers = vec![NewAnswer { question_id, place: args.place.unwrap_or(0), value }];
        client.execute(&api::CorrectAnswers { event_id, order_id, body: api::ChangeAnswers { answers } })?;
    }
    let found = client.json(&api::GetAnswers { event_id, order_id })?;
    let mut text = String::new();
    for answer in rows(&found["answers"]) {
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
