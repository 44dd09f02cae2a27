### Model-translated; not yet reviewed by a native speaker.

shop-gift_card-name = Geschenkkarte
shop-gift_card-title = Guthaben der Geschenkkarte
shop-gift_card-buy = Geschenkkarte kaufen
shop-gift_card-choose = Geschenkkarten wählen
shop-gift_card-terms = Eine Geschenkkarte verfällt nicht. Wer den Code hat, kann sie einlösen. Um eine unbenutzte Karte zurückzugeben, wenden Sie sich an den Veranstalter.
shop-gift_card-unused = Wird auf diese Tickets nicht angerechnet
shop-gift_card-new_code = Bei einer neuen E-Mail-Adresse erhalten diese Geschenkkarten neue Codes und behalten ihr Guthaben. Gedruckte oder weitergeleitete Codes werden ungültig.
shop-gift_card-yours = Ihre Geschenkkarten
shop-gift_card-value = Geschenkkarte über { $amount }
shop-gift_card-code = Code der Geschenkkarte
shop-gift_card-check = Guthaben abfragen
shop-gift_card-balance = Guthaben: { $amount }
shop-gift_card-applied = Geschenkkarte mit { $amount } Guthaben
shop-gift_card-reserved = Davon sind { $amount } für eine unbezahlte Bestellung reserviert. Wird diese nicht bezahlt, ist der Betrag wieder verfügbar.
shop-gift_card-use = Eine Geschenkkarte können Sie für alle Veranstaltungen dieses Veranstalters einlösen, auch in Teilbeträgen. Geben Sie den Code beim Bezahlen ein oder zeigen Sie ihn an der Ticketkasse vor.
shop-gift_card-test = Testkarte: gilt nur für Testveranstaltungen
shop-gift_card-unknown = Wir finden bei diesem Veranstalter keine Geschenkkarte mit diesem Code. Prüfen Sie den Code und versuchen Sie es erneut.
shop-gift_card-blocked = Diese Geschenkkarte ist gesperrt. Bitte wenden Sie sich an den Veranstalter.
shop-gift_card-empty = Diese Geschenkkarte ist aufgebraucht.
shop-gift_card-in_use = Das Guthaben dieser Geschenkkarte ist für eine andere Bestellung reserviert. Bezahlen oder stornieren Sie jene Bestellung.
shop-gift_card-not_here = Eine Geschenkkarte lässt sich weder in einer anderen Währung noch für andere Geschenkkarten einlösen.
shop-refusal-GIFT_CARD_SPENT = Diese Geschenkkarte wurde bereits benutzt und kann daher nicht erstattet werden.
shop-refusal-NOT_FOR_GIFT_CARDS = Das ist mit einer Geschenkkarte nicht möglich. Bitte wenden Sie sich an den Veranstalter.
