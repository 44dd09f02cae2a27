### Model-translated; not yet reviewed by a native speaker.

shop-browse-see_all = Tout voir
shop-browse-all_events = Afficher tous les événements
shop-browse-return-title = Retour de { $from } à { $to }
shop-browse-return-day = À partir du
shop-browse-return-show = Afficher les départs
shop-browse-return-none = Aucun retour n’est en vente pour ces arrêts et ces dates.
shop-browse-return-other = Choisir un autre trajet
shop-browse-more_dates =
    { $n ->
        [one] { $n } autre date
       *[other] { $n } autres dates
    }
shop-browse-home-title = Trouvez votre prochaine sortie
shop-browse-home-lead = Le prix affiché comprend tous les frais. Aucun compte n’est nécessaire.
shop-browse-home-today = Aujourd’hui
shop-browse-home-weekend = Ce week-end
shop-browse-home-shortcuts = Recherches rapides
shop-browse-home-hot = Les plus demandés
shop-browse-home-soon = Bientôt en vente
shop-browse-home-next = À l’affiche
shop-browse-home-others = Adhésions, cadeaux et plus
shop-browse-home-empty = Il n’y a aucun événement pour le moment
shop-browse-home-empty_hint = Les nouveaux événements apparaissent ici dès leur annonce.
shop-browse-search-title = Rechercher un événement
shop-browse-search-words = Événement, salle ou ville
shop-browse-search-submit = Rechercher
shop-browse-search-filters = Filtrer par genre, lieu, date ou prix
shop-browse-search-kind = Genre d’événement
shop-browse-search-any_kind = Tous les genres
shop-browse-search-place = Ville ou salle
shop-browse-search-cities = Villes
shop-browse-search-from = Du
shop-browse-search-to = Au
shop-browse-search-price = Prix maximum
shop-browse-search-price_in = Prix maximum ({ $currency })
shop-browse-search-currency = Devise
shop-browse-search-apply = Appliquer les filtres
shop-browse-search-clear = Effacer les filtres
shop-browse-search-from_day = À partir du { $day }
shop-browse-search-to_day = Jusqu’au { $day }
shop-browse-search-up_to = Jusqu’à { $price }
shop-browse-search-one_series = Dates d’un même événement
shop-browse-search-remove = Retirer le filtre :
shop-browse-search-sort = Ordre de tri
shop-browse-search-by_date = Date
shop-browse-search-by_popularity = Popularité
shop-browse-search-by_price = Prix
shop-browse-search-found =
    { $n ->
        [one] { $n } événement
       *[other] { $n } événements
    }
shop-browse-search-nothing = Aucun événement ne correspond à votre recherche
shop-browse-search-nothing_hint = Vérifiez l’orthographe, ou essayez avec moins de mots et de filtres.
shop-browse-search-pages = Pages
shop-browse-search-previous = Précédent
shop-browse-search-next = Suivant
shop-browse-search-too_long = Cette recherche est trop longue. Utilisez 60 caractères au maximum.
shop-browse-search-bad_date = Saisissez une date dans l’ordre année, mois, jour, par exemple 2030-12-31.
shop-browse-search-bad_period = Le dernier jour précède le premier. Choisissez un jour ultérieur.
shop-browse-search-bad_price = Saisissez le prix en chiffres, par exemple 50.
shop-browse-status-cancelled = Annulé
shop-browse-status-ended = Vente terminée
shop-browse-status-opens = En vente le { $date }
shop-browse-status-soon = Bientôt en vente
shop-browse-status-paused = Vente suspendue
shop-browse-status-few = Dernières places
shop-browse-status-test = Événement test
shop-browse-action-buy = Réserver
shop-browse-action-queue = Rejoindre la file d’attente
shop-browse-action-room = Accéder à la salle d’attente
shop-browse-action-waitlist = S’inscrire sur la liste d’attente
shop-browse-action-remind = Me prévenir
shop-browse-action-calendar = Ajouter un rappel à l’agenda
shop-browse-action-details = Détails
shop-browse-notice-cancelled = Cet événement est annulé. Si vous avez des billets, votre commande indique l’état de votre remboursement.
shop-browse-notice-ended = Les billets pour cet événement ne sont plus en vente.
shop-browse-notice-opens = La vente ouvre le { $time }.
shop-browse-notice-lobby = La salle d’attente ouvre le { $time }.
shop-browse-notice-preview = Ceci est un aperçu. Les acheteurs ne verront cette page qu’après la publication de l’événement.
shop-browse-notice-announced = Les billets ne sont pas encore en vente. Veuillez revenir plus tard.
shop-browse-notice-paused = L’organisateur a suspendu la vente. Veuillez revenir dans quelques instants.
shop-browse-notice-not_online = Les billets pour cet événement ne sont pas disponibles en ligne pour le moment.
shop-browse-notice-batch = Les prochains billets seront mis en vente le { $time }.
shop-browse-notice-in_baskets = Les derniers billets sont réservés dans des paniers. Ceux qui ne sont pas payés seront remis en vente.
shop-browse-notice-moved = Cet événement a changé de date. Il était prévu le { $time }.
shop-browse-event-all_in = frais et taxes compris
shop-browse-event-concession = { $name } : dès { $price }
shop-browse-event-about = À propos de cet événement
shop-browse-event-prices = Tarifs
shop-browse-event-resale = Billets en revente
shop-browse-event-refunds = Remboursements et échanges
shop-browse-event-good_to_know = Bon à savoir
shop-browse-event-test = Ceci est un événement test. Ses billets ne sont valables pour aucun événement réel.
shop-browse-event-delivery = Vos billets sont sur votre téléphone dès le paiement.
shop-browse-event-limit =
    { $n ->
        [one] Chaque personne peut acheter { $n } billet.
       *[other] Chaque personne peut acheter jusqu’à { $n } billets.
    }
shop-browse-event-real_names = Les billets sont nominatifs. Il vous faut le nom et le numéro de pièce d’identité de chaque personne, qui devra présenter cette pièce.
shop-browse-event-wheelchair = Des emplacements pour fauteuil roulant sont disponibles, avec des places pour trois accompagnateurs au plus.
shop-browse-event-wheelchair_link = Réserver un emplacement pour fauteuil roulant
shop-browse-event-wheelchair_gone = Le lieu dispose d’emplacements pour fauteuil roulant, mais aucun n’est disponible actuellement.
shop-browse-event-zone = Les horaires sont indiqués à l’heure du lieu ({ $zone }).
shop-browse-event-calendar = Ajouter à l’agenda
shop-browse-event-share = Partager
shop-browse-event-copied = Lien copié
shop-browse-event-link = Lien à partager
shop-browse-event-video = Voir la vidéo
shop-browse-event-picture = Voir l’image
shop-browse-event-external = (sur un autre site)
shop-browse-event-dates = Autres dates
shop-browse-event-all_dates = Afficher les { $n } dates
shop-browse-event-also_bought = D’autres ont aussi acheté
shop-browse-event-more = Autres événements
shop-browse-reminder-title = Recevoir un rappel
shop-browse-reminder-lead = Nous vous enverrons un seul e-mail d’ici là.
shop-browse-reminder-email = Adresse e-mail
shop-browse-reminder-invalid = Saisissez une adresse e-mail, par exemple nom@example.com.
shop-browse-reminder-privacy =
    { $n ->
        [one] Votre adresse est conservée pour ce rappel, puis supprimée { $n } jour après l’événement.
       *[other] Votre adresse est conservée pour ce rappel, puis supprimée { $n } jours après l’événement.
    }
shop-browse-reminder-done = Votre rappel est enregistré. Nous vous écrirons avant l’ouverture de la vente.
shop-browse-reminder-closed = Les rappels par e-mail ne sont pas disponibles pour cet événement.
shop-browse-reminder-back = Retour à l’événement
shop-browse-reminder-entry = Ouverture de la billetterie : { $title }
shop-browse-kinds-ballet = Ballet
shop-browse-kinds-cinema = Cinéma
shop-browse-kinds-comedy = Humour
shop-browse-kinds-concert = Concert
shop-browse-kinds-conference = Congrès
shop-browse-kinds-dance = Danse
shop-browse-kinds-exhibition = Exposition
shop-browse-kinds-family = En famille
shop-browse-kinds-festival = Festival
shop-browse-kinds-football = Football
shop-browse-kinds-museum = Musée
shop-browse-kinds-music = Musique
shop-browse-kinds-musical = Comédie musicale
shop-browse-kinds-opera = Opéra
shop-browse-kinds-sport = Sport
shop-browse-kinds-sports = Sports
shop-browse-kinds-talk = Conférence
shop-browse-kinds-theater = Théâtre
shop-browse-kinds-theatre = Théâtre
shop-browse-kinds-train = Train
shop-browse-kinds-travel = Voyage
