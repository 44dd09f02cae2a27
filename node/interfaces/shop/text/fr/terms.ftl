### Model-translated; not yet reviewed by a native speaker.

shop-terms-until = jusqu’au { $time }
shop-terms-until_unused = jusqu’au { $time }, pour les billets non utilisés
shop-terms-any_time = à tout moment, pour les billets non utilisés
shop-terms-until_end = jusqu’à la fin de l’événement, pour les billets non utilisés
shop-terms-until_slot_end = jusqu’à la fin de votre créneau, pour les billets non utilisés
shop-terms-until_start = jusqu’au début de votre créneau
shop-terms-days =
    { $n ->
        [one] jusqu’à { $n } jour avant votre créneau
       *[other] jusqu’à { $n } jours avant votre créneau
    }
shop-terms-hours =
    { $n ->
        [one] jusqu’à { $n } heure avant votre créneau
       *[other] jusqu’à { $n } heures avant votre créneau
    }
shop-terms-minutes =
    { $n ->
        [one] jusqu’à { $n } minute avant votre créneau
       *[other] jusqu’à { $n } minutes avant votre créneau
    }
shop-terms-refund_amount = Remboursement de { $amount } { $until }.
shop-terms-refund_whole = Remboursement du prix d’achat { $until }.
shop-terms-refund_share = Remboursement à { $percent } % { $until }.
shop-terms-refund_less_fee = Remboursement à { $percent } %, moins { $fee } par billet, { $until }.
shop-terms-refund_nothing = Restitution sans remboursement { $until }.
shop-terms-exchange_free = Échange moyennant la différence de prix { $until }.
shop-terms-exchange_fee = Échange moyennant { $fee } par billet et la différence de prix { $until }.
shop-terms-exchange_share = Les anciens billets sont repris à { $percent } % de leur prix.
shop-terms-return_unpaid = Restitution possible { $until }.
shop-terms-exchange_unpaid = Échange possible { $until }.
shop-terms-pass_on = Vous pouvez céder vos billets.
shop-terms-no_exchange = Aucun échange.
shop-terms-final = Ni remboursement ni échange pour : { $types }.
shop-terms-cancelled = L’événement est annulé. Tous les billets sont intégralement remboursés.
shop-terms-unavailable = Les conditions de remboursement ne peuvent pas être affichées pour le moment. Veuillez actualiser la page.
shop-terms-personal = Les billets sont incessibles.
shop-terms-gift = Vous pouvez offrir vos billets, mais pas les revendre.
shop-terms-face_value = Vous pouvez offrir vos billets, ou les revendre ici sans dépasser leur valeur faciale.
shop-terms-free = Vous pouvez offrir vos billets ou les revendre ici.
shop-terms-ticket = Billet { $places }
shop-terms-tickets = Billets { $places }
shop-terms-comma = ,{ " " }
