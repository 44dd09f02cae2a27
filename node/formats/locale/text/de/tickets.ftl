### Model-translated; not yet reviewed by a native speaker.

common-seat-range = Plätze { $label }
common-type-adult = Erwachsene
common-type-child = Kinder
common-type-student = Studierende
common-type-senior = Senioren
common-type-youth = Jugendliche
common-type-reduced = Ermäßigt
common-type-standard = Normalpreis
common-type-concession = Ermäßigt
common-wallet-event = Veranstaltung
common-wallet-section = Bereich
common-wallet-row = Reihe
common-wallet-table = Tisch
common-wallet-seat = Platz
common-wallet-places = Plätze
common-wallet-ticket = Ticket
common-wallet-arrival = Ankunft
common-wallet-city = Stadt
common-wallet-address = Adresse
common-wallet-venue = Spielstätte
common-wallet-type = Ticketart
common-wallet-name = Name
common-wallet-description = Ticket für { $event }
