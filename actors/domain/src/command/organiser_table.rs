//! The rows of an organiser's own commands. `table` describes their format, and imports their types.

/// Declares the given commands, followed by an organiser's.
macro_rules! with_organiser_commands {
    (|$sale:ident, $request:ident, $partner:ident, $now_ms:ident, $changes:ident| $($rows:tt)*) => { commands! {
        |$sale, $request, $partner, $now_ms, $changes|
        $($rows)*
        199 ChangeSeries "change_series" Operator Neither Repeated Other 4 =>
            { change: Box<crate::administration::series::SeriesChange> }
            seasons: Ok(()), apply: $sale.change_series(change);
        201 LeaveSeries "leave_series" Operator Neither Repeated Other 4 =>
            { date: SaleId }
            seasons: Ok(()),
        apply: Arc::make_mut(&mut $sale.organiser_mut()?.series).leave_series(*date);
        188 FileInvoices "file_invoices" Leader Neither Repeated Other 4 =>
            { filing: Box<crate::money::invoicing::archive::Filing> }
            seasons: Ok(()), apply: $sale.file_invoices(filing);
        189 ExpireInvoices "expire_invoices" Leader Neither Repeated Other 4 =>
            { before_day: u32 }
            seasons: Ok(()), apply: $sale.expire_invoices(*before_day);
        198 SetZeroRateReason "set_zero_rate_reason" Operator Neither Repeated Other 4 =>
            { reason: String }
            seasons: Ok(()), apply: $sale.set_zero_rate_reason(reason);
        190 AppendToTill "append_to_till" Operator Neither Repeated Other 4 =>
            { change: Box<Session> }
            seasons: Ok(()),
        apply: Arc::make_mut(&mut $sale.organiser_mut()?.tills).append_to_till(change);
        191 PutHall "put_hall" Operator Neither Repeated Other 4 =>
            { hall: Box<Hall> }
            seasons: Ok(()),
        apply: Arc::make_mut(&mut $sale.organiser_mut()?.halls).put_hall(hall);
        192 RemoveHall "remove_hall" Operator Neither Repeated Other 4 =>
            { id: String }
            seasons: Ok(()),
        apply: Arc::make_mut(&mut $sale.organiser_mut()?.halls).remove_hall(id);
        193 AdoptRecords "adopt_records" Leader Neither Repeated Other 4 =>
            { sessions: Vec<Arc<Session>>, halls: Vec<Hall>, is_last: bool }
            seasons: Ok(()), apply: $sale.organiser_mut()?.adopt_records(sessions, halls, *is_last);
        194 UpdateCustomers "update_customers" Leader Neither Repeated Other 4 =>
            { update: Box<customers::Update> }
            seasons: Ok(()), apply: $sale.update_customers(update);
        195 EraseCustomers "erase_customers" Leader Neither Repeated Other 4 =>
            { update: Box<customers::Update> }
            seasons: Ok(()), apply: $sale.erase_customers(update);
        196 MergeCustomers "merge_customers" Operator Neither Remembered Other 4 =>
            { customer: u64, duplicate: u64 }
            seasons: Ok(()),
        apply: Arc::make_mut(&mut $sale.organiser_mut()?.customers).merge_customers(*customer, *duplicate);
        197 SeparateCustomer "separate_customer" Operator Neither Remembered Other 4 =>
            { customer: u64 }
            seasons: Ok(()),
        apply: Arc::make_mut(&mut $sale.organiser_mut()?.customers).separate_customer(*customer, $now_ms);
        204 ListMembershipPlan "list_membership_plan" Operator Neither Repeated Other 4 =>
            { event: SaleId }
            seasons: Ok(()), apply: $sale.list_membership_plan(*event);
        205 BlockGiftCard "block_gift_card" Operator Neither Remembered Other 4 =>
            { is_test: bool, number: u32, is_blocked: bool }
            seasons: Ok(()), apply: $sale.block_gift_card(*is_test, *number, *is_blocked);
        247 HonourGiftCard "honour_gift_card" Operator Neither Remembered Other 5 =>
            { is_test: bool, number: u32, is_honoured: bool }
            seasons: Ok(()), apply: $sale.honour_gift_card(*is_test, *number, *is_honoured);
        206 CreateMailing "create_mailing" Operator Neither Repeated Other 4 =>
            { content: Box<customers::mailings::Content> }
            seasons: Ok(()), apply: $sale.create_mailing(content);
        207 CancelMailing "cancel_mailing" Operator Neither Repeated Other 4 =>
            { id: u128 }
            seasons: Ok(()), apply: $sale.organiser_mut()?.mailings.cancel_mailing(*id);
        208 ResumeMailing "resume_mailing" Operator Neither Repeated Other 4 =>
            { id: u128 }
            seasons: Ok(()), apply: $sale.organiser_mut()?.mailings.resume_mailing(*id);
        209 RecordMailing "record_mailing" Leader Neither Repeated Other 4 =>
            { progress: Box<customers::mailings::Progress> }
            seasons: Ok(()), apply: $sale.record_mailing(progress);
        232 CheckMailing "check_mailing" Leader Neither Repeated Other 4 =>
            { id: u128, events: customers::mailings::Events }
            seasons: Ok(()), apply: $sale.organiser_mut()?.mailings.check_mailing(*id, events);
        210 ListOfferEvents "list_offer_events" Leader Neither Repeated Other 4 =>
            { map_version: u64, events: crate::promotions::shared_codes::offers::Events }
            seasons: Ok(()), apply: $sale.list_offer_events(*map_version, events);
        211 ShareOffer "share_offer" Operator Neither Remembered Other 4 =>
            { offer: Option<Serial>, terms: onsale_core::promo_codes::shared::Terms }
            seasons: Ok(()), apply: $sale.share_offer(*offer, terms);
        212 ChangeOfferCodes "change_offer_codes" Operator Neither Remembered Other 4 =>
            { offer: Serial, add: Arc<Codes>, remove: Option<Vec<String>> }
            seasons: Ok(()), apply: $sale.change_offer_codes(*offer, add, remove.as_deref());
        213 EndOffer "end_offer" Operator Neither Repeated Other 4 =>
            { offer: Serial }
            seasons: Ok(()), apply: $sale.end_offer(*offer);
        214 WriteBookings "write_bookings" Operator Neither Repeated Other 4 =>
            { version: u64, bookings: Vec<Arc<bank::Booking>>, texts: bank::Texts }
            seasons: Ok(()), apply: $sale.write_bookings(*version, bookings, texts);
        215 ConfirmConsent "confirm_consent" Leader Neither Repeated Other 4 =>
            { key: u128, source: Box<customers::consents::Source>, envelope: Arc<Envelope> }
            seasons: Ok(()), apply: $sale.confirm_consent(*key, **source, envelope);
        216 WithdrawConsents "withdraw_consents" Operator Neither Repeated Other 4 =>
            { keys: Vec<u128>, by_staff: bool }
            seasons: Ok(()), apply: $sale.withdraw_consents(keys, *by_staff);
        244 SuppressAddresses "suppress_addresses" Leader Neither Repeated Other 5 =>
            { keys: Vec<u128> }
            seasons: Ok(()), apply: $sale.suppress_addresses(keys);
        187 EraseConsents "erase_consents" Leader Neither Repeated Other 4 =>
            { keys: Vec<u128> }
            seasons: Ok(()), apply: $sale.erase_consents(keys);
        217 ChangeTags "change_tags" Operator Neither Remembered Other 4 =>
            { change: Box<customers::tags::TagChange> }
            seasons: Ok(()), apply: $sale.organiser_mut()?.change_tags(change);
        218 SaveMapping "save_mapping" Operator Neither Repeated Other 4 =>
            { layout: String, mapping: String }
            seasons: Ok(()), apply: $sale.save_mapping(layout, mapping);
        219 CountVisits "count_visits" Leader Neither Repeated Other 4 =>
            { shop: PartnerId, report: u128, events: Vec<(SaleId, customers::visits::Visits)> }
            seasons: Ok(()), apply: $sale.count_visits(*shop, *report, events);
    } };
}
