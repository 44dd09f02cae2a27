### Model-translated; not yet reviewed by a native speaker.

shop-gift-review = Wir senden dieser Person per E-Mail eine Einladung mit Ihrem Namen. Bis sie annimmt, gehört das Ticket Ihnen, und Sie können das Geschenk zurückziehen.
shop-gift-pending = Angeboten an { $email }. Ihr Code gilt, bis das Geschenk angenommen wird.
shop-gift-accepted = Gesendet an { $email }. Die Person kann Ihnen das Ticket zurücksenden oder es zu Ihren Bedingungen stornieren. Eine etwaige Erstattung geht an Sie.
shop-gift-unreachable = Wir können die beschenkte Person nicht über die Änderung dieser Veranstaltung informieren. Für Ihre Erstattung ziehen Sie zuerst das Geschenk zurück. Dessen Code wird dann ungültig.
shop-gift-recall = Geschenk zurückziehen
shop-gift-too_late = Dieses Geschenk wurde inzwischen angenommen oder geändert. In Ihrer Bestellung sehen Sie, wer es hat.
shop-gift-from = Ein Geschenk von { $name }
shop-gift-invitation = Das Ticket ist kostenlos. Nehmen Sie es an, um Ihren Code für den Einlass zu erhalten.
shop-gift-accept = Ticket annehmen
shop-gift-decline = Ablehnen
shop-gift-options = Zurücksenden oder stornieren
shop-gift-keep = Ticket behalten
shop-gift-sign_in = Um dieses Ticket zurückzusenden oder zu stornieren, melden Sie sich mit der Adresse an, an die es gesendet wurde.
shop-gift-give_back = Zurücksenden
shop-gift-give_back_hint = Die schenkende Person erhält das Ticket zurück, und Ihr Code wird ungültig.
shop-gift-refund = Gegen Erstattung stornieren
shop-gift-refund_hint = Das Ticket wird dadurch ungültig. Die Erstattung über { $amount } geht auf dem ursprünglichen Zahlungsweg an die Person, die es gekauft hat.
shop-gift-done = Vielen Dank
shop-gift-given_back = Das Ticket ist wieder bei der schenkenden Person.
shop-gift-refunded = Das Ticket wurde storniert. Eine etwaige Erstattung geht an die Person, die es gekauft hat.
