### Model-translated; not yet reviewed by a native speaker.

shop-seats-title = Choisissez vos billets
shop-seats-add_title = Ajouter des billets
shop-seats-continue = Continuer
shop-seats-add = Ajouter au panier
shop-seats-back_to_basket = Retour à votre panier
shop-seats-back_to_event = Retour à l’événement
shop-seats-views = Modes de choix des places
shop-seats-best = Choix rapide
shop-seats-map = Plan
shop-seats-list = Liste
shop-seats-quantity = Nombre de billets
shop-seats-prices = Prix par billet, frais compris
shop-seats-where = Où souhaitez-vous être ?
shop-seats-best_hint = Nous cherchons les meilleures places disponibles côte à côte. Vous les verrez avant de payer.
shop-seats-add_hint = Ces places peuvent être éloignées de celles de votre panier. Pour être ensemble, choisissez sur le plan ou dans la liste.
shop-seats-split = Accepter des places séparées s’il n’y en a pas côte à côte
shop-seats-types_hint = D’autres tarifs sont proposés à l’étape suivante : { $types }.
shop-seats-few = Plus que { $n }
shop-seats-sold_out = Complet
shop-seats-needs_code = Code promo requis
shop-seats-standing = Placement libre
shop-seats-wheelchair = Emplacement pour fauteuil roulant
shop-seats-wheelchair_hint = { $category }. Jusqu’à trois accompagnateurs prennent place à vos côtés ; comptez-les dans le nombre de billets.
shop-seats-companion = Place d’accompagnateur
shop-seats-companion_alone = { $seat } : cette place est destinée à l’accompagnateur d’une personne en fauteuil roulant. Ajoutez l’emplacement pour fauteuil voisin ou choisissez une autre place.
shop-seats-too_many_companions = Un emplacement pour fauteuil roulant admet trois accompagnateurs au plus. Pour un groupe plus nombreux, choisissez vos places sur le plan ou dans la liste.
shop-seats-no_wheelchair_place = Aucun emplacement pour fauteuil roulant n’est disponible pour un groupe de cette taille. Le plan et la liste indiquent les places restantes.
shop-seats-restricted_view = Visibilité réduite
shop-seats-have_code = Vous avez un code promo ?
shop-seats-code = Code promo
shop-seats-code_hint = Toute réduction est détaillée à l’étape suivante.
shop-seats-code_required = Ces billets nécessitent un code promo pour y accéder. Saisissez-le ci-dessous ou choisissez d’autres billets.
shop-seats-from = dès { $price }
shop-seats-none = Aucune sélection
shop-seats-empty = Choisissez au moins un billet pour continuer.
shop-seats-section = Zone
shop-seats-show = Afficher
shop-seats-row = Rang { $row }
shop-seats-rows = rangs { $first } à { $last }
shop-seats-aisle = Allée
shop-seats-stage = Scène
shop-seats-available_count =
    { $n ->
        [one] { $n } disponible
       *[other] { $n } disponibles
    }
shop-seats-available = Disponible
shop-seats-unavailable = Indisponible
shop-seats-selected = Sélectionnée
shop-seats-yours = Vos places
shop-seats-elsewhere = Vos autres places
shop-seats-replaces = Votre choix précédent est toujours réservé. Il sera remplacé si vous continuez.
shop-seats-not_held = Vos places sont réservées dès que vous continuez.
shop-seats-taken = { $seat } : cette place n’est plus disponible.
shop-seats-nearest = Place similaire la plus proche : { $seat }.
shop-seats-single = Ce choix laisse une place isolée. Pourriez-vous vous décaler d’un siège ?
shop-seats-price_changed = Le total est maintenant de { $total } au lieu de { $shown }. Continuez à nouveau si vous l’acceptez.
shop-seats-no_map = Le détail des places ne peut pas être affiché pour le moment. Vous pouvez toujours prendre les meilleures places disponibles.
shop-seats-use_list = Le plan nécessite JavaScript. Choisissez plutôt vos places dans la liste.
shop-seats-map_label = Plan de salle. Les flèches passent d’une place à l’autre, Page précédente et Page suivante d’une zone à l’autre, et Entrée sélectionne une place.
shop-seats-map_hint = Sélectionnez une zone, puis vos places.
shop-seats-loading = Chargement du plan de salle…
shop-seats-offline = Le plan ne peut pas être actualisé. Nouvel essai…
shop-seats-zoom_in = Zoom avant
shop-seats-zoom_out = Zoom arrière
shop-seats-zoom_fit = Afficher tout le plan
shop-seats-view = Vue depuis votre place
shop-seats-sketch = Vue approximative depuis cette place : { $seat }. Elle est dessinée d’après le plan et ne montre pas les obstacles.
shop-seats-photo = Photo de cette zone fournie par l’organisateur. La vue depuis votre place ({ $seat }) peut différer.
shop-seats-not_on_sale = Les billets ne sont pas en vente actuellement
shop-seats-none_left = Aucun billet n’est disponible actuellement
shop-seats-none_left_hint = Les billets que d’autres acheteurs ne paient pas sont remis en vente.
shop-seats-next_batch = D’autres billets seront mis en vente le { $time }.
shop-seats-waitlist = S’inscrire sur la liste d’attente
shop-seats-resale = Billets revendus par d’autres acheteurs
shop-seats-tickets =
    { $n ->
        [one] { $n } billet
       *[other] { $n } billets
    }
shop-seats-max =
    { $n ->
        [one] Vous pouvez choisir { $n } billet au maximum.
       *[other] Vous pouvez choisir { $n } billets au maximum.
    }
shop-seats-exactly =
    { $n ->
        [one] Choisissez { $n } place.
       *[other] Choisissez { $n } places.
    }
