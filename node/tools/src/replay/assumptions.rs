//! Lists the assumptions behind the simulated scenarios, and how many people each one affects in each scenario.
//!
//! A *scenario* replays a real sale with other settings, and its [`Guesses`] count where it went beyond the log. The
//! first entry of `Study::scenarios` is the real sale itself.

use super::formatting::{count, duration, format_count};
use super::intentions::Intentions;
use super::study::{Scenario, Study};
use super::what_if::Guesses;

pub fn describe(study: &Study, intent: &Intentions) -> Vec<String> {
    let mut list = List { scenarios: &study.scenarios[1..], sentences: Vec::new() };
    if intent.open_holds > 0 {
        let open = count(intent.open_holds as u64, "hold");
        list.add(format!("The log ends with {open} open. Open holds count as expired."));
    }
    if list.scenarios.is_empty() {
        list.add("Requests that the leader rejected as sold out without a log entry are not counted.");
        return list.sentences;
    }
    list.add(
        "The same people arrive at the same times, and operators act at the same times. \
         Each visitor requests the same seats with the same delay after admission, and \
         pays, gives up or returns tickets with the same delay after the hold.",
    );
    list.add_settings(intent);
    if study.scenarios[0].result.metrics.visitors > 0 {
        list.add_waiting_room();
    } else {
        list.add_no_waiting_room();
    }
    list.add_buyers();
    list.sentences
}

struct List<'a> {
    scenarios: &'a [Scenario],
    sentences: Vec<String>,
}

impl List<'_> {
    fn add(&mut self, sentence: impl Into<String>) {
        self.sentences.push(sentence.into());
    }

    /// Adds a sentence if it applies to any scenario, followed by each such scenario's letter and detail.
    fn add_with(&mut self, sentence: &str, detail: impl Fn(&Scenario) -> Option<String>) {
        let details = ('A'..).zip(self.scenarios);
        let details = details.filter_map(|(letter, scenario)| Some(format!("{letter}: {}", detail(scenario)?)));
        let details: Vec<String> = details.collect();
        if !details.is_empty() {
            self.add(format!("{sentence} ({}).", details.join("; ")));
        }
    }

    fn add_counted(&mut self, sentence: &str, detail: impl Fn(&Guesses) -> u64) {
        self.add_with(sentence, |scenario| Some(detail(&scenario.guesses)).filter(|n| *n > 0).map(format_count));
    }

    fn add_settings(&mut self, intent: &Intentions) {
        let mut settings = self.scenarios.iter().map(|scenario| &scenario.settings);
        if settings.clone().any(|set| set.hold_ttl_ms.is_some()) {
            self.add(
                "A shorter hold time does not make buyers faster, and a hold that expires \
                 before payment is lost. A longer hold time helps only buyers whose late \
                 payment attempt is in the log.",
            );
            if intent.extensions > 0 {
                let extensions = count(intent.extensions, "extension");
                self.add(format!(
                    "Shops extend holds at the original times and by the original durations \
                     ({extensions}). With a shorter hold time, a shop that extends just before \
                     the deadline loses those holds, although in reality it would not."
                ));
            }
            if intent.custom_ttl_holds > 0 {
                let own = count(intent.custom_ttl_holds, "hold");
                self.add(format!(
                    "Shops set their own hold time for {own}. The new hold time overrides \
                     it."
                ));
            }
        }
        if settings.any(|set| set.prices.is_some()) {
            self.add(
                "Prices do not affect how many or which seats people buy. The new price list \
                 applies to the whole sale.",
            );
        }
    }

    fn add_waiting_room(&mut self) {
        self.add_with(
            "Admission follows the log while about as many seats are available as in the \
             real sale. After that, or with a different admission rate, it is simulated \
             for a cluster that is not overloaded",
            |scenario| {
                let start = duration(scenario.guesses.simulated_from_ms?);
                Some(format!("from {start} on"))
            },
        );
        self.add("Nobody leaves the queue because it is slower.");
        self.add_counted(
            "A visitor who was not admitted before the sell-out behaves like an admitted \
             visitor with the same shop and party size, and so may not show up",
            |guesses| guesses.visitors_never_let_in,
        );
        self.add_counted(
            "An admitted visitor with no logged request counts as a no-show, unless too few \
             seats were available at the time. The leader rejects such requests without a \
             log entry, so those visitors are assumed to have requested seats",
            |guesses| guesses.visitors_without_trace,
        );
        self.add_with("Admission ends a day after the log does, with visitors still waiting", |scenario| {
            scenario.guesses.was_cut_off.then(|| "cut off".to_owned())
        });
    }

    fn add_no_waiting_room(&mut self) {
        self.add(
            "Buyers who were rejected as sold out without a log entry are unknown and are \
             not simulated. Seats released late may therefore stay unsold, so seats, \
             revenue and buyers turned away are lower bounds.",
        );
        self.add_with(
            "Without a waiting room, a buyer who got seats in the real sale but finds \
             none in the scenario keeps trying",
            |scenario| {
                let served = format_count(scenario.guesses.holds_after_waiting);
                let patience = duration(scenario.settings.patience_ms());
                Some(format!("for {patience}, which serves {served}"))
            },
        );
    }

    fn add_buyers(&mut self) {
        self.add_counted(
            "A buyer whose seats are taken gets the best available in the same category, or \
             else any remaining seats, which counts as an assumed purchase",
            |guesses| guesses.holds_of_other_seats,
        );
        self.add_counted(
            "A buyer who was rejected in the real sale but gets a hold in the scenario \
             behaves like another buyer from the same shop",
            |guesses| guesses.holds_never_granted,
        );
        self.add_counted(
            "Buyers who miss the payment deadline try again as often as such buyers did in \
             the real sale",
            |guesses| guesses.buyers_who_come_back,
        );
        self.add_counted(
            "A payment that could not start in the real sale succeeds after the median \
             payment time",
            |guesses| guesses.payments_never_begun,
        );
        self.add_counted(
            "Blocks, leases and exchanges are skipped if their seats are taken in the \
             scenario",
            |guesses| guesses.commands_refused,
        );
        self.add_with(
            "The operator stopped the real sale once it had sold out, and leaves it open \
             in a scenario that has not sold out",
            |scenario| scenario.guesses.stayed_open.then(|| "left open".to_owned()),
        );
    }
}
