shop-online-place = Online
shop-online-mixed = { $venue } und online
shop-online-join = Online teilnehmen
shop-online-later = Der Link ist noch nicht verfügbar
shop-online-later_hint = Ihr Ticket ist gültig. Öffnen Sie diese Seite kurz vor Beginn erneut.
shop-online-gone = Dieser Link funktioniert nicht mehr
shop-online-gone_hint = Das Ticket wurde erstattet, weitergegeben, ersetzt oder gesperrt, oder die Veranstaltung findet nicht mehr online statt. Den aktuellen Stand sehen Sie in Ihrer Bestellung.
