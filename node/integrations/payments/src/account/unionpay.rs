//! UnionPay's online gateway, version 5.1.0. A transaction is known by its order number together with its time, so both must
//! follow from what every node knows: a payment has the time of `StartPayment`, and a partial refund the time at which it got
//! its number, so every attempt is the same transaction. UnionPay cannot make a whole refund twice; it has the full hour.

use std::io::Read as _;
use std::ops::RangeInclusive;

use ring::digest::{SHA256, digest};

use super::text::{beijing, missing, plain, query, reason};
use super::wire::{Message, Request};
use super::{
    Account, Begun, Date, Failure, Heard, NO_ORDER, Purchase, Refunding, Shop, Terms, charge, paid,
    unpaid,
};
use crate::PaymentId;
use crate::sandbox::{RefundState, Standing};
use crate::signature::unionpay::{self, Fields, Issuer};
use crate::signature::{Fault, Signer, base64};

const TIME: &str = "%Y%m%d%H%M%S";
const YUAN: &str = "156";
const PURCHASE: &str = "01";
const REFUND: &str = "04";
const HOUR_S: u64 = 3_600;
/// Earlier hours in which a whole refund is looked for when UnionPay refuses it.
const HOURS_BACK: u64 = 24;
const FILE_BYTES_MAX: u64 = 256 << 20;

pub struct Unionpay {
    pub shop: Shop,
    pub api: String,
    pub file_api: String,
    pub merchant_id: String,
    pub signer: Signer,
    /// The serial number of the merchant's certificate, in base 10.
    pub serial: String,
    pub issuer: Issuer,
}

impl Account for Unionpay {
    fn begin_for(&self, terms: &Terms, until_s: u64, _: &Purchase) -> Result<Begun, Failure> {
        let fields = self.signed(&[
            ("txnType", PURCHASE),
            ("txnSubType", "01"),
            ("bizType", "000201"),
            ("channelType", "07"),
            ("orderId", &terms.short_id()?),
            ("txnTime", &beijing(terms.started_s, TIME)),
            ("txnAmt", &terms.amount.to_string()),
            ("currencyCode", YUAN),
            ("payTimeout", &beijing(until_s, TIME)),
            ("frontUrl", &(self.shop.back)(terms)),
            ("backUrl", &self.shop.news),
        ])?;
        let url = format!("{}/gateway/api/frontTransReq.do", self.api);
        Ok(Begun::Form(url, fields.into_iter().collect()))
    }

    fn test(&self) -> Result<(), Failure> {
        self.find(NO_ORDER, self.shop.wire.now_s()).map(drop)
    }

    fn ask(&self, terms: &Terms) -> Result<Standing, Failure> {
        match self.find(&terms.short_id()?, terms.started_s)? {
            Some(found) if state(field(&found, "origRespCode")) == RefundState::Done => {
                purchase(terms.id, &found)
            }
            // After a refused card the buyer may try another on the same page.
            _ => Ok(unpaid(terms.id, true)),
        }
    }

    fn close(&self, terms: &Terms) -> Result<Standing, Failure> {
        // There is no call for it. The page ends at its `payTimeout`, and money that comes before that is late money.
        if terms.id.short().is_none() {
            return Ok(unpaid(terms.id, false));
        }
        Ok(Standing {
            is_open: false,
            ..self.ask(terms)?
        })
    }

    fn refund(&self, refund: &Refunding) -> Result<Standing, Failure> {
        if refund.is_part() {
            return match self.find_refund(refund, [refund.numbered_s])? {
                Some(standing) => Ok(standing),
                None => self.send_refund(refund, refund.numbered_s),
            };
        }
        let hour_s = self.shop.wire.now_s() / HOUR_S * HOUR_S;
        let hours = |backs: RangeInclusive<u64>| {
            let times = backs.map(move |back| hour_s.saturating_sub(back * HOUR_S));
            times.take_while(|at_s| at_s + 2 * HOUR_S > refund.terms.started_s)
        };
        if let Some(standing) = self.find_refund(refund, hours(0..=1))? {
            return Ok(standing);
        }
        match self.send_refund(refund, hour_s) {
            Err(why @ (Failure::Refused(_) | Failure::Blocked(_))) => {
                self.find_refund(refund, hours(2..=HOURS_BACK))?.ok_or(why)
            }
            sent => sent,
        }
    }

    fn hear(&self, news: &Message) -> Result<Heard, Failure> {
        let said: Fields =
            serde_urlencoded::from_bytes(&news.body).map_err(|_| Fault::Unreadable)?;
        unionpay::check(&self.issuer, &said, self.shop.wire.now_s())?;
        // UnionPay signs for all merchants with one key, and any of them can name our address.
        if field(&said, "merId") != self.merchant_id {
            return Err(Fault::Wrong.into());
        }
        let state = state(field(&said, "respCode"));
        let standing = match (
            field(&said, "txnType"),
            PaymentId::from_short(field(&said, "orderId")),
        ) {
            (PURCHASE, Some(payment)) if state == RefundState::Done => {
                Some(purchase(payment, &said)?)
            }
            // A failure is believed only from a query, for the answer to a refused request has the same fields.
            (REFUND, _) if state == RefundState::Done => {
                refunding(&said).map(|refund| refund.stands(state))
            }
            _ => None,
        };
        Ok(standing.map_or(Heard::Nothing, Heard::Stands))
    }

    fn receipt(&self) -> (u16, &'static str) {
        (200, "ok")
    }

    fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        let request = self.request(
            format!("{}/", self.file_api),
            &[
                ("txnType", "76"),
                ("txnSubType", "01"),
                ("bizType", "000000"),
                ("settleDate", &day.strftime("%m%d").to_string()),
                ("txnTime", &beijing(self.shop.wire.now_s(), TIME)),
                ("fileType", "00"),
            ],
        )?;
        let said = self.call(&request.for_file())?;
        match field(&said, "respCode") {
            "00" => {}
            "98" => {
                return Err(Failure::Refused(
                    "respCode 98: there is no file for that day".into(),
                ));
            }
            _ => return Err(failure(&said)),
        }
        let (packed, mut file) = (base64(field(&said, "fileContent"))?, Vec::new());
        let mut unpacked = flate2::read::ZlibDecoder::new(&packed[..]).take(FILE_BYTES_MAX);
        match unpacked.read_to_end(&mut file) {
            Ok(length) if (length as u64) < FILE_BYTES_MAX => Ok(file),
            _ => Err(missing("fileContent")),
        }
    }
}

impl Unionpay {
    fn signed(&self, own: &[(&str, &str)]) -> Result<Fields, Failure> {
        let common = [
            ("version", "5.1.0"),
            ("encoding", "UTF-8"),
            ("signMethod", "01"),
            ("accessType", "0"),
            ("merId", self.merchant_id.as_str()),
            ("certId", self.serial.as_str()),
        ];
        let mut fields: Fields = (common.iter().chain(own))
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect();
        let signature = self
            .signer
            .sign(unionpay::signed_text(&fields).as_bytes())?;
        fields.insert("signature".into(), signature);
        Ok(fields)
    }

    fn request(&self, url: String, own: &[(&str, &str)]) -> Result<Request, Failure> {
        Ok(Request::form(url, query(self.signed(own)?)))
    }

    fn call(&self, request: &Request) -> Result<Fields, Failure> {
        let answer = self.shop.wire.send(request)?;
        if !answer.is_success() {
            return Err(answer.failure("").undecided());
        }
        let said = fields(&String::from_utf8_lossy(&answer.message.body));
        unionpay::check(&self.issuer, &said, self.shop.wire.now_s())?;
        Ok(said)
    }

    /// Returns how a refund stands, if it was sent with one of these times.
    fn find_refund(
        &self,
        refund: &Refunding,
        times_s: impl IntoIterator<Item = u64>,
    ) -> Result<Option<Standing>, Failure> {
        let number = order_number(refund);
        for at_s in times_s {
            if let Some(found) = self.find(&number, at_s)? {
                let paid = field(&found, "txnAmt")
                    .parse()
                    .map_err(|_| missing("txnAmt"));
                return refund
                    .found(state(field(&found, "origRespCode")), paid)
                    .map(Some);
            }
        }
        Ok(None)
    }

    fn send_refund(&self, refund: &Refunding, at_s: u64) -> Result<Standing, Failure> {
        let Refunding { terms, number, .. } = refund;
        let request = self.request(
            format!("{}/gateway/api/backTransReq.do", self.api),
            &[
                ("txnType", REFUND),
                ("txnSubType", "00"),
                ("bizType", "000201"),
                ("channelType", "07"),
                ("orderId", &order_number(refund)),
                ("txnTime", &beijing(at_s, TIME)),
                ("origQryId", &refund.charge),
                ("txnAmt", &refund.amount.to_string()),
                ("backUrl", &self.shop.news),
                // The callback returns it.
                (
                    "reqReserved",
                    &format!("{}.{number}.{}", terms.id, terms.amount),
                ),
            ],
        )?;
        let said = self.call(&request)?;
        match field(&said, "respCode") {
            // Accepted, of unknown outcome, or sent before. The callback or the next query has the result.
            "00" | "03" | "04" | "05" | "12" => Ok(refund.stands(RefundState::Pending)),
            _ => Err(failure(&said)),
        }
    }

    /// Queries a transaction; `None`: UnionPay has none of that number and time.
    fn find(&self, number: &str, at_s: u64) -> Result<Option<Fields>, Failure> {
        let request = self.request(
            format!("{}/gateway/api/queryTrans.do", self.api),
            &[
                ("txnType", "00"),
                ("txnSubType", "00"),
                ("bizType", "000000"),
                ("orderId", number),
                ("txnTime", &beijing(at_s, TIME)),
            ],
        )?;
        let said = self.call(&request)?;
        match field(&said, "respCode") {
            "34" => Ok(None),
            "00" if field(&said, "orderId") == number
                && field(&said, "merId") == self.merchant_id =>
            {
                Ok(Some(said))
            }
            _ => Err(failure(&said).undecided()),
        }
    }
}

/// Classifies a response code. UnionPay knows a request by its order number.
fn failure(said: &Fields) -> Failure {
    let code = field(said, "respCode");
    let why = reason(
        &format!("respCode {code}"),
        field(said, "respMsg"),
        field(said, "orderId"),
    );
    match code {
        // The system is closed or busy.
        "02" | "06" => Failure::Unknown(why),
        // The signature, the merchant's state, its permissions or its balance.
        "11" | "31" | "32" | "64" => Failure::Blocked(why),
        "37" => Failure::Limited(why),
        _ => Failure::Refused(why),
    }
}

fn order_number(Refunding { charge, number, .. }: &Refunding) -> String {
    let hash = hex::encode(digest(&SHA256, format!("{charge}/{number}").as_bytes()));
    format!("R{}", &hash[..31])
}

fn field<'a>(fields: &'a Fields, name: &str) -> &'a str {
    fields.get(name).map_or("", String::as_str)
}

/// Splits an answer. It is not URL-encoded, and a value in braces or brackets may contain `&`.
fn fields(text: &str) -> Fields {
    let mut depth = 0_u32;
    let pairs = text.trim_end_matches(['\r', '\n']).split(|letter| {
        match letter {
            '{' | '[' => depth += 1,
            '}' | ']' => depth = depth.saturating_sub(1),
            _ => {}
        }
        letter == '&' && depth == 0
    });
    (pairs.filter_map(|pair| pair.split_once('=')))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Reads the result of a purchase or a refund. `A6` is a success with a flaw on UnionPay's side.
fn state(code: &str) -> RefundState {
    match code {
        "00" | "A6" => RefundState::Done,
        "" | "03" | "04" | "05" => RefundState::Pending,
        _ => RefundState::Failed,
    }
}

fn purchase(payment: PaymentId, said: &Fields) -> Result<Standing, Failure> {
    let amount = field(said, "txnAmt")
        .parse()
        .map_err(|_| missing("txnAmt"))?;
    let currency = if field(said, "currencyCode") == YUAN {
        "CNY"
    } else {
        ""
    };
    Ok(paid(
        payment,
        vec![charge(plain(field(said, "queryId"))?, amount, currency)],
    ))
}

/// Reads the refund that a callback is about, if it is ours.
fn refunding(said: &Fields) -> Option<Refunding> {
    let mut parts = field(said, "reqReserved").split('.');
    let (id, number) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    Some(Refunding {
        terms: Terms {
            id,
            amount: parts.next()?.parse().ok()?,
            currency: "CNY".into(),
            started_s: 0,
        },
        charge: plain(field(said, "origQryId")).ok()?.to_owned(),
        number,
        amount: field(said, "txnAmt").parse().ok()?,
        numbered_s: 0,
    })
}
