### Model-translated; not yet reviewed by a native speaker.

shop-pending-listed = Zahlung ausstehend
shop-pending-by_email = Nach Zahlungseingang senden wir Ihre Tickets per E-Mail. Sie können diese Seite schließen: Unsere E-Mail zu dieser Zahlung führt hierher zurück.
shop-pending-on_screen = Speichern Sie diesen Link. Nach Zahlungseingang finden Sie dort Ihre Tickets:
shop-pending-other_browser = Diese Tickets gelten für die Personen, die Sie in der Warteschlange angegeben haben. Öffnen Sie zum Bezahlen den Link aus unserer E-Mail in dem Browser, mit dem Sie angestanden haben, oder wenden Sie sich an den Veranstalter.
shop-pending-voucher = Ihr Gutschein wird eingelöst, wenn der Restbetrag eingeht. Verwenden Sie ihn bis dahin für keine andere Bestellung.
shop-pending-replaced = Sie haben auf anderem Weg bezahlt
shop-pending-replaced_hint = Es ist nichts mehr zu zahlen. Öffnen Sie Ihre Bestellung über die Bestätigungs-E-Mail oder unter „Meine Tickets“.
shop-pending-copy = Kopieren
shop-pending-copied = Kopiert
shop-pending-hours =
    { $n ->
        [one] { $n } Stunde
       *[other] { $n } Stunden
    }
shop-pending-days =
    { $n ->
        [one] { $n } Tag
       *[other] { $n } Tage
    }
shop-pending-changed-date = Für { $event } gibt es einen neuen Termin: { $date }. Der bisherige Termin war: { $previous }.
shop-pending-changed-other = Der Termin oder Ort von { $event } hat sich seit Ihrer Bestellung geändert. Jetzt gilt: { $date }.
shop-pending-changed-refund = Falls Sie nicht kommen können, stornieren Sie unten oder geben Sie die Tickets bis { $time } gegen volle Erstattung zurück.
shop-pending-changed-cancel_hint = Beim Stornieren werden die Tickets freigegeben. Bereits gezahltes Geld erhalten Sie vollständig zurück.
shop-pending-debit-title = Ihre Zahlung wird bearbeitet
shop-pending-debit-lead = Die Bestätigung kann mehrere Werktage dauern. Ihre Tickets sind bis { $time } reserviert. Bitte zahlen Sie nicht erneut.
shop-pending-debit-overdue = Die Zahlung ist noch nicht bestätigt, und die Tickets sind nicht mehr reserviert. Geht sie noch ein, erhalten Sie die Tickets, sofern sie noch erhältlich sind, andernfalls eine volle Erstattung.
shop-pending-debit-ended = Diese Zahlung ist fehlgeschlagen. Falls Sie inzwischen anders bezahlt haben, finden Sie die Bestellung unter „Meine Tickets“.
shop-pending-debit-failed = Ihre Bank oder Ihr Zahlungsanbieter konnte die Zahlung nicht ausführen. Ihre Tickets sind noch reserviert, Sie können also anders bezahlen.
shop-pending-transfer-choice = Zahlungsfrist: { $period }. Sie erhalten Ihre Tickets nach Zahlungseingang.
shop-pending-transfer-title = Per Überweisung bezahlen
shop-pending-transfer-lead = Ihre Tickets sind reserviert. Ihre Überweisung muss bis { $time } eingehen.
shop-pending-transfer-overdue = Ihre Überweisung war bis { $time } fällig. Falls Sie schon überwiesen haben, müssen Sie nichts tun. Andernfalls werden Ihre Tickets bald freigegeben.
shop-pending-transfer-test = Diese Veranstaltung ist im Testmodus. Überweisen Sie kein echtes Geld.
shop-pending-transfer-received = Bisher haben wir { $amount } erhalten. Bitte überweisen Sie den Rest mit demselben Verwendungszweck.
shop-pending-transfer-amount = Zu überweisen
shop-pending-transfer-reference = Verwendungszweck
shop-pending-transfer-holder = Kontoinhaber
shop-pending-transfer-iban = IBAN
shop-pending-transfer-number = Kontonummer
shop-pending-transfer-bic = BIC
shop-pending-transfer-bank = Bank
shop-pending-transfer-reference_hint = Geben Sie den Verwendungszweck an, damit wir das Geld Ihrer Bestellung zuordnen können. Bis eine Überweisung hier erscheint, können einige Werktage vergehen.
shop-pending-transfer-scan = QR-Code für Ihre Banking-App
shop-pending-transfer-other_way = Stornieren oder anders bezahlen
shop-pending-transfer-switch_hint = Wenn Sie noch nicht überwiesen haben, können Sie Ihre Tickets behalten und jetzt anders bezahlen.
shop-pending-transfer-cancel_hint = Stornieren Sie nicht, wenn Sie bereits überwiesen haben. Beim Stornieren werden die Tickets freigegeben.
shop-pending-transfer-cancel = Reservierung stornieren
shop-pending-transfer-ended = Bitte überweisen Sie für diese Reservierung nichts. Falls Sie es schon getan haben, zahlt der Veranstalter das Geld zurück.
shop-pending-transfer-late = Wir haben Ihre Überweisung erhalten, konnten die Bestellung damit aber nicht rechtzeitig abschließen. Der Veranstalter zahlt das Geld zurück. Bitte wenden Sie sich an ihn, falls Sie es nicht erhalten haben.
shop-pending-transfer-returned = Mit Ihrer Überweisung über { $amount } konnte die Bestellung nicht rechtzeitig abgeschlossen werden. Der Veranstalter zahlt das Geld zurück. Bitte wenden Sie sich an ihn, falls Sie es nicht erhalten haben.
