//! Tests that a column is honoured, stops its rows, or gets a note, and that people keep their names. In the files,
//! `|` is a line break.

use onsale_domain::administration::import::Item;

use super::*;

fn preview(name: &str, map: &[&str], file: &str) -> (ImportReport, Changes) {
    Theatre::new().preview(json!({ "kind": name, "map": map }), file.replace('|', "\n"))
}

fn names(changes: &Changes) -> Vec<&str> {
    let people = changes.by_event.values().flatten().filter_map(|it| it.person.as_ref());
    people.map(|it| it.name.as_str()).collect()
}

#[test]
#[rustfmt::skip] // A table.
fn rows_that_are_certainly_invalid_are_skipped_and_counted() {
    for (name, file) in [
        ("orders", "Seat,Status,Blocked|B1,paid,|B2,paid,Yes"),
        ("orders", "Seat,Order status,Attendee status|B1,Completed,Attending|B2,Completed,Refunded"),
        ("orders", "Seat,Is valid|B1,TRUE|B2,FALSE"),
        ("orders", "Order,Seat,Product,Add-on to position ID|1,B1,,|1,,Programme,1"),
        ("guests", "name,approval_status|Ada,approved|Bo,waitlist"),
        ("guests", "Name,RSVP|Ada,Yes|Bo,no"),
        ("vouchers", "Code,Balance,Test mode card,Currency|GIFT-01,5,No,€|GIFT-02,5,Yes,EUR"),
    ] {
        let (report, _) = preview(name, &[], file);
        assert_eq!((report.added, report.skipped, report.error_count), (1, 1, 0), "{file}: {report:?}");
    }
}

#[test]
#[rustfmt::skip] // A table.
fn doubt_stops_its_row_and_names_the_column_until_it_is_mapped() {
    for (name, file, rule, added) in [
        ("orders", "Seat,Status|B1,paid|B2,", "2:=valid", 2),
        ("orders", "Seat,Outcome|B1,|B2,Refunded", "2=skip_if_set", 1),
        ("orders", "Seat,Stan|B1,opłacone|B2,anulowane", "2=ignore", 2),
        ("orders", "Seat,Notes|B1,|B2,refunded 3 Nov", "2=skip_if_set", 1),
        ("vouchers", "Code,Value,Type|GIFT-01,5,|GIFT-02,50,percent", "3=skip_if_set", 1),
        ("orders", "Seat,Stage|B1,paid|B2,on hold", "2=ignore", 2),
        ("orders", "Seat,Refund amount|B1,0.00|B2,12.00", "2=skip_if_set", 1),
        ("orders", "Seat,Product|B1,|B2,Programme", "2:programme=skip", 1),
        ("orders", "Seat,Price,Měna|B1,5,EUR|B2,500,CZK", "3:CZK=skip", 1),
        ("guests", "Name,RSVP|Ada,yes|Bo,maybe", "2:maybe=valid", 2),
        ("guests", "Name,Aantal|Ada,1|Bo,3", "2=quantity", 4),
        ("guests", "Name,Seat,Number of guests|Ada,,1|Bo,,2", "3=companions", 5),
        ("vouchers", "Code,Value,Redeemed on|GIFT-01,5,|GIFT-02,5,May", "3=skip_if_set", 1),
        ("vouchers", "Code,Balance,Valid thru|GIFT-01,5,2030-01-01|GIFT-02,5,2020-01-01", "3=expires", 1),
        ("vouchers", "Code,Balance,Currency|GIFT-01,5,EUR|GIFT-02,5,", "3:=EUR", 2),
    ] {
        let (report, _) = preview(name, &[], file);
        assert_eq!(Vec::from_iter(report.errors.iter().map(|it| it.row)), [3], "{file}: {report:?}");
        assert!(report.errors[0].message.contains(&report.columns.last().unwrap().heading), "{report:?}");
        assert!(!report.mapping.is_complete(), "{file}");
        let (report, _) = preview(name, &[rule], file);
        assert_eq!((report.added, report.error_count, report.mapping.is_complete()), (added, 0, true), "{file}: {report:?}");
    }
}

#[test]
fn foreign_amounts_cannot_be_taken_at_face_value() {
    for (map, file) in [
        (&["3:CZK=EUR"][..], "Code,Balance,Currency|GIFT-01,5,CZK"),
        (&[], "Code,Balance (CZK)|GIFT-01,5"),
        (&[], "Code,Balance (Kč)|GIFT-01,5"),
        (&[], "All amounts in CZK||Code,Balance|GIFT-01,5"),
        (&[], "Code,Balance ($)|GIFT-01,5"),
    ] {
        assert_eq!(preview("vouchers", map, file).0.error_count, 1, "{file}");
    }
}

#[test]
#[rustfmt::skip] // A table.
fn harmless_columns_only_get_a_note() {
    for (name, file) in [
        ("guests", "Name,No.,Age,State,Vegetarian,Notes|Ada,4,7,OK,yes,confirmed|Bo,5,9,CA,no,aisle"),
        ("orders", "Seat,Delivery status,Newsletter,Membership|B1,Sent,Accepted,Active|B2,Pending,Declined,Expired"),
        ("orders", "Seat,Code used,Refunded at,Cancellation insurance|B1,SPRING,,yes|B2,,,no"),
        ("vouchers", "Code,Balance,Valid from,Redeemed|GIFT-01,5,2020-01-01,20|GIFT-02,5,,0"),
    ] {
        let (report, _) = preview(name, &[], file);
        assert_eq!((report.added, report.error_count), (2, 0), "{file}: {report:?}");
        assert!(report.notes.concat().contains(&report.columns.last().unwrap().heading), "{report:?}");
    }
    let dismissed = json!({ "kind": "orders", "columns": "status:0" });
    assert_eq!(Theatre::new().preview(dismissed, "Seat,Status\nB1,pending\n").0.added, 1);
}

#[test]
#[rustfmt::skip] // A table.
fn people_keep_their_names() {
    for (file, expected) in [
        ("Seat,name,first_name,last_name|B1,Dr Ann Lee,Ann,Lee|B2,Bo,Bo,|B3,,Cy,Wu", &["Dr Ann Lee", "Bo", "Cy Wu"][..]),
        ("Seat,First name,Last name|B1,Owen,Owen", &["Owen Owen"]),
        ("Seat,Vorname,Name|B1,Ann,Lee", &["Ann Lee"]),
        ("Order,Seat,Name|1,B1,Ann|1,B2,Bo", &["Ann", "Ann", "Bo"]),
        ("Bestellnummer;Position;Bestelluhrzeit;Termin;Beginn;Name Teilnehmer*in;Sitzbereich;Sitzreihe;Sitzplatz-Nummer;\
          Rechnungsadresse: Name|K7;1;10:00:00;Hamlet;2027-03-02 19:30:00;Bo;Stalls;A;1;Ann", &["Ann", "Bo"]),
    ] {
        let (report, changes) = preview("orders", &[], file);
        assert_eq!(names(&changes), expected, "{report:?}");
    }
}

#[test]
fn exported_order_keeps_its_places_and_its_total() {
    let file = "number,state,places,tickets,total,fees,placed_at,zone,event_id,order_id\
        |1,partly returned,\"Stalls/A/1-2, Pit: 1 standing\",3,102.00,2.00,,UTC,9,K7|2,cancelled,Stalls/A/1,0,0,0,,UTC,9,K8";
    let (report, changes) = preview("orders", &[], file);
    assert_eq!((report.added, report.skipped, report.error_count), (3, 1, 0), "{report:?}");
    let Item::Order { order } = &changes.by_event[&SaleId(1)][0].item else {
        panic!("the first item is not an order");
    };
    assert_eq!(Vec::from_iter(order.tickets.iter().map(|it| it.price)), [3_333, 3_333, 3_334]);
}

#[tokio::test]
async fn corrected_guest_gets_no_second_set_of_tickets() {
    let theatre = Theatre::new();
    let first = "Name,Email\nJon Smyth,jo@example.org\n";
    theatre.import(kind("guests"), first).await.unwrap();
    for (file, errors) in [
        (first.replace("Jon Smyth", "John Smith"), 1),
        (first.replace(".org", ".net"), 1),
        // Two guests can share an address.
        (format!("{first}Ann Smyth,jo@example.org\n"), 0),
        (first.replace("Jon Smyth", "Ada Wu"), 0),
    ] {
        assert_eq!(theatre.preview(kind("guests"), &file).0.error_count, errors, "{file}");
    }
}

#[tokio::test]
async fn changed_seat_is_an_error_without_a_barcode_too() {
    for (name, first) in [
        ("orders", "Order,Seat,Name\nK7,B1,Ada\nK8,B2,Bo\n"),
        ("orders", "Seat,Name\nB1,Ada\nB2,Bo\n"),
        ("guests", "Seat,Name\nB1,Ada\nB2,Bo\n"),
    ] {
        let theatre = Theatre::new();
        theatre.import(kind(name), first).await.unwrap();
        let errors = |file: &str| theatre.preview(kind(name), file).0.error_count;
        assert_eq!([errors(first), errors(&first.replace("B1", "A1"))], [0, 1], "{first}");
    }
}
