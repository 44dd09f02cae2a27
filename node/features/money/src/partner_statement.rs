//! Presents a partner's statement as a report table.

use std::time::Duration;

use onsale_admin::house_box_office::SELLER;
use onsale_admin::routes::{Call, Routes};
use onsale_api::accounting::LocalPeriod;
use onsale_api::call::{Answer, Caller};
use onsale_api::operation::Reply;
use onsale_api::operations::money::statement::{GetOwnStatement, GetPartnerStatement, PartnerStatementQuery};
use onsale_api::problem::{Problem, Reason};
use onsale_api::table::{Cell, Column, Kind, Row, Table};
use onsale_core::ids::{PartnerId, SaleId};
use onsale_engine::account::{Account, AccountError};
use onsale_proto::channel::v1::StatementLine;
use tokio::time::Instant;

use crate::MoneyAdmin;

const TIMEOUT: Duration = Duration::from_secs(120);

const COLUMNS: &[Column] = &[
    Column::new("event", Kind::Text),
    Column::new("starts_at", Kind::Timestamp),
    Column::new("currency", Kind::Text),
    Column::summed("gross", Kind::Money),
    Column::summed("refunds", Kind::Money),
    Column::summed("commission", Kind::Money),
    Column::summed("net", Kind::Money),
    Column::summed("collected_by_others", Kind::Money),
    Column::summed("opening", Kind::Money),
    Column::summed("settled", Kind::Money),
    Column::summed("owed", Kind::Money),
    Column::new("commission_per_ticket", Kind::Money),
    Column::new("commission_rate", Kind::Share),
    Column::new("partner", Kind::Text),
    Column::new("organiser", Kind::Text),
    Column::new("event_id", Kind::Text),
    Column::new("zone", Kind::Text),
];

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::get_own_statement);
    routes.add(MoneyAdmin::get_partner_statement);
}

/// Rewords the error of a missing leader, whose usual text is about a change to one event.
fn as_failed_read(problem: Problem) -> Problem {
    if !problem.is(Reason::NoLeader) {
        return problem;
    }
    problem.with_explanation("cannot make the statement, because some events are unavailable. Try again shortly")
}

impl MoneyAdmin {
    async fn get_own_statement(&self, call: &Call, GetOwnStatement { query }: GetOwnStatement) -> Answer<Reply> {
        let request = self.node.admit_table(call, query.format)?;
        request.reply(self.partner_statement(&call.caller, None, query).await?)
    }

    async fn get_partner_statement(
        &self,
        call: &Call,
        GetPartnerStatement { partner_id, query }: GetPartnerStatement,
    ) -> Answer<Reply> {
        let request = self.node.admit_table(call, query.format)?;
        request.reply(self.partner_statement(&call.caller, Some(partner_id), query).await?)
    }

    /// Returns the statement of a partner, or else the caller's own, for the events that the caller may see.
    async fn partner_statement(
        &self,
        caller: &Caller,
        partner_id: Option<u32>,
        PartnerStatementQuery { from, until, test_mode, .. }: PartnerStatementQuery,
    ) -> Answer<Table> {
        // The organiser's own clerks may not read its revenue.
        let own = caller.sells_as.filter(|it| *it != SELLER).map(|(partner, _)| partner.0);
        let id = partner_id.or(own).ok_or_else(|| {
            Problem::new(Reason::Forbidden, "only a partner or an agent has a statement. Use a key of one")
        })?;
        let (map, organiser) = (self.node.map(), caller.organiser.as_deref());
        let partner = map.partners.get(&id).filter(|_| organiser.is_none_or(|it| map.sellers.is_known_to(it, id)));
        let partner = partner.ok_or_else(|| Problem::new(Reason::UnknownPartner, "there is no such partner"))?;
        let account = Account { partner: PartnerId(id), organiser: organiser.map(str::to_owned) };
        let period = LocalPeriod { from, until };
        let lines = account.statement(&**self.node.router(), &period, test_mode, Instant::now() + TIMEOUT);
        let mut lines = lines.await.map_err(|error| match error {
            AccountError::Failed(reason) => as_failed_read(Problem::failed(reason, 0)),
            other => Problem::bad_request(other.to_string()),
        })?;
        lines.sort_by_key(|line| line.starts_at_ms);
        let rows = lines.into_iter().map(|line| self.partner_statement_row(&partner.name, line));
        let name = if test_mode { "statement-test-mode" } else { "statement" };
        Ok(Table::new(self.node.report_header(name, None), COLUMNS, rows.collect()))
    }

    fn partner_statement_row(&self, partner: &str, line: StatementLine) -> Row {
        let (zone, sums) = (self.node.zone(SaleId(line.event_id)), line.amounts.unwrap_or_default());
        let decimals = onsale_prices::Currency::from_code(&sums.currency).map_or(0, |it| it.exponent as u8);
        let start = match line.starts_at_ms {
            0 => Cell::Empty,
            at_ms => Cell::Timestamp(zone.local(at_ms)),
        };
        let amounts = [
            sums.gross,
            sums.refunds,
            sums.commission,
            sums.net,
            sums.collected_by_others,
            sums.opening,
            sums.settled,
            sums.owed,
            line.commission_per_ticket,
        ];
        let mut row = vec![Cell::Text(line.event_name), start, Cell::Text(sums.currency)];
        row.extend(amounts.map(|amount| Cell::Money(amount, decimals)));
        row.extend([
            Cell::Share(f64::from(line.commission_ppm) / 1e6),
            Cell::text(partner),
            Cell::Text(line.organiser),
            Cell::text(line.event_id),
            Cell::text(zone.name()),
        ]);
        row
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_leader_is_explained_as_a_failed_read() {
        let problem = as_failed_read(Problem::new(Reason::NoLeader, "no changes were made"));
        assert!(problem.is(Reason::NoLeader) && problem.detail.contains("some events are unavailable"));
        assert!(as_failed_read(Problem::new(Reason::SaleFrozen, "frozen")).detail.contains("frozen"));
    }
}
