### Model-translated; not yet reviewed by a native speaker.

shop-pending-listed = En attente de paiement
shop-pending-by_email = Nous vous enverrons vos billets par e-mail dès réception du paiement. Vous pouvez fermer cette page : notre e-mail au sujet de ce paiement permet d’y revenir.
shop-pending-on_screen = Enregistrez ce lien, qui affichera vos billets dès réception du paiement :
shop-pending-other_browser = Ces billets sont destinés aux personnes que vous avez désignées dans la file d’attente. Pour payer, ouvrez le lien de notre e-mail dans le navigateur utilisé pour la file, ou contactez l’organisateur.
shop-pending-voucher = Votre bon d’achat sera débité à réception du reste du paiement. Ne l’utilisez pas pour une autre commande d’ici là.
shop-pending-replaced = Vous avez payé autrement
shop-pending-replaced_hint = Il n’y a plus rien à payer. Ouvrez votre commande depuis son e-mail de confirmation ou dans « Mes billets ».
shop-pending-copy = Copier
shop-pending-copied = Copié
shop-pending-hours =
    { $n ->
        [one] { $n } heure
       *[other] { $n } heures
    }
shop-pending-days =
    { $n ->
        [one] { $n } jour
       *[other] { $n } jours
    }
shop-pending-changed-date = Nouvelle date pour { $event } : { $date }. La date précédente était le { $previous }.
shop-pending-changed-other = { $event } : la date ou le lieu a changé depuis votre commande. Désormais : { $date }.
shop-pending-changed-refund = Si vous ne pouvez pas venir, annulez ci-dessous, ou restituez les billets d’ici le { $time } pour un remboursement intégral.
shop-pending-changed-cancel_hint = L’annulation libère les billets. Toute somme déjà envoyée est intégralement remboursée.
shop-pending-debit-title = Votre paiement est en cours de traitement
shop-pending-debit-lead = Sa confirmation peut prendre plusieurs jours ouvrés. Vos billets sont réservés jusqu’au { $time }. Veuillez ne pas payer à nouveau.
shop-pending-debit-overdue = Le paiement n’est pas encore confirmé, et les billets ne sont plus réservés. S’il aboutit, vous recevrez les billets s’ils peuvent encore être vendus, et sinon un remboursement intégral.
shop-pending-debit-ended = Ce paiement a échoué. Si vous avez payé autrement depuis, vous trouverez cette commande dans « Mes billets ».
shop-pending-debit-failed = Votre banque ou votre prestataire de paiement n’a pas pu effectuer le paiement. Vos billets sont toujours réservés : vous pouvez payer autrement.
shop-pending-transfer-choice = Payez sous { $period }. Vous recevrez vos billets à réception du virement.
shop-pending-transfer-title = Payer par virement bancaire
shop-pending-transfer-lead = Vos billets sont réservés. Votre virement doit nous parvenir d’ici le { $time }.
shop-pending-transfer-overdue = Votre virement était attendu pour le { $time }. Si vous l’avez effectué, vous n’avez rien à faire. Sinon, vos billets seront bientôt libérés.
shop-pending-transfer-test = Cet événement est en mode test. N’effectuez aucun virement réel.
shop-pending-transfer-received = Nous avons reçu { $amount } à ce jour. Veuillez virer le solde avec la même référence.
shop-pending-transfer-amount = Montant à virer
shop-pending-transfer-reference = Référence du paiement
shop-pending-transfer-holder = Titulaire du compte
shop-pending-transfer-iban = IBAN
shop-pending-transfer-number = Numéro de compte
shop-pending-transfer-bic = BIC
shop-pending-transfer-bank = Banque
shop-pending-transfer-reference_hint = Indiquez la référence du paiement pour que nous puissions rattacher le virement à votre commande. Il peut mettre quelques jours ouvrés à apparaître ici.
shop-pending-transfer-scan = Code QR pour votre application bancaire
shop-pending-transfer-other_way = Annuler ou payer autrement
shop-pending-transfer-switch_hint = Si vous n’avez pas encore effectué le virement, vous pouvez garder vos billets et payer autrement dès maintenant.
shop-pending-transfer-cancel_hint = N’annulez pas si vous avez déjà effectué le virement. L’annulation libère les billets.
shop-pending-transfer-cancel = Annuler la réservation
shop-pending-transfer-ended = Veuillez n’effectuer aucun virement pour cette réservation. Si c’est déjà fait, l’organisateur vous remboursera.
shop-pending-transfer-late = Nous avons reçu votre virement, mais il n’a pas permis de finaliser cette commande à temps. L’organisateur vous le rembourse. Contactez-le si vous n’avez rien reçu.
shop-pending-transfer-returned = Votre virement de { $amount } n’a pas permis de finaliser cette commande à temps. L’organisateur vous le rembourse. Contactez-le si vous n’avez rien reçu.
