### Model-translated; not yet reviewed by a native speaker.

shop-kinds-title = Choisissez vos billets
shop-kinds-comma = ,{ " " }
shop-kinds-continue = Continuer
shop-kinds-all_in = Les prix comprennent tous les frais et taxes.
shop-kinds-has_code = Vous avez un code promo ?
shop-kinds-code = Code promo
shop-kinds-map_link = Choisir sur le plan
shop-kinds-wheelchair = Il nous faut un emplacement pour fauteuil roulant
shop-kinds-add_on = Option
shop-kinds-buy_add_ons = Acheter des options
shop-kinds-later_hint = Ces options complètent les billets de la commande { $number }. Elles font l’objet d’une commande distincte.
shop-kinds-later_none = Il n’y a plus d’options pour ces billets.
shop-kinds-later_too_many = Chaque billet donne droit à une seule option de chaque sorte, paniers non payés compris. Choisissez-en moins.
shop-kinds-later_linked = Les options achetées après coup figurent dans une autre commande que leurs billets. Pour restituer un billet, restituez d’abord ses options.
shop-kinds-includes = Comprend : { $names }.
shop-kinds-with = Uniquement avec { $names }, une par billet.
shop-kinds-with_any = Une par billet de cette commande.
shop-kinds-tables = Vente par tables entières de { $sizes } places. Les prix s’entendent par place.
shop-kinds-best_seats = Meilleures places disponibles, côte à côte si possible.
shop-kinds-left = Il en reste { $n }
shop-kinds-sold_out = Complet
shop-kinds-unavailable = Indisponible
shop-kinds-not_on_sale = Pas en vente
shop-kinds-on_sale_from = En vente le { $time }
shop-kinds-bad_number = Saisissez un nombre entier de billets, par exemple 2.
shop-kinds-none_chosen = Choisissez au moins un billet.
shop-kinds-withdrawn = Certains des billets choisis ne sont plus en vente. Vérifiez votre choix, puis continuez.
shop-kinds-days = Choisissez un jour
shop-kinds-earlier = Mois précédent
shop-kinds-later = Mois suivant
shop-kinds-times_on = Choisissez un horaire le { $day }
shop-kinds-no_slots = Tous les créneaux sont passés.
shop-kinds-from = Départ
shop-kinds-to = Arrivée
shop-kinds-show_fares = Afficher les tarifs
shop-kinds-duration = { $hours } h { $minutes } min
shop-kinds-timetable = Horaires
shop-kinds-local_times = Les horaires sont à l’heure locale de chaque arrêt.
shop-kinds-departed = L’heure de départ à cet arrêt est passée. Choisissez un arrêt ou un départ ultérieur, ou adressez-vous au personnel.
shop-kinds-shortage = { $names } : { $problem }
shop-kinds-bad_trip = Choisissez une destination desservie après votre arrêt de départ.
shop-kinds-hours =
    { $n ->
        [one] { $n } heure
       *[other] { $n } heures
    }
shop-kinds-minutes =
    { $n ->
        [one] { $n } minute
       *[other] { $n } minutes
    }
shop-kinds-group_offer = Offre de groupe : achetez un billet « { $types } » et invitez vos proches. Les billets deviennent valables si { $buyers } personnes achètent sous { $within }. Sinon, tout le monde est intégralement remboursé. Cela vaut pour toute la commande. Achetez donc les autres billets séparément.
shop-kinds-invited = On vous invite à rejoindre un groupe (participants : { $joined } sur { $buyers }). Choisissez un billet « { $types } » pour en faire partie. Si le groupe n’est pas complet d’ici le { $time }, tout le monde est intégralement remboursé.
shop-kinds-group_prices = Certains tarifs relèvent d’une offre de groupe et nécessitent plusieurs acheteurs.
shop-kinds-group_closed = Ce groupe n’est plus ouvert.
shop-kinds-new_group = Créer un nouveau groupe
shop-kinds-season_link = S’abonner
shop-kinds-season_map = Choisir sur le plan
shop-kinds-season_mixed = La page suivante indique le total pour vos tarifs.
shop-kinds-renewal_link = Renouveler votre abonnement
shop-kinds-renewal_title = Réabonnement : { $name }
shop-kinds-renewal_until = Vous pouvez vous réabonner jusqu’au { $time }. Les places non renouvelées seront ensuite mises en vente pour tous.
shop-kinds-renewal_skip = Ne pas renouveler
shop-kinds-renewal_done = Cet abonnement a déjà été renouvelé.
shop-kinds-renewal_over = La date limite de réabonnement est passée.
shop-kinds-renewal_none = Aucune place n’est gardée pour ce lien. Veuillez contacter le guichet.
shop-kinds-season_title = Abonnement : { $name }
shop-kinds-season_dates = Les mêmes places pour { $n } dates
shop-kinds-party = Combien d’abonnements ?
shop-kinds-party_size = Choisissez entre 1 et { $n } billets.
shop-kinds-show_seats = Afficher les places
shop-kinds-season_seats =
    { $n ->
        [one] Prix pour { $n } personne, toutes dates comprises
       *[other] Prix pour { $n } personnes, toutes dates comprises
    }
shop-kinds-no_season_seats = Il n’y a pas assez de places côte à côte à toutes les dates. Essayez avec moins de billets, ou achetez des dates à l’unité.
shop-kinds-standing_link = Tous les types de billets
shop-kinds-price_later = Le prix s’affiche à l’étape suivante.
shop-kinds-apply = Appliquer
shop-kinds-code_accepted = Votre code promo est valable. Toute réduction est détaillée à l’étape suivante.
shop-kinds-code_required = Pour le moment, les billets ne sont en vente qu’avec un code promo.
shop-kinds-whole_tables = Vente par tables entières. Les prix s’entendent par place.
