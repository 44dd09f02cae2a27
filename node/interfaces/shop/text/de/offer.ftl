### Model-translated; not yet reviewed by a native speaker.

shop-offer-free = Kostenlos
shop-offer-from = ab { $price }
shop-offer-sold_out = Ausverkauft
shop-offer-none_now = Derzeit nicht verfügbar
shop-offer-left = Noch { $n }
shop-offer-only_accessible = Nur Rollstuhlplätze
shop-offer-add_on = Zusatzleistung
shop-offer-all_in = Die Preise gelten pro Ticket und enthalten alle Gebühren und Steuern.
shop-offer-order_fee = Davon fallen { $fee } nur einmal pro Bestellung an.
shop-offer-more_categories = Weitere Kategorien sehen Sie bei der Ticketauswahl.
shop-offer-until = { $name } bis { $time }
shop-offer-tier_time = { $name } bis { $time }, danach { $price }
shop-offer-tier_count = { $name }: noch { $n } zu diesem Preis, danach { $price }
shop-offer-tier_both = { $name }: noch { $n } zu diesem Preis bis { $time }, danach { $price }
