### Model-translated; not yet reviewed by a native speaker.

shop-browse-see_all = Alle anzeigen
shop-browse-all_events = Alle Veranstaltungen anzeigen
shop-browse-return-title = Rückfahrt von { $from } nach { $to }
shop-browse-return-day = Frühester Tag
shop-browse-return-show = Abfahrten anzeigen
shop-browse-return-none = Für diese Haltestellen und Tage ist keine Rückfahrt im Verkauf.
shop-browse-return-other = Andere Fahrt wählen
shop-browse-more_dates =
    { $n ->
        [one] { $n } weiterer Termin
       *[other] { $n } weitere Termine
    }
shop-browse-home-title = Finden Sie Ihr nächstes Erlebnis
shop-browse-home-lead = Alle Preise inklusive Gebühren. Kein Konto nötig.
shop-browse-home-today = Heute
shop-browse-home-weekend = Dieses Wochenende
shop-browse-home-shortcuts = Schnellsuche
shop-browse-home-hot = Gerade beliebt
shop-browse-home-soon = Bald im Vorverkauf
shop-browse-home-next = Programm
shop-browse-home-others = Mitgliedschaften, Geschenke und mehr
shop-browse-home-empty = Derzeit gibt es keine Veranstaltungen
shop-browse-home-empty_hint = Neue Veranstaltungen erscheinen hier, sobald sie angekündigt werden.
shop-browse-search-title = Veranstaltungen finden
shop-browse-search-words = Titel, Spielstätte oder Stadt
shop-browse-search-submit = Suchen
shop-browse-search-filters = Nach Art, Ort, Datum oder Preis filtern
shop-browse-search-kind = Art der Veranstaltung
shop-browse-search-any_kind = Alle Arten
shop-browse-search-place = Stadt oder Spielstätte
shop-browse-search-cities = Städte
shop-browse-search-from = Von
shop-browse-search-to = Bis
shop-browse-search-price = Preis bis
shop-browse-search-price_in = Preis bis ({ $currency })
shop-browse-search-currency = Währung
shop-browse-search-apply = Filter anwenden
shop-browse-search-clear = Filter zurücksetzen
shop-browse-search-from_day = Ab { $day }
shop-browse-search-to_day = Bis { $day }
shop-browse-search-up_to = Bis { $price }
shop-browse-search-one_series = Termine einer Veranstaltung
shop-browse-search-remove = Filter entfernen:
shop-browse-search-sort = Sortierung
shop-browse-search-by_date = Datum
shop-browse-search-by_popularity = Beliebt
shop-browse-search-by_price = Preis
shop-browse-search-found =
    { $n ->
        [one] { $n } Veranstaltung
       *[other] { $n } Veranstaltungen
    }
shop-browse-search-nothing = Keine passenden Veranstaltungen gefunden
shop-browse-search-nothing_hint = Prüfen Sie die Schreibweise oder verwenden Sie weniger Wörter und Filter.
shop-browse-search-pages = Seiten
shop-browse-search-previous = Zurück
shop-browse-search-next = Weiter
shop-browse-search-too_long = Die Suchanfrage ist zu lang. Verwenden Sie höchstens 60 Zeichen.
shop-browse-search-bad_date = Geben Sie das Datum als Jahr, Monat und Tag ein, zum Beispiel 2030-12-31.
shop-browse-search-bad_period = Der letzte Tag liegt vor dem ersten. Wählen Sie einen späteren Tag.
shop-browse-search-bad_price = Geben Sie den Preis als Zahl ein, zum Beispiel 50.
shop-browse-status-cancelled = Abgesagt
shop-browse-status-ended = Verkauf beendet
shop-browse-status-opens = Verkauf ab { $date }
shop-browse-status-soon = Bald im Vorverkauf
shop-browse-status-paused = Verkauf pausiert
shop-browse-status-few = Nur noch wenige Tickets
shop-browse-status-test = Testveranstaltung
shop-browse-action-buy = Tickets kaufen
shop-browse-action-queue = Zur Warteschlange
shop-browse-action-room = Zum Warteraum
shop-browse-action-waitlist = Auf die Warteliste
shop-browse-action-remind = Erinnerung erhalten
shop-browse-action-calendar = Im Kalender vormerken
shop-browse-action-details = Details
shop-browse-notice-cancelled = Diese Veranstaltung wurde abgesagt. Falls Sie Tickets haben, sehen Sie den Stand der Erstattung in Ihrer Bestellung.
shop-browse-notice-ended = Für diese Veranstaltung werden keine Tickets mehr verkauft.
shop-browse-notice-opens = Der Vorverkauf beginnt am { $time }.
shop-browse-notice-lobby = Der Warteraum öffnet am { $time }.
shop-browse-notice-preview = Dies ist eine Vorschau. Käufer sehen diese Seite erst, wenn die Veranstaltung veröffentlicht ist.
shop-browse-notice-announced = Der Vorverkauf hat noch nicht begonnen. Bitte schauen Sie später wieder vorbei.
shop-browse-notice-paused = Der Veranstalter hat den Verkauf pausiert. Bitte schauen Sie in Kürze wieder vorbei.
shop-browse-notice-not_online = Tickets für diese Veranstaltung sind derzeit nicht online erhältlich.
shop-browse-notice-batch = Die nächsten Tickets gibt es ab { $time }.
shop-browse-notice-in_baskets = Die letzten Tickets liegen in Warenkörben. Was nicht bezahlt wird, geht zurück in den Verkauf.
shop-browse-notice-moved = Diese Veranstaltung hat einen neuen Termin. Ursprünglich geplant: { $time }.
shop-browse-event-all_in = inkl. Gebühren und Steuern
shop-browse-event-concession = { $name }: ab { $price }
shop-browse-event-about = Über die Veranstaltung
shop-browse-event-prices = Preise
shop-browse-event-resale = Tickets im Weiterverkauf
shop-browse-event-refunds = Rückgabe und Umtausch
shop-browse-event-good_to_know = Gut zu wissen
shop-browse-event-test = Dies ist eine Testveranstaltung. Die Tickets gelten für keine echte Veranstaltung.
shop-browse-event-delivery = Ihre Tickets sind direkt nach der Zahlung auf Ihrem Handy.
shop-browse-event-limit =
    { $n ->
        [one] Pro Person ist { $n } Ticket erhältlich.
       *[other] Pro Person sind bis zu { $n } Tickets erhältlich.
    }
shop-browse-event-real_names = Die Tickets sind personalisiert. Sie benötigen Namen und Ausweisnummer jeder Person. Der Ausweis ist mitzubringen.
shop-browse-event-wheelchair = Es gibt Rollstuhlplätze mit Sitzplätzen für bis zu drei Begleitpersonen.
shop-browse-event-wheelchair_link = Rollstuhlplatz buchen
shop-browse-event-wheelchair_gone = Die Spielstätte hat Rollstuhlplätze, derzeit ist aber keiner frei.
shop-browse-event-zone = Alle Zeiten sind in der Ortszeit der Veranstaltung angegeben ({ $zone }).
shop-browse-event-calendar = Zum Kalender hinzufügen
shop-browse-event-share = Teilen
shop-browse-event-copied = Link kopiert
shop-browse-event-link = Link zum Teilen
shop-browse-event-video = Video ansehen
shop-browse-event-picture = Bild ansehen
shop-browse-event-external = (auf einer anderen Website)
shop-browse-event-dates = Weitere Termine
shop-browse-event-all_dates = Alle { $n } Termine anzeigen
shop-browse-event-also_bought = Andere kauften auch
shop-browse-event-more = Weitere Veranstaltungen
shop-browse-reminder-title = Erinnerung erhalten
shop-browse-reminder-lead = Wir senden Ihnen vorher einmalig eine E-Mail.
shop-browse-reminder-email = E-Mail-Adresse
shop-browse-reminder-invalid = Geben Sie eine E-Mail-Adresse wie name@example.com ein.
shop-browse-reminder-privacy =
    { $n ->
        [one] Ihre Adresse wird für diese Erinnerung gespeichert und { $n } Tag nach der Veranstaltung gelöscht.
       *[other] Ihre Adresse wird für diese Erinnerung gespeichert und { $n } Tage nach der Veranstaltung gelöscht.
    }
shop-browse-reminder-done = Ihre Erinnerung ist eingerichtet. Wir senden Ihnen vor Verkaufsbeginn eine E-Mail.
shop-browse-reminder-closed = Für diese Veranstaltung gibt es keine Erinnerungen per E-Mail.
shop-browse-reminder-back = Zurück zur Veranstaltung
shop-browse-reminder-entry = Vorverkaufsstart: { $title }
shop-browse-kinds-ballet = Ballett
shop-browse-kinds-cinema = Kino
shop-browse-kinds-comedy = Comedy
shop-browse-kinds-concert = Konzert
shop-browse-kinds-conference = Konferenz
shop-browse-kinds-dance = Tanz
shop-browse-kinds-exhibition = Ausstellung
shop-browse-kinds-family = Familie
shop-browse-kinds-festival = Festival
shop-browse-kinds-football = Fußball
shop-browse-kinds-museum = Museum
shop-browse-kinds-music = Musik
shop-browse-kinds-musical = Musical
shop-browse-kinds-opera = Oper
shop-browse-kinds-sport = Sport
shop-browse-kinds-sports = Sport
shop-browse-kinds-talk = Vortrag
shop-browse-kinds-theater = Theater
shop-browse-kinds-theatre = Theater
shop-browse-kinds-train = Bahn
shop-browse-kinds-travel = Reisen
