### Model-translated; not yet reviewed by a native speaker.

shop-after-back = Zurück zur Bestellung
shop-after-continue = Weiter
shop-after-select_one = Wählen Sie mindestens ein Ticket.
shop-after-add_on_alone = Eine Zusatzleistung setzt ein passendes Ticket voraus. Geben Sie sie ebenfalls zurück oder behalten Sie ein solches Ticket.
shop-after-given_away = Sie haben dieses Ticket verschenkt und können es daher nicht mehr ändern.
shop-after-not_possible = Das ist für diese Tickets derzeit nicht möglich. Status und Bedingungen finden Sie in Ihrer Bestellung.
shop-after-incomplete = Das Formular war unvollständig. Bitte prüfen und bestätigen Sie es erneut.
shop-after-check_details = Bitte korrigieren Sie die markierten Felder.
shop-after-email_hint = An diese Adresse senden wir das Ticket.
shop-after-refund = Ihre Erstattung
shop-after-refund_hint = Die Erstattung erfolgt über die ursprüngliche Zahlungsart und kann einige Tage dauern. Falls Sie anderswo bezahlt haben, wenden Sie sich an den Veranstalter.
shop-after-refund_changed = Die Erstattung beträgt nicht mehr { $was }. Ihre Tickets sind unverändert. Bitte prüfen Sie den neuen Betrag.
shop-after-price_changed = Zu zahlen sind nicht mehr { $was }. Es wurde nichts abgebucht. Bitte prüfen Sie den neuen Betrag.
shop-after-unsupported = Diese Zahlungsart unterstützt den Betrag oder die Währung nicht. Bitte wählen Sie eine andere oder wenden Sie sich an den Veranstalter.
shop-after-paid = Das haben Sie bereits bezahlt.
shop-after-view = Tickets ansehen
shop-after-not_completed = Der Kauf wurde nicht abgeschlossen
shop-after-refused = Die Zahlung wurde abgelehnt, und es wurde nichts abgebucht. Sie können es mit einer anderen Zahlungsart versuchen.
shop-after-not_paid = Wir haben keine Zahlung erhalten.
shop-after-too_late = Als Ihre Zahlung über { $amount } einging, waren die Tickets nicht mehr zu diesem Preis verfügbar. Sie erhalten den vollen Betrag zurück.
shop-after-return-which = Welche Tickets möchten Sie zurückgeben?
shop-after-return-quote = Erstattung anzeigen
shop-after-return-value = Für diese Tickets bezahlt
shop-after-return-kept = Nicht erstattet
shop-after-return-related = Bei früheren Rückgaben einbehalten
shop-after-return-final = Die Tickets werden sofort ungültig. Das lässt sich nicht rückgängig machen.
shop-after-return-confirm = Zurückgeben und { $amount } erhalten
shop-after-return-for_nothing = Ohne Erstattung zurückgeben
shop-after-return-season = Abo zurückgeben
shop-after-return-dates =
    { $n ->
        [one] { $n } verbleibender Termin
       *[other] Alle { $n } Termine
    }
shop-after-return-season_hint = Ein Abo wird als Ganzes zurückgegeben, solange es unbenutzt ist. Jeder Termin wird nach seinen Bedingungen erstattet.
shop-after-return-season_refused = Ein Termin wurde genutzt, verschenkt oder kann nicht mehr zurückgegeben werden. Das Abo bleibt daher gültig. Der Veranstalter kann einzelne Termine erstatten.
shop-after-exchange-date = Termin
shop-after-exchange-held = Die Tickets, die Sie für einen anderen Termin gewählt haben, sind noch reserviert. Eine neue Auswahl ersetzt sie.
shop-after-exchange-refunded_on_failure = Ist der Umtausch bei Zahlungseingang nicht mehr möglich, erhalten Sie die Zahlung zurück und behalten die alten Tickets.
shop-after-exchange-other_names = Dieser Termin wird nur an die Personen verkauft, die Sie in der Warteschlange angegeben haben, und Ihre Tickets müssen bereits auf deren Namen lauten. Bitte wenden Sie sich an den Veranstalter.
shop-after-exchange-which = Welche Tickets möchten Sie umtauschen?
shop-after-exchange-old = Sie geben zurück
shop-after-exchange-new = Neue Tickets
shop-after-exchange-prices = Die folgenden Preise gelten für Neukäufe. Für Ihren Umtausch können andere Rabatte und Gebühren gelten. Ihren Preis sehen Sie im nächsten Schritt.
shop-after-exchange-hint = Wählen Sie, was Sie stattdessen möchten. Sie sehen die Preisdifferenz, bevor sich etwas ändert.
shop-after-exchange-from = Von
shop-after-exchange-to = Nach
shop-after-exchange-day = Tag
shop-after-exchange-show = Anzeigen
shop-after-exchange-quote = Umtausch prüfen
shop-after-exchange-choose = Wählen Sie Ihre neuen Tickets.
shop-after-exchange-exactly =
    { $n ->
        [one] Wählen Sie genau { $n } Platz.
       *[other] Wählen Sie genau { $n } Plätze.
    }
shop-after-exchange-no_places = An diesem Termin gibt es derzeit keine anderen Plätze für diese Tickets.
shop-after-exchange-no_seats = Wir haben nicht für alle Personen solche Plätze gefunden. Bitte treffen Sie eine andere Auswahl.
shop-after-exchange-other_date = Möchten Sie einen anderen Termin?
shop-after-exchange-other_date_hint = Jeder Termin wird einzeln verkauft. Prüfen Sie zuerst Ihre Erstattung, kaufen Sie dann die neuen Tickets und geben Sie die bisherigen zurück.
shop-after-exchange-check = Umtausch bestätigen
shop-after-exchange-credit = Wert Ihrer alten Tickets
shop-after-exchange-kept = Gebühren und Abzüge
shop-after-exchange-due = Zu zahlen
shop-after-exchange-final = Mit Abschluss des Umtauschs werden die alten Tickets ungültig. Ihre Erstattungsbedingungen bleiben gleich.
shop-after-exchange-not_reserved = Werden die neuen Tickets verkauft, während Sie bezahlen, erhalten Sie die Zahlung zurück und behalten die alten.
shop-after-exchange-for_refund = Umtauschen und { $amount } zurückerhalten
shop-after-exchange-unchanged = An Ihren Tickets hat sich dadurch nichts geändert.
shop-after-exchange-not_completed = Der Umtausch wurde nicht abgeschlossen
shop-after-give-title = Ticket verschenken
shop-after-give-season = Sie verschenken nur diesen Termin. Danach können Sie das Abo nicht mehr zurückgeben.
shop-after-give-who = Für wen ist es?
shop-after-give-no_email = Für diese Veranstaltung werden keine E-Mails versendet, daher können wir kein Geschenk zustellen. Öffnen Sie stattdessen das Ticket in Ihrer Bestellung und teilen Sie den Link.
shop-after-give-check = Stimmt die Adresse?
shop-after-give-final = Das ist kostenlos und lässt sich nicht rückgängig machen. Ihr Code wird ungültig, und nur diese Person erhält den neuen.
shop-after-give-confirm = Ticket senden
shop-after-give-edit = Angaben ändern
shop-after-resell-title = Ticket weiterverkaufen
shop-after-resell-price = Ihr Preis in { $currency }
shop-after-resell-at_most = Sie können höchstens { $amount } verlangen.
shop-after-resell-any_price = Das Ticket hat ohne Gebühren { $amount } gekostet.
shop-after-resell-invalid = Geben Sie einen Betrag wie { $example } ein.
shop-after-resell-step = Der Preis muss ein Vielfaches von { $amount } sein.
shop-after-resell-quote = Erlös anzeigen
shop-after-resell-buyer_pays = Der Käufer zahlt
shop-after-resell-proceeds = Ihr Erlös bei Verkauf
shop-after-resell-profit = { $refund } erhalten Sie über die ursprüngliche Zahlungsart zurück. Die übrigen { $profit } werden nach der Veranstaltung separat ausgezahlt.
shop-after-resell-hint = Solange das Ticket angeboten wird, können Sie es nicht nutzen. Bis jemand es kauft, können Sie das Angebot zurückziehen.
shop-after-resell-confirm = Für { $amount } anbieten
shop-after-resell-edit = Preis ändern
shop-after-resell-offered = Dieses Ticket wird für { $amount } angeboten. Ziehen Sie das Angebot zurück, um das Ticket selbst zu nutzen oder den Preis zu ändern.
shop-after-resell-withdraw = Angebot zurückziehen
shop-after-offers-title = Tickets im Weiterverkauf
shop-after-offers-hint = Diese Tickets werden von anderen Käufern angeboten. Sie erhalten einen neuen Code, den nur Sie haben. Es kommen keine Gebühren hinzu.
shop-after-offers-none = Derzeit werden keine Tickets angeboten
shop-after-offers-event = Zurück zur Veranstaltung
shop-after-offers-buy = Kaufen für
shop-after-offers-taken = Jemand bezahlt gerade
shop-after-offers-reserved = Für Wartende reserviert
shop-after-offers-yours = Bis { $time } können nur Sie diese Tickets kaufen.
shop-after-offers-queue = Für diese Veranstaltung gibt es eine Warteschlange. Sie können diese Tickets kaufen, wenn Sie an der Reihe sind.
shop-after-offers-more = Weitere Angebote
shop-after-offers-all = Alle Tickets im Weiterverkauf
shop-after-offers-checkout = Ticket aus dem Weiterverkauf kaufen
shop-after-offers-terms = Bei einer Rückgabe wird höchstens der Originalpreis des Tickets erstattet.
