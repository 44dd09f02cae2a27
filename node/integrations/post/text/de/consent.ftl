### Model-translated; not yet reviewed by a native speaker.

email-opt_in-title = Bestätigen Sie Ihre Newsletter-Anmeldung
email-opt_in-text = Bei Ihrer Bestellung haben Sie angekreuzt: „{ $wording }“ Dies gilt erst nach Ihrer Bestätigung. Ihre Tickets sind in jedem Fall gültig.
email-opt_in-button = Anmeldung bestätigen
