### Model-translated; not yet reviewed by a native speaker.

shop-checkout-title = Kasse
shop-checkout-reserved_for = Reserviert für
shop-checkout-reserved_until = Reserviert bis { $time }
shop-checkout-minutes =
    { $n ->
        [one] { $n } Minute
       *[other] { $n } Minuten
    }
shop-checkout-extend = Mehr Zeit
shop-checkout-extended = Ihre Reservierung wurde verlängert.
shop-checkout-warning = Es bleiben weniger als zwei Minuten. Wählen Sie „Mehr Zeit“, um Ihre Tickets zu behalten.
shop-checkout-last_warning = Es bleiben weniger als zwei Minuten. Eine Verlängerung ist nicht möglich.
shop-checkout-tickets =
    { $n ->
        [one] { $n } Ticket
       *[other] { $n } Tickets
    }
shop-checkout-season_tickets =
    { $n ->
        [one] { $n } Abo
       *[other] { $n } Abos
    }
shop-checkout-type_of = Ticketart für { $seat }
shop-checkout-remove = { $item } entfernen
shop-checkout-add = Tickets hinzufügen
shop-checkout-update = Summe aktualisieren
shop-checkout-changed = Ihr Warenkorb hat sich geändert. Bitte prüfen Sie ihn vor dem Bezahlen.
shop-checkout-page_updated = Diese Seite wurde aktualisiert. Es wurde nichts abgebucht. Bitte prüfen Sie Termin, Ort und Erstattungsbedingungen und bestätigen Sie erneut.
shop-checkout-conditions_changed = Termin, Ort oder Erstattungsbedingungen haben sich geändert. Es wurde nichts abgebucht. Bitte prüfen Sie die Angaben und bestätigen Sie erneut.
shop-checkout-companion_first = Ein Begleitplatz gehört zu seinem Rollstuhlplatz. Entfernen Sie zuerst den Begleitplatz.
shop-checkout-not_sent = Wir konnten Ihre Änderung nicht bestätigen. Prüfen Sie Ihre Verbindung und versuchen Sie es erneut.
shop-checkout-replaced = Diese Tickets ersetzen Ihre bisherige Auswahl. Für weitere wählen Sie „Tickets hinzufügen“.
shop-checkout-total_changed = Die Summe hat sich von { $was } auf { $now } geändert. Es wurde nichts abgebucht. Bitte prüfen Sie sie und bestätigen Sie erneut.
shop-checkout-other_trip = Alle Tickets in einem Warenkorb gelten für dieselbe Fahrt. Bezahlen Sie zuerst Ihren Warenkorb oder wählen Sie dieselben Haltestellen.
shop-checkout-too_many_tickets =
    { $n ->
        [one] Mit dieser Bestellung können Sie nur { $n } Ticket kaufen.
       *[other] Mit dieser Bestellung können Sie höchstens { $n } Tickets kaufen.
    }
shop-checkout-too_many_baskets = Sie haben zu viele unbezahlte Tickets reserviert. Bezahlen oder leeren Sie einen anderen Warenkorb, oder versuchen Sie es später erneut.
shop-checkout-have_code = Aktionscode, Geschenkkarte oder Gutschein einlösen
shop-checkout-code = Code
shop-checkout-apply = Einlösen
shop-checkout-voucher = Gutschein
shop-checkout-code_applied = Eingelöst
shop-checkout-code_unlocks = Sie können jetzt die Ticketart „{ $type }“ wählen.
shop-checkout-code_used_up = Nicht eingelöst: bereits aufgebraucht.
shop-checkout-code_not_now = Nicht eingelöst: heute nicht gültig.
shop-checkout-code_needs_more = Nicht eingelöst: erfordert mehr oder andere Tickets.
shop-checkout-code_not_better = Nicht eingelöst: Sie haben bereits einen besseren Preis.
shop-checkout-code_not_for_these = Nicht eingelöst: gilt nicht für diese Tickets.
shop-checkout-code_costs_more = Seit Ihrer Reservierung sind die Preise gestiegen, daher würden Sie mit diesem Code nichts sparen. Sie behalten Ihren günstigeren Preis.
shop-checkout-too_many_codes = Pro Bestellung sind höchstens { $n } Codes möglich. Entfernen Sie zuerst einen.
shop-checkout-your_details = Ihre Angaben
shop-checkout-name = Vor- und Nachname
shop-checkout-name_missing = Geben Sie Ihren Namen ein.
shop-checkout-email = E-Mail-Adresse
shop-checkout-email_hint = Hierhin senden wir Ihre Tickets. Kein Konto nötig.
shop-checkout-contact_hint = Damit der Veranstalter Sie erreichen kann. Kein Konto nötig.
shop-checkout-email_invalid = Geben Sie eine E-Mail-Adresse wie name@example.com ein.
shop-checkout-too_long = Die Eingabe ist zu lang. Bitte kürzen Sie sie.
shop-checkout-kept_days =
    { $n ->
        [one] Diese Angaben werden { $n } Tag nach der Veranstaltung gelöscht.
       *[other] Diese Angaben werden { $n } Tage nach der Veranstaltung gelöscht.
    }
shop-checkout-holders = Wer kommt?
shop-checkout-holders_optional = Namen auf den Tickets (optional)
shop-checkout-holders_hint = Diese Tickets sind personalisiert. Jede Person zeigt das angegebene Dokument am Einlass vor.
shop-checkout-holders_registered = Diese Tickets gelten nur für die Personen, die Sie in der Warteschlange angegeben haben. Wählen Sie für jedes Ticket eine aus.
shop-checkout-holder = Vor- und Nachname
shop-checkout-holder_missing = Geben Sie den Namen der Person ein, die dieses Ticket nutzen wird.
shop-checkout-document = Ausweis- oder Passnummer
shop-checkout-document_missing = Geben Sie die Ausweisnummer dieser Person ein.
shop-checkout-delivery = Zustellung
shop-checkout-digital = Handytickets
shop-checkout-by_email = Per E-Mail und auf Ihrem Handy, sobald die Bestellung bezahlt ist.
shop-checkout-on_screen = Auf der Seite Ihrer Bestellung, sobald sie bezahlt ist. Speichern Sie den Link oder drucken Sie die Tickets aus.
shop-checkout-by_email_and_wallet = Per E-Mail und für die Wallet auf Ihrem Handy, sobald die Bestellung bezahlt ist.
shop-checkout-paper = Papiertickets
shop-checkout-by_post = Per Post, zusätzlich zu den Handytickets.
shop-checkout-free = Kostenlos
shop-checkout-address = Postanschrift
shop-checkout-address_hint = Straße, Hausnummer, Postleitzahl, Ort und Land
shop-checkout-address_missing = Geben Sie die Anschrift ein, an die wir die Tickets senden sollen.
shop-checkout-payment = Zahlungsart
shop-checkout-summary = Ihre Bestellung
shop-checkout-season =
    { $n ->
        [one] Abo für { $n } Termin, ab { $date }
       *[other] Abo für { $n } Termine, ab { $date }
    }
shop-checkout-season_terms = Einzelne Termine eines Abos können nur zurückgegeben oder umgetauscht werden, wenn sie abgesagt oder verschoben werden.
shop-checkout-no_withdrawal = Für termingebundene Tickets besteht kein gesetzliches Widerrufsrecht.
shop-checkout-accept = Mit Ihrer Bestellung akzeptieren Sie die AGB des Verkäufers.
shop-checkout-terms = AGB
shop-checkout-privacy = Datenschutz
shop-checkout-tax = MwSt.
shop-checkout-tax_included = Enthält { $tax } MwSt.
shop-checkout-total = Gesamt
shop-checkout-pay = Für { $total } kaufen
shop-checkout-pay_by_voucher = Mit Gutschein kaufen
shop-checkout-get_free = Kostenlos bestellen
shop-checkout-release = Warenkorb leeren
shop-checkout-no_entry = Mit diesen Tickets ist kein Einlass mehr möglich. Leeren Sie den Warenkorb und wählen Sie andere.
shop-checkout-no_provider = Die Onlinezahlung ist derzeit nicht verfügbar. Fragen Sie den Veranstalter, wann oder wie Sie bezahlen können.
shop-checkout-unsupported_amount = Diese Zahlungsart unterstützt den Betrag oder die Währung nicht. Brechen Sie die Zahlung ab und wählen Sie eine andere Zahlungsart.
shop-checkout-too_many_attempts = Für diesen Warenkorb gab es zu viele Zahlungsversuche. Leeren Sie ihn und reservieren Sie dieselben Tickets dann erneut.
shop-checkout-other_details = Diese Zahlung wurde mit anderen Angaben begonnen. Fahren Sie damit fort oder brechen Sie sie ab, um die neuen zu verwenden.
shop-checkout-paying = Zahlung abschließen
shop-checkout-paying_hint = Sie haben die Zahlung für diese Tickets bereits begonnen. Der Betrag wird nur einmal abgebucht.
shop-checkout-resume = Weiter zur Zahlungsseite
shop-checkout-cancel = Zahlung abbrechen
shop-checkout-switch = Anders bezahlen
shop-checkout-cancel_hint = Wenn Sie anders bezahlen, bleiben Ihre Tickets reserviert. Bei einem Abbruch werden sie freigegeben, und noch eingehendes Geld wird erstattet.
shop-checkout-refused = Die Zahlung wurde abgelehnt, und es wurde nichts abgebucht. Ihre Tickets sind noch reserviert. Versuchen Sie eine andere Karte oder Zahlungsart oder wenden Sie sich an den Veranstalter.
shop-checkout-on_its_way = Ihre Zahlung wird bereits bearbeitet, daher lässt sich die Zahlungsart nicht mehr ändern. Bitte zahlen Sie nicht erneut.
shop-checkout-method_gone = Die gewählte Zahlungsart ist nicht mehr verfügbar. Es wurde nichts abgebucht. Bitte prüfen Sie die Zahlungsart und bestätigen Sie erneut.
shop-checkout-checking = Ihre Zahlung wird geprüft
shop-checkout-checking_hint = Bitte zahlen Sie nicht erneut. Sie können diese Seite schließen: Wenn Sie bezahlt haben, erhalten Sie Ihre Tickets per E-Mail.
shop-checkout-settling_hint = Bitte zahlen Sie nicht erneut. Diese Seite zeigt das Ergebnis, sobald der Zahlungsanbieter geantwortet hat.
shop-checkout-not_paid_yet = Ich habe noch nicht bezahlt
shop-checkout-not_paid = Die Zahlung wurde nicht abgeschlossen. Ihre Tickets sind noch reserviert, Sie können es also erneut versuchen.
shop-checkout-expired = Ihre Reservierung ist abgelaufen
shop-checkout-released = Diese Tickets sind nicht mehr reserviert
shop-checkout-cancelled_hint = Sie haben die Zahlung abgebrochen. Noch eingehendes Geld wird erstattet. Sie können erneut reservieren und anders bezahlen.
shop-checkout-ended_hint = Wir haben keine Zahlung erhalten. Wenn die Tickets noch verfügbar sind, können Sie an derselben Stelle weitermachen.
shop-checkout-again =
    { $n ->
        [one] Dieses Ticket erneut reservieren
       *[other] Diese Tickets erneut reservieren
    }
shop-checkout-choose_others = Andere Tickets wählen
shop-checkout-refunding = Als Ihre Zahlung über { $amount } einging, waren die Tickets nicht mehr reserviert. Wir erstatten den vollen Betrag.
shop-checkout-refunded = Als Ihre Zahlung über { $amount } einging, waren die Tickets nicht mehr reserviert. Der volle Betrag wurde erstattet.
shop-checkout-unmatched = Wir haben { $amount } erhalten. Dieser Betrag passt nicht zur Bestellung. Bitte wenden Sie sich an den Veranstalter, bevor Sie erneut zahlen.
shop-checkout-provider-stripe = Karte und weitere Zahlungsarten
shop-checkout-provider-paypal = PayPal
shop-checkout-provider-unionpay = UnionPay
shop-checkout-provider-bank_transfer = Überweisung
shop-checkout-provider-alipay = Alipay
shop-checkout-provider-wechatpay = WeChat Pay
shop-checkout-provider-sandbox = Testzahlung (kein echtes Geld)
shop-checkout-group-condition = Dies ist ein Gruppenangebot. Die Tickets werden gültig, wenn rechtzeitig { $n } Personen mitmachen. Andernfalls erhalten Sie den vollen Betrag zurück. Das gilt für die gesamte Bestellung. Kaufen Sie andere Tickets daher separat.
shop-checkout-group-missing =
    { $n ->
        [one] Ihrer Gruppe fehlt noch { $n } Person
       *[other] Ihrer Gruppe fehlen noch { $n } Personen
    }
shop-checkout-group-deadline = Sie haben bezahlt. Laden Sie Ihre Freunde mit dem folgenden Link ein. Ist die Gruppe bis { $time } nicht vollständig, erhalten Sie den vollen Betrag zurück.
shop-checkout-group-new = Sie konnten der Gruppe, die Sie eingeladen hat, nicht beitreten und haben daher eine neue gegründet.
shop-checkout-group-copy = Einladungslink kopieren
shop-checkout-group-copied = Kopiert
shop-checkout-group-order = Bestellung ansehen
shop-refusal-BANK_TRANSFER_NOT_OFFERED = Diese Tickets können nicht per Überweisung bezahlt werden. Bitte wählen Sie eine andere Zahlungsart.
shop-refusal-DOCUMENT_IN_USE = Dieser Ausweis wird bereits für ein anderes Ticket dieser Veranstaltung verwendet. Pro Person ist ein Ticket möglich. Falls jenes Ticket zurückgegeben wurde, leeren Sie diesen Warenkorb und wählen Sie erneut.
shop-checkout-map = Saalplan, in dem Ihre Plätze markiert sind
shop-checkout-map_together = Ihre Plätze liegen nebeneinander.
shop-checkout-map_apart = Ihre Plätze liegen nicht alle nebeneinander.
