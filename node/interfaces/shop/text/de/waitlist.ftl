### Model-translated; not yet reviewed by a native speaker.

shop-waitlist-note = Werden Tickets frei, reservieren wir sie für den ersten Eintrag, für den sie reichen, und senden eine E-Mail. Die Eintragung ist kostenlos.
shop-waitlist-done = Wir haben Ihnen einen Link zu Ihrer Position gesendet. Sobald Sie an der Reihe sind, erhalten Sie eine weitere E-Mail, und wir halten Ihre Tickets bis zu { $time } lang für Sie bereit. Waren Sie bereits eingetragen, behalten Sie Ihre Position. Falls keine E-Mail ankommt, melden Sie sich an und tragen Sie sich erneut ein.
shop-waitlist-minutes = { $n } Min.
shop-waitlist-hours = { $n } Std.
shop-waitlist-section = Tickets für
shop-waitlist-any = Was zuerst frei wird
shop-waitlist-available = Diese Tickets sind verfügbar, Sie können sie also jetzt kaufen.
shop-waitlist-position = Sie stehen auf Position { $n }. Werden für Sie zu wenige Tickets frei, kann eine kleinere Anfrage vorgezogen werden.
shop-waitlist-change = Anzahl der Tickets ändern
shop-waitlist-changed = Ihre Änderung ist gespeichert, und Sie behalten Ihre Position.
shop-waitlist-leave = Aus der Warteliste austragen
shop-waitlist-reserved = Tickets sind für Sie reserviert
shop-waitlist-until = Wir halten sie bis { $time } bereit. Die Ticketarten können Sie an der Kasse wählen.
shop-waitlist-buy = Für { $amount } kaufen
shop-waitlist-decline = Ablehnen und austragen
shop-waitlist-ordered = Diese Tickets wurden bestellt, die Zahlung steht noch aus. Den Link finden Sie in der E-Mail zu dieser Zahlung.
shop-waitlist-ended = Sie stehen nicht mehr auf der Warteliste
shop-waitlist-ended_hint = Sie haben die Tickets gekauft oder sich ausgetragen, oder die Reservierung oder der Verkauf ist beendet.
