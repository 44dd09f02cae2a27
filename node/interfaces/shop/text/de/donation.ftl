### Model-translated; not yet reviewed by a native speaker.

shop-amount-hint = Sie wählen den Preis: vom angegebenen Preis bis { $most }.
shop-amount-label = Ihr Betrag ({ $currency })
shop-donation-about = Was Ihre Spende bewirkt
shop-donation-address = Wohnanschrift mit Postleitzahl
shop-donation-address_missing = Geben Sie Ihre Wohnanschrift ein, oder entfernen Sie das Häkchen bei der Erklärung.
shop-donation-closed = Zurzeit werden keine Spenden angenommen.
shop-donation-declaration = Ihre Erklärung für die Steuer
shop-donation-declaration_optional = Erklärung für die Steuer (freiwillig)
shop-donation-give = Spenden
shop-donation-item = Spende
shop-donation-name = Vor- und Nachname der spendenden Person
shop-donation-offer = Möchten Sie eine Spende hinzufügen? Dafür fällt keine Gebühr an.
shop-donation-other = Beliebiger Betrag ({ $currency })
shop-donation-range = Geben Sie einen Betrag von { $least } bis { $most } ein.
shop-donation-received = Wir haben Ihre Spende von { $amount } erhalten. Sie haben dafür keine Gegenleistung bekommen.
shop-donation-terms = Eine Spende ist kein Ticket. Sie wird nicht erstattet, wenn eine Veranstaltung abgesagt wird.
shop-donation-thanks = Vielen Dank für Ihre Spende
shop-donation-wording_changed = Der Wortlaut hat sich geändert. Lesen Sie ihn, und setzen Sie das Häkchen erneut, wenn Sie zustimmen.
