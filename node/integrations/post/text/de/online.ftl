email-online-place = Online
email-online-join = Online teilnehmen
email-online-personal = Der Link zur Teilnahme ist persönlich und funktioniert, solange Ihr Ticket gültig ist. Etwaige Hinweise finden Sie auf der Seite Ihres Tickets.
email-online-at_seller = Um online teilzunehmen, öffnen Sie Ihr Ticket dort, wo Sie es gekauft haben.
