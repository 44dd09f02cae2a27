### Model-translated; not yet reviewed by a native speaker.

shop-questions-title = Fragen des Veranstalters
shop-questions-yours = Ihre Antworten
shop-questions-ticket = Ticket { $number }
shop-questions-optional = (optional)
shop-questions-choose = Bitte wählen …
shop-questions-yes = Ja
shop-questions-no = Nein
shop-questions-missing = Bitte beantworten Sie diese Frage.
shop-questions-check = Bitte prüfen Sie unten Ihre Antworten.
shop-questions-shortened = Einige Antworten wurden möglicherweise nicht übernommen. Bitte prüfen Sie sie vor dem Bezahlen.
shop-questions-bad_date = Geben Sie ein Datum wie 1990-12-31 ein.
