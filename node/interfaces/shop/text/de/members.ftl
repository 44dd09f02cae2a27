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
shop-members-menu = Mitglied werden
shop-members-none_on_sale = Zurzeit ist keine Mitgliedschaft im Verkauf.
shop-members-join = Mitglied werden oder verlängern
shop-members-choose = Mitgliedschaft wählen
shop-members-count =
    { $n ->
        [one] { $n } Mitgliedschaft
       *[other] { $n } Mitgliedschaften
    }
shop-members-add = Mitgliedschaft hinzufügen
shop-members-about = Über diese Mitgliedschaft
shop-members-yours = Ihre Mitgliedschaft
shop-members-member = Mitglied
shop-members-number = Kartennummer
shop-members-not_valid = Diese Karte ist nicht gültig.
shop-members-benefits = Ihre Vorteile
shop-members-enters_all = Freier Eintritt zu allen unseren Veranstaltungen
shop-members-enters_some = Freier Eintritt zu ausgewählten Veranstaltungen
shop-members-enters = Freier Eintritt: { $name }
shop-members-tickets = Mitgliederpreise und Vorverkauf, wo eine Veranstaltung sie anbietet. Mitgliedertickets je Veranstaltung: { $n }.
shop-members-delivery = Ihre Karte kommt per E-Mail. Zeigen Sie sie auf dem Handy oder ausgedruckt.
shop-members-no_auto_renewal = Die Mitgliedschaft verlängert sich nicht automatisch.
shop-members-renewal = Gibt es zu dieser Adresse schon eine Karte, beginnt die neue im Anschluss. Sie verlieren keinen Tag.
shop-members-own = Sie sind Mitglied bis { $date }.
shop-members-renews_from = Ihre neue Karte gilt ab { $date }.
shop-members-same_period = Eine weitere Karte würde für denselben Zeitraum gelten.
shop-members-over = Diese Mitgliedschaft endete am { $date }. Der nächste Zeitraum ist noch nicht im Verkauf.
shop-members-upcoming = Ihre Mitgliedschaft beginnt am { $date }. Ab diesem Tag erhalten Sie Mitgliedertickets.
shop-members-sign_in_to_renew = Schon Mitglied? Melden Sie sich an, um Ihre Karte zu sehen.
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
