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
            "The log ends with {open} open. They count as lapsed."
        ));
    }
    if list.others.is_empty() {
        list.say("Requests that the leader refused without a log entry, in a full house, are in no figure.");
        return list.said;
    }
    list.say(
        "The same people come at the same times, and operators act at the same times. Each visitor asks for the same seats \
         as long after being let in, and pays, gives up or returns tickets as long after the hold.",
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
                "Nobody hurries for a shorter hold time, and a hold that lapses before the money comes is lost. \
                 A longer one rescues only buyers whose late attempt to pay is in the log.",
            );
            if meant.extensions > 0 {
                let extensions = count(meant.extensions, "extension");
                self.say(format!("Shops extend holds when they did, and by the time that they named ({extensions}). A shop that \
                     extends just before the deadline loses those holds with a shorter hold time, where it really would not."));
            }
            if meant.own_hold_times > 0 {
                let own = count(meant.own_hold_times, "hold");
                self.say(format!(
                    "Shops named a time of their own for {own}. The new hold time replaces that too."
                ));
            }
        }
        if settings.any(|set| set.prices.is_some()) {
            self.say("Nobody buys more, less or other seats because of the price. The new list holds all night.");
        }
    }

    fn of_room(&mut self) {
        self.say_of(
            "Admission follows the log while about as many seats are free as on the real night. After that, or with another \
             pace, the leader's own control law decides, on a cluster that keeps up",
            |night| Some(format!("from {} on", duration(night.guesses.steered_from_ms?))),
        );
        self.say("Nobody leaves the queue because it is slower.");
        self.say_counted(
            "A visitor who never got in, or only after the sell-out, does what one did who got in, with the same shop and size of \
             party. That includes staying away",
            |guesses| guesses.visitors_never_let_in,
        );
        self.say_counted(
            "A visitor who got in and left no trace stayed away, unless the house was too full just then: the leader refuses \
             such requests without a log entry. Those visitors are taken to have asked",
            |guesses| guesses.visitors_without_trace,
        );
        self.say_of(
            "Admission ends a day after the log does, with visitors still waiting",
            |night| night.guesses.was_cut_off.then(|| "cut off".to_owned()),
        );
    }

    fn of_rush(&mut self) {
        self.say(
            "People who were told \"sold out\" without a log entry are unknown, and nobody is invented for them. Seats that \
             come back late may stay unsold here, so seats, money and buyers turned away are lower bounds.",
        );
        self.say_of(
            "Without a waiting room, a buyer who got seats on the real night and finds none keeps trying",
            |night| {
                let served = grouped(night.guesses.holds_after_waiting);
                let patience = duration(night.settings.patience_ms());
                Some(format!("for {patience}, which serves {served}"))
            },
        );
    }

    fn of_buyers(&mut self) {
        self.say_counted(
            "A buyer whose seats are gone takes the best of their category, else any that are left, which counts as an assumed purchase",
            |guesses| guesses.holds_of_other_seats,
        );
        self.say_counted(
            "A buyer who was refused on the real night and gets a hold here goes on as another buyer of the same shop did",
            |guesses| guesses.holds_never_granted,
        );
        self.say_counted(
            "Buyers who come too late to pay try again as often as those did who really were",
            |guesses| guesses.buyers_who_come_back,
        );
        self.say_counted(
            "A payment that could not begin on the real night is made, in the night's median time",
            |guesses| guesses.payments_never_begun,
        );
        self.say_counted(
            "Blocks, leases and exchanges of seats that are taken here are left out",
            |guesses| guesses.commands_refused,
        );
        self.say_of(
            "The operator stopped the sale when it had sold out, and leaves it open on a night that has not",
            |night| night.guesses.stayed_open.then(|| "left open".to_owned()),
        );
    }
}
