//! The rows of the commands that an event's leader sends. `table` describes their format, and imports their types.

/// Declares the given commands, followed by the leader's and an organiser's.
macro_rules! with_leader_commands {
    (|$sale:ident, $request:ident, $partner:ident, $now_ms:ident, $changes:ident| $($rows:tt)*) => { with_organiser_commands! {
        |$sale, $request, $partner, $now_ms, $changes|
        $($rows)*
        62 ReleaseVisitors "release_visitors" Leader Neither Repeated Other 1;
        63 ExpireHolds "expire_holds" Leader Frees Repeated Other 1;
        84 RecordDelivery "record_delivery" Leader Neither Repeated Other 2 =>
            { delivery: Delivery }
            seasons: Ok(()), apply: $sale.record_delivery(delivery);
        85 SweepOrders "sweep_orders" Leader Frees Repeated Other 2 =>
            seasons: Ok(()), apply: $sale.sweep_orders($changes);
        // `replay::seasons` describes 88 to 91, 93, 94 and 106, which `AdvanceSeasons` has replaced.
        88 PinSeason "pin_season" Leader Neither Repeated Other 2 =>
            { order: OrderId, round: u32, terms: Terms, seats: Vec<SeatRun>, paid: Option<(SaleId, Money)> }
            seasons: Ok(()), apply: $sale.pin_season(*order, *round, terms, seats, *paid, $changes);
        89 DecideSeason "decide_season" Leader Frees Repeated Other 2 =>
            { order: OrderId, round: u32, refusal: Option<Refusal> }
            seasons: Ok(()), apply: $sale.decide_season(*order, *round, *refusal, $changes);
        90 SettleSeason "settle_season" Leader Frees Repeated Other 2 =>
            { order: OrderId, round: u32, terms: Terms, is_agreed: bool }
            seasons: Ok(()), apply: $sale.settle_season(*order, *round, terms, *is_agreed, $changes);
        91 FinishSeason "finish_season" Leader Frees Repeated Other 2 =>
            { order: OrderId, round: u32 }
            seasons: Ok(()), apply: $sale.finish_season(*order, *round, $changes);
        // Sent by the leader of an event whose part of a season ticket was returned, to the first event and to its own.
        93 RefundShare "refund_share" Leader Neither Repeated Other 2 =>
            { order: OrderId, event: SaleId, left: i64 }
            seasons: Ok(()), apply: Ok($sale.apply_refund_share(*order, *event, *left));
        94 NoteShare "note_share" Leader Neither Repeated Other 2 =>
            { order: OrderId, left: i64 }
            seasons: Ok(()), apply: $sale.note_share(*order, *left);
        98 ExpireEnvelopes "expire_envelopes" Leader Neither Repeated Other 2 =>
            { starts_at_ms: u64 }
            seasons: Ok(()), apply: $sale.expire_envelopes(*starts_at_ms);
        149 ExpireTexts "expire_texts" Leader Neither Repeated Other 5 =>
            { starts_at_ms: u64 }
            seasons: Ok(()), apply: $sale.expire_texts(*starts_at_ms);
        105 SetSchedule "set_schedule" Leader Neither Repeated Other 3 =>
            { schedule: Schedule }
            seasons: Ok(()), apply: $sale.set_schedule(*schedule, $changes);
        106 NoteDispute "note_dispute" Leader Neither Repeated Other 3 =>
            { order: OrderId, first: SaleId, status: DisputeStatus }
            seasons: Ok(()), apply: Ok($sale.apply_note_dispute(*order, *first, *status));
        228 KeepPasses "keep_passes" Leader Neither Repeated Other 5 =>
            { for_ms: u64 }
            seasons: Ok(()), apply: $sale.keep_passes(*for_ms);
        120 DropCheckouts "drop_checkouts" Leader Neither Repeated Other 3 =>
            { orders: Vec<OrderId> }
            seasons: Ok(()), apply: $sale.drop_checkouts(orders);
        121 SetDefaultEmail "set_default_email" Leader Neither Repeated Other 3 =>
            { destination: String }
            seasons: Ok(()), apply: $sale.set_default_email(destination);
        122 RecordAttempts "record_attempts" Leader Neither Repeated Other 3 =>
            { attempts: Attempts }
            seasons: Ok(()), apply: $sale.record_attempts(attempts);
        127 RecordHolders "record_holders" Leader Neither Repeated Other 4 =>
            { holdings: Vec<crate::money::ledger::holders::Holding> }
            seasons: Ok(()), apply: $sale.record_holders(holdings);
        129 SkipGap "skip_gap" Leader Frees Repeated Other 4 =>
            { since_ms: u64, to_ms: u64 }
            seasons: Ok(()), apply: $sale.skip_gap(*since_ms, *to_ms, $changes);
        144 AddBuyerEmail "add_buyer_email" Leader Neither Repeated Other 5 =>
            { destination: String, next: u32 }
            seasons: Ok(()), apply: $sale.add_buyer_email(destination, *next);
        148 SetClockOffset "set_clock_offset" Leader Neither Repeated Other 5 =>
            { last_ms: u64, offset_ms: u64 }
            seasons: Ok(()), apply: $sale.set_clock_offset(*last_ms, *offset_ms);
        143 RecordInvoices "record_invoices" Leader Neither Repeated Other 4 =>
            { resets: u32, orders: crate::money::invoicing::FiledInvoices }
            seasons: Ok(()), apply: $sale.record_invoices(*resets, orders);
        252 RecordPassUpdates "record_pass_updates" Leader Neither Repeated Other 5 =>
            { updated: Vec<(PassId, u64)>, gone: Vec<(PassId, u64)> }
            seasons: Ok(()), apply: $sale.record_pass_updates(updated, gone);
        180 RewrapEnvelopes "rewrap_envelopes" Leader Neither Repeated Other 4 =>
            {
                /// Each envelope's number and fingerprint, with its new wrapped key.
                keys: Vec<((u32, u128), Vec<u8>)>,
            }
            seasons: Ok(()), apply: $sale.rewrap_envelopes(keys);
        181 DeliverMessages "deliver_messages" Leader Frees Repeated Other 4 =>
            { batch: Batch }
            seasons: Ok(()), apply: $sale.deliver_messages(batch, $changes);
        182 AcknowledgeMessages "acknowledge_messages" Leader Frees Repeated Other 4 =>
            { peer: SaleId, up_to: Serial, is_gone: bool }
            seasons: Ok(()), apply: $sale.acknowledge_messages(*peer, *up_to, *is_gone, $changes);
        183 ExpireTransactions "expire_transactions" Leader Frees Repeated Other 4 =>
            seasons: Ok(()), apply: $sale.expire_transactions($changes);
        184 Resolve "resolve" Leader Frees Repeated Other 4 =>
            {
                epoch: u64,
                /// No log has lost an entry from before this time.
                since_ms: u64,
            }
            seasons: Ok(()), apply: $sale.start_resolver(*epoch, *since_ms, $changes);
        202 FinishSeriesUpdate "finish_series_update" Leader Neither Repeated Other 4 =>
            { number: u64, report: Vec<u8> }
            seasons: Ok(()), apply: $sale.finish_series_update(*number, report);
        186 ResolveTakeover "resolve_takeover" Leader Frees Repeated Other 4 =>
            { epoch: u64, term: u64, events: Vec<SaleId> }
            seasons: Ok(()), apply: $sale.resolve_takeover(*epoch, *term, events, $changes);
        222 CommitImport "commit_import" Leader Frees Repeated Other 4 =>
            { manifest: Box<Manifest> }
            seasons: Ok(()), apply: $sale.commit_import(manifest, $changes);
        223 AbortImport "abort_import" Leader Frees Repeated Other 4 =>
            { id: u128 }
            seasons: Ok(()), apply: $sale.abort_import(*id, $changes);
        230 AdvanceSeasons "advance_seasons" Leader Frees Repeated Other 4 =>
            seasons: Ok(()), apply: $sale.advance_seasons($changes);
        237 SetSellers "set_sellers" Leader Neither Repeated Other 4 =>
            { sellers: Arc<crate::event::sellers::Sellers> }
            seasons: Ok(()), apply: $sale.set_sellers(sellers);
        238 AdmitLostHold "admit_lost_hold" Leader Neither Repeated Other 4 =>
            { hold_key: u128 }
            seasons: Ok(()), apply: $sale.admit_lost_hold(*hold_key);
    } };
}
