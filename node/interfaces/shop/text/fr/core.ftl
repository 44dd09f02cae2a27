### Model-translated; not yet reviewed by a native speaker.

shop-core-language = Langue
shop-core-translation_note = Traduit par un modèle de langage. Des erreurs sont possibles.
shop-core-shop = Billetterie
shop-core-skip = Aller au contenu
shop-core-menu = Menu principal
shop-core-outdated = Ce navigateur est obsolète : certaines parties de cette page risquent de ne pas fonctionner. Mettez-le à jour ou utilisez un autre appareil.
shop-core-test_copy = Ceci est une copie de test de la boutique. Rien de ce que vous faites ici n’est réel.
shop-core-search = Rechercher
shop-core-my_tickets = Mes billets
shop-core-all_events = Parcourir les événements
shop-core-back = Retour
shop-core-fewer = Moins
shop-core-more = Plus
shop-core-comma = ,{ " " }
shop-core-steps-label = Progression
shop-core-steps-tickets = Billets
shop-core-steps-checkout = Paiement
shop-core-steps-done = Terminé
shop-core-legal-label = Informations légales
shop-core-legal-imprint = Contact
shop-core-legal-terms = Conditions de vente
shop-core-legal-privacy = Confidentialité
shop-core-legal-accessibility = Accessibilité
shop-core-legal-this_shop = Fonctionnement de cette billetterie
shop-core-legal-seller = Vendeur
shop-core-legal-no_seller = Le vendeur n’a pas publié son nom ici. La page de chaque événement renvoie aux coordonnées de son organisateur.
shop-core-legal-vat_number = Numéro de TVA : { $number }
shop-core-legal-facts-terms =
    Les prix comprennent les frais obligatoires et les taxes. Vous voyez le total avant de payer.

    Chaque événement a ses propres règles de remboursement, d’échange et de cession. Elles figurent sur la page de l’événement et à l’étape du paiement.
shop-core-legal-facts-privacy =
    Cette billetterie n’utilise aucun traceur publicitaire ou de mesure d’audience. Elle compte les pages vues sans vous identifier. Elle ne dépose des cookies que si vous suivez un lien de parrainage, choisissez des billets, rejoignez une file d’attente ou ouvrez vos commandes, et uniquement à ces fins. Votre adresse réseau sert à limiter les abus. En cas d’affluence, une file d’attente peut demander un CAPTCHA d’un autre prestataire.

    Les données que vous saisissez sont transmises à l’organisateur pour émettre et vous remettre vos billets. Vous ne saisissez vos données de paiement que chez le prestataire de paiement.

    Pour télécharger ou effacer vos données, connectez-vous dans « Mes billets ».
shop-core-legal-facts-accessibility =
    Cette billetterie est conçue pour respecter les WCAG 2.2 au niveau AA. Vous pouvez l’utiliser au clavier et choisir vos places dans une liste plutôt que sur le plan. Vous pouvez demander plus de temps à l’étape du paiement.

    Si le lieu dispose d’emplacements pour fauteuil roulant, vous pouvez en réserver un avec trois accompagnateurs au plus, sans justificatif.

    En cas de difficulté, veuillez contacter le vendeur.
shop-core-error-not_found-title = Page introuvable
shop-core-error-not_found-text = Cette page n’existe pas, ou l’événement n’est plus à l’affiche.
shop-core-error-bad_link-title = Ce lien ne fonctionne pas
shop-core-error-bad_link-text = Vérifiez que vous avez copié le lien en entier. Vous trouverez aussi vos commandes dans « Mes billets ».
shop-core-error-expired_link-title = Ce lien a expiré
shop-core-error-expired_link-text = Les billets que vous avez achetés sont toujours dans « Mes billets ».
shop-core-error-forbidden-title = Nous n’avons pas pu accepter cette demande
shop-core-error-forbidden-text = Rien n’a été modifié. Rouvrez la page dans cette billetterie, puis réessayez.
shop-core-error-internal-title = Une erreur s’est produite
shop-core-error-internal-text = Le problème vient de chez nous. Si vous étiez en train de payer, consultez « Mes billets » avant de réessayer.
shop-core-error-refused-title = L’opération n’a pas abouti
shop-core-error-wait_title = Un instant, s’il vous plaît
shop-core-error-try_again = Réessayer
shop-core-error-busy = La billetterie est très sollicitée. Veuillez réessayer dans un instant.
shop-core-error-undecided = L’opération prend plus de temps que d’habitude. Nous avons conservé votre saisie. Vous pouvez réessayer sans risque : rien ne sera réservé ni débité deux fois.
shop-core-error-too_many =
    { $n ->
        [one] Il y a eu trop de tentatives. Veuillez réessayer dans { $n } minute.
       *[other] Il y a eu trop de tentatives. Veuillez réessayer dans { $n } minutes.
    }
shop-core-error-too_large = Le formulaire est trop volumineux. Revenez en arrière et raccourcissez votre saisie.
shop-core-error-incomplete = Le formulaire n’est pas arrivé en entier. Vérifiez votre connexion, puis revenez en arrière et renvoyez-le.
shop-core-error-other = La billetterie ne peut pas effectuer cette opération pour le moment. Si cela se reproduit, contactez l’organisateur en indiquant { $reason }.

shop-refusal-ADDITION_ALONE = Chaque option nécessite un billet correspondant. Ajoutez le billet ou retirez l’option.
shop-refusal-ALREADY_NAMED = Ce billet a déjà un titulaire, dont le nom ne peut pas être modifié ici.
shop-refusal-AMOUNT_NOT_ALLOWED = Ce montant n’est pas autorisé. Saisissez un montant compris dans les limites indiquées.
shop-refusal-BAD_REQUEST = Certaines informations ne sont pas valides. Vérifiez votre saisie et réessayez.
shop-refusal-CHANNEL_QUOTA = Il ne reste pas autant de billets en ligne. Choisissez-en moins ou adressez-vous au guichet.
shop-refusal-CODE_UNCONFIRMED = Nous ne pouvons pas vérifier ce code pour le moment. Réessayez dans un instant, ou retirez-le pour continuer.
shop-refusal-CODE_USED_UP = Ce code promo est épuisé ou se trouve dans un autre panier. Retirez-le pour continuer.
shop-refusal-DOCUMENT_NEEDED = Les billets de cet événement sont nominatifs. Saisissez un nom et un numéro de pièce d’identité pour chacun.
shop-refusal-DUPLICATE_SEAT = Vous avez choisi deux fois la même place. Choisissez-en une autre.
shop-refusal-EMPTY_HOLD = Choisissez au moins un billet.
shop-refusal-ENTRY_ENDED = L’accès avec ces billets est terminé. Choisissez une date ou une heure ultérieure.
shop-refusal-EVENT_CANCELLED = Cet événement est annulé.
shop-refusal-EXCHANGE_UNEVEN = Choisissez autant de nouveaux billets que vous en échangez.
shop-refusal-EXTENSION_TOO_LONG = Ces billets ne peuvent pas être réservés plus longtemps. Veuillez payer avant la fin du délai.
shop-refusal-GROUP_CLOSED = Ce groupe est complet ou a pris fin. Vous pouvez en créer un nouveau.
shop-refusal-GROUP_OPEN = Ces billets sont en attente de leur groupe. Réessayez lorsqu’il sera complet.
shop-refusal-HANDOVER_FORBIDDEN = L’organisateur n’autorise pas la cession de ce billet de cette manière.
shop-refusal-HOLD_CONFIRMED = Vous avez déjà acheté ces billets. Ils se trouvent dans « Mes billets ».
shop-refusal-HOLD_EXPIRED = Votre réservation a expiré. Veuillez choisir à nouveau vos billets.
shop-refusal-UNKNOWN_HOLD = Votre réservation a expiré. Veuillez choisir à nouveau vos billets.
shop-refusal-HOLD_RELEASED = Ces billets ne sont plus réservés. Veuillez refaire votre choix.
shop-refusal-HOLD_ID_IN_USE = Ce formulaire a déjà été envoyé. Actualisez la page pour voir le résultat.
shop-refusal-ORDER_ID_IN_USE = Ce formulaire a déjà été envoyé. Actualisez la page pour voir le résultat.
shop-refusal-KEY_REUSED = Ce formulaire a déjà été envoyé. Actualisez la page pour voir le résultat.
shop-refusal-IN_GROUP_ALREADY = Vous avez déjà rejoint un groupe.
shop-refusal-KEY_EXPIRED = Cette page est restée ouverte trop longtemps. Vérifiez votre choix et renvoyez-le.
shop-refusal-LIMIT_PER_BUYER = Le nombre de billets est limité à { $limit } par personne, et vous en avez déjà { $already } dans vos commandes ou paniers. Les variantes de votre adresse e-mail comptent aussi. Si vous avez reçu une commande qui n’est pas la vôtre, demandez à l’organisateur de l’annuler.
shop-refusal-LOBBY_NOT_OPEN = La salle d’attente n’est pas encore ouverte. Veuillez revenir plus tard.
shop-refusal-NOT_ENOUGH_ADJACENT = Il n’y a pas autant de places côte à côte. Choisissez moins de places, une autre catégorie ou des places séparées.
shop-refusal-NOT_FOR_GROUPS = Seuls les billets de groupe permettent de rejoindre un groupe.
shop-refusal-NOT_ON_OFFER = Ce billet en revente n’est plus proposé à ce prix. Choisissez-en un autre.
shop-refusal-NOT_ON_SALE = Les billets pour cet événement ne sont pas en vente.
shop-refusal-NO_PRICES = Les billets pour cet événement ne sont pas en vente.
shop-refusal-NOT_ON_SALE_announced = Les billets ne sont pas encore en vente.
shop-refusal-NOT_ON_SALE_closed = La vente est terminée.
shop-refusal-NOT_ON_SALE_paused = La vente est suspendue. Veuillez réessayer dans quelques instants.
shop-refusal-NOT_RETURNABLE = Ces billets ne peuvent être ni restitués ni échangés actuellement. Contactez l’organisateur si vous avez besoin d’aide.
shop-refusal-NOT_WHOLE = Une table, un pass ou un trajet ne se vend qu’en entier. Choisissez toutes ses places.
shop-refusal-NO_ENTRY = Ces billets ne vous donneraient pas accès à l’événement. Choisissez un autre tarif ou une autre zone.
shop-refusal-NO_REMINDERS = Les rappels ne sont pas disponibles pour cet événement. Sa vente a peut-être commencé.
shop-refusal-NO_ROOM = Cet événement n’a pas de file d’attente. Vous pouvez accéder directement à ses billets.
shop-refusal-NO_SEAT_THROUGHOUT = Aucune place n’est disponible sur tout le trajet. Essayez une autre classe ou un trajet plus court.
shop-refusal-NO_SUCH_SEATS = Il n’y a pas de places de ce type. Choisissez une autre catégorie ou une autre zone.
shop-refusal-OFFER_TAKEN = Quelqu’un est en train de payer ce billet, ou il est réservé à la liste d’attente. Revenez plus tard.
shop-refusal-ORDER_CANCELLED = Cette commande a déjà été remboursée, échangée ou annulée.
shop-refusal-ORDER_DISPUTED = Le paiement de cette commande est contesté. Veuillez contacter l’organisateur.
shop-refusal-PART_OF_SEASON = Ce billet fait partie d’un abonnement et ne peut pas être modifié séparément.
shop-refusal-PASS_EXPIRED = Votre tour est terminé. Vous pouvez rejoindre à nouveau la file d’attente.
shop-refusal-PASS_INVALID = Pour acheter des billets, rejoignez la file d’attente sur la page de l’événement.
shop-refusal-QUEUE_REQUIRED = Pour acheter des billets, rejoignez la file d’attente sur la page de l’événement.
shop-refusal-UNKNOWN_VISITOR = Pour acheter des billets, rejoignez la file d’attente sur la page de l’événement.
shop-refusal-PASS_SPENT = Votre tour ne donne pas droit à autant de billets. Vous pouvez encore en prendre { $left }.
shop-refusal-PAYMENT_OPEN = Un paiement est en cours pour ces billets. Terminez-le ou annulez-le d’abord.
shop-refusal-PRICE_ABOVE_MAXIMUM = Le prix a changé. Vérifiez le nouveau prix avant de continuer.
shop-refusal-SEASON_PRICE_DIFFERS = Le prix a changé. Vérifiez le nouveau prix avant de continuer.
shop-refusal-REFUND_TOO_SMALL = Le remboursement a changé. Vérifiez le nouveau montant avant de continuer.
shop-refusal-ROOM_CLOSED = La file d’attente est fermée aux nouveaux arrivants.
shop-refusal-ROOM_FULL = La file d’attente est pleine.
shop-refusal-SEASON_SEATS_DIFFER = Ces places ne sont pas disponibles à toutes les dates. Choisissez-en d’autres.
shop-refusal-SEASON_TIMED_OUT = Nous n’avons pas pu réserver toutes les dates à temps : aucune n’a donc été réservée. Veuillez réessayer.
shop-refusal-SEASON_UNDER_WAY = Votre abonnement est en cours de traitement. Revenez dans un instant.
shop-refusal-SEAT_BLOCKED = Certaines de ces places ne sont pas à vendre. Choisissez-en d’autres.
shop-refusal-SEAT_NOT_FREE = Quelqu’un vient de prendre une place que vous aviez choisie. Veuillez en choisir une autre.
shop-refusal-SEAT_TAKEN = Quelqu’un vient de prendre une place que vous aviez choisie. Veuillez en choisir une autre.
shop-refusal-SEAT_NOT_HELD = Cette place n’est plus dans votre panier.
shop-refusal-SECTION_NOT_ON_SALE = Ces billets ne sont pas en vente actuellement. Choisissez une autre zone ou un autre horaire.
shop-refusal-SOLD_OUT = Ces billets sont épuisés. Essayez une autre catégorie ou une autre date.
shop-refusal-SOLD_OUT_few = Il en reste seulement { $free }. Choisissez moins de billets ou une autre catégorie.
shop-refusal-SOLD_OUT_held = Les derniers billets sont dans les paniers d’autres personnes. Certains peuvent se libérer : réessayez dans quelques minutes.
shop-refusal-TICKET_GIVEN_AWAY = Ce billet a été offert à quelqu’un d’autre.
shop-refusal-TICKET_ON_OFFER = Ce billet est en revente. Retirez-le de la vente pour l’utiliser.
shop-refusal-TICKET_RETURNED = Ce billet a déjà été restitué, échangé ou revendu.
shop-refusal-TICKET_TYPES_UNEVEN = Choisissez l’un des tarifs proposés pour chaque billet.
shop-refusal-UNKNOWN_TICKET_TYPE = Choisissez l’un des tarifs proposés pour chaque billet.
shop-refusal-TICKET_TYPE_FOR_OTHERS = Ce tarif nécessite un code promo ou une adhésion. Saisissez le code ou choisissez un autre tarif.
shop-refusal-TICKET_TYPE_NOT_ON_SALE = Ce tarif n’est pas en vente actuellement. Choisissez-en un autre.
shop-refusal-TICKET_TYPE_NOT_SOLD_HERE = Ce tarif n’est pas proposé pour ces places. Choisissez un autre tarif ou d’autres places.
shop-refusal-TICKET_USED = Ce billet a déjà été utilisé à l’entrée.
shop-refusal-TOO_MANY_GUESSES = Trop de numéros de pièce d’identité erronés ont été saisis. Veuillez réessayer plus tard.
shop-refusal-TOO_MANY_OF_TICKET_TYPE = Le nombre de billets à ce tarif est limité à { $most } par commande.
shop-refusal-TOO_MANY_PAYMENTS = De nombreux paiements sont en cours. Veuillez réessayer dans un instant.
shop-refusal-TOO_MANY_SEATS = Le nombre de billets est limité à { $max } par commande. Choisissez-en moins.
shop-refusal-TOO_MUCH_TO_KEEP = Nous ne pouvons pas enregistrer ces données. Raccourcissez votre saisie ou contactez l’organisateur.
shop-refusal-TRIP_INVALID = Choisissez deux arrêts différents, dans le sens du trajet.
shop-refusal-UNKNOWN_CODE = Ce code promo n’est pas valable pour cet événement. Vérifiez-le ou retirez-le.
shop-refusal-UNKNOWN_GROUP = Ce groupe n’existe pas. Vérifiez votre lien d’invitation.
shop-refusal-UNKNOWN_ORDER = Cette commande est introuvable. Consultez « Mes billets ».
shop-refusal-UNKNOWN_PAYMENT = Cette commande est introuvable. Consultez « Mes billets ».
shop-refusal-UNKNOWN_REFERRAL = Ce code de parrainage n’est pas valable. Vérifiez-le ou retirez-le.
shop-refusal-UNKNOWN_SEAT = Ces places ne figurent pas sur le plan de salle. Veuillez refaire votre choix.
shop-refusal-UNKNOWN_SECTION = Ces places ne figurent pas sur le plan de salle. Veuillez refaire votre choix.
shop-refusal-WRONG_SECTION_KIND = Ces places ne figurent pas sur le plan de salle. Veuillez refaire votre choix.
shop-refusal-UNKNOWN_TICKET = Ce billet est introuvable. Rouvrez votre commande.
shop-refusal-UNKNOWN_VOUCHER = Ce bon d’achat n’est pas valable ici, ou il est épuisé. Vérifiez son code ou payez autrement.
shop-refusal-VISITOR_REMOVED = Votre place dans la file d’attente a été supprimée. Contactez l’organisateur si vous pensez qu’il s’agit d’une erreur.
