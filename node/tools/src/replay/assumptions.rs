//! States what the other nights take for granted, and how many people each assumption touches on each of them.

use super::intentions::Intentions;
use super::study::{Column, Study};
use super::what_if::Guesses;
use super::words::{count, duration, grouped};

pub fn of(study: &Study, meant: &Intentions) -> Vec<String> {
    let mut list = List {
        others: &study.nights[1..],
        said: Vec::new(),
    };
    if meant.open_holds > 0 {
        let open = count(meant.open_holds as u64, "hold");
        list.say(format!(
            "The log ends with {open} open. Open holds count as expired."
        ));
    }
    if list.others.is_empty() {
        list.say(
            "Requests that the leader rejected as sold out without a log entry are not counted.",
        );
        return list.said;
    }
    list.say(
        "The same people arrive at the same times, and operators act at the same times. \
         Each visitor requests the same seats with the same delay after admission, and \
         pays, gives up or returns tickets with the same delay after the hold.",
    );
    list.of_settings(meant);
    if study.nights[0].night.figures.visitors > 0 {
        list.of_room();
    } else {
        list.of_rush();
    }
    list.of_buyers();
    list.said
}

struct List<'a> {
    others: &'a [Column],
    said: Vec<String>,
}

impl List<'_> {
    fn say(&mut self, sentence: impl Into<String>) {
        self.said.push(sentence.into());
    }

    /// Says it if any night needs it, with a figure for each that does. Nights are called A, B, C.
    fn say_of(&mut self, sentence: &str, of: impl Fn(&Column) -> Option<String>) {
        let nights = ('A'..).zip(self.others);
        let nights = nights.filter_map(|(letter, night)| Some(format!("{letter}: {}", of(night)?)));
        let nights: Vec<String> = nights.collect();
        if !nights.is_empty() {
            self.say(format!("{sentence} ({}).", nights.join("; ")));
        }
    }

    fn say_counted(&mut self, sentence: &str, of: impl Fn(&Guesses) -> u64) {
        self.say_of(sentence, |night| {
            Some(of(&night.guesses)).filter(|n| *n > 0).map(grouped)
        });
    }

    fn of_settings(&mut self, meant: &Intentions) {
        let mut settings = self.others.iter().map(|night| &night.settings);
        if settings.clone().any(|set| set.hold_ttl_ms.is_some()) {
            self.say(
                "A shorter hold time does not make buyers faster, and a hold that expires \
                 before payment is lost. A longer hold time helps only buyers whose late \
                 payment attempt is in the log.",
            );
            if meant.extensions > 0 {
                let extensions = count(meant.extensions, "extension");
                self.say(format!(
                    "Shops extend holds at the original times and by the original durations \
                     ({extensions}). With a shorter hold time, a shop that extends just before \
                     the deadline loses those holds, although in reality it would not."
                ));
            }
            if meant.own_hold_times > 0 {
                let own = count(meant.own_hold_times, "hold");
                self.say(format!(
                    "Shops set their own hold time for {own}. The new hold time overrides \
                     it."
                ));
            }
        }
        if settings.any(|set| set.prices.is_some()) {
            self.say(
                "Prices do not affect how many or which seats people buy. The new price list \
                 applies to the whole sale.",
            );
        }
    }

    fn of_room(&mut self) {
        self.say_of(
            "Admission follows the log while about as many seats are available as in the \
             real sale. After that, or with a different admission rate, it is simulated \
             for a cluster that is not overloaded",
            |night| {
                Some(format!(
                    "from {} on",
                    duration(night.guesses.steered_from_ms?)
                ))
            },
        );
        self.say("Nobody leaves the queue because it is slower.");
        self.say_counted(
            "A visitor who was not admitted before the sell-out behaves like an admitted \
             visitor with the same shop and party size, and so may not show up",
            |guesses| guesses.visitors_never_let_in,
        );
        self.say_counted(
            "An admitted visitor with no logged request counts as a no-show, unless too few \
             seats were available at the time. The leader rejects such requests without a \
             log entry, so those visitors are assumed to have requested seats",
            |guesses| guesses.visitors_without_trace,
        );
        self.say_of(
            "Admission ends a day after the log does, with visitors still waiting",
            |night| night.guesses.was_cut_off.then(|| "cut off".to_owned()),
        );
    }

    fn of_rush(&mut self) {
        self.say(
            "Buyers who were rejected as sold out without a log entry are unknown and are \
             not simulated. Seats released late may therefore stay unsold, so seats, \
             revenue and buyers turned away are lower bounds.",
        );
        self.say_of(
            "Without a waiting room, a buyer who got seats in the real sale but finds \
             none in the scenario keeps trying",
            |night| {
                let served = grouped(night.guesses.holds_after_waiting);
                let patience = duration(night.settings.patience_ms());
                Some(format!("for {patience}, which serves {served}"))
            },
        );
    }

    fn of_buyers(&mut self) {
        self.say_counted(
            "A buyer whose seats are taken gets the best available in the same category, or \
             else any remaining seats, which counts as an assumed purchase",
            |guesses| guesses.holds_of_other_seats,
        );
        self.say_counted(
            "A buyer who was rejected in the real sale but gets a hold in the scenario \
             behaves like another buyer from the same shop",
            |guesses| guesses.holds_never_granted,
        );
        self.say_counted(
            "Buyers who miss the payment deadline try again as often as such buyers did in \
             the real sale",
            |guesses| guesses.buyers_who_come_back,
        );
        self.say_counted(
            "A payment that could not start in the real sale succeeds after the median \
             payment time",
            |guesses| guesses.payments_never_begun,
        );
        self.say_counted(
            "Blocks, leases and exchanges are skipped if their seats are taken in the \
             scenario",
            |guesses| guesses.commands_refused,
        );
        self.say_of(
            "The operator stopped the real sale once it had sold out, and leaves it open \
             in a scenario that has not sold out",
            |night| night.guesses.stayed_open.then(|| "left open".to_owned()),
        );
    }
}
