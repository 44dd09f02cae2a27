### Model-translated; not yet reviewed by a native speaker.

shop-sandbox-name = Testzahlung
shop-sandbox-about = Diese Veranstaltung ist im Testmodus. Sie brauchen keine Karte, und es wird nichts abgebucht.
shop-sandbox-pay = { $total } bezahlen
shop-sandbox-abandon = Abbrechen und zurück
shop-sandbox-banner = Testzahlung: Es wird kein echtes Geld abgebucht
shop-sandbox-nothing = Nichts zu zahlen
shop-sandbox-ended = Diese Zahlung ist bereits erfolgt, wurde abgebrochen oder ist abgelaufen.
shop-sandbox-order = Bestellung
shop-sandbox-time_left = Verbleibende Zeit
shop-sandbox-confirm = Bezahlen
shop-sandbox-cancel = Abbrechen
shop-sandbox-uncharged = Es wurde nichts abgebucht.
shop-sandbox-paid = Bezahlt
shop-sandbox-summary = { $total } für Bestellung { $order }.
