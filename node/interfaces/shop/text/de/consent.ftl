### Model-translated; not yet reviewed by a native speaker.

shop-consent-wording = Ich möchte Neuigkeiten und Angebote von { $organiser } per E-Mail erhalten. Ich kann mich jederzeit abmelden.
shop-consent-hint = Freiwillig. Sie bestätigen dies am Ende der E-Mail mit Ihren Tickets.
shop-consent-confirm-title = Bestätigen Sie Ihre Newsletter-Anmeldung
shop-consent-confirm-text = Neuigkeiten und Angebote von { $organiser } erhalten Sie erst nach Ihrer Bestätigung. Name und E-Mail-Adresse bleiben dann für die Dauer des Abonnements gespeichert.
shop-consent-confirm-button = Anmeldung bestätigen
shop-consent-active-title = Sie haben den Newsletter abonniert
shop-consent-active-text = Sie erhalten künftig Neuigkeiten und Angebote von { $organiser }. Jede E-Mail enthält einen Abmeldelink.
shop-consent-withdraw-title = Newsletter abbestellen
shop-consent-withdraw-text = Möchten Sie keine Neuigkeiten und Angebote von { $organiser } mehr erhalten?
shop-consent-ended-title = Sie haben den Newsletter abbestellt
shop-consent-ended-text = Sie erhalten keine Neuigkeiten und Angebote von { $organiser } mehr. E-Mails zu Ihren Bestellungen bekommen Sie weiterhin. Um sich wieder anzumelden, setzen Sie bei Ihrer nächsten Bestellung das Häkchen.
shop-consent-list-title = Newsletter
shop-consent-list-none = Sie haben keinen Newsletter eines Veranstalters abonniert.
