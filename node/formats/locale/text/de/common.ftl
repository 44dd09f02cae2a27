### Model-translated; not yet reviewed by a native speaker.

common-layout-labelled = { $label }: { $value }
common-layout-comma = ,{ " " }
common-layout-space = { " " }
common-seat-row = Reihe { $label }
common-seat-table = Tisch { $label }
common-seat-seat = Platz { $label }
common-price-tax = MwSt.
common-price-tax_included = Enthaltene MwSt.
common-price-before_tax = { $amount } zzgl. MwSt.
common-price-premium = Aufpreis beim Weiterverkauf
common-price-total = Gesamt
common-price-voucher = Mit Gutschein bezahlt
common-price-exchange = Für diesen Umtausch bezahlt, inkl. etwaiger Gebühren
common-terms-none = Keine Erstattung, außer bei Absage oder Verlegung der Veranstaltung.
common-terms-any_time = Unbenutzte Tickets werden jederzeit voll erstattet.
common-terms-full = Bis { $time }: volle Erstattung des Ticketpreises.
common-terms-share = Bis { $time }: Erstattung von { $percent } % des Ticketpreises.
common-terms-fee = Wir behalten { $amount } pro Ticket ein.
common-terms-later = Danach und für benutzte Tickets gibt es keine Erstattung.
common-terms-fees_kept = Buchungsgebühren werden nicht erstattet.
common-terms-premium_kept = Ein Aufpreis auf den Originalpreis wird nicht erstattet.
common-terms-moved = Da sich die Veranstaltung geändert hat, können Sie bis { $time } eine volle Erstattung erhalten. Andere Bedingungen gelten erst danach.
common-terms-season = Ein Abo kann nur als Ganzes zurückgegeben werden, und nur solange für alle Termine eine volle Erstattung samt Gebühren möglich ist.
