### Model-translated; not yet reviewed by a native speaker.

shop-terms-until = bis { $time }
shop-terms-until_unused = bis { $time } (sofern unbenutzt)
shop-terms-any_time = jederzeit (sofern unbenutzt)
shop-terms-until_end = bis zum Ende der Veranstaltung (sofern unbenutzt)
shop-terms-until_slot_end = bis zum Ende Ihres Zeitfensters (sofern unbenutzt)
shop-terms-until_start = bis zum Beginn Ihres Zeitfensters
shop-terms-days =
    { $n ->
        [one] bis { $n } Tag vor Ihrem Zeitfenster
       *[other] bis { $n } Tage vor Ihrem Zeitfenster
    }
shop-terms-hours =
    { $n ->
        [one] bis { $n } Stunde vor Ihrem Zeitfenster
       *[other] bis { $n } Stunden vor Ihrem Zeitfenster
    }
shop-terms-minutes =
    { $n ->
        [one] bis { $n } Minute vor Ihrem Zeitfenster
       *[other] bis { $n } Minuten vor Ihrem Zeitfenster
    }
shop-terms-refund_amount = Erstattung von { $amount } { $until }.
shop-terms-refund_whole = Erstattung des Ticketpreises { $until }.
shop-terms-refund_share = Erstattung von { $percent } % { $until }.
shop-terms-refund_less_fee = Erstattung von { $percent } %, abzüglich { $fee } pro Ticket, { $until }.
shop-terms-refund_nothing = Rückgabe ohne Erstattung { $until }.
shop-terms-exchange_free = Umtausch gegen Ausgleich der Preisdifferenz { $until }.
shop-terms-exchange_fee = Umtausch gegen { $fee } pro Ticket und Ausgleich der Preisdifferenz { $until }.
shop-terms-exchange_share = Die alten Tickets werden mit { $percent } % ihres Preises angerechnet.
shop-terms-return_unpaid = Sie können Tickets { $until } zurückgeben.
shop-terms-exchange_unpaid = Sie können Tickets { $until } umtauschen.
shop-terms-pass_on = Sie können Tickets weitergeben.
shop-terms-no_exchange = Kein Umtausch.
shop-terms-final = Von Erstattung und Umtausch ausgeschlossen: { $types }.
shop-terms-cancelled = Die Veranstaltung wurde abgesagt. Alle Tickets werden voll erstattet.
shop-terms-unavailable = Die Erstattungsbedingungen können gerade nicht angezeigt werden. Bitte laden Sie die Seite neu.
shop-terms-personal = Die Tickets sind nicht übertragbar.
shop-terms-gift = Sie können Tickets verschenken, aber nicht weiterverkaufen.
shop-terms-face_value = Sie können Tickets verschenken oder hier höchstens zum Originalpreis weiterverkaufen.
shop-terms-free = Sie können Tickets verschenken oder hier weiterverkaufen.
shop-terms-ticket = Ticket { $places }
shop-terms-tickets = Tickets { $places }
shop-terms-comma = ,{ " " }
