### Model-translated; not yet reviewed by a native speaker.

shop-seats-title = Tickets wählen
shop-seats-add_title = Tickets hinzufügen
shop-seats-continue = Weiter
shop-seats-add = In den Warenkorb
shop-seats-back_to_basket = Zurück zum Warenkorb
shop-seats-back_to_event = Zurück zur Veranstaltung
shop-seats-views = Arten der Platzwahl
shop-seats-best = Bestplatz
shop-seats-map = Saalplan
shop-seats-list = Liste
shop-seats-quantity = Anzahl der Tickets
shop-seats-prices = Preis pro Ticket, inkl. Gebühren
shop-seats-where = Welche Plätze möchten Sie?
shop-seats-best_hint = Wir suchen die besten freien Plätze nebeneinander. Sie sehen sie vor dem Bezahlen.
shop-seats-add_hint = Diese Plätze liegen möglicherweise nicht neben denen in Ihrem Warenkorb. Um zusammenzusitzen, wählen Sie im Saalplan oder in der Liste.
shop-seats-split = Getrennte Plätze akzeptieren, falls keine nebeneinander frei sind
shop-seats-types_hint = Im nächsten Schritt können Sie weitere Ticketarten wählen: { $types }.
shop-seats-few = Nur noch { $n }
shop-seats-sold_out = Ausverkauft
shop-seats-needs_code = Nur mit Aktionscode
shop-seats-standing = Kein fester Sitzplatz
shop-seats-wheelchair = Rollstuhlplatz
shop-seats-wheelchair_hint = { $category }. Bis zu drei Begleitpersonen sitzen neben Ihnen. Zählen Sie sie bei der Anzahl der Tickets mit.
shop-seats-companion = Begleitplatz
shop-seats-companion_alone = { $seat } ist für die Begleitung einer Person im Rollstuhl vorgesehen. Fügen Sie den Rollstuhlplatz daneben hinzu oder wählen Sie einen anderen Platz.
shop-seats-too_many_companions = Zu einem Rollstuhlplatz sind bis zu drei Begleitpersonen möglich. Für mehr Personen wählen Sie Ihre Plätze im Saalplan oder in der Liste.
shop-seats-no_wheelchair_place = Für diese Personenzahl ist kein Rollstuhlplatz frei. Saalplan und Liste zeigen die verbleibenden Plätze.
shop-seats-restricted_view = Eingeschränkte Sicht
shop-seats-have_code = Haben Sie einen Aktionscode?
shop-seats-code = Aktionscode
shop-seats-code_hint = Einen etwaigen Rabatt sehen Sie im nächsten Schritt.
shop-seats-code_required = Diese Tickets müssen mit einem Aktionscode freigeschaltet werden. Geben Sie ihn unten ein oder wählen Sie andere Tickets.
shop-seats-from = ab { $price }
shop-seats-none = Nichts ausgewählt
shop-seats-empty = Wählen Sie mindestens ein Ticket, um fortzufahren.
shop-seats-section = Bereich
shop-seats-show = Anzeigen
shop-seats-row = Reihe { $row }
shop-seats-rows = Reihen { $first }–{ $last }
shop-seats-aisle = Gang
shop-seats-stage = Bühne
shop-seats-available_count = { $n } frei
shop-seats-available = Frei
shop-seats-unavailable = Nicht verfügbar
shop-seats-selected = Ausgewählt
shop-seats-yours = Ihre Plätze
shop-seats-elsewhere = Ihre weiteren Plätze
shop-seats-replaces = Ihre bisherige Auswahl ist noch reserviert. Wenn Sie fortfahren, wird sie ersetzt.
shop-seats-not_held = Ihre Plätze werden reserviert, sobald Sie fortfahren.
shop-seats-taken = { $seat } ist nicht mehr frei.
shop-seats-nearest = Der nächste vergleichbare Platz ist { $seat }.
shop-seats-single = So bleibt ein einzelner Platz leer. Könnten Sie um einen Platz aufrücken?
shop-seats-price_changed = Die Summe beträgt jetzt { $total } statt { $shown }. Fahren Sie erneut fort, wenn Sie einverstanden sind.
shop-seats-no_map = Einzelne Plätze können gerade nicht angezeigt werden. Die Bestplatzbuchung ist weiterhin möglich.
shop-seats-use_list = Der Saalplan benötigt JavaScript. Wählen Sie Ihre Plätze stattdessen in der Liste.
shop-seats-map_label = Saalplan. Mit den Pfeiltasten wechseln Sie den Platz, mit Bild auf und Bild ab den Bereich. Die Eingabetaste wählt einen Platz aus.
shop-seats-map_hint = Wählen Sie einen Bereich und dann Ihre Plätze.
shop-seats-loading = Saalplan wird geladen …
shop-seats-offline = Der Saalplan lässt sich nicht aktualisieren. Neuer Versuch …
shop-seats-zoom_in = Vergrößern
shop-seats-zoom_out = Verkleinern
shop-seats-zoom_fit = Ganzen Saalplan anzeigen
shop-seats-view = Sicht von Ihrem Platz
shop-seats-sketch = Ungefähre Sicht von { $seat }. Sie beruht auf dem Saalplan und zeigt keine Sichtbehinderungen.
shop-seats-photo = Foto des Veranstalters aus diesem Bereich. Die Sicht von { $seat } kann abweichen.
shop-seats-not_on_sale = Derzeit sind keine Tickets im Verkauf
shop-seats-none_left = Derzeit sind keine Tickets verfügbar
shop-seats-none_left_hint = Tickets, die andere nicht bezahlen, gehen zurück in den Verkauf.
shop-seats-next_batch = Weitere Tickets gibt es ab { $time }.
shop-seats-waitlist = Auf die Warteliste
shop-seats-resale = Tickets anderer Käufer im Weiterverkauf
shop-seats-tickets =
    { $n ->
        [one] { $n } Ticket
       *[other] { $n } Tickets
    }
shop-seats-max =
    { $n ->
        [one] Sie können nur { $n } Ticket wählen.
       *[other] Sie können bis zu { $n } Tickets wählen.
    }
shop-seats-exactly =
    { $n ->
        [one] Wählen Sie { $n } Platz.
       *[other] Wählen Sie { $n } Plätze.
    }
