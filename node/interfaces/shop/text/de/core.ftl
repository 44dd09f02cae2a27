### Model-translated; not yet reviewed by a native speaker.

shop-core-language = Sprache
shop-core-translation_note = Die deutschen Texte wurden von einem Sprachmodell übersetzt.
shop-core-shop = Tickets
shop-core-skip = Zum Inhalt springen
shop-core-menu = Hauptmenü
shop-core-outdated = Dieser Browser ist veraltet, daher funktionieren Teile dieser Seite möglicherweise nicht. Aktualisieren Sie ihn oder verwenden Sie ein anderes Gerät.
shop-core-test_copy = Dies ist eine Testkopie des Shops. Nichts, was Sie hier tun, ist echt.
shop-core-search = Suche
shop-core-my_tickets = Meine Tickets
shop-core-all_events = Veranstaltungen entdecken
shop-core-back = Zurück
shop-core-fewer = Weniger
shop-core-more = Mehr
shop-core-comma = ,{ " " }
shop-core-steps-label = Fortschritt
shop-core-steps-tickets = Tickets
shop-core-steps-checkout = Kasse
shop-core-steps-done = Fertig
shop-core-legal-label = Rechtliches
shop-core-legal-imprint = Impressum
shop-core-legal-terms = AGB
shop-core-legal-privacy = Datenschutz
shop-core-legal-accessibility = Barrierefreiheit
shop-core-legal-this_shop = So funktioniert dieser Shop
shop-core-legal-seller = Verkäufer
shop-core-legal-no_seller = Der Verkäufer hat hier keinen Namen veröffentlicht. Die Seite jeder Veranstaltung verweist auf die Angaben zu ihrem Veranstalter.
shop-core-legal-vat_number = USt-IdNr.: { $number }
shop-core-legal-facts-terms =
    Die Preise enthalten alle Pflichtgebühren und Steuern. Sie sehen die Gesamtsumme, bevor Sie bezahlen.

    Jede Veranstaltung hat eigene Regeln für Erstattung, Umtausch und Weitergabe. Diese stehen auf der Seite der Veranstaltung und an der Kasse.
shop-core-legal-facts-privacy =
    Dieser Shop verwendet keine Werbe- oder Analysetracker. Er zählt Seitenaufrufe, ohne Sie zu identifizieren. Cookies setzt er nur, wenn Sie einem Empfehlungslink folgen, Tickets auswählen, sich in eine Warteschlange einreihen oder Ihre Bestellungen öffnen, und nur zu diesen Zwecken. Ihre IP-Adresse wird verwendet, um Missbrauch einzudämmen. Bei großem Andrang kann die Warteschlange ein CAPTCHA eines anderen Anbieters verlangen.

    Ihre Angaben gehen an den Veranstalter, damit er Ihre Tickets ausstellen und zustellen kann. Zahlungsdaten geben Sie nur beim Zahlungsanbieter ein.

    Um Ihre Daten herunterzuladen oder zu löschen, melden Sie sich unter „Meine Tickets“ an.
shop-core-legal-facts-accessibility =
    Dieser Shop ist darauf ausgelegt, die WCAG 2.2 auf Stufe AA zu erfüllen. Sie können ihn mit der Tastatur bedienen und Plätze aus einer Liste statt im Saalplan wählen. An der Kasse können Sie mehr Zeit anfordern.

    Wo es Rollstuhlplätze gibt, können Sie ohne Nachweis einen davon mit bis zu drei Begleitpersonen buchen.

    Wenn etwas für Sie nicht funktioniert, wenden Sie sich bitte an den Verkäufer.
shop-core-error-not_found-title = Seite nicht gefunden
shop-core-error-not_found-text = Diese Seite existiert nicht, oder die Veranstaltung wird nicht mehr angeboten.
shop-core-error-bad_link-title = Dieser Link funktioniert nicht
shop-core-error-bad_link-text = Prüfen Sie, ob Sie den ganzen Link kopiert haben. Ihre Bestellungen finden Sie auch unter „Meine Tickets“.
shop-core-error-expired_link-title = Dieser Link ist abgelaufen
shop-core-error-expired_link-text = Gekaufte Tickets finden Sie weiterhin unter „Meine Tickets“.
shop-core-error-forbidden-title = Wir konnten diese Anfrage nicht annehmen
shop-core-error-forbidden-text = Es wurde nichts geändert. Öffnen Sie die Seite in diesem Shop neu und versuchen Sie es von dort noch einmal.
shop-core-error-internal-title = Etwas ist schiefgelaufen
shop-core-error-internal-text = Der Fehler liegt bei uns. Falls Sie gerade bezahlt haben, sehen Sie unter „Meine Tickets“ nach, bevor Sie es erneut versuchen.
shop-core-error-refused-title = Das hat nicht geklappt
shop-core-error-wait_title = Einen Moment, bitte
shop-core-error-try_again = Erneut versuchen
shop-core-error-busy = Der Shop ist gerade ausgelastet. Bitte versuchen Sie es gleich noch einmal.
shop-core-error-undecided = Das dauert länger als üblich. Ihre Eingaben bleiben erhalten. Sie können es bedenkenlos erneut versuchen: Nichts wird doppelt gebucht oder berechnet.
shop-core-error-too_many =
    { $n ->
        [one] Es gab zu viele Versuche. Bitte versuchen Sie es in einer Minute erneut.
       *[other] Es gab zu viele Versuche. Bitte versuchen Sie es in { $n } Minuten erneut.
    }
shop-core-error-too_large = Das Formular ist zu groß. Gehen Sie zurück und kürzen Sie Ihre Eingaben.
shop-core-error-incomplete = Das Formular ist nicht vollständig angekommen. Prüfen Sie Ihre Verbindung, gehen Sie zurück und senden Sie es erneut.
shop-core-error-other = Das ist im Shop derzeit nicht möglich. Falls es wieder passiert, wenden Sie sich mit dem Stichwort { $reason } an den Veranstalter.
shop-refusal-ADDITION_ALONE = Jede Zusatzleistung setzt ein passendes Ticket voraus. Fügen Sie das Ticket hinzu oder entfernen Sie die Zusatzleistung.
shop-refusal-ALREADY_NAMED = Dieses Ticket ist bereits personalisiert. Der Name lässt sich hier nicht ändern.
shop-refusal-AMOUNT_NOT_ALLOWED = Dieser Betrag ist nicht zulässig. Geben Sie einen Betrag im angezeigten Bereich ein.
shop-refusal-BAD_REQUEST = Einige Angaben sind ungültig. Prüfen Sie Ihre Eingaben und versuchen Sie es erneut.
shop-refusal-CHANNEL_QUOTA = So viele Tickets gibt es online nicht mehr. Wählen Sie weniger oder fragen Sie an der Ticketkasse.
shop-refusal-CODE_UNCONFIRMED = Wir können diesen Code gerade nicht prüfen. Versuchen Sie es gleich noch einmal oder entfernen Sie ihn, um fortzufahren.
shop-refusal-CODE_USED_UP = Dieser Aktionscode ist aufgebraucht oder liegt in einem anderen Warenkorb. Entfernen Sie ihn, um fortzufahren.
shop-refusal-DOCUMENT_NEEDED = Die Tickets für diese Veranstaltung sind personalisiert. Geben Sie für jedes einen Namen und eine Ausweisnummer ein.
shop-refusal-DUPLICATE_SEAT = Sie haben denselben Platz zweimal gewählt. Wählen Sie einen anderen.
shop-refusal-EMPTY_HOLD = Wählen Sie mindestens ein Ticket.
shop-refusal-ENTRY_ENDED = Der Einlass für diese Tickets ist beendet. Wählen Sie einen späteren Termin.
shop-refusal-EVENT_CANCELLED = Diese Veranstaltung wurde abgesagt.
shop-refusal-EXCHANGE_UNEVEN = Wählen Sie so viele neue Tickets, wie Sie umtauschen.
shop-refusal-EXTENSION_TOO_LONG = Diese Tickets können nicht länger reserviert werden. Bitte bezahlen Sie, bevor die Zeit abläuft.
shop-refusal-GROUP_CLOSED = Diese Gruppe ist voll oder beendet. Sie können eine neue gründen.
shop-refusal-GROUP_OPEN = Die Gruppe zu diesen Tickets ist noch nicht vollständig. Versuchen Sie es erneut, wenn es so weit ist.
shop-refusal-HANDOVER_FORBIDDEN = Der Veranstalter erlaubt nicht, dieses Ticket auf diese Weise weiterzugeben.
shop-refusal-HOLD_CONFIRMED = Sie haben diese Tickets bereits gekauft. Sie finden sie unter „Meine Tickets“.
shop-refusal-HOLD_EXPIRED = Ihre Reservierung ist abgelaufen. Bitte wählen Sie Ihre Tickets erneut.
shop-refusal-UNKNOWN_HOLD = Ihre Reservierung ist abgelaufen. Bitte wählen Sie Ihre Tickets erneut.
shop-refusal-HOLD_RELEASED = Diese Tickets sind nicht mehr reserviert. Bitte wählen Sie erneut.
shop-refusal-HOLD_ID_IN_USE = Dieses Formular wurde bereits gesendet. Laden Sie die Seite neu, um das Ergebnis zu sehen.
shop-refusal-ORDER_ID_IN_USE = Dieses Formular wurde bereits gesendet. Laden Sie die Seite neu, um das Ergebnis zu sehen.
shop-refusal-KEY_REUSED = Dieses Formular wurde bereits gesendet. Laden Sie die Seite neu, um das Ergebnis zu sehen.
shop-refusal-IN_GROUP_ALREADY = Sie sind bereits einer Gruppe beigetreten.
shop-refusal-KEY_EXPIRED = Diese Seite war zu lange geöffnet. Prüfen Sie Ihre Auswahl und senden Sie sie erneut.
shop-refusal-LIMIT_PER_BUYER = Das Ticketlimit liegt bei { $limit } pro Person, und Sie haben bereits { $already } in Bestellungen oder Warenkörben. Andere Schreibweisen Ihrer E-Mail-Adresse zählen mit. Falls in Ihrem Postfach eine fremde Bestellung liegt, bitten Sie den Veranstalter, sie zu stornieren.
shop-refusal-LOBBY_NOT_OPEN = Der Warteraum ist noch nicht geöffnet. Bitte kommen Sie später wieder.
shop-refusal-NOT_ENOUGH_ADJACENT = So viele Plätze sind nicht nebeneinander frei. Wählen Sie weniger, eine andere Preiskategorie oder getrennte Plätze.
shop-refusal-NOT_FOR_GROUPS = Einer Gruppe können Sie nur mit Gruppentickets beitreten.
shop-refusal-NOT_ON_OFFER = Dieses Ticket wird nicht mehr zu diesem Preis weiterverkauft. Wählen Sie ein anderes.
shop-refusal-NOT_ON_SALE = Tickets für diese Veranstaltung sind nicht im Verkauf.
shop-refusal-NO_PRICES = Tickets für diese Veranstaltung sind nicht im Verkauf.
shop-refusal-NOT_ON_SALE_announced = Der Vorverkauf hat noch nicht begonnen.
shop-refusal-NOT_ON_SALE_closed = Der Ticketverkauf ist beendet.
shop-refusal-NOT_ON_SALE_paused = Der Ticketverkauf ist pausiert. Bitte versuchen Sie es in Kürze erneut.
shop-refusal-NOT_RETURNABLE = Diese Tickets können derzeit nicht zurückgegeben oder umgetauscht werden. Wenden Sie sich an den Veranstalter, wenn Sie Hilfe brauchen.
shop-refusal-NOT_WHOLE = Tische, Kombitickets und Fahrten werden nur als Ganzes verkauft. Wählen Sie alle zugehörigen Plätze.
shop-refusal-NO_ENTRY = Diese Tickets würden nicht zum Einlass berechtigen. Wählen Sie eine andere Ticketart oder einen anderen Bereich.
shop-refusal-NO_REMINDERS = Für diese Veranstaltung gibt es keine Erinnerungen. Vielleicht hat der Verkauf schon begonnen.
shop-refusal-NO_ROOM = Diese Veranstaltung hat keine Warteschlange. Sie können direkt Tickets wählen.
shop-refusal-NO_SEAT_THROUGHOUT = Kein Platz ist für die gesamte Fahrt frei. Versuchen Sie eine andere Klasse oder eine kürzere Strecke.
shop-refusal-NO_SUCH_SEATS = Es gibt keine Plätze dieser Art. Wählen Sie eine andere Preiskategorie oder einen anderen Bereich.
shop-refusal-OFFER_TAKEN = Jemand bezahlt dieses Ticket gerade, oder es ist für die Warteliste reserviert. Sehen Sie später noch einmal nach.
shop-refusal-ORDER_CANCELLED = Diese Bestellung wurde bereits erstattet, umgetauscht oder storniert.
shop-refusal-ORDER_DISPUTED = Die Zahlung für diese Bestellung wurde angefochten. Bitte wenden Sie sich an den Veranstalter.
shop-refusal-PART_OF_SEASON = Dieses Ticket gehört zu einem Abo und kann nicht einzeln geändert werden.
shop-refusal-PASS_EXPIRED = Ihre Zeit ist abgelaufen. Sie können sich erneut anstellen.
shop-refusal-PASS_INVALID = Um Tickets zu kaufen, reihen Sie sich auf der Seite der Veranstaltung in die Warteschlange ein.
shop-refusal-QUEUE_REQUIRED = Um Tickets zu kaufen, reihen Sie sich auf der Seite der Veranstaltung in die Warteschlange ein.
shop-refusal-UNKNOWN_VISITOR = Um Tickets zu kaufen, reihen Sie sich auf der Seite der Veranstaltung in die Warteschlange ein.
shop-refusal-PASS_SPENT = Ihr Zugang gilt nicht für so viele Tickets. Sie können noch { $left } wählen.
shop-refusal-PAYMENT_OPEN = Für diese Tickets läuft eine Zahlung. Schließen Sie sie zuerst ab oder brechen Sie sie ab.
shop-refusal-PRICE_ABOVE_MAXIMUM = Der Preis hat sich geändert. Prüfen Sie den neuen Preis, bevor Sie fortfahren.
shop-refusal-SEASON_PRICE_DIFFERS = Der Preis hat sich geändert. Prüfen Sie den neuen Preis, bevor Sie fortfahren.
shop-refusal-REFUND_TOO_SMALL = Die Erstattung hat sich geändert. Prüfen Sie den neuen Betrag, bevor Sie fortfahren.
shop-refusal-ROOM_CLOSED = Die Warteschlange nimmt niemanden mehr auf.
shop-refusal-ROOM_FULL = Die Warteschlange ist voll.
shop-refusal-SEASON_SEATS_DIFFER = Diese Plätze sind nicht an allen Terminen frei. Wählen Sie andere Plätze.
shop-refusal-SEASON_TIMED_OUT = Wir konnten nicht alle Termine rechtzeitig buchen, daher wurde keiner gebucht. Bitte versuchen Sie es erneut.
shop-refusal-SEASON_UNDER_WAY = Ihr Abo wird bearbeitet. Sehen Sie gleich noch einmal nach.
shop-refusal-SEAT_BLOCKED = Einige dieser Plätze sind nicht im Verkauf. Wählen Sie andere Plätze.
shop-refusal-SEAT_NOT_FREE = Ein Platz Ihrer Auswahl wurde soeben vergeben. Bitte wählen Sie einen anderen.
shop-refusal-SEAT_TAKEN = Ein Platz Ihrer Auswahl wurde soeben vergeben. Bitte wählen Sie einen anderen.
shop-refusal-SEAT_NOT_HELD = Dieser Platz liegt nicht mehr in Ihrem Warenkorb.
shop-refusal-SECTION_NOT_ON_SALE = Diese Tickets sind derzeit nicht im Verkauf. Wählen Sie einen anderen Bereich oder eine andere Zeit.
shop-refusal-SOLD_OUT = Diese Tickets sind ausverkauft. Versuchen Sie eine andere Preiskategorie oder einen anderen Termin.
shop-refusal-SOLD_OUT_few = Nur noch { $free } verfügbar. Wählen Sie weniger Tickets oder eine andere Preiskategorie.
shop-refusal-SOLD_OUT_held = Die letzten dieser Tickets liegen in anderen Warenkörben. Vielleicht werden einige wieder frei. Versuchen Sie es in ein paar Minuten erneut.
shop-refusal-TICKET_GIVEN_AWAY = Dieses Ticket wurde verschenkt.
shop-refusal-TICKET_ON_OFFER = Dieses Ticket wird zum Weiterverkauf angeboten. Ziehen Sie das Angebot zurück, um das Ticket zu nutzen.
shop-refusal-TICKET_RETURNED = Dieses Ticket wurde bereits zurückgegeben, umgetauscht oder weiterverkauft.
shop-refusal-TICKET_TYPES_UNEVEN = Wählen Sie für jedes Ticket eine der aufgeführten Ticketarten.
shop-refusal-UNKNOWN_TICKET_TYPE = Wählen Sie für jedes Ticket eine der aufgeführten Ticketarten.
shop-refusal-TICKET_TYPE_FOR_OTHERS = Diese Ticketart erfordert einen Aktionscode oder eine Mitgliedschaft. Geben Sie den Code ein oder wählen Sie eine andere Ticketart.
shop-refusal-TICKET_TYPE_NOT_ON_SALE = Diese Ticketart ist derzeit nicht im Verkauf. Wählen Sie eine andere.
shop-refusal-TICKET_TYPE_NOT_SOLD_HERE = Diese Ticketart gibt es für diese Plätze nicht. Wählen Sie eine andere Ticketart oder andere Plätze.
shop-refusal-TICKET_USED = Dieses Ticket wurde bereits zum Einlass benutzt.
shop-refusal-TOO_MANY_GUESSES = Es wurden zu viele falsche Ausweisnummern eingegeben. Bitte versuchen Sie es später erneut.
shop-refusal-TOO_MANY_OF_TICKET_TYPE = Das Limit für diese Ticketart liegt bei { $most } pro Bestellung.
shop-refusal-TOO_MANY_PAYMENTS = Gerade bezahlen sehr viele Personen. Bitte versuchen Sie es gleich noch einmal.
shop-refusal-TOO_MANY_SEATS = Das Ticketlimit liegt bei { $max } pro Bestellung. Wählen Sie weniger.
shop-refusal-TOO_MUCH_TO_KEEP = Wir können das nicht speichern. Kürzen Sie Ihre Eingaben oder wenden Sie sich an den Veranstalter.
shop-refusal-TRIP_INVALID = Wählen Sie zwei verschiedene Haltestellen in Fahrtrichtung.
shop-refusal-UNKNOWN_CODE = Dieser Aktionscode gilt nicht für diese Veranstaltung. Prüfen Sie die Schreibweise oder entfernen Sie ihn.
shop-refusal-UNKNOWN_GROUP = Diese Gruppe existiert nicht. Prüfen Sie Ihren Einladungslink.
shop-refusal-UNKNOWN_ORDER = Wir können diese Bestellung nicht finden. Sehen Sie unter „Meine Tickets“ nach.
shop-refusal-UNKNOWN_PAYMENT = Wir können diese Bestellung nicht finden. Sehen Sie unter „Meine Tickets“ nach.
shop-refusal-UNKNOWN_REFERRAL = Dieser Empfehlungscode ist ungültig. Prüfen Sie die Schreibweise oder entfernen Sie ihn.
shop-refusal-UNKNOWN_SEAT = Diese Plätze gibt es im Saalplan nicht. Bitte wählen Sie erneut.
shop-refusal-UNKNOWN_SECTION = Diese Plätze gibt es im Saalplan nicht. Bitte wählen Sie erneut.
shop-refusal-WRONG_SECTION_KIND = Diese Plätze gibt es im Saalplan nicht. Bitte wählen Sie erneut.
shop-refusal-UNKNOWN_TICKET = Wir können dieses Ticket nicht finden. Öffnen Sie Ihre Bestellung erneut.
shop-refusal-UNKNOWN_VOUCHER = Dieser Gutschein gilt hier nicht oder ist aufgebraucht. Prüfen Sie den Code oder bezahlen Sie anders.
shop-refusal-VISITOR_REMOVED = Sie wurden aus der Warteschlange entfernt. Wenden Sie sich an den Veranstalter, wenn Sie das für einen Irrtum halten.
