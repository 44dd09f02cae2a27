//! The fields of each kind of import, and the headings by which their columns are recognised.

use onsale_api::imports::ImportKind;
use onsale_units::{Message, message};

/// A field's name, and its alternative column headings in order of preference.
pub(crate) type Field = (&'static str, &'static [&'static str]);

/// The fields in which date-formatted cells are allowed.
pub(crate) const DATES: [&str; 3] = ["event_date", "event_time", "expires"];

#[rustfmt::skip] // A table.
pub(crate) fn for_kind(kind: ImportKind) -> &'static [Field] {
    const ORDER: Field = ("order", &["order number", "order code", "order id", "order no", "order ref", "order reference", "booking", "booking number",
        "booking reference", "booking ref", "reference", "subscription", "subscription number", "bestellnummer", "bestellnr", "bestellung", "auftrag", "commande", "订单号", "订单"]);
    const BARCODE: Field = ("barcode", &["barcode number", "ticket barcode", "ticket secret", "qr code", "ticket code", "secret", "strichcode", "code-barres", "code", "条码", "条形码", "票码"]);
    const DATE: Field = ("event_date", &["performance date", "show date", "start date", "event start", "vorstellungsdatum", "termin", "date", "datum", "performance", "vorstellung", "演出日期", "场次", "日期"]);
    const TIME: Field = ("event_time", &["performance time", "show time", "start time", "time", "uhrzeit", "beginn", "heure", "演出时间", "时间"]);
    const SECTION: Field = ("section", &["seat zone", "zone", "block", "area", "sector", "bereich", "区域", "分区", "sitzbereich"]);
    const ROW: Field = ("row", &["seat row", "row name", "row number", "row no", "table", "reihe", "rangée", "fila", "排", "排号", "sitzreihe"]);
    const SEAT: Field = ("seat", &["seat number", "seat numbers", "seat no", "seat name", "seats", "platz", "sitz", "siège", "座位", "座位号", "座号", "座", "sitzplatz-nummer", "sitzbezeichnung"]);
    const QUANTITY: Field = ("quantity", &["qty", "tickets", "number of tickets", "no of tickets", "party size", "count", "anzahl", "karten", "quantité", "数量", "张数", "人数"]);
    const PLUS: Field = ("companions", &["+1", "+", "plus", "plus one", "plus ones", "plus 1", "begleitung", "随行人数"]);
    const TYPE: Field = ("ticket_type", &["price type", "product", "tariff", "tarif", "ticketart", "票种", "produkt"]);
    const PRICE: Field = ("price", &["price paid", "ticket price", "unit price", "amount", "preis", "betrag", "prix", "票价", "价格", "金额"]);
    const STATUS: Field = ("status", &["ticket status", "order status", "attendee status", "statut", "状态"]);
    const RSVP: Field = ("rsvp", &["rsvp status", "attending", "reply", "response", "status", "zusage", "是否出席", "状态"]);
    const NAME: Field = ("name", &["full name", "customer name", "buyer name", "guest name", "invoice address name", "last name", "surname", "family name", "customer",
        "buyer", "subscriber", "guest", "names", "guests", "nachname", "kunde", "gast", "nom", "姓名", "嘉宾", "rechnungsadresse: name"]);
    const FIRST_NAME: Field = ("first_name", &["given name", "forename", "vorname", "prénom"]);
    const EMAIL: Field = ("email", &["email address", "customer email", "buyer email", "mail", "e-mail-adresse", "courriel", "邮箱", "电子邮箱"]);
    const PHONE: Field = ("phone", &["phone number", "mobile", "telephone", "tel", "telefon", "手机", "手机号", "电话", "telefonnummer"]);
    const ATTENDEE: Field = ("attendee", &["attendee name", "ticket holder", "holder", "teilnehmer", "观演人", "name teilnehmer*in"]);
    const REASON: Field = ("reason", &["purpose", "hold", "hold type", "held for", "grund", "zweck", "motif", "原因", "用途"]);
    const CODE: Field = ("code", &["promo code", "voucher code", "gift card code", "discount code", "coupon code", "access code", "voucher number", "codes", "promo codes", "voucher",
        "gift card", "coupon", "gutscheincode", "gutschein", "rabattcode", "code promo", "优惠码", "兑换码", "券码"]);
    const BALANCE: Field = ("balance", &["remaining balance", "current balance", "open balance", "remaining value", "remaining", "current value", "restwert", "restbetrag", "guthaben",
        "solde", "余额", "aktueller wert", "value", "amount", "wert", "betrag", "金额"]);
    const EXPIRES: Field = ("expires", &["expiry date", "expiry", "expiration date", "valid until", "gültig bis", "有效期", "有效期至", "ablaufdatum"]);
    // `NAME` takes a column of surnames, unless there is one of full names too.
    const LAST_NAME: Field = ("last_name", &["surname", "family name", "nachname"]);
    const CURRENCY: Field = ("currency", &["currency code", "währung", "devise", "币种", "货币"]);
    const TOTAL: Field = ("row_total", &[]);
    const FEES: Field = ("row_fees", &[]);

    match kind {
        ImportKind::HouseSeats => &[SECTION, ROW, SEAT, REASON, DATE, TIME],
        ImportKind::Guests => &[NAME, FIRST_NAME, EMAIL, PHONE, QUANTITY, PLUS, SECTION, ROW, SEAT, TYPE, DATE, TIME, RSVP, LAST_NAME],
        ImportKind::PromoCodes => &[CODE, STATUS, ("uses_left", &[]), ("for_rule", &[]), ("for_ticket_type", &[])],
        ImportKind::Orders => &[ORDER, BARCODE, DATE, TIME, SECTION, ROW, SEAT, QUANTITY, TYPE, PRICE, STATUS, NAME, FIRST_NAME, EMAIL, PHONE, ATTENDEE, LAST_NAME, CURRENCY, TOTAL, FEES],
        ImportKind::SeasonTickets => &[ORDER, BARCODE, SECTION, ROW, SEAT, QUANTITY, TYPE, PRICE, STATUS, NAME, FIRST_NAME, EMAIL, PHONE, ATTENDEE, LAST_NAME, CURRENCY, TOTAL, FEES],
        ImportKind::Vouchers => &[CODE, BALANCE, EXPIRES, STATUS, CURRENCY],
    }
}

pub(crate) fn missing(kind: ImportKind, has: impl Fn(&str) -> bool) -> Option<Message> {
    use ImportKind::*;
    Some(match kind {
        HouseSeats if !has("seat") && !has("row") => message!("import.need_seats"),
        Guests if !has("name") && !has("first_name") && !has("last_name") => message!("import.need_names"),
        Orders | SeasonTickets if !has("order") && !has("barcode") && !has("seat") => message!("import.need_orders"),
        PromoCodes | Vouchers if !has("code") => message!("import.need_codes"),
        Vouchers if !has("balance") => message!("import.need_balances"),
        _ => return None,
    })
}
