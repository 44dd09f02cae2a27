//! UnionPay's online gateway, version 5.1.0.
//!
//! UnionPay identifies a transaction by its order number and time, so every node must derive the same values on every
//! attempt. A payment uses the time of `StartPayment`, and a partial refund the time at which its number was assigned.
//! A full refund cannot succeed twice, so it uses the start of the current hour.

mod probe;

use std::io::Read as _;
use std::ops::RangeInclusive;

use ring::digest::{SHA256, digest};

use super::changes::{self, Changes, Entry, Origin, ReadStatement};
use super::probe::{Probe, require};
use super::text::{format_beijing_time, missing, query, reason, safe_id};
use super::wire::{FILE_BYTES_MAX, Message, Request};
use super::{
    Account, AccountContext, Date, Failure, NextAction, PaymentTerms, Purchase, RefundRequest, WebhookEvent, awaiting,
    charge, ended_unpaid, paid,
};
use crate::PaymentId;
use crate::sandbox::{PaymentStatus, RefundState};
use crate::signature::unionpay::{self, Fields, Issuer};
use crate::signature::{Signer, VerifyError, base64};

const TIME_FORMAT: &str = "%Y%m%d%H%M%S";
const YUAN: &str = "156";
const PURCHASE: &str = "01";
const REFUND: &str = "04";
const HOUR_S: u64 = 3_600;
/// The number of past hours to search for an existing full refund when UnionPay refuses a new one.
const HOURS_BACK: u64 = 24;

pub struct Unionpay {
    pub context: AccountContext,
    pub api: String,
    pub file_api: String,
    pub merchant_id: String,
    pub signer: Signer,
    /// The serial number of the merchant's certificate, in base 10.
    pub serial: String,
    pub issuer: Issuer,
}

impl Account for Unionpay {
    fn begin(
        &self,
        terms: &PaymentTerms,
        until_s: u64,
        _: &Purchase,
        _fee: Option<i64>,
    ) -> Result<NextAction, Failure> {
        let started = format_beijing_time(terms.started_s, TIME_FORMAT);
        let fields = self.sign(&[
            ("txnType", PURCHASE),
            ("txnSubType", "01"),
            ("bizType", "000201"),
            ("channelType", "07"),
            ("orderId", &terms.short_id()?),
            ("txnTime", &started),
            ("txnAmt", &terms.amount.to_string()),
            ("currencyCode", YUAN),
            ("payTimeout", &format_beijing_time(until_s, TIME_FORMAT)),
            ("frontUrl", &(self.context.return_url)(terms)),
            ("backUrl", &self.context.webhook_url),
        ])?;
        let url = format!("{}/gateway/api/frontTransReq.do", self.api);
        Ok(NextAction::Form(url, fields.into_iter().collect()))
    }

    fn test(&self) -> Result<(), Failure> {
        require(&self.probe(&self.context.webhook_url)?)
    }

    fn probe(&self, webhook_url: &str) -> Result<Vec<Probe>, Failure> {
        probe::run(self, webhook_url)
    }

    fn poll(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure> {
        match self.find(&terms.short_id()?, terms.started_s)? {
            Some(reply) if transaction_state(field(&reply, "origRespCode")) == RefundState::Done => {
                purchase_status(terms.id, &reply)
            }
            // After a refused card the buyer may try another on the same page.
            _ => Ok(awaiting(terms.id)),
        }
    }

    fn close(&self, terms: &PaymentTerms) -> Result<PaymentStatus, Failure> {
        // UnionPay has no close call. The page expires at `payTimeout`; a payment before then is treated as late.
        if terms.id.short().is_none() {
            return Ok(ended_unpaid(terms.id));
        }
        Ok(PaymentStatus { is_open: false, ..self.poll(terms)? })
    }

    fn refund(&self, refund: &RefundRequest) -> Result<PaymentStatus, Failure> {
        if refund.is_partial() {
            return match self.find_refund(refund, [refund.numbered_s])? {
                Some(status) => Ok(status),
                None => self.send_refund(refund, refund.numbered_s),
            };
        }
        let hour_s = self.context.transport.now_s() / HOUR_S * HOUR_S;
        // Maps a range of "hours ago" to the transaction times that earlier attempts would have used. It stops one hour
        // before the hour in which the payment started.
        let hours = |range: RangeInclusive<u64>| {
            let times = range.map(move |ago| hour_s.saturating_sub(ago * HOUR_S));
            times.take_while(|at_s| at_s + 2 * HOUR_S > refund.terms.started_s)
        };
        if let Some(status) = self.find_refund(refund, hours(0..=1))? {
            return Ok(status);
        }
        match self.send_refund(refund, hour_s) {
            // The refusal may mean that an older attempt has already refunded the payment.
            Err(error @ (Failure::Refused(_) | Failure::Blocked(_))) => {
                self.find_refund(refund, hours(2..=HOURS_BACK))?.ok_or(error)
            }
            result => result,
        }
    }

    fn read_webhook(&self, webhook: &Message) -> Result<WebhookEvent, Failure> {
        let reply: Fields = serde_urlencoded::from_bytes(&webhook.body).map_err(|_| VerifyError::Unreadable)?;
        unionpay::check(&self.issuer, &reply, self.context.transport.now_s())?;
        // UnionPay signs for all merchants with one key, and any of them could use our webhook URL.
        if field(&reply, "merId") != self.merchant_id {
            return Err(VerifyError::Wrong.into());
        }
        let state = transaction_state(field(&reply, "respCode"));
        let status = match (field(&reply, "txnType"), PaymentId::from_short(field(&reply, "orderId"))) {
            (PURCHASE, Some(payment)) if state == RefundState::Done => Some(purchase_status(payment, &reply)?),
            // Only a query can prove a failure, because the response to a refused request has the same fields.
            (REFUND, _) if state == RefundState::Done => parse_refund(&reply).map(|refund| refund.status(state)),
            _ => None,
        };
        Ok(status.map_or(WebhookEvent::Nothing, WebhookEvent::Status))
    }

    fn receipt(&self, _webhook: &Message) -> (u16, &'static str) {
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
                ("txnTime", &format_beijing_time(self.context.transport.now_s(), TIME_FORMAT)),
                ("fileType", "00"),
            ],
        )?;
        let reply = self.call(&request.for_file())?;
        match field(&reply, "respCode") {
            "00" => {}
            "98" => return Err(Failure::Refused("respCode 98: there is no file for that day".into())),
            _ => return Err(failure(&reply)),
        }
        let (packed, mut file) = (base64(field(&reply, "fileContent"))?, Vec::new());
        let mut unpacked = flate2::read::ZlibDecoder::new(&packed[..]).take(FILE_BYTES_MAX);
        match unpacked.read_to_end(&mut file) {
            Ok(length) if (length as u64) < FILE_BYTES_MAX => Ok(file),
            _ => Err(missing("fileContent")),
        }
    }

    fn changes(&self, from_s: u64, read: ReadStatement) -> Result<Changes, Failure> {
        let fetch = |day| changes::entries(self.statement(day), &["RESPCODE 98"], read);
        // A settlement day ends at 23:00 in Beijing, which is midnight at UTC+9.
        Changes::of_statement(from_s, self.context.transport.now_s(), 9, fetch, |entry| self.origin(entry))
    }
}

impl Unionpay {
    fn sign(&self, params: &[(&str, &str)]) -> Result<Fields, Failure> {
        let common = [
            ("version", "5.1.0"),
            ("encoding", "UTF-8"),
            ("signMethod", "01"),
            ("accessType", "0"),
            ("merId", self.merchant_id.as_str()),
            ("certId", self.serial.as_str()),
        ];
        let mut fields: Fields =
            (common.iter().chain(params)).map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let signature = self.signer.sign(unionpay::signed_text(&fields).as_bytes())?;
        fields.insert("signature".into(), signature);
        Ok(fields)
    }

    fn request(&self, url: String, params: &[(&str, &str)]) -> Result<Request, Failure> {
        Ok(Request::form(url, query(self.sign(params)?)))
    }

    fn call(&self, request: &Request) -> Result<Fields, Failure> {
        let response = self.context.transport.send(request)?;
        if !response.is_success() {
            return Err(response.failure("").inconclusive());
        }
        let reply = parse_fields(&String::from_utf8_lossy(&response.message.body));
        unionpay::check(&self.issuer, &reply, self.context.transport.now_s())?;
        Ok(reply)
    }

    /// Returns the status of a refund, if it was sent with one of these transaction times.
    fn find_refund(
        &self,
        refund: &RefundRequest,
        times_s: impl IntoIterator<Item = u64>,
    ) -> Result<Option<PaymentStatus>, Failure> {
        let number = order_number(refund);
        for at_s in times_s {
            if let Some(reply) = self.find(&number, at_s)? {
                let amount = field(&reply, "txnAmt").parse().map_err(|_| missing("txnAmt"));
                let state = transaction_state(field(&reply, "origRespCode"));
                return refund.existing_status(state, amount).map(Some);
            }
        }
        Ok(None)
    }

    fn send_refund(&self, refund: &RefundRequest, at_s: u64) -> Result<PaymentStatus, Failure> {
        let RefundRequest { terms, number, .. } = refund;
        let request = self.request(
            format!("{}/gateway/api/backTransReq.do", self.api),
            &[
                ("txnType", REFUND),
                ("txnSubType", "00"),
                ("bizType", "000201"),
                ("channelType", "07"),
                ("orderId", &order_number(refund)),
                ("txnTime", &format_beijing_time(at_s, TIME_FORMAT)),
                ("origQryId", &refund.charge),
                ("txnAmt", &refund.amount.to_string()),
                ("backUrl", &self.context.webhook_url),
                // The webhook echoes this field.
                ("reqReserved", &format!("{}.{number}.{}", terms.id, terms.amount)),
            ],
        )?;
        let reply = self.call(&request)?;
        match field(&reply, "respCode") {
            // Accepted, of unknown outcome, or sent before. The callback or the next query has the result.
            "00" | "03" | "04" | "05" | "12" => Ok(refund.status(RefundState::Pending)),
            _ => Err(failure(&reply)),
        }
    }

    /// Finds out whose refund a statement lists. Only a query returns the payment that Onsale sent with it.
    fn origin(&self, refund: &Entry) -> Result<Origin, Failure> {
        let hash = refund.request.strip_prefix('R').unwrap_or_default();
        if hash.len() != 31 || !hash.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f')) {
            return Ok(Origin::Outside(refund.id.clone()));
        }
        // A query ID contains the transaction's time, without the century.
        let time = format!("20{}", refund.id.get(2..14).unwrap_or_default());
        let own = self.find_at(&refund.request, &time)?.and_then(|reply| parse_refund(&reply));
        Ok(own.map_or(Origin::Unassigned, |it| Origin::Own(it.terms.id, it.number)))
    }

    /// Queries a transaction. Returns `None` if UnionPay has none with that number and time.
    fn find(&self, number: &str, at_s: u64) -> Result<Option<Fields>, Failure> {
        self.find_at(number, &format_beijing_time(at_s, TIME_FORMAT))
    }

    fn find_at(&self, number: &str, time: &str) -> Result<Option<Fields>, Failure> {
        let request = self.request(
            format!("{}/gateway/api/queryTrans.do", self.api),
            &[("txnType", "00"), ("txnSubType", "00"), ("bizType", "000000"), ("orderId", number), ("txnTime", time)],
        )?;
        let reply = self.call(&request)?;
        match field(&reply, "respCode") {
            "34" => Ok(None),
            "00" if field(&reply, "orderId") == number && field(&reply, "merId") == self.merchant_id => Ok(Some(reply)),
            _ => Err(failure(&reply).inconclusive()),
        }
    }
}

/// Classifies a response code. The order number serves as the request ID.
fn failure(reply: &Fields) -> Failure {
    let code = field(reply, "respCode");
    let reason = reason(&format!("respCode {code}"), field(reply, "respMsg"), field(reply, "orderId"));
    match code {
        // The system is closed or busy.
        "02" | "06" => Failure::Unknown(reason),
        // There is a problem with the signature, or with the merchant's state, permissions or balance.
        "11" | "31" | "32" | "64" => Failure::Blocked(reason),
        "37" => Failure::Limited(reason),
        _ => Failure::Refused(reason),
    }
}

fn order_number(RefundRequest { charge, number, .. }: &RefundRequest) -> String {
    let hash = hex::encode(digest(&SHA256, format!("{charge}/{number}").as_bytes()));
    format!("R{}", &hash[..31])
}

fn field<'a>(fields: &'a Fields, name: &str) -> &'a str {
    fields.get(name).map_or("", String::as_str)
}

/// Parses a response. It is not URL-encoded, and a value in braces or brackets may contain `&`.
fn parse_fields(text: &str) -> Fields {
    let mut depth = 0_u32;
    let pairs = text.trim_end_matches(['\r', '\n']).split(|letter| {
        match letter {
            '{' | '[' => depth += 1,
            '}' | ']' => depth = depth.saturating_sub(1),
            _ => {}
        }
        letter == '&' && depth == 0
    });
    (pairs.filter_map(|pair| pair.split_once('='))).map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Reads the result of a purchase or a refund. `A6` is a success with a flaw on UnionPay's side.
fn transaction_state(code: &str) -> RefundState {
    match code {
        "00" | "A6" => RefundState::Done,
        "" | "03" | "04" | "05" => RefundState::Pending,
        _ => RefundState::Failed,
    }
}

fn purchase_status(payment: PaymentId, reply: &Fields) -> Result<PaymentStatus, Failure> {
    let amount = field(reply, "txnAmt").parse().map_err(|_| missing("txnAmt"))?;
    let currency = if field(reply, "currencyCode") == YUAN { "CNY" } else { "" };
    let id = safe_id(field(reply, "queryId"))?;
    Ok(paid(payment, vec![charge(id, amount, currency)]))
}

/// Reads the refund that a callback is about, if it is ours.
fn parse_refund(reply: &Fields) -> Option<RefundRequest> {
    let mut parts = field(reply, "reqReserved").split('.');
    let (id, number) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    Some(RefundRequest {
        terms: PaymentTerms { id, amount: parts.next()?.parse().ok()?, currency: "CNY".into(), started_s: 0 },
        charge: safe_id(field(reply, "origQryId")).ok()?.to_owned(),
        number,
        amount: field(reply, "txnAmt").parse().ok()?,
        numbered_s: 0,
    })
}
