### Model-translated; not yet reviewed by a native speaker.

shop-kinds-title = Tickets wählen
shop-kinds-comma = ,{ " " }
shop-kinds-continue = Weiter
shop-kinds-all_in = Die Preise enthalten alle Gebühren und Steuern.
shop-kinds-has_code = Haben Sie einen Aktionscode?
shop-kinds-code = Aktionscode
shop-kinds-map_link = Plätze im Plan wählen
shop-kinds-wheelchair = Wir benötigen einen Rollstuhlplatz
shop-kinds-add_on = Zusatzleistung
shop-kinds-buy_add_ons = Zusatzleistungen kaufen
shop-kinds-later_hint = Diese Zusatzleistungen gelten für die Tickets der Bestellung { $number }. Sie erhalten sie in einer separaten Bestellung.
shop-kinds-later_none = Für diese Tickets gibt es keine weiteren Zusatzleistungen.
shop-kinds-later_too_many = Jede Zusatzleistung ist einmal pro Ticket möglich. Unbezahlte Warenkörbe zählen mit. Wählen Sie weniger.
shop-kinds-later_linked = Nachträglich gekaufte Zusatzleistungen stehen in einer separaten Bestellung. Um ein Ticket zurückzugeben, geben Sie zuerst seine Zusatzleistungen zurück.
shop-kinds-includes = Enthält { $names }.
shop-kinds-with = Nur mit { $names }, einmal pro Ticket.
shop-kinds-with_any = Einmal pro Ticket dieser Bestellung.
shop-kinds-tables = Nur als ganze Tische mit { $sizes } Plätzen erhältlich. Die Preise gelten pro Platz.
shop-kinds-best_seats = Beste verfügbare Plätze, möglichst nebeneinander.
shop-kinds-left = Noch { $n }
shop-kinds-sold_out = Ausverkauft
shop-kinds-unavailable = Nicht verfügbar
shop-kinds-not_on_sale = Nicht im Verkauf
shop-kinds-on_sale_from = Verkauf ab { $time }
shop-kinds-bad_number = Geben Sie die Anzahl der Tickets als ganze Zahl ein, zum Beispiel 2.
shop-kinds-none_chosen = Wählen Sie mindestens ein Ticket.
shop-kinds-withdrawn = Einige der gewählten Tickets sind nicht mehr im Verkauf. Prüfen Sie Ihre Auswahl und fahren Sie fort.
shop-kinds-days = Tag wählen
shop-kinds-earlier = Vorheriger Monat
shop-kinds-later = Nächster Monat
shop-kinds-times_on = Uhrzeit am { $day } wählen
shop-kinds-no_slots = Alle Zeitfenster sind vorbei.
shop-kinds-from = Von
shop-kinds-to = Nach
shop-kinds-show_fares = Fahrpreise anzeigen
shop-kinds-duration = { $hours } Std. { $minutes } Min.
shop-kinds-timetable = Fahrplan
shop-kinds-local_times = Alle Zeiten sind Ortszeiten der Haltestelle.
shop-kinds-departed = Die Abfahrtszeit an dieser Haltestelle ist vorbei. Wählen Sie eine spätere Haltestelle oder Abfahrt, oder fragen Sie das Personal.
shop-kinds-shortage = { $names }: { $problem }
shop-kinds-bad_trip = Wählen Sie ein Ziel, das im Fahrplan nach Ihrer Starthaltestelle liegt.
shop-kinds-hours =
    { $n ->
        [one] { $n } Stunde
       *[other] { $n } Stunden
    }
shop-kinds-minutes =
    { $n ->
        [one] { $n } Minute
       *[other] { $n } Minuten
    }
shop-kinds-group_offer = Gruppenangebot: Kaufen Sie ein Ticket der Art „{ $types }“ und laden Sie Ihre Freunde ein. Die Tickets werden gültig, wenn { $buyers } Personen innerhalb von { $within } kaufen. Andernfalls erhalten alle den vollen Betrag zurück. Das gilt für die gesamte Bestellung. Kaufen Sie andere Tickets daher separat.
shop-kinds-invited = Sie sind in eine Gruppe eingeladen. Bisher dabei: { $joined } von { $buyers }. Wählen Sie ein Ticket der Art „{ $types }“, um mitzumachen. Ist die Gruppe bis { $time } nicht vollständig, erhalten alle den vollen Betrag zurück.
shop-kinds-group_prices = Einige Preise sind ein Gruppenangebot und setzen mehrere Käufer voraus.
shop-kinds-group_closed = Diese Gruppe ist nicht mehr offen.
shop-kinds-new_group = Neue Gruppe gründen
shop-kinds-season_link = Abo kaufen
shop-kinds-season_map = Plätze im Saalplan wählen
shop-kinds-season_mixed = Die Summe für Ihre Ticketarten sehen Sie auf der nächsten Seite.
shop-kinds-renewal_link = Abo verlängern
shop-kinds-renewal_title = Für { $name } verlängern
shop-kinds-renewal_until = Sie können bis { $time } verlängern. Danach gehen nicht verlängerte Plätze in den freien Verkauf.
shop-kinds-renewal_skip = Nicht verlängern
shop-kinds-renewal_done = Dieses Abo wurde bereits verlängert.
shop-kinds-renewal_over = Die Frist für Verlängerungen ist abgelaufen.
shop-kinds-renewal_none = Für diesen Link sind keine Plätze vorgemerkt. Bitte wenden Sie sich an die Ticketkasse.
shop-kinds-season_title = Abo: { $name }
shop-kinds-season_dates =
    { $n ->
        [one] Ihre Plätze an { $n } Termin
       *[other] Dieselben Plätze an { $n } Terminen
    }
shop-kinds-party = Wie viele Abos?
shop-kinds-party_size = Wählen Sie 1 bis { $n } Tickets.
shop-kinds-show_seats = Plätze anzeigen
shop-kinds-season_seats =
    { $n ->
        [one] Preis für { $n } Person an allen Terminen
       *[other] Preis für { $n } Personen an allen Terminen
    }
shop-kinds-no_season_seats = Nicht an allen Terminen sind genug Plätze nebeneinander frei. Wählen Sie weniger Tickets oder kaufen Sie einzelne Termine.
shop-kinds-standing_link = Alle Ticketarten
shop-kinds-price_later = Den Preis sehen Sie im nächsten Schritt.
shop-kinds-apply = Einlösen
shop-kinds-code_accepted = Ihr Aktionscode ist gültig. Einen etwaigen Rabatt sehen Sie im nächsten Schritt.
shop-kinds-code_required = Tickets gibt es derzeit nur mit Aktionscode.
shop-kinds-whole_tables = Nur als ganze Tische erhältlich. Die Preise gelten pro Platz.
