### Model-translated; not yet reviewed by a native speaker.

shop-members-title = Mitgliedschaften
shop-members-show = Karte anzeigen
shop-members-renew = Verlängern
shop-members-period = Gültig von { $from } bis { $until }.
shop-members-months =
    { $n ->
        [one] { $n } Monat ab Kaufdatum gültig.
       *[other] { $n } Monate ab Kaufdatum gültig.
    }
shop-members-address = Die Mitgliedschaft ist an die E-Mail-Adresse gebunden, die Sie an der Kasse angeben.
shop-members-public_opens = Der freie Verkauf beginnt am { $time }.
shop-members-opens = Ihr Vorverkauf beginnt am { $time }.
shop-members-code = Mit einem Vorverkaufscode können Sie früher kaufen.
shop-members-sign_in = Sind Sie Mitglied? Melden Sie sich für Mitgliedertickets an.
shop-members-left =
    { $n ->
        [one] Ihre Mitgliedschaft gilt bei dieser Veranstaltung für { $n } Ticket. Weitere Tickets gibt es im freien Verkauf.
       *[other] Ihre Mitgliedschaft gilt bei dieser Veranstaltung für { $n } Tickets. Weitere Tickets gibt es im freien Verkauf.
    }
shop-members-used = Ihre Mitgliedertickets für diese Veranstaltung sind aufgebraucht. Tickets im Warenkorb zählen mit.
shop-members-none = Für { $email } besteht keine Mitgliedschaft, die für diese Veranstaltung gilt.
shop-members-unknown = Wir können Ihre Mitgliedschaft gerade nicht prüfen. Für Mitgliedertickets laden Sie diese Seite in Kürze neu.
shop-members-status-active = Aktiv
shop-members-status-upcoming = Noch nicht gültig
shop-members-status-expired = Abgelaufen
shop-members-status-ended = Beendet
shop-members-status-suspended = Ausgesetzt
shop-refusal-MEMBER_LIMIT = Verbleibende Mitgliedertickets für diese Veranstaltung: { $left }. Wählen Sie höchstens so viele und kaufen Sie weitere zum regulären Preis oder in einer separaten Bestellung.
