### Model-translated; not yet reviewed by a native speaker.

common-seat-range = Places { $label }

common-type-adult = Adulte
common-type-child = Enfant
common-type-student = Étudiant
common-type-senior = Senior
common-type-youth = Jeune
common-type-reduced = Tarif réduit
common-type-standard = Plein tarif
common-type-concession = Tarif préférentiel

common-wallet-event = Événement
common-wallet-section = Zone
common-wallet-row = Rang
common-wallet-table = Table
common-wallet-seat = Place
common-wallet-places = Places
common-wallet-ticket = Billet
common-wallet-arrival = Arrivée
common-wallet-city = Ville
common-wallet-address = Adresse
common-wallet-venue = Lieu
common-wallet-type = Tarif
common-wallet-name = Nom
common-wallet-description = Billet pour { $event }
